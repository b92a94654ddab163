import { ErrorCode, KafkaError } from '#protocol'
import { bigBuffers } from '../../base/big-buffers.ts'
import { parseOffsetReset } from '../../config/offset-reset.ts'
import type { Clock } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import { offsetForTimestamp } from '../tiered/reading/whole-log.ts'
import type { Taken } from './acquired-records-builder.ts'
import { Acquirer, type AcquirerOptions } from './acquirer.ts'
import type { Acquisition, LeaseSettlement } from './acquisition.ts'
import { Alarm } from './alarm.ts'
import type { DeadLetterFailure, DeadLetters } from './dead-letters.ts'
import { backoffMs } from './delays.ts'
import { type AcknowledgedBatch, Delivery } from './delivery.ts'
import { type DeadRange, InFlight, type InFlightOptions, isLease } from './in-flight.ts'
import { PendingDeadLetters } from './pending-dead-letters.ts'
import type { Holder } from './runs.ts'
import { nextRetryMs } from './runs.ts'
import { NOT_BEGUN, ownFields, type ShareKey, type ShareState } from './state-records.ts'
import { type StateStore, StateWriter } from './state-writer.ts'
import { SubscribedRecords, type SubscriptionTerms } from './subscribed-records.ts'

export interface SharePartitionOptions extends AcquirerOptions {
  readonly states: StateStore
  readonly deadLetters: DeadLetters
  /** The clock for leases, and for pauses that must end even if a test has stopped `clock`. */
  readonly connectionClock: Clock
  /** Called with the number of newly lost records, once the state that counts them is stored. */
  readonly onLost: (count: number) => void
}

/** See `ShareStatusResponse` in control.proto. */
export interface ShareStatus {
  readonly lostCount: number
  readonly isStalled: boolean
  readonly nextRetryMs: number
  readonly problem?: string
}

/** Records that a share group has given up, and whose dead letters cannot be written. */
export interface WaitingDeadLetters {
  readonly groupId: string
  readonly topic: string
  readonly partition: number
  readonly count: number
  readonly failure: DeadLetterFailure
}

/** The settings that a service sends with its request for leases. */
export interface LeaseTerms {
  readonly startAt: 'earliest' | 'latest' | undefined
  readonly isOrderedByKey: boolean
}

/**
 * After a pause this long, the group's state is checked: its members
 * may have left, and an administrator may have reset or deleted it.
 */
const UNWATCHED_MS = 1_000
/** Once waiting records make a state longer than this many batches, it is written less often. */
const USUAL_BATCHES = 1_000
const BATCHES_PER_MS = 100

/**
 * One partition as read by one share group, on the broker that leads it (KIP-932). `InFlight`
 * tracks the records, and `Acquirer` reads the log; this class stores the state, wakes requests and
 * handles timeouts. After a failed write or a change of leader, the object is closed, and replaced
 * by a new one that reads the stored state.
 */
export class SharePartition {
  readonly key: ShareKey
  readonly #options: SharePartitionOptions
  readonly #leaderEpoch: number
  readonly #writer: StateWriter
  /** Requests waiting for records, oldest first. */
  readonly #waiting = new Set<() => void>()
  readonly #logMoved = () => this.wakeNext()
  readonly #pendingDeadLetters = new PendingDeadLetters((ranges) => this.#writeDeadLetters(ranges))
  readonly #acquirer: Acquirer
  readonly #locks: Alarm
  readonly #leases: Alarm
  readonly #delays: Alarm
  #startAt: LeaseTerms['startAt']
  #subscription: SubscriptionTerms | undefined
  #nextWriteMs = Number.NEGATIVE_INFINITY
  #state: ShareState | undefined
  #deadLetterFailure: DeadLetterFailure | undefined
  /** The counters of `#records` at the last successful write. */
  #stored = { lostCount: 0, refillCount: 0 }
  /** When records were last acquired, or the stored state was last checked. */
  #confirmedAtMs = 0
  #confirming: Promise<void> | undefined
  #records: InFlight | undefined
  #loading: Promise<InFlight> | undefined
  #failure: KafkaError | undefined
  #firstRefusal: ErrorCode = ErrorCode.NONE

  constructor(options: SharePartitionOptions) {
    this.key = options.key
    this.#options = options
    this.#leaderEpoch = options.source.leaderEpoch
    this.#writer = new StateWriter(
      () => this.#write(),
      (error) => this.#fail(error),
    )
    const { clock, connectionClock } = options
    this.#acquirer = new Acquirer(options, () => this.#requireOpen())
    this.#locks = this.#expiryAlarm(clock, false)
    this.#leases = this.#expiryAlarm(connectionClock, true)
    this.#delays = new Alarm(
      clock,
      () => clock.now(),
      (nowMs) => {
        const records = this.#records!
        records.wake(nowMs)
        this.wakeNext()
        return records.nextDueMs
      },
    )
  }

  /** True if a new object must replace this one. */
  get isClosed(): boolean {
    return this.#failure !== undefined || this.#refusal !== ErrorCode.NONE
  }

  /**
   * The first leadership error, which is kept for good. A leader that was cut off may resume in the
   * same epoch, but this object cannot, since it has given up its timers and dead letters.
   */
  get #refusal(): ErrorCode {
    this.#firstRefusal ||= this.#options.source.refusal(this.#leaderEpoch)
    return this.#firstRefusal
  }

  /**
   * Acquires records for a member, until the request has enough, the log ends, or the next batch
   * exceeds `maxBytes`, which only the first batch of a request may do. `hold` is called with the
   * size of each read, and returns whether there is memory for more. Rejects with `KafkaError`.
   */
  async take(
    acquisition: Acquisition,
    maxBytes: number,
    hold: (bytes: number) => boolean,
  ): Promise<Taken> {
    const records = await this.#ready()
    await this.#confirm()
    const { startOffset } = records
    const taken = await this.#acquirer.take(records, acquisition, maxBytes, hold)
    const { lockedUntilMs, memberId } = acquisition
    if (taken.acquired.length > 0) this.expireAt(lockedUntilMs, isLease(memberId))
    // The new start offset is stored, or skipped transaction markers could later count as lost.
    else if (records.startOffset > startOffset) this.#writer.changed()
    this.#afterChange(records)
    if (taken.acquired.length > 0) {
      await this.#storedForDelivery(records)?.catch(() => {
        bigBuffers.releaseAll(taken.records)
        throw this.#failure
      })
    }
    return taken
  }

  /** Returns the write that acquired records wait for before they are sent, if there is one. */
  #storedForDelivery({ parked }: InFlight): Promise<void> | undefined {
    // Records that were parked are stored as in flight first, or the next leader would ignore their
    // acknowledgements.
    const isRefilled = parked.refillCount > this.#stored.refillCount
    if (this.storesDeadlines || isRefilled) return this.#writer.stored()
    // Key order waits for earlier writes, or the next leader could deliver a record after a later
    // one of its key. Pub/Sub allows that, since the later one then comes again too.
    const keepsOrder = this.#acquirer.isOrderedByKey && this.#subscription === undefined
    return keepsOrder ? this.#writer.storedSoFar() : undefined
  }

  /**
   * Checks that the stored state still belongs to this leader. This broker is not notified
   * when an administrator resets the group, and would only notice it with the next write.
   */
  async #confirm(): Promise<void> {
    const { clock } = this.#options
    if (clock.monotonicMs() - this.#confirmedAtMs >= UNWATCHED_MS) {
      this.#confirming ??= this.#compare()
      await this.#confirming
      this.#requireOpen()
    } else if (this.#subscription !== undefined) {
      // A subscription has no members, so it can be reset between any two requests.
      return
    }
    this.#confirmedAtMs = clock.monotonicMs()
  }

  async #compare(): Promise<void> {
    try {
      const { stateEpoch, leaderEpoch } = await this.#options.states.read(this.key, -1)
      if (stateEpoch !== this.#state?.stateEpoch || leaderEpoch !== this.#leaderEpoch) {
        throw new KafkaError(ErrorCode.FENCED_STATE_EPOCH, 'The state of the group was reset.')
      }
    } catch (error) {
      this.#fail(error)
    }
    this.#confirming = undefined
  }

  /**
   * Resolves when the acknowledgements are stored. Rejects with `KafkaError`,
   * without any change, if the member has not acquired the records.
   */
  async acknowledge(memberId: string, batches: readonly AcknowledgedBatch[]): Promise<void> {
    const records = await this.#ready()
    const { clock, config } = this.#options
    const renewedUntilMs = clock.monotonicMs() + config()['share.record.lock.duration.ms']
    records.acknowledge(memberId, batches, renewedUntilMs)
    this.#locks.set(renewedUntilMs)
    const stored = this.#writer.stored()
    this.#afterChange(records)
    return stored
  }

  /** Called before leases are acquired. */
  lease({ startAt, isOrderedByKey }: LeaseTerms): void {
    this.#startAt = startAt
    this.#acquirer.lease(isOrderedByKey)
  }

  /** Applies a subscription's settings. Returns false if the state was loaded without them. */
  subscribe(terms: SubscriptionTerms): boolean {
    if (this.#loading !== undefined && this.#subscription === undefined) return false
    this.#subscription = terms
    this.#acquirer.subscribe(terms.isOrderedByKey)
    return true
  }

  /** Runs `change` on a subscription's records. With `isToStore`, waits until they are stored. */
  async changeSubscribed<Result>(
    change: (records: SubscribedRecords, logEndOffset: number) => Result,
    isToStore: boolean,
  ): Promise<Result> {
    const records = await this.#ready()
    if (!(records instanceof SubscribedRecords)) throw new TypeError('it is no subscription')
    const result = change(records, this.#options.source.readableUpTo(true))
    const stored = isToStore ? this.#writer.stored() : undefined
    this.#afterChange(records)
    await stored
    return result
  }

  /** An exactly-once subscription stores its deadlines, so that the next leader respects them. */
  get storesDeadlines(): boolean {
    return this.#subscription?.isExactlyOnce === true
  }

  /** Schedules the check for expired locks, or leases, for this time at the latest. */
  expireAt(monotonicMs: number, ofLeases: boolean): void {
    const alarm = ofLeases ? this.#leases : this.#locks
    alarm.set(monotonicMs)
  }

  get hasLeases(): boolean {
    const isAny = (ofLeases: boolean) => Number.isFinite(this.#records?.nextExpiryMs(ofLeases))
    return !this.isClosed && (isAny(true) || (this.#subscription !== undefined && isAny(false)))
  }

  /** Applies and stores the settlements. Resolves to whether each lease was still running. */
  async settleLeases(settlements: readonly LeaseSettlement[]): Promise<boolean[]> {
    const records = await this.#ready()
    let isToStore = false
    const applied = settlements.map((settlement) => {
      if (!records.settleLease(settlement)) return false
      if (settlement.type === 'extend') this.#leases.set(settlement.lockedUntilMs)
      else if (settlement.type !== 'check') isToStore = true
      return true
    })
    const stored = isToStore ? this.#writer.stored() : undefined
    this.#afterChange(records)
    await stored
    return applied
  }

  /** Takes back the leases of a request whose response could not be sent. */
  returnLeases(leaseEpoch: Holder): void {
    this.#records?.returnLeases(leaseEpoch)
    this.wakeNext()
  }

  /** Releases the records of a member that has left. */
  release(memberId: string): void {
    const records = this.#records
    if (records === undefined || this.isClosed) return
    if (!records.release(memberId)) return
    this.#writer.changed()
    this.#afterChange(records)
  }

  /**
   * Calls `run` once when there may be records to acquire. Returns a function that cancels this.
   */
  whenMore(run: () => void): () => void {
    const { watchers } = this.#options.source
    this.#waiting.add(run)
    watchers.add(this.#logMoved)
    // Records may have arrived since the request checked.
    if (this.isClosed || this.#hasMore) this.#options.clock.endOfTick(this.#logMoved)
    return () => this.#forget(run)
  }

  #forget(run: () => void): void {
    this.#waiting.delete(run)
    if (this.#waiting.size === 0) this.#options.source.watchers.delete(this.#logMoved)
  }

  /** Wakes one waiting request at a time, since the records are often enough for only one. */
  wakeNext(): void {
    for (const run of this.#waiting) {
      if (!this.isClosed && !this.#hasMore) return
      this.#forget(run)
      run()
      // The request acquires records, and wakes the next one. If this object is closed, all
      // requests have to learn of it.
      if (!this.isClosed) return
    }
  }

  /** An error if the next records are in tiered storage and the bucket is unavailable. */
  get outage(): KafkaError | undefined {
    return this.#records && this.#acquirer.outage(this.#records)
  }

  get waitingDeadLetters(): WaitingDeadLetters | undefined {
    const failure = this.#deadLetterFailure
    if (failure === undefined || this.isClosed) return undefined
    const { groupId, partition } = this.key
    const { topic } = this.#options.source
    return { groupId, topic, partition, count: this.#pendingDeadLetters.count, failure }
  }

  get #hasMore(): boolean {
    const records = this.#records
    return records !== undefined && !this.isClosed && this.#acquirer.hasMore(records)
  }

  /** Resolves when the state is stored, and all dead letters are written. */
  async whenIdle(): Promise<void> {
    await this.#pendingDeadLetters.whenIdle()
    await this.#writer.whenIdle()
  }

  /** Starts to load or check the state, so that several partitions do so concurrently. */
  prepare(): void {
    void this.#ready()
      .then(() => this.#confirm())
      .then(goOn, goOn)
  }

  /** Loads the state, or checks that it is still the stored one. Rejects with `KafkaError`. */
  async check(): Promise<void> {
    if (this.#records !== undefined) this.#confirmedAtMs = Number.NEGATIVE_INFINITY
    await this.#ready()
    await this.#confirm()
  }

  /**
   * Loads the state only if records are lost or need dead letters, or with `endsPauses`. Rejects
   * with `KafkaError`.
   */
  async status(endsPauses = false): Promise<ShareStatus> {
    const { states, source } = this.#options
    if (this.#loading === undefined && !endsPauses) {
      const { startOffset, batches, lostCount = 0 } = await states.read(this.key, -1)
      const isWhole = startOffset === NOT_BEGUN || startOffset >= source.log.logStartOffset
      const hasDead = batches.some(({ deliveryState }) => deliveryState === Delivery.acquired)
      if (isWhole && !hasDead)
        return { lostCount, isStalled: false, nextRetryMs: nextRetryMs(batches) }
    }
    const records = await this.#ready()
    if (endsPauses) records.endRetryPauses()
    this.#afterChange(records)
    await this.#writer.storedSoFar()
    const waiting = this.waitingDeadLetters
    return {
      lostCount: this.#state?.lostCount ?? 0,
      isStalled: this.#acquirer.isStalled(records),
      nextRetryMs: records.nextRetryMs,
      ...(waiting && { problem: problemOf(waiting) }),
    }
  }

  /** Closes this object after an error. The stored state is unknown, and has to be read again. */
  #fail(error: unknown): void {
    if (this.#failure !== undefined) return
    const { logger } = this.#options
    logger.info({ ...this.key, err: error }, 'the state of a share group is read again')
    this.close(clientErrorOf(error))
  }

  close(error: KafkaError): void {
    this.#failure ??= error
    for (const alarm of [this.#locks, this.#leases, this.#delays]) alarm.stop()
    this.#acquirer.close()
    this.wakeNext()
  }

  async #ready(): Promise<InFlight> {
    this.#requireOpen()
    this.#loading ??= this.#load()
    const records = await this.#loading
    this.#requireOpen()
    return records
  }

  #requireOpen(): void {
    if (this.#failure !== undefined) throw this.#failure
    const refusal = this.#refusal
    if (refusal !== ErrorCode.NONE) throw new KafkaError(refusal)
  }

  async #load(): Promise<InFlight> {
    const { states, clock } = this.#options
    try {
      const state = await states.read(this.key, this.#leaderEpoch)
      const isNew = state.startOffset === NOT_BEGUN
      const startOffset = isNew ? await this.#firstOffset() : state.startOffset
      this.#state = state
      this.#confirmedAtMs = clock.monotonicMs()
      const records = this.#inFlight(startOffset, state)
      records.wake(clock.now())
      this.#records = records
      // Stored before any record is delivered: a group that starts at
      // the end would otherwise start at a later end after a restart.
      if (isNew) await this.#writer.stored()
      this.#pendingDeadLetters.add(records.takeDead())
      this.#delays.set(records.nextDueMs)
      return records
    } catch (error) {
      this.#fail(error)
      throw this.#failure
    }
  }

  #inFlight(startOffset: number, { batches, parkedKeys }: ShareState): InFlight {
    const { config, deadLetters, clock } = this.#options
    const first = this.#subscription
    if (first !== undefined) {
      const terms = () => this.#subscription ?? first
      return new SubscribedRecords(startOffset, batches, terms, clock, parkedKeys)
    }
    const options: InFlightOptions = {
      deliveryLimit: () => config()['share.delivery.count.limit'],
      writesDeadLetters: () => deadLetters.isWanted(config()),
      retryAtMs: (deliveryCount) => {
        const pauseMs = backoffMs(config(), deliveryCount)
        return pauseMs === 0 ? 0 : Math.floor(clock.now() + pauseMs)
      },
    }
    return new InFlight(startOffset, batches, options, parkedKeys)
  }

  /** Returns the start offset of a new group. */
  async #firstOffset(): Promise<number> {
    const { source, config, clock } = this.#options
    const reset = parseOffsetReset(this.#startAt ?? config()['share.auto.offset.reset'])
    const end = source.readableUpTo(false)
    if (reset?.at === 'earliest') return source.log.logStartOffset
    if (reset?.at !== 'ago') return end
    const found = await offsetForTimestamp(source, clock.now() - reset.durationMs, end)
    return found?.offset ?? end
  }

  async #write(): Promise<void> {
    const { connectionClock, states } = this.#options
    const earlyMs = this.#nextWriteMs - connectionClock.monotonicMs()
    if (earlyMs > 0) await pause(connectionClock, earlyMs)
    // The object that replaces this one may have read the state already.
    if (this.#failure !== undefined) throw this.#failure
    const records = this.#records!
    const counters = { lostCount: records.lostCount, refillCount: records.parked.refillCount }
    const newlyLost = counters.lostCount - this.#stored.lostCount
    const state: ShareState = {
      stateEpoch: this.#state!.stateEpoch,
      leaderEpoch: this.#leaderEpoch,
      snapshotEpoch: this.#state!.snapshotEpoch + 1,
      startOffset: records.startOffset,
      completeCount: records.completeCount,
      batches: records.toBatches(),
      ...ownFields((this.#state!.lostCount ?? 0) + newlyLost, records.parked.toStored()),
    }
    this.#state = state
    const surplus = Math.min(state.batches.length, 2 * records.waitingCount) - USUAL_BATCHES
    this.#nextWriteMs = connectionClock.monotonicMs() + surplus / BATCHES_PER_MS
    await states.write(this.key, state)
    this.#stored = counters
    if (newlyLost > 0) this.#options.onLost(newlyLost)
  }

  #afterChange(records: InFlight): void {
    records.beginAt(this.#options.source.log.logStartOffset)
    if (records.lostCount > this.#stored.lostCount) this.#writer.changed()
    this.#pendingDeadLetters.add(records.takeDead())
    this.#delays.set(records.nextDueMs)
    this.wakeNext()
  }

  async #writeDeadLetters(ranges: readonly DeadRange[]): Promise<void> {
    const { source, config, deadLetters } = this.#options
    const onAttempt = (failure: DeadLetterFailure | undefined) => this.#noteAttempt(failure)
    const letters = { groupId: this.key.groupId, source, ranges, onAttempt }
    await deadLetters.write(letters, config, () => this.isClosed)
    if (this.isClosed) return
    this.#records!.deadLettersWritten(ranges)
    this.#writer.changed()
    this.wakeNext()
  }

  #noteAttempt(failure: DeadLetterFailure | undefined): void {
    const isNew = failure?.message !== this.#deadLetterFailure?.message
    this.#deadLetterFailure = failure
    const waiting = this.waitingDeadLetters
    if (waiting === undefined || waiting.failure.isRetriable) return
    const { groupId, topic, partition } = waiting
    const fields = { groupId, topic, partition, reason: problemOf(waiting) }
    if (isNew) this.#options.logger.error(fields, 'records wait for their dead letters')
    // This rechecks the stored state, so that the retries end if the group is deleted or reset.
    this.prepare()
  }

  #expiryAlarm(clock: Clock, ofLeases: boolean): Alarm {
    const expire = (nowMs: number) => {
      const records = this.#records!
      if (this.isClosed) {
        this.wakeNext()
        return Number.POSITIVE_INFINITY
      }
      if (records.expire(nowMs, ofLeases)) {
        this.#writer.changed()
        this.#afterChange(records)
      }
      return records.nextExpiryMs(ofLeases)
    }
    return new Alarm(clock, () => clock.monotonicMs(), expire)
  }
}

/** Ignores the result, and any error: whoever needs the partition gets the same error. */
function goOn(): void {}

/**
 * Converts an error to one that the Java client knows for a partition;
 * on others, it fails. NOT_LEADER_OR_FOLLOWER makes it retry.
 */
function clientErrorOf(error: unknown): KafkaError {
  if (!(error instanceof KafkaError)) return new KafkaError(ErrorCode.UNKNOWN_SERVER_ERROR)
  const isKnown = KNOWN_TO_CLIENTS.has(error.code)
  return isKnown ? error : new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER, error.message)
}

const KNOWN_TO_CLIENTS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.CORRUPT_MESSAGE,
])

function problemOf({ count, failure }: WaitingDeadLetters): string {
  const records = count === 1 ? '1 record waits' : `${count} records wait`
  return `${records} for the dead-letter topic ${failure.topic}: ${failure.message}`
}
