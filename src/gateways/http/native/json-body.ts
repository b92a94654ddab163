import { isUtf8 } from 'node:buffer'
import { JsonSplitter, type Span } from '../../../base/json/json-splitter.ts'
import { JsonFault } from '../../../base/json/json-tokenizer.ts'
import { MAX_LONG_NAMES, TOO_MANY_LONG_NAMES } from '../../../base/long-names.ts'
import { STEP_LENGTH, type Steps } from '../../../base/steps.ts'
import { HttpError } from '../../../http/http-error.ts'
import { InputError } from '../../../services/input/input-error.ts'
import type { RecordInPartition } from '../../../services/input/record-json.ts'

export const MAX_RECORDS = 100_000
/** The most JSON values in a record that is taken apart, since each value takes memory. */
const MAX_VALUES = 200_000

export interface BodyRecord extends RecordInPartition {
  /** The JSON text of the field from which the key was taken, if any. */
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
  /** Makes the record for a JSON value. By default, the JSON is the record's value. */
  readonly recordOf?: ((json: string, bytes: Buffer) => Steps<BodyRecord>) | undefined
}

/** Reads all JSON values of a text in UTF-8. Throws `HttpError`, which names the place. */
export function* jsonRecords(
  bytes: Buffer,
  { splitsArray, recordOf }: JsonReading,
): Steps<BodyRecords> {
  if (!isUtf8(bytes)) throw notUtf8(bytes)
  const splitter = new JsonSplitter(bytes, { splitsArray, linesOption: 'format=jsonl' })
  const spans: Span[] = []
  const records: BodyRecord[] = []
  const placeAt = (index: number, line: number) =>
    splitter.isArray ? `element ${index + 1} (line ${line})` : `line ${line}`
  const placeOf = (index: number) => placeAt(index, spans[index]?.line ?? 1)
  try {
    for (;;) {
      splitter.scan(STEP_LENGTH, spans)
      if (spans.length > MAX_RECORDS) {
        throw new HttpError(413, `a request has at most ${MAX_RECORDS} records`)
      }
      if (recordOf !== undefined && splitter.longNameCount > MAX_LONG_NAMES) {
        throw new HttpError(413, `the body has ${TOO_MANY_LONG_NAMES}`)
      }
      for (const span of spans.slice(records.length)) {
        const value = bytes.subarray(span.start, span.end)
        if (recordOf === undefined) records.push({ key: null, value })
        else records.push(yield* recordOf(textOf(value, span), value))
      }
      if (splitter.isDone) break
      yield
    }
  } catch (error) {
    if (error instanceof InputError) {
      throw new HttpError(422, `${placeOf(records.length)} ${error.message}`)
    }
    if (!(error instanceof JsonFault)) throw error
    const { recordLine } = splitter
    const place =
      recordLine === undefined ? `line ${error.line}` : placeAt(spans.length, recordLine)
    throw new HttpError(400, `${place} is not JSON: ${error.inRecordAt(recordLine ?? error.line)}`)
  }
  if (records.length === 0 && !splitter.isArray) throw new HttpError(400, 'the body is empty')
  return { records, placeOf }
}

function textOf(value: Buffer, { valueCount }: Span): string {
  if (valueCount <= MAX_VALUES) return value.toString()
  throw new InputError(`has more than ${MAX_VALUES} JSON values, and can only be stored as it is`)
}

function notUtf8(bytes: Buffer): HttpError {
  // A binary search, at character boundaries, narrows the fault down to a few bytes.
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

/** Returns the number of the line with the byte at this index. LF, CRLF and CR end lines. */
function lineAt(bytes: Buffer, index: number): number {
  let line = 1
  for (let at = 0; at < index; at++) {
    if (bytes[at] === 0x0a || (bytes[at] === 0x0d && bytes[at + 1] !== 0x0a)) line++
  }
  return line
}
