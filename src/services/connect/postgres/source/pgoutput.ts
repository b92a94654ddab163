/** The messages of a replication connection, with version 1 of the protocol of pgoutput. */
import { ConnectError } from '../../errors.ts'
import type { TableName } from './catalog.ts'
import type { Row } from './table.ts'

export interface Relation extends TableName {
  readonly kind: 'relation'
  /** The replica identity, as the letter in `relreplident`: default, nothing, full or index. */
  readonly identity: string
  readonly columns: readonly {
    readonly name: string
    readonly isIdentity: boolean
    readonly typeOid: number
    readonly modifier: number
  }[]
}

export interface RowMessage {
  readonly kind: 'c' | 'u' | 'd'
  readonly lsn: number
  readonly oid: number
  readonly before: Row | undefined
  readonly after: Row | undefined
}

export type Message =
  | Relation
  | RowMessage
  | { readonly kind: 't'; readonly lsn: number; readonly oids: readonly number[] }
  | {
      readonly kind: 'begin'
      readonly lsn: number
      readonly commitLsn: number
      readonly us: number
      readonly id: number
    }
  | { readonly kind: 'commit'; readonly endLsn: number }
  | { readonly kind: 'origin'; readonly lsn: number; readonly name: string }
  | { readonly kind: 'keepalive'; readonly lsn: number; readonly wantsAnswer: boolean }

/** The server counts microseconds from 2000. */
const EPOCH_US = 946_684_800_000_000
const WORD = 2 ** 32
/** The length of a message's type, two positions and time, which precede pgoutput's data. */
const HEADER_BYTES = 25

/** Parses an LSN into a number, which is exact for the first 9 PB of the log. */
export function lsnOf(text: string): number {
  const [high = '', low = ''] = text.split('/')
  return Number.parseInt(high, 16) * WORD + Number.parseInt(low, 16)
}

export function lsnText(lsn: number): string {
  return `${Math.floor(lsn / WORD).toString(16)}/${(lsn % WORD).toString(16)}`.toUpperCase()
}

/** Returns the message that tells the server that all before `lsn` is stored. */
export function statusUpdate(lsn: number, nowMs: number, wantsAnswer: boolean): Buffer {
  const bytes = Buffer.alloc(34)
  bytes.write('r')
  for (const at of [1, 9, 17]) bytes.writeBigUInt64BE(BigInt(lsn), at)
  bytes.writeBigInt64BE(BigInt(Math.floor(nowMs) * 1000 - EPOCH_US), 25)
  bytes.writeUInt8(wantsAnswer ? 1 : 0, 33)
  return bytes
}

/**
 * Decodes a message, and keeps no reference to `bytes`. Returns undefined for a kind that the
 * source does not use. Throws `ConnectError`.
 */
export function decode(bytes: Buffer): Message | undefined {
  const reader = new Reader(bytes)
  const isKeepalive = reader.letter() === 'k'
  const lsn = reader.int64()
  if (lsn > Number.MAX_SAFE_INTEGER) throw new ConnectError('The log of the server is beyond 9 PB')
  if (isKeepalive) return { kind: 'keepalive', lsn, wantsAnswer: bytes[reader.skip(9) + 8] === 1 }
  reader.at = HEADER_BYTES
  switch (reader.letter()) {
    case 'I':
      return readRows(reader, 'c', lsn)
    case 'U':
      return readRows(reader, 'u', lsn)
    case 'D':
      return readRows(reader, 'd', lsn)
    case 'B': {
      const [commitLsn, us] = [reader.int64(), reader.int64() + EPOCH_US]
      return { kind: 'begin', lsn, commitLsn, us, id: reader.uint32() }
    }
    case 'C':
      reader.skip(9)
      return { kind: 'commit', endLsn: reader.int64() }
    case 'R':
      return readRelation(reader)
    case 'T': {
      const length = reader.uint32()
      reader.skip(1)
      const start = reader.skip(4 * length)
      const oids = Array.from({ length }, (_, index) => bytes.readUInt32BE(start + 4 * index))
      return { kind: 't', lsn, oids }
    }
    case 'O':
      return { kind: 'origin', lsn: reader.int64(), name: reader.name() }
    default:
      return undefined
  }
}

function readRows(reader: Reader, kind: RowMessage['kind'], lsn: number): RowMessage {
  const oid = reader.uint32()
  const isNew = reader.letter() === 'N'
  const first = reader.row()
  if (isNew) return { kind, lsn, oid, before: undefined, after: first }
  if (kind === 'd') return { kind, lsn, oid, before: first, after: undefined }
  reader.skip(1)
  const after = reader.row()
  // The old row may have what the new one leaves out as unchanged.
  for (let index = 0; index < after.length; index++) {
    if (after[index] === undefined) after[index] = first[index] ?? undefined
  }
  return { kind, lsn, oid, before: first, after }
}

function readRelation(reader: Reader): Relation {
  const [oid, schema, name] = [reader.uint32(), reader.name(), reader.name()]
  const identity = reader.letter()
  const columns = Array.from({ length: reader.uint16() }, () => ({
    isIdentity: reader.letter() === '\x01',
    name: reader.name(),
    typeOid: reader.uint32(),
    modifier: reader.uint32() | 0,
  }))
  return { kind: 'relation', oid, schema, name, identity, columns }
}

class Reader {
  at = 0
  readonly #bytes: Buffer

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  /** Returns where the skipped bytes begin. */
  skip(length: number): number {
    this.at += length
    if (this.at > this.#bytes.length) throw new ConnectError('the message ends too early')
    return this.at - length
  }

  letter(): string {
    return String.fromCharCode(this.#bytes.readUInt8(this.skip(1)))
  }

  uint16(): number {
    return this.#bytes.readUInt16BE(this.skip(2))
  }

  uint32(): number {
    return this.#bytes.readUInt32BE(this.skip(4))
  }

  int64(): number {
    return (this.uint32() | 0) * WORD + this.uint32()
  }

  name(): string {
    const end = this.#bytes.indexOf(0, this.at)
    const start = this.skip(end < 0 ? Infinity : end + 1 - this.at)
    return this.#bytes.toString('utf8', start, end)
  }

  row(): Row {
    const row: Row = new Array(this.uint16())
    for (let index = 0; index < row.length; index++) {
      const kind = this.letter()
      if (kind === 't') {
        row[index] = this.#bytes.toString('utf8', this.skip(this.uint32()), this.at)
      } else {
        row[index] = kind === 'n' ? null : undefined
      }
    }
    return row
  }
}
