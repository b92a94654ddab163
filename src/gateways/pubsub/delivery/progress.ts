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

// Positions in the topic of a subscription, for Seek and snapshots.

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

/** By partition. */
export async function offsetsAt(
  { client }: DeliveryContext,
  topic: string,
  count: number,
  start: Start,
): Promise<number[]> {
  const partitions = Array.from({ length: count }, (_, partition) => ({ topic, partition }))
  return (await startingPoints(client, partitions, start)).map(({ offset }) => offset)
}

/** Returns where the messages from a time on begin. */
export function offsetsFrom(
  context: DeliveryContext,
  { topic, leaders }: TopicRoutes,
  fromMs: number,
): Promise<number[]> {
  const timeMs = Math.max(0, Math.ceil(fromMs))
  return offsetsAt(context, topic, leaders.size, { timeMs })
}

/** Returns what is acknowledged or has expired. */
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

/** Returns the progress in which all before the offset is done too. */
export function doneBefore(progress: PartitionProgress, offset: number): PartitionProgress {
  const start = Math.max(offset, progress[0] ?? 0)
  return joined(start, doneRuns(progress))
}

/** Returns the progress in which nothing from the offset on is done. */
export function openFrom(progress: PartitionProgress, offset: number): PartitionProgress {
  const runs = doneRuns(progress).map(({ from, to }) => ({ from, to: Math.min(to, offset) }))
  return joined(Math.min(offset, progress[0] ?? 0), runs)
}

interface DoneRun {
  readonly from: number
  /** Exclusive. */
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

/** Returns the timestamp of the oldest message that is not done; infinity if there is none. */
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

/** Reads past aborted and removed records. Returns infinity if no message follows. */
async function firstTimestampMs(
  client: KafkaClient,
  leader: number,
  from: FetchPosition,
): Promise<number> {
  for (let { offset } = from; ; ) {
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
    // The records are on their way from the bucket.
    if (nextOffset === offset) throw new BrokerError(ErrorCode.OFFSET_NOT_AVAILABLE)
    offset = nextOffset
  }
}
