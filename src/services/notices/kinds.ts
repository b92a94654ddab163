/** `error` says that work has stopped, and `warning` that data is wrong or missing. Both alert. */
export type Severity = 'error' | 'warning' | 'info'

/** The severity of each kind of notice. docs/reference/notices.md says what each means. */
export const KINDS = {
  failed: 'error',
  'held-up': 'error',
  unassigned: 'error',
  'refused-writes': 'error',
  'missing-changes': 'warning',
  'missing-rows': 'warning',
  'stale-rows': 'warning',
  'wrong-values': 'warning',
  'unusable-key': 'warning',
  'missing-column': 'warning',
  'skipped-records': 'warning',
  'lost-records': 'warning',
  'dead-letters': 'warning',
  advice: 'info',
} as const satisfies Record<string, Severity>

export type NoticeKind = keyof typeof KINDS
