import type { BatchDefect } from '../../../records/validate.ts'
import type { AppendRules } from '../writing/append-check.ts'
import type { Findings } from '../writing/plain-records.ts'

/** A batch to check. It stays at the start of the shared memory until the thread has replied. */
export interface ToThread {
  /** The shared memory, or undefined if it is unchanged. Reusing it avoids allocations. */
  readonly memory: SharedArrayBuffer | undefined
  readonly sizeBytes: number
  readonly rules: AppendRules
}

/**
 * Copies into or out of shared memory. `copy` and `set` do that byte by byte unless both sides are
 * aligned, which takes fifteen times as long. The codec rows of bench/kafka-rows.ts use this path.
 */
export function copyShared(source: Buffer, target: Buffer): void {
  target.fill(source, 0, source.length)
}

export type Verdict =
  | { readonly kind: 'refused'; readonly defect: BatchDefect }
  /** The batch keeps its records, and gets this header. */
  | { readonly kind: 'kept'; readonly header: Uint8Array; readonly findings?: Findings | undefined }
  /** This batch is stored instead. */
  | {
      readonly kind: 'converted'
      readonly batch: Uint8Array
      readonly findings?: Findings | undefined
    }

export interface FromThread {
  readonly verdict: Verdict
  /** The codec work that the check took, by which connections are scheduled fairly. */
  readonly work: number
}
