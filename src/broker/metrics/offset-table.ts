import { type Backlog, type Positions, UNCOMMITTED } from '../replica/backlog/backlogs.ts'
import type { Sample } from './exposition.ts'

/** The partitions of one topic in one group: those before `end`, and after the previous topic's. */
interface TopicRows {
  readonly consumergroup: string
  readonly topic: string
  readonly end: number
}

/** Returns the value of a row: NaN if it is unknown, and undefined if the row does not count. */
type Column = (row: number) => number | undefined

/**
 * The groups' positions in one scrape. They are kept as lists of numbers, and become samples only
 * as they are sent: a million samples with labels take hundreds of megabytes.
 */
export class OffsetTable {
  readonly positions: Positions = {
    topics: [],
    partitions: [],
    offsets: [],
    sinceMs: [],
    readers: [],
  }
  readonly #topics: TopicRows[] = []

  add(topic: string, partition: number, offset: number, sinceMs = Number.NaN, reader = ''): void {
    this.positions.topics.push(topic)
    this.positions.partitions.push(partition)
    this.positions.offsets.push(offset)
    this.positions.sinceMs.push(sinceMs)
    this.positions.readers.push(reader)
  }

  /** Names the group and topic of the partitions added since the last call. */
  endTopic(consumergroup: string, topic: string): void {
    this.#topics.push({ consumergroup, topic, end: this.positions.offsets.length })
  }

  /** `offset` and `lag` have only committed offsets, as in kafka_exporter. */
  columns({ offsets, highWatermarks, timestampsMs }: Backlog, nowMs: number) {
    const isCommitted = (row: number) => this.positions.offsets[row] !== UNCOMMITTED
    const records = (row: number) => Math.max(0, highWatermarks[row]! - offsets[row]!)
    return {
      offset: (row) => (isCommitted(row) ? offsets[row] : undefined),
      lag: (row) => (isCommitted(row) ? records(row) : undefined),
      records,
      seconds: (row) => Math.max(0, nowMs - timestampsMs[row]!) / 1_000,
    } satisfies Record<string, Column>
  }

  *perPartition(column: Column): Generator<Sample> {
    const { partitions } = this.positions
    let row = 0
    for (const { consumergroup, topic, end } of this.#topics) {
      for (; row < end; row++) {
        const value = column(row)
        if (value === undefined || Number.isNaN(value)) continue
        yield { value, labels: { consumergroup, topic, partition: partitions[row]! } }
      }
    }
  }

  /**
   * Yields the sum for each group and topic. A topic with an unknown value is omitted, since the
   * sum of a part would look like an improvement.
   */
  sums(column: Column, areExact?: readonly boolean[]): Generator<Sample> {
    return this.#perTopic(column, areExact, (sum, value) => sum + value)
  }

  /**
   * Yields the largest known value for each group and topic, so that one partition without a leader
   * does not silence an alert.
   */
  maxima(column: Column, areExact: readonly boolean[]): Generator<Sample> {
    return this.#perTopic(column, areExact, (most, value) =>
      Number.isNaN(most) || value > most ? value : most,
    )
  }

  /** A topic is omitted if its value would be 0 only for lack of knowledge. */
  *#perTopic(
    column: Column,
    areExact: readonly boolean[] | undefined,
    join: (joined: number, value: number) => number,
  ): Generator<Sample> {
    let row = 0
    for (const { consumergroup, topic, end } of this.#topics) {
      let value: number | undefined
      let isSure = true
      for (; row < end; row++) {
        const own = column(row)
        if (own !== undefined) value = value === undefined ? own : join(value, own)
        isSure &&= !Number.isNaN(own) && areExact?.[row] !== false
      }
      if (value === undefined || Number.isNaN(value) || (value === 0 && !isSure)) continue
      yield { value, labels: { consumergroup, topic } }
    }
  }
}
