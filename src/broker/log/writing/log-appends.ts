import { ErrorCode, KafkaError } from '#protocol'
import { endOfTurn, pause } from '../../../env/pause.ts'
import {
  baseOffsetOf,
  baseSequenceOf,
  isControl,
  isLogAppendTime,
  isTransactional,
  lastOffsetDeltaOf,
  lastOffsetOf,
  leaderEpochOf,
  NO_PRODUCER_ID,
  producerEpochOf,
  producerIdOf,
  stampOffset,
} from '../../../records/batch.ts'
import { readMarker } from '../../../records/transaction-marker.ts'
import { damageOf } from '../../../records/validate.ts'
import type { EpochStart } from '../checkpoints/leader-epochs.ts'
import { RETRY_MS } from '../disk-errors.ts'
import { reusesSequence } from '../keys/client-batches.ts'
import type { IndexLifecycle } from '../keys/index-lifecycle.ts'
import type { LogParts } from '../log-parts.ts'
import type { LogState } from '../log-state.ts'
import { NO_ROOM_FOR_IDS, seenMsOf } from '../producers/producer-ids.ts'
import { knownEndOf, type LogHints } from '../recovery/recovery-options.ts'
import { type Admission, type AppendRules, admit, admitAgain } from './append-check.ts'
import {
  type AppendResult,
  acceptAppend,
  duplicate,
  refuseAppend,
  refusedFor,
} from './append-result.ts'
import { dropFindings, findingsOf } from './plain-records.ts'
import { StoreTimes } from './store-times.ts'

/** Checks batches by the rules of their origin, and accepts them. See `Log.append`. */
export class LogAppends {
  /**
   * Offset after the first gap that a crash would turn into the end of the log, or infinity.
   * Recovery accepts the gaps that a compacted leader sends only below the checkpointed recovery
   * point.
   */
  firstOpenGap = Number.POSITIVE_INFINITY
  readonly storeTimes: StoreTimes | undefined
  /** For a follower: the `idleBelow` of the leader whose batches it is copying. */
  idleBelowOfLeader = 0
  #gapCount = 0
  /** Reused for every append, so that the hot path allocates only its result. */
  readonly #rules: AppendRules
  readonly #log: LogState
  readonly #parts: LogParts
  readonly #keys: IndexLifecycle
  readonly #hints: LogHints

  constructor(log: LogState, parts: LogParts, keys: IndexLifecycle, hints: LogHints) {
    this.#hints = hints
    this.#log = log
    this.#parts = parts
    this.#keys = keys
    this.storeTimes = parts.context.keepsStoreTimes ? new StoreTimes() : undefined
    const { decompressionLimits: limits, validatesCompressed } = parts.context
    this.#rules = { config: log.owner.config(), nowMs: 0, limits, validatesCompressed }
  }

  /** True while accepted batches wait in memory for disk space or a file descriptor. */
  get isStalled(): boolean {
    return this.#parts.writer.isStalled
  }

  /** False while a follower must leave the free space to metadata and checkpoints. */
  get admitsFetched(): boolean {
    return this.#parts.home.space?.admitsFetched ?? true
  }

  /** Reports whether the earliest open transaction has got no batch since before `ms`. */
  hasTransactionIdleSince(ms: number): boolean {
    return (this.#parts.producers.openTransactionSeenMs ?? ms) < ms
  }

  /** Returns the rules for a client's batch that arrives now. */
  currentRules(): AppendRules {
    const config = this.#log.owner.config()
    return {
      ...this.#rules,
      config,
      limits: this.#limitsFor(config),
      nowMs: this.#parts.context.env.clock.now(),
      fakedBackMs: this.#parts.context.env.clock.fakedBackMs?.(),
    }
  }

  /** See `ProducerState.idleBelow`. */
  get idleBelow(): number {
    return this.#parts.producers.idleBelow
  }

  /** Returns the limits on decompression. In little memory, they grow with the topic's batches. */
  #limitsFor(config: AppendRules['config']): AppendRules['limits'] {
    const { decompressionLimits: limits, maxProducedBytes } = this.#parts.context
    if (maxProducedBytes >= limits.maxBytes) return limits
    const maxBytes = Math.max(maxProducedBytes, 16 * config['max.message.bytes'])
    return { maxRatio: limits.maxRatio, maxBytes: Math.min(maxBytes, limits.maxBytes) }
  }

  fromClient(batch: Buffer, leaderEpoch: number, checked: Admission | undefined): AppendResult {
    const rules = this.#rules
    const config = this.#log.owner.config()
    const nowMs = this.#parts.context.env.clock.now()
    rules.config = config
    rules.limits = this.#limitsFor(config)
    rules.nowMs = nowMs
    rules.fakedBackMs = this.#parts.context.env.clock.fakedBackMs?.()
    const admitted = checked === undefined ? admit(batch, rules) : admitAgain(checked, nowMs)
    if (!Buffer.isBuffer(admitted)) return refusedFor(admitted)
    this.#keys.follow(config, this.#log.owner.keySource)
    const result = this.#appendAdmitted(admitted, leaderEpoch, nowMs)
    if (!config['ottla.key.index'] && findingsOf(admitted)?.isConditional) {
      this.#keys.warnOfCondition(this.#log.topicId)
    }
    dropFindings(admitted)
    return result
  }

  /** Reports whether the log already has this batch of an idempotent producer. */
  isRetry(batch: Buffer): boolean {
    if (producerIdOf(batch, 0) === NO_PRODUCER_ID) return false
    return this.#parts.producers.duplicateOf(batch) !== undefined
  }

  #appendAdmitted(admitted: Buffer, leaderEpoch: number, nowMs: number): AppendResult {
    const { producers, writer } = this.#parts
    const appendTimeMs = isLogAppendTime(admitted, 0) ? nowMs : -1
    if (producerIdOf(admitted, 0) !== NO_PRODUCER_ID) {
      const known = producers.duplicateOf(admitted)
      if (known !== undefined) {
        const { lastOffset, offsetDelta, timestampMs } = known
        if (this.#reusesSequence(admitted, lastOffset - offsetDelta)) return reusesSequence
        return duplicate(lastOffset - offsetDelta, lastOffset, appendTimeMs < 0 ? -1 : timestampMs)
      }
      const isNew = producers.epochOf(producerIdOf(admitted, 0)) === -1
      const { producerIds } = this.#parts.context
      if (isNew && !producerIds.admitsNew(producers, baseSequenceOf(admitted, 0) > 0)) {
        return refuseAppend(ErrorCode.KAFKA_STORAGE_ERROR, NO_ROOM_FOR_IDS)
      }
      const errorCode = producers.check(admitted, true)
      if (errorCode !== ErrorCode.NONE) return refuseAppend(errorCode)
    }
    // Conditions are checked after duplicates, or a retry would conflict with its first attempt.
    const refusal = this.#keys.index?.batches.check(admitted)
    if (refusal !== undefined) return refusal
    stampOffset(admitted, writer.endOffset, leaderEpoch)
    return this.#accept(admitted, nowMs, appendTimeMs, true)
  }

  /**
   * Reports whether a batch that looks like a retry has new records. kafkajs reuses sequences after
   * a request was partly refused, which is usual on a topic with a key index.
   */
  #reusesSequence(batch: Buffer, baseOffset: number): boolean {
    const { index } = this.#keys
    if (index === undefined) return false
    const isOpen = this.#parts.producers.hasOpenTransaction(
      producerIdOf(batch, 0),
      producerEpochOf(batch, 0),
    )
    return (isTransactional(batch, 0) && !isOpen) || index.batches.differsFrom(batch, baseOffset)
  }

  fromCoordinator(batch: Buffer, leaderEpoch: number): AppendResult {
    const { producers, writer, context } = this.#parts
    const defect = damageOf(batch)
    if (defect !== undefined) return refusedFor(defect)
    if (producerIdOf(batch, 0) !== NO_PRODUCER_ID) {
      const marker = isControl(batch, 0) ? readMarker(batch, 0) : undefined
      const errorCode =
        marker === undefined ? producers.check(batch, false) : producers.checkMarker(batch, marker)
      if (errorCode !== ErrorCode.NONE) return refuseAppend(errorCode)
    }
    stampOffset(batch, writer.endOffset, leaderEpoch)
    return this.#accept(batch, context.env.clock.now(), -1)
  }

  /**
   * Appends a batch with the leader's offsets and epoch. The caller has fenced the epoch; the order
   * of the batches is checked here.
   */
  fromLeader(batch: Buffer): AppendResult {
    const { writer, context } = this.#parts
    const defect = damageOf(batch)
    if (defect !== undefined) return refusedFor(defect)
    if (baseOffsetOf(batch, 0) < writer.endOffset || lastOffsetDeltaOf(batch, 0) < 0) {
      return refuseAppend(
        ErrorCode.CORRUPT_MESSAGE,
        'the offsets do not continue at the end of the log',
      )
    }
    if (leaderEpochOf(batch, 0) < this.#log.latestEpoch) {
      return refuseAppend(
        ErrorCode.CORRUPT_MESSAGE,
        'the leader epoch is lower than that of the log',
      )
    }
    if (baseOffsetOf(batch, 0) > writer.endOffset) this.#openGap(baseOffsetOf(batch, 0))
    this.#parts.home.space?.count(batch.length)
    return this.#accept(batch, context.env.clock.now(), -1)
  }

  /** Must follow `fromLeader` if the batch at `toOffset` has left a gap; see `fillGap`. */
  fillEpochs(leader: readonly EpochStart[], fromOffset: number, toOffset: number): void {
    this.#parts.epochs.fillGap(leader, fromOffset, toOffset)
  }

  /**
   * Appends a batch from the write-ahead log. It has been acknowledged, so on a full disk it waits
   * in memory. Returns false if it does not continue the log. One below the end is there already, or
   * was deleted or compacted. One beyond it follows a write that was torn before anything after it
   * was acknowledged, unless the start knows that the log was longer.
   */
  replay(batch: Buffer): boolean {
    const end = this.#log.logEndOffset
    if (baseOffsetOf(batch, 0) > end && end < knownEndOf(this.#hints)) {
      // A later frame may have the missing batches.
      this.#loseUpTo(this.#hints.logged?.runs.find(({ to }) => to > end)?.from ?? end)
    }
    if (baseOffsetOf(batch, 0) > this.#log.logEndOffset) this.#parts.writer.leftOutByReplay()
    if (baseOffsetOf(batch, 0) !== this.#log.logEndOffset) return false
    return this.#log.isOpen && this.fromLeader(batch).errorCode === ErrorCode.NONE
  }

  /** Marks the end of the log as damaged if replay has not restored it. */
  endReplay(): void {
    this.#loseUpTo(knownEndOf(this.#hints))
  }

  #loseUpTo(toOffset: number): void {
    const { writer, damaged, epochs, files, context } = this.#parts
    const { directory, logEndOffset: fromOffset, isOpen } = this.#log
    if (toOffset <= fromOffset || !isOpen) return
    const message = 'a log has lost records that were durable; their offsets are not reused'
    context.env.logger.error({ directory, fromOffset, toOffset }, message)
    files.areOutdated = true
    // A lost end is one range, even if recovery has found a part of it.
    const from = damaged.ranges.find(({ to }) => to === fromOffset)?.from ?? fromOffset
    damaged.clip(0, from)
    damaged.add(from, toOffset)
    // Other replicas compare their logs with this one by its epochs.
    for (const { epoch, startOffset } of this.#hints.stop?.epochs ?? []) {
      if (startOffset < toOffset) epochs.assign(epoch, startOffset)
    }
    writer.skipTo(toOffset)
  }

  #openGap(offset: number): void {
    this.#gapCount++
    if (this.firstOpenGap < Number.POSITIVE_INFINITY) return
    this.firstOpenGap = offset
    void this.#closeGaps()
  }

  /** Checkpoints the recovery point until it has passed all gaps, whatever the flush policy. */
  async #closeGaps(): Promise<void> {
    const { clock } = this.#parts.context.env
    // All batches of one turn share a sync.
    await endOfTurn(clock)
    while (this.#log.isOpen || this.#log.isPaused) {
      const count = this.#gapCount
      try {
        await this.#log.checkpoints.makeRecoveryPointDurable(this.#log.logEndOffset)
        // Another gap was opened meanwhile, maybe at the same offset after a truncation.
        if (count !== this.#gapCount) continue
        this.firstOpenGap = Number.POSITIVE_INFINITY
        this.#log.owner.onProgress()
        return
      } catch (error) {
        if (!(error instanceof KafkaError)) this.#parts.writer.tolerate(error)
        await pause(clock, RETRY_MS)
      }
    }
  }

  /** Appends a batch that has passed all checks and carries its final offsets. */
  #accept(batch: Buffer, nowMs: number, appendTimeMs: number, isOfClient = false): AppendResult {
    const { writer, files, epochs, producers, context, reader } = this.#parts
    const baseOffset = baseOffsetOf(batch, 0)
    const isFirstPending = writer.isIdle
    files.areOutdated = true
    const segment = writer.put(batch, nowMs)
    epochs.assign(leaderEpochOf(batch, 0), baseOffset)
    if (producerIdOf(batch, 0) !== NO_PRODUCER_ID || isControl(batch, 0)) {
      const isIdle = !isOfClient && baseOffset < this.idleBelowOfLeader
      const seenMs = isIdle ? seenMsOf(batch, 0, 0, nowMs) : nowMs
      const ended = producers.update(batch, 0, seenMs)
      if (ended !== undefined) {
        if (!ended.committed) segment.transactionIndex?.append(ended)
        producers.forgetEndedBelow(this.#log.highWatermark)
      }
      context.producerIds.limit(producers)
    }
    reader.recent.add(baseOffset, context.env.clock.monotonicMs())
    if (isOfClient) this.storeTimes?.add(baseOffset, nowMs)
    if (isFirstPending) {
      // A reader waiting at the end of the log continues here.
      reader.hint(segment, baseOffset, segment.sizeBytes - batch.length)
    }
    this.#keys.index?.accepted(batch, isOfClient)
    return acceptAppend(baseOffset, lastOffsetOf(batch, 0), appendTimeMs)
  }
}
