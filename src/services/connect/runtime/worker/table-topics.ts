/** Watches the topics that stand for a source's tables, whose start a new reader needs. */

import { errorText } from '../../../../base/error-text.ts'
import { inChunks } from '../../../../base/in-chunks.ts'
import { describeConfigs, ResourceType } from '../../../../client/configs.ts'
import { listOffsets, OffsetTime, PARTITIONS_PER_REQUEST } from '../../../../client/offsets.ts'
import { listTopics, type TopicListing } from '../../../../client/topics.ts'
import type { Timer } from '../../../../env/env.ts'
import { accepting, NEW_TOPICS } from '../../../notices/choices.ts'
import { keepAllRecords, type Notice, noticeOf } from '../../../notices/notice.ts'
import { cleanupIn, expires } from '../../../tables/cleanup.ts'
import { KEEP_WHOLE } from '../../../tables/table-reading.ts'
import { timestampText } from '../../data/times.ts'
import type { SourceTask } from '../../plugins/task.ts'
import { EVENT_ROUTER } from '../../transforms/definitions.ts'
import type { OffsetTopicEntry } from '../entries.ts'
import type { RunContext } from './run.ts'
import { type RouteOf, routeFinder } from './topic-routes.ts'

/** The topics are looked at again after this many times as long as that took, within bounds. */
const [PAUSE_FACTOR, MIN_PAUSE_MS, MAX_PAUSE_MS] = [200, 2_000, 60_000]
const [MAX_NAMES, MAX_STEPS] = [3, 20]
const YEAR_10000_MS = 253_402_300_800_000

type Topic = Pick<TopicListing, 'name' | 'topicId' | 'partitionCount'>

interface Expiring {
  readonly name: string
  /** From then on retention may remove the oldest record. Infinity if only its size limits it. */
  readonly dueMs: number
  readonly isCut: boolean
  readonly hasSizeLimit: boolean
}

export class TableTopics {
  readonly #run: RunContext
  readonly #source: SourceTask
  readonly #routeOf: RouteOf
  #timer: Timer | undefined
  #isEnded = false

  constructor(run: RunContext, source: SourceTask) {
    this.#run = run
    this.#source = source
    this.#routeOf = routeFinder(run.task.plan)
  }

  /** Resolves after the first look, and goes on until `end`. It never rejects. */
  async watch(): Promise<void> {
    const { clock, logger } = this.#run.context
    if (this.#source.isTableTopic === undefined) return
    const startMs = clock.monotonicMs()
    await this.#look().catch((error: unknown) =>
      logger.debug({ reason: errorText(error) }, 'the retention of the topics is unknown'),
    )
    const pauseMs = Math.min(PAUSE_FACTOR * (clock.monotonicMs() - startMs), MAX_PAUSE_MS)
    if (this.#isEnded) return
    this.#timer = clock.after(Math.max(pauseMs, MIN_PAUSE_MS), () => void this.watch())
  }

  end(): void {
    this.#isEnded = true
    this.#timer?.cancel()
  }

  /** Returns the entries that note the partitions of those topics that get their first records. */
  async entriesFor(topics: ReadonlySet<string>): Promise<OffsetTopicEntry[]> {
    const { client, writer } = this.#run
    const added = [...topics].filter((topic) => !writer.entries.get('partitions', { topic }))
    if (added.length === 0 || this.#source.isTableTopic === undefined) return []
    const found = await client.withRetries(() => client.metadata(added))
    return found.topics.map(({ name, topicId, partitions }) =>
      entryOf({ name: name ?? '', topicId, partitionCount: partitions.length }),
    )
  }

  async #look(): Promise<void> {
    const { client, writer, reporter, context } = this.#run
    const used = new Set(writer.entries.all('topic').map(({ id }) => id['topic']))
    const all = used.size === 0 ? [] : await listTopics(client)
    const tables = Map.groupBy(
      this.#source.tables?.() ?? [],
      ({ topic }) => this.#routeOf(topic).topic,
    )
    // The events of an outbox do not add up to a table.
    const hasOutbox = this.#run.task.plan.transforms.some((one) => one.className === EVENT_ROUTER)
    const topics = all.filter(
      ({ name }) =>
        used.has(name) && this.#source.isTableTopic?.(name) && (!hasOutbox || tables.has(name)),
    )
    const hasKeys = ({ name }: Topic) =>
      (tables.get(name) ?? tables.get(undefined))?.some(({ hasKey }) => hasKey)
    const grown = await this.#grownAmong(topics.filter(hasKeys))
    const resources = topics.map(({ name }) => ({ type: ResourceType.topic, name }))
    const configs = await describeConfigs(client, resources)
    const cleaned = topics.map((topic, at) => ({ ...topic, ...cleanupIn(configs[at]) }))
    this.#source.noteTopics?.(new Map(cleaned.map(({ name, isCompacted }) => [name, isCompacted])))
    const limited = cleaned.filter(expires)
    const partitions = limited.flatMap(({ name, partitionCount }) =>
      Array.from({ length: partitionCount }, (_, partition) => ({ topic: name, partition })),
    )
    const [cut, oldestMs] = [new Set<string>(), new Map<string, number>()]
    for (const some of inChunks(partitions, PARTITIONS_PER_REQUEST)) {
      const at = (time: number) =>
        listOffsets(
          client,
          some.map((one) => ({ time, ...one })),
        )
      for (const { topic, offset } of await at(OffsetTime.earliest)) if (offset > 0) cut.add(topic)
      for (const { topic, timestampMs } of await at(0)) {
        if (timestampMs < 0) continue
        oldestMs.set(topic, Math.min(timestampMs, oldestMs.get(topic) ?? Infinity))
      }
    }
    const expiring = limited.map(({ name, retentionMs, retentionBytes }) => ({
      name,
      dueMs: (oldestMs.get(name) ?? context.clock.now()) + retentionMs,
      isCut: cut.has(name),
      hasSizeLimit: retentionBytes < Infinity,
    }))
    const ofGrown = grown.slice(0, MAX_STEPS).map(({ name }) => noticeOfGrown(context.name, name))
    reporter.warnOfTopics([...ofGrown, ...noticesOf(expiring)])
  }

  /** Resolves to the topics that have more partitions than noted. It notes those of new ones. */
  async #grownAmong(topics: readonly Topic[]): Promise<Topic[]> {
    const { writer } = this.#run
    const noted = ({ name }: Topic) => writer.entries.get('partitions', { topic: name })
    const entries = topics.filter((one) => noted(one)?.['topicId'] !== one.topicId).map(entryOf)
    if (entries.length > 0) await writer.commit({ entries })
    return topics.filter((one) => one.partitionCount > Number(noted(one)?.['count']))
  }
}

function entryOf({ name, topicId, partitionCount: count }: Topic): OffsetTopicEntry {
  return { kind: 'partitions', id: { topic: name }, value: { topicId, count } }
}

function noticeOfGrown(source: string, topic: string): Notice {
  return noticeOf('wrong-values', {
    subject: topic,
    text:
      `Partitions were added to ${topic}, so the events of a key are no longer in order. A new ` +
      'or lagging copy may lack rows, or have old and deleted ones. No snapshot mends that.',
    choices: [NEW_TOPICS, accepting('connector', source, topic)],
    until: 'the table goes to a new topic, or a user accepts it',
    isRechecked: true,
  })
}

/** A retention such as the largest long stands for no limit, and has no date. */
function isNear({ dueMs }: Expiring): boolean {
  return dueMs < YEAR_10000_MS
}

/** This is advice, since running readers have all rows. A new one that lacks some says so itself. */
function noticesOf(all: readonly Expiring[]): Notice[] {
  const cut = all.filter(({ isCut }) => isCut)
  const later = all.filter(({ isCut }) => !isCut)
  if (all.length === 0) return []
  const dueMs = later.filter(isNear).reduce((least, one) => Math.min(least, one.dueMs), Infinity)
  const when = [
    ...(dueMs < Infinity ? [`from ${timestampText(dueMs, 3).slice(0, 16)}Z on`] : []),
    ...(later.some(({ hasSizeLimit }) => hasSizeLimit) ? ['beyond retention.bytes'] : []),
  ]
  const facts = [
    ...(cut.length > 0 ? [`has removed the start of ${namesOf(cut)}`] : []),
    ...(later.length > 0
      ? [`will remove the snapshot in ${namesOf(later)} ${when.join(' or ')}`]
      : []),
  ]
  const text =
    `Retention ${facts.join(', and ')}. A new reader then gets only a part of the table. ${KEEP_WHOLE}.` +
    (cut.length > 0 ? ' Then take a new snapshot.' : '')
  const remedy = all.slice(0, MAX_STEPS).map(({ name }) => keepAllRecords(name))
  const until = 'the topics keep their records'
  return [noticeOf('advice', { subject: namesOf(all), text, remedy, until, isRechecked: true })]
}

function namesOf(topics: readonly Expiring[]): string {
  const names = topics.slice(0, MAX_NAMES).map(({ name }) => name)
  const more = topics.length - names.length
  return names.join(', ') + (more > 0 ? ` and ${more} more topics` : '')
}
