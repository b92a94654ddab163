import { isUtf8 } from 'node:buffer'
import { escapeControls } from '../../../base/escape-controls.ts'
import { isExactObject } from '../../../base/json/exact-json.ts'
import { parseJsonString } from '../../../base/json/json.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import { foldName, isQuotable } from '../engine/quoting.ts'
import { EnvelopeReader } from '../topics/connect-envelope.ts'
import { blobText } from '../topics/scalar-texts.ts'
import { sourceColumnsOf } from '../topics/source-columns.ts'
import type { TopicDecoder } from '../topics/topic-decoder.ts'
import { ByteList, SEPARATOR } from './byte-list.ts'
import { JsonScanner } from './json-scanner.ts'
import { withWholeCharacters } from './json-words.ts'
import { Payloads } from './payloads.ts'

/** The columns that a statement may use. */
export interface ColumnNeeds {
  /** The folded keywords and names in the statement. */
  readonly names: ReadonlySet<string>
  /** Whether the statement also uses columns without naming them, as `*` does. */
  readonly needsAll: boolean
  /** Whether the payload in Connect's envelope is taken for the value. */
  readonly unwraps?: boolean
}

export const RECORD_COLUMNS = ['key', 'partition', 'offset', 'timestamp', 'headers'] as const
export type StoredName = (typeof RECORD_COLUMNS)[number] | 'value' | 'fields' | 'unreadable'
/** The column that says why a record lacks its fields. It is there if the statement names it. */
export const UNREADABLE = '_unreadable'

/** Counts the records with some property, and remembers where the first of them is. */
export class RecordCount {
  count = 0
  first = ''

  add({ partition, offset }: ReceivedRecord, reason?: string): void {
    if (this.count++ > 0) return
    this.first = `partition ${partition}, offset ${offset}${reason ? `: ${reason}` : ''}`
  }
}

/** A stored key or value begins with one of these letters. Null is stored as an empty text. */
export const [AS_TEXT, AS_BASE64] = ['t', 'b']

/** Converts the records of a topic to rows for DuckDB, and counts what is unusual in them. */
export class TopicRows {
  readonly scanner: JsonScanner
  readonly payloads: Payloads | undefined
  /** The waiting values of each stored column, in the order of the table's columns. */
  readonly lists: ReadonlyMap<StoredName, ByteList>
  count = 0
  objects = 0
  /** Values that are JSON, but no objects. */
  readonly others = new RecordCount()
  readonly notJson = new RecordCount()
  /** Values in the registry's format that cannot be read. */
  readonly undecoded = new RecordCount()
  readonly repeatedHeaders = new RecordCount()
  /** Records of the Postgres source with invented values, and those where these became NULL. */
  readonly standIns = new RecordCount()
  readonly unsent = new RecordCount()
  /** The records that lack a value which the statement may use, since their source did. */
  readonly lacking = new RecordCount()
  /** Whether a value was in Connect's envelope, and was not unwrapped. */
  hasEnvelope = false
  /** The fields in the payload of the first such value. */
  payloadFields: readonly string[] = []
  hasBinaryKey = false
  hasBinaryValue = false
  readonly #decoder: TopicDecoder
  readonly #envelopes = new EnvelopeReader()
  readonly #needsValueBesideField: boolean
  readonly #names: ReadonlySet<string>
  /** Why the record that is being added lacks fields, or an empty text. */
  #problem = ''
  readonly #lists: { readonly fields: ByteList } & { [Name in StoredName]?: ByteList }

  constructor(decoder: TopicDecoder, { names, needsAll, unwraps }: ColumnNeeds) {
    this.payloads = unwraps ? new Payloads() : undefined
    this.#decoder = decoder
    // A field is called `id_1` if `id` is taken.
    const stems = new Set([...names].flatMap((name) => [name, name.replace(/_\d+$/, '')]))
    const isNamed = (name: string) => stems.has(foldName(columnName(name)))
    const fields = new ByteList()
    const own = new Set([...names].map((name) => name.replace(/^_+/, '')))
    const stored: StoredName[] = ([...RECORD_COLUMNS, 'value'] as const).filter(
      (name) => needsAll || isNamed(name) || own.has(name),
    )
    if (names.has(UNREADABLE)) stored.push('unreadable')
    const others = stored.map((name) => [name, new ByteList()] as const)
    this.#names = names
    this.lists = new Map([['fields', fields], ...others])
    this.#lists = { fields, ...Object.fromEntries(others) }
    this.#needsValueBesideField = needsAll || [...names].some((name) => /^value_\d+$/.test(name))
    this.scanner = new JsonScanner({ isNamed, needsAll }, fields)
  }

  get waitingBytes(): number {
    return [...this.lists.values()].reduce((sum, { length }) => sum + length, 0)
  }

  /** Returns the keys and values whose schemas must be looked up before `add`. */
  encodedIn(records: readonly ReceivedRecord[]): Buffer[] {
    const hasKeys = this.#lists.key !== undefined
    const encoded: Buffer[] = []
    for (const { key, value } of records) {
      if (value?.[0] === 0) encoded.push(value)
      if (hasKeys && key?.[0] === 0) encoded.push(key)
    }
    return encoded
  }

  add(record: ReceivedRecord): void {
    const { fields, key, partition, offset, timestamp, headers, value, unreadable } = this.#lists
    this.count++
    this.#problem = ''
    const whole = this.#addFields(record)
    fields.add(SEPARATOR)
    if (value !== undefined) {
      const isHidden = !this.#needsValueBesideField && this.scanner.root.fields.has('value')
      if (addBytes(value, isHidden ? null : whole)) this.hasBinaryValue = true
    }
    if (key !== undefined && addBytes(key, this.#keyOf(record))) this.hasBinaryKey = true
    if (partition !== undefined) addNumber(partition, record.partition)
    if (offset !== undefined) addNumber(offset, record.offset)
    if (timestamp !== undefined) addNumber(timestamp, record.timestampMs)
    if (headers !== undefined) this.#addHeaders(headers, record)
    unreadable?.write(escapeControls(this.#problem))
    unreadable?.add(SEPARATOR)
  }

  /** Scans the fields of a record. Returns its value, decoded to JSON if it has a schema. */
  #addFields(record: ReceivedRecord): Buffer | null {
    if (record.value === null) return null
    const decoded = this.#decode(record, record.value)
    if (decoded !== undefined && 'reason' in decoded) {
      this.#problem = decoded.reason
      this.undecoded.add(record, decoded.reason)
      return record.value
    }
    let bytes = decoded === undefined ? record.value : Buffer.from(decoded.json)
    let kind = this.scanner.scan(bytes, decoded?.type)
    const repaired = kind === undefined ? withWholeCharacters(bytes) : undefined
    if (repaired !== undefined) {
      kind = this.scanner.scan(repaired, decoded?.type)
      if (kind !== undefined) bytes = repaired
    }
    if (kind === 'object') this.objects++
    else if (kind === 'other') this.others.add(record)
    else this.notJson.add(record)
    if (kind !== 'object') this.#problem = `its value is not ${kind ? 'an object' : 'JSON'}`
    return kind !== undefined && bytes[0] === 0xef ? bytes.subarray(3) : bytes
  }

  #decode(record: ReceivedRecord, value: Buffer) {
    const marked = record.headers.length > 0 ? sourceColumnsOf(record.headers) : undefined
    const isLacking = marked?.unchanged || marked?.unconverted
    const envelope = this.hasEnvelope ? undefined : this.#envelopes.read(value)
    if (isLacking)
      this.#noteLacking(record, [...(marked.unchanged ?? []), ...(marked.unconverted ?? [])])
    if (envelope !== undefined && this.payloads !== undefined) {
      if (isLacking) this.unsent.add(record)
      return this.payloads.decode(envelope, marked)
    }
    this.hasEnvelope ||= envelope !== undefined
    if (isExactObject(envelope?.payload)) this.payloadFields = Object.keys(envelope.payload)
    if (marked?.null) this.#noteLacking(record, [...marked.null])
    const isInvented = isLacking || marked?.null || marked?.beforeNull || marked?.beforeOnly
    if (isInvented) this.standIns.add(record)
    return this.#decoder.decode(value)
  }

  #noteLacking(record: ReceivedRecord, fields: readonly unknown[]): void {
    const field = fields.map(String).find((name) => this.#names.has(foldName(name)))
    if (field === undefined || this.#problem !== '') return
    this.#problem = `its source has sent a stand-in for ${field}`
    this.lacking.add(record, this.#problem)
  }

  #keyOf({ key }: ReceivedRecord): Buffer | null {
    const decoded = key === null ? undefined : this.#decoder.decode(key)
    if (decoded === undefined || 'reason' in decoded) return key
    const { json, type } = decoded
    return Buffer.from(type !== undefined && json.startsWith('"') ? parseJsonString(json) : json)
  }

  #addHeaders(list: ByteList, record: ReceivedRecord): void {
    if (record.headers.length > 0) {
      const last = new Map(record.headers.map(({ key, value }) => [key, value]))
      if (last.size < record.headers.length) this.repeatedHeaders.add(record)
      const members = [...last].map(([name, value]) => {
        const text = value && (isText(value) ? value.toString() : blobText(value))
        return `${JSON.stringify(name)}:${JSON.stringify(text)}`
      })
      list.write(members.join())
    }
    list.add(SEPARATOR)
  }
}

/** Returns a name for a field that DuckDB accepts: not empty, and without NUL. */
export function columnName(field: string): string {
  return isQuotable(field) ? field : field.replaceAll('\0', '_') || '_'
}

function addNumber(list: ByteList, number: number): void {
  list.writeNumber(number)
  list.add(SEPARATOR)
}

/** Adds bytes as text, or in base64 if they are binary, in which case it returns true. */
function addBytes(list: ByteList, bytes: Buffer | null): boolean {
  const isBinary = bytes !== null && !isText(bytes)
  if (isBinary) list.write(AS_BASE64 + bytes.toString('base64'))
  else if (bytes !== null) {
    list.add(AS_TEXT.charCodeAt(0))
    list.copy(bytes)
  }
  list.add(SEPARATOR)
  return isBinary
}

/** Whether bytes are UTF-8 without control characters, except for white space and ESC. */
function isText(bytes: Buffer): boolean {
  let bits = 0
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes[at]!
    if (byte < 0x20 && byte !== 0x1b && (byte < 0x09 || byte > 0x0d)) return false
    bits |= byte
  }
  return bits < 0x80 || isUtf8(bytes)
}
