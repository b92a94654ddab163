import type { BrokerKeyRows } from './row.ts'

export const kinesisKeys = {
  'ottla.kinesis.port': {
    type: 'int',
    scope: 'node',
    default: null,
    min: 0,
    max: 65_535,
    doc: 'Port of the API of Kinesis Data Streams, on the address of ottla.kinesis.listener; 0 for any free port. Unset: none.',
  },
  'ottla.kinesis.listener': {
    type: 'string',
    scope: 'node',
    default: null,
    doc: 'Name of the listener whose address, TLS settings, users, ACLs and quotas the Kinesis gateway shares. Unset: the first listener that is not reserved for other brokers.',
  },
  'ottla.kinesis.streams': {
    type: 'list',
    scope: 'node',
    default: [],
    doc: 'Streams that the Kinesis gateway creates when it starts, each as NAME or NAME:SHARDS. Existing topics stay unchanged.',
  },
} as const satisfies BrokerKeyRows
