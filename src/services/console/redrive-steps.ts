// Counts dead letters and sends them back, a step at a time, for the console and `ottla redrive`.
import { ErrorCode } from '#protocol'
import { BrokerError } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { bordersOf } from '../../client/partition-sizes.ts'
import { Partitioner } from '../../client/partitioner.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import { type Position, partitionKey } from '../../client/topic-partition.ts'
import { HttpError } from '../../http/http-error.ts'
import { recordBytes } from '../../records/build.ts'
import type { OffsetRange } from '../analysis/strata.ts'
import { findTopic } from '../state/topics.ts'
import { hasCopy, originOf, ownHeadersOf, subscriptionOf } from './dead-letters.ts'
import { recordsAt, scan } from './record-scan.ts'
import type { LetterCounts, SentLetters } from './redrive-data.ts'
import { type LetterTopic, RedriveMarks } from './redrive-marks.ts'
import { explained, inTransaction, type PlacedRecord } from './redrive-transaction.ts'

/** The records among which a redrive looks for dead letters. */
export interface LetterChoice {
  readonly topic: LetterTopic
  readonly ranges: readonly OffsetRange[]
  readonly select?: (records: readonly ReceivedRecord[]) => Promise<readonly ReceivedRecord[]>
}

/** Checks of the caller. Each may throw, and the step then sends nothing. */
export interface RedriveGuards {
  /** Is asked about each original topic, which any producer of a letter can forge. */
  writesTo(topic: string): void
  /** Is asked before the records of letters without a copy are read from their topic. */
  readsFrom?(topic: string): void
  /** Is told what the step has read, and what it is about to write. */
  moves?(read: readonly ReceivedRecord[], written: readonly PlacedRecord[]): void
}

interface Rest {
  /** The ranges with which the next step goes on. */
  readonly rest: readonly OffsetRange[]
}

interface Letter {
  readonly record: ReceivedRecord
  readonly origin: Position
}

/** The record to send for a letter, or why there is none. */
type Prepared = PlacedRecord | string

const STEP_MS = 1_000
const STEP_BYTES = 4 * 1024 * 1024
const COUNTED_LETTERS = 10_000
const SENT_LETTERS = 500

/** Rejects with `BrokerError` if there is no such topic. */
export async function letterTopic(client: KafkaClient, name: string): Promise<LetterTopic> {
  const found = await client.withRetries(() => findTopic(client, name))
  if (found !== undefined) return { name, topicId: found.topicId }
  throw new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `there is no topic ${name}`)
}

/** Counts the next dead letters that wait for a redrive, by their original topic. */
export async function countLetters(
  client: KafkaClient,
  choice: LetterChoice,
): Promise<LetterCounts & Rest> {
  const marks = await RedriveMarks.read(client, choice.topic, false).catch((error: unknown) => {
    throw explained(error, choice.topic.name)
  })
  const { letters, sentBefore, rest } = await nextLetters(client, choice, marks, COUNTED_LETTERS)
  const byTopic = Map.groupBy(letters, ({ origin }) => origin.topic)
  return {
    topics: [...byTopic].map(([name, own]) => ({ name, letters: own.length })),
    subscriptions: [...new Set(letters.flatMap(({ record }) => subscriptionOf(record) ?? []))],
    sentBefore,
    rest,
  }
}

/**
 * Sends the next dead letters that wait to their original partitions, and marks them in the same
 * transaction. A letter that fails stays unmarked, so a later redrive tries it again.
 */
export function sendLetters(
  client: KafkaClient,
  choice: LetterChoice,
  guards: RedriveGuards,
): Promise<SentLetters & Rest> {
  const { topic } = choice
  return inTransaction(client, topic.name, async (send) => {
    const marks = await RedriveMarks.read(client, topic, true)
    const { letters, sentBefore, rest } = await nextLetters(client, choice, marks, SENT_LETTERS)
    const startOf = await logStarts(client, choice)
    if ((await letterTopic(client, topic.name)).topicId !== topic.topicId) {
      throw new HttpError(409, `the topic ${topic.name} was deleted and created again meanwhile`)
    }
    const prepared = await prepareAll(client, letters, guards)
    const ready = prepared.filter((each) => typeof each !== 'string')
    const errors = (await send(ready)).values()
    const outcomes = letters.map(({ record: { partition, offset } }, index) => {
      const each = prepared[index]
      const reason = typeof each === 'string' ? each : errors.next().value?.message
      return { partition, offset, reason }
    })
    const sent = outcomes.filter(({ reason }) => reason === undefined)
    const unmarked = (await send(marks.recordsFor(sent, startOf))).find(Boolean)
    if (unmarked !== undefined) throw unmarked
    const failed = outcomes.flatMap(({ reason, ...place }) =>
      reason === undefined ? [] : [{ ...place, reason }],
    )
    return { sent: sent.length, sentBefore, failed, rest }
  })
}

async function nextLetters(
  client: KafkaClient,
  { topic, ranges, select }: LetterChoice,
  marks: RedriveMarks,
  maxCount: number,
) {
  const { clock } = client.world
  const rests = new Map(ranges.map((range) => [range.partition, range]))
  const endMs = clock.monotonicMs() + STEP_MS
  const letters: Letter[] = []
  let bytes = 0
  let sentBefore = 0
  for await (const { records, rest } of scan(client, topic.name, ranges)) {
    let beyond: number | undefined
    for (const record of (await select?.(records)) ?? records) {
      const origin = originOf(record)
      if (origin === undefined) continue
      if (marks.has(record)) {
        sentBefore++
        continue
      }
      bytes += recordBytes(record, 0, 0)
      if (letters.length >= maxCount || (bytes > STEP_BYTES && letters.length > 0)) {
        beyond = record.offset
        break
      }
      letters.push({ record, origin })
    }
    rests.set(rest.partition, { ...rest, start: beyond ?? rest.start })
    if (beyond !== undefined || clock.monotonicMs() > endMs) break
  }
  return { letters, sentBefore, rest: [...rests.values()] }
}

/** Resolves to a function that returns the first offset of a chosen partition, and else 0. */
async function logStarts(client: KafkaClient, { topic: { name: topic }, ranges }: LetterChoice) {
  const partitions = ranges.map(({ partition }) => ({ topic, partition }))
  const borders = await bordersOf(client, partitions)
  return (partition: number) => borders.get(partitionKey({ topic, partition }))?.startOffset ?? 0
}

/** Returns what to send for each letter. */
async function prepareAll(
  client: KafkaClient,
  letters: readonly Letter[],
  guards: RedriveGuards,
): Promise<readonly Prepared[]> {
  const partitionCounts = new Map<string, number>()
  for (const topic of new Set(letters.map(({ origin }) => origin.topic))) {
    guards.writesTo(topic)
    const found = await client.withRetries(() => findTopic(client, topic))
    partitionCounts.set(topic, found?.leaders.length ?? 0)
  }
  const isThere = ({ origin }: Letter) =>
    origin.partition < (partitionCounts.get(origin.topic) ?? 0)
  const bare = letters.filter((letter) => !hasCopy(letter.record) && isThere(letter))
  const origins = bare.map(({ origin }) => origin)
  for (const topic of new Set(origins.map((origin) => origin.topic))) guards.readsFrom?.(topic)
  const read = await recordsAt(client, origins)
  const originals = new Map(bare.map((letter, index) => [letter, read[index]]))
  const partitioner = new Partitioner(client.world.random)
  const prepared = letters.map((letter): Prepared => {
    const { record, origin } = letter
    const { topic } = origin
    const count = partitionCounts.get(topic) ?? 0
    if (count === 0) return `there is no topic ${topic}`
    const original = originals.get(letter)
    const source = hasCopy(record)
      ? { ...record, headers: ownHeadersOf(record) }
      : original?.offset === origin.offset && original
    if (source === false) return `it has no copy of the record, and ${topic} has it no more`
    const { key, value, headers } = source
    const partition = isThere(letter) ? origin.partition : partitioner.partitionFor(key, 0, count)
    return { topic, partition, key, value, headers }
  })
  guards.moves?.(
    [...letters.map(({ record }) => record), ...read.flatMap((each) => each ?? [])],
    prepared.filter((each) => typeof each !== 'string'),
  )
  return prepared
}
