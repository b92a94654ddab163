// These functions find where a receiver starts and where a partition ends. The offset of a record
// is both the offset and the sequence number of its event.
import { fetchedBatches, recordsOfBatch } from '../../client/fetched-batches.ts'
import { leaseRoutes, sendToLeader } from '../../client/lease-requests.ts'
import { type IsolationLevel, listOffsets, OffsetTime } from '../../client/offsets.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import { AmqpError, notServed } from './amqp/amqp-error.ts'
import { asTyped, itemsOf, long, textOf, timestamp, type Value } from './amqp/values.ts'
import type { Caller } from './gateway.ts'
import type { HubPartition } from './hubs.ts'

const SELECTOR =
  /^amqp\.annotation\.x-opt-(offset|sequence-number|enqueued-time) ?(>=?) ?'?(@latest|-?\d{1,19})'?$/
/** The search for the last event gives up after this many fetches of aborted records. */
const MAX_FETCHES = 64
const FETCH_BYTES = 256 * 1024
/** An event counts as punctual if it is stored within this time after its timestamp. */
const PUNCTUAL_MS = 1_000

export interface Start {
  readonly offset: number
  /** The starting time, if it is still to come and no event has reached it. */
  readonly awaitedMs?: number
  /** Reports whether an event is left out. It must be called for each event, in order. */
  readonly skips?: (event: LastEvent) => boolean
}

interface StartByTimestamps extends Omit<Start, 'skips'> {
  /** The highest timestamp before the starting time, if an event has one. */
  readonly highestMs?: number
  /** The events at `offset` are skipped as long as they have exactly this timestamp. */
  readonly skippedMs?: number
}

export interface LastEvent {
  readonly offset: number
  readonly timestampMs: number
}

/**
 * Resolves to the first offset whose timestamp is at least `time`, which may be an `OffsetTime`.
 */
export async function offsetAt(
  { gateway }: Caller,
  { topic, partition }: HubPartition,
  time: number,
  isolation?: IsolationLevel,
): Promise<number> {
  const [found] = await listOffsets(gateway.client, [{ topic, partition, time }], isolation)
  return found?.offset ?? -1
}

/** Resolves to where a link's filter starts. Without a filter, that is the first event. */
export async function startOf(
  caller: Caller,
  place: HubPartition,
  filters: Value | undefined,
): Promise<Start> {
  const [field, operator, value] = selectorIn(filters)
  const end = await offsetAt(caller, place, OffsetTime.latest)
  if (value === '@latest') return { offset: end }
  const first = Math.min(Number(value) + (operator === '>' ? 1 : 0), Number.MAX_SAFE_INTEGER)
  if (first <= 0) return { offset: await offsetAt(caller, place, OffsetTime.earliest) }
  if (field === 'enqueued-time') return startAtTime(caller, place, first, operator === '>')
  if (first <= end) return { offset: first }
  throw beyondEnd(Number(value), end)
}

/**
 * Finds the first event that was stored at `timeMs` or later. The leader knows that of the events
 * that it has stored itself. For others, only the producers' timestamps can tell.
 *
 * An event is stored a little later than its enqueued time says. A receiver that resumes after
 * exactly that time has seen the event and the punctual ones before it, so they are skipped.
 */
export async function startAtTime(
  caller: Caller,
  place: HubPartition,
  timeMs: number,
  mayResume = false,
): Promise<Start> {
  const { highestMs, skippedMs, ...start } = await startByTimestamps(caller, place, timeMs)
  let isSkipping = true
  const skips = ({ offset, timestampMs }: LastEvent) => {
    if (offset < start.offset) return timestampMs >= timeMs - PUNCTUAL_MS
    isSkipping &&= timestampMs === skippedMs
    return isSkipping
  }
  const stored = await storedSince(caller, place, timeMs)
  if (stored < 0 || stored > start.offset) return { ...start, skips }
  const offset = Math.max(stored, await offsetAt(caller, place, OffsetTime.earliest))
  return mayResume && highestMs === timeMs - 1 ? { offset, skips } : { offset }
}

/** Resolves to the first offset that the leader knows it has stored since `timeMs`, or to -1. */
function storedSince(
  { gateway: { client } }: Caller,
  { topic, partition }: HubPartition,
  timeMs: number,
) {
  return client.withRetries(async () => {
    const routes = await leaseRoutes(client, topic)
    const request = { storedSince: { topic, partition, timeMs } }
    const leader = routes.leaders.get(partition) ?? -1
    return (await sendToLeader(client, routes, leader, request)).storedSince?.offset ?? -1
  })
}

/**
 * Starts right behind the event with the highest timestamp before the time, so that the delayed
 * events that follow it are delivered.
 */
async function startByTimestamps(
  caller: Caller,
  place: HubPartition,
  timeMs: number,
): Promise<StartByTimestamps> {
  const end = await offsetAt(caller, place, OffsetTime.latest)
  const found = await offsetAt(caller, place, timeMs)
  if (timeMs > caller.gateway.context.env.clock.now()) {
    return found < 0 ? { offset: end, awaitedMs: timeMs } : { offset: found }
  }
  const limit = found < 0 ? end : found
  const earliest = await offsetAt(caller, place, OffsetTime.earliest)
  const last = await lastEventIn(caller, place, earliest, limit)
  let start: StartByTimestamps = { offset: limit }
  if (last === undefined) return start
  // A binary search finds the highest timestamp. One step suffices if the last event has it.
  let [low, high] = [Math.max(-1, last.timestampMs), timeMs]
  for (let middle = low + 1; middle > low && middle < high; middle = Math.floor((low + high) / 2)) {
    const offset = await offsetAt(caller, place, middle)
    if (offset < 0 || offset >= limit) high = middle
    else [low, start] = [middle, { offset, skippedMs: middle }]
  }
  return { ...start, highestMs: low }
}

export function beyondEnd(offset: number, endOffset: number): AmqpError {
  const reason = `The supplied offset '${offset}' is invalid. The last offset in the system is '${endOffset - 1}'.`
  return new AmqpError('com.microsoft:argument-error', reason)
}

function selectorIn(filters: Value | undefined): readonly (string | undefined)[] {
  const [, filter, ...others] = itemsOf(filters)
  if (filter === undefined) return ['offset', '>', '-1']
  if (others.length > 0) throw notServed('A link with several filters')
  const found = asTyped(filter)
  const match = SELECTOR.exec(textOf(found?.type === 'described' ? found.value : filter) ?? '')
  if (match !== null) return match.slice(1)
  const reason = `A filter has the form amqp.annotation.NAME > 'NUMBER', for x-opt-offset, x-opt-sequence-number or x-opt-enqueued-time.`
  throw new AmqpError('com.microsoft:argument-error', reason)
}

/**
 * Resolves to the last event in a range of offsets. Programs read until they have seen it, so it
 * must not be the marker of a transaction, or a record that was aborted.
 */
export async function lastEventIn(
  caller: Caller,
  place: HubPartition,
  startOffset: number,
  endOffset: number,
): Promise<LastEvent | undefined> {
  const { client, hubs } = caller.gateway
  const budget = new TimeBudget(client.world.clock)
  let [from, upTo] = [endOffset - 1, endOffset]
  let offset = from
  let last: LastEvent | undefined
  for (let fetches = 0; fetches < MAX_FETCHES; fetches++) {
    if (offset >= upTo) {
      upTo = from
      from = offset = Math.max(startOffset, from - 2 * (endOffset - from))
      if (last !== undefined) return last
    }
    if (upTo <= startOffset) return undefined
    const fetch = () => hubs.fetch(place, offset, FETCH_BYTES)
    const fetched = await client.withRetries(() => caller.fetches.run(fetch))
    if (fetched.kind !== 'records') return last
    for (const batch of fetchedBatches(fetched.data)) {
      // An unreadable batch is ignored here, because the receivers report it.
      const records = recordsOfBatch(place.topic, batch, offset, () => undefined)
      let step = records.next()
      for (; !step.done; step = records.next()) {
        const { offset, timestampMs } = step.value
        if (offset < endOffset) last = { offset, timestampMs }
        if (budget.isOver()) await budget.pause()
      }
      offset = step.value
    }
  }
  return last ?? { offset: upTo - 1, timestampMs: 0 }
}

export function lastEnqueuedFields({ offset, timestampMs }: LastEvent): Record<string, Value> {
  return {
    last_enqueued_sequence_number: long(offset),
    last_enqueued_offset: String(offset),
    last_enqueued_time_utc: timestamp(timestampMs),
  }
}
