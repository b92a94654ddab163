import { KafkaError } from '#protocol'
import type { GroupCoordinator } from '../../broker/group/group-coordinator.ts'
import { unlessRefused } from '../../broker/group/unless-refused.ts'
import { warn } from '../../env/node/warning.ts'
import { NotYet, poll } from '../../env/until.ts'
import type { ClusterView } from '../cluster-view.ts'
import { coordinatorOf, describeGroup } from '../groups.ts'
import { missedText } from './consumer-text.ts'
import type { KnownConsumers, KnownGroup, KnownMember } from './known-consumers.ts'
import { FIRST_JOIN_MS } from './member-watch.ts'

/** The limit of one wait, and of all waits for one rebalance. */
const LONGEST_MS = 10_000
/** How long a member with partitions may take for each request that leads to its positions. */
const LOOK_UP_MS = 2_000
/** How long a member with positions may take to fetch. One that is paused never does. */
const FIRST_FETCH_MS = 50

/** A group is late if it is not ready, and is no longer waited for. */
type Readiness = 'ready' | 'awaited' | 'late'
type TopicFilter = (topic: string) => boolean

/**
 * Waits until consumers would get a new record. A group without committed offsets starts at the
 * end of a partition, and asks for that end only after it has become stable. No wait fails, and
 * none goes on for a member that is disconnected or silent.
 */
export class ReadyConsumers {
  readonly #view: ClusterView
  readonly #known: KnownConsumers
  #lastWarning = ''

  constructor(view: ClusterView, known: KnownConsumers) {
    this.#view = view
    this.#known = known
  }

  /** Waits for the consumers of a topic to which the test is about to write. */
  async ofTopic(topic: string): Promise<void> {
    const { clock, expected, groups } = this.#known
    await poll(clock, FIRST_JOIN_MS, () => {
      for (const [name, untilMs] of expected) {
        if (untilMs <= clock.monotonicMs()) expected.delete(name)
      }
      return expected.size === 0 || new NotYet('')
    })
    const late = await this.#wait([...groups.values()], (name) => name === topic)
    for (const { unreadyTopics } of late) unreadyTopics.add(topic)
    const missed = missedText(this.#known, topic)
    if (missed === undefined || missed === this.#lastWarning) return
    this.#lastWarning = missed
    warn(missed)
  }

  /** Waits for one group, or else for all, as far as their topics exist now. */
  async ofGroups(groupId?: string): Promise<void> {
    const { groups } = this.#known
    const chosen = [...groups.values()].filter((it) => it.groupId === (groupId ?? it.groupId))
    const { topicsByName } = this.#view.image
    await this.#wait(chosen, (name) => topicsByName.has(name))
  }

  /** Resolves to the groups that are not ready in the end. */
  async #wait(groups: readonly KnownGroup[], isWanted: TopicFilter): Promise<KnownGroup[]> {
    let found: Readiness[] = []
    await poll(this.#known.clock, LONGEST_MS, async () => {
      this.#view.requireOpen()
      found = await Promise.all(groups.map((group) => this.#readiness(group, isWanted)))
      return !found.includes('awaited') || new NotYet('')
    })
    return groups.filter((_, index) => found[index] !== 'ready')
  }

  async #readiness(group: KnownGroup, isWanted: TopicFilter): Promise<Readiness> {
    const reads = ({ caller, topics }: KnownMember) => !caller?.closed && topics.some(isWanted)
    if (group.find(reads) === undefined) return 'ready'
    const assignment = await this.#assignment(group, isWanted)
    const live = this.#known.liveMembersOf(group).filter(reads)
    const nowMs = this.#known.clock.monotonicMs()
    if (assignment !== 'ready' || live.some(({ state }) => state !== 'assigned')) {
      if (assignment === 'late' || live.length === 0) return 'late'
      group.awaitedSinceMs ??= nowMs
      return nowMs - group.awaitedSinceMs < LONGEST_MS ? 'awaited' : 'late'
    }
    group.awaitedSinceMs = undefined
    if (group.type === 'share') return 'ready'
    const found = [...group.members].filter(reads).map((it) => positions(it, isWanted, nowMs))
    return found.find((it) => it === 'awaited') ?? found.find((it) => it === 'late') ?? 'ready'
  }

  /** Finds out whether the coordinator has given the partitions to the members that are known. */
  async #assignment(group: KnownGroup, isWanted: TopicFilter): Promise<Readiness> {
    const { groupId } = group
    const coordinator = await coordinatorOf(this.#view, groupId)
    if (coordinator === undefined || coordinator instanceof NotYet) {
      return this.#view.hasQuorum ? 'awaited' : 'late'
    }
    if (group.type === 'share') return this.#startOffsets(coordinator, group, isWanted)
    const described = await describeGroup(coordinator, groupId)
    const ids = new Set(described?.members.map(({ memberId }) => memberId))
    const live = this.#known.liveMembersOf(group)
    // A dead member holds a rebalance up until its session ends.
    if (described?.state !== 'Stable') return ids.size > live.length ? 'late' : 'awaited'
    if (live.some(({ memberId }) => !ids.has(memberId))) return 'awaited'
    return group.type === 'consumer' && this.#lacksTopic(group, isWanted) ? 'awaited' : 'ready'
  }

  /** A group of the consumer protocol (KIP-848) gets a new topic with its next heartbeat. */
  #lacksTopic(group: KnownGroup, isWanted: TopicFilter): boolean {
    const partitions = [...group.members].flatMap(({ assigned }) => [...assigned.values()])
    const assigned = new Set(partitions.map(({ topic }) => topic))
    return this.#topicsOf(group, isWanted).some((topic) => !assigned.has(topic))
  }

  /** The broker itself chooses where a share group starts, at the group's first fetch. */
  async #startOffsets(
    { shares }: GroupCoordinator,
    group: KnownGroup,
    isWanted: TopicFilter,
  ): Promise<Readiness> {
    const { topicsByName } = this.#view.image
    const indexesOf = (topic: string) => [...(topicsByName.get(topic)?.partitions.keys() ?? [])]
    const wanted = new Map(this.#topicsOf(group, isWanted).map((it) => [it, indexesOf(it)]))
    const topics = await unlessRefused(shares.progress(group.groupId, wanted))
    const hasStarted = topics
      ?.flatMap(({ partitions }) => partitions)
      .every(({ progress }) => !(progress instanceof KafkaError) && progress.startOffset >= 0)
    return hasStarted ? 'ready' : 'awaited'
  }

  #topicsOf(group: KnownGroup, isWanted: TopicFilter): string[] {
    return this.#known.liveMembersOf(group).flatMap(({ topics }) => topics.filter(isWanted))
  }
}

function positions(member: KnownMember, isWanted: TopicFilter, nowMs: number): Readiness {
  const { assigned, steppedAtMs, client } = member
  for (const { topic, lookUps } of assigned.values()) {
    if (lookUps === 0 || !isWanted(topic)) continue
    return nowMs - steppedAtMs < LOOK_UP_MS ? 'awaited' : 'late'
  }
  // Some clients look up both ends of a partition, one after the other.
  const mayAskAgain = client.fetchedAtMs < steppedAtMs && nowMs - steppedAtMs < FIRST_FETCH_MS
  return mayAskAgain ? 'awaited' : 'ready'
}
