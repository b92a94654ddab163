/** Watches the topics that stand for a source's tables, whose start a new reader needs. */

import { errorText } from '../../../../base/error-text.ts'
import { groupBy } from '../../../../base/group-by.ts'
import { inChunks } from '../../../../base/in-chunks.ts'
import { describeConfigs, ResourceType } from '../../../../client/configs.ts'
import { listOffsets, OffsetTime, PARTITIONS_PER_REQUEST } from '../../../../client/offsets.ts'
import { listTopics } from '../../../../client/topics.ts'
import type { Timer } from '../../../../env/env.ts'
import { type Notice, noticeOf, ottla } from '../../../notices/notice.ts'
import { cleanupIn, expires } from '../../../tables/cleanup.ts'
import { timestampText } from '../../data/times.ts'
import type { SourceTask } from '../../plugins/task.ts'
import { EVENT_ROUTER } from '../../transforms/definitions.ts'
import type { RunContext } from './run.ts'
import { type RouteOf, routeFinder } from './topic-routes.ts'

/** The topics are looked at again after this many times as long as that took, within bounds. */
const [PAUSE_FACTOR, MIN_PAUSE_MS, MAX_PAUSE_MS] = [200, 2_000, 60_000]
const [MAX_NAMES, MAX_STEPS] = [3, 20]
const YEAR_10000_MS = 253_402_300_800_000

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
    // The events of an outbox do not add up to a table.
    const isOutbox = this.#run.task.plan.transforms.some((one) => one.className === EVENT_ROUTER)
    if (this.#source.isTableTopic === undefined || isOutbox) return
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

  async #look(): Promise<void> {
    const { client, writer, reporter, context } = this.#run
    const used = new Set(writer.entries.all('topic').map(({ id }) => id['topic']))
    const all = used.size === 0 ? [] : await listTopics(client)
    const topics = all.filter(({ name }) => used.has(name) && this.#source.isTableTopic?.(name))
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
    reporter.warnOfTopics(noticesOf(expiring, this.#remedyOf(expiring)))
  }

  /** Compaction would fail the task for a topic whose records may lack keys. */
  #remedyOf(expiring: readonly Expiring[]): string[] {
    const byTopic = groupBy(
      this.#source.tables?.() ?? [],
      ({ topic }) => this.#routeOf(topic).topic,
    )
    const steps = expiring
      .slice(0, MAX_STEPS)
      .map(({ name }) =>
        byTopic.get(name)?.every(({ hasKey }) => hasKey)
          ? ottla('topic', 'alter', name, '-c', 'cleanup.policy=compact')
          : ottla('topic', 'alter', name, '-c', 'retention.ms=-1', '-c', 'retention.bytes=-1'),
      )
    const snapshot = ottla('connector', 'snapshot', this.#run.context.name)
    return expiring.some(({ isCut }) => isCut) ? [...steps, snapshot] : steps
  }
}

/** A retention such as the largest long stands for no limit, and has no date. */
function isNear({ dueMs }: Expiring): boolean {
  return dueMs < YEAR_10000_MS
}

/** This is advice, since running readers have all rows. A new one that lacks some says so itself. */
function noticesOf(all: readonly Expiring[], remedy: string[]): Notice[] {
  const cut = all.filter(({ isCut }) => isCut)
  const later = all.filter(({ isCut }) => !isCut)
  const [first] = [...cut, ...later]
  if (first === undefined) return []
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
    `Retention ${facts.join(', and ')}. A new reader then gets only a part of the table. For each ` +
    `topic, run a command like: ottla topic alter ${first.name} -c cleanup.policy=compact (for a ` +
    `table without a key: -c retention.ms=-1 -c retention.bytes=-1).` +
    (cut.length > 0 ? ' Then take a new snapshot.' : '')
  const until = 'the topics keep their records'
  return [noticeOf('advice', { subject: namesOf(all), text, remedy, until, isRechecked: true })]
}

function namesOf(topics: readonly Expiring[]): string {
  const names = topics.slice(0, MAX_NAMES).map(({ name }) => name)
  const more = topics.length - names.length
  return names.join(', ') + (more > 0 ? ` and ${more} more topics` : '')
}
