import type { KafkaClient } from '../../../../client/kafka-client.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import { partitionKey } from '../../../../client/topic-partition.ts'
import type { Counts, RunOptions } from '../contract.ts'
import type { Batch } from '../input/batch.ts'
import { SLOTS_PER_STREAM } from '../input/stream.ts'
import { deadLetter, recordsAt } from '../output/dead-letters.ts'
import { sinkRecords } from '../output/sink-records.ts'
import type { Writer } from '../output/writer.ts'
import type { Sink } from '../plan/sink.ts'
import type { TopicTable } from '../plan/topic-table.ts'
import type { RecordPosition } from '../windows/window-rows.ts'
import type { Dataflow } from './dataflow.ts'

const LATE = 'it is late: its windows have closed, or the version that it joins is gone'

/** Counts what a query finds, and sends it to its topics or to `onRows`. */
export class Results {
  counts: Counts = { read: 0, written: 0, late: 0, unreadable: 0 }
  lastUnreadable: string | undefined
  readonly #client: KafkaClient
  readonly #flow: Dataflow
  readonly #writer: Writer | undefined
  readonly #onRows: RunOptions['onRows']

  constructor(
    client: KafkaClient,
    flow: Dataflow,
    writer: Writer | undefined,
    onRows: RunOptions['onRows'],
  ) {
    this.#client = client
    this.#flow = flow
    this.#writer = writer
    this.#onRows = onRows
  }

  /** Writes or prints the rows that a statement has put into the dataflow's `texts`. */
  async rows({ topic, table }: Sink): Promise<void> {
    for await (const page of this.#flow.texts.take()) {
      const [values = []] = page
      this.counts.written += values.length
      if (topic === undefined) await this.#onRows?.(values.map(String))
      else await this.#writer?.send(sinkRecords(topic, table, page))
    }
  }

  async unreadable({ topic }: TopicTable, batch: Batch): Promise<void> {
    const problems = batch.unreadable
    const [index, reason] = problems.at(-1) ?? []
    if (index === undefined) return
    const partition = partitionKey({ topic, partition: batch.partitions[index] ?? 0 })
    this.lastUnreadable = `offset ${batch.offsets[index]} of ${partition}: ${reason}`
    this.counts.unreadable += problems.length
    const target = this.#flow.plan.settings.unreadableTopic
    if (target === undefined) return
    const letters = problems.flatMap(([at, message]) => {
      const record = batch.records[at]
      return record === undefined ? [] : [deadLetter(target, record, message)]
    })
    await this.#writer?.send(letters)
  }

  /**
   * Counts late records, and writes their dead letters. One not in `batches` is fetched again.
   * Resolves to their number for each slot.
   */
  async late(places: readonly RecordPosition[], batches: readonly Batch[]) {
    const counts = new Map<number, number>()
    const target = this.#flow.plan.settings.lateTopic
    for (const [slot, own] of Map.groupBy(places, ([each]) => each)) {
      const offsets = new Set(own.map(([, offset]) => offset))
      this.counts.late += offsets.size
      counts.set(slot, offsets.size)
      if (target === undefined) continue
      const [stream, partition] = [Math.floor(slot / SLOTS_PER_STREAM), slot % SLOTS_PER_STREAM]
      const topic = this.#flow.streams[stream]?.table.topic ?? ''
      const isWanted = (record: ReceivedRecord) =>
        record.partition === partition && offsets.delete(record.offset)
      const near = batches[stream]?.records.filter(isWanted) ?? []
      const earlier = await recordsAt(this.#client, { topic, partition }, [...offsets])
      await this.#writer?.send(
        [...earlier, ...near].map((record) => deadLetter(target, record, LATE)),
      )
    }
    return counts
  }
}
