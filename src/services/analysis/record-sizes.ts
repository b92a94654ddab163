import type { ReceivedRecord } from '../../client/received-records.ts'
import { type SizeData, shareOf, type TopicAnalysis } from './report.ts'
import { bytesOf } from './stratum-reader.ts'

export class RecordSizes {
  readonly #records: number[] = []
  readonly #keys: number[] = []
  readonly #values: number[] = []
  readonly #headers: number[] = []

  add(record: ReceivedRecord): void {
    this.#records.push(bytesOf(record))
    this.#keys.push(record.key?.length ?? 0)
    this.#values.push(record.value?.length ?? 0)
    this.#headers.push(
      sumOf(record.headers.map(({ key, value }) => Buffer.byteLength(key) + (value?.length ?? 0))),
    )
  }

  result(): TopicAnalysis['sizes'] {
    const total = sumOf(this.#records)
    return {
      record: sizeData(this.#records, total),
      key: sizeData(this.#keys, total),
      value: sizeData(this.#values, total),
      headers: sizeData(this.#headers, total),
    }
  }
}

function sumOf(sizes: readonly number[]): number {
  return sizes.reduce((sum, size) => sum + size, 0)
}

function sizeData(sizes: readonly number[], total: number): SizeData {
  const sorted = Uint32Array.from(sizes).sort()
  const at = (rank: number) => sorted[Math.ceil(rank * sorted.length) - 1] ?? 0
  const sum = sumOf(sizes)
  return {
    share: shareOf(sum, total),
    mean: Math.round(sum / Math.max(1, sizes.length)),
    median: at(0.5),
    p90: at(0.9),
    p99: at(0.99),
    max: at(1),
  }
}
