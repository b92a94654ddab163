import type { SchemaVerdict } from '../../records/schema-verdict.ts'
import type { Admission } from '../log/append-check.ts'
import type { AppendResult } from '../log/append-result.ts'
import { findingsOf, noteFindings } from '../log/plain-records.ts'
import type { AppendRequest } from './append-request.ts'
import { keepBatch } from './batch-checks.ts'
import type { Partition } from './partition.ts'

/** The connection of a producer, or a writer in this process. The same object for all its batches. */
export interface Sender {
  readonly connectionId: number
  readonly remoteAddress: string
  readonly principal: { readonly name: string }
  readonly closed: boolean
}

export const NO_CONNECTION = -1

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
  batch: Buffer
  /** The result of `admit`, which must not run twice: it writes into the header. */
  admitted: Admission | undefined
  /** Never rejects. */
  waiting: Promise<void> | undefined
  hasAwaitedBacklog = false
  /** So that it is counted once. */
  wasHeld = false
  /** True once back-pressure has let it through. */
  isLetThrough = false
  /** True once other partitions are searched for its keys. */
  hasSoughtKeys = false
  verdict: SchemaVerdict | undefined
  /** Kept, so that it is counted and logged once. */
  refusal: AppendResult | undefined
  #isKept = false

  constructor(
    request: AppendRequest,
    partition: Partition,
    batch: Buffer,
    admitted: Admission | undefined,
    sender: Sender,
  ) {
    this.request = request
    this.partition = partition
    this.batch = batch
    this.admitted = admitted
    this.sender = sender
  }

  get isWaiting(): boolean {
    return this.waiting !== undefined
  }

  /** Size of the records that its check has decompressed and kept. */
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
