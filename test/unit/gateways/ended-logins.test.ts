import '../../cloud-sdks.ts'
import { once } from 'node:events'
import { request } from 'node:http'
import { connect } from 'node:http2'
import { Kinesis } from '@aws-sdk/client-kinesis'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { createToken } from '../../../src/client/delegation-tokens.ts'
import { frameOf } from '../../../src/gateways/pubsub/grpc/frames.ts'
import { kinesisOptions, onLoopback } from '../../cloud-sdks.ts'
import { openSocket, openStream, soon } from './events/clients.ts'
import { basic, passwordOf, startGuardedGateway, type TestGateway } from './gateway.ts'
import { TestHub } from './iot-hub/hub.ts'
import { newStream, subscribe } from './kinesis/subscribing.ts'
import { Stage } from './mqtt/stage.ts'
import { restAt } from './pubsub/rest-calls.ts'
import { bearer, newUser, WITH_OAUTH } from './users.ts'

let gateway: TestGateway
let topic: string

beforeAll(async () => {
  const properties = { ...WITH_OAUTH, 'delegation.token.secret.key': 'secret' }
  gateway = await startGuardedGateway({ mqtt: true, pubsub: true, kinesis: true, properties })
  topic = await gateway.topic()
  const admin = restAt(gateway.broker.pubsubUrl, 'default', 'admin')
  await admin('PUT subscriptions/pulled', { topic: `projects/default/topics/${topic}` })
})
afterAll(() => gateway.close())

/** Opens a silent stream of each kind. `ends` has what each has said at its end. */
async function streamsOf(login: () => { authorization: string }) {
  const ends: Record<string, unknown> = {}
  const events = await openStream(`${gateway.url}/v1/topics/${topic}/events`, login())
  events.source.addEventListener('error', () => {
    ends['events'] ??= events.noticed('failure')[0]?.['message']
  })

  const { socket, messages } = await openSocket(gateway.url, '', { headers: login() })
  socket.on('close', () => {
    ends['socket'] = Reflect.get(messages.at(-1) ?? {}, 'message')
  })

  const path = `/v3/clusters/${gateway.broker.clusterId}/topics/${await gateway.topic()}/records`
  const headers = { 'content-type': 'application/json', ...login() }
  const records = request(gateway.url + path, { method: 'POST', headers })
  onTestFinished(() => void records.destroy())
  records.write('{"value":{"type":"STRING","data":"one"}}')
  const [reports] = await once(records, 'response')
  expect(String(await once(reports, 'data'))).toContain('"error_code":200')
  reports.on('data', (last: Buffer) =>
    reports.on('end', () => {
      ends['records'] = JSON.parse(String(last)).message
    }),
  )

  const session = connect(onLoopback(gateway.broker.pubsubUrl).origin)
  onTestFinished(() => session.destroy())
  const pull = session.request({
    ...{ ':method': 'POST', ':path': '/google.pubsub.v1.Subscriber/StreamingPull' },
    ...{ 'content-type': 'application/grpc', te: 'trailers', ...login() },
  })
  const subscription = 'projects/default/subscriptions/pulled'
  pull.write(frameOf('StreamingPullRequest', { subscription, streamAckDeadlineSeconds: 10 }))
  pull.resume().on('trailers', (trailers) => {
    ends['pull'] = trailers['grpc-status']
  })
  await once(pull, 'response')
  return ends
}

const endedBy = (why: string, pull: string) => ({ events: why, socket: why, records: why, pull })

describe('open connections and streams', () => {
  it('end when their user is deleted, and those of others go on', async () => {
    const [user, other] = [await newUser(gateway), await newUser(gateway)]
    const stage = new Stage(gateway.broker, 5)
    onTestFinished(() => stage.close())
    const mqttOf = ({ name }: typeof user) =>
      stage.client({ clientId: name, username: name, password: Buffer.from(passwordOf(name)) })
    const [mqtt, otherMqtt] = [await mqttOf(user), await mqttOf(other)]
    const ends = await streamsOf(() => ({ authorization: basic(user.name) }))
    // The cluster cannot know whether the issuer of this token still has such a user.
    const endsOfToken = await streamsOf(() => ({ authorization: bearer(user.name) }))
    await user.delete()
    await soon(() => ends).toEqual(endedBy('the user is deleted', '16'))
    await mqtt.isDisconnected(0x87)
    await otherMqtt.ping()
    expect(endsOfToken).toEqual({})
  })

  it('end when their token expires', async () => {
    const ends = await streamsOf(() => ({ authorization: bearer('admin', 2) }))
    await soon(() => ends).toEqual(endedBy('the login has expired', '14'))
  })

  it('of Kinesis end when the owner of their delegation token is deleted', async () => {
    const user = await newUser(gateway)
    const token = await createToken(gateway.client, [], -1, user.principal)
    const kinesis = new Kinesis({
      ...kinesisOptions(gateway.broker.kinesisUrl),
      credentials: { accessKeyId: token.tokenId, secretAccessKey: token.hmac.toString('base64') },
      maxAttempts: 1,
    })
    onTestFinished(() => kinesis.destroy())
    const { register } = await newStream(kinesis)
    const shard = await subscribe(kinesis, await register('app'))
    await shard.next()
    await user.delete()
    // A read in progress may notice it first.
    await expect(shard.rest()).rejects.toThrow(/the user is deleted|is not authorized/)
  })

  it('of a device end when its owner is deleted, until somebody adopts it', async () => {
    const user = await newUser(gateway)
    const [hub, admin] = [user.name, 'admin'].map(
      (name) => new TestHub(gateway.broker.mqttUrl, name),
    )
    const device = await hub!.create()
    const connect = () => admin!.connect(device, { protocolVersion: 5 })
    const { closed } = await connect()
    await user.delete()
    expect(await closed).toBe(0x87)
    await expect(connect()).rejects.toThrow('Not authorized')
    expect(await admin!.describe(device)).toMatchObject({ owner: user.principal })
    const adopted = await admin!.call('POST', `/devices/${device.id}/adopt`)
    expect(adopted.json).toMatchObject({ owner: 'User:admin' })
    expect((await connect()).client.connected).toBe(true)
  })
})
