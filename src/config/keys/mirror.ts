import { type BrokerKeyRows, MIB } from './row.ts'

export const mirrorKeys = {
  'ottla.mirrors.max': {
    type: 'int',
    scope: 'cluster',
    default: 32,
    min: 0,
    max: 1_000,
    doc: 'Mirrors that the cluster may have. 0 allows none, so that no administrator can make its nodes connect to other hosts.',
  },
  'ottla.mirror.sync.interval.ms': {
    type: 'int',
    scope: 'node',
    default: 2_000,
    min: 10,
    doc: 'Pause after which a mirror looks for new topics and partitions, and copies configs, ACLs and group offsets.',
  },
  'ottla.mirror.fetch.max.bytes': {
    type: 'int',
    scope: 'node',
    default: 64 * MIB,
    min: MIB,
    doc: 'What all mirrors of a node ask their sources for at the same time, in equal shares for their connections.',
  },
} as const satisfies BrokerKeyRows
