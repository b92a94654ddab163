// Says what the broker knows of consumers, for the error of a wait.

import { topicIn } from '../../base/partition-key.ts'
import { NotYet } from '../../env/until.ts'
import { COMMITS_LATER, shortLine } from '../contract/failure-text.ts'
import type { ClusterView } from '../view/cluster-view.ts'
import { isUserTopic } from '../view/topics.ts'
import type { KnownConsumers, KnownGroup } from './known-consumers.ts'

export const SHOWN_LINES = 8
const SHOWN_NAME = 80
export const STREAMS_COMMITS_LATER =
  'Kafka Streams holds results back until it commits, by default every 30 s. Lower commit.interval.ms in your tests.'

/** Returns a line for each trouble of a group, or else of the newest groups. */
export function consumerLines(known: KnownConsumers, groupId?: string): string[] {
  const missed = [...known.missedTopics.keys()].flatMap((it) => missedText(known, it) ?? [])
  return [...known.harmsOfReset, ...groupLines(known, groupId), ...missed].slice(0, SHOWN_LINES)
}

/** Returns a line for each client that a reset has left behind, or that skips without a group. */
export function positionLines(view: ClusterView, known: KnownConsumers): string[] {
  const positions = view.isStopped ? [] : known.positions
  const ofTopic = (clientId: string, topicId: string) => `${topicId} ${shortLine(clientId)}`
  const read = new Set(positions.map((it) => ofTopic(it.fetcher.clientId, it.topicId)))
  const lines = positions.flatMap((position) => {
    const { fetcher, name, index, firstOffset = 0, gotAtMs } = position
    const topic = view.image.topicsByName.get(position.topic)
    if (topic?.partitions[index] === undefined) return []
    const client = clientText(fetcher.clientId)
    if (!read.has(ofTopic(fetcher.clientId, topic.topicId))) {
      return `${client} has not read ${topic.name} since it was created again, as by reset. Some clients refuse its new topic id, which clearRecords avoids.`
    }
    const source = view.source(topic, index)
    if (position.isOfGroup || gotAtMs > 0 || !source || source instanceof NotYet) return []
    if (firstOffset <= source.replica.log.logStartOffset) return []
    return `${client} started behind the records of ${name}, at offset ${firstOffset}, and skips them. Await waitForConsumer(topic) before you write.`
  })
  return [...new Set(lines)].slice(0, SHOWN_LINES)
}

/** Returns a line for each partition in which an open transaction holds readers up. */
export function transactionLines(view: ClusterView): string[] {
  const partitions = view.running.flatMap(({ replicas }) => [...replicas.partitions()])
  const lines = partitions.flatMap(({ isLeader, topic, index, log, highWatermark }) => {
    const offset = isLeader ? log.lastStableOffset(highWatermark) : highWatermark
    if (offset >= highWatermark || !isUserTopic(view.newest.config, topic)) return []
    return `${topic}-${index} has an open transaction from offset ${offset}. Its records count only after its commit, and readers with read_committed wait behind it.`
  })
  return lines.slice(0, SHOWN_LINES)
}

export function clientText(clientId: string | null): string {
  return clientId ? `client ${shortLine(clientId)}` : 'a client without an id'
}

/** Returns the option with which a wait leaves a group or client out. */
export function ignoreText(name: string): string {
  // A random part is not the same in the next run.
  const stable = name.replace(/[\da-f]{8}-[\da-f]{4}-[\s\S]*/, '*')
  return `ignore: [${JSON.stringify(stable.length > SHOWN_NAME ? `${stable.slice(0, SHOWN_NAME)}*` : stable)}]`
}

/** Says what the broker has seen of a group that is not known to be ready for a topic. */
export function unreadyText(known: KnownConsumers, group: KnownGroup, topic: string): string {
  const [seen = 'has no settled assignment'] = [...group.members].flatMap((member) =>
    [...member.assigned.keys()].flatMap((name) => {
      if (topicIn(name) !== topic || known.hasFetched(member, name)) return []
      return known.positionsOfMembers(member.client.id, name).length > 0
        ? `has got ${name}, whose fetches may be those of another consumer with its client id`
        : `has got ${name}, and has not fetched it at a valid offset since`
    }),
  )
  return `group ${shortLine(group.groupId)} ${seen}. If it is slow, raise timeoutMs. If it is paused, pass ${ignoreText(group.groupId)}.`
}

/** Says what the broker has seen in place of a fetch of a partition. */
export function unreadText(index: number, poller?: string, readIndex?: number): string {
  const seen = `no consumer fetches partition ${index}`
  if (poller !== undefined) {
    return `${seen}, but ${clientText(poller)} keeps asking for its end. If that is a reader in batches, such as Spark, pass waitForFetch: false.`
  }
  if (readIndex === undefined) return `${seen}. If one is still starting, raise timeoutMs.`
  return `${seen}, but one fetches partition ${readIndex}. If that is all that it reads, pass partition: ${readIndex}.`
}

/** Returns a text if a consumer will not notice that its topic is there. */
export function missedText(known: KnownConsumers, topic: string): string | undefined {
  const sender = known.missedTopics.get(topic)
  if (sender === undefined || sender.caller.closed || !known.isConsumer(sender)) return undefined
  return `a librdkafka consumer asked for ${shortLine(topic)} while that topic did not exist, and may ask again only in 5 minutes. Create the topic before you start the consumer, as with the option topics.`
}

function groupLines(known: KnownConsumers, groupId: string | undefined): string[] {
  const all = [...known.groups.values()].reverse()
  if (groupId === undefined) return all.flatMap((it) => linesOf(known, it))
  const group = known.groups.get(groupId)
  if (group === undefined) {
    // NestJS, for one, adds a suffix to the name in its configuration.
    const names = all.slice(0, SHOWN_LINES).map((each) => shortLine(each.groupId))
    const others = names.length === 0 ? '' : `; consumers have joined ${names.join(', ')}`
    return [`group ${groupId} has no member that this broker has seen${others}`]
  }
  return linesOf(known, group)
}

/** Returns a line if the members of a group may just not have come to their next commit. */
export function commitLines(known: KnownConsumers, groupId: string): string[] {
  const group = known.groups.get(groupId)
  const members = group === undefined ? [] : known.liveMembersOf(group)
  return members.some(({ showsEndBy }) => showsEndBy !== 'commit and fetch') ? [COMMITS_LATER] : []
}

/** Returns a line if nobody reads some of the topics to which the test has written. */
export function unreadLines(known: KnownConsumers, awaited: string): string[] {
  const written = [...known.writes].flatMap(([topic, { clientId }]) =>
    clientId === undefined && topic !== awaited ? topic : [],
  )
  const read = new Set(known.members.flatMap(({ topics }) => topics))
  for (const { topic, isOfGroup } of known.positions) if (!isOfGroup) read.add(topic)
  const unread = written.filter((topic) => !read.has(topic)).slice(-SHOWN_LINES)
  if (unread.length === 0) return []
  return [`the test has written to ${unread.join(', ')}, to which no member of a group subscribes`]
}

export function startText({ groupId }: KnownGroup, partition: string, offset: number): string {
  return `group ${shortLine(groupId)} started behind the records of ${partition}, at offset ${offset}, and skips them. Await waitForGroup(group, 'Stable') before you write.`
}

function linesOf(known: KnownConsumers, group: KnownGroup): string[] {
  const { startedAt, committed } = group
  const subject = `group ${shortLine(group.groupId)}`
  const lines = [...startedAt].slice(0, 1).map((start) => startText(group, ...start))
  const connected = [...group.members].filter(({ caller }) => !caller?.closed)
  if (connected.length === 0) lines.push(`${subject} has no member`)
  else if (connected.some(({ state }) => state !== 'assigned')) {
    lines.push(`${subject} has a member that is still joining`)
  } else if (known.liveMembersOf(group).length < connected.length) {
    lines.push(`${subject} has a member whose heartbeats are late`)
  }
  const uncommitted = connected.flatMap(({ assigned, client }) =>
    [...assigned.keys()].filter((name) => {
      const offset = Math.max(committed.get(name) ?? 0, startedAt.get(name) ?? 0)
      return (client.fetchedTo.get(name) ?? 0) > offset
    }),
  )
  if (uncommitted.length === 0) return lines
  const names = uncommitted.slice(0, SHOWN_LINES).join(', ')
  const line = `${subject} has fetched records of ${names}, and has not committed them`
  return [...lines, group.isOfKafkaStreams ? `${line}. ${STREAMS_COMMITS_LATER}` : line]
}
