// Finds what disorderly time does to a running query: losses, and standstills.
import { partitionKey, type TopicPartition } from '../../../../client/topic-partition.ts'
import type { Clock } from '../../../../env/env.ts'
import type { Finding } from '../../../notices/notice.ts'
import { timestampText } from '../../topics/scalar-texts.ts'
import type { Stream } from '../input/stream.ts'
import type { StreamPartition } from '../input/stream-partition.ts'
import { BRIEF_WAIT_MS } from '../input/table-watermark.ts'
import { latestOf, NO_PROGRESS, slowest } from '../windows/watermarks.ts'
import type { Dataflow } from './dataflow.ts'

/** After this time without records, the status names a partition that holds windows open. */
const HOLDING_MS = 5_000
/** After this time, the status names a partition that waits for a table or a transaction. */
const WAITING_MS = 3_000
/** A standstill alerts after this time. */
const STANDSTILL_MS = 30_000
const REWIND =
  "Replace the script by one with SET 'ottla.max-future' = '5 min', or less than it has. That sets the watermark back to the present, and keeps all other state. A window that closed too early may be written again."

/** Returns the silent partition that holds windows open, and how far the others are ahead of it. */
export function holderOf({ chains }: Dataflow) {
  for (const chain of chains) {
    const { partitions = [], progress = NO_PROGRESS } = chain.windowed ?? {}
    const holder = slowest(partitions)
    if (holder === undefined || holder.feed.quietMs < HOLDING_MS || holder.feed.isHeld) continue
    const watermark = latestOf(partitions)
    if (watermark <= progress.watermark || !chain.changesAt({ watermark, turn: 0 })) continue
    const { topic, partition, quietMs } = holder.feed
    const place: TopicPartition = { topic, partition }
    return { place, isLong: Math.min(quietMs, watermark - holder.watermark) >= STANDSTILL_MS }
  }
  return undefined
}

export function timeFindings(flow: Dataflow, clock: Pick<Clock, 'monotonicMs'>): Finding[] {
  const holder = holderOf(flow)
  const silent = (subject: string) =>
    standstill(
      subject,
      `the watermark stands still, since ${subject} has no new records while others go on`,
      "SET 'table.exec.source.idle-timeout' = '30 s' goes on without it. Its records for closed windows are then late.",
    )
  return [
    ...(holder?.isLong ? [silent(partitionKey(holder.place))] : []),
    ...flow.tables.flatMap(({ table, watermark }) => (watermark?.wasBehind ? behind(table) : [])),
    ...flow.streams.flatMap((stream) => [
      ...lossesOf(stream),
      ...(!stream.isStuck && stream.partitions.some(({ hasSuspects }) => hasSuspects)
        ? [suspects(stream)]
        : []),
      ...(stream.partitions.some(({ hasFutureTimes }) => hasFutureTimes) ? [future(stream)] : []),
      ...stream.partitions.flatMap((each) => waitOf(each, flow, clock.monotonicMs())).slice(0, 1),
      ...stream.partitions.flatMap((each) => blockOf(each, clock.monotonicMs())).slice(0, 1),
    ]),
  ]
}

function behind({ topic: subject }: { readonly topic: string }): Finding {
  const text = `the table in ${subject} got a version after records of its time were joined. They may have its older versions`
  const choice =
    "If the table was taken for idle, a longer 'scan.watermark.idle-timeout' makes later records wait."
  return { kind: 'wrong-values', subject, text, choices: [choice] }
}

function suspects({ table: { topic: subject } }: Stream): Finding {
  const text = `${subject} has suspect times, which are far ahead. They count, but close no window. If they should, SET 'ottla.max-ahead' = '1 d', or more, and reset the query`
  const until = 'the query starts again while its watermark moves'
  return { kind: 'advice', subject, text, until, isRechecked: true }
}

function future({ table: { topic: subject } }: Stream): Finding {
  const text = `${subject} has times beyond 'ottla.max-future'. They count, but close no window. A restart needs the topic from the first of them on, until its window has closed`
  return {
    kind: 'advice',
    subject,
    text,
    until: 'the query starts again without them',
    isRechecked: true,
  }
}

function lossesOf({ table: { topic: subject }, isStuck, lateShare }: Stream): Finding[] {
  const loss = (text: string, choice: string): Finding[] => [
    { kind: 'missing-rows', subject, text, choices: [choice] },
  ]
  if (isStuck) {
    const text = `the watermark of ${subject} is in the future, so records of the present are late. A lower 'ottla.max-future' sets it back`
    return loss(text, REWIND)
  }
  if (!lateShare.wasLarge) return []
  return loss(
    `a tenth or more of the records of ${subject} were late for a time, and are not in the results`,
    "A longer delay in the WATERMARK keeps later records. SET 'ottla.late.topic' keeps a copy of those that are late.",
  )
}

function waitOf({ waiting, feed }: StreamPartition, flow: Dataflow, nowMs: number): Finding[] {
  const { wait } = waiting
  const keyed = flow.tables.find(({ table, watermark }) => watermark && table.topic === wait?.table)
  if (wait === undefined || keyed?.watermark === undefined) return []
  const {
    table,
    watermark: { idleMs },
  } = keyed
  const waitedMs = nowMs - wait.sinceMs
  if (waitedMs < Math.min(idleMs, BRIEF_WAIT_MS) + WAITING_MS) return []
  const subject = partitionKey(feed)
  const time = Number.isNaN(wait.time) ? '' : ` ${timestampText(BigInt(wait.time), 3, 'Z')}`
  const choice =
    idleMs === 0
      ? `If ${table.name} is seldom written, give it the option 'scan.watermark.idle-timeout' = '5 s': the join then takes the versions that it has`
      : `A lower 'scan.watermark.idle-timeout' of ${table.name} goes on sooner, with the versions that it has then`
  const text = `${subject} waits at offset ${wait.offset} until the watermark of the table in ${table.topic} has reached the record's time${time}. ${choice}`
  const finding = standstill(subject, text, `${choice}.`)
  const isLong = waitedMs >= idleMs + (table.watermark?.delayMs ?? 0) + STANDSTILL_MS
  return [isLong ? finding : { ...finding, kind: 'advice' }]
}

function blockOf({ feed }: StreamPartition, nowMs: number): Finding[] {
  if (feed.isAtEnd || nowMs - (feed.blockedSinceMs ?? nowMs) < WAITING_MS) return []
  const subject = partitionKey(feed)
  const text = `${subject} waits behind an open transaction at offset ${feed.stableOffset}, until its producer commits or aborts it`
  return [{ kind: 'advice', subject, text, until: 'the transaction ends', isRechecked: true }]
}

function standstill(subject: string, text: string, choice: string): Finding {
  const until = 'the query goes on'
  return { kind: 'missing-rows', subject, text, choices: [choice], until, isRechecked: true }
}
