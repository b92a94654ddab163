import { crc32c } from '../../records/crc32c.ts'

/** Which running processes are the cluster that uses the bucket. */
export interface LeaseContent {
  /** Rises with each write. */
  readonly sequence: number
  /** Of the cluster's metadata log, as in the owner. */
  readonly origin: string | null
  readonly durationMs: number
  readonly writerId: number
  /** At which the cluster had these members. */
  readonly metadataOffset: number
  readonly members: readonly LeaseMember[]
}

export interface LeaseMember {
  readonly nodeId: number
  readonly incarnationId: string
  /** Identifies its data directory. Null until it has joined the lease, and after it has left. */
  readonly directory: string | null
}

const VERSION = 1

/** Each generation has its own, so a restored cluster does not wait for the old one. */
export function leaseKey(clusterId: string, generation: number): string {
  return `${clusterId}/lease-${generation}`
}

export function encodeLease(lease: LeaseContent): Buffer {
  return Buffer.from(`${JSON.stringify({ version: VERSION, lease, checksum: sumOf(lease) })}\n`)
}

/** Returns undefined if it is damaged, or has another version. */
export function decodeLease(bytes: Buffer): LeaseContent | undefined {
  try {
    const { version, lease, checksum } = JSON.parse(bytes.toString())
    return version === VERSION && checksum === sumOf(lease) ? lease : undefined
  } catch {
    return undefined
  }
}

function sumOf(lease: LeaseContent): number {
  const bytes = Buffer.from(JSON.stringify(lease))
  return crc32c(bytes, 0, bytes.length)
}
