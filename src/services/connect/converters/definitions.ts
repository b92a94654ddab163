import { DataError } from '../errors.ts'
import { CUT_NANOSECONDS, CUT_NANOSECONDS_KEY } from '../plugins/cut-nanoseconds.ts'
import type {
  Config,
  ConfigKey,
  Location,
  PluginDefinition,
  PluginUse,
  Problem,
  WithoutEffect,
} from '../plugins/definition.ts'
import { choice, flag, optional, textKey } from '../plugins/key.ts'
import { locationOfUrl } from '../plugins/values.ts'
import { payloadReader } from './json/envelope-reader.ts'
import { registryUrls } from './registry/urls.ts'

export interface ConverterDefinition extends PluginDefinition {
  /** True if the converter can only read, so that a source must not use it. */
  readonly isForSinksOnly?: boolean
  /** Returns the hosts that the converter would connect to, under keys without a prefix. */
  locations?(config: Config): readonly Location[]
}

export const JSON_CONVERTER = 'org.apache.kafka.connect.json.JsonConverter'
export const STRING_CONVERTER = 'org.apache.kafka.connect.storage.StringConverter'
export const BYTES_CONVERTER = 'org.apache.kafka.connect.converters.ByteArrayConverter'
export const AVRO_CONVERTER = 'io.confluent.connect.avro.AvroConverter'
export const PROTOBUF_CONVERTER = 'io.confluent.connect.protobuf.ProtobufConverter'
export const JSON_SCHEMA_CONVERTER = 'io.confluent.connect.json.JsonSchemaConverter'

const IN_SINK = 'in a sink, which only reads records'
const URL_KEY = 'schema.registry.url'
const STRATEGIES = ['TopicNameStrategy', 'RecordNameStrategy', 'TopicRecordNameStrategy'].map(
  (name) => `io.confluent.kafka.serializers.subject.${name}`,
)

const REGISTRY_KEYS: readonly ConfigKey[] = [
  { name: URL_KEY, type: 'LIST', documentation: 'The URLs of the registry, tried in turn.' },
  choice(
    'basic.auth.credentials.source',
    ['URL', 'USER_INFO'],
    'Whether user and password are in the URL, or in basic.auth.user.info.',
  ),
  optional('basic.auth.user.info', 'PASSWORD', 'USER:PASSWORD for the registry.'),
  optional(
    'schema.registry.basic.auth.user.info',
    'PASSWORD',
    'The older name of basic.auth.user.info.',
  ),
  optional('bearer.auth.token', 'PASSWORD', 'A token for the registry, instead of a password.'),
  optional(
    'schema.registry.ssl.truststore.certificates',
    'PASSWORD',
    'CA certificates in PEM, besides the well-known ones.',
  ),
]

const WRITER_KEYS: readonly ConfigKey[] = [
  ...REGISTRY_KEYS,
  flag('auto.register.schemas', true, 'Whether a source registers its schemas.'),
  flag('normalize.schemas', false, 'Whether the registry normalizes the schemas.'),
  ...['key', 'value'].map((part) =>
    choice(
      `${part}.subject.name.strategy`,
      STRATEGIES,
      `What the subject of a ${part} is named after.`,
    ),
  ),
  flag('scrub.invalid.names', false, 'Whether invalid names of fields are changed.'),
]

const OF_REGISTRY = {
  type: 'converter',
  unsupported: {
    'bearer.auth.credentials.source': { only: 'STATIC_TOKEN' },
    'schema.registry.ssl.truststore.type': { only: 'PEM' },
    'schema.registry.ssl.truststore.location': {
      advice: 'Put the certificates, in PEM, into schema.registry.ssl.truststore.certificates.',
    },
  },
  ignored: ['schemas.cache.config', 'schemas.cache.size', 'max.schemas.per.subject'],
  check: (config: Config): Problem[] =>
    registryUrls(config) === undefined
      ? [{ key: URL_KEY, message: 'Expected URLs such as http://HOST:8081, between commas.' }]
      : [],
  locations: (config: Config): Location[] =>
    (registryUrls(config) ?? []).map((url) => locationOfUrl(URL_KEY, url)),
  withoutEffect: registryKeysWithoutEffect,
} as const

/** These keys change only what is written, or names within schemas, so a sink may ignore them. */
const WITHOUT_EFFECT_ON_SINKS = [
  ...OF_REGISTRY.ignored,
  'auto.register.schemas',
  'key.subject.name.strategy',
  'value.subject.name.strategy',
  'enhanced.protobuf.schema.support',
]

export const CONVERTERS: readonly ConverterDefinition[] = [
  {
    className: JSON_CONVERTER,
    type: 'converter',
    keys: [
      flag('schemas.enable', true, 'Whether the JSON has a "schema" and a "payload".'),
      choice(
        'decimal.format',
        ['BASE64', 'NUMERIC'],
        'How decimals are written. Both forms are read.',
      ),
      flag('replace.null.with.default', false, "Whether null becomes the field's default."),
      optional(
        'schema.content',
        'STRING',
        'The schema of records that are plain JSON, for a sink.',
      ),
    ],
    ignored: ['schemas.cache.size'],
    check: checkSchemaContent,
    withoutEffect: (config, { isSink }) => [
      [['decimal.format'], isSink, IN_SINK],
      [['schema.content'], !isSink, 'in a source'],
      [['schema.content'], config['schemas.enable'] === 'false', 'with schemas.enable=false'],
    ],
  },
  {
    className: STRING_CONVERTER,
    type: 'converter',
    keys: [choice('converter.encoding', ['UTF-8', 'UTF8'], 'The encoding of the text.')],
  },
  { className: BYTES_CONVERTER, type: 'converter', keys: [] },
  {
    ...OF_REGISTRY,
    className: AVRO_CONVERTER,
    keys: [
      ...WRITER_KEYS,
      flag(
        'use.latest.version',
        false,
        "Whether a source that registers nothing writes in the subject's latest schema.",
      ),
      flag('connect.meta.data', true, 'Whether schemas have the properties connect.*.'),
      flag('ignore.default.for.nullables', true, 'Whether null stays in place of a default.'),
    ],
    ignored: [
      ...OF_REGISTRY.ignored,
      'enhanced.avro.schema.support',
      'latest.compatibility.strict',
    ],
  },
  {
    ...OF_REGISTRY,
    className: PROTOBUF_CONVERTER,
    keys: [
      // Any subject name strategy is accepted here, since a sink uses none.
      ...WRITER_KEYS.map((key) =>
        key.values === STRATEGIES
          ? textKey(key.name, key.defaultValue ?? null, key.documentation)
          : key,
      ),
      flag('wrapper.for.nullables', false, 'Whether a field that may be null gets a wrapper type.'),
      CUT_NANOSECONDS_KEY,
    ],
    unsupported: {
      ...OF_REGISTRY.unsupported,
      'optional.for.nullables': { only: 'true', advice: 'null would be written as zero' },
      'ignore.default.for.nullables': { only: 'true' },
      'use.latest.version': { only: 'false' },
    },
    ignored: [...OF_REGISTRY.ignored, 'enhanced.protobuf.schema.support'],
  },
  {
    ...OF_REGISTRY,
    className: JSON_SCHEMA_CONVERTER,
    keys: REGISTRY_KEYS,
    ignored: WITHOUT_EFFECT_ON_SINKS,
    isForSinksOnly: true,
  },
]

function registryKeysWithoutEffect(config: Config, { isSink, prefix }: PluginUse): WithoutEffect[] {
  const logins = ['basic.auth.user.info', 'schema.registry.basic.auth.user.info'] as const
  const [own, other] = prefix.startsWith('key.') ? ['key', 'value'] : ['value', 'key']
  const registers = config['auto.register.schemas'] !== 'false'
  const ofSchema = ['normalize.schemas', 'scrub.invalid.names', 'connect.meta.data']
  const ofWriting = ['auto.register.schemas', 'use.latest.version', `${own}.subject.name.strategy`]
  const ofNull = ['ignore.default.for.nullables', 'wrapper.for.nullables']
  return [
    [logins, config['bearer.auth.token'], 'beside bearer.auth.token'],
    [[logins[1]], config[logins[0]], `beside ${logins[0]}`],
    [[`${other}.subject.name.strategy`], true, `on a ${own}`],
    [[...ofSchema, ...ofWriting, ...ofNull], isSink, IN_SINK],
    [[CUT_NANOSECONDS], !isSink, 'in a source'],
    [['use.latest.version'], !isSink && registers, 'without auto.register.schemas=false'],
    [
      ofSchema,
      !isSink && !registers && config['use.latest.version'] === 'true',
      'with use.latest.version',
    ],
  ]
}

function checkSchemaContent({ 'schema.content': content }: Config): Problem[] {
  try {
    if (content) payloadReader(content, { replacesNull: true })
    return []
  } catch (error) {
    if (!(error instanceof DataError)) throw error
    return [{ key: 'schema.content', message: error.message }]
  }
}
