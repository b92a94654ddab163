import { pushAll } from '../../base/push-all.ts'
import type { RecordToPublish } from '../../client/publisher.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import type { Position } from '../../client/topic-partition.ts'
import { describeTopics } from '../../client/topics.ts'
import { HttpError } from '../../http/http-error.ts'
import { offsetsIn } from '../analysis/strata.ts'
import { refusalFor } from '../refusals.ts'
import { hasCopy, originOf, ownHeadersOf, subscriptionOf } from './dead-letters.ts'
import { committedRanges, cursorAt } from './ranges.ts'
import { recordsAt, scan } from './record-scan.ts'
import { selectionOf } from './record-search.ts'
import type { RedrivePlan, RedriveResult, RedriveStep } from './redrive-data.ts'
import {
  type ActionRequest,
  authorize,
  type ConsoleRequest,
  chargeReading,
  strictDecodingFor,
} from './request.ts'
import { requireShownTopic } from './same-topic.ts'
import { authorizeWriting, chargeWriting, publish, sizeOf } from './sending.ts'

interface Letter {
  readonly record: ReceivedRecord
  readonly origin: Position
}

/** The record to send for a letter, or why there is none. */
type Prepared = RecordToPublish | string

/** These limit one request. The page asks again from `position`, and shows its progress. */
const STEP_MS = 1_000
const STEP_BYTES = 4 * 1024 * 1024
const PLANNED_LETTERS = 10_000
const SENT_LETTERS = 100

/**
 * Counts the next dead letters that the query chooses, as for an export, by their original topic.
 */
export async function planRedrive(request: ConsoleRequest): Promise<RedrivePlan> {
  const { letters, step } = await nextLetters(request, PLANNED_LETTERS)
  const byTopic = Map.groupBy(letters, ({ origin }) => origin.topic)
  return {
    ...step,
    topics: [...byTopic].map(([name, own]) => ({ name, letters: own.length })),
    subscriptions: [...new Set(letters.flatMap(({ record }) => subscriptionOf(record) ?? []))],
  }
}

/**
 * Sends the records of the next dead letters to their original partitions. Only the topics that the
 * body confirms in `topics` are allowed, since any producer can forge a letter's origin. A request
 * that is refused has sent nothing.
 */
export async function redrive(request: ActionRequest): Promise<RedriveResult> {
  const confirmed = new Set(request.body.list('topics').map((each) => each.text('name')))
  // All topics are checked at once, so that no refusal comes after a part has been sent.
  for (const topic of confirmed) authorizeWriting(request, topic)
  const { letters, step } = await nextLetters(request, SENT_LETTERS)
  await requireShownTopic(request)
  const byTopic = [...Map.groupBy(letters, ({ origin }) => origin.topic)]
  request.note({ topics: byTopic.map(([topic]) => topic) })
  const prepared = new Map<Letter, Prepared>()
  for (const [topic, own] of byTopic) {
    if (!confirmed.has(topic)) throw new HttpError(409, `the topic ${topic} was not confirmed`)
    const records = await prepare(request, topic, own)
    for (const [index, letter] of own.entries()) prepared.set(letter, records[index] ?? '')
  }
  chargeWriting(
    request,
    [...prepared.values()].filter((each) => typeof each !== 'string'),
  )
  const failed: RedriveResult['failed'][number][] = []
  for (const [topic, own] of byTopic) {
    const reasons = await send(
      request,
      topic,
      own.map((letter) => prepared.get(letter) ?? ''),
    )
    for (const [index, { record }] of own.entries()) {
      const reason = reasons[index]
      if (reason !== undefined)
        failed.push({ partition: record.partition, offset: record.offset, reason })
    }
  }
  const sent = letters.length - failed.length
  request.note({ sent, failed: failed.length, position: step.position })
  return { ...step, sent, failed }
}

async function nextLetters(request: ConsoleRequest, maxCount: number) {
  const { client, user, name, query } = request
  authorize(user, 'READ', 'TOPIC', name)
  const { clock } = client.world
  const select = selectionOf(query, strictDecodingFor(request, name), clock)
  const ranges = await committedRanges(client, name, query)
  const rests = new Map(ranges.map((range) => [range.partition, range]))
  const endMs = clock.monotonicMs() + STEP_MS
  const letters: Letter[] = []
  let bytes = 0
  for await (const { records, rest } of scan(client, name, ranges)) {
    const found = (await select(records)).flatMap((record) => {
      const origin = originOf(record)
      return origin === undefined ? [] : [{ record, origin }]
    })
    const [beyond] = found.splice(maxCount - letters.length)
    pushAll(letters, found)
    bytes += sizeOf(found.map(({ record }) => record))
    rests.set(rest.partition, { ...rest, start: beyond?.record.offset ?? rest.start })
    if (letters.length >= maxCount || bytes > STEP_BYTES || clock.monotonicMs() > endMs) break
  }
  const rest = [...rests.values()]
  const step: RedriveStep = {
    position: cursorAt(rest, 'start'),
    end: cursorAt(rest, 'end'),
    left: offsetsIn(rest),
  }
  return { letters, step }
}

/** Returns what to send for each of the letters of one topic. */
async function prepare(
  request: ConsoleRequest,
  topic: string,
  letters: readonly Letter[],
): Promise<readonly Prepared[]> {
  const partitionCount = await partitionCountOf(request, topic)
  if (partitionCount === 0) return letters.map(() => `there is no topic ${topic}`)
  const isThere = ({ origin }: Letter) => origin.partition < partitionCount
  const bare = letters.filter((letter) => !hasCopy(letter.record) && isThere(letter))
  if (bare.length > 0) authorize(request.user, 'READ', 'TOPIC', topic)
  const read = await recordsAt(
    request.client,
    bare.map(({ origin }) => origin),
  )
  const originals = new Map(bare.map((letter, index) => [letter, read[index]]))
  chargeReading(
    request,
    sizeOf([...letters.map(({ record }) => record), ...read.flatMap((each) => each ?? [])]),
  )
  return letters.map((letter) => {
    const { record, origin } = letter
    const original = originals.get(letter)
    const source = hasCopy(record) ? record : original?.offset === origin.offset && original
    if (source === false) return `it has no copy of the record, and ${topic} has it no more`
    const partition = isThere(letter) ? origin.partition : undefined
    return { key: source.key, value: source.value, headers: ownHeadersOf(source), partition }
  })
}

async function partitionCountOf({ client }: ConsoleRequest, topic: string): Promise<number> {
  try {
    return (await describeTopics(client, [topic]))[0]?.partitions.length ?? 0
  } catch (error) {
    if (refusalFor(error)?.status === 404) return 0
    throw error
  }
}

/** Sends the prepared records. Resolves to the reason for each that was not stored. */
async function send(
  request: ConsoleRequest,
  topic: string,
  prepared: readonly Prepared[],
): Promise<readonly (string | undefined)[]> {
  const records = prepared.filter((each) => typeof each !== 'string')
  const outcomes = await (records.length === 0
    ? Promise.resolve([])
    : publish(request, topic, records)
  ).catch((error: unknown) => {
    // The failure is reported per record, since the records for other topics may be stored by now.
    const refusal = refusalFor(error)
    if (refusal === undefined) throw error
    return records.map(() => refusal)
  })
  let next = 0
  return prepared.map((each) => {
    if (typeof each === 'string') return each
    const outcome = outcomes[next++]
    return outcome instanceof Error ? outcome.message : undefined
  })
}
