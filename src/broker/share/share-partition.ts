import { ErrorCode, KafkaError } from '#protocol'
import { bigBuffers } from '../../base/big-buffers.ts'
import type { GroupConfig } from '../../config/group-config.ts'
import { parseOffsetReset } from '../../config/offset-reset.ts'
import type { Clock, Logger } from '../../env/env.ts'
import { endOfTurn, pause } from '../../env/pause.ts'
import { AbortedRanges } from '../../records/aborted-ranges.ts'
import { baseOffsetOf, lastOffsetOf, sizeOf } from '../../records/batch.ts'
import { AcquiredRecordsBuilder, type Taken } from './acquired-records-builder.ts'
import { Alarm } from './alarm.ts'
import { Burials } from './burials.ts'
import type { DeadLetters } from './dead-letters.ts'
import { backoffMs, inspected, maxDelayMs } from './delays.ts'
import type { AcknowledgedBatch } from './delivery.ts'
import {
  type Acquisition,
  type DeadRange,
  InFlight,
  isLease,
  type LeaseSettlement,
} from './in-flight.ts'
import type { SharedLog } from './shared-log.ts'
import { NOT_BEGUN, type ShareKey, type ShareState } from './state-records.ts'
import { type StateStore, StateWriter } from './state-writer.ts'
import { type WaitingRecords, Window } from './window.ts'

export interface SharePartitionOptions {
  readonly key: ShareKey
  readonly source: SharedLog
  readonly states: StateStore
  readonly deadLetters: DeadLetters
  readonly config: () => GroupConfig
  readonly waitingRecords: WaitingRecords
  readonly clock: Clock
  /** For leases, and for pauses that a test must not stop. */
  readonly connectionClock: Clock
  readonly logger: Logger
}

/** What those who acquire leases ask of a partition. */
export interface LeaseTerms {
  readonly startAt: 'earliest' | 'latest' | undefined
  readonly isOrderedByKey: boolean
}

/**
 * Maximum size of one read: enough for a typical request, but little is wasted if other members
 * have the records already.
 */
const READ_BYTES = 128 * 1024
/**
 * After a pause this long, the group's state is checked: its members
 * may have left, and an administrator may have reset or deleted it.
 */
const UNWATCHED_MS = 1_000
/** Waiting records can make a state long. Beyond a usual size, it is written less often. */
const USUAL_BATCHES = 1_000
const BATCHES_PER_MS = 100

/**
 * One partition as read by one share group, on the broker that leads it (KIP-932). `InFlight`
 * tracks the records; this class reads the log, stores the state and handles timeouts. After a
 * failed write or a change of leader, the object is closed, and replaced by a new one that reads
 * the stored state.
 */
export class SharePartition {
  readonly key: ShareKey
  readonly #options: SharePartitionOptions
  readonly #leaderEpoch: number
  readonly #writer: StateWriter
  /** Requests waiting for records, oldest first. */
  readonly #waiting = new Set<() => void>()
  readonly #logMoved = () => this.wakeNext()
  readonly #burials = new Burials((ranges) => this.#bury(ranges))
  readonly #window: Window
  readonly #locks: Alarm
  readonly #leases: Alarm
  readonly #delays: Alarm
  /** Undefined until leases are asked for. */
  #terms: LeaseTerms | undefined
  /** What the contents of records are read for. It never becomes less. */
  #inspects: 'nothing' | 'headers' | 'keys too' = 'nothing'
  #hasWarned = false
  #nextWriteMs = Number.NEGATIVE_INFINITY
  #state: ShareState | undefined
  /** When records were last acquired, or the stored state was last checked. */
  #confirmedAtMs = 0
  #confirming: Promise<void> | undefined
  #records: InFlight | undefined
  #loading: Promise<InFlight> | undefined
  #failure: KafkaError | undefined

  constructor(options: SharePartitionOptions) {
    this.key = options.key
    this.#options = options
    this.#leaderEpoch = options.source.leaderEpoch
    this.#writer = new StateWriter(
      () => this.#write(),
      (error) => this.#fail(error),
    )
    const { clock, connectionClock } = options
    this.#window = new Window(options.waitingRecords, options.config)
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

  get #refusal(): ErrorCode {
    return this.#options.source.refusal(this.#leaderEpoch)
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
    const { source } = this.#options
    records.beginAt(source.log.logStartOffset)
    const builder = new AcquiredRecordsBuilder(acquisition)
    let position = records.startOffset
    for (let reads = 0; !acquisition.isOver && builder.sizeBytes < maxBytes; reads++) {
      // Thousands of records that have to wait may come before the first that need not.
      if (reads > 0 && this.#inspects !== 'nothing') await endOfTurn(this.#options.clock)
      this.#requireOpen()
      this.#chooseInspection(records)
      position = records.nextToRead(position)
      const upTo = source.readableUpTo(this.#readsCommitted)
      if (position >= upTo || (position >= records.endOffset && this.#room(records) <= 0)) break
      const readBytes = Math.min(READ_BYTES, maxBytes - builder.sizeBytes)
      const slice = await this.#read(position, readBytes, upTo).catch((error: unknown) => {
        // What the member has acquired so far is good. It gets the error with its next request.
        if (error instanceof KafkaError && builder.acquired.length > 0) return undefined
        throw error
      })
      this.#requireOpen()
      if (slice === undefined) break
      if (acquisition.count > 0 && slice.sizeBytes > maxBytes - builder.sizeBytes) {
        bigBuffers.releaseAll(slice.chunks)
        break
      }
      const bytesBefore = builder.sizeBytes
      for (const chunk of slice.chunks) {
        position = this.#takeFrom(chunk, slice.aborted, records, builder, position)
      }
      const mayReadOn = hold(builder.sizeBytes - bytesBefore)
      if (slice.sizeBytes === 0 || acquisition.isOver) break
      if (position < slice.nextOffset) records.skip(position, slice.nextOffset - 1)
      position = slice.nextOffset
      if (!mayReadOn && builder.sizeBytes > 0) break
    }
    const alarm = isLease(acquisition.memberId) ? this.#leases : this.#locks
    if (builder.acquired.length > 0) alarm.set(acquisition.lockedUntilMs)
    source.consumedBytes += builder.sizeBytes
    this.#warnIfStalled(records)
    this.#afterChange(records)
    return builder
  }

  #chooseInspection(records: InFlight): void {
    const isOrdered = this.#terms?.isOrderedByKey === true
    const isDelayed = this.#inspects === 'nothing' && maxDelayMs(this.#options.source.config) > 0
    if (this.#inspects === 'keys too' || !(isOrdered || isDelayed)) return
    this.#inspects = isOrdered ? 'keys too' : 'headers'
    records.startInspecting(isOrdered)
  }

  #warnIfStalled(records: InFlight): void {
    const { waitingCount, openCount } = records
    if (waitingCount === 0) this.#hasWarned = false
    if (this.#hasWarned || waitingCount < openCount || this.#room(records) > 0) return
    this.#hasWarned = true
    const { source, logger } = this.#options
    const fields = { topic: source.topic, waitingCount, ...this.key }
    logger.warn(fields, 'too many records wait for a share group; later ones wait behind them')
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

  get #readsCommitted(): boolean {
    const isolation = this.#options.config()['share.isolation.level']
    return isolation === 'read_committed' || this.#terms !== undefined
  }

  async #read(position: number, maxBytes: number, upTo: number) {
    const { log } = this.#options.source
    const slice = await log.read(position, maxBytes, upTo, true)
    const aborted = this.#readsCommitted
      ? await log.abortedTransactions(position, slice.nextOffset)
      : []
    return { aborted: new AbortedRanges(aborted), ...slice }
  }

  /**
   * Acquires records from one slice of the log, in which `position` is the next expected offset.
   * Returns the offset after it.
   */
  #takeFrom(
    chunk: Buffer,
    aborted: AbortedRanges,
    records: InFlight,
    builder: AcquiredRecordsBuilder,
    position: number,
  ): number {
    const { clock, source } = this.#options
    const { locks } = this.#window
    const room = () => this.#window.room(records, locks)
    const times = { nowMs: clock.now(), maxDelayMs: maxDelayMs(source.config) }
    let nextOffset = position
    builder.begin(chunk)
    for (let start = 0; start < chunk.length && !builder.acquisition.isOver; ) {
      const end = start + sizeOf(chunk, start)
      const firstOffset = baseOffsetOf(chunk, start)
      const lastOffset = lastOffsetOf(chunk, start)
      // Compaction has removed the offsets in between.
      if (firstOffset > nextOffset) records.skip(nextOffset, firstOffset - 1)
      // Markers are skipped for read_uncommitted as well.
      if (aborted.leavesOut(chunk, start)) records.skip(firstOffset, lastOffset)
      else {
        const batch = { firstOffset, lastOffset }
        const mayAcquire =
          this.#inspects === 'nothing' ||
          records.inspect(batch, (from) => inspected(chunk, start, from, times), room)
        // What is inspected is in flight already.
        const more = this.#inspects === 'nothing' ? room() : 0
        if (mayAcquire) builder.add(records.acquire(batch, builder.acquisition, more), start, end)
      }
      nextOffset = lastOffset + 1
      start = end
    }
    builder.end()
    return nextOffset
  }

  /** Returns how many more records may become in flight. */
  #room(records: InFlight): number {
    return this.#window.room(records)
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

  /** Called before leases are acquired. Once any request asks for order, all get it. */
  lease({ startAt, isOrderedByKey }: LeaseTerms): void {
    this.#terms = {
      startAt,
      isOrderedByKey: isOrderedByKey || this.#terms?.isOrderedByKey === true,
    }
  }

  get hasLeases(): boolean {
    return !this.isClosed && Number.isFinite(this.#records?.nextExpiryMs(true))
  }

  /** Resolves, when they are stored, to whether each lease was still running. */
  async settleLeases(settlements: readonly (LeaseSettlement | undefined)[]): Promise<boolean[]> {
    const records = await this.#ready()
    let isToStore = false
    const applied = settlements.map((settlement) => {
      if (settlement === undefined || !records.settleLease(settlement)) return false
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
  returnLeases(request: number): void {
    this.#records?.returnLeases(request)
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

  get #hasMore(): boolean {
    const records = this.#records
    if (records === undefined || this.isClosed) return false
    // Uses the same conditions as `take`. Otherwise a request that is
    // woken in vain would wait again, and be woken in an endless loop.
    const next = records.nextToRead(records.startOffset)
    if (next >= this.#options.source.readableUpTo(this.#readsCommitted)) return false
    return next < records.endOffset || this.#room(records) > 0
  }

  /** Resolves when the state is stored, and all dead letters are written. */
  async whenIdle(): Promise<void> {
    await this.#burials.whenIdle()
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
    this.#window.close()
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
    const { states, config, deadLetters, clock } = this.#options
    try {
      const state = await states.read(this.key, this.#leaderEpoch)
      const isNew = state.startOffset === NOT_BEGUN
      const startOffset = isNew ? await this.#firstOffset() : state.startOffset
      this.#state = state
      this.#confirmedAtMs = clock.monotonicMs()
      const records = new InFlight(startOffset, state.batches, {
        deliveryLimit: () => config()['share.delivery.count.limit'],
        buriesDead: () => deadLetters.isWanted(config()),
        retryAtMs: (deliveryCount) => {
          const pauseMs = backoffMs(config(), deliveryCount)
          return pauseMs === 0 ? 0 : Math.floor(clock.now() + pauseMs)
        },
      })
      records.wake(clock.now())
      this.#records = records
      // Stored before any record is delivered: a group that starts at
      // the end would otherwise start at a later end after a restart.
      if (isNew) await this.#writer.stored()
      this.#burials.add(records.takeDead())
      this.#delays.set(records.nextDueMs)
      return records
    } catch (error) {
      this.#fail(error)
      throw this.#failure
    }
  }

  /** Returns the start offset of a new group. */
  async #firstOffset(): Promise<number> {
    const { source, config, clock } = this.#options
    const reset = parseOffsetReset(this.#terms?.startAt ?? config()['share.auto.offset.reset'])
    const end = source.readableUpTo(false)
    if (reset?.at === 'earliest') return source.log.logStartOffset
    if (reset?.at !== 'ago') return end
    const found = await source.log.offsetForTimestamp(clock.now() - reset.durationMs, end)
    return found?.offset ?? end
  }

  async #write(): Promise<void> {
    const { connectionClock, states } = this.#options
    const earlyMs = this.#nextWriteMs - connectionClock.monotonicMs()
    if (earlyMs > 0) await pause(connectionClock, earlyMs)
    // The object that replaces this one may have read the state already.
    if (this.#failure !== undefined) throw this.#failure
    const records = this.#records!
    const state: ShareState = {
      stateEpoch: this.#state!.stateEpoch,
      leaderEpoch: this.#leaderEpoch,
      snapshotEpoch: this.#state!.snapshotEpoch + 1,
      startOffset: records.startOffset,
      completeCount: records.completeCount,
      batches: records.toBatches(),
    }
    this.#state = state
    const surplus = Math.min(state.batches.length, 2 * records.waitingCount) - USUAL_BATCHES
    this.#nextWriteMs = connectionClock.monotonicMs() + surplus / BATCHES_PER_MS
    await states.write(this.key, state)
  }

  #afterChange(records: InFlight): void {
    this.#burials.add(records.takeDead())
    this.#delays.set(records.nextDueMs)
    this.wakeNext()
  }

  async #bury(ranges: readonly DeadRange[]): Promise<void> {
    const { source, config, deadLetters } = this.#options
    const letters = { groupId: this.key.groupId, source, ranges }
    await deadLetters.write(letters, config, () => this.isClosed)
    if (this.isClosed) return
    this.#records!.buried(ranges)
    this.#writer.changed()
    this.wakeNext()
  }

  #expiryAlarm(clock: Clock, ofLeases: boolean): Alarm {
    const expire = (nowMs: number) => {
      const records = this.#records!
      if (this.isClosed) return Number.POSITIVE_INFINITY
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
