/** The keys that Kafka Connect itself reads in the config of a connector. */

import type { ConfigKey, ConnectorDefinition, PluginDefinition } from '../plugins/definition.ts'
import { key } from '../plugins/key.ts'

export type KeySet = Pick<PluginDefinition, 'keys' | 'unsupported' | 'ignored'>

export const TOPIC_CREATION = 'topic.creation.default.'

const OF_ALL: readonly ConfigKey[] = [
  { name: 'name', type: 'STRING', documentation: 'Unique among the connectors of the cluster.' },
  { name: 'connector.class', type: 'STRING', documentation: 'With or without its package.' },
  key('tasks.max', 'INT', '1', 'An upper limit. A connector has one task.', { min: 1 }),
  key('key.converter', 'CLASS', null, "The format of keys. Default: the worker's."),
  key('value.converter', 'CLASS', null, "The format of values. Default: the worker's."),
  key('header.converter', 'CLASS', null, 'The format of headers.', {
    values: [
      'org.apache.kafka.connect.storage.SimpleHeaderConverter',
      'SimpleHeaderConverter',
      'Simple',
    ],
  }),
  key('predicates', 'LIST', '', 'Names for the predicates that transforms use.'),
  key('transforms', 'LIST', '', 'Names for the transforms, in the order in which they apply.'),
  key('errors.retry.timeout', 'LONG', '0', 'What may pass by itself is always retried.', {
    min: -1,
  }),
  key('errors.retry.delay.max.ms', 'LONG', '60000', 'The worker chooses the pauses.', { min: 0 }),
  key('errors.tolerance', 'STRING', 'none', 'With all, a bad record does not fail the task.', {
    values: ['none', 'all'],
  }),
  key('errors.log.enable', 'BOOLEAN', 'false', 'Whether to log each bad record.'),
  key('errors.log.include.messages', 'BOOLEAN', 'false', 'Whether to log where it is.'),
]

const OF_SOURCES: readonly ConfigKey[] = [
  key('exactly.once.support', 'STRING', 'requested', 'Each record is always written once.', {
    values: ['requested', 'required'],
  }),
  key(`${TOPIC_CREATION}partitions`, 'INT', '-1', "Of new topics. -1 for the broker's default.", {
    min: -1,
  }),
  key(`${TOPIC_CREATION}replication.factor`, 'INT', '-1', 'The same for their replicas.', {
    min: -1,
    max: 32_767,
  }),
  key('producer.override.compression.type', 'STRING', null, 'For the records that it writes.', {
    values: ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
  }),
]

const OF_SINKS: readonly ConfigKey[] = [
  key('topics', 'LIST', '', 'The topics to read.'),
  key('topics.regex', 'STRING', '', 'In place of topics: a pattern for their whole names.'),
  key('consumer.override.auto.offset.reset', 'STRING', 'earliest', 'Where a new sink begins.', {
    values: ['earliest', 'latest'],
  }),
  key('errors.deadletterqueue.topic.name', 'STRING', '', 'Gets the records that are tolerated.'),
  key(
    'errors.deadletterqueue.topic.replication.factor',
    'INT',
    '-1',
    "If that topic is created. -1 for the broker's default.",
    { min: -1, max: 32_767 },
  ),
  key(
    'errors.deadletterqueue.context.headers.enable',
    'BOOLEAN',
    'false',
    'Whether dead letters get headers with their origin and the error.',
  ),
]

const OWN_CLIENT = { advice: 'a connector uses the connection and the settings of its worker' }

const UNSUPPORTED: KeySet['unsupported'] = {
  'connector.plugin.version': { advice: 'there is one version of each plugin' },
  'config.action.reload': { only: 'restart' },
  'config.providers': { advice: 'the operator allows variables and files for a worker' },
  'config.providers.*': { advice: 'the operator allows variables and files for a worker' },
  'producer.override.*': OWN_CLIENT,
  'consumer.override.*': OWN_CLIENT,
  'admin.override.*': OWN_CLIENT,
}

const NO_GROUPS = { advice: `use ${TOPIC_CREATION}*, or create the topics yourself` }

export const COMMON_KEYS: Readonly<Record<ConnectorDefinition['type'] | 'unknown', KeySet>> = {
  unknown: { keys: OF_ALL },
  source: {
    keys: [...OF_ALL, ...OF_SOURCES],
    ignored: ['tasks.max.enforce'],
    unsupported: {
      'topic.creation.enable': { only: 'true' },
      'topic.creation.groups': { only: '', ...NO_GROUPS },
      [`${TOPIC_CREATION}include`]: { only: '.*' },
      [`${TOPIC_CREATION}exclude`]: { only: '' },
      'topic.creation.*': NO_GROUPS,
      'transaction.boundary': { only: 'poll' },
      'offsets.storage.topic': { advice: 'the offsets of all sources are in one topic' },
      'errors.deadletterqueue.*': { advice: 'only sinks have dead letters' },
      'producer.override.acks': { only: 'all' },
      'producer.override.enable.idempotence': { only: 'true' },
      ...UNSUPPORTED,
    },
  },
  sink: {
    keys: [...OF_ALL, ...OF_SINKS],
    ignored: ['tasks.max.enforce'],
    unsupported: {
      'consumer.override.isolation.level': { only: 'read_committed' },
      ...UNSUPPORTED,
    },
  },
}

/** What Connect reads among the keys of a converter. */
export const OF_CONVERTERS: KeySet = {
  keys: [],
  // Often left over from another converter.
  ignored: ['schemas.enable', 'schema.registry.url'],
}

/** The same for a transform. */
export const OF_TRANSFORMS: KeySet = {
  keys: [
    { name: 'type', type: 'CLASS', documentation: 'The class of the transform.' },
    key('predicate', 'STRING', null, 'It applies only to records for which this predicate holds.'),
    key('negate', 'BOOLEAN', 'false', 'Whether it applies to the other records instead.'),
  ],
}
