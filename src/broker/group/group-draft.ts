import type { TopicImage } from '../metadata/image.ts'
import type { AssignorMember, Targets } from './assignor.ts'
import type { AssignorName } from './consumer/assignors.ts'
import { assignors } from './consumer/assignors.ts'
import type { ConsumerGroup, ConsumerMember, Subscription } from './consumer/consumer-group.ts'
import type { MemberFacts, ResolvedPattern } from './consumer/consumer-records.ts'
import { metadataHashOf } from './metadata-hash.ts'

/** The changes that a decision is about to make to a group. */
export interface GroupChange {
  /** The member that joins or changes. */
  readonly member?: { readonly memberId: string; readonly facts: MemberFacts } | undefined
  readonly leaving?: ReadonlySet<string> | undefined
  /** Id of the static member that `member` replaces, and whose target it inherits. */
  readonly predecessor?: string | undefined
  readonly pattern?: { readonly regex: string; readonly resolved: ResolvedPattern } | undefined
}

type DraftMember = Pick<ConsumerMember, 'memberId' | 'facts' | 'subscription'>
type Topics = ReadonlyMap<string, TopicImage>

/** A subscription, resolved against one version of the cluster's topics. */
interface Reading {
  readonly names: readonly string[]
  readonly topicIds: ReadonlySet<string>
  readonly partitionCounts: ReadonlyMap<string, number>
  metadataHash: number | undefined
}

/**
 * Caches subscriptions without a pattern: thousands of members may join
 * in succession, and all subscribe to the same thousands of topics.
 */
const readings = new WeakMap<Topics, WeakMap<Subscription, Reading>>()

/** A group as it will be after a decision is stored. */
export class GroupDraft {
  readonly #group: ConsumerGroup
  readonly #change: GroupChange
  readonly #topics: Topics
  #listed: readonly DraftMember[] | undefined

  constructor(group: ConsumerGroup, change: GroupChange, topicsByName: Topics) {
    this.#group = group
    this.#change = change
    this.#topics = topicsByName
  }

  get #members(): readonly DraftMember[] {
    this.#listed ??= this.#list()
    return this.#listed
  }

  #list(): DraftMember[] {
    const { member: changed, leaving } = this.#change
    const members: DraftMember[] = []
    for (const member of this.#group.members.values()) {
      const { memberId } = member
      if (leaving?.has(memberId) !== true && memberId !== changed?.memberId) members.push(member)
    }
    if (changed !== undefined) {
      members.push({ ...changed, subscription: this.#group.subscriptionLike(changed.facts) })
    }
    return members
  }

  #topicsOf(subscription: Subscription): readonly string[] {
    const { pattern } = this.#change
    if (pattern === undefined || pattern.regex !== subscription.regex) {
      return this.#group.topicsOf(subscription)
    }
    return [...new Set([...subscription.names, ...pattern.resolved.topics])]
  }

  /** Returns a hash over the names, ids and partition counts of all subscribed topics. */
  metadataHash(): number {
    const kinds = new Set<Subscription>()
    for (const { subscription } of this.#members) kinds.add(subscription)
    const [only] = kinds
    if (kinds.size === 1 && only !== undefined) {
      const reading = this.#read(only)
      reading.metadataHash ??= metadataHashOf(reading.names, this.#topics)
      return reading.metadataHash
    }
    return metadataHashOf(
      [...kinds].flatMap((kind) => this.#topicsOf(kind)),
      this.#topics,
    )
  }

  #assignorName(offered: readonly AssignorName[]): AssignorName {
    return preferredAssignor(
      this.#members.map(({ facts }) => facts),
      offered,
    )
  }

  targets(offered: readonly AssignorName[]): Targets {
    const { member: changed, predecessor } = this.#change
    const kinds = new Map<Subscription, Reading>()
    const members = this.#members.map(({ memberId, facts, subscription }): AssignorMember => {
      const reading = kinds.getOrInsertComputed(subscription, () => this.#read(subscription))
      const isSuccessor = memberId === changed?.memberId && predecessor !== undefined
      const assigned = this.#group.target(isSuccessor ? predecessor : memberId)
      return { memberId, instanceId: facts.instanceId, topicIds: reading.topicIds, assigned }
    })
    const all = [...kinds.values()].map(({ partitionCounts }) => partitionCounts)
    const partitionCounts = all.length === 1 ? all[0]! : new Map(all.flatMap((each) => [...each]))
    return assignors[this.#assignorName(offered)](members, partitionCounts)
  }

  #read(subscription: Subscription): Reading {
    const known = readings.get(this.#topics)?.get(subscription)
    if (known !== undefined) return known
    const names = this.#topicsOf(subscription)
    const partitionCounts = new Map<string, number>()
    for (const name of names) {
      const topic = this.#topics.get(name)
      if (topic !== undefined) partitionCounts.set(topic.topicId, topic.partitions.length)
    }
    const topicIds = new Set(partitionCounts.keys())
    const reading = { names, topicIds, partitionCounts, metadataHash: undefined }
    // A subscription with a pattern is not cached: its matching topics can change independently.
    if (subscription.regex !== '') return reading
    readings.getOrInsertComputed(this.#topics, () => new WeakMap()).set(subscription, reading)
    return reading
  }
}

export function preferredAssignor(
  members: readonly MemberFacts[],
  offered: readonly AssignorName[],
): AssignorName {
  const votes = new Map<string, number>()
  for (const { serverAssignor } of members) {
    if (serverAssignor !== null) votes.set(serverAssignor, (votes.get(serverAssignor) ?? 0) + 1)
  }
  let preferred: AssignorName = offered[0] ?? 'uniform'
  let most = 0
  for (const name of offered) {
    const count = votes.get(name) ?? 0
    if (count <= most) continue
    preferred = name
    most = count
  }
  return preferred
}

/** Returns the hash over the group's topics as they are now, to detect changes. */
export function currentHash(group: ConsumerGroup, topicsByName: Topics): number {
  const names: string[] = []
  for (const subscription of group.subscriptions()) {
    for (const name of group.topicsOf(subscription)) names.push(name)
  }
  return metadataHashOf(names, topicsByName)
}
