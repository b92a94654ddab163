import type { ProduceRequestPartitionProduceData, ProduceRequestTopicProduceData } from '#protocol'
import { othersTurn } from '../../../env/pause.ts'
import { ByteBudget } from '../../../env/scheduler.ts'
import { codecWork } from '../../../records/decompress.ts'
import { PartitionAppend } from './append-request.ts'
import { Check, keepBatch } from './batch-checks.ts'
import type { Pending, Produce } from './produce.ts'

/**
 * Bytes that a request may decompress in one turn of the event loop: a batch of 1 MiB can become
 * 128 MiB, which takes up to a second, and a request can have hundreds of them. Requests of the
 * usual clients stay below it.
 */
const CODEC_WORK_PER_TURN = 16 * 1024 * 1024
/**
 * The most batches that a request appends in one turn of the event loop, which takes a few
 * milliseconds. Requests of one connection share writes and syncs if they fit into one turn.
 */
const BATCHES_PER_TURN = 500

/** A batch that is appended in a later turn, and the list to which its result belongs. */
export interface QueuedBatch {
  readonly topic: ProduceRequestTopicProduceData
  /** The partition's part of the request, with its records in memory that stays valid. */
  readonly data: ProduceRequestPartitionProduceData
  readonly partitionResponses: PartitionAppend[]
  /** The check that was started for this batch, until its result is taken. */
  check: Pending | undefined
  /** Set if the batch has already asked the scheduler for its turn. */
  readonly scheduled?: Promise<void> | undefined
}

/**
 * Checks all batches of a request before any is appended. Resolves to a refusal for each, or to
 * undefined if they may be appended.
 */
export type WholeCheck = (
  produce: Produce,
  batches: readonly QueuedBatch[],
) => Promise<PartitionAppend[] | undefined>

/** The work that may still be done before the rest waits for a later turn of the event loop. */
class Turn {
  batchesLeft = BATCHES_PER_TURN
  readonly #codecWorkEnd = codecWork() + CODEC_WORK_PER_TURN

  get hasDecompressedMuch(): boolean {
    return codecWork() > this.#codecWorkEnd
  }

  get isOver(): boolean {
    return this.batchesLeft === 0 || this.hasDecompressedMuch
  }
}

/**
 * Appends the batches of one connection in the order of their arrival. A batch that has to wait,
 * for a later turn or for a check, is queued, and so are all behind it. Each is then appended as if
 * it had only just arrived, so whatever has changed in the meantime applies to it.
 */
export class AppendQueue {
  /** Resolves once all queued batches are appended, with the budget left in that turn. */
  #last: Promise<Turn> | undefined

  get isBusy(): boolean {
    return this.#last !== undefined
  }

  /**
   * Appends the batches that need not wait, and queues the rest. Returns a promise that resolves
   * when every batch has its result, or undefined if all have one already.
   */
  append(produce: Produce, checkWhole: WholeCheck | undefined): Promise<void> | undefined {
    const turn = new Turn()
    const budget = new ByteBudget(produce.context.broker.clock.scheduler)
    const mustQueue = this.isBusy || checkWhole !== undefined
    const queued: QueuedBatch[] = []
    for (const topic of produce.request.topicData) {
      const partitionResponses: PartitionAppend[] = []
      produce.responses.push({ name: topic.name, topicId: topic.topicId, partitionResponses })
      for (const data of topic.partitionData) {
        const { index, records } = data
        const isEarly = produce.whenTakenOver(topic, index) !== undefined
        const isBehind = mustQueue || isEarly || queued.length > 0 || turn.isOver
        const scheduled = isBehind ? undefined : budget.take(records?.length ?? 0)
        if (isBehind || scheduled !== undefined) {
          const kept = { index, records: records === null ? null : keepBatch(records) }
          const check = produce.startCheck(topic, kept)
          queued.push({ topic, data: kept, partitionResponses, check, scheduled })
          continue
        }
        turn.batchesLeft--
        const outcome = produce.appendBatch(topic, data, undefined)
        if (outcome instanceof PartitionAppend) partitionResponses.push(outcome)
        else {
          const kept = { index, records: outcome.batch }
          queued.push({ topic, data: kept, partitionResponses, check: outcome })
        }
      }
    }
    // After much decompression the next request waits, too, even if no batch is queued: the
    // connection may hold many more such requests, since each is only a few kilobytes.
    if (queued.length === 0 && !turn.hasDecompressedMuch) return produce.whenSettled()
    return this.#enqueue(produce, queued, turn, checkWhole)
  }

  #enqueue(
    produce: Produce,
    queued: QueuedBatch[],
    turn: Turn,
    checkWhole: WholeCheck | undefined,
  ): Promise<void> {
    const { context } = produce
    const { caller, broker } = context
    const pool = broker.checkPool
    const bytes = queued.reduce((sum, { data }) => sum + (data.records?.length ?? 0), 0)
    // The next request can be checked meanwhile. Its batches wait in this queue.
    const overlaps = this.isBusy || queued[0]?.check instanceof Check
    pool?.hold(caller, bytes)
    const appending = appendQueued(produce, queued, this.#last ?? turn, checkWhole).finally(() => {
      for (const { check } of queued) if (check instanceof Check) pool?.cancel(caller, check)
      pool?.hold(caller, -bytes)
      // The copies of the batches are freed here, because the response may take long.
      queued.length = 0
    })
    this.#last = appending
    // `whenSettled` queues the batches that wait for their transaction, so it is called first.
    const settled = appending.then(() => {
      if (this.#last === appending) this.#last = undefined
      return produce.whenSettled()
    })
    if (!overlaps || pool?.isFullFor(caller)) context.nextWaits = appending.then(() => undefined)
    return settled
  }
}

/** Appends queued batches. Resolves to the turn's remaining budget, for the next request. */
async function appendQueued(
  produce: Produce,
  queued: readonly QueuedBatch[],
  earlier: Turn | Promise<Turn>,
  checkWhole: WholeCheck | undefined,
): Promise<Turn> {
  const { caller, broker } = produce.context
  let turn = earlier instanceof Turn ? earlier : await earlier
  if (queued.length === 0) await othersTurn(broker.clock)
  for (const { topic, data } of queued) {
    const takenOver = produce.whenTakenOver(topic, data.index)
    if (takenOver !== undefined) await takenOver
  }
  const refusals = checkWhole && (await checkWhole(produce, queued))
  if (refusals) {
    for (const [at, each] of refusals.entries()) queued[at]?.partitionResponses.push(each)
    return turn
  }
  const budget = new ByteBudget(broker.clock.scheduler)
  for (const batch of queued) {
    const scheduled = batch.scheduled ?? budget.take(batch.data.records?.length ?? 0)
    if (scheduled !== undefined) await scheduled
    for (;;) {
      const { check } = batch
      batch.check = undefined
      if (check instanceof Check) await broker.checkPool?.finished(caller, check)
      else if (check !== undefined) await check.waiting
      if (turn.isOver) {
        await othersTurn(broker.clock)
        // The new budget starts only after the wait, because other requests decompress during it.
        turn = new Turn()
      }
      turn.batchesLeft--
      const outcome = produce.appendBatch(batch.topic, batch.data, check)
      if (outcome instanceof PartitionAppend) {
        batch.partitionResponses.push(outcome)
        break
      }
      batch.check = outcome
    }
  }
  return turn
}
