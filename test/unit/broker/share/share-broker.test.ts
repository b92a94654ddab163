import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { SHARE_STATE_TOPIC } from '../../../../src/config/internal-topics.ts'
import { type EmbeddedBroker, startBroker } from '../../../../src/embed/index.ts'
import { all, ShareClient } from './share-client.ts'

let broker: EmbeddedBroker
let number = 0

/** The epoch that closes a session. */
const LEAVING = -1

/** Dead letters contain the record. */
const copied = { 'errors.deadletterqueue.copy.record.enable': 'true' }

beforeAll(async () => {
  // One test stores a batch that cannot be decompressed.
  broker = await startBroker({ properties: { 'ottla.compression.validation.enable': false } })
})
afterAll(() => broker.close())

/** Creates a topic, and a group of the same name that starts at its beginning. */
async function fresh(configs: Record<string, string> = {}, on = broker): Promise<string> {
  const name = `share-${number++}`
  await on.createTopics([name])
  const client = await ShareClient.join(on.port, 'admin', `${name}-admin`, name)
  const settings = { 'share.auto.offset.reset': 'earliest', ...configs }
  const altered = await client.connection.send('IncrementalAlterConfigs', 1, {
    resources: [
      {
        resourceType: 32,
        resourceName: name,
        configs: Object.entries(settings).map(([key, value]) => ({
          name: key,
          configOperation: 0,
          value,
        })),
      },
    ],
    validateOnly: false,
  })
  expect(altered.responses[0]?.errorCode).toBe(ErrorCode.NONE)
  return name
}

const join = (memberId: string, name: string) => ShareClient.join(broker.port, memberId, name, name)

describe('a share group', () => {
  it('delivers each record to one member, and not again after it is acknowledged', async () => {
    const name = await fresh()
    const [a, b] = [await join('a', name), await join('b', name)]
    await a.produce('one', 'two', 'three')
    expect((await a.fetch()).acquired).toEqual([[0, 2, 1]])
    expect((await b.fetch()).acquired).toEqual([])
    expect(await a.acknowledge([all('accept', 0), all('accept', 2)])).toBe(ErrorCode.NONE)
    expect(await a.progress()).toEqual([1, 1])
    expect((await a.fetch([all('release', 1)])).acquired).toEqual([[1, 1, 2]])
    expect(await a.acknowledge([all('accept', 1)])).toBe(ErrorCode.NONE)
    expect(await a.progress()).toEqual([3, 0])
  })

  it('wakes a waiting request when records arrive', async () => {
    const name = await fresh()
    const [a, b] = [await join('a', name), await join('b', name)]
    await a.fetch()
    const waiting = a.fetch([], { maxWaitMs: 30_000 })
    await b.produce('one')
    expect((await waiting).acquired).toEqual([[0, 0, 1]])
    await b.fetch()
    const hoping = b.fetch([], { maxWaitMs: 30_000 })
    expect(await a.acknowledge([all('release', 0)])).toBe(ErrorCode.NONE)
    expect((await hoping).acquired).toEqual([[0, 0, 2]])
  })

  it('does not wait for minBytes, and delivers again what a lost response had', async () => {
    const name = await fresh()
    const [a, b] = [await join('a', name), await join('b', name)]
    const patient = { maxWaitMs: 600_000, minBytes: 1_000_000 }
    await b.produce('one')
    expect((await a.fetch([], patient)).acquired).toEqual([[0, 0, 1]])
    // Clients close the connection when a response is late.
    a.connection.destroy()
    expect((await b.fetch([], patient)).acquired).toEqual([[0, 0, 2]])
  })

  it('releases the records of a member at once when its connection closes', async () => {
    const name = await fresh()
    const [a, b] = [await join('a', name), await join('b', name)]
    await a.produce('one')
    expect((await a.fetch()).acquired).toEqual([[0, 0, 1]])
    await b.fetch()
    const hoping = b.fetch([], { maxWaitMs: 30_000 })
    a.connection.destroy()
    expect((await hoping).acquired).toEqual([[0, 0, 2]])
  })

  it('gives up a record if its members leave without acknowledging it, one after the other', async () => {
    const name = await fresh({ 'share.delivery.count.limit': '2' })
    const a = await join('a', name)
    await a.produce('one')
    for (const deliveryCount of [1, 2]) {
      expect((await a.fetch()).acquired).toEqual([[0, 0, deliveryCount]])
      expect(await a.acknowledge([], LEAVING)).toBe(ErrorCode.NONE)
    }
    expect((await a.fetch()).acquired).toEqual([])
    expect(await a.progress()).toEqual([1, 0])
  })

  it('delivers no more than maxBytes, unless the first batch alone is larger', async () => {
    const name = await fresh()
    const a = await join('a', name)
    for (const size of [1_000, 1_000, 5_000, 1_000]) await a.produce('x'.repeat(size))
    for (const offset of [0, 1, 2, 3]) {
      expect((await a.fetch([], { maxBytes: 1_500 })).acquired).toEqual([[offset, offset, 1]])
    }
    for (let count = 0; count < 3; count++) await a.produce('x'.repeat(200_000))
    expect((await a.fetch([], { maxBytes: 450_000 })).acquired).toEqual([
      [4, 4, 1],
      [5, 5, 1],
    ])
  })

  it('delivers small responses while the memory limit for fetches is exceeded', async () => {
    const crowded = await startBroker({ properties: { 'ottla.fetch.memory.max.bytes': 0 } })
    onTestFinished(() => crowded.close())
    const name = await fresh({}, crowded)
    const a = await ShareClient.join(crowded.port, 'a', name, name)
    for (let count = 0; count < 4; count++) await a.produce('x'.repeat(100_000))
    for (const offset of [0, 1, 2, 3]) {
      expect((await a.fetch()).acquired).toEqual([[offset, offset, 1]])
    }
  })

  it('releases records when their lock expires, unless it was renewed', async () => {
    const name = await fresh()
    const [a, b] = [await join('a', name), await join('b', name)]
    broker.clock.freeze()
    onTestFinished(() => broker.clock.resume())
    await a.produce('one', 'two')
    await a.fetch()
    await broker.clock.advance('20s')
    expect(await a.acknowledge([all('renew', 0)])).toBe(ErrorCode.NONE)
    await broker.clock.advance('20s')
    expect((await b.fetch()).acquired).toEqual([[1, 1, 2]])
    expect(await a.acknowledge([all('accept', 0)])).toBe(ErrorCode.NONE)
    expect(await a.acknowledge([all('accept', 1)])).toBe(ErrorCode.INVALID_RECORD_STATE)
  })

  it('refuses renewals if they are disabled', async () => {
    const name = await fresh({ 'share.renew.acknowledge.enable': 'false' })
    const a = await join('a', name)
    await a.produce('one')
    await a.fetch()
    expect(await a.acknowledge([all('renew', 0)])).toBe(ErrorCode.INVALID_RECORD_STATE)
    expect(await a.acknowledge([all('accept', 0)])).toBe(ErrorCode.NONE)
  })

  it('reports an unknown topic id when records of a deleted topic are acknowledged', async () => {
    const name = await fresh()
    const a = await join('a', name)
    await a.produce('one')
    await a.fetch()
    await a.connection.send('DeleteTopics', 5, { topicNames: [name], timeoutMs: 10_000 })
    expect(await a.acknowledge([all('accept', 0)])).toBe(ErrorCode.UNKNOWN_TOPIC_ID)
  })

  it('receives a whole transaction that is larger than its limit for locked records', async () => {
    const name = await fresh({ 'share.partition.max.record.locks': '100' })
    const a = await join('a', name)
    await a.produceInTransaction(...Array.from({ length: 150 }, String))
    await expect.poll(() => a.end()).toBe(151)
    expect((await a.fetch()).acquired).toEqual([[0, 99, 1]])
    expect((await a.fetch([all('accept', 0, 99)])).acquired).toEqual([[100, 149, 1]])
  })

  const none = { errorCode: ErrorCode.NONE }
  it.each([
    [
      'its offsets are deleted',
      { responses: [none, { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }] },
      (a: ShareClient, groupId: string) =>
        a.connection.send('DeleteShareGroupOffsets', 0, {
          groupId,
          topics: [{ topicName: groupId }, { topicName: SHARE_STATE_TOPIC }],
        }),
    ],
    [
      'it is deleted',
      { results: [none] },
      (a: ShareClient, groupId: string) =>
        a.connection.send('DeleteGroups', 2, { groupsNames: [groupId] }),
    ],
    [
      'it is moved',
      { responses: [{ partitions: [none] }] },
      (a: ShareClient, groupId: string) =>
        a.connection.send('AlterShareGroupOffsets', 0, {
          groupId,
          topics: [{ topicName: groupId, partitions: [{ partitionIndex: 0, startOffset: 0 }] }],
        }),
    ],
  ])(
    'starts again when %s while a member that was removed is still connected',
    async (_, done, reset) => {
      const name = await fresh()
      const a = await join('a', name)
      broker.clock.freeze()
      onTestFinished(() => broker.clock.resume())
      await a.produce('one', 'two')
      await a.fetch()
      expect(await a.acknowledge([all('accept', 0, 1)])).toBe(ErrorCode.NONE)
      expect((await a.heartbeat(LEAVING)).errorCode).toBe(ErrorCode.NONE)
      expect(await reset(a, name)).toMatchObject(done)
      await broker.clock.advance('2s')
      expect((await a.heartbeat(0)).errorCode).toBe(ErrorCode.NONE)
      await expect.poll(async () => (await a.fetch()).acquired).toEqual([[0, 1, 1]])
      expect(await a.acknowledge([all('accept', 0, 1)])).toBe(ErrorCode.NONE)
    },
  )

  it('writes dead letters for records that it gives up', async () => {
    const letters = `letters-${number}`
    const allowed = { 'errors.deadletterqueue.group.enable': 'true' }
    await broker.createTopics([{ name: letters, configs: allowed }])
    const name = await fresh({
      'errors.deadletterqueue.topic.name': letters,
      'share.delivery.count.limit': '2',
    })
    const a = await join('a', name)
    await a.produce('good', 'bad', 'hopeless')
    await a.fetch()
    await a.fetch([all('accept', 0), all('reject', 1), all('release', 2)])
    await a.acknowledge([all('release', 2)])
    const records = await broker.waitForRecords(letters, { count: 2 })
    const facts = records.map(({ value, headers }) => [
      String(value),
      ...headers.slice(0, -1).map((header) => String(header.value)),
    ])
    expect(facts).toEqual([
      ['null', name, '0', '1', name, '1'],
      ['null', name, '0', '2', name, '2'],
    ])
    await expect.poll(() => a.progress()).toEqual([3, 0])
  })

  it('writes the dead letters of separate records in a few batches', async () => {
    const letters = `letters-${number}`
    const allowed = { 'errors.deadletterqueue.group.enable': 'true' }
    await broker.createTopics([{ name: letters, configs: allowed }])
    const name = await fresh({ 'errors.deadletterqueue.topic.name': letters, ...copied })
    const a = await join('a', name)
    const values = Array.from({ length: 500 }, (_, offset) => `value ${offset}`)
    await a.produce(...values)
    await a.fetch()
    const acknowledgeTypes = values.map((_, offset) => (offset % 2 === 0 ? 1 : 3))
    await a.acknowledge([{ firstOffset: 0, lastOffset: 499, acknowledgeTypes }])
    const records = await broker.waitForRecords(letters, { count: 250 })
    expect(records.map(({ value }) => String(value))).toEqual(
      values.filter((_, offset) => offset % 2 === 1),
    )
    await expect.poll(() => a.progress()).toEqual([500, 0])
    expect(await a.countBatches(letters)).toBe(3)
  })

  it('writes dead letters without the record for batches that cannot be decompressed', async () => {
    const letters = `letters-${number}`
    const allowed = { 'errors.deadletterqueue.group.enable': 'true' }
    await broker.createTopics([{ name: letters, configs: allowed }])
    const name = await fresh({ 'errors.deadletterqueue.topic.name': letters, ...copied })
    const a = await join('a', name)
    await a.produce('good')
    await a.produceGarbage('bad', 'worse')
    await a.produce('fine')
    await a.fetch()
    expect(await a.acknowledge([all('reject', 0, 3)])).toBe(ErrorCode.NONE)
    const records = await broker.waitForRecords(letters, { count: 4, timeoutMs: 5_000 })
    expect(records.map(({ value }) => String(value))).toEqual(['good', 'null', 'null', 'fine'])
  })

  it.each(['max.message.bytes', 'segment.bytes'])(
    'copies records into dead letters where they fit into %s, in as many batches as necessary',
    async (limit) => {
      const letters = `letters-${number}`
      const configs = { 'errors.deadletterqueue.group.enable': 'true', [limit]: '3000' }
      await broker.createTopics([{ name: letters, configs }])
      const name = await fresh({ 'errors.deadletterqueue.topic.name': letters, ...copied })
      const a = await join('a', name)
      const sizes = [2000, 2001, 3001, 2002, 10]
      await a.produce(...sizes.map((size) => 'x'.repeat(size)))
      await a.fetch()
      await a.acknowledge([all('reject', 0, 4)])
      const records = await broker.waitForRecords(letters, { count: 5 })
      expect(records.map(({ value }) => value?.length)).toEqual([2000, 2001, undefined, 2002, 10])
    },
  )

  it('creates the dead letter topic if this is enabled and its name has the required prefix', async () => {
    const properties = {
      'errors.deadletterqueue.auto.create.topics.enable': true,
      'errors.deadletterqueue.topic.name.prefix': 'dlq.',
    }
    const willing = await startBroker({ properties })
    onTestFinished(() => willing.close())
    for (const letters of ['orders.dead', 'dlq.orders']) {
      const name = await fresh({ 'errors.deadletterqueue.topic.name': letters, ...copied }, willing)
      const a = await ShareClient.join(willing.port, 'a', name, name)
      await a.produce(`for ${letters}`)
      await a.fetch()
      await a.acknowledge([all('reject', 0)])
      await expect.poll(() => a.progress()).toEqual(letters === 'dlq.orders' ? [1, 0] : [0, 1])
    }
    const written = await willing.waitForRecords('dlq.orders', { count: 1 })
    expect(written.map(({ value }) => String(value))).toEqual(['for dlq.orders'])
    await expect(willing.records('orders.dead')).rejects.toThrow('there is no topic')
  })
})

describe('invalid requests', () => {
  it('to sessions are refused, and change nothing', async () => {
    const name = await fresh()
    const a = await join('a', name)
    await a.produce('one')
    expect((await a.fetch([], { epoch: 1 })).errorCode).toBe(ErrorCode.SHARE_SESSION_NOT_FOUND)
    expect((await a.fetch([all('accept', 0)])).errorCode).toBe(ErrorCode.INVALID_REQUEST)
    expect(await a.acknowledge([all('accept', 0)], 0)).toBe(ErrorCode.INVALID_SHARE_SESSION_EPOCH)
    expect((await a.fetch()).acquired).toEqual([[0, 0, 1]])
    expect((await a.fetch([], { epoch: 7 })).errorCode).toBe(ErrorCode.INVALID_SHARE_SESSION_EPOCH)
    expect(await a.acknowledge([all('accept', 0)])).toBe(ErrorCode.NONE)
  })

  it.each([
    ['backwards', { firstOffset: 1, lastOffset: 0, acknowledgeTypes: [1] }],
    ['of negative offsets', { firstOffset: -5, lastOffset: 0, acknowledgeTypes: [1] }],
    ['of records that nobody has', { firstOffset: 0, lastOffset: 2 ** 52, acknowledgeTypes: [1] }],
    ['with too few types', { firstOffset: 0, lastOffset: 2, acknowledgeTypes: [1, 1] }],
    ['without types', { firstOffset: 0, lastOffset: 0, acknowledgeTypes: [] }],
    ['of an unknown type', { firstOffset: 0, lastOffset: 0, acknowledgeTypes: [9] }],
  ])('acknowledgements %s are refused', async (_, batch) => {
    const name = await fresh()
    const a = await join('a', name)
    await a.produce('one', 'two', 'three')
    await a.fetch()
    expect(await a.acknowledge([batch])).toBe(ErrorCode.INVALID_REQUEST)
    expect(await a.acknowledge([all('accept', 0, 2)])).toBe(ErrorCode.NONE)
  })

  it('for partitions that do not exist are answered separately for each', async () => {
    const name = await fresh()
    const a = await join('a', name)
    const { partition } = await a.fetch([], { partitionIndex: 9 })
    expect(partition?.errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  })

  it('for a partition that does not exist wait for records of the others', async () => {
    const name = await fresh()
    const [a, b] = [await join('a', name), await join('b', name)]
    await a.fetch()
    const partitions = [{ partitionIndex: 9, acknowledgementBatches: [] }]
    const waiting = a.connection.send('ShareFetch', 2, {
      ...{ groupId: name, memberId: 'a', shareSessionEpoch: a.epoch, maxWaitMs: 30_000 },
      ...{ minBytes: 1, maxBytes: 1_000, maxRecords: 1, batchSize: 1, forgottenTopicsData: [] },
      topics: [{ topicId: a.topicId, partitions }],
    })
    await b.heartbeat(0)
    await b.produce('one')
    expect((await waiting).responses[0]?.partitions).toMatchObject([
      { partitionIndex: 9, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
      { partitionIndex: 0, acquiredRecords: [{ firstOffset: 0 }] },
    ])
  })

  it('of unknown members, with an old epoch, or for another type of group are refused', async () => {
    const name = await fresh()
    const a = await join('a', name)
    expect((await a.heartbeat(9)).errorCode).toBe(ErrorCode.FENCED_MEMBER_EPOCH)
    expect((await a.heartbeat(-7)).errorCode).toBe(ErrorCode.INVALID_REQUEST)
    const stranger = new ShareClient(a.connection, 'stranger', name, name)
    expect((await stranger.heartbeat(1)).errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    const join0 = { groupId: name, sessionTimeoutMs: 10_000, rebalanceTimeoutMs: 10_000 }
    const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
    const classic = { ...join0, memberId: '', protocolType: 'consumer', protocols }
    const refused = await a.connection.send('JoinGroup', 5, classic)
    expect(refused.errorCode).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
  })
})
