import { isInlineJson, subscriptionPairs } from '../value-forms.ts'
import type { BrokerKeyRows } from './row.ts'

export const pubsubKeys = {
  'ottla.pubsub.port': {
    type: 'int',
    scope: 'node',
    default: null,
    min: 0,
    max: 65_535,
    doc: 'Port of the API of Google Pub/Sub, for gRPC and REST, on the address of ottla.pubsub.listener; 0 for any free port. Unset: none.',
  },
  'ottla.pubsub.listener': {
    type: 'string',
    scope: 'node',
    default: null,
    doc: 'Name of the listener whose address, TLS settings, users, ACLs and quotas the Pub/Sub gateway shares. Unset: the first listener that is not reserved for other brokers.',
  },
  'ottla.pubsub.default.project': {
    type: 'string',
    scope: 'node',
    default: 'default',
    check: (value) => (/^[!-.0-~]{1,100}$/.test(value) ? undefined : 'is not the id of a project'),
    doc: 'The project of Pub/Sub whose topics are the Kafka topics with the same names. Those of other projects are goog.PROJECT.TOPIC in Kafka.',
  },
  'ottla.pubsub.topics': {
    type: 'list',
    scope: 'node',
    default: [],
    doc: 'Topics of Pub/Sub that are created at the start, each as TOPIC or projects/PROJECT/topics/TOPIC.',
  },
  'ottla.pubsub.subscriptions': {
    type: 'password',
    scope: 'node',
    default: null,
    namesPath: (value) => !isInlineJson(value) && subscriptionPairs(value) === undefined,
    doc: 'Subscriptions of Pub/Sub that are created at the start, with their topics: a list of NAME:TOPIC, or a JSON array of subscriptions as the REST API takes them, or the path of a file with it.',
  },
  'ottla.pubsub.max.topics': {
    type: 'int',
    scope: 'node',
    default: 10_000,
    min: 0,
    doc: 'Topics that clients of Pub/Sub may create, in all projects together.',
  },
  'ottla.pubsub.max.subscriptions': {
    type: 'int',
    scope: 'node',
    default: 10_000,
    min: 0,
    doc: 'Subscriptions of Pub/Sub that the cluster may have, in all projects together.',
  },
} as const satisfies BrokerKeyRows
