import '../../cloud-sdks.ts'
import { Kinesis } from '@aws-sdk/client-kinesis'
import { connectAsync } from 'mqtt'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { kinesisOptions, onLoopback } from '../../cloud-sdks.ts'
import { type LogLine, recordingLogger } from '../recording-logger.ts'
import { basic, passwordOf, startGuardedGateway, type TestGateway } from './gateway.ts'

const lines: LogLine[] = []
let gateway: TestGateway
beforeAll(async () => {
  gateway = await startGuardedGateway({
    kinesis: true,
    pubsub: true,
    mqtt: true,
    schemaRegistry: true,
    logger: recordingLogger(lines, ['info', 'warn']),
    properties: {
      'ottla.audit.log.enable': true,
      'ottla.schema.registry.listener': 'SASL_PLAINTEXT',
    },
  })
  await gateway.allow('ann', 'CREATE', 'CLUSTER')
  await gateway.allow('ann', 'WRITE', 'TOPIC', '_schemas')
})
afterAll(() => gateway.close())

const linesOf = (service: string) =>
  lines
    .filter(({ fields }) => fields.service === service)
    .map(({ message, fields }) => [message, fields.principal, fields.api, fields.what])

function send(method: string, url: string, body?: object) {
  const headers = { authorization: basic('ann'), 'content-type': 'application/json' }
  return fetch(url, { method, headers, body: JSON.stringify(body) })
}

it('names the user of a change and of a refusal over HTTP, and leaves out records', async () => {
  const topics = `/v3/clusters/${gateway.broker.clusterId}/topics`
  await gateway.allow('ann', 'WRITE', 'TOPIC', 'made')
  await send('POST', gateway.url + topics, { topic_name: 'made' })
  expect((await send('POST', `${gateway.url}/v1/topics/made/records`, { a: 1 })).ok).toBe(true)
  expect((await send('GET', gateway.url + topics)).ok).toBe(true)
  await send('DELETE', `${gateway.url}${topics}/made`)
  await expect
    .poll(() => linesOf('http'))
    .toEqual([
      ['changed', 'User:ann', `POST ${topics}`, expect.arrayContaining(['CREATE TOPIC made'])],
      ['refused', 'User:ann', `DELETE ${topics}/made`, ['DELETE TOPIC made']],
    ])
})

it('does so for schemas, Kinesis and Pub/Sub', async () => {
  const { schemaRegistryUrl, kinesisUrl, pubsubUrl } = gateway.broker
  await send('POST', `${schemaRegistryUrl}/subjects/a/versions`, { schema: '"string"' })
  await send('PUT', `${pubsubUrl}/v1/projects/default/topics/news`, {})
  const credentials = { accessKeyId: 'ann', secretAccessKey: passwordOf('ann') }
  const kinesis = new Kinesis({ ...kinesisOptions(kinesisUrl), credentials })
  await kinesis.createStream({ StreamName: 'clicks' }).finally(() => kinesis.destroy())
  const changed = (api: string, what: string) => [
    ['changed', 'User:ann', api, expect.arrayContaining([what])],
  ]
  await expect
    .poll(() => ['registry', 'pubsub', 'kinesis'].map(linesOf))
    .toEqual([
      changed('POST /subjects/a/versions', 'WRITE TOPIC _schemas'),
      changed('PUT /v1/projects/default/topics/news', 'CREATE TOPIC news'),
      changed('Kinesis_20131202.CreateStream', 'CREATE TOPIC clicks'),
    ])
})

it('has the failed logins and the refusals of MQTT', async () => {
  const connect = (password: string) =>
    connectAsync(onLoopback(gateway.broker.mqttUrl).href, {
      username: 'ann',
      password,
      protocolVersion: 5,
      reconnectPeriod: 0,
    })
  await expect(connect('wrong')).rejects.toThrow('Bad User Name')
  const client = await connect(passwordOf('ann'))
  await expect(client.publishAsync('a', 'b', { qos: 1 })).rejects.toThrow('Not authorized')
  await client.endAsync()
  await expect
    .poll(() => linesOf('mqtt'))
    .toEqual([
      ['refused', undefined, 'login', undefined],
      ['refused', 'User:ann', 'mqtt', ['WRITE TOPIC mqtt']],
    ])
})
