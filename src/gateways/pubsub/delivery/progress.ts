import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import { type FetchOptions, type FetchPosition, fetchFrom } from '../../../client/fetcher.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { recordsFrom } from '../../../client/received-records.ts'
import { type Start, startingPoints } from '../../../client/starting-points.ts'
import { StatusError } from '../status.ts'
import type { StoredSubscription } from '../stored.ts'
import type { Progress } from './backlogs.ts'
import type { DeliveryContext } from './context.ts'
import type { TopicRoutes } from './routes.ts'
import { expiredBeforeMs } from './terms.ts'

// These functions compute positions in a subscription's topic, for Seek and snapshots.

type PartitionProgress = Progress[number]

/** Reads one record without waiting, even for tiered storage, since the connection is shared. */
const PEEK: FetchOptions = {
  isolation: 'read_committed',
  maxWaitMs: 0,
  minBytes: 0,
  maxBytes: 16 * 1024,
}

export async function routesOf(
  { backlogs, client }: DeliveryContext,
  { topic }: StoredSubscription,
): Promise<TopicRoutes> {
  const routes = await client.withRetries(() => backlogs.routes.current(topic))
  if (routes !== undefined) return routes
  throw new StatusError('FAILED_PRECONDITION', 'The topic of the subscription was deleted.')
}

/** Resolves to the offset at which `start` lies in each partition. */
export async function offsetsAt(
  { client }: DeliveryContext,
  topic: string,
  count: number,
  start: Start,
): Promise<number[]> {
  const partitions = Array.from({ length: count }, (_, partition) => ({ topic, partition }))
  return (await startingPoints(client, partitions, start)).map(({ offset }) => offset)
}

/** Resolves to each partition's first offset with a timestamp of at least `fromMs`. */
export function offsetsFrom(
  context: DeliveryContext,
  { topic, leaders }: TopicRoutes,
  fromMs: number,
): Promise<number[]> {
  const timeMs = Math.max(0, Math.ceil(fromMs))
  return offsetsAt(context, topic, leaders.size, { timeMs })
}

/** Resolves to the subscription's progress, in which expired messages count as acknowledged. */
export async function progressOf(
  context: DeliveryContext,
  subscription: StoredSubscription,
  routes: TopicRoutes,
): Promise<Progress> {
  const { backlogs, store, clock } = context
  const progress = await backlogs.progress(subscription, routes.leaders.size)
  if (progress === undefined) {
    throw new StatusError('UNAVAILABLE', 'The subscription was changed meanwhile. Try again.')
  }
  const expiredMs = expiredBeforeMs(store, subscription, clock.now())
  if (expiredMs === undefined) return progress
  const kept = await offsetsFrom(context, routes, expiredMs)
  return progress.map((each, partition) => doneBefore(each, kept[partition] ?? 0))
}

/** Returns the progress with all messages before the offset marked as acknowledged. */
export function doneBefore(progress: PartitionProgress, offset: number): PartitionProgress {
  const start = Math.max(offset, progress[0] ?? 0)
  return joined(start, doneRuns(progress))
}

/** Returns the progress with all messages from the offset on marked as unacknowledged. */
export function openFrom(progress: PartitionProgress, offset: number): PartitionProgress {
  const runs = doneRuns(progress).map(({ from, to }) => ({ from, to: Math.min(to, offset) }))
  return joined(Math.min(offset, progress[0] ?? 0), runs)
}

interface DoneRun {
  readonly from: number
  /** The offset after the run. */
  readonly to: number
}

function doneRuns([start = 0, ...lengths]: PartitionProgress): DoneRun[] {
  const runs: DoneRun[] = []
  for (let at = 0, to = start; at < lengths.length; at += 2) {
    const from = to + (lengths[at] ?? 0)
    to = from + (lengths[at + 1] ?? 0)
    runs.push({ from, to })
  }
  return runs
}

function joined(start: number, runs: readonly DoneRun[]): PartitionProgress {
  const progress = [start]
  let end = start
  for (const { from, to } of runs) {
    if (to <= Math.max(from, end)) continue
    if (from <= end) progress[0] = to
    else progress.push(from - end, to - from)
    end = to
  }
  return progress
}

/** Resolves to the timestamp of the oldest unacknowledged message, or to infinity. */
export async function oldestTimestampMs(
  context: DeliveryContext,
  subscription: StoredSubscription,
  progress: Progress,
): Promise<number> {
  const { client } = context
  const timestamps = await client.withRetries(async () => {
    const { topic, topicId, leaders } = await routesOf(context, subscription)
    const peeks = progress.map(([offset = 0], partition) =>
      firstTimestampMs(client, leaders.get(partition) ?? -1, { topic, topicId, partition, offset }),
    )
    return Promise.all(peeks)
  })
  return timestamps.reduce((oldest, each) => Math.min(oldest, each), Number.POSITIVE_INFINITY)
}

/** Resolves to the timestamp of the first committed record from an offset on, or to infinity. */
async function firstTimestampMs(
  client: KafkaClient,
  leader: number,
  from: FetchPosition,
): Promise<number> {
  for (let { offset } = from; ;) {
    const [fetched] = await fetchFrom(client, leader, [{ ...from, offset }], PEEK)
    if (fetched === undefined) continue
    if ('error' in fetched) throw fetched.error
    if (fetched.kind === 'beyondEnd') return Number.POSITIVE_INFINITY
    if (fetched.kind !== 'records') {
      offset = fetched.startOffset
      continue
    }
    const { records, nextOffset } = recordsFrom(from.topic, fetched.data, offset, () => undefined)
    if (records[0] !== undefined) return records[0].timestampMs
    if (nextOffset >= fetched.data.lastStableOffset) return Number.POSITIVE_INFINITY
    // An empty fetch means that the records are still being loaded from tiered storage.
    if (nextOffset === offset) throw new BrokerError(ErrorCode.OFFSET_NOT_AVAILABLE)
    offset = nextOffset
  }
}
