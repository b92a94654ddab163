import { atOnce } from '../../base/steps.ts'
import type { CsvOptions } from './csv-objects.ts'
import { BINARY, detectEncoding, type Encoded, textOf } from './encoding.ts'
import { UnreadableInput } from './input-error.ts'
import {
  formatOfText,
  type InputFormat,
  isArrayOfRecords,
  refuseArrayAsLines,
  refuseJsonAsTable,
  tellsFormat,
} from './input-format.ts'
import { checkJson, type JsonValue, jsonValues } from './json-values.ts'
import { keyInField, keyOfJson } from './key-field.ts'
import { linesOf } from './lines.ts'
import { peek } from './peek.ts'
import { isConsumedRecord, type RecordInPartition, recordOfJson } from './record-json.ts'
import { DEFAULT_LINE_FORMAT, recordParser } from './record-line.ts'
import { inLine, shown } from './text.ts'

export interface InputOptions {
  /** If the format is undefined, the content decides between JSON and CSV. */
  readonly format: InputFormat | undefined
  /** Whether the user has named the format. If not, input that looks like another is refused. */
  readonly isFormatNamed: boolean
  readonly encoding: string | undefined
  /** Whether each JSON value describes a record, as in the output of `consume -o json`. */
  readonly hasRecords: boolean
  readonly keySeparator: string | undefined
  readonly keyField: string | undefined
  readonly csv: Omit<CsvOptions, 'likelyDelimiter' | 'note' | 'keyField'>
  readonly note: CsvOptions['note']
}

export interface InputRecord extends RecordInPartition {
  /** The line of the input on which the record begins. */
  readonly line: number
  /** The key as JSON text, if it was taken from a field of the value. */
  readonly keyJson?: string
}

/** The records of one chunk of the input. They are parsed as they are taken. */
type Records = Iterable<InputRecord>

const HEAD_LENGTH = 1024 * 1024
const AS_VALUE = 'without --json, the line becomes the value'

/** Reads records as they arrive. Throws `UnreadableInput`, after the records before the fault. */
export async function* inputRecords(
  source: AsyncIterable<Buffer>,
  options: InputOptions,
): AsyncGenerator<Records> {
  const encoded = await detectEncoding(source, options.encoding, options.format === 'lines')
  if (options.format === 'lines') {
    yield* lineRecords(encoded, options)
    return
  }
  const isSure = options.isFormatNamed || options.hasRecords
  let head = ''
  const { chunks } = await peek(textOf(encoded), (chunk) => {
    head += chunk
    return isSure || head.length >= HEAD_LENGTH || tellsFormat(head)
  })
  const format = options.format ?? formatOfText(head)
  let values: AsyncIterable<Iterable<JsonValue>>
  if (format === 'json' || format === 'jsonl') {
    const isArray = options.hasRecords || format === 'json'
    values = jsonValues(chunks, isSure ? isArray : isArrayOfRecords(head, format))
  } else {
    if (!isSure) refuseJsonAsTable(head)
    const { csvObjects } = await import('./csv-objects.ts')
    const likelyDelimiter = format === 'tsv' ? '\t' : undefined
    const { csv, note, keyField } = options
    values = csvObjects(chunks, { ...csv, likelyDelimiter, note, keyField })
  }
  let isChecked = isSure || format.endsWith('sv')
  let hasNotedKey = false
  for await (const some of values) {
    yield mapped(some, (value) => {
      if (!isChecked && isConsumedRecord(value.text)) {
        throw new UnreadableInput(
          `line ${value.line} is a record as ottla consume -o json prints it; --json sends its ` +
            `key, value and headers, --format ${format} all of it as a value`,
        )
      }
      isChecked = true
      const record = jsonRecord(value, options)
      if (record.key === null && options.keyField !== undefined && !hasNotedKey) {
        hasNotedKey = true
        options.note(
          `line ${value.line} is the first without a key: its ${shown(options.keyField)} is empty`,
        )
      }
      return record
    })
  }
}

/** Returns the record for a single text, as from the command line. Throws `UnreadableInput`. */
export function singleRecord(text: string, options: InputOptions, line = 1): InputRecord {
  if (!options.hasRecords && options.keyField === undefined) {
    return { ...lineParser(options)(Buffer.from(text).toString('latin1'), line), line }
  }
  checkJson(text)
  return jsonRecord({ text, line }, options)
}

async function* lineRecords(encoded: Encoded, options: InputOptions): AsyncGenerator<Records> {
  const isBinary = options.encoding === BINARY
  const isConverted = encoded.encoding !== undefined
  const parse = lineParser(options)
  const separator = options.keySeparator
  let line = 0
  function* records(lines: readonly string[]): Generator<InputRecord> {
    for (const text of lines) {
      line++
      // With a key separator, a blank line is not a record.
      const isBlank = separator !== undefined && /^[ \t]*$/.test(text) && !text.includes(separator)
      if (!isBlank) yield { ...parse(text, line), line }
    }
  }
  let hasLineFeed = false
  async function* chunks(): AsyncGenerator<Buffer> {
    for await (const chunk of isConverted ? inUtf8(encoded) : encoded.chunks) {
      hasLineFeed ||= chunk.includes('\n')
      yield chunk
    }
  }
  for await (const lines of linesOf(chunks(), isBinary)) {
    const [first = ''] = lines
    if (!hasLineFeed && !isBinary && /[ -~]\r[ -~]/.test(first) && !first.includes('\0')) {
      throw new UnreadableInput(
        `the lines of the input end with CR alone; save it with LF or CRLF, or send it as one record with --encoding ${BINARY}`,
      )
    }
    if (line === 0 && !options.isFormatNamed && !isBinary) {
      refuseArrayAsLines(`${lines.slice(0, 2).join('\n')}\n`)
    }
    yield records(lines)
  }
}

async function* inUtf8(encoded: Encoded): AsyncGenerator<Buffer> {
  for await (const text of textOf(encoded)) yield Buffer.from(text)
}

function lineParser({ keySeparator }: InputOptions): ReturnType<typeof recordParser> {
  return recordParser({
    ...DEFAULT_LINE_FORMAT,
    hasKey: keySeparator !== undefined,
    keySeparator: keySeparator ?? DEFAULT_LINE_FORMAT.keySeparator,
  })
}

function jsonRecord({ text, line, keyJson: known }: JsonValue, options: InputOptions): InputRecord {
  const { hasRecords, keyField } = options
  if (hasRecords) return { line, ...inLine(line, () => recordOfJson(text, AS_VALUE)) }
  const value = Buffer.from(text)
  if (keyField === undefined) return { key: null, value, line }
  const { key, keyJson } = inLine(line, () =>
    known === undefined ? keyInField(text, keyField) : atOnce(keyOfJson(known)),
  )
  return { value, line, key, keyJson }
}

function* mapped<From, To>(items: Iterable<From>, convert: (item: From) => To): Generator<To> {
  for (const item of items) yield convert(item)
}
