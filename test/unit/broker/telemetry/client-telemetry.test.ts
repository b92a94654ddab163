import { gzipSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { ErrorCode, ZERO_UUID } from '#protocol'
import { ottla } from '../../../../protocol/generated/proto/otlp.js'
import { ClientTelemetry } from '../../../../src/broker/telemetry/client-telemetry.ts'
import type { TelemetryClient } from '../../../../src/broker/telemetry/subscriptions.ts'
import { AlterOperation } from '../../../../src/config/alter.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../../../src/records/codecs/codec.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { codeOf } from '../../code-of.ts'
import { startNode } from '../controller/fixtures.ts'

const client = (instanceId: string, clientId = 'shop'): TelemetryClient => ({
  client_instance_id: instanceId,
  client_id: clientId,
  client_software_name: 'apache-kafka-java',
  client_software_version: '4.3.1',
  client_source_address: '10.0.0.7',
})

/** A broker that knows these subscriptions. */
async function telemetry(
  subscriptions: Record<string, Record<string, string>>,
  configs: Record<string, string> = {},
) {
  const node = await startNode({ configs })
  const subscribe = async (name: string, wanted: Record<string, string>) => {
    const alterations = Object.entries(wanted).map(([key, value]) => ({
      name: key,
      operation: AlterOperation.set,
      value,
    }))
    const resource = { type: 16, name }
    await node.controller.alterConfigs([{ resource, alterations, replaceAll: true }], false)
  }
  for (const [name, wanted] of Object.entries(subscriptions)) await subscribe(name, wanted)
  const { clock, config, store } = node
  const room = new ClientTelemetry(clock, new SeededRandom(1), config, store)
  /** The error code of a push for the subscription that the client has now. */
  const push = async (from: TelemetryClient, metrics: Buffer, more: object = {}) => {
    const { id } = await room.subscriptionOf(from)
    const request = { subscriptionId: id, terminating: false, compressionType: 0, metrics, ...more }
    return codeOf(room.push(from, request, DEFAULT_DECOMPRESSION_LIMITS))
  }
  const shown = () => [...room.series()].map(({ name, value }) => [name, value])
  return { clock, room, subscribe, push, shown }
}

const everything = { all: { metrics: '*', 'interval.ms': '1000' } }

/** A push of one total for each name. */
function totals(values: Record<string, number>, aggregationTemporality = 2): Buffer {
  const metrics = Object.entries(values).map(([name, value]) => ({
    name,
    sum: { isMonotonic: true, aggregationTemporality, dataPoints: [{ asDouble: value }] },
  }))
  const data = { resourceMetrics: [{ scopeMetrics: [{ metrics }] }] }
  return Buffer.from(ottla.otlp.MetricsData.encode(data).finish())
}

describe('subscriptions to client metrics', () => {
  it('are combined for each client that matches all their attributes', async () => {
    const { room } = await telemetry({
      slow: { metrics: 'org.apache.kafka.producer.,a', 'interval.ms': '60000' },
      fast: {
        metrics: 'a,b',
        'interval.ms': '500',
        match: 'client_id=sh.*,client_software_version=4[.].*',
      },
      others: { metrics: '*', match: 'client_id=ho' },
    })
    expect(await room.subscriptionOf(client('one'))).toMatchObject({
      metrics: ['a', 'b', 'org.apache.kafka.producer.'],
      intervalMs: 500,
    })
    expect(await room.subscriptionOf(client('one', 'ho'))).toMatchObject({ metrics: ['*'] })
  })

  it('are empty if no subscription matches', async () => {
    const { room } = await telemetry({})
    const subscription = await room.subscriptionOf(client('one'))
    expect(subscription).toMatchObject({ metrics: [], intervalMs: 300_000 })
  })
})

describe('pushed metrics', () => {
  it('have names for Prometheus, and labels that identify the client', async () => {
    const { room, push } = await telemetry(everything)
    const dataPoints = [
      { asInt: 7, attributes: [{ key: 'node.id', value: { intValue: 1 } }] },
      { asInt: 8, attributes: [{ key: '__name__', value: { stringValue: 'up' } }] },
    ]
    const metrics = [{ name: 'org.apache.kafka.consumer.lag-max', gauge: { dataPoints } }]
    const resource = { attributes: [{ key: 'client_rack', value: { stringValue: 'r1' } }] }
    const data = { resourceMetrics: [{ resource, scopeMetrics: [{ metrics }] }] }
    const bytes = gzipSync(ottla.otlp.MetricsData.encode(data).finish())
    expect(await push(client('one'), bytes, { compressionType: 1 })).toBe(ErrorCode.NONE)
    const whose = { client_rack: 'r1', client_id: 'shop', client_instance_id: 'one' }
    const facts = { name: 'kafka_client_consumer_lag_max', isCounter: false }
    expect([...room.series()]).toMatchObject([
      { ...facts, value: 7, labels: { ...whose, node_id: '1' } },
      { ...facts, value: 8, labels: { ...whose, name__: 'up' } },
    ])
  })

  it('replace earlier values; deltas are added up', async () => {
    const { clock, push, shown } = await telemetry(everything)
    await push(client('one'), totals({ a: 5, b: 1 }))
    clock.advance(1_000)
    await push(client('one'), totals({ a: 6 }))
    expect(shown()).toEqual([['kafka_client_a', 6]])
    clock.advance(1_000)
    await push(client('one'), totals({ a: 2 }, 1))
    expect(shown()).toEqual([['kafka_client_a', 8]])
  })

  it('are refused in the same cases as by Kafka', async () => {
    const { clock, push, subscribe } = await telemetry(everything, {
      'telemetry.max.bytes': '1000',
    })
    const one = client('one')
    const some = totals({ a: 1 })
    const bomb = gzipSync(Buffer.alloc(1_001))
    expect(await push(client(ZERO_UUID), some)).toBe(ErrorCode.INVALID_REQUEST)
    expect(await push(one, some, { subscriptionId: 1 })).toBe(ErrorCode.UNKNOWN_SUBSCRIPTION_ID)
    expect(await push(one, some)).toBe(ErrorCode.NONE)
    expect(await push(one, some)).toBe(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
    const refusals: [Buffer, object, number][] = [
      [Buffer.alloc(1_001), {}, ErrorCode.TELEMETRY_TOO_LARGE],
      [bomb, { compressionType: 1 }, ErrorCode.INVALID_RECORD],
      [some, { compressionType: 1 }, ErrorCode.INVALID_RECORD],
      [some, { compressionType: 9 }, ErrorCode.UNSUPPORTED_COMPRESSION_TYPE],
      [Buffer.from('no protobuf'), {}, ErrorCode.INVALID_RECORD],
    ]
    for (const [metrics, more, code] of refusals) {
      clock.advance(1_000)
      expect(await push(one, metrics, more)).toBe(code)
    }
    // Another subscription is another matter.
    await subscribe('all', { metrics: 'a', 'interval.ms': '1000' })
    expect(await push(one, some)).toBe(ErrorCode.NONE)
    expect(await push(one, some, { terminating: true })).toBe(ErrorCode.NONE)
    clock.advance(1_000)
    expect(await push(one, some)).toBe(ErrorCode.INVALID_REQUEST)
  })

  it('are not kept without a subscription', async () => {
    const { push, shown } = await telemetry({})
    expect(await push(client('one'), totals({ a: 1 }))).toBe(ErrorCode.NONE)
    expect(shown()).toEqual([])
  })

  it('are kept for a limited number of clients and series, until a client disconnects', async () => {
    const { clock, push, shown } = await telemetry(everything, {
      'ottla.client.telemetry.max.clients': '1',
      'ottla.client.telemetry.max.series': '2',
    })
    await push(client('one'), totals({ ['x'.repeat(501)]: 1, a: 1, b: 2, c: 3 }))
    expect(shown()).toEqual([
      ['kafka_client_a', 1],
      ['kafka_client_b', 2],
    ])
    const late = () => push(client('two'), totals({ d: 4 }))
    expect(await late()).toBe(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
    clock.advance(60_001)
    expect(await late()).toBe(ErrorCode.NONE)
    expect(shown()).toEqual([['kafka_client_d', 4]])
    await push(client('two'), totals({ d: 5 }), { terminating: true })
    expect(shown()).toEqual([['kafka_client_d', 5]])
    expect(await push(client('three'), totals({ e: 6 }))).toBe(ErrorCode.NONE)
    expect(shown()).toEqual([['kafka_client_e', 6]])
  })
})
