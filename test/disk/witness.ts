import { baseOffsetOf, sizeOf } from '../../src/records/batch.ts'
import { buildBatch } from '../../src/records/build.ts'
import { recordsOf } from '../../src/records/decompress.ts'
import { type Client, type Partition, ResponseLost } from '../sim/client.ts'

const VISIBLE_WITHIN_MS = 5_000
const limits = { maxBytes: 1 << 24, maxRatio: 100 }

/** Writes to a partition, records what was acknowledged, and checks that it is still stored. */
export class Witness {
  readonly #partition: Partition
  readonly #valueBytes: number
  readonly #recordsPerBatch: number
  /** Acknowledged values by offset. */
  readonly #acknowledged = new Map<number, string>()
  #count = 0
  /** Offsets below it were checked and are not recorded anymore. */
  #checkedOffset = 0

  constructor(partition: Partition, valueBytes: number, recordsPerBatch = 1) {
    this.#partition = partition
    this.#valueBytes = valueBytes
    this.#recordsPerBatch = recordsPerBatch
  }

  get acknowledgedCount(): number {
    return this.#acknowledged.size
  }

  /**
   * Writes one batch; calls may overlap. Returns the error code, or undefined if the response was
   * lost.
   */
  async write(client: Client): Promise<number | undefined> {
    const values = Array.from({ length: this.#recordsPerBatch }, () => `${this.#count++} `)
    const records = values.map((value) => ({
      key: Buffer.from('k'),
      value: Buffer.from(value.padEnd(this.#valueBytes, value)),
    }))
    try {
      const batch = buildBatch({ records, timestampMs: Date.now() })
      const { errorCode, baseOffset } = await client.produce(this.#partition, -1, batch)
      if (errorCode !== 0) return errorCode
      for (const [index, value] of values.entries()) {
        this.#acknowledged.set(Number(baseOffset) + index, value)
      }
      return errorCode
    } catch (error) {
      if (error instanceof ResponseLost) return undefined
      throw error
    }
  }

  /** Returns a description of each acknowledged record that is missing or different. */
  async missing(client: Client): Promise<string[]> {
    const missing: string[] = []
    const wanted = [...this.#acknowledged.keys()].sort((a, b) => a - b)
    let offset = this.#checkedOffset
    const found = new Map<number, string>()
    while (offset <= (wanted.at(-1) ?? -1)) {
      // After a start, the high watermark may take a moment to advance; records above it are only
      // hidden.
      const response = await client.fetch({ ...this.#partition, offset }, VISIBLE_WITHIN_MS)
      const { errorCode, highWatermark } = response
      const records = Buffer.concat(response.records ?? [])
      if (errorCode !== 0 || records.length === 0) {
        missing.push(`offset ${offset} answers ${errorCode}, high watermark ${highWatermark}`)
        break
      }
      for (let at = 0; at < records.length; at += sizeOf(records, at)) {
        const cursor = recordsOf(records, at, limits)
        while (cursor.next()) {
          const value = cursor.value()?.toString() ?? ''
          offset = baseOffsetOf(records, at) + cursor.offsetDelta
          found.set(offset, value.slice(0, value.indexOf(' ') + 1))
        }
      }
      offset++
    }
    for (const at of wanted) {
      const value = this.#acknowledged.get(at)
      if (found.get(at) !== value) missing.push(`${at}: ${found.get(at)} in place of ${value}`)
    }
    return missing
  }

  /** Forgets the acknowledged records after a successful check; later checks start after them. */
  forget(): void {
    for (const offset of this.#acknowledged.keys()) {
      this.#checkedOffset = Math.max(this.#checkedOffset, offset)
    }
    this.#acknowledged.clear()
  }
}
