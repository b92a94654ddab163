import type { Backlog, Positions } from '../replica/backlogs.ts'
import type { Sample } from './exposition.ts'

/** The partitions of one topic in one group: those before `end`, and after the previous topic's. */
interface TopicRows {
  readonly consumergroup: string
  readonly topic: string
  readonly end: number
}

/** Returns the value of a row; NaN if it is unknown. */
type Column = (row: number) => number

/**
 * The committed offsets of one scrape. They are kept as lists of numbers, and become samples only
 * as they are sent: a million samples with labels take hundreds of megabytes.
 */
export class OffsetTable {
  readonly positions: Positions = { topics: [], partitions: [], offsets: [] }
  readonly #topics: TopicRows[] = []

  add(topic: string, partition: number, offset: number): void {
    this.positions.topics.push(topic)
    this.positions.partitions.push(partition)
    this.positions.offsets.push(offset)
  }

  /** Names the group and topic of the partitions added since the last call. */
  endTopic(consumergroup: string, topic: string): void {
    this.#topics.push({ consumergroup, topic, end: this.positions.offsets.length })
  }

  columns({ highWatermarks, timestampsMs }: Backlog, nowMs: number) {
    const { offsets } = this.positions
    return {
      offset: (row) => offsets[row]!,
      lag: (row) => Math.max(0, highWatermarks[row]! - offsets[row]!),
      seconds: (row) => Math.max(0, nowMs - timestampsMs[row]!) / 1_000,
    } satisfies Record<string, Column>
  }

  *perPartition(column: Column): Generator<Sample> {
    const { partitions } = this.positions
    let row = 0
    for (const { consumergroup, topic, end } of this.#topics) {
      for (; row < end; row++) {
        const value = column(row)
        if (Number.isNaN(value)) continue
        yield { value, labels: { consumergroup, topic, partition: partitions[row]! } }
      }
    }
  }

  /**
   * Yields the sum for each group and topic. A topic with an unknown value is omitted, since the
   * sum of a part would look like an improvement.
   */
  sums(column: Column): Generator<Sample> {
    return this.#perTopic(column, 0, (sum, value) => sum + value)
  }

  /**
   * Yields the largest known value for each group and topic, so that one partition without a leader
   * does not silence an alert.
   */
  maxima(column: Column): Generator<Sample> {
    return this.#perTopic(column, Number.NaN, (most, value) =>
      Number.isNaN(most) || value > most ? value : most,
    )
  }

  *#perTopic(
    column: Column,
    initial: number,
    join: (joined: number, value: number) => number,
  ): Generator<Sample> {
    let row = 0
    for (const { consumergroup, topic, end } of this.#topics) {
      let value = initial
      for (; row < end; row++) value = join(value, column(row))
      if (!Number.isNaN(value)) yield { value, labels: { consumergroup, topic } }
    }
  }
}
