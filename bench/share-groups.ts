import { parseArgs } from 'node:util'
import { startOttla } from '../compat-tests/servers/ottla.ts'
import { until } from '../compat-tests/servers/until.ts'
import { BrokerClient } from '../test/broker-client.ts'
import { batchOf } from '../test/hostile/batches.ts'

// Measures a share group whose members crash at random. Every record must be acknowledged, none may
// be redelivered after that, and none may be left. For comparison, the same records are also read
// with the requests of a normal consumer group. See README.md.

const { values } = parseArgs({
  options: {
    records: { type: 'string', default: '100000' },
    members: { type: 'string', default: '20' },
    partitions: { type: 'string', default: '4' },
    /** Percentage of requests after which a member crashes. */
    crashes: { type: 'string', default: '2' },
  },
})
const [records, members, partitions, crashes] = [
  Number(values.records),
  Number(values.members),
  Number(values.partitions),
  Number(values.crashes),
]
const GROUP = 'workers'
const TOPIC = 'jobs'
const RECORDS_PER_BATCH = 100
const VALUE = Buffer.alloc(100, 'x')

const server = await startOttla({ 'group.share.record.lock.duration.ms': '15000' })
try {
  const port = Number(server.address.split(':')[1])
  const admin = await BrokerClient.connect(port)
  const topicId = await prepare(admin)
  const plainMs = await timed(() => readPlainly(port, topicId))
  const done = partitionsOf(() => new Uint8Array(records / partitions))
  const count = { again: 0, crashes: 0, acknowledged: 0 }
  const shareMs = await timed(() =>
    Promise.all(Array.from({ length: members }, () => work(port, topicId, done, count))),
  )
  const lag = await lagOf(admin)
  const rate = (ms: number) => Math.round((records * 1_000) / ms)
  console.log(`plain group: ${rate(plainMs)} records/s over ${partitions} connections`)
  console.log(`share group: ${rate(shareMs)} records/s over ${members}, ${count.crashes} crashes`)
  console.log(
    `acknowledged ${count.acknowledged} of ${records}, again after that ${count.again}, lag ${lag}`,
  )
  process.exitCode = count.again === 0 && count.acknowledged === records && lag === 0 ? 0 : 1
} finally {
  await server.dispose()
}

function partitionsOf<T>(make: () => T): T[] {
  return Array.from({ length: partitions }, make)
}

async function timed(run: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now()
  await run()
  return performance.now() - startMs
}

async function prepare(admin: BrokerClient): Promise<string> {
  await admin.send('CreateTopics', 7, {
    topics: [
      {
        name: TOPIC,
        numPartitions: partitions,
        replicationFactor: 1,
        assignments: [],
        configs: [],
      },
    ],
    timeoutMs: 30_000,
    validateOnly: false,
  })
  const reset = { name: 'share.auto.offset.reset', configOperation: 0, value: 'earliest' }
  // Each crash counts as a delivery: with the default of 5, some records would be archived.
  const limit = { name: 'share.delivery.count.limit', configOperation: 0, value: '10' }
  await admin.send('IncrementalAlterConfigs', 1, {
    resources: [{ resourceType: 32, resourceName: GROUP, configs: [reset, limit] }],
    validateOnly: false,
  })
  const batch = () =>
    batchOf(
      Array.from({ length: RECORDS_PER_BATCH }, (_, offsetDelta) => ({
        value: VALUE,
        offsetDelta,
      })),
    )
  for (let sent = 0; sent < records / partitions; sent += RECORDS_PER_BATCH) {
    const partitionData = partitionsOf(batch).map((bytes, index) => ({ index, records: bytes }))
    const topicData = [{ name: TOPIC, partitionData }]
    await admin.send('Produce', 9, { transactionalId: null, acks: 1, timeoutMs: 30_000, topicData })
  }
  // Creates the coordinator's topic, and waits until both groups can be served.
  await until('the coordinator', async () => {
    const groupIds = [GROUP, 'plain']
    await admin.send('FindCoordinator', 4, { keyType: 0, coordinatorKeys: groupIds })
    const { groups } = await admin.send('DescribeGroups', 5, { groups: groupIds })
    return groups.every(({ errorCode }) => errorCode === 0)
  })
  const { topics } = await admin.send('Metadata', 12, { topics: [{ name: TOPIC }] })
  return topics[0]!.topicId!
}

/** Reads with one member per partition, which commits its offsets like a consumer. */
async function readPlainly(port: number, topicId: string): Promise<void> {
  await Promise.all(
    partitionsOf(() => 0).map(async (_, partition) => {
      const client = await BrokerClient.connect(port)
      for (let offset = 0; offset < records / partitions;) {
        const response = await client.send('Fetch', 13, {
          maxWaitMs: 500,
          minBytes: 1,
          maxBytes: RECORDS_PER_BATCH * 5 * 115,
          isolationLevel: 0,
          topics: [
            {
              topicId,
              partitions: [
                { partition, fetchOffset: offset, partitionMaxBytes: RECORDS_PER_BATCH * 5 * 115 },
              ],
            },
          ],
        })
        const bytes = Buffer.concat(response.responses[0]?.partitions[0]?.records ?? [])
        for (let at = 0; at < bytes.length; at += 12 + bytes.readInt32BE(at + 8)) {
          offset = Number(bytes.readBigInt64BE(at)) + bytes.readInt32BE(at + 23) + 1
        }
        const commit = { partitionIndex: partition, committedOffset: offset, committedMetadata: '' }
        await client.send('OffsetCommit', 8, {
          groupId: 'plain',
          generationIdOrMemberEpoch: -1,
          memberId: '',
          topics: [{ name: TOPIC, partitions: [commit] }],
        })
      }
      client.close()
    }),
  )
}

interface Count {
  again: number
  crashes: number
  acknowledged: number
}

/**
 * Acquires records with a member that is replaced whenever it crashes, until all records are
 * acknowledged.
 */
async function work(
  port: number,
  topicId: string,
  done: Uint8Array[],
  count: Count,
): Promise<void> {
  while (count.acknowledged < records) {
    const client = await BrokerClient.connect(port)
    const memberId = Buffer.from(crypto.getRandomValues(new Uint8Array(16))).toString('base64url')
    const joined = await client.send('ShareGroupHeartbeat', 1, {
      groupId: GROUP,
      memberId,
      memberEpoch: 0,
      subscribedTopicNames: [TOPIC],
    })
    if (joined.errorCode !== 0) throw new Error(`a member cannot join: error ${joined.errorCode}`)
    await serve(client, memberId, topicId, done, count)
    client.close()
  }
}

async function serve(
  client: BrokerClient,
  memberId: string,
  topicId: string,
  done: Uint8Array[],
  count: Count,
): Promise<void> {
  const all = partitionsOf(() => 0).map((_, partitionIndex) => ({
    partitionIndex,
    acknowledgementBatches: [],
  }))
  for (let epoch = 0; count.acknowledged < records; epoch += 2) {
    const { responses } = await client.send('ShareFetch', 2, {
      groupId: GROUP,
      memberId,
      shareSessionEpoch: epoch,
      maxWaitMs: 500,
      minBytes: 1,
      maxBytes: 1_000_000,
      maxRecords: 500,
      batchSize: 500,
      topics: epoch === 0 ? [{ topicId, partitions: all }] : [],
      forgottenTopicsData: [],
    })
    const held = (responses[0]?.partitions ?? []).filter(
      ({ acquiredRecords }) => acquiredRecords.length > 0,
    )
    for (const { partitionIndex, acquiredRecords } of held) {
      for (const { firstOffset, lastOffset } of acquiredRecords) {
        for (let at = firstOffset; at <= lastOffset; at++) count.again += done[partitionIndex]![at]!
      }
    }
    if (Math.random() * 100 < crashes) {
      count.crashes++
      return
    }
    const response = await client.send('ShareAcknowledge', 2, {
      groupId: GROUP,
      memberId,
      shareSessionEpoch: epoch + 1,
      topics: [
        {
          topicId,
          partitions: held.map(({ partitionIndex, acquiredRecords }) => ({
            partitionIndex,
            acknowledgementBatches: acquiredRecords.map(({ firstOffset, lastOffset }) => ({
              firstOffset,
              lastOffset,
              acknowledgeTypes: [1],
            })),
          })),
        },
      ],
    })
    for (const { partitionIndex, errorCode } of response.responses[0]?.partitions ?? []) {
      const { acquiredRecords } = held.find((one) => one.partitionIndex === partitionIndex)!
      if (errorCode !== 0) continue
      for (const { firstOffset, lastOffset } of acquiredRecords) {
        done[partitionIndex]!.fill(1, firstOffset, lastOffset + 1)
        count.acknowledged += lastOffset - firstOffset + 1
      }
    }
  }
}

async function lagOf(admin: BrokerClient): Promise<number> {
  const groups = [{ groupId: GROUP, topics: null }]
  const response = await admin.send('DescribeShareGroupOffsets', 1, { groups })
  const found = response.groups[0]?.topics[0]?.partitions ?? []
  return found.reduce((sum, { lag }) => sum + lag, 0)
}
