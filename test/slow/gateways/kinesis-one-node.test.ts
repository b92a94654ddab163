import '../../cloud-sdks.ts'
import { once } from 'node:events'
import { connect } from 'node:http2'
import { Kinesis } from '@aws-sdk/client-kinesis'
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { EmbeddedBroker, StartBrokerOptions } from '../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { selfSigned } from '../../../src/security/self-signed.ts'
import { kinesisOptions, onLoopback } from '../../cloud-sdks.ts'
import { Api, arnOf, MIB, shardId, sized, textOf } from '../../unit/gateways/kinesis/api.ts'
import { newStream, subscribe, textsOf } from '../../unit/gateways/kinesis/subscribing.ts'
import { Traffic } from './kinesis-traffic.ts'

let broker: EmbeddedBroker
let api: Api
let kinesis: Kinesis

beforeAll(async () => {
  broker = await startBroker({ kinesis: true })
  api = new Api(broker.kinesisUrl)
  kinesis = new Kinesis(kinesisOptions(broker.kinesisUrl))
})
afterEach(() => broker.clock.reset())
afterAll(() => {
  kinesis.destroy()
  return broker.close()
})

it('takes records up to the size of the stream, and 10 MiB at once', async () => {
  const StreamName = await api.stream()
  const ExplicitHashKey = String(2n ** 128n - 1n)
  await api.call('PutRecord', { StreamName, ExplicitHashKey, ...sized(MIB) })
  expect(
    await api.refusal('PutRecords', { StreamName, Records: [sized(1_000), sized(MIB + 1)] }),
  ).toMatch(/^Validation.* at 'records.2.member.data' .* less than or equal to 1048576$/)
  await api.call('UpdateMaxRecordSize', {
    StreamARN: arnOf(StreamName),
    MaxRecordSizeInKiB: 10_240,
  })
  await api.call('PutRecord', { StreamName, ...sized(10 * MIB) })
  const Records = [sized(5 * MIB), sized(5 * MIB + 1)]
  expect(await api.refusal('PutRecords', { StreamName, Records })).toMatch(
    /^InvalidArgument.*10 MB/,
  )
  const first = await api.page(await api.iterator(StreamName))
  const second = await api.page(first.NextShardIterator)
  const sizes = [first, second].map((page) => page.Records.map((each) => textOf(each).length))
  expect(sizes).toEqual([[MIB - 768], [10 * MIB - 768]])
})

it('holds no more pages for a client that takes none, and goes on with small ones', async () => {
  const [large, small] = [await api.stream(), await api.stream()]
  await api.call('PutRecords', { StreamName: large, Records: Array(9).fill(sized(MIB)) })
  await api.put(small, [['k', 'small']])
  const ShardIterator = await api.iterator(large)
  const session = connect(onLoopback(broker.kinesisUrl))
  onTestFinished(() => session.destroy())
  const errors = []
  for (let count = 0; count < 16; count++) {
    const request = session.request({
      ':method': 'POST',
      'x-amz-target': 'Kinesis_20131202.GetRecords',
      'content-type': 'application/x-amz-json-1.1',
    })
    const [headers] = await once(request.end(JSON.stringify({ ShardIterator })), 'response')
    errors.push(headers['x-amzn-errortype'])
  }
  expect([errors[12], errors[15]]).toEqual([undefined, 'ProvisionedThroughputExceededException'])
  expect(await api.texts(small)).toEqual(['small'])
  session.destroy()
  await expect.poll(() => api.refusal('GetRecords', { ShardIterator, Limit: 1 })).toBe('none')
})

it('a subscription reads no faster than its client', async () => {
  const { StreamName, register } = await newStream(kinesis)
  const value = 'x'.repeat(600_000)
  for (let count = 0; count < 30; count++) await broker.produce(StreamName, [value])
  const [consumer, other] = [await register(), await register()]
  const stalled = await subscribe(kinesis, consumer)
  expect(await (await subscribe(kinesis, other)).take(30)).toHaveLength(30)
  await broker.clock.advance('5m')
  expect((await stalled.rest()).flatMap(textsOf).length).toBeLessThan(20)
})

it('keeps each record once and in order while shards change', async () => {
  const stream = await api.stream(2)
  const traffic = new Traffic(stream, [api, api], [shardId(0), shardId(1)])
  onTestFinished(() => traffic.stop())
  for (const count of [3, 2, 4]) {
    await traffic.goesOn()
    await api.scale(stream, count)
    expect(await api.openShards(stream)).toHaveLength(count)
  }
  await traffic.verify(api)
  expect(traffic.failures).toBe(0)
})

describe('with TLS', () => {
  async function start(options: StartBrokerOptions) {
    const broker = await startBroker({ kinesis: true, tls: true, topics: ['a'], ...options })
    onTestFinished(() => broker.close())
    return (secretAccessKey: string, identity = {}) => {
      const requestHandler = { nodeHttp2ConnectOptions: { ca: broker.ca, ...identity } }
      const credentials = { accessKeyId: 'ann', secretAccessKey }
      const client = new Kinesis({
        ...kinesisOptions(broker.kinesisUrl),
        credentials,
        requestHandler,
      })
      onTestFinished(() => client.destroy())
      return client.listStreams({}).then(
        ({ StreamNames }) => StreamNames,
        ({ name }: Error) => name,
      )
    }
  }

  it('verifies signatures', async () => {
    const users = [{ username: 'ann', password: 'right' }]
    const list = await start({ users })
    expect([await list('right'), await list('wrong')]).toEqual([['a'], 'InvalidSignatureException'])
  })

  it('without SASL, takes the user from the certificate and not from the signature', async () => {
    const { certificate: cert, privateKey: key } = selfSigned(['ann'], Date.now())
    const properties = {
      'ssl.client.auth': 'requested',
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.certificates': cert,
      'ssl.principal.mapping.rules': 'RULE:^CN=([^,]*).*$/$1/',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ann',
    }
    const list = await start({ properties })
    expect([await list('any', { cert, key }), await list('any')]).toEqual([['a'], []])
  })
})
