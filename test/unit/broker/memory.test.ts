import { expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { MIB } from '../../../src/config/keys/row.ts'
import { MemoryDisk } from '../../../src/env/memory/memory-disk.ts'
import { limitMemory } from '../../../src/launch/memory-limit.ts'
import { buildBatch } from '../../../src/records/build.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../../src/records/codecs/codec.ts'
import { recompress } from '../../../src/records/decompress.ts'
import { BrokerClient } from '../../broker-client.ts'
import { RawClient, requestFrame } from '../../raw-client.ts'
import { startTestBroker } from '../../start-broker.ts'
import { type LogLine, recordingLogger } from '../recording-logger.ts'

const GZIP = 1
const range = (length: number) => Array.from({ length }, (_, index) => index)
const batchOf = (bytes: number, more = {}) =>
  buildBatch({
    records: [{ key: null, value: Buffer.alloc(bytes) }],
    timestampMs: Date.now(),
    ...more,
  })
const fetchOf = (topic: string) => ({
  ...{ maxWaitMs: 0, minBytes: 1, maxBytes: 50 * MIB },
  topics: [{ topic, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: MIB }] }],
})

async function start(mib: number, disk = new MemoryDisk()) {
  const lines: LogLine[] = []
  const keys = { 'ottla.memory.bytes': `${mib * MIB}` }
  const broker = await startTestBroker(keys, recordingLogger(lines, ['warn']), undefined, disk)
  onTestFinished(() => broker.close())
  const client = await BrokerClient.connect(broker.port)
  onTestFinished(() => client.close())
  return {
    ...{ broker, client, disk },
    log: () => JSON.stringify(lines),
    async create(name: string, numPartitions: number, maxBytes = MIB) {
      const configs = [{ name: 'max.message.bytes', value: `${maxBytes}` }]
      const topics = [{ name, numPartitions, replicationFactor: 1, assignments: [], configs }]
      return (await client.send('CreateTopics', 5, { topics, timeoutMs: 30_000 })).topics[0]
    },
    async produce(name: string, records: Buffer) {
      const topicData = [{ name, partitionData: [{ index: 0, records }] }]
      const { responses } = await client.send('Produce', 8, {
        acks: -1,
        timeoutMs: 30_000,
        topicData,
      })
      return responses[0].partitionResponses[0].errorCode
    },
    /** Resolves to the error of the last partition, once the coordinator answers. */
    async commit(groupId: string, count: number): Promise<ErrorCode> {
      const offset = { committedOffset: 7, committedMetadata: '' }
      const partitions = range(count).map((partitionIndex) => ({ partitionIndex, ...offset }))
      for (;;) {
        await client.send('FindCoordinator', 2, { key: groupId, keyType: 0 })
        const { topics } = await client.send('OffsetCommit', 5, {
          groupId,
          topics: [{ name: 't', partitions }],
        })
        const { errorCode } = topics[0].partitions.at(-1)!
        if (errorCode < 14 || errorCode > 16) return errorCode
      }
    },
  }
}

it('when offsets fill their memory, new groups are refused and existing ones go on', async () => {
  const node = await start(128)
  await node.create('t', 500)
  expect(await node.commit('first', 1)).toBe(ErrorCode.NONE)
  let count = 0
  while (count < 1_000 && (await node.commit(`g${count}`, 500)) === ErrorCode.NONE) count++
  expect(count).toBeGreaterThan(300)
  expect(count).toBeLessThan(1_000)
  expect(await node.commit('last', 1)).toBe(ErrorCode.INVALID_COMMIT_OFFSET_SIZE)
  expect(node.log()).toMatch(/ottla.memory.bytes is used up.*ottla group delete/)
  expect(await node.commit('first', 500)).toBe(ErrorCode.NONE)
  await node.client.send('DeleteGroups', 1, { groupsNames: ['first', 'g0'] })
  expect(await node.commit('last', 1)).toBe(ErrorCode.NONE)
})

it('a node with more than its bound allows keeps it all, takes no more, and says what it needs', {
  tags: 'system',
}, async () => {
  const large = await start(512)
  await large.create('t', 5_600)
  await large.commit('app', 10)
  expect(await large.produce('t', batchOf(10))).toBe(ErrorCode.NONE)
  await large.broker.close()
  const small = await start(128, large.disk)
  const { memory } = small.broker.context.config
  expect(await small.create('more', 1)).toMatchObject({
    errorCode: ErrorCode.INVALID_PARTITIONS,
    errorMessage: expect.stringMatching(/delete unused topics.*ottla.memory.bytes/),
  })
  expect(await small.commit('new', 1)).toBe(ErrorCode.NONE)
  expect(await small.commit('app', 20)).toBe(ErrorCode.NONE)
  const producer = { producerId: 1, producerEpoch: 0, baseSequence: 0 }
  expect(await small.produce('t', batchOf(10, producer))).toBe(ErrorCode.NONE)
  const { responses } = await small.client.send('Fetch', 11, fetchOf('t'))
  expect(responses[0].partitions[0].highWatermark).toBe(2)
  const neededMib = Number(/has 128 MiB, and needs (\d+) MiB/.exec(memory.whyOverfull()!)![1])
  await small.broker.close()
  const enough = await start(neededMib, large.disk)
  expect(enough.broker.context.config.memory.whyOverfull()).toBeUndefined()
  expect((await enough.create('more', 1)).errorCode).toBe(ErrorCode.NONE)
})

it('the logs in memory get what partitions leave', async () => {
  const node = await start(128)
  limitMemory(node.disk, node.broker.context.config)
  const { freeBytes, totalBytes } = node.disk.space()
  expect(totalBytes >> 20).toBe(64)
  await node.create('t', 1_500)
  expect(node.disk.space().freeBytes).toBeLessThan(freeBytes - 5 * MIB)
  node.disk.open('/records', 'create').truncate(42 * MIB)
  expect((await node.create('more', 100)).errorCode).toBe(ErrorCode.INVALID_PARTITIONS)
  expect(await node.produce('t', batchOf(1_000))).toBe(ErrorCode.NONE)
})

it('connections are refused when they have filled what the others leave', async () => {
  const node = await start(128)
  const { account } = node.broker.context.config.memory
  account.meter('ottla.storage.memory.max.bytes', () => 63 * MIB)
  for (const _ of range(400)) {
    const client = await RawClient.connect(node.broker.port)
    onTestFinished(() => client.destroy())
  }
  await expect.poll(node.log).toContain('no room in ottla.memory.bytes')
  expect(account.countOf('max.connections')).toBeGreaterThan(300 * 8 * 1024)
  expect((await node.create('t', 1)).errorCode).toBe(ErrorCode.NONE)
})

it('a consumer gets a fetch session only while the node has room for it', async () => {
  const node = await start(128)
  const partitions = range(5_000).map((partition) => ({
    partition,
    fetchOffset: 0,
    partitionMaxBytes: 1,
  }))
  const request = { ...fetchOf('t'), sessionEpoch: 0, topics: [{ topic: 't', partitions }] }
  const hasSession = async () => (await node.client.send('Fetch', 11, request)).sessionId !== 0
  expect([await hasSession(), await hasSession(), await hasSession()]).toEqual([true, true, false])
})

it('a batch that is larger than every budget gets in and out', async () => {
  const node = await start(128)
  await node.create('t', 1, 30 * MIB)
  const batch = batchOf(20 * MIB)
  expect(await node.produce('t', batch)).toBe(ErrorCode.NONE)
  const { responses } = await node.client.send('Fetch', 11, fetchOf('t'))
  expect(responses[0].partitions[0].records?.[0].length).toBe(batch.length)
})

it('a request that cannot fit is refused at its length, and the log names the bound', async () => {
  const node = await start(128)
  const client = await RawClient.connect(node.broker.port)
  onTestFinished(() => client.destroy())
  const length = Buffer.alloc(4)
  length.writeInt32BE(95_000_000)
  client.send(length)
  await expect
    .poll(node.log)
    .toContain('95000000 bytes, and ottla.memory.bytes of 128 MiB allows 33554432')
  expect((await node.create('t', 1)).errorCode).toBe(ErrorCode.NONE)
})

it('a batch may decompress to what the memory allows, or to 16 times the limit of its topic', async () => {
  const node = await start(128)
  await Promise.all([node.create('t', 1), node.create('large', 1, 2 * MIB)])
  const batch = recompress(batchOf(30 * MIB), GZIP, 1, DEFAULT_DECOMPRESSION_LIMITS)
  expect(await node.produce('t', batch)).toBe(ErrorCode.INVALID_RECORD)
  expect(await node.produce('large', batch)).toBe(ErrorCode.NONE)
})

it('readers that stall stay within the budget, and are closed once others wait', {
  tags: 'system',
}, async () => {
  const node = await start(256)
  await node.create('t', 1)
  await node.produce('t', batchOf(1_000_000))
  const read = async () =>
    (await node.client.send('Fetch', 11, fetchOf('t'))).responses[0].partitions[0].records![0]
      .length
  for (const _ of range(20)) await read()
  const frame = requestFrame('Fetch', 11, 0, fetchOf('t'))
  for (const _ of range(30)) {
    const stalled = await RawClient.connect(node.broker.port)
    onTestFinished(() => stalled.destroy())
    stalled.socket.pause()
    stalled.send(Buffer.concat(range(10).map(() => frame)))
  }
  const { replicas, config } = node.broker.context
  await expect.poll(() => replicas.fetchMemory.isAwaited).toBe(true)
  expect(replicas.fetchMemory.unsentBytes).toBeLessThan(config.memory.maxUnreadBytes)
  expect(await read()).toBeGreaterThan(1_000_000)
  expect(replicas.fetchMemory.isAwaited).toBe(true)
  await expect.poll(node.log, { timeout: 20_000 }).toContain('answers are not read')
})

it('a new consumer of a few records does not wait for memory that stalled readers hold', async () => {
  const node = await start(256)
  await Promise.all([node.create('backlog', 1), node.create('orders', 1)])
  await node.produce('backlog', batchOf(900_000))
  await node.produce('orders', batchOf(10))
  const { replicas, config } = node.broker.context
  replicas.fetchMemory.unsentBytes = 0.9 * config.memory.maxUnreadBytes
  const waiting = await RawClient.connect(node.broker.port)
  onTestFinished(() => waiting.destroy())
  waiting.send(requestFrame('Fetch', 11, 0, fetchOf('backlog')))
  await expect.poll(() => replicas.fetchMemory.isAwaited).toBe(true)
  const { responses } = await node.client.send('Fetch', 11, fetchOf('orders'))
  expect(responses[0].partitions[0].records).toHaveLength(1)
  expect(replicas.fetchMemory.isAwaited).toBe(true)
})

it.each([4, 11])(
  'a new consumer reads a backlog while stalled readers of version %i keep their connections',
  { tags: 'system' },
  async (version) => {
    const node = await start(256)
    await node.create('t', 1)
    await node.produce('t', batchOf(900_000))
    const { replicas, config } = node.broker.context
    const { fetchMemory } = replicas
    // The kernel would take these responses, so what the first stalled readers hold is set here.
    const heldBytes = 0.45 * config.memory.maxUnreadBytes
    fetchMemory.unsentBytes = heldBytes
    for (const _ of range(20)) {
      const stalled = await RawClient.connect(node.broker.port)
      onTestFinished(() => stalled.destroy())
      stalled.socket.pause()
      stalled.send(requestFrame('Fetch', version, 0, fetchOf('t')))
    }
    await expect.poll(() => fetchMemory.isAwaited).toBe(true)
    const read = async () => {
      const { responses } = await node.client.send('Fetch', 11, {
        ...fetchOf('t'),
        maxWaitMs: 60_000,
      })
      return responses[0].partitions[0]
    }
    const first = await read()
    expect(first).toMatchObject({ errorCode: ErrorCode.NONE, highWatermark: 1 })
    expect(Buffer.concat(first.records as Buffer[])).toHaveLength(0)
    expect(fetchMemory.usedBytes + fetchMemory.unsentBytes).toBe(heldBytes)
    expect((await read()).records![0].length).toBeGreaterThan(900_000)
    expect(node.log()).not.toContain('answers are not read')
  },
)
