import { ErrorCode } from '#protocol'
import type { Clock, Logger, StartThread } from '../../../env/env.ts'
import type { Admission, AppendRules } from '../writing/append-check.ts'
import { noteFindings } from '../writing/plain-records.ts'
import { CheckThread } from './check-thread.ts'
import type { FromThread, Verdict } from './messages.ts'

/** Threads that one connection may use. The pool has one more, so that others never wait for it. */
const MAX_THREADS_PER_CONNECTION = 4
/** The most batches of a connection that are checked before their turn to be appended. */
export const MAX_CHECKED_AHEAD = 8
/** The bytes of waiting batches and their results from which a connection's next request waits. */
export const MAX_CONNECTION_BYTES = 8 * 1024 * 1024
/** The limit on the waiting bytes of all connections. Each may always have one request running. */
export const MAX_POOL_BYTES = 64 * 1024 * 1024
/**
 * The most closed connections whose batches are still checked, as a producer with acks=0 expects.
 * Closing would otherwise be a way around the other limits.
 */
export const MAX_CLOSED_CONNECTIONS = 100
/** After a thread has failed, batches are checked on the event loop for this time. */
export const RETRY_MS = 10_000

/** The refusal for a closed connection. It is retriable, so that later batches do not overtake. */
const abandoned: Verdict = {
  kind: 'refused',
  defect: { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, message: 'the connection is closed' },
}

export interface CheckPoolOptions {
  readonly startThread: StartThread
  readonly cores: number
  readonly clock: Clock
  readonly logger: Logger
}

export interface Connection {
  readonly closed: boolean
}

/** The check of one batch, whose memory must not change until it is finished. */
export class Check {
  readonly batch: Buffer
  readonly rules: AppendRules
  /** The result of the check. It stays undefined if no thread could do the check. */
  verdict: Verdict | undefined
  state: 'queued' | 'running' | 'finished' = 'queued'
  /** True if the check started before its batch was the next to be appended. */
  isAhead = false
  /** Wakes the caller of `finished`. It is set once the batch is the next to be appended. */
  wake: (() => void) | undefined

  constructor(batch: Buffer, rules: AppendRules) {
    this.batch = batch
    this.rules = rules
  }

  /** Applies the verdict to the batch or a copy of it, and returns what `admit` would have. */
  apply(batch: Buffer): Admission | undefined {
    const { verdict } = this
    if (verdict === undefined) return undefined
    if (verdict.kind === 'refused') return verdict.defect
    let admitted = batch
    if (verdict.kind === 'kept') batch.set(verdict.header)
    else
      admitted = Buffer.from(verdict.batch.buffer, verdict.batch.byteOffset, verdict.batch.length)
    if (verdict.findings !== undefined) noteFindings(admitted, verdict.findings)
    return admitted
  }

  get resultBytes(): number {
    const { verdict } = this
    if (verdict === undefined || verdict.kind === 'refused') return 0
    const recordBytes = verdict.findings?.records?.length ?? 0
    return recordBytes + (verdict.kind === 'converted' ? verdict.batch.length : 0)
  }
}

interface Account {
  readonly connection: Connection
  /** The checks that have not started, in order. */
  readonly queue: Check[]
  running: number
  ahead: number
  heldBytes: number
  /** The work that threads have done for the connection. The one with the least is served next. */
  work: number
}

/**
 * Threads that decompress, check and convert batches, shared fairly by connections. They are not
 * those of libuv, where this work would delay writes and syncs.
 */
export class CheckPool {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #threads: readonly CheckThread[]
  readonly #accounts = new WeakMap<Connection, Account>()
  /** The accounts with queued checks. */
  readonly #waiting = new Set<Account>()
  #heldBytes = 0
  /** The work of the connection served last. None starts with less: idling earns no credit. */
  #work = 0
  #unavailableUntilMs = Number.NEGATIVE_INFINITY
  #isStopped = false

  constructor({ startThread, cores, clock, logger }: CheckPoolOptions) {
    this.#clock = clock
    this.#logger = logger
    const length = Math.min(cores, MAX_THREADS_PER_CONNECTION) + 1
    this.#threads = Array.from({ length }, () => new CheckThread(startThread, clock))
  }

  /** Queues a check, which must be passed to `finished` or `cancel` later. */
  submit(connection: Connection, batch: Buffer, rules: AppendRules): Check {
    const account = this.#accountOf(connection)
    const check = new Check(batch, rules)
    account.work = Math.max(account.work, this.#work)
    account.queue.push(check)
    this.#waiting.add(account)
    this.#dispatch()
    return check
  }

  /** Resolves when the check of the connection's next batch to append is finished. */
  async finished(connection: Connection, check: Check): Promise<void> {
    const account = this.#accountOf(connection)
    if (check.state !== 'finished') {
      await new Promise<void>((resolve) => {
        check.wake = resolve
        if (check.state === 'running') return
        const { queue } = account
        if (queue[0] !== check) queue.unshift(...queue.splice(queue.indexOf(check), 1))
        this.#dispatch()
      })
    }
    if (check.isAhead) account.ahead--
    this.hold(connection, -check.resultBytes)
    this.#dispatch()
  }

  /** Gives up a check whose batch will not be appended. */
  cancel(connection: Connection, check: Check): void {
    const account = this.#accountOf(connection)
    if (check.state === 'queued') this.#take(account, account.queue.indexOf(check))
    else void this.finished(connection, check)
  }

  /** Counts memory of batches that wait for a check, or behind one. Negative bytes release it. */
  hold(connection: Connection, bytes: number): void {
    this.#accountOf(connection).heldBytes += bytes
    this.#heldBytes += bytes
  }

  /** Reports whether the next request of the connection has to wait for the earlier ones. */
  isFullFor(connection: Connection): boolean {
    const { heldBytes } = this.#accountOf(connection)
    return heldBytes >= MAX_CONNECTION_BYTES || this.#heldBytes >= MAX_POOL_BYTES
  }

  /** Ends the threads. All checks finish without a verdict. */
  stop(): void {
    this.#isStopped = true
    for (const thread of this.#threads) thread.end(new Error('the broker stops'))
    this.#dispatch()
  }

  #accountOf(connection: Connection): Account {
    let account = this.#accounts.get(connection)
    if (account === undefined) {
      account = { connection, queue: [], running: 0, ahead: 0, heldBytes: 0, work: 0 }
      this.#accounts.set(connection, account)
    }
    return account
  }

  #dispatch(): void {
    if (this.#waiting.size === 0) return
    if (this.#isStopped || this.#clock.monotonicMs() < this.#unavailableUntilMs) {
      for (const account of this.#waiting) this.#finishAll(account, undefined)
    }
    // The first idle thread is always preferred, so that the others can time out and end.
    for (const thread of this.#threads) {
      if (thread.isBusy) continue
      const account = this.#next()
      if (account === undefined) return
      this.#run(thread, account)
    }
  }

  #next(): Account | undefined {
    let next: Account | undefined
    let closed = 0
    for (const account of this.#waiting) {
      if (account.connection.closed && ++closed > MAX_CLOSED_CONNECTIONS) {
        this.#finishAll(account, abandoned)
      } else if (this.#mayStart(account) && account.work < (next?.work ?? Infinity)) next = account
    }
    return next
  }

  #mayStart({ queue, running, ahead }: Account): boolean {
    if (running >= this.#threads.length - 1) return false
    if (queue[0]!.wake !== undefined) return true
    // Checks ahead are limited: even a small batch may give a result of `max.message.bytes`.
    return ahead < MAX_CHECKED_AHEAD && this.#heldBytes < MAX_POOL_BYTES
  }

  #run(thread: CheckThread, account: Account): void {
    const check = this.#take(account, 0)
    check.state = 'running'
    check.isAhead = check.wake === undefined
    if (check.isAhead) account.ahead++
    account.running++
    this.#work = Math.max(this.#work, account.work)
    thread.check(check.batch, check.rules, (outcome: FromThread | Error) => {
      account.running--
      if ('verdict' in outcome) account.work += outcome.work + check.batch.length
      else this.#failed(outcome)
      this.#finish(account, check, 'verdict' in outcome ? outcome.verdict : undefined)
      this.#dispatch()
    })
  }

  #failed(error: Error): void {
    if (this.#isStopped) return
    this.#unavailableUntilMs = this.#clock.monotonicMs() + RETRY_MS
    this.#logger.warn({ err: error, retryMs: RETRY_MS }, 'a thread that checks batches failed')
  }

  #take(account: Account, index: number): Check {
    const [check] = account.queue.splice(index, 1)
    if (account.queue.length === 0) this.#waiting.delete(account)
    return check!
  }

  #finishAll(account: Account, verdict: Verdict | undefined): void {
    this.#waiting.delete(account)
    for (const check of account.queue.splice(0)) this.#finish(account, check, verdict)
  }

  #finish(account: Account, check: Check, verdict: Verdict | undefined): void {
    check.verdict = verdict
    check.state = 'finished'
    this.hold(account.connection, check.resultBytes)
    check.wake?.()
  }
}
