import type { StoredRecord } from 'ottla'
import { errorText } from '../../base/error-text.ts'
import { schemaIdOf } from '../../services/schemas/wire-format.ts'
import { decodedOf, jsonOf, type Part } from '../contract/decoded-part.ts'
import { shortLine } from '../contract/failure-text.ts'
import { classOf } from '../options/checked-options.ts'
import {
  Comparison,
  type Difference,
  type Equals,
  isMatcher,
  isTextMatcher,
  valueText,
} from './differences.ts'
import type { ExpectedRecord } from './expected-record.ts'

const SHOWN_DIFFERENCES = 12

/** The record matches if the comparison has no differences. */
export function compareRecord(
  equals: Equals,
  record: StoredRecord,
  wanted: ExpectedRecord,
): Comparison {
  const { headers = {}, partition } = wanted
  const [key, value, piece] = [wanted.key, wanted.value, wanted.valueContaining].map(withBuffer)
  const comparison = new Comparison(equals)
  if (partition !== undefined) comparison.compare('partition', record.partition, partition)
  if (key !== undefined) comparison.compare('key', partLike(record, 'key', key), key)
  if (value !== undefined) comparison.compare('value', partLike(record, 'value', value), value)
  if (typeof piece === 'string' || isPattern(piece)) {
    const decoded = decodedOf(record, 'value')
    const actual = decoded === undefined ? record.text() : textOf(decoded)
    const isFound = typeof piece === 'string' ? actual?.includes(piece) : hasMatch(actual, piece)
    comparison.note(isFound === true, { path: 'value', actual, expected: piece })
  } else if (Buffer.isBuffer(piece)) {
    const { value: actual } = record
    comparison.note(actual?.includes(piece) === true, { path: 'value', actual, expected: piece })
  } else if (piece !== undefined) {
    comparison.compare('value', partLike(record, 'value', piece), piece, 'everywhere')
  }
  compareHeaders(comparison, equals, record, headers)
  return comparison
}

/** Throws if the record could be the expected one, but its schema is needed to tell, and unknown. */
export function requireDecodable(equals: Equals, record: StoredRecord, wanted: ExpectedRecord) {
  const { value, valueContaining, ...others } = wanted
  const content = withBuffer(value ?? valueContaining)
  if (content === undefined || Buffer.isBuffer(content)) return
  if (record.value === null || schemaIdOf(record.value) === undefined) return
  if (compareRecord(equals, record, others).differences.length > 0) return
  try {
    record.json()
  } catch (cause) {
    const advice =
      "Give the application this broker's schemaRegistryUrl, or expect a Buffer, a key or a header"
    throw new Error(`not.toReceiveRecord cannot tell: ${errorText(cause)}. ${advice}`, { cause })
  }
}

function compareHeaders(
  comparison: Comparison,
  equals: Equals,
  { headers }: StoredRecord,
  wanted: object,
): void {
  if (isMatcher(wanted)) {
    const texts = headers.map(({ key, value }) => [key, value?.toString() ?? null])
    comparison.compare('headers', Object.fromEntries(texts), wanted)
    return
  }
  for (const [name, given] of Object.entries(wanted)) {
    const expected = withBuffer(given)
    const values = headers
      .filter(({ key }) => key === name)
      .map(({ value }) => (Buffer.isBuffer(expected) ? value : (value?.toString() ?? null)))
    const isFound = values.some((each) =>
      isPattern(expected)
        ? hasMatch(each?.toString() ?? null, expected)
        : equals(each, expected ?? null),
    )
    comparison.note(isFound, { path: `headers.${name}`, actual: values.at(-1), expected })
  }
}

/** Converts bytes to a `Buffer`, since a `Uint8Array` does not equal one with the same bytes. */
function withBuffer(data: unknown): unknown {
  return ArrayBuffer.isView(data)
    ? Buffer.from(data.buffer, data.byteOffset, data.byteLength)
    : data
}

/** Shows what was expected beside the record that comes nearest to it. */
export function nearestText(
  equals: Equals,
  records: readonly StoredRecord[],
  wanted: ExpectedRecord,
): string {
  let nearest: { record: StoredRecord; comparison: Comparison } | undefined
  for (const record of records) {
    const comparison = compareRecord(equals, record, wanted)
    if (!nearest || !isNearer(nearest.comparison, comparison)) nearest = { record, comparison }
  }
  const given = Object.entries(wanted).filter(([, each]) => each !== undefined)
  const expected = given.map(([name, each]) => `\n  ${name}: ${valueText(each)}`).join('')
  const lines = [`Expected ${expected === '' ? 'any record' : `a record with${expected}`}`]
  if (nearest !== undefined && nearest.comparison.differences.length > 0) {
    const { record, comparison } = nearest
    const which = records.length === 1 ? 'The only record' : `The nearest of ${records.length}`
    lines.push(`${which}, ${record.partition}@${record.offset}, differs:`)
    lines.push(table(comparison.differences))
  }
  return lines.join('\n')
}

function isNearer(one: Comparison, other: Comparison): boolean {
  const lead = one.matches - other.matches
  return lead > 0 || (lead === 0 && one.differences.length < other.differences.length)
}

function table(differences: readonly Difference[]): string {
  const shown = differences.slice(0, SHOWN_DIFFERENCES)
  const rows = [['field', 'expected', 'found'], ...shown.map(cellsOf)]
  const widthOf = (column: number) => Math.max(...rows.map((row) => row[column]?.length ?? 0))
  const lines = rows.map((row) => row.map((cell, column) => cell.padEnd(widthOf(column))))
  const more = differences.length - shown.length
  return [...lines.map((cells) => cells.join('  ')), ...(more > 0 ? [`and ${more} more`] : [])]
    .map((line) => `  ${line.trimEnd()}`)
    .join('\n')
}

/** Returns the table row for a difference. Long texts are shown from where they begin to differ. */
function cellsOf({ path, expected, actual }: Difference): string[] {
  if (typeof expected !== 'string' || typeof actual !== 'string') {
    return [shortLine(path), valueText(expected), valueText(actual)]
  }
  let same = 0
  while (same < expected.length && expected[same] === actual[same]) same++
  const from = (text: string) => valueText(same < 50 ? text : `…${text.slice(same - 20)}`)
  return [shortLine(path), from(expected), from(actual)]
}

/** Returns a key or value in the form of the expected one. */
function partLike(record: StoredRecord, part: Part, expected: unknown): unknown {
  const bytes = record[part]
  if (bytes === null || Buffer.isBuffer(expected)) return bytes
  const text = bytes.toString()
  if (typeof expected === 'string' || expected === null) {
    const decoded = text === expected ? undefined : decodedOf(record, part)
    // An expected null matches only a missing value, and not one that decodes to null.
    return decoded ?? text
  }
  const json = jsonOf(record, part)
  if (json === undefined) return text
  // For a key such as 123, or data with a schema, a string matcher is applied to the raw text.
  const isText = (part === 'key' || bytes[0] === 0) && typeof json !== 'string'
  return isText && isTextMatcher(expected) ? text : json
}

function textOf(decoded: unknown): string {
  return typeof decoded === 'string' ? decoded : JSON.stringify(decoded)
}

function isPattern(value: unknown): value is RegExp {
  return classOf(value) === 'RegExp'
}

/** Unlike `test`, `search` does not depend on an earlier use of the pattern. */
function hasMatch(text: string | null, pattern: RegExp): boolean {
  return text !== null && text.search(pattern) !== -1
}
