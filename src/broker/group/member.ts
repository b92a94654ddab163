import { ownBytes } from '../../base/own-bytes.ts'

export interface MemberProtocol {
  readonly name: string
  /** The member's metadata. The broker reads from it only the topics of consumers. */
  readonly metadata: Buffer
}

export const NO_BYTES = Buffer.alloc(0)

export function ownProtocols(protocols: readonly MemberProtocol[]): MemberProtocol[] {
  return protocols.map(({ name, metadata }) => ({ name, metadata: ownBytes(metadata) }))
}

/** Reports whether names, order and metadata are equal. */
export function isSameProtocols(
  left: readonly MemberProtocol[],
  right: readonly MemberProtocol[],
): boolean {
  return (
    left.length === right.length &&
    left.every(({ name, metadata }, index) => {
      const other = right[index]!
      return other.name === name && other.metadata.equals(metadata)
    })
  )
}

/** What a member says of itself when it joins. */
export interface MemberProfile {
  /** The member id, or '' for a new member. */
  readonly memberId: string
  /** KIP-345: the instance id of a static member, which survives restarts. */
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly sessionTimeoutMs: number
  readonly rebalanceTimeoutMs: number
  /** The protocols that the member supports, in order of preference. */
  readonly protocols: readonly MemberProtocol[]
}

/** The least memory that a member is counted with, so that it can always grow to this size. */
export const MIN_MEMBER_BYTES = 4 * 1024

/** Overhead of a protocol besides its name and metadata, mostly the `Buffer` object. */
const PROTOCOL_BYTES = 256

/** Returns the share of `ottla.group.memory.max.bytes` that a member with this assignment uses. */
export function bytesKept(
  { clientId, protocols }: Pick<MemberProfile, 'clientId' | 'protocols'>,
  assignment: Buffer,
): number {
  let bytes = clientId.length + assignment.length
  for (const { name, metadata } of protocols) {
    bytes += PROTOCOL_BYTES + name.length + metadata.length
  }
  return Math.max(MIN_MEMBER_BYTES, bytes)
}
