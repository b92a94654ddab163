import type { ReceivedRecord } from '../../client/received-records.ts'
import type { Decoded } from '../../client/record-json.ts'
import type { Clock } from '../../env/env.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import { schemaIdOf } from '../schemas/wire-format.ts'
import { chosenField, type Decoders, type Field, guessedField } from './decoders.ts'
import type { Decoder } from './record-data.ts'

/** Decodes data with its schema. Resolves to undefined for data that has no schema. */
export type ToJson = (bytes: Buffer) => Promise<string | undefined>

export interface DecodedRecord {
  readonly record: ReceivedRecord
  readonly key: Field | null
  readonly value: Field | null
  readonly headers: readonly { readonly name: string; readonly value: Field | null }[]
}

/** The most fields that are decoded at a time, since a few bytes can stand for a long text. */
const FIELDS = 500
/** The most bytes that are decoded at a time, since a filter parses them in one turn. */
const BYTES = 256 * 1024

/** Decodes records. At most `FIELDS` fields get their schema, keys and values before headers. */
export async function decodeRecords(
  records: readonly ReceivedRecord[],
  decoders: Decoders,
  toJson: ToJson,
): Promise<DecodedRecord[]> {
  const typed: Buffer[] = []
  const note = (bytes: Buffer | null, decoder: Decoder | undefined) => {
    if (bytes === null || schemaIdOf(bytes) === undefined || typed.length === FIELDS) return
    // A small 64-bit integer looks like data with the schema 0, and each look-up would take time.
    if (bytes.length === 8 && schemaIdOf(bytes) === 0) return
    if (chosenField(bytes, decoder) === undefined) typed.push(bytes)
  }
  for (const { key, value } of records) {
    note(key, decoders.key)
    note(value, decoders.value)
  }
  for (const { headers } of records) for (const { value } of headers) note(value, decoders.header)
  const texts = await Promise.all(typed.map((bytes) => toJson(bytes)))
  const json = new Map(typed.map((bytes, at) => [bytes, texts[at]]))
  const decode = (bytes: Buffer | null, decoder: Decoder | undefined) =>
    bytes && (chosenField(bytes, decoder) ?? guessedField(bytes, json.get(bytes)))
  return records.map((record) => ({
    record,
    key: decode(record.key, decoders.key),
    value: decode(record.value, decoders.value),
    headers: record.headers.map(({ key, value }) => ({
      name: key,
      value: decode(value, decoders.header),
    })),
  }))
}

/**
 * Yields the decoded records, some at a time. Lets other requests have their turn while the caller
 * works on them.
 */
export async function* decodedInTurns(
  records: readonly ReceivedRecord[],
  decoders: Decoders,
  toJson: ToJson,
  clock: Clock,
): AsyncGenerator<readonly DecodedRecord[]> {
  const budget = new TimeBudget(clock)
  for (const some of inTurns(records)) {
    yield await decodeRecords(some, decoders, toJson)
    if (budget.isOver(true)) await budget.pause()
  }
}

function* inTurns(records: readonly ReceivedRecord[]): Generator<readonly ReceivedRecord[]> {
  let [start, fields, bytes] = [0, 0, 0]
  for (const [at, { key, value, headers }] of records.entries()) {
    const own = 2 + headers.length
    if (at > start && (fields + own > FIELDS || bytes >= BYTES)) {
      yield records.slice(start, at)
      start = at
      fields = 0
      bytes = 0
    }
    fields += own
    bytes += (key?.length ?? 0) + (value?.length ?? 0)
    for (const header of headers) bytes += header.value?.length ?? 0
  }
  yield records.slice(start)
}

/**
 * Returns the texts that an export has in place of bytes. The page names a decoder for each part.
 * A program that names none gets only the schemas of keys and values applied.
 */
export function exportedTexts({ key, value, headers }: DecodedRecord, decoders: Decoders): Decoded {
  const textOf = (field: Field | null, decoder: Decoder | undefined) => {
    if (field?.form === 'schema') return decoder === undefined ? field.source : field.text
    // Dots would lose the bytes, which an export has in Base64.
    if (field === null || decoder === undefined || field.form === 'dots') return undefined
    return field.text === field.bytes.toString() ? undefined : field.text
  }
  return {
    key: textOf(key, decoders.key),
    value: textOf(value, decoders.value),
    headers: decoders.header && headers.map((each) => textOf(each.value, decoders.header)),
  }
}
