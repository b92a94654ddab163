import type { Deadline } from '../coordinator/deadlines.ts'
import type { Parked } from '../coordinator/parked.ts'
import type { JoinResponse, SyncResponse } from './classic/classic-responses.ts'
import type { GroupRecord } from './group-records.ts'

export interface MemberProtocol {
  readonly name: string
  /** Opaque to the broker, except for the topics of consumers. */
  readonly metadata: Buffer
}

export const NO_BYTES = Buffer.alloc(0)

/**
 * Copies bytes to a buffer of their own. A slice would keep the request frame or the buffer pool
 * alive.
 */
export function ownBytes(bytes: Buffer): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length)
  bytes.copy(copy)
  return copy
}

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
  /** '' for a new member. */
  readonly memberId: string
  /** KIP-345: the instance id of a static member, which survives restarts. */
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly sessionTimeoutMs: number
  readonly rebalanceTimeoutMs: number
  /** In order of preference. */
  readonly protocols: readonly MemberProtocol[]
}

/**
 * Memory reserved for each member, whatever others use. Members that need less are counted with
 * this much.
 */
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

export class Member implements MemberProfile {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly session: Deadline<GroupRecord>
  sessionTimeoutMs: number
  rebalanceTimeoutMs: number
  protocols: readonly MemberProtocol[]
  assignment: Buffer = NO_BYTES
  /**
   * True until the first JoinGroup is answered. Until then the client does not know its member id
   * and cannot send heartbeats.
   */
  isNew = true
  /** True if the member has joined the current generation but not yet sent SyncGroup. */
  owesSync = false
  /** The pending JoinGroup and SyncGroup. Only set by the group, which counts them. */
  joining: Parked<JoinResponse> | undefined
  syncing: Parked<SyncResponse> | undefined

  constructor(profile: MemberProfile, session: Deadline<GroupRecord>) {
    this.memberId = profile.memberId
    this.groupInstanceId = profile.groupInstanceId
    this.clientId = profile.clientId
    this.clientHost = profile.clientHost
    this.sessionTimeoutMs = profile.sessionTimeoutMs
    this.rebalanceTimeoutMs = profile.rebalanceTimeoutMs
    this.protocols = profile.protocols
    this.session = session
  }

  get isStatic(): boolean {
    return this.groupInstanceId !== null
  }

  metadataFor(protocolName: string | null): Buffer {
    return this.protocols.find(({ name }) => name === protocolName)?.metadata ?? NO_BYTES
  }

  /**
   * Returns the subscription of a consumer. Before the first generation
   * no protocol is selected; all of them contain the same topics.
   */
  subscriptionFor(protocolName: string | null): Buffer {
    if (protocolName !== null) return this.metadataFor(protocolName)
    return this.protocols[0]?.metadata ?? NO_BYTES
  }

  offers(protocols: readonly MemberProtocol[]): boolean {
    return isSameProtocols(protocols, this.protocols)
  }
}
