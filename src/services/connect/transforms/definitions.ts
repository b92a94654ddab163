import type { Config, PluginDefinition, Problem } from '../plugins/definition.ts'
import { textKey as key } from '../plugins/key.ts'
import { listIn } from '../plugins/values.ts'
import { checkRenaming, type RenamingKeys } from './renaming.ts'

export const EXTRACT_NEW_RECORD_STATE = 'io.debezium.transforms.ExtractNewRecordState'
export const REGEX_ROUTER = 'org.apache.kafka.connect.transforms.RegexRouter'
export const EVENT_ROUTER = 'io.debezium.transforms.outbox.EventRouter'

export const REGEX_ROUTER_KEYS: RenamingKeys = ['regex', 'replacement']
export const EVENT_ROUTER_KEYS: RenamingKeys = ['route.topic.regex', 'route.topic.replacement']
export const PLACEMENT_KEY = 'table.fields.additional.placement'

const FLAG = { type: 'BOOLEAN' } as const
const LIST = { type: 'LIST' } as const
const NO_TRACING = { advice: 'Spans are not continued; pass the column on as a header.' }

export const TRANSFORMS: readonly PluginDefinition[] = [
  {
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
      key('add.fields', null, 'Fields of the envelope to add, such as op,source.lsn:lsn.', LIST),
      key('add.fields.prefix', '__', 'Stands before the names of added fields.'),
      key('add.headers', null, 'Fields of the envelope to add as headers.', LIST),
      key('add.headers.prefix', '__', 'Stands before the names of added headers.'),
      key('route.by.field', null, 'The column whose value becomes the topic.'),
      key(
        'replace.null.with.default',
        'true',
        'Whether rewriting replaces null by defaults.',
        FLAG,
      ),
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
  },
  {
    className: REGEX_ROUTER,
    type: 'transformation',
    keys: [
      {
        name: 'regex',
        type: 'STRING',
        documentation: 'Must match the whole name of the topic.',
        isPattern: true,
      },
      { name: 'replacement', type: 'STRING', documentation: 'The new name, with $1 for a group.' },
    ],
    check: (config) => checkRenaming(config, REGEX_ROUTER_KEYS),
  },
  {
    className: EVENT_ROUTER,
    type: 'transformation',
    keys: [
      key('table.field.event.id', 'id', 'The column for the header id.'),
      key('table.field.event.key', 'aggregateid', 'The column for the key.'),
      key('table.field.event.payload', 'payload', 'The column for the value.'),
      key('table.field.event.timestamp', null, 'The column for the timestamp.'),
      key('table.field.event.schema.version', null, "The column for the envelope's version."),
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
    ignored: ['table.field.event.type'],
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
]

function checkList(config: Config, name: string, pattern: RegExp, form: string): Problem[] {
  const wrong = listIn(config[name]).find((entry) => !pattern.test(entry))
  if (wrong === undefined) return []
  return [{ key: name, message: `Expected ${form}, not ${JSON.stringify(wrong)}.` }]
}
