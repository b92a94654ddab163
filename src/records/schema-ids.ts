import { RecordCursor } from './record-cursor.ts'

// How records name their schemas in Confluent's wire format: a zero and an id of 4 bytes, or a one
// and a GUID of 16. That stands before the data, or in a header. Protobuf adds message indexes.

export type RecordPart = 'key' | 'value'
/** An id, a GUID, or undefined for bytes that have neither. */
export type SchemaId = number | string | undefined

/** The records of a batch whose keys, or values, name the same schema. It is plain data. */
export interface SchemaUse {
  readonly part: RecordPart
  readonly id: SchemaId
  /** Up to `MAX_RANGES` pairs of record indexes in the batch: a start and an exclusive end. */
  readonly ranges: number[]
  /**
   * The distinct Protobuf message indexes that follow the ids, as `packedIndexes` encodes them.
   * Undefined unless they were asked for, or if there are more than `MAX_MESSAGE_KINDS`.
   */
  messageIndexes: number[] | undefined
}

/** What to read of the keys or values: nothing, schema ids, or also Protobuf message indexes. */
export type ScanMode = 'no' | 'ids' | 'messages'

/** The search stops once a batch has more schema uses than this, and skips its other records. */
export const MAX_SCHEMA_USES = 1_000
const MAX_RANGES = 1_000
const MAX_MESSAGE_KINDS = 32
const ID_BYTES = 5
const GUID_BYTES = 17
const HEADERS = { key: '__key_schema_id', value: '__value_schema_id' } as const

/** Returns the schemas that valid, uncompressed records name. A null key or value names none. */
export function schemaUsesOf(
  bytes: Buffer,
  start: number,
  count: number,
  keys: ScanMode,
  values: ScanMode,
): SchemaUse[] {
  const keyId = keys === 'ids' ? onlyIdOf(bytes, start, count, 'key') : -1
  const valueId = values === 'ids' ? onlyIdOf(bytes, start, count, 'value') : -1
  const [otherKeys, otherValues] = [keyId < 0 ? keys : 'no', valueId < 0 ? values : 'no'] as const
  let uses: SchemaUse[] = []
  if (otherKeys !== 'no' || otherValues !== 'no') {
    const search = new SchemaSearch(bytes, start, count, otherKeys, otherValues)
    search.advance(count)
    uses = search.uses
  }
  if (keyId >= 0)
    uses.push({ part: 'key', id: keyId, ranges: [0, count], messageIndexes: undefined })
  if (valueId >= 0)
    uses.push({ part: 'value', id: valueId, ranges: [0, count], messageIndexes: undefined })
  return uses
}

/** What is known of the keys, or of the values, so far. */
interface SearchedPart {
  readonly part: RecordPart
  readonly withMessages: boolean
  readonly place: SchemaPlace
  readonly byId: Map<SchemaId, SchemaUse>
}

/** `schemaUsesOf` in steps, for a batch with very many records. */
export class SchemaSearch {
  readonly uses: SchemaUse[] = []
  readonly #records: RecordCursor
  readonly #parts: SearchedPart[] = []

  constructor(bytes: Buffer, start: number, count: number, keys: ScanMode, values: ScanMode) {
    this.#records = new RecordCursor(bytes, start, bytes.length, count)
    for (const [part, looking] of [
      ['key', keys],
      ['value', values],
    ] as const) {
      if (looking === 'no') continue
      const withMessages = looking === 'messages'
      this.#parts.push({ part, withMessages, place: new SchemaPlace(), byId: new Map() })
    }
  }

  /** Looks at this many more records. Returns false once there is nothing left to do. */
  advance(count: number): boolean {
    for (let left = count; left > 0; left--) {
      if (this.uses.length > MAX_SCHEMA_USES || !this.#records.next()) return false
      for (const searched of this.#parts) this.#add(searched)
    }
    return true
  }

  #add({ part, withMessages, place, byId }: SearchedPart): void {
    if (!place.find(this.#records, part)) return
    const { bytes, index } = this.#records
    const { id } = place
    let use = byId.get(id)
    if (use === undefined) {
      use = { part, id, ranges: [], messageIndexes: withMessages ? [] : undefined }
      byId.set(id, use)
      this.uses.push(use)
    }
    const { ranges, messageIndexes } = use
    if (ranges.at(-1) === index) ranges[ranges.length - 1] = index + 1
    else if (ranges.length < 2 * MAX_RANGES) ranges.push(index, index + 1)
    if (messageIndexes === undefined) return
    const packed = packedIndexes(bytes, place.restStart, place.restEnd)
    if (messageIndexes.includes(packed)) return
    if (messageIndexes.push(packed) > MAX_MESSAGE_KINDS) use.messageIndexes = undefined
  }
}

/** Finds where the key or value of a record names its schema. An instance serves one batch. */
export class SchemaPlace {
  id: SchemaId
  isInHeader = false
  /** The range of the bytes that follow the id: the data, or the rest of the header. */
  restStart = 0
  restEnd = 0
  /** The last GUID and its position are cached, since formatting one takes longer than all else. */
  #guid = ''
  #guidStart = -1

  /** Finds the current record's schema id; the last header wins. False if the part is null. */
  find(records: RecordCursor, part: RecordPart): boolean {
    const { bytes } = records
    const start = part === 'key' ? records.keyStart : records.valueStart
    if (start < 0) return false
    this.isInHeader = false
    for (let left = records.headerCount, at = records.headersStart; left > 0; left--) {
      const isWanted = isHeaderAt(bytes, at, HEADERS[part])
      at = behindBytes(bytes, at)
      const end = behindBytes(bytes, at)
      if (isWanted) this.isInHeader = lengthAt(bytes, at) >= 0
      if (isWanted) this.#read(bytes, behindVarint(bytes, at), end)
      at = end
    }
    if (!this.isInHeader) {
      this.#read(bytes, start, part === 'key' ? records.keyEnd : records.valueEnd)
    }
    return true
  }

  #read(bytes: Buffer, start: number, end: number): void {
    this.restEnd = end
    if (bytes[start] === 0 && end - start >= ID_BYTES) {
      this.id = bytes.readUInt32BE(start + 1)
      this.restStart = start + ID_BYTES
    } else if (bytes[start] === 1 && end - start >= GUID_BYTES) {
      this.restStart = start + GUID_BYTES
      this.id = this.#guidAt(bytes, start + 1)
    } else {
      this.id = undefined
      this.restStart = end
    }
  }

  #guidAt(bytes: Buffer, start: number): string {
    const length = GUID_BYTES - 1
    let same = 0
    if (this.#guidStart >= 0) {
      while (same < length && bytes[start + same] === bytes[this.#guidStart + same]) same++
    }
    if (same === length) return this.#guid
    const hex = bytes.toString('hex', start, start + length)
    this.#guid = hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
    this.#guidStart = start
    return this.#guid
  }
}

/** Packs short Protobuf message indexes into one number. Returns -1 for long or invalid ones. */
export function packedIndexes(bytes: Uint8Array, start: number, end: number): number {
  const length = 1 + (bytes[start] ?? 0) / 2
  if (!Number.isInteger(length) || length > 4 || start + length > end) return -1
  let packed = 0
  for (let at = start; at < start + length; at++) {
    if (bytes[at]! >= 128) return -1
    packed = packed * 128 + bytes[at]!
  }
  return packed
}

/**
 * Returns the id with which the key, or the value, of every record begins, or -1 if there is no
 * such single id. It takes a third of a cursor's time; bench/schema-validation.ts uses this path.
 */
function onlyIdOf(bytes: Buffer, start: number, count: number, part: RecordPart): number {
  const isValue = part === 'value'
  const header = HEADERS[part]
  let only = -1
  for (let left = count, at = start; left > 0; left--) {
    // This skips the record's length, its attributes, and its two deltas.
    at = behindVarint(bytes, behindVarint(bytes, behindVarint(bytes, at) + 1))
    if (isValue) at = behindBytes(bytes, at)
    const length = lengthAt(bytes, at)
    at = behindVarint(bytes, at)
    if (length < ID_BYTES || bytes[at] !== 0) return -1
    const id =
      (bytes[at + 1]! << 24) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 8) | bytes[at + 4]!
    if (id !== only && left !== count) return -1
    only = id
    at += length
    if (!isValue) at = behindBytes(bytes, at)
    let headers = lengthAt(bytes, at)
    for (at = behindVarint(bytes, at); headers > 0; headers--) {
      if (isHeaderAt(bytes, at, header)) return -1
      at = behindBytes(bytes, behindBytes(bytes, at))
    }
  }
  return only
}

function isHeaderAt(bytes: Buffer, at: number, name: string): boolean {
  if (lengthAt(bytes, at) !== name.length) return false
  const start = behindVarint(bytes, at)
  for (let index = 0; index < name.length; index++) {
    if (bytes[start + index] !== name.charCodeAt(index)) return false
  }
  return true
}

/** Reads a length as a zigzag varint. The length of null is -1. */
function lengthAt(bytes: Buffer, start: number): number {
  let at = start
  let byte = bytes[at]!
  let value = byte & 127
  for (let shift = 7; byte >= 128; shift += 7) {
    byte = bytes[++at]!
    value |= (byte & 127) << shift
  }
  return (value >>> 1) ^ -(value & 1)
}

function behindVarint(bytes: Buffer, start: number): number {
  let at = start
  while (bytes[at++]! >= 128);
  return at
}

function behindBytes(bytes: Buffer, at: number): number {
  return behindVarint(bytes, at) + Math.max(0, lengthAt(bytes, at))
}
