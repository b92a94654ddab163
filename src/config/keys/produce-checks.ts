import { type KeyRows, MIB } from './row.ts'

export const TOPIC_NAME_STRATEGY = 'io.confluent.kafka.serializers.subject.TopicNameStrategy'
export const RECORD_NAME_STRATEGY = 'io.confluent.kafka.serializers.subject.RecordNameStrategy'
const TOPIC_RECORD_NAME_STRATEGY = 'io.confluent.kafka.serializers.subject.TopicRecordNameStrategy'
const STRATEGIES = [TOPIC_NAME_STRATEGY, RECORD_NAME_STRATEGY, TOPIC_RECORD_NAME_STRATEGY] as const

export type SubjectNameStrategy = (typeof STRATEGIES)[number]

/** The limit exists because each group costs a request whenever a backlog is measured. */
export const MAX_BACKLOG_GROUPS = 32

const strategy = {
  type: 'string',
  default: TOPIC_NAME_STRATEGY,
  values: STRATEGIES,
  spelledAs: (text: string) => STRATEGIES.find((each) => each.endsWith(`.${text}`)) ?? text,
  listedIfSet: true,
} as const

/** The topic keys for schema validation, and for slowing producers when consumers fall behind. */
export const produceCheckKeys = {
  'confluent.key.schema.validation': {
    type: 'boolean',
    default: false,
    listedIfSet: true,
    doc: 'Whether a key that is not null must have the id of a schema that is registered under its subject.',
  },
  'confluent.value.schema.validation': {
    type: 'boolean',
    default: null,
    listedIfSet: true,
    doc: 'Whether a value that is not null must have the id of a schema that is registered under its subject. If unset: true if ottla.schema.validation is set and keys are not checked.',
  },
  'confluent.key.subject.name.strategy': {
    ...strategy,
    doc: 'The subject for keys: TOPIC-key, the name of the record type, or TOPIC- and that name. The package may be left out.',
  },
  'confluent.value.subject.name.strategy': {
    ...strategy,
    doc: 'Like confluent.key.subject.name.strategy, for values; the default subject is TOPIC-value.',
  },
  'ottla.schema.validation': {
    type: 'string',
    default: null,
    values: ['id', 'content'],
    listedIfSet: true,
    doc: 'What confluent.key.schema.validation and confluent.value.schema.validation check. id, as if unset: that the schema is registered. content: also that the data fits it. Without those two, it has values checked.',
  },
  'ottla.backlog.groups': {
    type: 'list',
    default: [],
    check: (text) =>
      text.split(',').length > MAX_BACKLOG_GROUPS
        ? `must not name more than ${MAX_BACKLOG_GROUPS} groups`
        : undefined,
    listedIfSet: true,
    doc: 'Groups of any type for which producers are held while one of them has more than ottla.backlog.max.bytes left to read in a partition.',
  },
  'ottla.backlog.max.bytes': {
    type: 'long',
    default: 1024 * MIB,
    min: -1,
    listedIfSet: true,
    doc: 'Stored bytes of a partition that a group of ottla.backlog.groups may have left to read; -1 for no limit.',
  },
  'ottla.backlog.policy': {
    type: 'string',
    default: 'throttle',
    values: ['throttle', 'refuse'],
    listedIfSet: true,
    doc: 'How producers are held. throttle: each request waits for the groups, up to 5 seconds, and is then stored. refuse: they get a retriable error.',
  },
} as const satisfies KeyRows
