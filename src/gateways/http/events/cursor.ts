import { HttpError } from '../../../http/http-error.ts'

/** An event id for this many partitions still fits in a request's headers. */
export const MAX_PARTITIONS = 20_000

const VERSION = '1'
const TAG_LENGTH = 8
const MAX_VARINT_BYTES = 8

/** Returns a prefix of a topic's id, which tells it from an earlier topic of the same name. */
export function tagOf(topicId: string): string {
  return topicId.slice(0, TAG_LENGTH)
}

/** The offset of the next record in each partition of a topic. Missing partitions are at 0. */
export class Cursor {
  readonly tag: string
  readonly offsets: readonly number[]
  #id: string | undefined

  constructor(tag: string, offsets: readonly number[]) {
    this.tag = tag
    this.offsets = offsets
  }

  static parse(id: string): Cursor {
    const [, tag, text = ''] = /^1([\w-]{8})([\w-]+)$/.exec(id) ?? []
    const offsets = offsetsIn(Buffer.from(text, 'base64url'))
    if (tag !== undefined && offsets !== undefined) return new Cursor(tag, offsets)
    throw new HttpError(400, 'the last event id is not the id of an event, or is incomplete')
  }

  get id(): string {
    this.#id ??= idOf(this.tag, this.offsets)
    return this.#id
  }

  at(partition: number): number {
    return this.offsets[partition] ?? 0
  }

  /** Reports whether this cursor is nowhere behind the other. */
  covers(other: Cursor): boolean {
    return this === other || other.offsets.every((offset, at) => this.at(at) >= offset)
  }

  equals(other: Cursor): boolean {
    return this.covers(other) && other.covers(this)
  }
}

/** Sets a partition's offset, and fills missing partitions before it with 0. */
export function setOffset(offsets: number[], partition: number, offset: number): void {
  while (offsets.length < partition) offsets.push(0)
  offsets[partition] = offset
}

let scratch = Buffer.alloc(0)

/**
 * Encodes an event id: the version, the tag, and varints in Base64. These are the number of
 * partitions, then each offset's zigzag difference to the one before. A 0 is followed by a count of
 * more zeros.
 */
export function idOf(tag: string, offsets: readonly number[]): string {
  const maxBytes = (offsets.length + 1) * MAX_VARINT_BYTES
  if (scratch.length < maxBytes) scratch = Buffer.alloc(maxBytes)
  let end = writeVarint(0, offsets.length)
  for (let at = 0, previous = 0; at < offsets.length;) {
    const offset = offsets[at++] ?? 0
    const difference = offset - previous
    previous = offset
    end = writeVarint(end, difference < 0 ? -2 * difference - 1 : 2 * difference)
    if (difference !== 0) continue
    const first = at
    while (offsets[at] === offset) at++
    end = writeVarint(end, at - first)
  }
  return `${VERSION}${tag}${scratch.toString('base64url', 0, end)}`
}

/** This uses division, because offsets exceed the 32 bits of JavaScript's shifts. */
function writeVarint(start: number, value: number): number {
  let at = start
  let rest = value
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) scratch[at++] = (rest & 0x7f) | 0x80
  scratch[at++] = rest
  return at
}

function offsetsIn(bytes: Buffer): number[] | undefined {
  let at = 0
  const varint = (): number => {
    let value = 0
    for (let weight = 1; at < bytes.length; weight *= 0x80) {
      const byte = bytes.readUInt8(at++)
      value += (byte & 0x7f) * weight
      if (byte < 0x80) return value
    }
    return Number.NaN
  }
  const count = varint()
  if (!(count <= MAX_PARTITIONS)) return undefined
  const offsets: number[] = []
  while (offsets.length < count) {
    const zigzag = varint()
    const offset = (offsets.at(-1) ?? 0) + (zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2)
    const end = offsets.length + 1 + (zigzag === 0 ? varint() : 0)
    if (!(Number.isSafeInteger(offset) && offset >= 0 && end <= count)) return undefined
    while (offsets.length < end) offsets.push(offset)
  }
  return at === bytes.length ? offsets : undefined
}
