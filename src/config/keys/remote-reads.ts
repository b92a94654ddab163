import { type BrokerKeyRows, KIB, MIB, NO_LIMIT } from './row.ts'

export const remoteReadKeys = {
  'remote.fetch.max.wait.ms': {
    type: 'int',
    scope: 'node',
    default: 500,
    min: 1,
    dynamic: 'cluster',
    doc: "How long a fetch that has no records yet waits for the bucket, if the client's own limit is shorter.",
  },
  'remote.log.manager.fetch.max.bytes.per.second': {
    type: 'long',
    scope: 'node',
    default: NO_LIMIT,
    min: 1,
    dynamic: 'cluster',
    doc: 'Maximum bytes per second that this broker reads from the bucket for consumers (KIP-956).',
  },
  'remote.list.offsets.request.timeout.ms': {
    type: 'long',
    scope: 'node',
    default: 30_000,
    min: 1,
    dynamic: 'cluster',
    doc: 'How long a look-up by time waits for the bucket, unless the request has a timeout of its own (KIP-1075).',
  },
  'ottla.remote.fetch.cache.bytes': {
    type: 'long',
    scope: 'node',
    default: 128 * MIB,
    min: 64 * KIB,
    dynamic: 'cluster',
    doc: 'Memory for records that were read from the bucket, or are being read. With more consumers, each gets smaller ranges.',
  },
} as const satisfies BrokerKeyRows
