import { listOffsets, OffsetTime } from '../../../../client/offsets.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import { type Position, partitionKey } from '../../../../client/topic-partition.ts'
import { ProducerFencedError } from '../../../../client/transactional-producer.ts'
import type { SinkRecord } from '../../data/record.ts'
import { DataError, FencedError } from '../../errors.ts'
import type { SinkContext, SinkTask, StartSink } from '../../plugins/task.ts'
import type { OffsetTopicEntry } from '../entries.ts'
import { isolationOf } from './client-options.ts'
import { runAndClose } from './closing.ts'
import type { Stage } from './conversion.ts'
import { DeadLetters } from './dead-letters.ts'
import { NextBatch } from './next-batch.ts'
import { OriginalRecords } from './original-records.ts'
import type { RunContext } from './run.ts'
import { SinkMembership } from './sink-membership.ts'
import { SinkPositions } from './sink-positions.ts'
import { OutOfRange, type ReadResult, SinkReader } from './sink-reader.ts'
import { SinkTables } from './sink-tables.ts'
import { Subscription } from './subscription.ts'
import { tolerate } from './tolerance.ts'

const IDLE_MS = 1_000
/** After records, the next read is short, so that the sink is soon asked what it has stored. */
const SETTLE_MS = 100
const COMMIT_INTERVAL_MS = 500
/** New topics are looked for often after a change, since more tend to follow, then seldom. */
const MIN_REFRESH_MS = 200
const MAX_REFRESH_MS = 5_000

/** Hands the records of its topics to a sink, until it is stopped. */
export async function runSink(run: RunContext, start: StartSink): Promise<void> {
  const sinkRun = new SinkRun(run)
  const sink = await start(sinkRun.context)
  await runAndClose(run, sink, () => sinkRun.untilStopped(sink))
}

class SinkRun {
  readonly context: SinkContext
  readonly #run: RunContext
  readonly #subscription: Subscription
  readonly #tables: SinkTables
  readonly #membership: SinkMembership
  readonly #positions: SinkPositions
  readonly #reader: SinkReader
  readonly #deadLetters:
    | { readonly letters: DeadLetters; readonly originals: OriginalRecords }
    | undefined
  #changedMs: number
  #refreshMs = 0
  #commitMs = 0

  constructor(run: RunContext) {
    const { isTolerant, deadLetters } = run.task.plan.errors
    const { client, writer, context, reporter } = run
    this.#run = run
    this.#subscription = new Subscription(run)
    this.#tables = new SinkTables(run)
    this.#membership = new SinkMembership(run)
    this.#positions = new SinkPositions(run, this.#tables, this.#membership)
    this.#reader = new SinkReader(client, isolationOf(context.config))
    this.#deadLetters =
      isTolerant && deadLetters
        ? { letters: new DeadLetters(run, deadLetters), originals: new OriginalRecords(client) }
        : undefined
    this.#changedMs = context.clock.monotonicMs()
    this.context = {
      ...context,
      reject: (record, error) => this.#reject(record, error),
      countWritten: (records) => {
        reporter.counts.written += records
        reporter.changed()
      },
      state: {
        read: ({ topic, partition }) => writer.entries.get('state', { topic, partition }),
        write: (states) => {
          const entries = states.map(
            ([{ topic, partition }, value]): OffsetTopicEntry => ({
              kind: 'state',
              id: { topic, partition },
              value,
            }),
          )
          return writer.commit({ entries }).catch((error: unknown) => {
            throw error instanceof ProducerFencedError ? new FencedError(error.message) : error
          })
        },
      },
    }
  }

  async untilStopped(sink: SinkTask): Promise<void> {
    const { stopping, reporter } = this.#run
    stopping.addEventListener('abort', () => this.#reader.close())
    try {
      await this.#refreshPartitions(sink)
      reporter.start()
      for (let isBusy = true; !stopping.aborted;) isBusy = await this.#step(sink, isBusy)
      await this.#putNothing(sink)
      await this.#positions.commit()
    } catch (error) {
      await Promise.allSettled([this.#positions.commit()])
      throw error
    } finally {
      this.#reader.close()
      await this.#membership.leave()
    }
  }

  /** Resolves to whether there was something to read. */
  async #step(sink: SinkTask, wasBusy: boolean): Promise<boolean> {
    const { context, conversion, reporter, stopping } = this.#run
    const { clock } = context
    await this.#membership.stay()
    const waitMs = Math.min(wasBusy ? SETTLE_MS : IDLE_MS, this.#refreshMs - clock.monotonicMs())
    const read = await this.#reader.read(Math.max(1, waitMs)).catch(async (error: unknown) => {
      await this.#putNothing(sink)
      // If the topic was created again, the refresh throws an error that explains this better.
      if (error instanceof OutOfRange) await this.#refreshPartitions(sink)
      throw error
    })
    const batch = new NextBatch(sink, conversion)
    const { positions, failure } = await this.#convert(read, batch)
    this.#positions.stored(await batch.put(positions))
    if (failure !== undefined) {
      await this.#putNothing(sink)
      throw failure
    }
    const isBusy = read.positions.length > 0
    if (!isBusy || clock.monotonicMs() >= this.#commitMs) {
      await this.#positions.commit()
      this.#commitMs = clock.monotonicMs() + COMMIT_INTERVAL_MS
    }
    if (clock.monotonicMs() >= this.#refreshMs && !stopping.aborted)
      await this.#refreshPartitions(sink)
    const lag = this.#positions.lag(read.positions)
    if (isBusy || lag !== reporter.lag) reporter.changed()
    reporter.lag = lag
    return isBusy
  }

  async #putNothing(sink: SinkTask): Promise<void> {
    this.#positions.stored(await sink.put({ records: [], positions: [] }))
  }

  /** Opens new partitions, and reads the end offsets of all partitions for the lag. */
  async #refreshPartitions(sink: SinkTask): Promise<void> {
    const { client, context, reporter, stopping } = this.#run
    const partitions = await this.#subscription.partitions()
    const fresh = partitions.filter((each) => !this.#positions.isOpen(each))
    if (fresh.length > 0 && !stopping.aborted) {
      await this.#membership.subscribe(partitions)
      this.#reader.add(await this.#positions.open(fresh, sink))
      this.#changedMs = context.clock.monotonicMs()
    }
    const questions = partitions.map((each) => ({ time: OffsetTime.latest, ...each }))
    const ends = await listOffsets(client, questions, isolationOf(context.config))
    reporter.lag = this.#positions.lag(ends)
    reporter.changed()
    this.#tables.advance(this.#positions.progress, this.#reader.hasReached(ends))
    const nowMs = context.clock.monotonicMs()
    this.#refreshMs =
      nowMs + Math.min(MAX_REFRESH_MS, MIN_REFRESH_MS + (nowMs - this.#changedMs) / 8)
  }

  /** Converts records and stores dead letters. An intolerable error ends the batch there. */
  async #convert(
    { parts, positions }: ReadResult,
    batch: NextBatch,
  ): Promise<{ positions: readonly Position[]; failure?: unknown }> {
    const { conversion, reporter } = this.#run
    const letters: Promise<void>[] = []
    for (const part of parts) {
      this.#deadLetters?.originals.keep(part)
      this.#positions.used(part[0]?.topic ?? '')
      const watch = this.#tables.watcherOf(part[0]?.topic ?? '')
      for (const raw of part) {
        try {
          const result = conversion.decode(raw)
          const record = result instanceof Promise ? await result : result
          watch?.(raw, record)
          if (record !== undefined) batch.add(raw, record)
        } catch (error) {
          const failure = this.#skip(raw, error, letters)
          if (failure !== undefined) {
            await Promise.all(letters)
            return { positions: positionsBefore(parts, raw), failure }
          }
        }
        reporter.counts.read++
        reporter.counts.bytes += (raw.key?.length ?? 0) + (raw.value?.length ?? 0)
        if (!batch.hasPiece) continue
        await Promise.all(letters.splice(0))
        await batch.putPiece()
      }
    }
    await Promise.all(letters)
    return { positions }
  }

  /** Skips a bad record if that is tolerated. Otherwise it returns the error for the task. */
  #skip(raw: ReceivedRecord, error: unknown, letters: Promise<void>[]): unknown {
    const { stage } = this.#run.conversion
    if (!(error instanceof DataError)) return error
    try {
      tolerate(
        this.#run,
        { topic: raw.topic, partition: raw.partition, offset: raw.offset },
        stage,
        error,
        raw,
      )
    } catch (failure) {
      return failure
    }
    const letter = this.#deadLetters?.letters.send(raw, stage, error)
    if (letter === undefined) return undefined
    letters.push(letter)
    // This avoids an unhandled rejection if the dead letter fails while a converter waits.
    void Promise.allSettled([letter])
    return undefined
  }

  async #reject(record: SinkRecord, error: DataError): Promise<void> {
    const { origin } = record
    const stage: Stage = { name: 'TASK_PUT', className: this.#run.task.plan.connector.className }
    tolerate(this.#run, origin, stage, error, record)
    await this.#deadLetters?.letters.send(
      await this.#deadLetters.originals.find(origin),
      stage,
      error,
    )
  }
}

function positionsBefore(parts: ReadResult['parts'], end: ReceivedRecord): Position[] {
  const positions = new Map<string, Position>()
  for (const record of parts.flat()) {
    const { topic, partition, offset } = record
    positions.set(partitionKey(record), {
      topic,
      partition,
      offset: offset + Number(record !== end),
    })
    if (record === end) break
  }
  return [...positions.values()]
}
