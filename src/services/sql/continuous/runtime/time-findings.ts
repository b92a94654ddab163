// Finds what disorderly time does to a running query: losses, and standstills.
import { partitionKey, type TopicPartition } from '../../../../client/topic-partition.ts'
import type { Clock } from '../../../../env/env.ts'
import type { Finding } from '../../../notices/notice.ts'
import { timestampText } from '../../topics/scalar-texts.ts'
import type { Stream } from '../input/stream.ts'
import type { StreamPartition } from '../input/stream-partition.ts'
import { latestOf, NO_PROGRESS, slowest } from '../windows/watermarks.ts'
import type { Dataflow } from './dataflow.ts'

/** After this time without records, the status names a partition that holds windows open. */
const HOLDING_MS = 5_000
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
      ...stream.partitions.flatMap((each) => waitOf(each, flow, clock.monotonicMs())).slice(0, 1),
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
  const table = flow.tables.find((each) => each.table.topic === wait?.table)?.table
  if (wait === undefined || table === undefined) return []
  const usualMs = table.idleMs + (table.watermark?.delayMs ?? 0)
  if (nowMs - wait.sinceMs < usualMs + STANDSTILL_MS) return []
  const subject = partitionKey(feed)
  const time = Number.isNaN(wait.time) ? '' : ` ${timestampText(BigInt(wait.time), 3, 'Z')}`
  const text = `${subject} stands still at offset ${wait.offset}: the table in ${table.topic} is not idle, and its watermark has not reached the record's time${time}`
  const choice = `A lower 'scan.watermark.idle-timeout' of the table goes on sooner, with the versions that it has then.`
  return [standstill(subject, text, choice)]
}

function standstill(subject: string, text: string, choice: string): Finding {
  const until = 'the query goes on'
  return { kind: 'missing-rows', subject, text, choices: [choice], until, isRechecked: true }
}
