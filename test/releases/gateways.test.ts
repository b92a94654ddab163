import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { EmbeddedBroker } from '../../src/embed/contract/contract.ts'
import { built } from '../unit/cli/process.ts'
import { extract } from './archives.ts'
import {
  base64,
  callsOf,
  DEVICE_KEY,
  mqttSession,
  SNAPSHOT,
  SUBSCRIPTION,
  startOn,
  TOPIC,
} from './gateways.ts'
import { RECORDED_MS } from './webhooks.ts'

describe('format 6 opens with', () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  let broker: EmbeddedBroker
  beforeAll(async () => {
    extract('format-6', 'gateways', folder)
    broker = await startOn(built, folder)
    await broker.clock.advance(RECORDED_MS + 60_000 - broker.clock.now())
  })
  afterAll(async () => {
    await broker.close()
    rmSync(folder, { recursive: true })
  })

  it('the shards, tags and consumers of a stream', async () => {
    const { kinesis } = callsOf(broker)
    const stream = { StreamName: 'clicks' }
    const { Shards, StreamARN } = (await kinesis('DescribeStream', stream)).StreamDescription
    const data = []
    for (const { ShardId } of Shards) {
      const start = { ...stream, ShardId, ShardIteratorType: 'TRIM_HORIZON' }
      const { Records } = await kinesis('GetRecords', await kinesis('GetShardIterator', start))
      data.push(Records.map(({ Data }) => Data))
    }
    expect(data).toEqual([[base64('parent')], [base64('child')], []])
    expect((await kinesis('ListTagsForStream', stream)).Tags).toEqual([
      { Key: 'team', Value: 'web' },
    ])
    const { Consumers } = await kinesis('ListStreamConsumers', { StreamARN })
    expect(Consumers).toMatchObject([{ ConsumerName: 'report' }])
  })

  it('the schema, the backlog and the snapshot of a subscription', async () => {
    const { pubsub } = callsOf(broker)
    const pull = async () => {
      const { receivedMessages } = await pubsub('POST', `${SUBSCRIPTION}:pull`, { maxMessages: 9 })
      return receivedMessages.map(({ message }) => message.data)
    }
    expect(await pubsub('GET', SUBSCRIPTION)).toMatchObject({ ackDeadlineSeconds: 30 })
    expect(await pull()).toEqual([base64('2')])
    await pubsub('POST', `${SUBSCRIPTION}:seek`, { snapshot: SNAPSHOT })
    expect(await pull()).toEqual([base64('1'), base64('2')])
    const messages = [{ data: base64('"no number"') }]
    await expect(pubsub('POST', `${TOPIC}:publish`, { messages })).rejects.toThrow(
      'INVALID_ARGUMENT',
    )
  })

  it('a session with what waits for it, and a retained message', async () => {
    const [away, other] = [await mqttSession(broker, 'away'), await mqttSession(broker, 'other')]
    onTestFinished(() => Promise.all([away, other].map(({ client }) => client.endAsync())))
    expect(away.sessionPresent).toBe(true)
    await other.client.subscribeAsync('#')
    await expect
      .poll(() => [away.messages, other.messages])
      .toEqual([['doors/1 open'], ['doors/1 open']])
  })

  it('a device with its key, its twin and its command', async () => {
    const { hub } = callsOf(broker)
    expect(await hub('GET', 'devices/pump')).toMatchObject({
      authentication: { symmetricKey: { primaryKey: DEVICE_KEY } },
    })
    expect((await hub('GET', 'twins/pump')).properties.desired).toMatchObject({ speed: 3 })
    expect(await broker.records('iothub-commands')).toHaveLength(1)
  })
})
