import { ErrorCode } from '#protocol'
import type { Clock, Timer } from '../../../env/env.ts'
import { MAX_RECORD_ERRORS } from '../../../records/validate.ts'
import type { Admission } from '../../log/writing/append-check.ts'
import { type AppendResult, refuseAppend } from '../../log/writing/append-result.ts'
import { ACKS_ALL, ACKS_NONE, type Partition } from '../partition.ts'
import { PendingAppend } from './pending-appends.ts'

export interface RecordError {
  readonly batchIndex: number
  readonly batchIndexErrorMessage: string
}

const NO_RECORD_ERRORS: readonly RecordError[] = []

/**
 * One partition's part of a Produce request and of its response, in the shape of the protocol's
 * message, so that it can be encoded as it is. While it waits it is also the link in the
 * partition's queue, so that each batch costs one object.
 */
export class PartitionAppend extends PendingAppend {
  readonly index: number
  errorCode: ErrorCode = ErrorCode.NONE
  baseOffset = -1
  logAppendTimeMs = -1
  logStartOffset = -1
  recordErrors = NO_RECORD_ERRORS
  errorMessage: string | null = null
  currentLeader: { readonly leaderId: number; readonly leaderEpoch: number } | undefined = undefined
  readonly #request: AppendRequest

  constructor(request: AppendRequest, index: number) {
    super()
    this.#request = request
    this.index = index
  }

  get isWaiting(): boolean {
    return this.endOffset !== -1
  }

  fail(errorCode: ErrorCode, errorMessage: string | null): void {
    this.errorCode = errorCode
    this.errorMessage = errorMessage
    this.baseOffset = -1
    this.logAppendTimeMs = -1
    this.logStartOffset = -1
  }

  override settle(errorCode: ErrorCode): void {
    // The request has timed out and was answered, but the append continues.
    if (!this.isWaiting) return
    this.endOffset = -1
    if (errorCode !== ErrorCode.NONE) this.fail(errorCode, null)
    this.#request.settled(errorCode)
  }
}

/** The appends of one Produce request. */
export class AppendRequest {
  /** The pause that back-pressure asks of the producer. */
  throttleMs = 0
  /** When the request arrived, on the clock of connections. Waits for checks count from then. */
  arrivedMs: number | undefined = undefined
  /** The monotonic time until which back-pressure holds the batches of this request. */
  heldUntilMs: number | undefined = undefined
  /** True once a batch of this request has gone to the validator of schemas. */
  isBeingValidated = false
  readonly timeoutMs: number
  readonly #acks: number
  readonly #clock: Clock
  #waiting = 0
  #appends: PartitionAppend[] = []
  #failed = false
  /** How many more records the response may name. A record may take one byte, its error fifty. */
  #recordErrorsLeft = MAX_RECORD_ERRORS
  #timer: Timer | undefined
  #resolve: (() => void) | undefined

  constructor(acks: number, timeoutMs: number, clock: Clock) {
    this.#acks = acks
    this.timeoutMs = timeoutMs
    this.#clock = clock
  }

  /** True if a partition has refused its batch. */
  get failed(): boolean {
    return this.#failed
  }

  get isAnswered(): boolean {
    return this.#acks !== ACKS_NONE
  }

  /** Appends a batch. `checked` is the result of `admit` for it, if the caller has that. */
  append(partition: Partition, batch: Buffer, checked?: Admission): PartitionAppend {
    const append = new PartitionAppend(this, partition.index)
    this.#run(append, partition, batch, checked)
    if (append.isWaiting) this.#waiting += 1
    return append
  }

  /**
   * Reserves a place for a batch that cannot be appended yet. The request waits until `resume` or
   * `refuseDeferred` is called.
   */
  defer(index: number): PartitionAppend {
    this.#waiting += 1
    return new PartitionAppend(this, index)
  }

  resume(append: PartitionAppend, partition: Partition, batch: Buffer, checked?: Admission): void {
    this.#run(append, partition, batch, checked)
    if (!append.isWaiting) this.settled(append.errorCode)
    // The timer of the request may have fired before this batch was appended.
    else if (this.#acks === ACKS_ALL) this.#startTimer()
  }

  refuseDeferred(append: PartitionAppend, errorCode: ErrorCode, message?: string): void {
    append.fail(errorCode, message ?? null)
    this.settled(errorCode)
  }

  #run(append: PartitionAppend, partition: Partition, batch: Buffer, checked?: Admission): void {
    partition.produceRequests++
    const { remoteLog } = partition
    // A producer with acks=0 would not learn of the refusal, and so lose its batch.
    const isForNextLeader = remoteLog?.isDraining && this.isAnswered && partition.hasFollowers
    const result = isForNextLeader
      ? refuseAppend(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      : partition.append(batch, this.#acks, append, checked)
    if (result.errorCode !== ErrorCode.NONE) {
      this.#fail(append, partition, result)
      return
    }
    if (remoteLog !== undefined && this.#acks !== ACKS_ALL) {
      remoteLog.earlyAckOffset = partition.log.logEndOffset
    }
    append.baseOffset = result.baseOffset
    append.logAppendTimeMs = result.logAppendTimeMs
    append.logStartOffset = partition.log.logStartOffset
    if (append.isWaiting && this.#acks === ACKS_ALL) this.#appends.push(append)
  }

  /** Answers as if the log had refused the batch. */
  refuseWith(partition: Partition, result: AppendResult): PartitionAppend {
    const append = new PartitionAppend(this, partition.index)
    partition.produceRequests++
    this.#fail(append, partition, result)
    return append
  }

  #fail(append: PartitionAppend, partition: Partition, result: AppendResult): void {
    partition.failedProduceRequests++
    this.#failed = true
    append.fail(result.errorCode, result.message ?? null)
    if (result.recordErrors !== undefined) {
      // Even beyond the limit, the error of each batch names at least one of its records.
      const named = result.recordErrors.slice(0, Math.max(1, this.#recordErrorsLeft))
      this.#recordErrorsLeft -= named.length
      append.recordErrors = named.map(({ batchIndex, message }) => ({
        batchIndex,
        batchIndexErrorMessage: message,
      }))
    }
  }

  refuse(index: number, errorCode: ErrorCode, message: string | null = null): PartitionAppend {
    this.#failed = true
    const append = new PartitionAppend(this, index)
    append.fail(errorCode, message)
    return append
  }

  /** Resolves when no partition is waiting any more; undefined if none is. */
  whenSettled(): Promise<void> | undefined {
    if (this.#waiting === 0) return undefined
    return new Promise((resolve) => {
      this.#resolve = resolve
      // Only acks=all has a timeout. Most responses are ready at the end of this turn, so the timer
      // is created after that.
      if (this.#acks === ACKS_ALL) this.#clock.endOfTick(() => this.#startTimer())
    })
  }

  settled(errorCode: ErrorCode): void {
    if (errorCode !== ErrorCode.NONE) this.#failed = true
    this.#waiting -= 1
    if (this.#waiting > 0) return
    this.#timer?.cancel()
    this.#resolve?.()
  }

  #startTimer(): void {
    if (this.#waiting === 0 || this.#timer !== undefined) return
    this.#timer = this.#clock.after(Math.max(this.timeoutMs, 0), () => this.#expire())
  }

  /** Answers with REQUEST_TIMED_OUT. The batches stay in the log and may still be replicated. */
  #expire(): void {
    this.#timer = undefined
    for (const append of this.#appends) append.settle(ErrorCode.REQUEST_TIMED_OUT)
  }
}
