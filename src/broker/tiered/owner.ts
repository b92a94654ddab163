import { crc32c } from '../../records/crc32c.ts'

/** The cluster that may change what a bucket has under a cluster id. */
export interface Owner {
  /** How often the cluster has been restored. */
  readonly generation: number
  /** The origin of the cluster's metadata log (`LogOrigin`), or null if that log has none. */
  readonly origin: string | null
  readonly sinceMs: number
}

/** Thrown for an object in the bucket that cannot be used. The message names it. */
export class UnreadableObject extends Error {
  override readonly name = 'UnreadableObject'
  /** True if a later release has written the object. Otherwise it is damaged. */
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

/** Returns how often the cluster has been restored, from an offset of its metadata log. */
export function generationOf(metadataOffset: number): number {
  return Math.floor(metadataOffset / OFFSETS_PER_GENERATION)
}

export function firstOffsetOf(generation: number): number {
  return generation * OFFSETS_PER_GENERATION
}

export function ownerKey(clusterId: string): string {
  return `${clusterId}/owner`
}

/**
 * Returns the prefix of all backups. Each generation has its own folder in it, so that a fenced
 * cluster cannot change the backup of its successor.
 */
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

/** Decodes the owner object. Throws `UnreadableObject`. */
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
