import { isUtf8 } from 'node:buffer'
import { hash } from 'node:crypto'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import { type Encoding, JSON_ENCODING } from '../api/encoding.ts'
import { SequenceNumbers } from './sequence-numbers.ts'
import type { Page } from './shard-reader.ts'

export const MAX_KEY_LENGTH = 256
/** The partition key of a record that has no key. Most SDKs demand one. */
const PLACEHOLDER_KEY = 'none'
const NO_DATA = Buffer.alloc(0)
/** An upper bound for the JSON of a record without its key and its data. */
const RECORD_BYTES = 200
const PIECE_LENGTH = 16 * 1024
const TO_ESCAPE = /[^ !#-[\]-~]/
const ALL_TO_ESCAPE = new RegExp(TO_ESCAPE, 'g')

/** Encodes a page as `Records`, `MillisBehindLatest`, `ChildShards` and the members of `more`. */
export function pageBody(encoding: Encoding, page: Page, more: object): string | Buffer {
  const { stream, shard, records } = page
  const numbers = SequenceNumbers.of(stream, shard.id)
  const placeholder = stream.distribution === 'AUTO' ? undefined : PLACEHOLDER_KEY
  const members = { MillisBehindLatest: page.millisBehind, ChildShards: page.children, ...more }
  if (encoding !== JSON_ENCODING) {
    const Records = records.map(({ offset, timestampMs, key, value }) => ({
      SequenceNumber: numbers.ofRecord(offset),
      ApproximateArrivalTimestamp: encoding.time(Math.max(0, timestampMs)),
      Data: value ?? NO_DATA,
      PartitionKey: partitionKeyOf(key) ?? placeholder,
    }))
    return encoding.encode({ Records, ...members })
  }
  // The JSON is built by hand, since JSON.stringify would search all the base64 for characters to
  // escape. It is ASCII, and is written in pieces to spare the garbage collector.
  const end = `],${JSON.stringify(members).slice(1)}`
  const body = Buffer.allocUnsafe(records.reduce(addMostBytes, RECORD_BYTES + end.length))
  let bytes = 0
  let piece = '{"Records":['
  let [lastTimeMs, time, comma] = [Number.NaN, '', '']
  for (const { offset, timestampMs, key, value } of records) {
    if (timestampMs !== lastTimeMs) time = String(encoding.time(Math.max(0, timestampMs)))
    lastTimeMs = timestampMs
    const partitionKey = partitionKeyOf(key) ?? placeholder
    const last = partitionKey === undefined ? '' : `,"PartitionKey":"${escaped(partitionKey)}"`
    piece += `${comma}{"SequenceNumber":"${numbers.ofRecord(offset)}","ApproximateArrivalTimestamp":${time},"Data":"${value?.toString('base64') ?? ''}"${last}}`
    comma = ','
    if (piece.length < PIECE_LENGTH) continue
    bytes += body.write(piece, bytes, 'latin1')
    piece = ''
  }
  return body.subarray(0, bytes + body.write(piece + end, bytes, 'latin1'))
}

/** Adds an upper bound for a record's JSON. A byte of a key becomes at most six characters. */
function addMostBytes(sum: number, { key, value }: ReceivedRecord): number {
  const keyBytes = 6 * Math.min(key?.length ?? 0, MAX_KEY_LENGTH)
  return sum + RECORD_BYTES + keyBytes + 4 * Math.ceil((value?.length ?? 0) / 3)
}

function escaped(text: string): string {
  if (!TO_ESCAPE.test(text)) return text
  const code = (character: string) => character.charCodeAt(0).toString(16).padStart(4, '0')
  return text.replace(ALL_TO_ESCAPE, (character) => `\\u${code(character)}`)
}

/** Turns any Kafka key into a valid partition key, so that different keys stay different. */
function partitionKeyOf(key: Buffer | null): string | undefined {
  if (key === null || key.length === 0) return undefined
  let text = key.toString()
  if (text.includes('\ufffd') && !isUtf8(key)) text = key.toString('base64')
  if (text.length <= MAX_KEY_LENGTH) return text
  const digest = hash('md5', key)
  return text.slice(0, MAX_KEY_LENGTH - digest.length).replace(/[\ud800-\udbff]$/, '') + digest
}
