import { DAY_MS, type KeyRows, MINUTE_MS } from './row.ts'

/** Keys of the backup that a running cluster keeps in the bucket. */
export const backupKeys = {
  'ottla.remote.backup.interval.ms': {
    type: 'long',
    default: MINUTE_MS,
    min: 100,
    max: DAY_MS,
    dynamic: 'cluster',
    doc: 'How often the offsets of groups are copied to ottla.remote.storage.url, if they have changed. Topics, configs, users, ACLs and schemas are copied soon after a change, and at least as often.',
  },
} as const satisfies KeyRows
