import type { TopicImage } from '../../metadata/image.ts'
import type { Assignment } from '../assignment.ts'
import { heldBy, intersection, NOTHING_ASSIGNED } from '../assignment.ts'
import { EpochGroup, EpochMember } from '../epoch-group.ts'
import type { GroupCount } from '../group-count.ts'
import { OwnedPartitions } from '../owned-partitions.ts'
import type { ConsumerRecord, MemberFacts, ResolvedPattern } from './consumer-records.ts'
import type { ConsumerGroupState, TopicFilter } from './consumer-requests.ts'
import { type CurrentAssignment, NEW_MEMBER } from './reconciliation.ts'

export class ConsumerMember extends EpochMember<MemberFacts, CurrentAssignment> {
  current = NEW_MEMBER
  readonly owned = new OwnedPartitions()
  /** The member's subscription. Members with equal subscriptions share one object. */
  subscription = subscriptionOf(this.facts)
  /** Partitions that the member has had without interruption since before its current epoch. */
  kept = NOTHING_ASSIGNED
}

/** Offsets that a member commits. */
export interface PartitionCommit {
  readonly memberId: string
  readonly generation: number
  readonly offsets: readonly { readonly topic: string; readonly partition: number }[]
}

/** The topics of a subscription, shared by all members with equal ones. */
export interface Subscription {
  readonly names: readonly string[]
  /** The subscribed regular expression, or '' if there is none. */
  readonly regex: string
}

const NO_TOPICS: readonly string[] = []
const NOBODY: ReadonlySet<string> = new Set()

/**
 * The state of a consumer group (KIP-848), built from its records;
 * all of it is stored. `consumer-protocol.ts` implements the rules.
 */
export class ConsumerGroup extends EpochGroup<MemberFacts, CurrentAssignment, ConsumerMember> {
  readonly type = 'consumer'
  readonly protocolType = 'consumer'
  readonly usesConsumerProtocol = true
  /** Hash of the subscribed topics. */
  metadataHash = 0
  readonly patterns = new Map<string, ResolvedPattern>()
  /**
   * Tells which topics the member with the latest heartbeat may see. It is undefined if there was
   * no heartbeat since the group was loaded.
   */
  maySee: TopicFilter | undefined
  readonly #staticIds = new Map<string, string>()
  /** The member that owns each partition or has yet to revoke it, by topic id. */
  readonly #owners = new Map<string, Map<number, string>>()
  readonly #subscriptions = new Map<string, { readonly it: Subscription; members: number }>()

  constructor(groupId: string, count: GroupCount) {
    super(groupId, NEW_MEMBER, count)
  }

  get state(): ConsumerGroupState {
    if (this.members.size === 0) return 'Empty'
    if (this.epoch > this.assignmentEpoch) return 'Assigning'
    return this.isSettledWithout(NOBODY) ? 'Stable' : 'Reconciling'
  }

  staticMember(instanceId: string): ConsumerMember | undefined {
    return this.members.get(this.#staticIds.get(instanceId) ?? '')
  }

  isFree(topicId: string, partition: number): boolean {
    return this.#owners.get(topicId)?.has(partition) !== true
  }

  /**
   * Reports whether the member had all these partitions in its previous epoch, and still has them.
   * The response with the new epoch may be on its way; until it arrives, such commits are valid.
   */
  hadPartitionsIn(
    { memberId, generation: memberEpoch, offsets }: PartitionCommit,
    topicsByName: ReadonlyMap<string, TopicImage>,
  ): boolean {
    const member = this.members.get(memberId)
    if (member === undefined || member.facts.classic !== null) return false
    const { current, kept } = member
    if (memberEpoch !== current.previousMemberEpoch || memberEpoch > current.memberEpoch) {
      return false
    }
    const sets = new Map([...kept].map(([topicId, partitions]) => [topicId, new Set(partitions)]))
    return offsets.every(({ topic, partition }) => {
      const topicId = topicsByName.get(topic)?.topicId ?? ''
      return sets.get(topicId)?.has(partition) ?? false
    })
  }

  /** Yields each distinct subscription of the members. */
  *subscriptions(): Generator<Subscription> {
    for (const { it } of this.#subscriptions.values()) yield it
  }

  /** Returns the subscription object that members with this metadata share, or a new one. */
  subscriptionLike(facts: MemberFacts): Subscription {
    return this.#subscriptions.get(subscriptionKey(facts))?.it ?? subscriptionOf(facts)
  }

  /**
   * Returns the topics of a subscription: those named, and those that matched its pattern when it
   * was last resolved.
   */
  topicsOf({ names, regex }: Subscription): readonly string[] {
    const matched = this.patterns.get(regex)?.topics ?? NO_TOPICS
    return matched.length === 0 ? names : [...new Set([...names, ...matched])]
  }

  get topicsRead(): ReadonlySet<string> {
    return new Set([...this.subscriptions()].flatMap((each) => this.topicsOf(each)))
  }

  /** Reports whether any other member subscribes with the pattern. */
  isPatternOfOthers(regex: string, members: ReadonlySet<string>): boolean {
    for (const { memberId, facts } of this.members.values()) {
      if (!members.has(memberId) && facts.subscribedTopicRegex === regex) return true
    }
    return false
  }

  /** Reports whether all members except the leaving ones have their target assignments. */
  isSettledWithout(leaving: ReadonlySet<string>): boolean {
    if (this.epoch > this.assignmentEpoch) return false
    for (const { memberId, current } of this.members.values()) {
      if (leaving.has(memberId)) continue
      if (current.state !== 'stable' || current.memberEpoch !== this.assignmentEpoch) return false
    }
    return true
  }

  /** Reports whether members remain without the leaving ones, and all of them are classic. */
  isClassicWithout(leaving: ReadonlySet<string>): boolean {
    let isAnybodyLeft = false
    for (const { memberId, facts } of this.members.values()) {
      if (leaving.has(memberId)) continue
      if (facts.classic === null) return false
      isAnybodyLeft = true
    }
    return isAnybodyLeft
  }

  // Replay

  /** Applies a record. `newMember` creates a member that the record introduces. */
  replay(
    record: ConsumerRecord,
    newMember: (memberId: string, facts: MemberFacts) => ConsumerMember,
  ): void {
    switch (record.type) {
      case 'group epoch':
        this.epoch = record.value?.epoch ?? 0
        this.metadataHash = record.value?.metadataHash ?? 0
        break
      case 'member':
        this.setFacts(record.memberId, record.value, newMember)
        break
      case 'target epoch':
        this.assignmentEpoch = record.value ?? 0
        break
      case 'target':
        this.setTarget(record.memberId, record.value)
        break
      case 'current':
        this.setCurrent(record.memberId, record.value)
        break
      case 'pattern':
        if (record.value === null) this.patterns.delete(record.regex)
        else this.patterns.set(record.regex, record.value)
        break
    }
  }

  protected override setFacts(
    memberId: string,
    facts: MemberFacts | null,
    newMember: (memberId: string, facts: MemberFacts) => ConsumerMember,
  ): void {
    const before = this.members.get(memberId)
    if (before !== undefined) {
      this.#forgetFacts(before)
      if (facts === null) this.setCurrent(memberId, null)
    }
    super.setFacts(memberId, facts, newMember)
    const member = this.members.get(memberId)
    if (member !== undefined) this.#rememberFacts(member)
  }

  #rememberFacts(member: ConsumerMember): void {
    const { memberId, facts } = member
    if (facts.instanceId !== null) this.#staticIds.set(facts.instanceId, memberId)
    const shared = this.#subscriptions.getOrInsertComputed(subscriptionKey(facts), () => ({
      it: subscriptionOf(facts),
      members: 0,
    }))
    shared.members++
    member.subscription = shared.it
  }

  #forgetFacts({ memberId, facts }: ConsumerMember): void {
    // If a static member has returned with a new member id, the instance id belongs to that one.
    if (facts.instanceId !== null && this.#staticIds.get(facts.instanceId) === memberId) {
      this.#staticIds.delete(facts.instanceId)
    }
    const key = subscriptionKey(facts)
    const subscription = this.#subscriptions.get(key)
    if (subscription === undefined) return
    if (subscription.members === 1) this.#subscriptions.delete(key)
    else subscription.members--
  }

  protected override setCurrent(memberId: string, current: CurrentAssignment | null): void {
    const member = this.members.get(memberId)
    const before = member?.current ?? NEW_MEMBER
    super.setCurrent(memberId, current)
    if (member === undefined) return
    this.#release(memberId, before.assigned)
    this.#release(memberId, before.pendingRevocation)
    const isNewEpoch = member.current.memberEpoch !== before.memberEpoch
    member.kept = intersection(isNewEpoch ? heldBy(before) : member.kept, heldBy(member.current))
    this.#own(memberId, member.current.assigned)
    this.#own(memberId, member.current.pendingRevocation)
  }

  #own(memberId: string, assignment: Assignment): void {
    for (const [topicId, partitions] of assignment) {
      const owners = this.#owners.getOrInsertComputed(topicId, () => new Map())
      for (const partition of partitions) owners.set(partition, memberId)
    }
  }

  #release(memberId: string, assignment: Assignment): void {
    for (const [topicId, partitions] of assignment) {
      const owners = this.#owners.get(topicId)
      if (owners === undefined) continue
      for (const partition of partitions) {
        if (owners.get(partition) === memberId) owners.delete(partition)
      }
      if (owners.size === 0) this.#owners.delete(topicId)
    }
  }
}

function subscriptionOf(facts: MemberFacts): Subscription {
  return { names: facts.subscribedTopicNames, regex: facts.subscribedTopicRegex ?? '' }
}

/** Returns a key that is equal for equal subscriptions. */
export function subscriptionKey(facts: MemberFacts): string {
  return JSON.stringify([facts.subscribedTopicNames, facts.subscribedTopicRegex ?? ''])
}
