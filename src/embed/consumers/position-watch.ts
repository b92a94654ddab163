import { ErrorCode } from '#protocol'
import { escapeControls } from '../../base/escape-controls.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { keepNewest } from '../../base/keep-newest.ts'
import type { RequestContext } from '../../broker/api/request-context.ts'
import { LATEST } from '../../broker/replica/fetch/offset-lookup.ts'
import { warn } from '../../env/node/warning.ts'
import { topicOf, type Watch, type Watches } from '../check/rule.ts'
import { startText } from './consumer-text.ts'
import {
  type KnownConsumers,
  type KnownGroup,
  type KnownMember,
  MAX_KNOWN,
  MAX_PARTITIONS,
  partitionName,
} from './known-consumers.ts'

/** The default wait of kafkajs. A longer one does not excuse a longer silence. */
const LONGEST_FETCH_MS = 5_000

/** A topic in a request or response, which has its name or its id. */
interface TopicOf<Partition> {
  readonly name?: string | undefined
  readonly topic?: string | undefined
  readonly topicId?: string | undefined
  readonly partitions?: readonly Partition[] | undefined
}

interface Indexed {
  readonly partitionIndex?: number | undefined
  readonly errorCode?: number | undefined
}

type Offsets = readonly TopicOf<Indexed & { readonly committedOffset?: number | undefined }>[]

/**
 * Notes where members start, and what they fetch and commit. A member asks for its committed
 * offset with OffsetFetch, and without one for an end of the partition with ListOffsets.
 */
export class PositionWatch {
  readonly #known: KnownConsumers

  constructor(known: KnownConsumers) {
    this.#known = known
  }

  get watches(): Watches {
    return {
      OffsetFetch: (context, request, onResponse) =>
        onResponse((response) => {
          const groups = response?.groups ?? [{ ...response, groupId: request.groupId }]
          for (const { groupId = '', topics = [] } of groups) this.#told(context, groupId, topics)
        }),
      ListOffsets: this.#listOffsets,
      Fetch: this.#fetch,
      OffsetCommit: (context, { groupId, topics }, onResponse) =>
        onResponse((response) => this.#committed(context, groupId, topics, response?.topics)),
      TxnOffsetCommit: (context, { groupId, topics }, onResponse) =>
        onResponse((response) => this.#committed(context, groupId, topics, response?.topics)),
    }
  }

  #told(context: RequestContext, groupId: string, topics: Offsets): void {
    const known = this.#known
    known.expected.delete(`group ${groupId}`)
    const group = known.groups.get(groupId)
    if (group === undefined) return
    const members = this.#membersOf(context, group)
    for (const [name, partition, topic] of served(context, topics)) {
      const { partitionIndex = 0, committedOffset = -1 } = partition
      keepNewest(group.committed.set(name, committedOffset), MAX_PARTITIONS)
      const member = members.findLast(({ assigned }) => assigned.has(name))
      const assigned = member?.assigned.get(name)
      if (member === undefined || assigned === undefined || assigned.lookUps === 0) continue
      const log = context.broker.replicas.find(topic, false, partitionIndex)?.log
      assigned.lookUps =
        committedOffset < (log?.logStartOffset ?? 0) ? (assigned.lookUps ?? 0) + 1 : 0
      member.steppedAtMs = known.clock.monotonicMs()
    }
  }

  readonly #listOffsets: Watch<'ListOffsets'> = (context, request, onResponse) => {
    const known = this.#known
    onResponse((response) => {
      const asked = new Map([...served(context, request.topics)].map(([name, it]) => [name, it]))
      const candidates = [...known.groups.values()].flatMap((group) =>
        this.#membersOf(context, group).map((member) => ({ group, member })),
      )
      for (const [name, { offset = 0, partitionIndex = 0 }, topic] of served(
        context,
        response?.topics,
      )) {
        const isEnd = asked.get(name)?.timestamp === LATEST
        if (isEnd && candidates.length === 0) this.#polled(context, name, offset)
        const starting = candidates.filter(({ member }) => !known.hasFetched(member, name))
        for (const { member } of starting) member.steppedAtMs = known.clock.monotonicMs()
        const { group, member } =
          starting.findLast((each) => each.member.assigned.get(name)?.lookUps) ?? {}
        const assigned = member?.assigned.get(name)
        if (group === undefined || !assigned?.lookUps) continue
        assigned.lookUps--
        const log = context.broker.replicas.find(topic, false, partitionIndex)?.log
        if (!isEnd || offset <= (log?.logStartOffset ?? 0)) continue
        keepNewest(group.startedAt.set(name, offset), MAX_PARTITIONS)
        if (known.writes.has(topic)) keepNewest(group.skipsWrites.add(name), MAX_PARTITIONS)
        if (!group.unreadyTopics.delete(topic)) continue
        const start = startText(group, name, offset)
        warn(escapeControls(`the test has stopped waiting for a slow consumer: ${start}`))
      }
    })
  }

  #polled({ caller, clientId }: RequestContext, name: string, firstEnd: number): void {
    const { pollers } = this.#known
    const added = () => ({ clientId: clientId ?? '', partitions: new Map() })
    if (!pollers.has(caller)) for (const it of pollers.keys()) if (it.closed) pollers.delete(it)
    const { partitions } = getOrMake(pollers, caller, added)
    const seen = { firstEnd, isReader: false, ...partitions.get(name) }
    keepNewest(partitions.set(name, { ...seen, isRepeated: partitions.has(name) }), MAX_PARTITIONS)
    keepNewest(pollers, MAX_KNOWN)
  }

  readonly #fetch: Watch<'Fetch'> = (context, { maxWaitMs }, onResponse) => {
    const client = this.#known.clients.get(context.clientId ?? '')
    if (client === undefined) return
    const limitMs = context.broker.config.get('ottla.fetch.max.wait.ms')
    client.fetchWaitMs = Math.min(maxWaitMs, limitMs, LONGEST_FETCH_MS)
    client.fetchedAtMs = this.#known.clock.monotonicMs()
    onResponse((response) => {
      for (const [name, { records, highWatermark = 0 }] of served(context, response?.responses)) {
        if (!records?.length) continue
        keepNewest(client.fetchedTo.set(name, highWatermark), MAX_PARTITIONS)
        this.#fetched(context, name)
      }
    })
  }

  #fetched(context: RequestContext, name: string): void {
    const { offset = 0 } = this.#known.fetchers.get(context.caller)?.positions.get(name) ?? {}
    for (const group of this.#known.groups.values()) {
      if (group.startedAt.size === 0) continue
      if (!this.#membersOf(context, group).some(({ assigned }) => assigned.has(name))) continue
      // Some clients look up the end of a partition, and then start before it.
      if (offset < (group.startedAt.get(name) ?? 0)) group.startedAt.delete(name)
    }
  }

  #committed(context: RequestContext, groupId: string, sent: Offsets, answered?: Offsets): void {
    this.#known.expected.delete(`group ${groupId}`)
    const { committed } = this.#known.groups.get(groupId) ?? {}
    if (committed === undefined) return
    const accepted = new Set([...served(context, answered)].map(([name]) => name))
    for (const [name, { committedOffset = -1 }, topic] of served(context, sent)) {
      if (!accepted.has(name) || committed.get(name) === committedOffset) continue
      this.#known.noteWork(topic)
      keepNewest(committed.set(name, committedOffset), MAX_PARTITIONS)
    }
  }

  /** Returns the members that may have sent a request, oldest first. */
  #membersOf({ clientId }: RequestContext, { members }: KnownGroup): KnownMember[] {
    const sender = this.#known.clients.get(clientId ?? '')
    return [...members].filter(
      ({ client, state, caller }) => client === sender && state === 'assigned' && !caller?.closed,
    )
  }
}

/** Yields each partition of an existing topic that has no error. */
function* served<Partition extends Indexed>(
  { broker }: RequestContext,
  topics: readonly TopicOf<Partition>[] = [],
): Generator<[name: string, partition: Partition, topic: string]> {
  for (const { name, topic = name, topicId, partitions = [] } of topics) {
    const found = topicOf(broker, topic, topicId)?.name
    if (found === undefined) continue
    for (const partition of partitions) {
      const { partitionIndex = 0, errorCode = ErrorCode.NONE } = partition
      if (errorCode === ErrorCode.NONE)
        yield [partitionName(found, partitionIndex), partition, found]
    }
  }
}
