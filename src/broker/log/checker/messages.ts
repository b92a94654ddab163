import type { BatchDefect } from '../../../records/validate.ts'
import type { AppendRules } from '../append-check.ts'

/** A batch to check. The thread may write into `memory` until it has replied. */
export interface ToThread {
  /** Starts with the batch. Shared, because a message would need fresh memory for each copy. */
  readonly memory: SharedArrayBuffer
  readonly sizeBytes: number
  readonly rules: AppendRules
}

export type Verdict =
  | { readonly kind: 'refused'; readonly defect: BatchDefect }
  /** The batch keeps its records, and gets this header. */
  | { readonly kind: 'kept'; readonly header: Uint8Array }
  /** This batch is stored instead. */
  | { readonly kind: 'converted'; readonly batch: Uint8Array }

export interface FromThread {
  readonly verdict: Verdict
  /** What the check has added to `codecWork()`. */
  readonly work: number
}
