import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { Leaders } from '../../../../client/leaders.ts'
import { listOffsets, OffsetTime } from '../../../../client/offsets.ts'
import type { RecordToSend } from '../../../../client/producer.ts'
import type { RecordHeader } from '../../../../records/record-cursor.ts'
import { snapshotHeader } from '../../../tables/snapshot-header.ts'

/** This many first rows are marked, and then one in so many, so that compaction leaves some. */
const STEP = 100

/** Marks the rows of a snapshot that follows older records: docs/formats/postgres-source-header.md. */
export class SnapshotMarks {
  readonly #client: KafkaClient
  readonly #topics = new Map<string, { header: RecordHeader | undefined; count: number }>()

  constructor(client: KafkaClient) {
    this.#client = client
  }

  has(topic: string): boolean {
    return this.#topics.has(topic)
  }

  /** Notes where the snapshot begins in a topic, which must exist. */
  async begin(topic: string): Promise<void> {
    const client = this.#client
    const { partitions } = await client.withRetries(() => Leaders.of(client, [topic]))
    const questions = partitions.map((each) => ({ time: OffsetTime.latest, ...each }))
    const ends = (await listOffsets(client, questions)).map(({ offset }) => offset)
    const header = ends.some((end) => end > 0) ? snapshotHeader(ends) : undefined
    this.#topics.set(topic, { header, count: 0 })
  }

  /** Returns the next row of the snapshot, with the header if it is due. */
  mark(record: RecordToSend): RecordToSend {
    const topic = this.#topics.get(record.topic)
    if (topic?.header === undefined || (++topic.count > STEP && topic.count % STEP > 0))
      return record
    return { ...record, headers: [...(record.headers ?? []), topic.header] }
  }
}
