import { createHash } from 'node:crypto'
import { MIB } from '../../config/keys/row.ts'
import type { TimeBudget } from '../../env/time-budget.ts'
import { HEADER_BYTES, sizeOf } from '../../records/batch.ts'
import { crc32c } from '../../records/crc32c.ts'
import type { TopicDescription } from '../tiered/manifest.ts'
import { UnreadableObject } from '../tiered/owner.ts'

/** See docs/formats/backup-format.md. */
const MAGIC = 'OTBK'
const VERSION = 1
const VERSION_AT = 4
const CRC_AT = 6
const LENGTH_AT = 10
const HEADER_AT = 14

export const MAX_OBJECT_BYTES = 256 * MIB

export type Pairs = readonly (readonly [key: string, value: string])[]

/** What a restore needs to create a topic that is newer than the backup of the metadata. */
export interface TopicFacts extends TopicDescription {
  /** The offset of a metadata image that describes the topic in this way. */
  readonly metadataOffset: number
}

/** What one object of the backup has. */
export interface Content {
  /** The epoch which, with `offset`, tells which of two versions of an object is the later one. */
  readonly epoch: number
  readonly offset: number
  /** The topic of the log. Only the object of a log has it. */
  readonly topic?: TopicFacts | undefined
  /** The broker's settings. Only the object of a broker has them. */
  readonly settings?: Pairs | undefined
  /** The names of the mirrors that the backup leaves out. Only the metadata's object has them. */
  readonly mirrors?: readonly string[] | undefined
  readonly batches: readonly Buffer[]
}

export interface StoredContent extends Content {
  readonly writtenMs: number
  /** The SHA-256 digest of the batches, in hex. */
  readonly sha256: string
}

/** Thrown when a part of the cluster exceeds the size limit of the backup. */
export class TooLarge extends Error {
  override readonly name = 'TooLarge'

  constructor(what: string, limit = `${MAX_OBJECT_BYTES / MIB} MiB`) {
    super(`${what} has more than ${limit}, the limit for the backup`)
  }
}

export async function addDigest(
  content: Content,
  writtenMs: number,
  budget: TimeBudget,
): Promise<StoredContent> {
  return { ...content, writtenMs, sha256: await digestOf(content.batches, budget) }
}

export async function encodeContent(
  { batches, ...header }: StoredContent,
  budget: TimeBudget,
): Promise<Buffer> {
  const head = Buffer.concat([Buffer.alloc(HEADER_AT), Buffer.from(JSON.stringify(header))])
  head.write(MAGIC, 'latin1')
  head.writeUInt16BE(VERSION, VERSION_AT)
  head.writeUInt32BE(head.length - HEADER_AT, LENGTH_AT)
  head.writeUInt32BE(crc32c(head, LENGTH_AT, head.length), CRC_AT)
  const bytes = Buffer.allocUnsafe(batches.reduce((sum, { length }) => sum + length, head.length))
  let at = head.copy(bytes)
  for (const batch of batches) {
    at += batch.copy(bytes, at)
    if (budget.isOver(true)) await budget.pause()
  }
  return bytes
}

/** Decodes and verifies an object of the backup. Rejects with `UnreadableObject`. */
export async function decodeContent(
  key: string,
  bytes: Buffer,
  budget: TimeBudget,
): Promise<StoredContent> {
  if (bytes.length < HEADER_AT || bytes.toString('latin1', 0, VERSION_AT) !== MAGIC) {
    throw new UnreadableObject(key, 'it does not begin like an object of the backup')
  }
  const version = bytes.readUInt16BE(VERSION_AT)
  if (version > VERSION) throw new UnreadableObject(key, { version })
  const end = HEADER_AT + bytes.readUInt32BE(LENGTH_AT)
  const isWhole =
    version === VERSION &&
    end <= bytes.length &&
    bytes.readUInt32BE(CRC_AT) === crc32c(bytes, LENGTH_AT, end)
  const header = isWhole ? headerIn(bytes.toString('utf8', HEADER_AT, end)) : undefined
  if (header === undefined) throw new UnreadableObject(key, 'the checksum of its header is wrong')
  const batches: Buffer[] = []
  for (let at = end; at < bytes.length;) {
    const sizeBytes = at + HEADER_BYTES > bytes.length ? 0 : sizeOf(bytes, at)
    if (sizeBytes < HEADER_BYTES) throw new UnreadableObject(key, `no batch at byte ${at}`)
    batches.push(bytes.subarray(at, at + sizeBytes))
    at += sizeBytes
  }
  if ((await digestOf(batches, budget)) === header.sha256) return { ...header, batches }
  throw new UnreadableObject(key, 'the checksum of its records is wrong')
}

function headerIn(text: string): Omit<StoredContent, 'batches'> | undefined {
  try {
    // The checksum vouches for the types of the fields.
    const header: Omit<StoredContent, 'batches'> | null = JSON.parse(text)
    return typeof header?.sha256 === 'string' ? header : undefined
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}

async function digestOf(batches: readonly Buffer[], budget: TimeBudget): Promise<string> {
  const hash = createHash('sha256')
  for (const batch of batches) {
    hash.update(batch)
    if (budget.isOver(true)) await budget.pause()
  }
  return hash.digest('hex')
}
