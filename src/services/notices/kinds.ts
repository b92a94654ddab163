/** `error` says that work has stopped, and `warning` that data is wrong or missing. Both alert. */
export type Severity = 'error' | 'warning' | 'info'

/** The severity and the meaning of each kind of notice. Each kind has an alert of its own. */
export const KINDS = {
  failed: ['error', 'The work has failed.'],
  'held-up': ['error', 'The work waits for something, such as a topic, a server or a permission.'],
  unassigned: ['error', 'No node runs the work.'],
  'refused-writes': ['error', 'PostgreSQL refuses updates and deletes of a published table.'],
  'missing-changes': ['warning', 'Changes of something that was asked for are not being copied.'],
  'missing-rows': ['warning', 'A topic, a copy or a result lacks rows.'],
  'stale-rows': ['warning', 'A topic, a copy or a result keeps rows that were deleted.'],
  'wrong-values': ['warning', 'Values differ from those of the source.'],
  'unusable-key': ['warning', 'The key of a table does not lead changes to their rows.'],
  'missing-column': [
    'warning',
    'Records lack a column or a field that is read, written or masked.',
  ],
  'skipped-records': ['warning', 'Records were left out, and are not in a dead-letter topic.'],
  'lost-records': ['warning', 'Records were removed before they were read.'],
  'dead-letters': ['warning', 'Records wait in a dead-letter topic.'],
  advice: [
    'info',
    'The data is right, and there is something to know about it or about a setting.',
  ],
} as const satisfies Record<string, readonly [Severity, string]>

export type NoticeKind = keyof typeof KINDS
