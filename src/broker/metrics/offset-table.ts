import type { Sample } from './exposition.ts'

/** The partitions of one topic in one group: those before `end`, and after the previous topic's. */
interface TopicRows {
  readonly consumergroup: string
  readonly topic: string
  readonly end: number
}

/** A lag is NaN if this broker has no replica of the partition. */
type Column = 'offsets' | 'lags'

/**
 * The committed offsets and lags of one scrape. They are kept as lists of numbers, and become
 * samples only as they are sent: a million samples with labels take hundreds of megabytes.
 */
export class OffsetTable {
  readonly #topics: TopicRows[] = []
  readonly #partitions: number[] = []
  readonly #columns: Readonly<Record<Column, number[]>> = { offsets: [], lags: [] }

  add(partition: number, offset: number, lag: number): void {
    this.#partitions.push(partition)
    this.#columns.offsets.push(offset)
    this.#columns.lags.push(lag)
  }

  /** Names the group and topic of the partitions added since the last call. */
  endTopic(consumergroup: string, topic: string): void {
    this.#topics.push({ consumergroup, topic, end: this.#partitions.length })
  }

  *perPartition(column: Column): Generator<Sample> {
    const values = this.#columns[column]
    let row = 0
    for (const { consumergroup, topic, end } of this.#topics) {
      for (; row < end; row++) {
        const value = values[row]!
        if (Number.isNaN(value)) continue
        yield { value, labels: { consumergroup, topic, partition: this.#partitions[row]! } }
      }
    }
  }

  *perTopic(column: Column): Generator<Sample> {
    const values = this.#columns[column]
    let row = 0
    for (const { consumergroup, topic, end } of this.#topics) {
      let value = 0
      for (; row < end; row++) value += values[row]!
      // The sum of a part of the lags would look like an improvement.
      if (!Number.isNaN(value)) yield { value, labels: { consumergroup, topic } }
    }
  }
}
