import type { MirrorStop, StopProgress } from '#protocol'
import { inChunks } from '../base/in-chunks.ts'
import type { KafkaClient } from '../client/kafka-client.ts'
import { type IsolationLevel, listOffsets, OffsetTime } from '../client/offsets.ts'
import { partitionKey } from '../client/topic-partition.ts'
import type { Cluster, MirroredTopic } from './cluster.ts'
import { type Coordinator, leftAlone, type Round } from './coordinator.ts'
import { problemOf, refusal, someOf, whileDoing } from './problems.ts'
import { failureText } from './topic-plan.ts'

const FORCE_ADVICE = '--force stops without the source, and gives up what has not been copied'
const PARTITIONS_PER_REQUEST = 10_000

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

/** Reports whether an earlier request has done all of it. */
export function isStopped(cluster: Cluster, name: string, { topics }: MirrorStop): boolean {
  const isOver = topics.length > 0 && chosenTopics(cluster, name, topics).length === 0
  return isOver || cluster.mirror(name).isStopped
}

/** Asks nothing of the source. */
export async function stopAtOnce(
  cluster: Cluster,
  name: string,
  { topics }: MirrorStop,
): Promise<StopProgress> {
  const chosen = chosenTopics(cluster, name, topics)
  if (topics.length === 0) await cluster.alter(name, { type: 'end' })
  await cluster.stopTopics(name, chosen)
  const unknown = { sourceEnd: null, lagRecords: null, undecided: [], warnings: [] }
  return { hasStopped: true, topics: chosen.map((topic) => topic.name), ...unknown }
}

/**
 * Makes one attempt at a planned stop. It succeeds if the copies are complete, no transaction is
 * open at the source, and nothing has been written there since the attempt that the client names.
 */
export async function stopAsPlanned(
  cluster: Cluster,
  coordinator: Coordinator,
  name: string,
  request: MirrorStop,
): Promise<StopProgress> {
  const compare = () => compareEnds(cluster, coordinator.source, name, request)
  const first = await compare()
  if (!first.isComplete) return first.progress
  return coordinator.inTurn(async () => {
    const round = await coordinator.round(true)
    requireNoProblem(round, request)
    const { isComplete, progress, topics } = await compare()
    if (!isComplete) return progress
    await cluster.stopTopics(name, topics)
    const warnings = [
      ...(await lateWrites(coordinator.source, topics, progress.sourceEnd)),
      ...groupWarnings(round, progress.topics),
    ]
    if (request.topics.length === 0) await cluster.alter(name, { type: 'end' })
    return { ...progress, hasStopped: true, warnings }
  })
}

function requireNoProblem({ problems }: Round, { topics }: MirrorStop): void {
  const found = problems.find(
    ({ topic }) => topic === null || topics.length === 0 || topics.includes(topic),
  )
  if (found === undefined) return
  const subject = found.topic === null ? '' : `${found.topic}: `
  throw refusal(`not stopped: ${subject}${found.message}; ${FORCE_ADVICE}`)
}

async function compareEnds(
  cluster: Cluster,
  source: KafkaClient,
  name: string,
  request: MirrorStop,
) {
  const topics = chosenTopics(cluster, name, request.topics)
  const failed = topics.find(({ mirrored }) => mirrored.state === 'failed')
  if (failed !== undefined) {
    throw refusal(`not stopped: ${failed.name}: ${failureText(name, failed.mirrored.failure)}`)
  }
  const asking = Promise.all([endsOf(source, topics), endsOf(source, topics, 'read_committed')])
  const [ends, stable] = await asking.catch((error: unknown) =>
    Promise.reject(refusal(`not stopped: the source: ${problemOf(error)}; ${FORCE_ADVICE}`)),
  )
  const here = await whileDoing('not stopped: this cluster', endsOf(cluster.client, topics))
  const all = [...ends]
  const progress: StopProgress = {
    hasStopped: false,
    topics: topics.map((topic) => topic.name),
    sourceEnd: sumOf(ends.values()),
    lagRecords: sumOf(all.map(([key, end]) => Math.max(0, end - (here.get(key) ?? 0)))),
    undecided: all.filter(([key, end]) => (stable.get(key) ?? end) < end).map(([key]) => key),
    warnings: [],
  }
  const isComplete =
    progress.sourceEnd === request.expectedSourceEnd &&
    progress.undecided.length === 0 &&
    all.every(([key, end]) => here.get(key) === end) &&
    topics.every(({ mirrored }) => mirrored.state === 'copying')
  return { isComplete, progress, topics }
}

async function endsOf(
  client: KafkaClient,
  topics: readonly MirroredTopic[],
  isolation?: IsolationLevel,
): Promise<Map<string, number>> {
  const questions = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map((_, partition) => ({ topic, partition, time: OffsetTime.latest })),
  )
  const ends = new Map<string, number>()
  for (const some of inChunks(questions, PARTITIONS_PER_REQUEST)) {
    for (const end of await listOffsets(client, some, isolation)) {
      ends.set(partitionKey(end), end.offset)
    }
  }
  return ends
}

function sumOf(numbers: Iterable<number>): number {
  let sum = 0
  for (const number of numbers) sum += number
  return sum
}

/** Nothing here can keep a producer from writing to the source. */
async function lateWrites(
  source: KafkaClient,
  topics: readonly MirroredTopic[],
  sourceEnd: number | null,
): Promise<string[]> {
  try {
    const count = sumOf((await endsOf(source, topics)).values()) - (sourceEnd ?? 0)
    return count > 0 ? [`${count} records reached the source during the stop, and may be lost`] : []
  } catch (error) {
    return [`the source could not be checked after the stop: ${problemOf(error)}`]
  }
}

function groupWarnings({ groups }: Round, topics: readonly string[]): string[] {
  const own = groups.filter((group) => topics.some((topic) => group.topics.has(topic)))
  const here = own.filter(({ isActiveHere }) => isActiveHere).map(({ groupId }) => groupId)
  const there = own.filter(({ isActiveAtSource }) => isActiveAtSource).map(({ groupId }) => groupId)
  const stillThere = `groups still have members at the source, whose later commits are not copied: ${someOf(there.sort())}`
  return [...(there.length > 0 ? [stillThere] : []), ...(here.length > 0 ? [leftAlone(here)] : [])]
}
