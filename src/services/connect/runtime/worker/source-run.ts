import type { RecordToSend } from '../../../../client/producer.ts'
import { endOfTurn } from '../../../../env/pause.ts'
import { DataError, RetriableError } from '../../errors.ts'
import type { SourceBatch, SourceOffset, SourceTask, StartSource } from '../../plugins/task.ts'
import { groupFinder } from '../../validation/topic-groups.ts'
import type { OffsetTopicEntry } from '../entries.ts'
import type { Commit, Send } from '../writer.ts'
import { runAndClose } from './closing.ts'
import type { Stage } from './conversion.ts'
import { createEmptyTopics } from './empty-topics.ts'
import { OutputTopics } from './output-topics.ts'
import type { RunContext } from './run.ts'
import { SnapshotMarks } from './snapshot-marks.ts'
import { type EncodedBatch, SourceQueue } from './source-queue.ts'
import { sourceTopicsOf } from './source-topics.ts'
import { TableTopics } from './table-topics.ts'
import { tolerate } from './tolerance.ts'

/** The least time between commits. The first records after a quiet time are committed at once. */
const INTERVAL_MS = 100
const PRODUCE: Stage = { name: 'KAFKA_PRODUCE', className: 'Producer' }

/** Stores the records of a source with their offsets, until it is stopped or has no more. */
export async function runSource(run: RunContext, start: StartSource): Promise<void> {
  const stored = run.writer.entries.all('offset')
  const offsets = stored.map(({ id, value }) => ({ partition: id, offset: value }))
  const queue = new SourceQueue(run.context.clock)
  const history = run.writer.entries.all('history')
  const source = await start(run.context, offsets, history, sourceTopicsOf(run, queue))
  run.reporter.start()
  await runAndClose(run, source, () => new SourceRun(run, source, queue).untilEnd())
}

/** Thrown to abort a transaction whose last records have no source offset yet. */
class NoOffset extends RetriableError {}

class SourceRun {
  readonly #run: RunContext
  readonly #source: SourceTask
  readonly #queue: SourceQueue
  readonly #topics: OutputTopics
  readonly #tableTopics: TableTopics
  readonly #marks: SnapshotMarks
  /** A failure of the source or of a record. The batches before it are committed first. */
  #failure: unknown
  #dueMs = 0

  constructor(run: RunContext, source: SourceTask, queue: SourceQueue) {
    const groupOf = groupFinder(run.task.plan.topicGroups)
    this.#run = run
    this.#source = source
    this.#marks = new SnapshotMarks(run.client)
    this.#tableTopics = new TableTopics(run, source)
    this.#queue = queue
    this.#topics = new OutputTopics(run, async (topic) => {
      const { partitions = -1, replicationFactor = -1, configs = {} } = groupOf(topic) ?? {}
      return {
        partitionCount: partitions,
        replicationFactor,
        configs: new Map(Object.entries(configs)),
      }
    })
  }

  async untilEnd(): Promise<void> {
    const { stopping } = this.#run
    if (stopping.aborted) return
    stopping.addEventListener('abort', () => this.#queue.end())
    await this.#tableTopics.watch()
    void this.#poll()
    void createEmptyTopics(this.#run, this.#source, this.#topics, () => this.#queue.isEnded)
    try {
      while (await this.#queue.peek()) await this.#commitNext()
    } catch (error) {
      if (!(error instanceof NoOffset && stopping.aborted)) throw error
    } finally {
      this.#queue.end()
      this.#tableTopics.end()
    }
    if (this.#failure !== undefined) throw this.#failure
  }

  async #poll(): Promise<void> {
    const queue = this.#queue
    try {
      while (!queue.isEnded) {
        const batch = await this.#source.poll()
        if (batch === undefined) break
        await queue.add(await this.#encode(batch))
        // Yielding lets the producer send, even if the source always has the next batch ready.
        await endOfTurn(this.#run.context.clock)
      }
    } catch (error) {
      if (!queue.isEnded) this.#failure = error
    }
    queue.end()
  }

  async #encode({ records: given, isSnapshot, ...stored }: SourceBatch): Promise<EncodedBatch> {
    const { conversion, reporter } = this.#run
    const records: RecordToSend[] = []
    let bytes = 0
    for (const each of given) {
      let record: RecordToSend | undefined
      try {
        const result = conversion.encode(each)
        record = result instanceof Promise ? await result : result
        if (
          each.standInKey &&
          record?.key === null &&
          (await this.#topics.compacts(record.topic))
        ) {
          record = await conversion.encode({ ...each, key: each.standInKey })
        }
        if (record === undefined) continue
        conversion.stage = PRODUCE
        if (!this.#topics.takes(record)) await this.#topics.admit(record)
      } catch (error) {
        if (!(error instanceof DataError)) throw error
        tolerate(this.#run, { topic: each.topic }, conversion.stage, error, each)
        continue
      }
      if (isSnapshot && !this.#marks.has(record.topic)) await this.#marks.begin(record.topic)
      const marked = isSnapshot ? this.#marks.mark(record) : record
      records.push(marked === record || this.#topics.takes(marked) ? marked : record)
      bytes += (record.key?.length ?? 0) + (record.value?.length ?? 0)
    }
    reporter.counts.read += given.length
    return { records, bytes, ...stored }
  }

  async #commitNext(): Promise<void> {
    const { writer, reporter, context } = this.#run
    const sent: Sent = { records: 0, bytes: 0, offsets: new Map() }
    await writer.transact((send) => this.#fill(send, sent))
    this.#queue.noteCommit()
    this.#dueMs = context.clock.monotonicMs() + INTERVAL_MS
    reporter.counts.written += sent.records
    reporter.counts.bytes += sent.bytes
    reporter.changed()
    for (const offset of sent.offsets.values()) await this.#source.committed(offset)
  }

  /** Sends batches until the commit is due, and the last of them has an offset. */
  async #fill(send: Send, sent: Sent): Promise<Commit> {
    const { context, used } = this.#run
    const topics = new Set<string>()
    const history: OffsetTopicEntry[] = []
    for (let batch = await this.#queue.peek(); ;) {
      if (batch === undefined) {
        throw this.#failure ?? new NoOffset('The source has ended where it cannot resume')
      }
      const { records, bytes, offset } = batch
      this.#queue.take()
      await send(records)
      for (const { topic } of records) topics.add(topic)
      sent.records += records.length
      sent.bytes += bytes
      if (offset === undefined) {
        batch = await this.#queue.peek()
        continue
      }
      for (const entry of batch.history ?? []) history.push({ kind: 'history', ...entry })
      sent.offsets.set(JSON.stringify(offset.partition), offset)
      const leftMs = this.#dueMs - context.clock.monotonicMs()
      batch = leftMs > 0 ? await this.#queue.peek(leftMs) : undefined
      // Commit before a batch without an offset, whose abort would take these records with it.
      if (batch?.offset === undefined) break
    }
    const offsets = [...sent.offsets.values()].map(
      ({ partition, offset }): OffsetTopicEntry => ({
        kind: 'offset',
        id: partition,
        value: offset,
      }),
    )
    const partitions = await this.#tableTopics.entriesFor(topics)
    return { entries: [...used.entriesFor(topics), ...partitions, ...history, ...offsets] }
  }
}

interface Sent {
  records: number
  bytes: number
  /** The last offset that was sent for each of the source's partitions. */
  readonly offsets: Map<string, SourceOffset>
}
