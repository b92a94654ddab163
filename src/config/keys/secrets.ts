import type { BrokerKeyRows } from './row.ts'

export const secretKeys = {
  'ottla.secrets.keys': {
    type: 'password',
    scope: 'cluster',
    default: null,
    doc: 'Keys for the stored secrets of webhooks, connectors, queries, Pub/Sub, devices and mirrors, separated by commas. Each is 32 random bytes in Base64 or hexadecimal. The first encrypts, and all decrypt. With the word none as the first, or without this setting, secrets are stored in plain text.',
  },
  'ottla.secrets.keys.file': {
    type: 'string',
    scope: 'cluster',
    default: null,
    namesPath: true,
    doc: 'A file with these keys, one on each line, in place of ottla.secrets.keys. It must be outside log.dirs and the bucket.',
  },
} as const satisfies BrokerKeyRows
