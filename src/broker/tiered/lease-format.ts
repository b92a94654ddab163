import { crc32c } from '../../records/crc32c.ts'

/** Which running processes are the cluster that uses the bucket. */
export interface LeaseContent {
  /** A counter that rises with each write of the lease. */
  readonly sequence: number
  /** The origin of the cluster's metadata log (`LogOrigin`), as in the owner object. */
  readonly origin: string | null
  readonly durationMs: number
  readonly writerId: number
  /** The offset of the metadata log at which the cluster had these members. */
  readonly metadataOffset: number
  readonly members: readonly LeaseMember[]
}

export interface LeaseMember {
  readonly nodeId: number
  readonly incarnationId: string
  /** Identifies the member's data directory; null before it joins and after it leaves. */
  readonly directory: string | null
}

const VERSION = 1

/** Returns the lease's key. Each generation has its own, so a restored cluster need not wait. */
export function leaseKey(clusterId: string, generation: number): string {
  return `${clusterId}/lease-${generation}`
}

export function encodeLease(lease: LeaseContent): Buffer {
  return Buffer.from(`${JSON.stringify({ version: VERSION, lease, checksum: sumOf(lease) })}\n`)
}

/** Decodes a lease. Returns undefined if it is damaged, or has another version. */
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
