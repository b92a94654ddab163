import { isUtf8 } from 'node:buffer'
import { isJson } from '../../../../base/json/is-json.ts'
import { fetchedBatches } from '../../../../client/fetched-batches.ts'
import type { FetchedPartition } from '../../../../client/fetcher.ts'
import {
  describeUnreadable,
  type ReceivedRecord,
  recordsFrom,
  type UnreadableBatch,
} from '../../../../client/received-records.ts'
import { TimeBudget } from '../../../../env/time-budget.ts'
import { MAX_RECORDS as DECODED_AT_ONCE } from '../../../../services/schemas/record-batches.ts'
import { CodedError } from '../../errors.ts'
import type { Call } from '../call.ts'
import { type Format, schemaTypeOf } from '../formats.ts'
import type { Cursor } from './fetcher.ts'

/** The limit on a response's JSON, which may be much longer than its keys and values. */
const MAX_CHARACTERS = 16 * 1024 * 1024
/** After this many records of one partition, no further batch is unpacked for a response. */
const ENOUGH_RECORDS = 100_000

/** The JSON of a key or value, or undefined if its bytes are not in the instance's format. */
type Json = string | undefined

/** The records of one response. The first record is included whatever its size. */
export class Page {
  /** The size of the keys, values and headers in the page. */
  bytes = 0
  isFull = false
  /** True if a partition has further records that the page left out, so waiting is pointless. */
  leavesRecords = false
  readonly #texts: string[] = []
  #characters = 0
  readonly #moves: { readonly cursor: Cursor; readonly from: number; readonly to: number }[] = []
  readonly #format: Format
  readonly #maxBytes: number
  readonly #budget: TimeBudget
  readonly #decode: ((bytes: Buffer, topic: string) => Promise<Json>) | undefined

  constructor(call: Call, format: Format, maxBytes: number) {
    this.#format = format
    this.#maxBytes = maxBytes
    this.#budget = new TimeBudget(call.gateway.client.world.clock)
    this.#decode = schemaTypeOf(format) && call.schemas.decoderFor(call)
  }

  get isEmpty(): boolean {
    return this.#texts.length === 0
  }

  get json(): string {
    return `[${this.#texts.join()}]`
  }

  get cursors(): readonly Cursor[] {
    return this.#moves.map(({ cursor }) => cursor)
  }

  /** Moves the cursors past the records of the page. */
  pass(): void {
    for (const { cursor, from, to } of this.#moves) if (cursor.offset === from) cursor.offset = to
  }

  /**
   * Adds records until one does not fit or cannot be decoded. Rejects with `HttpError` if a record
   * that cannot be decoded would be the first of the page.
   */
  async add(cursor: Cursor, from: number, data: FetchedPartition): Promise<void> {
    const { records, end, broken } = await this.#unpack(cursor, from, data)
    const rest = await this.#take(records)
    if (broken !== undefined && this.isEmpty) {
      throw new CodedError(50002, `${describeUnreadable(broken)}; seek past it`)
    }
    const to = rest?.offset ?? end
    this.#moves.push({ cursor, from, to })
    this.leavesRecords ||= to < data.lastStableOffset
  }

  /** Reads batches until they fill the page, or one is broken. */
  async #unpack(cursor: Cursor, from: number, data: FetchedPartition) {
    const records: ReceivedRecord[] = []
    const unreadable: UnreadableBatch[] = []
    let [end, bytes] = [from, this.bytes]
    for (const batch of fetchedBatches(data)) {
      const read = recordsFrom(cursor.topic, batch, end, (each) => unreadable.push(each))
      for (const record of read.records) {
        records.push(record)
        bytes += sizeOf(record)
        end = record.offset + 1
      }
      if (this.#budget.isOver(true)) await this.#budget.pause()
      if (unreadable.length > 0) break
      end = Math.max(end, read.nextOffset)
      if (bytes > this.#maxBytes || records.length >= ENOUGH_RECORDS) break
    }
    return { records, end, broken: unreadable[0] }
  }

  /** Adds as many records as fit. Resolves to the first record that was left out. */
  async #take(records: readonly ReceivedRecord[]): Promise<ReceivedRecord | undefined> {
    for (let at = 0; at < records.length;) {
      const some = this.#fitting(records.slice(at, at + DECODED_AT_ONCE))
      const fields = await this.#jsonOfAll(some)
      for (const [index, record] of some.entries()) {
        const text = this.#textOf(record, fields[2 * index], fields[2 * index + 1])
        if (text === undefined) return record
        this.#texts.push(text)
        this.#characters += text.length
        this.bytes += sizeOf(record)
      }
      at += some.length
      this.isFull ||= some.length === 0 || this.#characters > MAX_CHARACTERS
      if (this.isFull) return records[at]
      if (this.#budget.isOver(true)) await this.#budget.pause()
    }
    return undefined
  }

  #fitting(records: readonly ReceivedRecord[]): readonly ReceivedRecord[] {
    let bytes = this.bytes
    const end = records.findIndex((record, index) => {
      bytes += sizeOf(record)
      return bytes > this.#maxBytes && (index > 0 || !this.isEmpty)
    })
    return end < 0 ? records : records.slice(0, end)
  }

  /** Returns the JSON of the records' keys and values, alternately in one list. */
  #jsonOfAll(records: readonly ReceivedRecord[]): readonly Json[] | Promise<readonly Json[]> {
    const [decode, topic = ''] = [this.#decode, records[0]?.topic]
    const fields = records.flatMap(({ key, value }) => [key, value])
    if (decode === undefined) return fields.map(this.#format === 'json' ? validJson : base64Json)
    return Promise.all(fields.map((bytes) => (bytes === null ? 'null' : decode(bytes, topic))))
  }

  #textOf(record: ReceivedRecord, keyJson: Json, value: Json): Json {
    const { topic, partition, offset, headers } = record
    // Most producers write keys as plain text, whatever their values are.
    const key = keyJson ?? plainText(record.key)
    if (key === undefined || value === undefined) {
      if (!this.isEmpty) return undefined
      const place = `the ${key === undefined ? 'key' : 'value'} at offset ${offset} of ${topic}-${partition}`
      const cause = this.#decode ? `${this.#format} that a registered schema decodes` : 'JSON'
      throw new CodedError(42203, `${place} is not ${cause}; seek past it, or read it as binary`)
    }
    const fields = `"key":${key},"value":${value},"partition":${partition},"offset":${offset}`
    const more = headers.length === 0 ? '' : `,"headers":[${headers.map(headerJson).join()}]`
    return `{"topic":${JSON.stringify(topic)},${fields}${more}}`
  }
}

/** Returns a record's size. Empty records and headers count a byte, so that they are limited. */
function sizeOf({ key, value, headers }: ReceivedRecord): number {
  let bytes = (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers) bytes += 1 + header.key.length + (header.value?.length ?? 0)
  return Math.max(1, bytes)
}

function headerJson({ key, value }: ReceivedRecord['headers'][number]): string {
  return `{"key":${JSON.stringify(key)},"value":${base64Json(value)}}`
}

function base64Json(bytes: Buffer | null): string {
  return bytes === null ? 'null' : `"${bytes.toString('base64')}"`
}

/** Returns text as a JSON string, unless it begins like Confluent's wire format. */
function plainText(bytes: Buffer | null): Json {
  const isText = bytes !== null && bytes[0] !== 0 && isUtf8(bytes)
  return isText ? JSON.stringify(bytes.toString()) : undefined
}

function validJson(bytes: Buffer | null): Json {
  if (bytes === null) return 'null'
  const text = isUtf8(bytes) ? bytes.toString() : ''
  // This check rejects most plain-text keys without the cost of an exception.
  if (!/^\s*([[{"]|-?\d[\d.eE+-]*\s*$|true|false|null)/.test(text)) return undefined
  return isJson(text) ? text : undefined
}
