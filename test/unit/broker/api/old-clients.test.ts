import { crc32 } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { fetch } from '../../../../src/broker/api/handlers/fetch.ts'
import { listOffsets } from '../../../../src/broker/api/handlers/list-offsets.ts'
import { produce } from '../../../../src/broker/api/handlers/produce.ts'
import { apis } from '../../../../src/broker/api/table.ts'
import type { Controller } from '../../../../src/broker/controller/controller.ts'
import { PromisedAppend } from '../../../../src/broker/replica/produce/pending-appends.ts'
import { apiEntries } from '../../../../src/broker/server/api-entries.ts'
import { turns } from '../../manual-clock.ts'
import { watch } from '../../watch.ts'
import { batchesIn } from '../log/harness.ts'
import { batchOf, World } from '../replica/world.ts'
import { client, received, versions } from './handler-client.ts'

const sendProduce = client('Produce', produce)
const sendFetch = client('Fetch', fetch)
const sendListOffsets = client('ListOffsets', listOffsets)

/** Builds a message of magic 0 from the format specification alone. */
function message(value: string): Buffer {
  const bytes = Buffer.alloc(26 + value.length)
  bytes.writeInt32BE(bytes.length - 12, 8)
  bytes.writeInt32BE(-1, 18)
  bytes.writeInt32BE(value.length, 22)
  bytes.write(value, 26)
  bytes.writeUInt32BE(crc32(bytes.subarray(16)), 12)
  return bytes
}

async function produceOne(world: World, version: number, records: Buffer, topic = 'a') {
  const { responses } = await sendProduce(world.call(version), {
    ...{ transactionalId: null, acks: 1, timeoutMs: 1_000 },
    topicData: [{ name: topic, partitionData: [{ index: 0, records }] }],
  })
  return responses[0]!.partitionResponses[0]!
}

interface Requested {
  readonly fetchOffset?: number
  readonly partitionMaxBytes?: number
  readonly maxBytes?: number
  readonly topics?: readonly string[]
}

function fetchRequest({
  topics = ['a'],
  fetchOffset = 0,
  partitionMaxBytes = 1_000_000,
  maxBytes,
}: Requested) {
  return {
    ...{ maxWaitMs: 100, minBytes: 1, maxBytes: maxBytes ?? 1_000_000 },
    topics: topics.map((topic) => ({
      topic,
      partitions: [{ partition: 0, fetchOffset, partitionMaxBytes }],
    })),
  }
}

async function fetched(world: World, version: number, requested: Requested = {}) {
  const { responses } = await sendFetch(world.call(version), fetchRequest(requested))
  return responses.map(({ partitions }) => {
    const { errorCode, records } = partitions[0]!
    return { errorCode, bytes: Buffer.concat(records ?? []) }
  })
}

/** Returns the offsets and values of complete messages. */
function messagesIn(set: Buffer): [number, string][] {
  const found: [number, string][] = []
  let at = 0
  while (at + 12 <= set.length) {
    const end = at + 12 + set.readInt32BE(at + 8)
    if (end > set.length) break
    const headerBytes = set[at + 16] === 0 ? 18 : 26
    const keyBytes = Math.max(set.readInt32BE(at + headerBytes), 0)
    const value = set.toString('utf8', at + headerBytes + 8 + keyBytes, end)
    found.push([Number(set.readBigInt64BE(at)), value])
    at = end
  }
  return found
}

describe('Produce of old clients', () => {
  it.each(versions(0, 2))('v%i: converts messages to one batch', async (version) => {
    const world = await World.with({ a: 1 })
    const set = Buffer.concat(['x', 'y'].map(message))
    expect(await produceOne(world, version, set)).toMatchObject({ errorCode: 0, baseOffset: 0 })
    expect(await produceOne(world, version, set)).toMatchObject({ errorCode: 0, baseOffset: 2 })
    const { bytes } = (await fetched(world, 4))[0]!
    const batches = batchesIn([bytes])
    expect(batches.map(({ baseOffset, lastOffset }) => [baseOffset, lastOffset])).toEqual([
      [0, 1],
      [2, 3],
    ])
    const [back] = await fetched(world, 0)
    expect(messagesIn(back!.bytes).map(([, value]) => value)).toEqual(['x', 'y', 'x', 'y'])
  })

  it('v2 returns the log append time if the topic uses it', async () => {
    const world = await World.with({ a: 1 })
    world.setConfig('a', 'message.timestamp.type', 'LogAppendTime')
    const response = await produceOne(world, 2, message('x'))
    expect(response).toMatchObject({ errorCode: 0, logAppendTimeMs: world.clock.now() })
  })

  it.each(versions(0, 2))(
    'v%i: rejects damaged messages, and stores none of them',
    async (version) => {
      const world = await World.with({ a: 1 })
      const damaged = Buffer.concat([message('x'), message('y')])
      damaged[damaged.length - 1] = 0
      const response = await produceOne(world, version, damaged)
      expect(response).toMatchObject({ errorCode: ErrorCode.CORRUPT_MESSAGE, baseOffset: -1 })
      expect(world.partition('a').highWatermark).toBe(0)
    },
  )

  it('rejects batches', async () => {
    const world = await World.with({ a: 1 })
    const response = await produceOne(world, 2, batchOf(['x']))
    expect(response.errorCode).toBe(ErrorCode.CORRUPT_MESSAGE)
  })

  it('requires keys in compacted topics', async () => {
    const world = await World.with({})
    await world.create('c', 1, { 'cleanup.policy': 'compact' })
    const response = await produceOne(world, 1, message('x'), 'c')
    expect(response.errorCode).toBe(ErrorCode.INVALID_RECORD)
  })
})

describe('Fetch of old clients', () => {
  it.each(versions(0, 3))(
    'v%i: converts batches to messages with the correct offsets',
    async (version) => {
      const world = await World.with({ a: 1 })
      await world.append('a', 0, batchOf(['x', 'y']), batchOf(['z']))
      const [found] = await fetched(world, version, { fetchOffset: 1 })
      expect(found).toMatchObject({ errorCode: 0 })
      expect(messagesIn(found!.bytes)).toEqual([
        [1, 'y'],
        [2, 'z'],
      ])
      expect(found!.bytes[16]).toBe(version < 2 ? 0 : 1)
    },
  )

  it.each([0, 1, 2])('v%i: truncates each partition at its size limit', async (version) => {
    const world = await World.with({ a: 1, b: 1 })
    for (const topic of ['a', 'b']) await world.append(topic, 0, batchOf(['x'.repeat(100), 'y']))
    const requested = { partitionMaxBytes: 60, topics: ['a', 'b'] }
    const parts = await fetched(world, version, requested)
    expect(parts.map(({ bytes }) => bytes.length)).toEqual([60, 60])
    const [whole] = await fetched(world, version)
    expect(parts[1]!.bytes).toEqual(whole!.bytes.subarray(0, 60))
  })

  it('v3: returns a complete first message, and others only if they fit', async () => {
    const world = await World.with({ a: 1, b: 1 })
    for (const topic of ['a', 'b']) await world.append(topic, 0, batchOf(['xx', 'y']))
    const parts = await fetched(world, 3, { partitionMaxBytes: 10, topics: ['a', 'b'] })
    expect(parts.map(({ bytes }) => messagesIn(bytes))).toEqual([[[0, 'xx']], []])
    const all = await fetched(world, 3, { maxBytes: 80, topics: ['a', 'b'] })
    expect(all.map(({ bytes }) => messagesIn(bytes))).toEqual([
      [
        [0, 'xx'],
        [1, 'y'],
      ],
      [],
    ])
  })

  it('reads large amounts in portions, and yields to other requests', async () => {
    const world = await World.with({ a: 1 })
    const value = 'x'.repeat(10_000)
    for (let count = 0; count < 60; count++) await world.append('a', 0, batchOf([value]))
    const request = received('Fetch', 1, fetchRequest({}))
    const response = watch(fetch(world.call(1), request))
    await new Promise((resolve) => process.nextTick(resolve))
    expect(response.settled).toBe(false)
    const { bytes } = (await fetched(world, 1))[0]!
    expect(messagesIn(bytes).map(([offset]) => offset)).toEqual(
      Array.from({ length: 60 }, (_, index) => index),
    )
  })

  it.each([0, 1, 2])('v%i: truncates a message only if it exceeds the limit', async (version) => {
    const world = await World.with({ a: 1 }, { config: { 'ottla.fetch.memory.max.bytes': '0' } })
    const value = 'x'.repeat(200_000)
    await world.append('a', 0, batchOf([value]), batchOf([value]))
    const [found] = await fetched(world, version, { partitionMaxBytes: 1_000_000 })
    expect(messagesIn(found!.bytes)).toEqual([[0, value]])
  })

  it('transaction markers do not end the wait for a message', async () => {
    const world = await World.with({ a: 1 })
    const partition = world.partition('a')
    const producer = { producerId: 7, producerEpoch: 0, coordinatorEpoch: 0 }
    await new Promise<void>((resolve, reject) => {
      const pending = new PromisedAppend(resolve, reject)
      const marker = { ...producer, committed: false, transactionVersion: 1 }
      partition.appendMarker(marker, world.clock.now(), partition.leaderEpoch, pending)
    })
    expect(partition.highWatermark).toBe(1)
    const request = received('Fetch', 1, fetchRequest({}))
    const response = watch(fetch(world.call(1), request))
    await turns()
    expect(response.settled).toBe(false)
    await world.append('a', 0, batchOf(['x']))
    expect(response.settled).toBe(true)
    const { bytes } = (await fetched(world, 1))[0]!
    expect(messagesIn(bytes)).toEqual([[1, 'x']])
  })
})

describe('ListOffsets of old clients', () => {
  async function listed(world: World, timestamp: number, maxNumOffsets = 10) {
    const partitions = [{ partitionIndex: 0, timestamp, maxNumOffsets }]
    const { topics } = await sendListOffsets(world.call(0), {
      replicaId: -1,
      topics: [{ name: 'a', partitions }],
    })
    return topics[0]!.partitions[0]!
  }

  it('v0: returns the log end offset and the starts of segments, latest first', async () => {
    const world = await World.with({})
    await world.create('a', 1, { 'segment.bytes': '1048576', 'segment.ms': '1000' })
    const startMs = world.clock.now()
    for (let i = 0; i < 3; i++) {
      await world.append('a', 0, batchOf(['x'], { timestampMs: world.clock.now() }))
      await world.clock.advance(5_000)
    }
    expect(await listed(world, -1)).toMatchObject({ errorCode: 0, oldStyleOffsets: [3, 2, 1, 0] })
    expect((await listed(world, -1, 1)).oldStyleOffsets).toEqual([3])
    expect((await listed(world, -1, 0)).oldStyleOffsets).toEqual([])
    expect((await listed(world, -2)).oldStyleOffsets).toEqual([0])
    expect((await listed(world, startMs + 5_000)).oldStyleOffsets).toEqual([1, 0])
    expect((await listed(world, 0)).oldStyleOffsets).toEqual([])
    expect((await listed(world, -3)).errorCode).toBe(ErrorCode.UNSUPPORTED_VERSION)
  })

  it('v0: returns no offsets with an error', async () => {
    const world = await World.with({})
    const { errorCode, oldStyleOffsets } = await listed(world, -1)
    expect(errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    expect(oldStyleOffsets).toEqual([])
  })
})

describe('ottla.old.clients.enable', () => {
  it.each([
    [
      'true',
      {
        Produce: [0, 0],
        Fetch: [0, 0],
        ListOffsets: [0, 0],
        OffsetCommit: [0, 0],
        OffsetFetch: [0, 0],
      },
    ],
    [
      'false',
      {
        Produce: [0, 3],
        Fetch: [4, 4],
        ListOffsets: [1, 1],
        OffsetCommit: [2, 2],
        OffsetFetch: [1, 1],
      },
    ],
  ])('%s: determines the lowest versions advertised and served', async (value, wanted) => {
    const world = await World.with({}, { config: { 'ottla.old.clients.enable': value } })
    const context = world.call(0)
    const finalizedFeatures = () => ({ levels: new Map<string, number>(), epoch: -1 })
    // ApiVersions uses nothing else of the controller.
    const controller = { finalizedFeatures } as unknown as Controller
    const response = await apis.ApiVersions!.handle(
      { ...context, broker: { ...context.broker, controller } },
      received('ApiVersions', 0, {}),
    )
    if (typeof response === 'symbol') throw new Error('no answer')
    const oldClients = world.config.get('ottla.old.clients.enable')
    const entries = apiEntries(apis, oldClients)
    const found = Object.keys(wanted).map((name) => {
      const entry = entries.find((one) => one?.name === name)!
      const advertised = response.apiKeys.find(({ apiKey }) => apiKey === entry.apiKey)!
      return [name, [advertised.minVersion, entry.servedFrom]]
    })
    expect(Object.fromEntries(found)).toEqual(wanted)
  })
})
