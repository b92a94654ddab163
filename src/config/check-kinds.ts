/** The kinds of findings, by the names that `--check-allow` and `--check-fail` take. */
export const CHECK_KINDS = [
  'split-key',
  'acks-zero',
  'duplicates',
  'producer-per-record',
  'commit-one-short',
  'skipped-records',
  'mixed-subscriptions',
  'member-timeout',
  'unread-topic',
  'unwritten-topic',
  'open-transaction',
  'aborted-read',
  'removed-version',
  'no-client',
  'internal-error',
  'acks-one',
  'no-idempotence',
  'single-replica',
  'no-commits',
  'unsafe-idempotence',
  'stopped-consumer',
  'backward-commit',
  'no-redelivery',
] as const

export type CheckKind = (typeof CHECK_KINDS)[number]
