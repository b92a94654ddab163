import { inChunks } from '../../base/in-chunks.ts'
import { isJson } from '../../base/json/is-json.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import type { TimeBudget } from '../../env/time-budget.ts'
import { DATA_START, schemaIdOf } from '../schemas/wire-format.ts'
import { CodecSavings } from './codec-savings.ts'
import { FieldShares } from './field-shares.ts'
import { KeyCounts, type KeyState } from './key-counts.ts'
import { RecordSizes } from './record-sizes.ts'
import type { SampledBatch } from './stratum-reader.ts'

/** Decodes data with its schema. Resolves to undefined for data without a known schema. */
export type ToJson = (bytes: Buffer) => Promise<string | undefined>

interface Sampled {
  readonly record: ReceivedRecord
  readonly stratum: number
}

/** Records are decoded in groups for speed, but few at once: a few bytes can become a long text. */
const DECODED_AT_ONCE = 200
const LONG_BYTES = 4 * 1024
const BYTE_ORDER_MARK = Buffer.from('\ufeff')

/** Feeds each record of the sample to the statistics of sizes, keys, fields and codecs. */
export class Measures {
  readonly #budget: TimeBudget
  readonly #toJson: ToJson
  readonly #maxValueBytes: number
  readonly #sizes = new RecordSizes()
  readonly #keys = new KeyCounts()
  readonly #fields = new FieldShares()
  readonly #codecs: CodecSavings
  #waiting: Sampled[] = []

  constructor(budget: TimeBudget, toJson: ToJson, maxValueBytes: number) {
    this.#budget = budget
    this.#toJson = toJson
    this.#maxValueBytes = maxValueBytes
    this.#codecs = new CodecSavings(budget)
  }

  async add(batch: SampledBatch, stratum: number): Promise<void> {
    await this.#codecs.add(batch)
    for (const record of batch.records) this.#waiting.push({ record, stratum })
    if (this.#waiting.length >= DECODED_AT_ONCE) await this.#measureWaiting()
  }

  async endStratum(): Promise<void> {
    await this.#codecs.endStratum()
    await this.#measureWaiting()
  }

  /** `sampled` is the share of the sampled partitions' records that was added. */
  async result(sampled: number) {
    return {
      sizes: this.#sizes.result(),
      values: this.#fields.values(),
      fields: this.#fields.fields(),
      keys: this.#keys.keys(),
      compression: await this.#codecs.result(),
      compaction: this.#keys.compaction(sampled),
    }
  }

  async #measureWaiting(): Promise<void> {
    for (const some of inChunks(this.#waiting.splice(0), DECODED_AT_ONCE)) {
      const texts = await Promise.all(some.map(({ record }) => this.#decoded(record.value)))
      for (const [index, each] of some.entries()) {
        const text = texts[index]
        this.#measure(each, text)
        const isLong = (text ?? each.record.value ?? '').length > LONG_BYTES
        if (this.#budget.isOver(isLong)) await this.#budget.pause()
      }
    }
  }

  #decoded(value: Buffer | null): Promise<string | undefined> | undefined {
    if (value === null || value.length > this.#maxValueBytes) return undefined
    return schemaIdOf(value) === undefined ? undefined : this.#toJson(value)
  }

  #measure({ record, stratum }: Sampled, decoded: string | undefined): void {
    const { value } = record
    this.#sizes.add(record)
    const key = this.#keys.add(record, stratum)
    const isSmall = value !== null && value.length <= this.#maxValueBytes
    if (!isSmall || !this.#addFields(value, decoded, key)) this.#fields.addOpaque(value)
  }

  /** Measures the fields of a value. Returns false if it has none that can be read. */
  #addFields(value: Buffer, decoded: string | undefined, key: KeyState | undefined): boolean {
    const hasId = schemaIdOf(value) !== undefined
    const hasMark = value.subarray(0, BYTE_ORDER_MARK.length).equals(BYTE_ORDER_MARK)
    const data = value.subarray(hasId ? DATA_START : hasMark ? BYTE_ORDER_MARK.length : 0)
    if (isJsonWithFields(data)) {
      this.#fields.addJson(value, data, key)
      return true
    }
    if (decoded === undefined || decoded.length > this.#maxValueBytes) return false
    const json = Buffer.from(decoded)
    if (!isJsonWithFields(json)) return false
    this.#fields.addDecoded(value, data, json, key)
    return true
  }
}

function isJsonWithFields(bytes: Buffer): boolean {
  // The first character is tested first, since throwing takes longer than parsing most values.
  return /^\s*[{[]/.test(bytes.toString('latin1', 0, 64)) && isJson(bytes.toString('latin1'))
}
