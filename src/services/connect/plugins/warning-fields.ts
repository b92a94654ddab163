import type { NoticeKind } from '../../notices/kinds.ts'

/** The fields that a converter or a transform logs with a warning. They make its notice. */
export interface WarningFields {
  /** Without a kind, the warning is advice. */
  readonly kind?: NoticeKind | undefined
  readonly topic?: string
}
