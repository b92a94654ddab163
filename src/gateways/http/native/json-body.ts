import { isUtf8 } from 'node:buffer'
import type { Clock } from '../../../env/env.ts'
import { othersTurn } from '../../../env/pause.ts'
import { HttpError } from '../../../http/http-error.ts'
import { InputError } from '../../../services/input/input-error.ts'
import type { RecordInPartition } from '../../../services/input/record-json.ts'
import { JsonFault, JsonSplitter, lineAt, type Span } from './json-splitter.ts'

export const MAX_RECORDS = 100_000
/** Of a record that is taken apart, which happens in one piece. */
const MAX_VALUES = 200_000
/** A few milliseconds of work, after which other clients have their turn. */
const BYTES_PER_TURN = 64 * 1024

export interface BodyRecord extends RecordInPartition {
  /** The key as it is written in the value, if it is a field of it. */
  readonly keyJson?: string | undefined
}

export interface BodyRecords {
  readonly records: readonly BodyRecord[]
  /** Says where a record stands in the body, such as "line 3". */
  placeOf(index: number): string
}

export interface JsonReading {
  /** Whether a body that is an array stands for its elements. */
  readonly splitsArray: boolean
  /** Makes the record for a valid JSON value. Throws `InputError`. Default: it is the value. */
  readonly recordOf?: ((json: string, bytes: Buffer) => BodyRecord) | undefined
}

/** Reads all JSON values of a text in UTF-8. Rejects with `HttpError`, which names the place. */
export async function jsonRecords(
  bytes: Buffer,
  { splitsArray, recordOf }: JsonReading,
  clock: Clock,
): Promise<BodyRecords> {
  if (!isUtf8(bytes)) throw notUtf8(bytes)
  const splitter = new JsonSplitter(bytes, splitsArray)
  const spans: Span[] = []
  const records: BodyRecord[] = []
  const placeAt = (index: number, at: number) => {
    const line = `line ${lineAt(bytes, at)}`
    return splitter.isArray ? `element ${index + 1} (${line})` : line
  }
  const placeOf = (index: number) => placeAt(index, spans[index]?.start ?? 0)
  try {
    for (;;) {
      splitter.scan(BYTES_PER_TURN, spans)
      if (spans.length > MAX_RECORDS) {
        throw new HttpError(413, `a request has at most ${MAX_RECORDS} records`)
      }
      for (const span of spans.slice(records.length)) records.push(recordAt(bytes, span, recordOf))
      if (splitter.isDone) break
      await othersTurn(clock)
    }
  } catch (error) {
    if (error instanceof InputError) {
      throw new HttpError(422, `${placeOf(records.length)} ${error.message}`)
    }
    if (!(error instanceof JsonFault)) throw error
    throw notJson(bytes, error, (at) => placeAt(spans.length, at))
  }
  if (records.length === 0 && !splitter.isArray) throw new HttpError(400, 'the body is empty')
  return { records, placeOf }
}

function recordAt(bytes: Buffer, span: Span, recordOf: JsonReading['recordOf']): BodyRecord {
  const value = bytes.subarray(span.start, span.end)
  if (recordOf === undefined) return { key: null, value }
  if (span.valueCount > MAX_VALUES) {
    throw new InputError(`has more than ${MAX_VALUES} JSON values, and can only be stored as it is`)
  }
  return recordOf(value.toString(), value)
}

function notJson(bytes: Buffer, fault: JsonFault, placeAt: (at: number) => string): HttpError {
  const line = lineAt(bytes, fault.at)
  if (fault.recordStart === undefined) {
    return new HttpError(400, `line ${line} is not JSON: ${fault.message}`)
  }
  const where = lineAt(bytes, fault.recordStart) === line ? '' : ` in line ${line},`
  return new HttpError(400, `${placeAt(fault.recordStart)} is not JSON:${where} ${fault.message}`)
}

function notUtf8(bytes: Buffer): HttpError {
  // Halves the rest, at the beginning of a character, until the fault is in a few bytes.
  let [start, end] = [0, bytes.length]
  while (end - start > 8) {
    let middle = (start + end) >> 1
    for (let back = 0; back < 3 && ((bytes[middle] ?? 0) & 0xc0) === 0x80; back++) middle--
    if (isUtf8(bytes.subarray(start, middle))) start = middle
    else end = middle
  }
  while (end > start && !isUtf8(bytes.subarray(start, end))) end--
  const advice = 'send UTF-8, or name the encoding, as in application/json; charset=windows-1252'
  return new HttpError(400, `line ${lineAt(bytes, end)} is not valid UTF-8; ${advice}`)
}
