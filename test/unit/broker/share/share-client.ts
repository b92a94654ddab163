import { vi } from 'vitest'
import { Acknowledge } from '../../../../src/broker/share/delivery.ts'
import { sizeOf } from '../../../../src/records/batch.ts'
import { type BatchFields, batchOf } from '../../../hostile/batches.ts'
import { HostileClient } from '../../../hostile/hostile-client.ts'

/** Batch attribute of transactions. */
const TRANSACTIONAL = 0x10
/** Batch attribute of records that are compressed with gzip. */
const GZIP = 1

type Batch = {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly acknowledgeTypes: readonly number[]
}

/** An acknowledgement of all offsets from `first` to `last`. */
export function all(
  type: keyof typeof Acknowledge,
  firstOffset: number,
  last = firstOffset,
): Batch {
  return { firstOffset, lastOffset: last, acknowledgeTypes: [Acknowledge[type]] }
}

/** One member of a share group with one connection, which reads partition 0 of one topic. */
export class ShareClient {
  readonly connection: HostileClient
  readonly memberId: string
  readonly #groupId: string
  readonly #topic: string
  topicId = ''
  epoch = 0

  constructor(connection: HostileClient, memberId: string, groupId: string, topic: string) {
    this.connection = connection
    this.memberId = memberId
    this.#groupId = groupId
    this.#topic = topic
  }

  /** Joins the group, which returns the topic id. */
  static async join(port: number, memberId: string, groupId = 'group', topic = 'orders') {
    const connection = await HostileClient.connect(port)
    const member = new ShareClient(connection, memberId, groupId, topic)
    // This makes a new broker create the topic of its group coordinator.
    await connection.send('FindCoordinator', 1, { key: groupId, keyType: 0 })
    await vi.waitUntil(
      async () => {
        const { assignment } = await member.heartbeat(0)
        member.topicId = assignment?.topicPartitions[0]?.topicId ?? ''
        return member.topicId !== ''
      },
      { timeout: 10_000, interval: 5 },
    )
    return member
  }

  heartbeat(memberEpoch: number) {
    const names = { groupId: this.#groupId, memberId: this.memberId }
    const subscribedTopicNames = memberEpoch === 0 ? [this.#topic] : null
    const request = { ...names, memberEpoch, subscribedTopicNames }
    return this.connection.send('ShareGroupHeartbeat', 1, request)
  }

  /** Sends the next fetch of the session, or one with another epoch. */
  async fetch(
    acknowledgementBatches: readonly Batch[] = [],
    {
      maxWaitMs = 0,
      minBytes = 1,
      maxBytes = 1_000_000,
      maxRecords = 500,
      epoch = this.epoch,
      partitionIndex = 0,
    } = {},
  ) {
    const partitions = [{ partitionIndex, acknowledgementBatches }]
    const isNews = epoch === 0 || acknowledgementBatches.length > 0
    const response = await this.connection.send('ShareFetch', 2, {
      groupId: this.#groupId,
      memberId: this.memberId,
      shareSessionEpoch: epoch,
      maxWaitMs,
      minBytes,
      maxBytes,
      maxRecords,
      batchSize: maxRecords,
      topics: isNews ? [{ topicId: this.topicId, partitions }] : [],
      forgottenTopicsData: [],
    })
    if (response.errorCode === 0) this.epoch = epoch + 1
    const partition = response.responses[0]?.partitions[0]
    return {
      errorCode: response.errorCode,
      partition,
      acquired: (partition?.acquiredRecords ?? []).map(
        ({ firstOffset, lastOffset, deliveryCount }) => [firstOffset, lastOffset, deliveryCount],
      ),
    }
  }

  async acknowledge(acknowledgementBatches: readonly Batch[], epoch = this.epoch) {
    const partitions = [{ partitionIndex: 0, acknowledgementBatches }]
    const response = await this.connection.send('ShareAcknowledge', 2, {
      groupId: this.#groupId,
      memberId: this.memberId,
      shareSessionEpoch: epoch,
      topics: [{ topicId: this.topicId, partitions }],
    })
    if (response.errorCode === 0) this.epoch = epoch + 1
    return response.errorCode || response.responses[0]?.partitions[0]?.errorCode
  }

  /** Produces one batch with one record per value. */
  async produce(...values: string[]) {
    await this.#send(values, {}, null)
  }

  /** Same as `produce`, with a key. */
  async produceWithKey(key: string, ...values: string[]) {
    await this.#send(values, {}, null, Buffer.from(key))
  }

  /** Same as `produce`, with a batch that nobody can decompress. */
  async produceGarbage(...values: string[]) {
    await this.#send(values, { attributes: GZIP }, null)
  }

  /** Same as `produce`, in a committed transaction. */
  async produceInTransaction(...values: string[]) {
    const transactionalId = this.#topic
    await this.connection.send('FindCoordinator', 2, { key: transactionalId, keyType: 1 })
    const identity = { transactionalId, transactionTimeoutMs: 60_000 }
    const begun = await this.connection.send('InitProducerId', 4, identity)
    const { producerId, producerEpoch } = begun
    const by = { producerId, producerEpoch, baseSequence: 0, attributes: TRANSACTIONAL }
    await this.#send(values, by, transactionalId)
    const end = { transactionalId, producerId, producerEpoch, committed: true }
    await this.connection.send('EndTxn', 5, end)
  }

  async #send(
    values: readonly string[],
    fields: BatchFields,
    transactionalId: string | null,
    key: Buffer | null = null,
  ) {
    const records = batchOf(
      values.map((value, offsetDelta) => ({ key, value: Buffer.from(value), offsetDelta })),
      fields,
    )
    await this.connection.send('Produce', 12, {
      transactionalId,
      acks: -1,
      timeoutMs: 10_000,
      topicData: [{ name: this.#topic, partitionData: [{ index: 0, records }] }],
    })
  }

  /** Returns the offset after the last committed record. */
  async end() {
    const partitions = [{ partitionIndex: 0, timestamp: -1 }]
    const topics = [{ name: this.#topic, partitions }]
    const request = { replicaId: -1, isolationLevel: 1, topics }
    const response = await this.connection.send('ListOffsets', 5, request)
    return response.topics[0]?.partitions[0]?.offset
  }

  /** Returns the number of batches in partition 0 of another topic, which must be small. */
  async countBatches(topic: string): Promise<number> {
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000 }]
    const limits = { maxWaitMs: 0, minBytes: 0, maxBytes: 1_000_000, sessionEpoch: -1 }
    const request = { ...limits, topics: [{ topic, partitions }], forgottenTopicsData: [] }
    const response = await this.connection.send('Fetch', 12, request)
    const records = Buffer.concat(response.responses[0]?.partitions[0]?.records ?? [])
    let count = 0
    for (let at = 0; at < records.length; at += sizeOf(records, at)) count++
    return count
  }

  /** Returns start offset and lag of the group. */
  async progress() {
    const groups = [{ groupId: this.#groupId, topics: null }]
    const response = await this.connection.send('DescribeShareGroupOffsets', 1, { groups })
    const partition = response.groups[0]?.topics[0]?.partitions[0]
    return [partition?.startOffset, partition?.lag]
  }
}
