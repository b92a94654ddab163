import { isUtf8 } from 'node:buffer'
import { exactText, isExactObject, member } from '../../../../base/json/exact-json.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import { schemaIdOf } from '../../../schemas/wire-format.ts'
import type { ColumnType } from '../../script/column-type.ts'
import {
  type Envelope,
  EnvelopeReader,
  exactJsonOf,
  mayBeEnvelope,
} from '../../topics/connect-envelope.ts'
import type { Unreadable } from '../../topics/data-type.ts'
import { initialValuesOf, type SourceColumns } from '../../topics/source-columns.ts'
import type { TopicDecoder } from '../../topics/topic-decoder.ts'
import { type Encoding, hasChangeEvents, type TopicTable } from '../plan/topic-table.ts'
import { rawField } from '../raw-format.ts'
import type { Batch } from './batch.ts'
import { type Change, ChangeEvents, type Inapplicable } from './change-events.ts'
import { type ConnectRows, fieldType, SCHEMALESS } from './connect-rows.ts'
import { csvObject } from './csv-rows.ts'
import type { SampledRow } from './topic-schema.ts'
import { ignoring, recordError } from './unreadable.ts'

/** The byte between the texts of records. JSON cannot contain it. */
export const SEPARATOR = 30
/** A suffix for the text of a record that had a schema. A JSON parser takes it for blanks. */
export const DECODED = '\r\t\r'
/** The text of a record without a value. */
export const TOMBSTONE = '{}\t\r\t'

const BLANK = 32
/** Values are copied together if no more than this is between them. */
const MAX_GAP_BYTES = 48
const OPENING_BRACE = 123
const NO_OBJECT: Unreadable = { reason: 'it is not a JSON object' }

/** Converts the records of a batch to one text of JSON objects, so that DuckDB gets it at once. */
export class RecordTexts {
  readonly #decoder: TopicDecoder
  readonly #table: TopicTable
  readonly #rows: ConnectRows
  readonly #events: ChangeEvents
  readonly #envelopes = new EnvelopeReader()
  #buffer = Buffer.alloc(0)

  constructor(decoder: TopicDecoder, table: TopicTable, rows: ConnectRows) {
    this.#decoder = decoder
    this.#table = table
    this.#rows = rows
    this.#events = new ChangeEvents(table, rows)
  }

  /** Returns the values in a buffer that the next call reuses. Sets the weights and problems. */
  async values(batch: Batch): Promise<Buffer> {
    if (hasChangeEvents(this.#table)) return this.#changes(batch)
    const { value: encoding, primaryKey } = this.#table
    const { buffers, starts, ends, count, marked } = batch
    batch.weights = new Float64Array(count).fill(1)
    const mayUnwrap = this.#mayUnwrap(encoding)
    const isJson = mayBeJson(encoding)
    const others: number[] = []
    for (const name of this.#rows.defaults.keys()) markOlderRows(batch, name)
    for (let index = 0; index < count; index++) {
      const start = starts[index]!
      const isObject =
        start >= 0 && start < ends[index]! && buffers[index]![start] === OPENING_BRACE
      if (start < 0) batch.weights[index] = primaryKey.length > 0 ? -1 : 0
      const isPlain = isObject && !(mayUnwrap && mayBeEnvelope(buffers[index]!, start, ends[index]))
      if (!isJson || !isPlain || (marked.size > 0 && marked.get(index))) others.push(index)
    }
    const joined = await this.#join(batch, encoding, others)
    if (isUtf8(joined) && separatorsIn(joined) === count - 1) return joined
    return this.#join(batch, encoding, [...buffers.keys()])
  }

  /** Returns the row of a record of a batch that is not parsed yet, unless it has none. */
  async sample(batch: Batch, index: number): Promise<SampledRow | undefined> {
    const [value, encoding] = [batch.value(index), this.#table.value]
    if (value === null || !mayBeJson(encoding) || !this.#mayUnwrap(encoding)) return undefined
    await this.#decoder.prepare([value])
    const [envelope, decoded] = [this.#envelopes.read(value), this.#decoder.decode(value)]
    const text = envelope ? undefined : this.#decoder.jsonText(value, decoded)
    const whole = typeof text === 'string' ? exactJsonOf(text) : envelope?.payload
    if (!isExactObject(whole)) return undefined
    const { type: declared, connectType = envelope?.type } =
      decoded && 'json' in decoded ? decoded : {}
    const rest = { isJson: !decoded, initial: initialValuesOf(batch.headers.get(index) ?? []) }
    if (hasChangeEvents(this.#table)) {
      const [row, type] = [member(whole, 'after'), fieldType(connectType, 'after')]
      if (!isExactObject(row)) return undefined
      // Debezium writes all fields of a row, but other producers may leave out those that are null.
      const names = type?.fields?.keys() ?? ('source' in whole ? Object.keys(row) : undefined)
      return { row, type, names: names && [...names], ...rest }
    }
    const isStruct = typeof declared === 'object' && declared.kind === 'struct'
    const names = isStruct ? declared.fields.map(([name]) => name) : connectType?.fields?.keys()
    const isWrapped = envelope && encoding.fields.some(({ name }) => isOfEnvelope(name))
    return {
      row: whole,
      type: connectType,
      names: names && !isWrapped ? [...names] : undefined,
      ...rest,
    }
  }

  /** Returns the keys as JSON objects. A key that is no object is the only key field's value. */
  async keys(records: readonly ReceivedRecord[], encoding: Encoding): Promise<Buffer> {
    const { format, fields, csv } = encoding
    const isSchemaless = !mayBeJson(encoding) || format === 'json'
    // Without a format, a key may be a binary number, which looks like the id of a schema.
    const hasSchema = (key: Buffer) => !isSchemaless && (format !== undefined || key.length !== 8)
    await this.#decoder.prepare(records.map(({ key }) => (key && hasSchema(key) ? key : null)))
    const name = JSON.stringify(fields.length === 1 ? fields[0]?.name : '')
    return joinedTexts(records, ({ key }) => {
      if (key === null) return '{}'
      const unknown = () => `{"":"${key.toString('hex')}"}`
      if (csv !== undefined) {
        const row = csvObject(key, csv, encoding)
        return typeof row === 'string' ? row : unknown()
      }
      const isBinary = format === 'raw' || (schemaIdOf(key) !== undefined && !hasSchema(key))
      const text = isBinary ? undefined : this.#jsonText(key, encoding)
      if (typeof text !== 'string' || text.includes('\x1e') || text.includes('\0')) {
        const isObject = typeof text === 'object' && key[0] === OPENING_BRACE && isUtf8(key)
        const raw = fields.length === 1 && !isObject ? rawObject(key, encoding) : undefined
        if (typeof raw !== 'string') return unknown()
        // Two keys that are not UTF-8 can have the same text, so their bytes tell them apart.
        const isLossy = fields[0]?.column.type.kind === 'string' && !isUtf8(key)
        return isLossy ? `${raw.slice(0, -1)},${unknown().slice(1)}` : raw
      }
      if (text.startsWith('{')) return text
      return `{${name}:${/^"([^"\\]|\\.)*"$/.test(text) ? text : JSON.stringify(text)}}`
    })
  }

  /** Throws `QueryError` if the record that was just converted would give a wrong value. */
  refuseWarnings(batch: Batch, index: number): void {
    if (this.#table.value.ignoresErrors) return
    for (const reason of this.#rows.warnings.keys())
      throw recordError(this.#table, batch, index, reason, ignoring(this.#table))
  }

  /** Copies the values, and converts those whose indexes are in `others`. */
  async #join(batch: Batch, encoding: Encoding, others: readonly number[]): Promise<Buffer> {
    const { starts, ends, count, problems } = batch
    const values = others.map((index) => batch.value(index))
    if (mayBeJson(encoding)) await this.#decoder.prepare(values)
    let sizeBytes = count * MAX_GAP_BYTES
    for (let index = 0; index < count; index++)
      sizeBytes += starts[index]! < 0 ? 0 : ends[index]! - starts[index]!
    const texts = values.map((value, at) => {
      const text =
        value === null ? TOMBSTONE : this.#textOf(value, encoding, batch.marked.get(others[at]!))
      this.refuseWarnings(batch, others[at]!)
      if (value !== null && text === TOMBSTONE) batch.weights[others[at]!] = 0
      if (typeof text !== 'string') problems.set(others[at]!, text.reason)
      return typeof text === 'string' ? text : '{}'
    })
    for (const text of texts) sizeBytes += Buffer.byteLength(text)
    if (this.#buffer.length < sizeBytes)
      this.#buffer = Buffer.allocUnsafeSlow(Math.ceil(sizeBytes * 1.25))
    const target = this.#buffer
    let at = 0
    for (let index = 0, other = 0; index < count;) {
      if (index === others[other]) {
        at += target.write(texts[other++]!, at)
        index++
      } else {
        const end = endOfRun(batch, index, others[other] ?? count)
        at = copyValues(batch, index, end, target, at)
        index = end
      }
      target[at++] = SEPARATOR
    }
    return target.subarray(0, at - 1)
  }

  #textOf(value: Buffer, encoding: Encoding, marked?: SourceColumns): string | Unreadable {
    if (encoding.csv) return csvObject(value, encoding.csv, encoding) ?? TOMBSTONE
    if (encoding.format === 'raw') return rawObject(value, encoding)
    const text = this.#jsonText(value, encoding, marked)
    if (typeof text !== 'string') return text
    if (!/^[ \t\r\n]*\{/.test(text) || text.includes('\x1e')) return NO_OBJECT
    return schemaIdOf(value) === undefined ? text : text + DECODED
  }

  /** Returns bytes as JSON. Only what Kafka Connect has written is converted, by its schema. */
  #jsonText(bytes: Buffer, encoding: Encoding, marked?: SourceColumns): string | Unreadable {
    const { fields } = encoding
    const converted = ({ payload, type }: Envelope) => {
      if (!isExactObject(payload)) return exactText(payload)
      // A tombstone finds its row by the text of the whole key.
      const whole = encoding === this.#table.key ? [`"":${exactText(payload)}`] : []
      return this.#rows.text(fields, payload, type, marked, whole)
    }
    const envelope = this.#mayUnwrap(encoding) ? this.#envelopes.read(bytes) : undefined
    const isInside = (name: string) => !isOfEnvelope(name) || envelope?.type?.fields?.has(name)
    if (envelope && fields.every(({ name }) => isInside(name))) return converted(envelope)
    const decoded = this.#decoder.decode(bytes)
    const text = this.#decoder.jsonText(bytes, decoded)
    const known = decoded && 'json' in decoded ? decoded.connectType : undefined
    const type = !decoded && hasChangeEvents(this.#table) ? SCHEMALESS : known
    const payload = typeof text === 'string' && (type || marked) ? exactJsonOf(text) : undefined
    return isExactObject(payload) ? converted({ payload, type }) : text
  }

  /** Whether to unwrap Connect's envelope. A table of only `schema` and `payload` does not. */
  #mayUnwrap({ fields }: Encoding): boolean {
    return fields.some(({ name }) => !isOfEnvelope(name))
  }

  async #changes(batch: Batch): Promise<Buffer> {
    const { primaryKey, value: encoding } = this.#table
    const values = Array.from(batch.starts, (_, index) => batch.value(index))
    await this.#decoder.prepare(values)
    const rows: { index: number; weight: number; text: string | Unreadable }[] = []
    for (const [index, value] of values.entries()) {
      const changes = value && this.#changesIn(value, batch.marked.get(index))
      if (value === null || changes === null) {
        rows.push({ index, weight: primaryKey.length > 0 ? -1 : 0, text: TOMBSTONE })
      } else if (Array.isArray(changes)) {
        const end = schemaIdOf(value) === undefined ? '' : DECODED
        for (const [weight, text] of changes)
          rows.push({ index, weight, text: typeof text === 'string' ? text + end : text })
      } else if (encoding.ignoresErrors) {
        rows.push({ index, weight: 0, text: { reason: changes.refusal } })
      } else {
        const reason = `the event cannot be applied: ${changes.refusal}`
        throw recordError(this.#table, batch, index, reason, ignoring(this.#table))
      }
      this.refuseWarnings(batch, index)
    }
    batch.spread(rows.map(({ index }) => index))
    batch.weights = new Float64Array(rows.map(({ weight }) => weight))
    for (const [at, { text }] of rows.entries()) {
      if (typeof text !== 'string') batch.problems.set(at, text.reason)
    }
    return joinedTexts(rows, ({ text }) => (typeof text === 'string' ? text : '{}'))
  }

  /** Returns the changes of a Debezium event, or null for a tombstone in an envelope. */
  #changesIn(value: Buffer, marked: SourceColumns | undefined): Change[] | Inapplicable | null {
    const envelope = this.#envelopes.read(value)
    if (envelope !== undefined) {
      const { payload, type = SCHEMALESS } = envelope
      return payload === null ? null : this.#events.changes({ payload, type }, marked)
    }
    const decoded = this.#decoder.decode(value)
    const text = this.#decoder.jsonText(value, decoded)
    if (typeof text !== 'string') return [[1, text]]
    const hasTypes = decoded && 'json' in decoded && decoded.connectType
    const isAvro = this.#table.value.format === 'debezium-avro-confluent'
    const type = hasTypes || (isAvro ? undefined : SCHEMALESS)
    return this.#events.changes({ payload: exactJsonOf(text) ?? null, type }, marked)
  }
}

/** Has the records converted that lack a field, so that they get its default. */
function markOlderRows(batch: Batch, name: string): void {
  const quoted = Buffer.from(`${JSON.stringify(name)}:`)
  for (let index = 0; index < batch.count; index++) {
    if (!batch.marked.get(index) && !batch.value(index)?.includes(quoted))
      batch.marked.set(index, {})
  }
}

function mayBeJson({ format }: Encoding): boolean {
  return format !== 'raw' && format !== 'csv'
}

function isOfEnvelope(name: string): boolean {
  return name === 'schema' || name === 'payload'
}

/** Returns the end of the run of values from `first` on that lie close together in one buffer. */
function endOfRun({ buffers, starts, ends }: Batch, first: number, limit: number): number {
  let end = first + 1
  while (
    end < limit &&
    buffers[end] === buffers[first] &&
    starts[end]! - ends[end - 1]! <= MAX_GAP_BYTES
  )
    end++
  return end
}

/**
 * Copies a run of values at once, which is much faster than one by one, and overwrites what is
 * between them. Returns the position after the last.
 */
function copyValues(batch: Batch, first: number, end: number, target: Buffer, at: number): number {
  const { buffers, starts, ends } = batch
  const shift = at - starts[first]!
  buffers[first]!.copy(target, at, starts[first], ends[end - 1])
  for (let index = first + 1; index < end; index++) {
    let gap = ends[index - 1]! + shift
    target[gap++] = SEPARATOR
    const next = starts[index]! + shift
    while (gap < next) target[gap++] = BLANK
  }
  return ends[end - 1]! + shift
}

/** Returns the headers of each record as a JSON object. Of two with one name, the last counts. */
export function headerTexts(records: readonly ReceivedRecord[], type: ColumnType): Buffer {
  const encoding = type.kind === 'map' && type.value.kind === 'bytes' ? 'base64' : 'utf8'
  return joinedTexts(records, ({ headers }) => {
    const entries = headers.map(({ key, value }) => [key, value?.toString(encoding) ?? null])
    return JSON.stringify(Object.fromEntries(entries))
  })
}

function rawObject(bytes: Buffer, { fields: [field] }: Encoding): string | Unreadable {
  const text = field && rawField(field.column.type, bytes)
  if (field === undefined || text === undefined) return { reason: 'it does not fit its column' }
  return JSON.stringify({ [field.name]: text })
}

function joinedTexts<Item>(items: readonly Item[], text: (item: Item) => string): Buffer {
  return Buffer.from(items.map(text).join(String.fromCharCode(SEPARATOR)))
}

function separatorsIn(bytes: Buffer): number {
  let count = 0
  for (let at = bytes.indexOf(SEPARATOR); at >= 0; at = bytes.indexOf(SEPARATOR, at + 1)) count++
  return count
}
