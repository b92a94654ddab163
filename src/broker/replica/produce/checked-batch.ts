import type { SchemaVerdict } from '../../../records/schema-verdict.ts'
import type { Admission } from '../../log/writing/append-check.ts'
import type { AppendResult } from '../../log/writing/append-result.ts'
import { findingsOf, noteFindings } from '../../log/writing/plain-records.ts'
import type { Partition } from '../partition.ts'
import type { AppendRequest } from './append-request.ts'
import { keepBatch } from './batch-checks.ts'

/** A producer's connection, or a writer in this process. All its batches share this object. */
export interface Sender {
  readonly connectionId: number
  readonly remoteAddress: string
  readonly principal: { readonly name: string }
  readonly closed: boolean
}

export const NO_CONNECTION = -1
/** Why a batch that `isOverdue` is refused. */
export const OVERDUE = 'the checks of earlier batches on this connection have taken too long'

export function senderInProcess(name: string): Sender {
  return {
    connectionId: NO_CONNECTION,
    remoteAddress: 'in process',
    principal: { name },
    closed: false,
  }
}

/** A batch on its way through `ProducerChecks`, with what it has waited for. */
export class CheckedBatch {
  readonly request: AppendRequest
  readonly partition: Partition
  readonly sender: Sender
  readonly arrivedMs: number
  batch: Buffer
  /** The result of `admit`, which must not run twice: it writes into the header. */
  admitted: Admission | undefined
  /** The work that the batch waits for before it is checked again. It never rejects. */
  waiting: Promise<void> | undefined
  hasAwaitedBacklog = false
  /** True once back-pressure has delayed the batch, so that it is counted only once. */
  wasHeld = false
  /** True once back-pressure has let the batch through. */
  isLetThrough = false
  /** True once the search for the batch's keys in other partitions has begun. */
  hasSoughtKeys = false
  /** True if checks have delayed the batch so long that it is refused rather than wait again. */
  isOverdue = false
  verdict: SchemaVerdict | undefined
  /** The refusal of the batch, which is kept so that it is counted and logged only once. */
  refusal: AppendResult | undefined
  #isKept = false

  constructor(
    request: AppendRequest,
    partition: Partition,
    batch: Buffer,
    admitted: Admission | undefined,
    sender: Sender,
    arrivedMs: number,
  ) {
    this.request = request
    this.partition = partition
    this.batch = batch
    this.admitted = admitted
    this.sender = sender
    this.arrivedMs = arrivedMs
  }

  get isWaiting(): boolean {
    return this.waiting !== undefined
  }

  /** The size of the decompressed records that the check of the batch has kept in memory. */
  get plainBytes(): number {
    const { admitted } = this
    return Buffer.isBuffer(admitted) ? (findingsOf(admitted)?.records?.length ?? 0) : 0
  }

  /** Moves the batch to memory that outlasts the handler of its request. */
  keep(): void {
    if (this.#isKept) return
    this.#isKept = true
    const kept = keepBatch(this.batch)
    const findings = findingsOf(this.batch)
    if (findings !== undefined) noteFindings(kept, findings)
    if (this.admitted === this.batch) this.admitted = kept
    this.batch = kept
  }

  waitFor(work: Promise<void>): undefined {
    this.keep()
    this.waiting = work
    return undefined
  }
}
