import { crc32c } from '../../records/crc32c.ts'

/** The cluster that may change what a bucket has under a cluster id. */
export interface Owner {
  /** How often the cluster has been restored. */
  readonly generation: number
  /** Of its metadata log. Null if that is older than origins. */
  readonly origin: string | null
  readonly sinceMs: number
}

/** An object of the backup that cannot be used. The message names it. */
export class UnreadableObject extends Error {
  override readonly name = 'UnreadableObject'
  /** True if a later release has written it. Otherwise it is damaged. */
  readonly isLater: boolean

  constructor(key: string, defect: string | { readonly version: number }) {
    super(
      typeof defect === 'string'
        ? `${key} is damaged: ${defect}`
        : `${key} has the format ${defect.version} of a later release; upgrade Ottla`,
    )
    this.isLater = typeof defect !== 'string'
  }
}

const VERSION = 1

/**
 * A restore begins the metadata log at the next multiple of this, so the high bits of its offsets
 * are the generation, as those of ZooKeeper's zxid are the epoch. All nodes know it, also those
 * that join later, and no request can change it.
 */
const OFFSETS_PER_GENERATION = 2 ** 36

/** `metadataOffset` is that of an image. */
export function generationOf(metadataOffset: number): number {
  return Math.floor(metadataOffset / OFFSETS_PER_GENERATION)
}

export function firstOffsetOf(generation: number): number {
  return generation * OFFSETS_PER_GENERATION
}

export function ownerKey(clusterId: string): string {
  return `${clusterId}/owner`
}

/** Has one folder for each generation, so that a fenced cluster cannot reach that of the next. */
export function backupsFolder(clusterId: string): string {
  return `${clusterId}/backup/`
}

export function isBackupKey(key: string): boolean {
  return /\/backup\/\d{1,5}\/(metadata|brokers\/\d+|logs\/[\w-]{22}\/\d+)$/.test(key)
}

export function encodeOwner(owner: Owner): Buffer {
  const { generation, origin, sinceMs } = owner
  const fields = { version: VERSION, generation, origin, sinceMs, checksum: checksumOf(owner) }
  return Buffer.from(`${JSON.stringify(fields)}\n`)
}

/** Throws `UnreadableObject`. */
export function decodeOwner(key: string, bytes: Buffer): Owner {
  let fields: Partial<Record<string, unknown>>
  try {
    fields = { ...JSON.parse(bytes.toString()) }
  } catch {
    throw new UnreadableObject(key, 'it is not JSON')
  }
  const { version, generation, origin, sinceMs, checksum } = fields
  if (typeof version === 'number' && version > VERSION) throw new UnreadableObject(key, { version })
  const isWhole =
    version === VERSION &&
    typeof generation === 'number' &&
    typeof sinceMs === 'number' &&
    (origin === null || typeof origin === 'string')
  if (isWhole && checksum === checksumOf({ generation, origin, sinceMs })) {
    return { generation, origin, sinceMs }
  }
  throw new UnreadableObject(key, 'its checksum is wrong')
}

function checksumOf({ generation, origin, sinceMs }: Owner): number {
  const bytes = Buffer.from(`${generation} ${origin} ${sinceMs}`)
  return crc32c(bytes, 0, bytes.length)
}
