import type { Cleaned, CleanedFile, CleaningJob } from './cleaning-job.ts'

export type ToThread =
  | { readonly kind: 'job'; readonly job: CleaningJob }
  /** The answer to a `file` message: whether that file has replaced the original segments. */
  | { readonly kind: 'reply'; readonly isTaken: boolean }
  /** The answer to a `step` message, with the scheduler's budget for the device. */
  | { readonly kind: 'turn'; readonly deviceBytes: number }

export type FromThread =
  | { readonly kind: 'step'; readonly sizeBytes: number }
  | { readonly kind: 'file'; readonly file: CleanedFile }
  | { readonly kind: 'done'; readonly cleaned: Cleaned }
  | {
      readonly kind: 'failed'
      /** CleaningEnded or DiskError; Error for a bug; any other name for unreadable data. */
      readonly name: string
      readonly message: string
      readonly code: string
      readonly path: string
    }
