/** The definitions of Debezium's transforms, and the list of all transforms. */
import type { PluginDefinition } from '../plugins/definition.ts'
import { choice, textKey as key, required } from '../plugins/key.ts'
import { listIn } from '../plugins/values.ts'
import { checkList, KAFKA_TRANSFORMS } from './kafka-definitions.ts'
import { checkRenaming, type RenamingKeys } from './renaming.ts'

export const EXTRACT_NEW_RECORD_STATE = 'io.debezium.transforms.ExtractNewRecordState'
export const REGEX_ROUTER = 'org.apache.kafka.connect.transforms.RegexRouter'
export const EVENT_ROUTER = 'io.debezium.transforms.outbox.EventRouter'

export const LOGICAL_TOPIC_KEYS: RenamingKeys = ['topic.regex', 'topic.replacement']
export const KEY_FIELD_KEYS: RenamingKeys = ['key.field.regex', 'key.field.replacement']
export const EVENT_ROUTER_KEYS: RenamingKeys = ['route.topic.regex', 'route.topic.replacement']
export const PLACEMENT_KEY = 'table.fields.additional.placement'

const FLAG = { type: 'BOOLEAN' } as const
const LIST = { type: 'LIST' } as const
const NO_TRACING = { advice: 'Spans are not continued; pass the column on as a header.' }

const extractNewRecordState: PluginDefinition = {
  className: EXTRACT_NEW_RECORD_STATE,
  type: 'transformation',
  keys: [
    key('delete.tombstone.handling.mode', null, 'What a delete becomes. Default: tombstone.', {
      values: ['drop', 'tombstone', 'rewrite', 'rewrite-with-tombstone', 'delete-to-tombstone'],
    }),
    key('delete.handling.mode', null, 'The older key for deletes.', {
      values: ['drop', 'rewrite', 'none'],
    }),
    key('drop.tombstones', null, 'The older key for tombstones.', FLAG),
    key('ottla.drop.truncates', 'false', 'Whether a TRUNCATE is dropped, or a bad record.', FLAG),
    key('add.fields', null, 'Fields of the envelope to add, such as op,source.lsn:lsn.', LIST),
    key('add.fields.prefix', '__', 'Stands before the names of added fields.'),
    key('add.headers', null, 'Fields of the envelope to add as headers.', LIST),
    key('add.headers.prefix', '__', 'Stands before the names of added headers.'),
    key('route.by.field', null, 'The column whose value becomes the topic.'),
    key('replace.null.with.default', 'false', 'Whether rewriting replaces null by defaults.', FLAG),
  ],
  unsupported: {
    'drop.fields.header.name': {},
    'drop.fields.from.key': { only: 'false' },
    'drop.fields.keep.schema.compatible': { only: 'true' },
  },
  check: (config) =>
    ['add.fields', 'add.headers'].flatMap((name) =>
      checkList(config, name, /^[^.:]+(\.[^.:]+)?(:[^:]+)?$/, '[STRUCT.]FIELD[:NAME]'),
    ),
  withoutEffect: (config) => [
    [
      ['delete.handling.mode', 'drop.tombstones'],
      config['delete.tombstone.handling.mode'],
      'beside delete.tombstone.handling.mode',
    ],
    [['add.fields.prefix'], !config['add.fields'], 'without add.fields'],
    [['add.headers.prefix'], !config['add.headers'], 'without add.headers'],
  ],
}

export const TRANSFORMS: readonly PluginDefinition[] = [
  extractNewRecordState,
  { ...extractNewRecordState, className: 'io.debezium.transforms.UnwrapFromEnvelope' },
  {
    className: EVENT_ROUTER,
    type: 'transformation',
    keys: [
      key('table.field.event.id', 'id', 'The column for the header id.'),
      key('table.field.event.key', 'aggregateid', 'The column for the key.'),
      key('table.field.event.payload', 'payload', 'The column for the value.'),
      key('table.field.event.timestamp', null, 'The column for the timestamp.'),
      key('table.field.event.schema.version', null, "The column for the envelope's version."),
      key('table.field.event.type', null, 'It has no effect.'),
      key(PLACEMENT_KEY, null, 'More columns, as COLUMN:header|envelope|partition[:NAME].', LIST),
      key('table.fields.additional.error.on.missing', 'true', 'Whether they must exist.', FLAG),
      key('table.expand.json.payload', 'false', 'Whether JSON text becomes a struct.', FLAG),
      key('table.json.payload.null.behavior', 'ignore', 'Whether its nulls are left out.', {
        values: ['ignore', 'optional_bytes'],
      }),
      key('table.op.invalid.behavior', 'warn', 'What an update of the table causes.', {
        values: ['warn', 'error', 'fatal'],
      }),
      key('route.by.field', 'aggregatetype', 'The column that chooses the topic.'),
      key('route.topic.regex', '(?<routedByValue>.*)', 'Must match the value of that column.', {
        isPattern: true,
      }),
      key('route.topic.replacement', `outbox.event.\${routedByValue}`, 'The name of the topic.'),
      key('route.tombstone.on.empty.payload', 'false', 'Whether no payload is a tombstone.', FLAG),
    ],
    unsupported: { 'tracing.*': NO_TRACING },
    withoutEffect(config) {
      const places = listIn(config[PLACEMENT_KEY]).map((it) => it.split(':')[1]?.toLowerCase())
      const expands = config['table.expand.json.payload'] === 'true'
      return [
        [['table.field.event.type'], true, `in Debezium either: use ${PLACEMENT_KEY}`],
        [['table.field.event.schema.version'], !places.includes('envelope'), 'without an envelope'],
        [['table.fields.additional.error.on.missing'], !places.length, `without ${PLACEMENT_KEY}`],
        [['table.json.payload.null.behavior'], !expands, 'without table.expand.json.payload'],
        [
          [PLACEMENT_KEY],
          places.indexOf('partition') < places.lastIndexOf('partition'),
          'for any column for the partition but the last',
        ],
      ]
    },
    check: (config) => [
      ...checkRenaming(config, EVENT_ROUTER_KEYS),
      ...checkList(
        config,
        PLACEMENT_KEY,
        /^[^:]+:(header|envelope|partition)(:[^:]+)?$/i,
        'COLUMN:header|envelope|partition[:NAME]',
      ),
    ],
  },
  logicalTopicRouter('ByLogicalTableRouter', '__dbz__physicalTableIdentifier'),
  logicalTopicRouter('ToLogicalTopicRouter', '__dbz__sourceIdentifier'),
  ...KAFKA_TRANSFORMS,
]

function logicalTopicRouter(name: string, keyField: string): PluginDefinition {
  return {
    className: `io.debezium.transforms.${name}`,
    type: 'transformation',
    keys: [
      required('topic.regex', 'Must match the whole name of the topic.', { isPattern: true }),
      required('topic.replacement', 'The new name, with $1 for a group.'),
      key('key.enforce.uniqueness', 'true', 'Whether the key gets a field for the table.', FLAG),
      key('key.field.name', keyField, 'The name of that field. Its value is the old topic.'),
      key('key.field.regex', null, 'A pattern that changes that value.', { isPattern: true }),
      key('key.field.replacement', null, 'The changed value, with $1 for a group.'),
      choice('schema.name.adjustment.mode', ['none', 'avro'], 'Makes schema names valid in Avro.'),
    ],
    ignored: ['logical.table.cache.size', 'logical.destination.cache.size'],
    withoutEffect: (config) => [
      [
        ['key.field.name', ...KEY_FIELD_KEYS],
        config['key.enforce.uniqueness'] === 'false',
        'with key.enforce.uniqueness=false',
      ],
      [['key.field.replacement'], !config['key.field.regex'], 'without key.field.regex'],
    ],
    check(config) {
      const [regex, replacement] = KEY_FIELD_KEYS
      const problems = checkRenaming(config, LOGICAL_TOPIC_KEYS)
      if (!config[regex]) return problems
      if (!config[replacement]) problems.push({ key: replacement, message: `${regex} needs it.` })
      return [...problems, ...checkRenaming(config, KEY_FIELD_KEYS)]
    },
  }
}
