import { ErrorCode, KafkaError, type Requests } from '#protocol'
import { bigBuffers } from '../../base/big-buffers.ts'
import { keyOfPartition } from '../../base/partition-key.ts'
import type { Caller, RequestContext } from '../../broker/api/request-context.ts'
import { orKafkaError } from '../../broker/api/responses.ts'
import type { Partition } from '../../broker/replica/partition.ts'
import { readWhole } from '../../broker/tiered/reading/whole-log.ts'
import { baseOffsetOf, lastOffsetOf } from '../../records/batch.ts'
import { fetchedBatches, visibleBatches } from './batches.ts'
import { CommitSteps } from './commit-steps.ts'
import {
  LimitedMap,
  type Observation,
  type OnResponse,
  type Rule,
  type RuleHost,
  topicOf,
  type Watches,
} from './rule.ts'

/** The most ranges, jumps and ends of responses that are kept for a client and partition. */
const MAX_RANGES = 64
const MAX_READERS = 100
const READ_BYTES = 1024 * 1024

type Range = readonly [from: number, to: number]

/** What the consumers with one client id have fetched of one partition. */
interface Reading {
  /** The offsets that were asked for or sent, as sorted ranges that do not touch. */
  ranges: Range[]
  /** The offsets after the last records of the latest responses. */
  readonly ends: number[]
  /** The latest offsets that were asked for outside of `ranges`, as after a seek. */
  readonly jumps: number[]
  /** The rule's counter at the latest fetch. */
  fetchedAt: number
  /** The connection of the latest fetch. */
  caller: Pick<Caller, 'closed'>
}

interface Group {
  /** Fetch names no group, so the fetches of these client ids count as the group's. */
  readonly readers: Set<string | null>
  /** The rule's counter when a new member last joined, or -1 if none has. */
  joinedAt: number
  hasCommitted: boolean
  /** The time of day at which the group was first seen. */
  readonly atMs: number
}

interface Commit {
  readonly clientId: string | null
  readonly group: string
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly offset: number
  readonly isFromLibrary: boolean
  readonly atMs: number
}

/** A commit past records that its group was not sent. */
interface Skip {
  readonly observation: Observation
  /** False for a member that had not fetched yet, which may be a tool that resets offsets. */
  readonly hasFetched: boolean
  /** Reports whether a consumer of the group has itself jumped over the records. */
  readonly isSeek: () => boolean
}

/** Finds commits that are one short, or that skip records which the group was never sent. */
export class CommitRule implements Rule {
  readonly #host: RuleHost
  readonly #readings: LimitedMap<Reading>
  readonly #groups: LimitedMap<Group>
  readonly #steps: LimitedMap<{ readonly commit: Commit; readonly steps: CommitSteps }>
  /** Skips that wait for the next fetch, which shows whether the consumer has moved on purpose. */
  readonly #skips: LimitedMap<Skip>
  #counter = 0

  constructor(host: RuleHost) {
    this.#host = host
    this.#readings = new LimitedMap(host, 'pairs of consumer and partition')
    this.#groups = new LimitedMap(host, 'groups')
    this.#steps = new LimitedMap(host, 'pairs of group and partition')
    this.#skips = new LimitedMap(host, 'commits before a fetch')
  }

  readonly inside: Watches = {
    OffsetCommit: (context, request, onResponse) => this.#commits(context, request, onResponse),
    TxnOffsetCommit: (context, request, onResponse) => this.#commits(context, request, onResponse),
  }

  readonly outside: Watches = {
    JoinGroup: (context, { groupId, memberId }) => this.#reads(context, groupId, memberId === ''),
    ConsumerGroupHeartbeat: (context, { groupId, memberEpoch }) =>
      this.#reads(context, groupId, memberEpoch === 0),
    StreamsGroupHeartbeat: (context, { groupId, memberEpoch }) =>
      this.#reads(context, groupId, memberEpoch === 0),
    LeaveGroup: (_, { groupId }) => {
      for (const [key, { observation, hasFetched }] of this.#skips)
        if (observation.group === groupId && !hasFetched) this.#skips.delete(key)
    },
    // A commit that chaos refuses still shows that the program commits.
    OffsetCommit: (_, { groupId }) => {
      const group = this.#groups.get(groupId)
      if (group !== undefined) group.hasCommitted = true
    },
    Fetch: (context, { topics }, onResponse) => {
      for (const { topic: name, topicId, partitions } of topics) {
        const id = topicOf(context.broker, name, topicId)?.topicId
        if (id === undefined) continue
        for (const { partition, fetchOffset } of partitions) {
          this.#asksFor(context, id, partition, fetchOffset)
        }
      }
      onResponse((response) => {
        for (const { topic, partition, bytes, positions } of fetchedBatches(context, response)) {
          const end = lastOffsetOf(bytes, positions.at(-1)!) + 1
          const range = [baseOffsetOf(bytes, 0), end] as const
          const { ends = [] } = this.#fetched(context, topic.topicId, partition, range) ?? {}
          if (!ends.includes(end) && ends.push(end) > MAX_RANGES) ends.shift()
        }
      })
    },
  }

  #reads({ clientId }: RequestContext, groupId: string, isNew: boolean): Group | undefined {
    const atMs = this.#host.clock.now()
    const make = (): Group => ({ readers: new Set(), joinedAt: -1, hasCommitted: false, atMs })
    const group = this.#groups.obtain(groupId, make)
    if (group === undefined) return undefined
    if (isNew) group.joinedAt = this.#counter++
    if (group.readers.size < MAX_READERS || group.readers.has(clientId)) {
      group.readers.add(clientId)
      return group
    }
    this.#host.reachedLimit('client ids of a group', MAX_READERS)
    return undefined
  }

  #asksFor(context: RequestContext, topicId: string, partition: number, offset: number): void {
    const key = keyOf(topicId, partition, context.clientId)
    const isJump = !this.#readings
      .get(key)
      ?.ranges.some(([from, to]) => from <= offset && offset <= to)
    const { jumps = [] } = this.#fetched(context, topicId, partition, [offset, offset]) ?? {}
    if (isJump && jumps.push(offset) > MAX_RANGES) jumps.shift()
    const skip = this.#skips.get(key)
    if (skip === undefined) return
    this.#skips.delete(key)
    const isAdvice = skip.isSeek()
    if (isAdvice || skip.hasFetched) this.#host.found({ isAdvice, ...skip.observation })
  }

  #fetched({ clientId, caller }: RequestContext, topicId: string, partition: number, range: Range) {
    const key = keyOf(topicId, partition, clientId)
    const make = (): Reading => ({ ranges: [], ends: [], jumps: [], fetchedAt: 0, caller })
    const reading = this.#readings.obtain(key, make)
    if (reading === undefined) return undefined
    reading.fetchedAt = this.#counter++
    reading.caller = caller
    reading.ranges = merged([...reading.ranges, range])
    // Closing the oldest gap can hide a skip, but never invents one.
    const [first, second] = reading.ranges
    if (reading.ranges.length > MAX_RANGES) reading.ranges.splice(0, 2, [first![0], second![1]])
    return reading
  }

  #commits(
    context: RequestContext,
    request: Requests['OffsetCommit' | 'TxnOffsetCommit'],
    onResponse: OnResponse<'OffsetCommit' | 'TxnOffsetCommit'>,
  ): void {
    const [{ broker, clientId }, { groupId }] = [context, request]
    const group = this.#reads(context, groupId, false)
    if (group === undefined || this.#readings.hasOverflowed || !this.#host.seesAll()) return
    group.hasCommitted = true
    const atMs = this.#host.clock.now()
    const commits = request.topics.flatMap(({ name, topicId: id, partitions }) => {
      const { name: topic = '', topicId = '' } = topicOf(broker, name, id) ?? {}
      return partitions.map((each): Commit => {
        const { partitionIndex: partition, committedOffset: offset } = each
        const isFromLibrary = each.committedLeaderEpoch >= 0
        return { clientId, group: groupId, topic, topicId, partition, offset, isFromLibrary, atMs }
      })
    })
    // A tool that resets offsets is no member, and has no open connection on which it fetches.
    const isOfMember = request.generationIdOrMemberEpoch >= 0
    const isOfConsumer = ({ topicId, partition }: Commit) =>
      group.joinedAt >= 0
        ? isOfMember || 'transactionalId' in request
        : this.#readings.get(keyOf(topicId, partition, clientId))?.caller.closed === false &&
          !isOfMember
    const earlier = orKafkaError(broker.groups.committedOffsets(groupId, commits))
    this.#host.inBackground(earlier)
    const judge = async (commit: Commit, at: number) => {
      const offsets = await earlier
      if (!(offsets instanceof KafkaError)) await this.#judge(commit, group, offsets[at]?.offset)
    }
    onResponse((response) => {
      const codes = response?.topics.flatMap(({ partitions }) => partitions) ?? []
      for (const [at, commit] of codes.length === commits.length ? commits.entries() : []) {
        const isAccepted = codes[at]!.errorCode === ErrorCode.NONE
        if (isAccepted && isOfConsumer(commit)) this.#host.inBackground(judge(commit, at))
      }
    })
  }

  /** `before` is the offset that the commit has replaced, or negative if there was none. */
  async #judge(commit: Commit, group: Group, before = -1): Promise<void> {
    const { clientId, topic, topicId, partition, offset, atMs } = commit
    const readings = this.#readingsOf(group, commit)
    const ranges = merged(readings.flatMap((each) => each.ranges))
    const hasFetched = readings.some(({ fetchedAt }) => fetchedAt > group.joinedAt)
    // Without an earlier commit, the group began where it chose to, as by auto.offset.reset.
    const start = before >= 0 ? before : ranges.findLast(([from]) => from <= offset)?.[0]
    if (start === undefined || (before < 0 && !hasFetched)) return
    const replica = this.#host.replicaOf(topicId, partition)
    // After retention has passed the group, auto.offset.reset decides again.
    if (replica === undefined || start < replica.log.logStartOffset) return
    const ends = readings.flatMap((each) => each.ends)
    // Some libraries commit their position before they get any record.
    if (hasFetched && ends.some((end) => end > start)) {
      const make = () => ({ commit, steps: new CommitSteps(start) })
      const { steps } = this.#steps.obtain(keyOf(topicId, partition, commit.group), make) ?? {}
      steps?.commit({ ends, highWatermark: replica.log.highWatermark, ...commit })
    }
    const gaps = gapsIn([start, offset], ranges)
    const skipped = await orKafkaError(skippedIn(replica, gaps))
    if (typeof skipped !== 'string') return
    const what = `It committed offset ${offset} in partition ${partition}, but ${skipped}.`
    const subject = { clientId, group: commit.group, topic, atMs }
    const observation = { kind: 'skipped-records', what, ...subject } as const
    const isJump = (to: number) => gaps[0]![0] < to && to <= offset
    const isSeek = () => this.#readingsOf(group, commit).some(({ jumps }) => jumps.some(isJump))
    // The admin client of kafkajs resets offsets as a member that never fetches.
    if (hasFetched && isSeek()) this.#host.found({ isAdvice: true, ...observation })
    else
      this.#skips.obtain(keyOf(topicId, partition, clientId), () => ({
        observation,
        hasFetched,
        isSeek,
      }))
  }

  #readingsOf({ readers }: Group, { topicId, partition }: Commit): Reading[] {
    return [...readers].flatMap((each) => this.#readings.get(keyOf(topicId, partition, each)) ?? [])
  }

  *judge(): Iterable<Observation> {
    for (const { observation, hasFetched, isSeek } of this.#skips.values()) {
      if (hasFetched) yield { isAdvice: isSeek(), ...observation }
    }
    const byTopic = Map.groupBy(
      [...this.#steps.values()],
      ({ commit }) => `${commit.topicId} ${commit.group}`,
    )
    for (const partitions of byTopic.values()) {
      const suspects = partitions.filter(({ steps }) => steps.isSuspect)
      if (suspects.length === 0 || partitions.some(({ steps }) => steps.isRight)) continue
      const advanced = suspects.filter(({ steps }) => steps.hasAdvanced)
      const isSure = advanced.length > 1 || advanced.some(({ steps }) => steps.isTelling)
      const { commit, steps } = advanced[0] ?? suspects[0]!
      const { clientId, group, topic, partition, atMs } = commit
      const doubt = isSure ? '' : ' That is right only if it did not process that record.'
      const what = `Its last commit in partition ${partition} is ${steps.offset}, the offset of the last record that it was sent.${doubt}`
      yield { kind: 'commit-one-short', clientId, group, topic, what, atMs, isAdvice: !isSure }
    }
    if (!this.#host.seesAll() || this.#readings.hasOverflowed) return
    const served = [...this.#readings].filter(([, { ends }]) => ends.length > 0)
    const clientIds = new Set(served.map(([key]) => key.slice(key.indexOf(' ') + 1)))
    for (const [group, { readers, hasCommitted, atMs }] of this.#groups) {
      const clientId = [...readers].find((reader) => clientIds.has(String(reader)))
      if (hasCommitted || clientId === undefined) continue
      const what = 'It was sent records, and the group committed no offset.'
      yield { kind: 'no-commits', clientId, group, what, atMs, isAdvice: true }
    }
  }
}

function keyOf(topicId: string, partition: number, owner: string | null): string {
  return `${keyOfPartition(topicId, partition)} ${owner}`
}

function merged(ranges: readonly Range[]): Range[] {
  const result: Range[] = []
  for (const [from, to] of ranges.toSorted((one, other) => one[0] - other[0])) {
    const last = result.at(-1)
    if (last === undefined || from > last[1]) result.push([from, to])
    else result[result.length - 1] = [last[0], Math.max(last[1], to)]
  }
  return result
}

/** Returns the parts of a range that the sorted `ranges` do not cover. */
function gapsIn([start, end]: Range, ranges: readonly Range[]): Range[] {
  const gaps: Range[] = []
  let next = start
  for (const [from, to] of [...ranges, [end, end] as const]) {
    if (next < Math.min(from, end)) gaps.push([next, Math.min(from, end)])
    next = Math.max(next, to)
  }
  return gaps
}

/** Says what is skipped in the gaps. Markers, aborted records and compacted ones are nothing. */
async function skippedIn(replica: Partition, gaps: readonly Range[]): Promise<string | undefined> {
  const { logEndOffset, highWatermark } = replica.log
  for (const [from, to] of gaps) {
    if (to > logEndOffset && replica.isLeader) return `the partition ends at ${logEndOffset}`
    if (from >= highWatermark) continue
    const wanted = { offset: from, maxBytes: READ_BYTES, upperOffset: highWatermark }
    const { chunks, aborted } = await readWhole(replica, wanted, true)
    const bytes = Buffer.concat(chunks)
    bigBuffers.releaseAll(chunks)
    const [at] = visibleBatches(bytes, aborted)
    const first = at === undefined ? to : Math.max(from, baseOffsetOf(bytes, at))
    if (first < to) return `the group was never sent the record at offset ${first}`
  }
  return undefined
}
