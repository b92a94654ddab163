/** The transforms and predicates that come with Kafka Connect. */
import type {
  Config,
  ConfigKey,
  PluginDefinition,
  Problem,
  WithoutEffect,
} from '../plugins/definition.ts'
import { choice, flag, textKey as key, optional, required } from '../plugins/key.ts'
import { listIn, shortenText } from '../plugins/values.ts'
import { dateFormatOf } from './date-format.ts'
import { pathOf } from './field-path.ts'
import { checkRenaming, type RenamingKeys } from './renaming.ts'

type Check = (config: Config) => Problem[]

const PACKAGE = 'org.apache.kafka.connect.transforms'
export const REGEX_ROUTER_KEYS: RenamingKeys = ['regex', 'replacement']
export const CAST_TYPES = [
  'int8',
  'int16',
  'int32',
  'int64',
  'float32',
  'float64',
  'boolean',
  'string',
] as const

const LIST = { type: 'LIST' } as const
const DEFAULTS = flag(
  'replace.null.with.default',
  false,
  "Whether null becomes the field's default.",
)
const SYNTAX = choice('field.syntax.version', ['V1', 'V2'], 'With V2, a.b names a nested field.')
const INSERTED = ['topic', 'partition', 'offset', 'timestamp', 'static'].map((it) => `${it}.field`)

function transform(name: string, keys: ConfigKey[], ...checks: Check[]): PluginDefinition {
  const check: Check = (config) => checks.flatMap((each) => each(config))
  const withoutEffect = (config: Config) => keysWithoutEffect(name.split('$')[0], config)
  return { className: `${PACKAGE}.${name}`, type: 'transformation', keys, check, withoutEffect }
}

function ofKeyAndValue(name: string, keys: ConfigKey[], ...checks: Check[]): PluginDefinition[] {
  return ['Key', 'Value'].map((part) => transform(`${name}$${part}`, keys, ...checks))
}

function predicate(name: string, keys: ConfigKey[], ...checks: Check[]): PluginDefinition {
  return { ...transform(`predicates.${name}`, keys, ...checks), type: 'predicate' }
}

function rule(
  key: string,
  message: string,
  holds: (text: string, config: Config) => unknown,
): Check {
  return (config) => (holds(config[key] ?? '', config) ? [] : [{ key, message }])
}

const isDateFormat = (key: string) =>
  rule(key, "Expected a pattern of SimpleDateFormat, such as yyyy-MM-dd'T'HH:mm:ss.", dateFormatOf)
const hasItems = (key: string) => rule(key, 'Expected a name.', (text) => listIn(text).length > 0)
const OPEN_BACKTICK = 'A backtick is not closed.'

export const KAFKA_TRANSFORMS: readonly PluginDefinition[] = [
  ...ofKeyAndValue(
    'Cast',
    [required('spec', 'Entries FIELD:TYPE, or one TYPE for the whole.', LIST), DEFAULTS],
    rule('spec', `Expected FIELD:TYPE,… or one TYPE, of ${CAST_TYPES.join(', ')}.`, isCastSpec),
  ),
  transform(
    'DropHeaders',
    [required('headers', 'The headers to drop.', LIST)],
    hasItems('headers'),
  ),
  ...ofKeyAndValue(
    'ExtractField',
    [required('field', 'The field that replaces the whole.'), SYNTAX, DEFAULTS],
    rule('field', OPEN_BACKTICK, pathOf),
  ),
  transform('Filter', []),
  ...ofKeyAndValue('Flatten', [key('delimiter', '.', 'Stands between the joined names.')]),
  ...ofKeyAndValue(
    'HeaderFrom',
    [
      required('fields', 'The fields that become headers.', LIST),
      required('headers', 'The name of the header for each field.', LIST),
      required('operation', 'Whether the fields are removed.', { values: ['move', 'copy'] }),
      DEFAULTS,
    ],
    hasItems('fields'),
    rule(
      'headers',
      'Expected as many as there are fields.',
      (text, { fields }) => listIn(text).length === listIn(fields).length,
    ),
  ),
  ...ofKeyAndValue('HoistField', [required('field', 'The field that gets the whole.')]),
  ...ofKeyAndValue(
    'InsertField',
    [
      ...INSERTED.map((name) =>
        key(name, null, 'The new field. With ! at its end, it is required.'),
      ),
      key('static.value', null, 'The text for static.field.', { mayBeEmpty: true }),
      DEFAULTS,
    ],
    rule('static.field', `Expected one of ${INSERTED.join(', ')}.`, (_, config) =>
      INSERTED.some((name) => name in config),
    ),
    rule(
      'static.value',
      'static.field needs it.',
      (_, config) => 'static.value' in config || !config['static.field'],
    ),
  ),
  transform('InsertHeader', [
    required('header', 'The name of the new header.'),
    required('value.literal', 'Its text.', { mayBeEmpty: true }),
  ]),
  ...ofKeyAndValue(
    'MaskField',
    [
      required('fields', 'The fields to mask.', LIST),
      key('replacement', null, 'For text and numbers. Default: the empty value of the type.'),
      DEFAULTS,
    ],
    hasItems('fields'),
  ),
  transform(
    'RegexRouter',
    [
      required('regex', 'Must match the whole name of the topic.', { isPattern: true }),
      required('replacement', 'The new name, with $1 for a group.'),
    ],
    (config) => checkRenaming(config, REGEX_ROUTER_KEYS),
  ),
  ...ofKeyAndValue(
    'ReplaceField',
    [
      key('exclude', '', 'The fields to drop.', LIST),
      key('include', '', 'The only fields to keep.', LIST),
      key('renames', '', 'Entries OLD:NEW.', LIST),
      optional('blacklist', 'LIST', 'The older name of exclude.'),
      optional('whitelist', 'LIST', 'The older name of include.'),
      DEFAULTS,
    ],
    (config) => checkList(config, 'renames', /^[^:]+:[^:]+$/, 'OLD:NEW'),
  ),
  ...ofKeyAndValue(
    'SetSchemaMetadata',
    [
      optional('schema.name', 'STRING', 'The new name of the schema.'),
      optional('schema.version', 'INT', 'Its new version.'),
      DEFAULTS,
    ],
    rule(
      'schema.name',
      'Expected it or schema.version.',
      (name, all) => name || all['schema.version'],
    ),
  ),
  ...ofKeyAndValue(
    'TimestampConverter',
    [
      key('field', '', 'The field with the time. Default: the whole.'),
      required('target.type', 'What the time becomes.', {
        values: ['string', 'unix', 'Date', 'Time', 'Timestamp'],
      }),
      key('format', '', 'The pattern by which text is read or written.'),
      choice(
        'unix.precision',
        ['milliseconds', 'seconds', 'microseconds', 'nanoseconds'],
        'The unit of plain numbers.',
      ),
      DEFAULTS,
    ],
    isDateFormat('format'),
    rule(
      'format',
      'A string needs it.',
      (text, config) => text || config['target.type'] !== 'string',
    ),
  ),
  transform(
    'TimestampRouter',
    [
      key('topic.format', `\${topic}-\${timestamp}`, 'The new name of the topic.'),
      key('timestamp.format', 'yyyyMMdd', "The pattern for the record's timestamp."),
    ],
    isDateFormat('timestamp.format'),
  ),
  transform(
    'ValueToKey',
    [required('fields', 'The fields of the value that make the key.', LIST), SYNTAX, DEFAULTS],
    hasItems('fields'),
    rule('fields', OPEN_BACKTICK, (text, config) => listIn(text).every((it) => pathOf(it, config))),
  ),
]

export const PREDICATES: readonly PluginDefinition[] = [
  predicate('HasHeaderKey', [required('name', 'The name of the header.')]),
  predicate('RecordIsTombstone', []),
  predicate(
    'TopicNameMatches',
    [required('pattern', 'Must match the whole name of the topic.', { isPattern: true })],
    (config) => checkRenaming(config, ['pattern', '']),
  ),
]

function keysWithoutEffect(transform: string | undefined, config: Config): WithoutEffect[] {
  const fieldsIn = (list?: string) => listIn(list).map((entry) => entry.split(':')[0]?.trim())
  const repeats = (key: string): WithoutEffect => {
    const names = fieldsIn(config[key])
    return [[key], new Set(names).size < names.length, 'for any entry of a field but the last']
  }
  switch (transform) {
    case 'Cast':
      return [repeats('spec')]
    case 'InsertField':
      return [[['static.value'], !config['static.field'], 'without static.field']]
    case 'TimestampRouter': {
      const isUsed = config['topic.format']?.includes(`\${timestamp}`)
      return [[['timestamp.format'], !isUsed, `unless topic.format has \${timestamp}`]]
    }
    case 'ReplaceField': {
      const { include, whitelist, exclude, blacklist, renames } = config
      const kept = new Set(fieldsIn(include || whitelist))
      const excluded = new Set(fieldsIn(exclude || blacklist))
      const isDropped = (name?: string) => excluded.has(name) || (kept.size > 0 && !kept.has(name))
      return [
        repeats('renames'),
        [['whitelist'], include, 'beside include'],
        [['blacklist'], exclude, 'beside exclude'],
        [['include', 'whitelist'], [...kept].some(isDropped), 'on a field that is excluded'],
        [['renames'], fieldsIn(renames).some(isDropped), 'on a field that is dropped'],
      ]
    }
    default:
      return []
  }
}

function isCastSpec(text: string): boolean {
  const entries = listIn(text).map((entry) => entry.toLowerCase().split(':'))
  const isValid = (parts: string[]) =>
    (parts.length === 2 ? parts[0] !== '' : parts.length === 1 && entries.length === 1) &&
    CAST_TYPES.some((type) => type === parts.at(-1)?.trim())
  return entries.length > 0 && entries.every(isValid)
}

export function checkList(config: Config, name: string, pattern: RegExp, form: string): Problem[] {
  const wrong = listIn(config[name]).find((entry) => !pattern.test(entry))
  if (wrong === undefined) return []
  return [{ key: name, message: `Expected ${form}, not ${JSON.stringify(shortenText(wrong))}.` }]
}
