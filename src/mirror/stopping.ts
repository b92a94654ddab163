import { ErrorCode, type MirrorProblem, type MirrorStop, type StopProgress } from '#protocol'
import { BrokerError } from '../client/broker-error.ts'
import type { KafkaClient } from '../client/kafka-client.ts'
import { type IsolationLevel, OffsetTime, offsetsAt } from '../client/offsets.ts'
import { partitionKey, type TopicPartition } from '../client/topic-partition.ts'
import type { Cluster, MirroredTopic } from './cluster.ts'
import { type Coordinator, leftAlone } from './coordinator.ts'
import { gapTexts } from './gaps.ts'
import type { SyncedGroup } from './offset-sync.ts'
import { slowestPace } from './pace.ts'
import {
  GONE_FROM_SOURCE,
  problemOf,
  refusal,
  STOP_OR_DELETE,
  someOf,
  whileDoing,
} from './problems.ts'
import { readingGroups } from './reading-groups.ts'

const FORCE_ADVICE = '--force stops without the source, and gives up what has not been copied'

const NO_PROGRESS: StopProgress = {
  hasStopped: false,
  topics: [],
  sourceEnd: null,
  lagRecords: null,
  undecided: [],
  readingGroups: [],
  lateRecords: 0,
  warnings: [],
}

/** Returns the topics that are still to be stopped. Throws if one is not of the mirror. */
function chosenTopics(cluster: Cluster, name: string, wanted: readonly string[]): MirroredTopic[] {
  const all = cluster.topicsOf(name)
  const known = new Set([...all.map((topic) => topic.name), ...cluster.mirror(name).stoppedTopics])
  const unknown = wanted.find((topic) => !known.has(topic))
  if (unknown !== undefined) throw refusal(`the mirror ${name} does not copy the topic ${unknown}`)
  const names = new Set(wanted)
  return all.filter(
    (topic) => topic.mirrored.state !== 'stopping' && (names.size === 0 || names.has(topic.name)),
  )
}

/** Reports whether an earlier request has already stopped all that this one asks for. */
export function isStopped(cluster: Cluster, name: string, { topics }: MirrorStop): boolean {
  const isOver = topics.length > 0 && chosenTopics(cluster, name, topics).length === 0
  return isOver || cluster.mirror(name).isStopped
}

/** Stops mirroring without contacting the source, and so without checking the copies. */
export async function stopAtOnce(
  cluster: Cluster,
  name: string,
  { topics }: MirrorStop,
): Promise<StopProgress> {
  const chosen = chosenTopics(cluster, name, topics)
  if (topics.length === 0) await cluster.alter(name, { type: 'end' })
  await cluster.stopTopics(name, chosen)
  const names = chosen.map((topic) => topic.name)
  return { ...NO_PROGRESS, hasStopped: true, topics: names, warnings: gapTexts(chosen) }
}

/**
 * Makes one attempt at a planned stop. It succeeds if the copies are complete, no transaction is
 * open at the source, no group has more to read there, and the source's end is still the one that
 * the client expects. No producer's recent pauses may be longer than `maxPauseMs`.
 */
export async function stopAsPlanned(
  cluster: Cluster,
  coordinator: Coordinator,
  name: string,
  request: MirrorStop,
): Promise<StopProgress> {
  const compare = () => compareEnds(cluster, coordinator, name, request)
  const first = await compare()
  if (!first.isComplete) return first.progress
  const pace = await whileDoing('not stopped: this cluster', paceOf(cluster, first))
  if ((pace?.pauseMs ?? 0) > (request.maxPauseMs ?? Infinity)) return { ...first.progress, pace }
  return coordinator.inTurn(async () => {
    const round = await coordinator.round(true)
    requireNoProblem(round.problems, request)
    const { isComplete, progress, topics, ends } = await compare()
    if (!isComplete) return progress
    const names = new Set(progress.topics)
    const groups = round.groups.filter(({ offsets }) =>
      offsets.some(({ topic }) => names.has(topic)),
    )
    const reading = await readingGroups(coordinator.source, groups, ends)
    if (reading.length > 0) return { ...progress, readingGroups: reading }
    await cluster.stopTopics(name, topics)
    const late = await lateWrites(coordinator.source, topics, progress.sourceEnd)
    const warnings = [
      ...late.warnings,
      ...gapTexts(topics),
      ...groupWarnings(groups),
      ...round.omissions,
    ]
    if (request.topics.length === 0) await cluster.alter(name, { type: 'end' })
    return { ...progress, hasStopped: true, pace, lateRecords: late.lateRecords, warnings }
  })
}

function paceOf(cluster: Cluster, { topics, ends }: Awaited<ReturnType<typeof compareEnds>>) {
  const positions = partitionsOf(topics).map((one) => ({
    offset: ends.get(partitionKey(one)) ?? 0,
    ...one,
  }))
  return slowestPace(cluster.client, positions)
}

/** Returns an error that the client retries, since the source may be replacing a broker. */
function sourceTrouble(message: string): BrokerError {
  return new BrokerError(ErrorCode.BROKER_NOT_AVAILABLE, `not stopped: ${message}; ${FORCE_ADVICE}`)
}

/** Throws if a problem of the whole mirror, or of one of the chosen topics, blocks the stop. */
function requireNoProblem(problems: readonly MirrorProblem[], { topics }: MirrorStop): void {
  const found = problems.find(
    ({ topic }) => topic === null || topics.length === 0 || topics.includes(topic),
  )
  if (found === undefined) return
  const { topic, message } = found
  if (topic === null) throw sourceTrouble(message)
  const advice = `. ${STOP_OR_DELETE}`
  throw refusal(`not stopped: ${topic}: ${message}${message === GONE_FROM_SOURCE ? advice : ''}`)
}

async function compareEnds(
  cluster: Cluster,
  coordinator: Coordinator,
  name: string,
  request: MirrorStop,
) {
  const { source } = coordinator
  const topics = chosenTopics(cluster, name, request.topics)
  const failed = topics.find(({ mirrored }) => mirrored.state === 'failed')
  if (failed !== undefined) {
    throw refusal(`not stopped: ${failed.name}: ${failed.mirrored.failure}. ${STOP_OR_DELETE}`)
  }
  const asking = Promise.all([endsOf(source, topics), endsOf(source, topics, 'read_committed')])
  const [ends, stable] = await asking.catch((error: unknown) => {
    const ofTopics = coordinator.status.problems.filter(({ topic }) => topic !== null)
    requireNoProblem(ofTopics, request)
    throw sourceTrouble(`the source: ${problemOf(error)}`)
  })
  const here = await whileDoing('not stopped: this cluster', endsOf(cluster.client, topics))
  const all = [...ends]
  const progress: StopProgress = {
    ...NO_PROGRESS,
    topics: topics.map((topic) => topic.name),
    sourceEnd: sumOf(ends.values()),
    lagRecords: sumOf(all.map(([key, end]) => Math.max(0, end - (here.get(key) ?? 0)))),
    undecided: all.filter(([key, end]) => (stable.get(key) ?? end) < end).map(([key]) => key),
  }
  const isComplete =
    progress.sourceEnd === request.expectedSourceEnd &&
    progress.undecided.length === 0 &&
    all.every(([key, end]) => here.get(key) === end) &&
    topics.every(({ mirrored }) => mirrored.state === 'copying')
  return { isComplete, progress, topics, ends }
}

function endsOf(
  client: KafkaClient,
  topics: readonly MirroredTopic[],
  isolation?: IsolationLevel,
): Promise<Map<string, number>> {
  return offsetsAt(client, partitionsOf(topics), OffsetTime.latest, isolation)
}

function partitionsOf(topics: readonly MirroredTopic[]): TopicPartition[] {
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.map((_, partition) => ({ topic, partition })),
  )
}

function sumOf(numbers: Iterable<number>): number {
  let sum = 0
  for (const number of numbers) sum += number
  return sum
}

/** Counts the records written to the source during the stop, which nothing here can prevent. */
async function lateWrites(
  source: KafkaClient,
  topics: readonly MirroredTopic[],
  sourceEnd: number | null,
): Promise<Pick<StopProgress, 'lateRecords' | 'warnings'>> {
  try {
    const lateRecords = sumOf((await endsOf(source, topics)).values()) - (sourceEnd ?? 0)
    const text = `producers wrote at the source during the stop; up to ${lateRecords} of their records are missing here`
    return { lateRecords, warnings: lateRecords > 0 ? [text] : [] }
  } catch (error) {
    const text = `the source could not be checked after the stop: ${problemOf(error)}`
    return { lateRecords: 0, warnings: [text] }
  }
}

function groupWarnings(own: readonly SyncedGroup[]): string[] {
  const here = own.filter(({ isActiveHere }) => isActiveHere).map(({ groupId }) => groupId)
  const there = own.filter(({ isActiveAtSource }) => isActiveAtSource).map(({ groupId }) => groupId)
  const stillThere = `groups still have members at the source, whose later commits are not copied: ${someOf(there.sort())}`
  return [...(there.length > 0 ? [stillThere] : []), ...(here.length > 0 ? [leftAlone(here)] : [])]
}
