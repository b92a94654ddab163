import type { Deadline } from '../../coordinator/deadlines.ts'
import type { Parked } from '../../coordinator/parked.ts'
import type { GroupRecord } from '../group-records.ts'
import { isSameProtocols, type MemberProfile, type MemberProtocol, NO_BYTES } from '../member.ts'
import type { JoinResponse, SyncResponse } from './classic-responses.ts'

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
  /** The member's pending JoinGroup and SyncGroup. Only `ClassicGroup` may set them. */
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
