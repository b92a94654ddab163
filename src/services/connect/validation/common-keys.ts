/** The keys that Kafka Connect itself reads in the config of a connector. */

import type {
  Config,
  ConfigKey,
  ConnectorDefinition,
  PluginDefinition,
  WithoutEffect,
} from '../plugins/definition.ts'
import { key } from '../plugins/key.ts'
import {
  OF_CONSUMER,
  OF_PRODUCER,
  OVERRIDES_OF_OUTAGES,
  REFUSED_OVERRIDES,
  TUNING_OVERRIDES,
} from './client-overrides.ts'

export type KeySet = Pick<
  PluginDefinition,
  'keys' | 'unsupported' | 'ignored' | 'ofOutages' | 'withoutEffect'
>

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
  key('errors.retry.timeout', 'LONG', null, 'How long a converter retries. Default: for ever.', {
    min: -1,
  }),
  key('errors.retry.delay.max.ms', 'LONG', null, 'Its longest pause.', { min: 0 }),
  key('errors.tolerance', 'STRING', 'none', 'With all, a bad record does not fail the task.', {
    values: ['none', 'all'],
  }),
  key('errors.log.enable', 'BOOLEAN', 'false', 'Whether to log each bad record.'),
  key('errors.log.include.messages', 'BOOLEAN', 'false', 'Whether to log where it is.'),
  ...OF_PRODUCER,
]

const OF_SOURCES: readonly ConfigKey[] = [
  key('exactly.once.support', 'STRING', 'requested', 'Each record is always written once.', {
    values: ['requested', 'required'],
  }),
  key('topic.creation.groups', 'LIST', '', 'Names for the settings of new topics, by priority.'),
]

const OF_SINKS: readonly ConfigKey[] = [
  key('topics', 'LIST', '', 'The topics to read.'),
  key('topics.regex', 'STRING', '', 'In place of topics: a pattern for their whole names.'),
  ...OF_CONSUMER,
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

const UNSUPPORTED: KeySet['unsupported'] = {
  'connector.plugin.version': { advice: 'there is one version of each plugin' },
  'config.action.reload': { only: 'restart' },
  'config.providers': { advice: 'the operator allows variables and files for a worker' },
  'config.providers.*': { advice: 'the operator allows variables and files for a worker' },
  ...REFUSED_OVERRIDES,
}

const DEAD = 'errors.deadletterqueue.'
const IGNORED = ['tasks.max.enforce', ...TUNING_OVERRIDES]

const withoutEffect = (config: Config): WithoutEffect[] => [
  [
    ['errors.log.include.messages'],
    config['errors.log.enable'] !== 'true',
    'without errors.log.enable',
  ],
  [[`${DEAD}topic.name`], config['errors.tolerance'] !== 'all', 'without errors.tolerance=all'],
  [
    [`${DEAD}topic.replication.factor`, `${DEAD}context.headers.enable`],
    !config[`${DEAD}topic.name`],
    `without ${DEAD}topic.name`,
  ],
]

export const COMMON_KEYS: Readonly<Record<ConnectorDefinition['type'] | 'unknown', KeySet>> = {
  unknown: { keys: OF_ALL },
  source: {
    keys: [...OF_ALL, ...OF_SOURCES],
    ignored: IGNORED,
    ofOutages: OVERRIDES_OF_OUTAGES,
    withoutEffect,
    unsupported: {
      'topic.creation.enable': { only: 'true' },
      'topic.creation.*': { advice: 'topic.creation.groups does not list its group' },
      'transaction.boundary': { only: 'poll' },
      'offsets.storage.topic': { advice: 'the offsets of all sources are in one topic' },
      'errors.deadletterqueue.*': { advice: 'only sinks have dead letters' },
      ...UNSUPPORTED,
    },
  },
  sink: {
    keys: [...OF_ALL, ...OF_SINKS],
    ignored: IGNORED,
    ofOutages: OVERRIDES_OF_OUTAGES,
    withoutEffect,
    unsupported: UNSUPPORTED,
  },
}

/** The keys that are accepted for every converter. */
export const OF_CONVERTERS: KeySet = {
  keys: [],
  // These keys are often left over from another converter.
  ignored: ['schemas.enable', 'schema.registry.url'],
}

/** The keys that every transform has. */
export const OF_TRANSFORMS: KeySet = {
  keys: [
    { name: 'type', type: 'CLASS', documentation: 'The class of the transform.' },
    key('predicate', 'STRING', null, 'It applies only to records for which this predicate holds.'),
    key('negate', 'BOOLEAN', 'false', 'Whether it applies to the other records instead.'),
  ],
}
