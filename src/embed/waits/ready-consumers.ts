import { ErrorCode, KafkaError } from '#protocol'
import { partitionName, topicIn } from '../../base/partition-key.ts'
import type { GroupCoordinator } from '../../broker/group/group-coordinator.ts'
import { unlessRefused } from '../../broker/group/unless-refused.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import { NotYet, poll } from '../../env/until.ts'
import { clientText, missedText, unreadText, unreadyText } from '../consumers/consumer-text.ts'
import {
  type FetchPosition,
  isIgnored,
  isIgnoredMember,
  type KnownConsumers,
  type KnownGroup,
  type KnownMember,
  type TopicFilter,
} from '../consumers/known-consumers.ts'
import { FIRST_JOIN_MS } from '../consumers/member-watch.ts'
import { NEXT_REQUEST_MS, type Readiness, readinessOf } from '../consumers/verdicts.ts'
import type { WaitForConsumerOptions } from '../contract/contract.ts'
import type { ClusterView } from '../view/cluster-view.ts'
import { coordinatorOf, describeGroup } from '../view/groups.ts'

/** The limit of one wait, and of all waits for one rebalance. */
const LONGEST_MS = 10_000
/** How long a consumer may take to replace an offset that is gone. */
const NEW_OFFSET_MS = 3_000

/**
 * Waits until consumers would get a new record. A group without committed offsets starts at the
 * end of a partition, and asks for that end only after it has become stable. The waits do not fail,
 * and do not go on for a member that is disconnected or silent.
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
    await this.ofNewcomers()
    await this.#wait([...this.#known.groups.values()], (name) => name === topic)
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

  /** Finds out whether a consumer would read a new record in each partition, or in the given one. */
  async wouldRead(
    name: string,
    partition: number | undefined,
    { ignore, waitForFetch }: WaitForConsumerOptions = {},
  ): Promise<true | NotYet> {
    const known = this.#known
    const notYet = (reason: string) =>
      new NotYet(`nothing shows that a record in ${name} would be read: ${reason}`)
    const topic = this.#view.image.topicsByName.get(name)
    if (topic === undefined) return notYet(`there is no such topic${this.#view.nearestTopic(name)}`)
    if (partition !== undefined) this.#view.partition(topic, Number(partition))
    const isWanted = (each: string) => each === name
    const counts = (it: KnownMember) => readerOf(isWanted)(it) && !isIgnoredMember(it, ignore)
    const groups = [...known.groups.values()].filter((it) => it.find(counts))
    for (const group of groups) {
      if ((await this.#readiness(group, isWanted)) === 'ready') continue
      return notYet(unreadyText(known, group, name))
    }
    const positions = known.positions.filter(
      (it) => it.topic === name && !isIgnored(it.fetcher.clientId, ignore),
    )
    const lost = positions.find((it) => this.#awaitsOffset(it))
    if (lost) return notYet(`${clientText(lost.fetcher.clientId)} has no valid offset`)
    if (groups.some((it) => it.type === 'share' && this.#topicsOf(it, isWanted).length > 0))
      return true
    // The last fetch of a member outlasts its place in the group.
    const isOwned = (it: FetchPosition) =>
      !it.isOfGroup || groups.some((group) => group.find(({ assigned }) => assigned.has(it.name)))
    const isRead = (it: FetchPosition) => it.topicId === topic.topicId && known.isReading(it)
    const read = new Set(positions.flatMap((it) => (isRead(it) && isOwned(it) ? it.index : [])))
    for (const index of partition === undefined ? topic.partitions.keys() : [Number(partition)]) {
      const pollers = known
        .pollersOf(partitionName(name, index))
        .filter(({ clientId }) => !isIgnored(clientId, ignore))
      const readers = waitForFetch === false ? pollers : []
      for (const { seen } of readers) seen.isReader = true
      if (read.has(index) || readers.length > 0) continue
      return notYet(unreadText(index, pollers[0]?.clientId, [...read][0]))
    }
    return true
  }

  /** Resolves when no client seems about to join a group, or to fetch for the first time. */
  async ofNewcomers(): Promise<void> {
    const { clock, expected } = this.#known
    const areAllDue = () => Math.max(...expected.values()) <= this.#known.nowMs
    await poll(clock, FIRST_JOIN_MS, () => areAllDue() || new NotYet(''))
  }

  /** Reports whether a consumer has lost its offset, and is still waited for. */
  #awaitsOffset(position: FetchPosition): boolean {
    const { topic, topicId, errorCode, isOfGroup } = position
    const isDeleted = this.#view.image.topicsByName.get(topic)?.topicId !== topicId
    if (isDeleted ? isOfGroup : errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) return false
    const { nowMs } = this.#known
    if (this.#known.silentMs(position) < NEXT_REQUEST_MS) position.awaitedSinceMs ??= nowMs
    return position.awaitedSinceMs !== undefined && nowMs - position.awaitedSinceMs < NEW_OFFSET_MS
  }

  /** Notes the groups that are not ready in the end, for a warning if they then skip records. */
  async #wait(groups: readonly KnownGroup[], isWanted: TopicFilter): Promise<void> {
    let found: Readiness[] = []
    await poll(this.#known.clock, LONGEST_MS, async () => {
      this.#view.requireOpen()
      found = await Promise.all(groups.map((group) => this.#readiness(group, isWanted)))
      const wanted = this.#known.positions.filter((it) => isWanted(it.topic))
      const lost = wanted.filter((it) => this.#awaitsOffset(it))
      return (lost.length === 0 && !found.includes('awaited')) || new NotYet('')
    })
    for (const { members, unreadyTopics } of groups.filter((_, at) => found[at] !== 'ready')) {
      const topics = [...members].flatMap((member) => member.topics.filter(isWanted))
      for (const topic of topics) unreadyTopics.add(topic)
    }
  }

  async #readiness(group: KnownGroup, isWanted: TopicFilter): Promise<Readiness> {
    const reads = readerOf(isWanted)
    if (group.find(reads) === undefined) return 'ready'
    const assignment = await this.#assignment(group, isWanted)
    const live = this.#known.liveMembersOf(group).filter(reads)
    const { nowMs } = this.#known
    if (assignment !== 'ready' || live.some(({ state }) => state !== 'assigned')) {
      if (assignment === 'late' || live.length === 0) return 'late'
      group.awaitedSinceMs ??= nowMs
      return nowMs - group.awaitedSinceMs < LONGEST_MS ? 'awaited' : 'late'
    }
    group.awaitedSinceMs = undefined
    if (group.type === 'share') return 'ready'
    const found = [...group.members].filter(reads).flatMap((member) =>
      [...member.assigned].map(([name, { lookUps }]) => {
        if (!isWanted(topicIn(name))) return 'ready'
        const hasFetched = this.#known.hasFetched(member, name)
        return readinessOf({ hasFetched, lookUps, silentMs: nowMs - member.steppedAtMs })
      }),
    )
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
    // A streams group gets no task until the test has created all of its source topics.
    const { topicsByName } = this.#view.image
    const lacksTopic = group.find(({ topics }) => topics.some((it) => !topicsByName.has(it)))
    if (group.type === 'streams' && lacksTopic) return 'late'
    const described = await describeGroup(coordinator, groupId)
    const ids = new Set(described?.members.map(({ memberId }) => memberId))
    const live = this.#known.liveMembersOf(group)
    // A dead member holds a rebalance up until its session ends.
    if (described?.state !== 'Stable') return ids.size > live.length ? 'late' : 'awaited'
    if (live.some(({ memberId }) => !ids.has(memberId))) return 'awaited'
    if (group.type !== 'consumer') return 'ready'
    // A group of the consumer protocol (KIP-848) gets a new topic with its next heartbeat.
    const given = new Set([...group.members].flatMap((it) => [...it.assigned.keys()].map(topicIn)))
    return this.#topicsOf(group, isWanted).every((it) => given.has(it)) ? 'ready' : 'awaited'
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

function readerOf(isWanted: TopicFilter): (member: KnownMember) => boolean {
  return ({ caller, topics }) => !caller?.closed && topics.some(isWanted)
}
