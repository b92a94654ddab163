import { ErrorCode } from '#protocol'
import { BrokerError } from './broker-error.ts'
import type { Committer } from './committed-offsets.ts'
import type { KafkaClient } from './kafka-client.ts'
import {
  Producer,
  type ProducerIdentity,
  type ProducerOptions,
  type RecordToSend,
} from './producer.ts'
import type { Position } from './topic-partition.ts'
import { TransactionSession, type TransactionSettings } from './transaction-session.ts'

export interface TransactionalProducerOptions extends Partial<Omit<ProducerOptions, 'acks'>> {
  readonly transactionalId: string
  /** The coordinator aborts a transaction that takes longer, and fences its producer. */
  readonly transactionTimeoutMs?: number
}

/** The producer has lost its transactional id. `init` would take it back. */
export class ProducerFencedError extends BrokerError {
  override readonly name = 'ProducerFencedError'

  constructor(transactionalId: string) {
    const reason = 'another one has taken over, or its transaction has timed out'
    super(ErrorCode.PRODUCER_FENCED, `the producer ${transactionalId} is fenced: ${reason}`)
  }
}

/** A part of the transaction has failed. After `abort`, the producer can begin the next. */
export class TransactionAbortableError extends BrokerError {
  override readonly name = 'TransactionAbortableError'
  override readonly cause: Error

  constructor(cause: Error) {
    super(ErrorCode.TRANSACTION_ABORTABLE, `the transaction must be aborted: ${cause.message}`)
    this.cause = cause
  }
}

const TRANSACTION_TIMEOUT_MS = 60_000

const FENCED: ReadonlySet<number> = new Set([
  ErrorCode.PRODUCER_FENCED,
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.INVALID_PRODUCER_ID_MAPPING,
])

/** The producer's states, each with the words that error messages use for it. */
const STATES = {
  new: 'init has not succeeded',
  ready: 'no transaction is open',
  open: 'a transaction is open',
  busy: 'another call is in progress',
  committing: 'the outcome of commit is unknown, and it must be repeated',
  aborting: 'abort has failed, and must be repeated',
} as const

type State = keyof typeof STATES

/** The state of one producer epoch. Each has its own `Producer`, since sequence numbers restart. */
interface Epoch {
  readonly session: TransactionSession
  readonly producer: Producer
  /** Promises for the records and offsets in flight. They never reject. */
  readonly pending: Set<Promise<unknown>>
  /** The first failure in this epoch, after which the transaction can only be aborted. */
  failure: ProducerFencedError | TransactionAbortableError | undefined
}

/**
 * Writes records and the offsets of groups in transactions (KIP-98), one at a time: `init` once,
 * then `begin`, `send` and `sendOffsets`, and `commit` or `abort`. A call out of this order rejects
 * with a `TypeError`. Temporary errors are retried until the timeout in the client's settings.
 */
export class TransactionalProducer {
  readonly #client: KafkaClient
  readonly #settings: TransactionSettings
  readonly #producerOptions: Partial<ProducerOptions>
  #state: State = 'new'
  #epoch: Epoch | undefined

  constructor(client: KafkaClient, options: TransactionalProducerOptions) {
    const { transactionalId, transactionTimeoutMs = TRANSACTION_TIMEOUT_MS, ...others } = options
    this.#client = client
    this.#settings = { transactionalId, transactionTimeoutMs }
    this.#producerOptions = { ...others, acks: -1 }
  }

  get identity(): ProducerIdentity | undefined {
    return this.#epoch?.session.identity
  }

  /**
   * Fences all earlier producers with this transactional id. Resolves when the transaction that one
   * of them has left behind is aborted, or complete if it was committed.
   */
  async init(): Promise<void> {
    if (this.#state === 'busy') throw new TypeError(`cannot init: ${STATES.busy}`)
    await this.#change('ready', 'new', async () => {
      if (this.#epoch !== undefined) await this.#cancel(this.#epoch)
      this.#epoch = undefined
      await this.#nextEpoch()
    })
  }

  async begin(): Promise<void> {
    const epoch = this.#require('begin', 'ready')
    await this.#change('open', 'ready', async () => {
      // A new epoch follows a failure, since sequences are unknown and lost requests may still
      // arrive.
      if (epoch.failure === undefined && !epoch.session.hasLostRequest) return
      await this.#nextEpoch(epoch.session.identity)
    })
  }

  /**
   * As `Producer.send`. There is no need to wait for `delivery`: if a record fails, so does
   * `commit`. Both reject with `ProducerFencedError` or `TransactionAbortableError`.
   */
  send(record: RecordToSend): Promise<{ readonly delivery: Promise<Position> }> {
    return this.#send((producer) => producer.send(record))
  }

  /** Like `send`, for many records with one `delivery`. */
  sendAll(records: readonly RecordToSend[]): Promise<{ readonly delivery: Promise<void> }> {
    return this.#send((producer) => producer.sendAll(records))
  }

  /**
   * Makes these offsets of a group part of the transaction. If `committer` is a member that the
   * group has replaced, the transaction must be aborted (KIP-447).
   */
  async sendOffsets(committer: Committer, positions: readonly Position[]): Promise<void> {
    const epoch = this.#require('send offsets', 'open')
    if (epoch.failure !== undefined) throw epoch.failure
    await this.#track(epoch, epoch.session.sendOffsets(committer, positions))
  }

  /**
   * Waits for all records, and commits. Readers see the records a moment later. If it rejects with
   *
   * - `TransactionAbortableError`, nothing is committed;
   * - `ProducerFencedError`, nothing is committed, unless the response to an attempt was lost;
   * - another error, the outcome is unknown: repeat `commit`, or call `init` and read.
   */
  async commit(): Promise<void> {
    const epoch = this.#require('commit', 'open', 'committing')
    this.#state = 'busy'
    await Promise.all(epoch.pending)
    if (epoch.failure !== undefined) {
      this.#state = 'open'
      throw epoch.failure
    }
    await this.#change('ready', 'committing', () => epoch.session.end('commit'))
  }

  /** Aborts the transaction. Records that are not sent yet fail. */
  async abort(): Promise<void> {
    const epoch = this.#require('abort', 'open', 'aborting')
    await this.#change('ready', 'aborting', async () => {
      await this.#cancel(epoch)
      await epoch.session.end('abort')
    })
  }

  async #send<Value>(
    queue: (producer: Producer) => Promise<{ readonly delivery: Promise<Value> }>,
  ): Promise<{ readonly delivery: Promise<Value> }> {
    const epoch = this.#require('send', 'open')
    if (epoch.failure !== undefined) throw epoch.failure
    const queued = queue(epoch.producer)
    const delivery = this.#track(
      epoch,
      queued.then((each) => each.delivery),
    )
    await queued.catch(() => delivery)
    return { delivery }
  }

  #require(action: string, ...states: readonly State[]): Epoch {
    const epoch = this.#epoch
    if (epoch?.failure instanceof ProducerFencedError) throw epoch.failure
    if (epoch !== undefined && states.includes(this.#state)) return epoch
    throw new TypeError(`cannot ${action}: ${STATES[this.#state]}`)
  }

  async #change(onSuccess: State, onFailure: State, run: () => Promise<void>): Promise<void> {
    this.#state = 'busy'
    try {
      await run()
      this.#state = onSuccess
    } catch (error) {
      this.#state = onFailure
      throw isFencing(error) && this.#epoch !== undefined ? this.#fail(this.#epoch, error) : error
    }
  }

  async #nextEpoch(previous?: ProducerIdentity): Promise<void> {
    const session = await TransactionSession.open(this.#client, this.#settings, previous)
    const producer = new Producer(this.#client, this.#producerOptions, session)
    this.#epoch = { session, producer, pending: new Set(), failure: undefined }
  }

  /**
   * Fails the unsent records, and waits for the requests in flight: a request that arrived after
   * the abort would begin a new transaction.
   */
  async #cancel(epoch: Epoch): Promise<void> {
    if (epoch.pending.size === 0) return
    this.#fail(epoch, new Error('it was abandoned before all of it was sent'))
    await Promise.all(epoch.pending)
  }

  #track<Value>(epoch: Epoch, work: Promise<Value>): Promise<Value> {
    const result = work.catch((error: unknown) => {
      throw error instanceof Error ? this.#fail(epoch, error) : error
    })
    const forget = () => epoch.pending.delete(settled)
    const settled: Promise<unknown> = result.then(forget, forget)
    epoch.pending.add(settled)
    return result
  }

  /** Marks the epoch as failed, and returns the error that the caller should throw. */
  #fail(epoch: Epoch, error: Error): Error {
    const isFirst = epoch.failure === undefined
    if (isFencing(error)) epoch.failure = new ProducerFencedError(this.#settings.transactionalId)
    epoch.failure ??= new TransactionAbortableError(error)
    if (isFirst) epoch.producer.cancel(epoch.failure)
    return epoch.failure
  }
}

export function isFencing(error: unknown): error is BrokerError {
  return error instanceof BrokerError && FENCED.has(error.code)
}
