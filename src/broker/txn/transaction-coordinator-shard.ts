import { ErrorCode, KafkaError } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { TransactionRules } from '../../config/like/rules/transactions.ts'
import type { Clock, Logger } from '../../env/env.ts'
import type { CoordinatorShard, Decision, ShardHost } from '../coordinator/coordinator-shard.ts'
import { Deadline } from '../coordinator/deadlines.ts'
import {
  afterEnd,
  type EndRequest,
  endNeedsProducerId,
  judgeEnd,
  prepareEnd,
} from './end-transaction.ts'
import {
  completeTransaction,
  fenceProducer,
  isNext,
  needsNewProducerId,
  nextEpochs,
  type ProducerIdentity,
  ready,
  requireNotReplaced,
} from './epochs.ts'
import { MAX_NEW_ID_LENGTH, TRANSACTIONS_PER_SWEEP } from './limits.ts'
import {
  type ClientVersion,
  holds,
  isIdle,
  isPrepared,
  NO_PARTITIONS,
  NO_PRODUCER_EPOCH,
  NO_PRODUCER_ID,
  type TopicPartitions,
  type Transaction,
  withPartitions,
} from './transaction.ts'
import type { TransactionRecord } from './transaction-records.ts'

/** A transaction whose outcome is decided, and whose partitions still need their markers. */
export interface PreparedTransaction {
  readonly transaction: Transaction
  /** Leader epoch of this coordinator's partition. */
  readonly coordinatorEpoch: number
  /** Returns true once this coordinator is no longer responsible for the transaction. */
  readonly isAbandoned: () => boolean
  /** Returns true while a request waits for the transaction to be completed. */
  readonly isAwaited: () => boolean
}

export interface TransactionCoordinatorShardOptions {
  readonly host: ShardHost<TransactionRecord>
  readonly clock: Clock
  readonly expiryTimeMs?: (() => number) | undefined
  readonly config: BrokerConfig
  readonly rules: TransactionRules
  readonly logger: Logger
  /** Writes the markers. Called once the PrepareCommit or PrepareAbort record is committed. */
  readonly finish: (prepared: PreparedTransaction) => void
}

export interface InitRequest extends ProducerIdentity {
  readonly transactionalId: string
  readonly timeoutMs: number
  /** True if one of Ottla's own clients sent it, which some rules exempt. */
  readonly isOwn?: boolean
}

export interface AddRequest extends ProducerIdentity {
  readonly transactionalId: string
  readonly partitions: TopicPartitions
  readonly clientVersion: ClientVersion
}

/** A response, or the reason why the request must be tried again. */
export type Attempt<Response> =
  | { readonly response: Response }
  /** Try again with a new producer id. */
  | 'needs a producer id'
  /** Try again when idle transactional ids have been evicted. */
  | 'needs room'
  /** Try again when the transaction that is being completed is complete. */
  | 'being completed'

/** What ListTransactions returns and filters by. */
export interface TransactionListing {
  readonly transactionalId: string
  readonly producerId: number
  readonly state: string
  /** Time since the latest transaction began. */
  readonly durationMs: number
}

const NEEDS_ID = { records: [], response: 'needs a producer id', isProvisional: true } as const
const NEEDS_ROOM = { records: [], response: 'needs room', isProvisional: true } as const
const BEING_COMPLETED = { records: [], response: 'being completed', isProvisional: true } as const

/** All transactional ids of one partition of `__transaction_state`. */
export class TransactionCoordinatorShard implements CoordinatorShard<TransactionRecord> {
  readonly #host: ShardHost<TransactionRecord>
  readonly #clock: Clock
  readonly #expiryTimeMs: () => number
  readonly #config: BrokerConfig
  readonly #rules: TransactionRules
  readonly #logger: Logger
  readonly #finish: (prepared: PreparedTransaction) => void
  /** The ids in the order of the minute of their last change. */
  readonly #transactions = new Map<string, Transaction>()
  /** The states of transactions whose record is not committed yet. */
  readonly #uncommitted = new Set<Transaction>()
  /** When each ongoing transaction began, in monotonic ms. */
  readonly #ongoing = new Map<string, number>()
  /** Callbacks that wait for a transaction to be completed. */
  readonly #waiting = new Map<string, Set<() => void>>()
  readonly #timeoutDeadline = new Deadline<TransactionRecord>(() => this.#abortTimedOut(), {
    waitsForReplicas: true,
  })
  readonly #expiryDeadline = new Deadline<TransactionRecord>(() => this.#forgetExpired(), {
    waitsForReplicas: true,
  })
  /** The ids that the running search for expired ids has yet to check, if there is a search. */
  #expiryRest: Iterator<Transaction> | undefined
  #isLoading = true
  #isDropped = false

  constructor(options: TransactionCoordinatorShardOptions) {
    this.#host = options.host
    this.#clock = options.clock
    this.#expiryTimeMs = options.expiryTimeMs ?? (() => options.clock.now())
    this.#config = options.config
    this.#rules = options.rules
    this.#logger = options.logger
    this.#finish = options.finish
  }

  // Stored state

  replay({ transactionalId, transaction }: TransactionRecord): void {
    if (transaction === null) {
      this.#transactions.delete(transactionalId)
      this.#ongoing.delete(transactionalId)
    } else {
      // Moving one key at every change would make a large map slow.
      const before = this.#transactions.get(transactionalId) ?? transaction
      if (minuteOf(before) !== minuteOf(transaction)) this.#transactions.delete(transactionalId)
      this.#transactions.set(transactionalId, transaction)
      if (transaction.state !== 'Ongoing') this.#ongoing.delete(transactionalId)
      if (!this.#isLoading) {
        this.#uncommitted.add(transaction)
        this.#host.whenCommitted(() => this.#uncommitted.delete(transaction))
        this.#begin(transaction)
      }
    }
    if (transaction === null || !isPrepared(transaction)) this.#wake(transactionalId)
  }

  loaded(): void {
    this.#isLoading = false
    if (!this.#rules.knowsInitRetryAfterLoad) {
      for (const [id, transaction] of this.#transactions) {
        this.#transactions.set(id, { ...transaction, lastProducerEpoch: NO_PRODUCER_EPOCH })
      }
    }
    for (const transaction of this.#transactions.values()) this.#begin(transaction)
    this.#scheduleTimeouts()
    this.#scheduleExpiry()
  }

  dropped(): void {
    this.#isDropped = true
    for (const transactionalId of this.#waiting.keys()) this.#wake(transactionalId)
  }

  /** Sets up the session state of a transaction that was just stored or loaded. */
  #begin(transaction: Transaction): void {
    const { transactionalId, state, startMs } = transaction
    if (state === 'Ongoing' && !this.#ongoing.has(transactionalId)) {
      // The wall clock is read only once, so that a clock that jumps does not cause timeouts.
      const elapsedMs = Math.max(0, this.#clock.now() - startMs)
      this.#ongoing.set(transactionalId, this.#clock.monotonicMs() - elapsedMs)
    }
    if (!isPrepared(transaction)) return
    this.#host.whenCommitted(() =>
      this.#finish({
        transaction,
        coordinatorEpoch: this.#host.leaderEpoch,
        isAbandoned: () =>
          this.#isDropped || this.#transactions.get(transactionalId) !== transaction,
        isAwaited: () => this.#waiting.has(transactionalId),
      }),
    )
  }

  /** Reports whether the id is known, and its latest record committed. */
  isCommitted(transactionalId: string): boolean {
    const transaction = this.#transactions.get(transactionalId)
    return transaction !== undefined && !this.#uncommitted.has(transaction)
  }

  /**
   * Calls `wake` when the transaction is no longer being completed, which may be at once. Returns a
   * function that cancels this.
   */
  whenCompleted(transactionalId: string, wake: () => void): () => void {
    const transaction = this.#transactions.get(transactionalId)
    if (transaction === undefined || !isPrepared(transaction)) {
      wake()
      return () => undefined
    }
    const waiting = this.#waiting.getOrInsertComputed(transactionalId, () => new Set())
    waiting.add(wake)
    return () => waiting.delete(wake)
  }

  #wake(transactionalId: string): void {
    const waiting = this.#waiting.get(transactionalId)
    if (waiting === undefined) return
    this.#waiting.delete(transactionalId)
    for (const wake of waiting) wake()
  }

  // Producers

  /** Handles InitProducerId. `newProducerId` is set if an earlier attempt asked for a new id. */
  init(
    request: InitRequest,
    newProducerId: number | undefined,
    hasRoom: () => boolean,
  ): Decision<TransactionRecord, Attempt<ProducerIdentity>> {
    const current = this.#transactions.get(request.transactionalId)
    if (current === undefined) return this.#create(request, newProducerId, hasRoom)
    if (isNext(current, request)) return BEING_COMPLETED
    requireNotReplaced(current, request)
    if (isPrepared(current)) return BEING_COMPLETED
    const nowMs = this.#clock.now()
    if (current.state === 'Ongoing') {
      // A producer that is fenced itself must not fence another one.
      const isFenced =
        request.producerId !== NO_PRODUCER_ID && request.producerEpoch !== current.producerEpoch
      if (isFenced && this.#rules.refusesInitWhenFenced) {
        throw new KafkaError(ErrorCode.PRODUCER_FENCED)
      }
      // The markers with this epoch fence the previous producer. The new one gets a higher epoch
      // when it tries again.
      const record = recordOf(fenceProducer(current, nowMs))
      return { records: [record], response: 'being completed' }
    }
    const wasAborted = current.state === 'CompleteAbort' && request.producerId !== NO_PRODUCER_ID
    const staysFenced = this.#rules.keepsFencedAfterAbort && !request.isOwn
    if (staysFenced && wasAborted && request.producerEpoch !== current.producerEpoch) {
      throw new KafkaError(ErrorCode.PRODUCER_FENCED)
    }
    const needsId = needsNewProducerId(current, request)
    if (needsId && newProducerId === undefined) return NEEDS_ID
    const epochs = nextEpochs(current, request, needsId ? newProducerId : undefined)
    if (epochs === undefined && !(wasAborted && this.#rules.forgetsAbortAtInit)) {
      return { records: [], response: { response: identityOf(current) } }
    }
    const next = ready(current, epochs ?? current, request.timeoutMs, nowMs)
    return { records: [recordOf(next)], response: { response: identityOf(next) } }
  }

  #create(
    { transactionalId, timeoutMs }: InitRequest,
    newProducerId: number | undefined,
    hasRoom: () => boolean,
  ): Decision<TransactionRecord, Attempt<ProducerIdentity>> {
    if (transactionalId.length > MAX_NEW_ID_LENGTH) {
      throw new KafkaError(ErrorCode.INVALID_REQUEST, 'the transactional id is too long')
    }
    if (newProducerId === undefined) return NEEDS_ID
    if (!hasRoom()) return NEEDS_ROOM
    const created = this.#growing({
      transactionalId,
      state: 'Empty',
      producerId: newProducerId,
      producerEpoch: 0,
      lastProducerEpoch: NO_PRODUCER_EPOCH,
      previousProducerId: newProducerId,
      nextProducerId: NO_PRODUCER_ID,
      timeoutMs,
      clientVersion: 0,
      partitions: NO_PARTITIONS,
      startMs: -1,
      lastUpdateMs: this.#clock.now(),
    })
    const response = { producerId: newProducerId, producerEpoch: 0 }
    return { records: [created], response: { response } }
  }

  /** Adds partitions to the transaction, which begins with the first of them. */
  add(request: AddRequest): Decision<TransactionRecord, Attempt<undefined>> {
    const current = this.#require(request)
    if (isPrepared(current)) return BEING_COMPLETED
    const isOngoing = current.state === 'Ongoing'
    const known = isOngoing ? current.partitions : NO_PARTITIONS
    const partitions = withPartitions(known, request.partitions)
    if (partitions === undefined && isOngoing)
      return { records: [], response: { response: undefined } }
    const nowMs = this.#clock.now()
    const record = this.#growing({
      ...current,
      state: 'Ongoing',
      // A producer that writes has received its epoch, so it will not retry with the one before.
      lastProducerEpoch: NO_PRODUCER_EPOCH,
      previousProducerId: current.producerId,
      partitions: partitions ?? known,
      clientVersion: request.clientVersion,
      startMs: isOngoing ? current.startMs : nowMs,
      lastUpdateMs: nowMs,
    })
    return { records: [record], response: { response: undefined } }
  }

  /**
   * Checks whether partitions belong to the transaction (KIP-890). Returns one code for each of
   * `partitions`, in order.
   */
  verify(
    request: ProducerIdentity & { readonly transactionalId: string },
    partitions: readonly { readonly topic: string; readonly partition: number }[],
  ): ErrorCode[] {
    const current = this.#require(request)
    if (isPrepared(current)) throw new KafkaError(ErrorCode.CONCURRENT_TRANSACTIONS)
    return partitions.map(({ topic, partition }) =>
      holds(current.partitions, topic, partition)
        ? ErrorCode.NONE
        : ErrorCode.TRANSACTION_ABORTABLE,
    )
  }

  end(
    request: EndRequest,
    newProducerId: number | undefined,
  ): Decision<TransactionRecord, Attempt<ProducerIdentity>> {
    const current = this.#transactions.get(request.transactionalId)
    if (current === undefined) throw new KafkaError(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    if (isNext(current, request)) return BEING_COMPLETED
    const verdict = judgeEnd(current, request, this.#rules)
    if (verdict === 'being done') return BEING_COMPLETED
    if (verdict === 'done') return { records: [], response: { response: afterEnd(current) } }
    const needsId = endNeedsProducerId(current, request)
    if (needsId && newProducerId === undefined) return NEEDS_ID
    const nextId = needsId ? (newProducerId ?? NO_PRODUCER_ID) : NO_PRODUCER_ID
    const isEmpty = verdict === 'prepare empty'
    const next = prepareEnd(current, request, isEmpty, nextId, this.#clock.now())
    return { records: [recordOf(next)], response: { response: afterEnd(next) } }
  }

  /** Completes a transaction whose markers are all written. Repeated calls have no effect. */
  complete(decided: Transaction): Decision<TransactionRecord, undefined> {
    const current = this.#transactions.get(decided.transactionalId)
    if (current !== decided) return { records: [], response: undefined }
    return {
      records: [recordOf(completeTransaction(current, this.#clock.now()))],
      response: undefined,
    }
  }

  #require(request: ProducerIdentity & { readonly transactionalId: string }): Transaction {
    const current = this.#transactions.get(request.transactionalId)
    if (current !== undefined && isNext(current, request)) return current
    if (current === undefined || current.producerId !== request.producerId) {
      throw new KafkaError(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
    }
    if (current.producerEpoch !== request.producerEpoch) {
      throw new KafkaError(ErrorCode.PRODUCER_FENCED)
    }
    return current
  }

  /**
   * Returns the record of a transaction that is new or has grown. Throws if the record does not fit
   * into a batch, so that every stored transaction can also be ended.
   */
  #growing(transaction: Transaction): TransactionRecord {
    const record = recordOf(transaction)
    if (!this.#host.fits([record])) {
      throw new KafkaError(ErrorCode.POLICY_VIOLATION, 'the transaction has too many partitions')
    }
    return record
  }

  // For administrators

  describe(transactionalId: string): Transaction | undefined {
    return this.#transactions.get(transactionalId)
  }

  list(isWanted: (listing: TransactionListing) => boolean): TransactionListing[] {
    const nowMs = this.#clock.now()
    const listed: TransactionListing[] = []
    for (const { transactionalId, producerId, state, startMs } of this.#transactions.values()) {
      const listing = { transactionalId, producerId, state, durationMs: nowMs - startMs }
      if (isWanted(listing)) listed.push(listing)
    }
    return listed
  }

  // The limit on ids

  get idCount(): number {
    return this.#transactions.size
  }

  get ongoingCount(): number {
    return this.#ongoing.size
  }

  oldestIdle(count: number): Transaction[] {
    const idle: Transaction[] = []
    for (const transaction of this.#transactions.values()) {
      if (idle.length >= count) break
      if (isIdle(transaction)) idle.push(transaction)
    }
    return idle
  }

  /** Forgets those of the idle ids that are in this shard and unchanged, as if they had expired. */
  evict(idle: readonly Transaction[]): Decision<TransactionRecord, undefined> {
    const records = idle
      .filter((each) => this.#transactions.get(each.transactionalId) === each)
      .map(({ transactionalId }) => ({ transactionalId, transaction: null }))
    return { records, mayBeSplit: true, canBeRefused: true, response: undefined }
  }

  // Time

  #scheduleTimeouts(): void {
    const key = 'transaction.abort.timed.out.transaction.cleanup.interval.ms'
    this.#host.deadlines.set(
      this.#timeoutDeadline,
      this.#clock.monotonicMs() + this.#config.get(key),
    )
  }

  #abortTimedOut(): readonly TransactionRecord[] {
    this.#scheduleTimeouts()
    const monotonicMs = this.#clock.monotonicMs()
    const nowMs = this.#clock.now()
    const records: TransactionRecord[] = []
    for (const [transactionalId, sinceMs] of this.#ongoing) {
      const transaction = this.#transactions.get(transactionalId)
      if (transaction === undefined || monotonicMs - sinceMs <= transaction.timeoutMs) continue
      const { producerId, producerEpoch, timeoutMs } = transaction
      const fields = { transactionalId, producerId, producerEpoch, timeoutMs }
      this.#logger.info(fields, 'a transaction timed out and will be aborted')
      records.push(recordOf(fenceProducer(transaction, nowMs)))
    }
    return records
  }

  #scheduleExpiry(): void {
    const key = 'transaction.remove.expired.transaction.cleanup.interval.ms'
    this.#host.deadlines.set(
      this.#expiryDeadline,
      this.#clock.monotonicMs() + this.#config.get(key),
    )
  }

  /** Checks one slice of the ids. The next slice follows at once, until all have been checked. */
  #forgetExpired(): readonly TransactionRecord[] {
    this.#expiryRest ??= this.#transactions.values()
    const expirationMs = this.#config.get('transactional.id.expiration.ms')
    const nowMs = this.#expiryTimeMs()
    const records: TransactionRecord[] = []
    for (let count = 0; count < TRANSACTIONS_PER_SWEEP; count++) {
      const next = this.#expiryRest.next()
      if (next.done) {
        this.#expiryRest = undefined
        this.#scheduleExpiry()
        return records
      }
      const { transactionalId, lastUpdateMs } = next.value
      if (!isIdle(next.value) || nowMs - lastUpdateMs < expirationMs) continue
      records.push({ transactionalId, transaction: null })
    }
    this.#host.deadlines.set(this.#expiryDeadline, this.#clock.monotonicMs())
    return records
  }
}

function recordOf(transaction: Transaction): TransactionRecord {
  return { transactionalId: transaction.transactionalId, transaction }
}

function minuteOf({ lastUpdateMs }: Transaction): number {
  return Math.floor(lastUpdateMs / 60_000)
}

function identityOf({ producerId, producerEpoch }: Transaction): ProducerIdentity {
  return { producerId, producerEpoch }
}
