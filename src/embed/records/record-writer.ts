import { ErrorCode, errorName, isRetriable } from '#protocol'
import type { TopicImage } from '../../broker/metadata/image.ts'
import { ACKS_LEADER, type Partition } from '../../broker/replica/partition.ts'
import { AppendRequest } from '../../broker/replica/produce/append-request.ts'
import { senderInProcess } from '../../broker/replica/produce/checked-batch.ts'
import { appendChecked } from '../../broker/replica/produce/producer-checks.ts'
import { murmur2 } from '../../client/partitioner.ts'
import { isBacklogFull } from '../../client/refused-records.ts'
import { within } from '../../env/pause.ts'
import { NotYet } from '../../env/until.ts'
import { HEADER_BYTES } from '../../records/batch.ts'
import { buildBatch, recordBytes } from '../../records/build.ts'
import { conflictIn, isConditional } from '../../records/expected-offset.ts'
import type { RecordPosition } from '../contract/contract.ts'
import { conflict, refusal } from '../contract/refusal.ts'
import type { ClusterView } from '../view/cluster-view.ts'
import type { EncodedRecord } from './new-records.ts'

/** Batches have a size usual for clients, so that consumers with small fetches meet nothing odd. */
const BATCH_BYTES = 256 * 1024
/** How long to wait for a batch to be committed before looking for the leader again. */
const COMMIT_WAIT_MS = 100

interface Placed {
  readonly record: EncodedRecord
  /** The record's index in the call of `produce`. */
  readonly index: number
  readonly position: { readonly partition: number; offset: number }
}

/** Where a batch was appended. Offset and epoch identify it in the log of any replica. */
interface Appended {
  readonly baseOffset: number
  readonly endOffset: number
  readonly leaderEpoch: number
}

/** Appends records directly to their leaders' logs, so that fault rules do not apply. */
export class RecordWriter {
  readonly #view: ClusterView
  readonly #sender = senderInProcess('library')

  constructor(view: ClusterView) {
    this.#view = view
  }

  /** Resolves when the records are committed. Those of a partition keep their order. */
  async write(
    topic: TopicImage,
    records: readonly EncodedRecord[],
    nowMs: number,
  ): Promise<RecordPosition[]> {
    const maxBytes = this.#view.newest.config.topicConfig(topic.configs)['max.message.bytes']
    const placed = this.#placed(topic, records, maxBytes)
    const writes = [...Map.groupBy(placed, ({ position }) => position.partition)].map(
      async ([index, all]) => {
        // Conditional records need a single batch, since only a batch is stored all or none.
        const isAtomic = all.some(({ record }) => isConditional(record))
        const batches = isAtomic ? [all] : batchesOf(all, Math.min(maxBytes, BATCH_BYTES), nowMs)
        for (const batch of batches) {
          let offset = await this.#store(topic, index, batch, nowMs)
          for (const { position } of batch) position.offset = offset++
        }
      },
    )
    for (const write of await Promise.allSettled(writes)) {
      if (write.status === 'rejected') throw write.reason
    }
    return placed.map(({ position }) => position)
  }

  /** Chooses each record's partition, and checks all records before any is stored. */
  #placed(topic: TopicImage, records: readonly EncodedRecord[], maxBytes: number): Placed[] {
    let turn = 0
    return records.map((record, index) => {
      const sizeBytes = HEADER_BYTES + recordBytes(record, 0, 0)
      if (sizeBytes > maxBytes) {
        const limit = `max.message.bytes of ${topic.name} is ${maxBytes}`
        const reason = `records[${index}] takes ${sizeBytes} bytes, but ${limit}`
        throw refusal(ErrorCode.MESSAGE_TOO_LARGE, reason)
      }
      const hash = () => (record.key === null ? turn++ : murmur2(record.key) & 0x7fffffff)
      const partition = record.partition ?? hash() % topic.partitions.length
      this.#view.partition(topic, partition)
      return { record, index, position: { partition, offset: -1 } }
    })
  }

  /** Stores a batch exactly once, also if its leader changes. Resolves to its first offset. */
  #store(topic: TopicImage, index: number, batch: readonly Placed[], nowMs: number) {
    const view = this.#view
    let appended: Appended | undefined
    return view.until<number>(undefined, async () => {
      const current = view.topic(topic.name)
      if (current.topicId !== topic.topicId) throw new Error(`topic ${topic.name} was deleted`)
      const leader = view.leader(current, index)
      if (leader instanceof NotYet) return leader
      const lacking = `${topic.name}-${index} has too few replicas in sync`
      if (appended === undefined || !contains(leader, appended)) {
        if (!leader.hasEnoughInSync) return new NotYet(`${lacking} for min.insync.replicas`)
        const result = await this.#append(leader, batch, nowMs)
        if (result instanceof NotYet) return result
        appended = result
      }
      const { baseOffset, endOffset } = appended
      const committed = Promise.allSettled([leader.whenCommitted(endOffset)])
      await within(view.clock, COMMIT_WAIT_MS, committed, () => undefined)
      const isCommitted = leader.highWatermark >= endOffset && contains(leader, appended)
      return isCommitted ? baseOffset : new NotYet(`${lacking}; the records may still appear`)
    })
  }

  async #append(
    leader: Partition,
    placed: readonly Placed[],
    timestampMs: number,
  ): Promise<Appended | NotYet> {
    const batch = buildBatch({ records: placed.map(({ record }) => record), timestampMs })
    const request = new AppendRequest(ACKS_LEADER, 0, this.#view.clock)
    const node = this.#view.running.find(({ brokerId }) => brokerId === leader.leaderId)
    const append = await appendChecked(request, node?.replicas.checks, leader, batch, this.#sender)
    const { errorCode, errorMessage, recordErrors, baseOffset } = append
    if (errorCode === ErrorCode.NONE) {
      const endOffset = baseOffset + placed.length
      return { baseOffset, endOffset, leaderEpoch: leader.log.epochAt(endOffset - 1) }
    }
    const [first] = recordErrors
    const reason = first?.batchIndexErrorMessage ?? errorMessage ?? errorName(errorCode)
    const guilty =
      first && placed.length > 1 ? ` (records[${placed[first.batchIndex]?.index}])` : ''
    const message = `${leader.topic}-${leader.index} refuses the records: ${reason}${guilty}`
    // Temporary errors are retried: the broker may be building an index, or looking for a schema.
    if (isRetriable(errorCode) && !isBacklogFull({ code: errorCode, message })) {
      return new NotYet(message)
    }
    const found = conflictIn(reason)
    throw found ? conflict(message, found.currentOffset) : refusal(errorCode, message)
  }
}

function contains(leader: Partition, { endOffset, leaderEpoch }: Appended): boolean {
  const { log } = leader
  if (leader.leaderEpoch === leaderEpoch || endOffset <= log.logStartOffset) return true
  return log.logEndOffset >= endOffset && log.epochAt(endOffset - 1) === leaderEpoch
}

function* batchesOf(all: readonly Placed[], maxBytes: number, nowMs: number): Generator<Placed[]> {
  const timeOf = ({ record }: Placed) => record.timestampMs ?? nowMs
  let batch: Placed[] = []
  let sizeBytes = HEADER_BYTES
  for (const next of all) {
    sizeBytes += recordBytes(next.record, timeOf(next) - timeOf(batch[0] ?? next), batch.length)
    if (sizeBytes > maxBytes && batch.length > 0) {
      yield batch
      batch = []
      sizeBytes = HEADER_BYTES + recordBytes(next.record, 0, 0)
    }
    batch.push(next)
  }
  yield batch
}
