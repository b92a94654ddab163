import { parseNetwork } from '../../base/ip-network.ts'
import { isInlineJson } from '../value-forms.ts'
import { type BrokerKeyRows, MIB } from './row.ts'

export const webhookKeys = {
  'ottla.webhooks.subscriptions': {
    type: 'password',
    scope: 'node',
    default: null,
    namesPath: (value) => !isInlineJson(value),
    doc: 'Subscriptions that are created or brought up to date at the start: a JSON array of what POST /v1/subscriptions takes, or the path of a file with it.',
  },
  'ottla.webhooks.allowed.networks': {
    type: 'list',
    scope: 'cluster',
    default: [],
    check: (value) => {
      const isKnown = (each: string) => /^(|loopback|private)$/.test(each) || parseNetwork(each)
      const unknown = value.split(',').find((each) => !isKnown(each.trim()))
      return unknown && `has "${unknown}", which is not loopback, private or like 10.1.0.0/16`
    },
    doc: 'Where webhooks may go besides public addresses: loopback, private, or networks such as 10.1.0.0/16. A broker that listens only on loopback allows both kinds. Link-local and metadata addresses are always refused.',
  },
  'ottla.webhooks.ssl.ca.location': {
    type: 'string',
    scope: 'node',
    default: null,
    namesPath: true,
    doc: 'A PEM file with CA certificates that webhooks trust besides the well-known ones.',
  },
  'ottla.webhooks.max.subscriptions': {
    type: 'int',
    scope: 'node',
    default: 500,
    min: 0,
    max: 10_000,
    doc: 'Subscriptions that the cluster may have. 0 allows none.',
  },
  'ottla.webhooks.max.concurrency': {
    type: 'int',
    scope: 'node',
    default: 10_000,
    min: 1,
    doc: 'Limit for the sum of the concurrency of all subscriptions, each unit of which may take a connection.',
  },
  'ottla.webhooks.buffer.bytes': {
    type: 'long',
    scope: 'node',
    default: 128 * MIB,
    min: MIB,
    doc: 'Memory of a node for records that webhooks are about to send, in equal shares for its subscriptions. One that has used its share reads no more until records are delivered.',
  },
} as const satisfies BrokerKeyRows
