import { parseHttpUrl } from '../../../base/http-url.ts'
import { parseStoreUrl } from '../../../base/store-url.ts'
import { CANNED_ACLS, ENCRYPTIONS } from '../../../env/object-store.ts'
import { isTimeZone } from '../data/local-time.ts'
import { CUT_NANOSECONDS, CUT_NANOSECONDS_KEY } from '../plugins/cut-nanoseconds.ts'
import type {
  Config,
  ConnectorDefinition,
  Location,
  Problem,
  WithoutEffect,
} from '../plugins/definition.ts'
import { choice, flag, textKey as key } from '../plugins/key.ts'
import { simpleName } from '../plugins/names.ts'
import { TOLERATED_GAPS_KEY } from '../plugins/tolerated-gaps.ts'
import { listIn, locationOfUrl } from '../plugins/values.ts'
import { PARTITIONERS, parsePathFormat } from './partitioner.ts'
import { isInsideFolder } from './paths.ts'
import {
  ADDED_COLUMNS,
  AVRO_FORMAT,
  addedKey,
  BYTES_FORMAT,
  FORMAT_KEYS,
  JSON_FORMAT,
  MAX_OPEN_FILES,
  PARQUET_FORMAT,
  PORTABLE_KEY,
  partitionFieldsOf,
  partsOf,
  RESCUED_COLUMN,
  TAGS_KEY,
  TYPE_CHANGE_KEY,
} from './settings.ts'

const INTERVAL = { type: 'LONG', min: -1 } as const
const FORMATS = [PARQUET_FORMAT, JSON_FORMAT, AVRO_FORMAT, BYTES_FORMAT]
/** S3 allows ten tags, and the sink uses three for the offsets and the record count. */
const MAX_TAGS = 7

export const s3Sink: ConnectorDefinition = {
  className: 'io.confluent.connect.s3.S3SinkConnector',
  type: 'sink',
  keys: [
    key('s3.bucket.name', null, 'The bucket. A folder needs none.'),
    key('store.url', null, "The URL of a store other than Amazon's, or file:///FOLDER."),
    key('s3.endpoint', null, 'Many configs repeat store.url here. It has no effect.'),
    key('s3.region', null, 'The region of the bucket.'),
    key('s3.path.style.access.enabled', null, 'Default: true with store.url.', { type: 'BOOLEAN' }),
    key('aws.access.key.id', null, 'The access key.'),
    key('aws.secret.access.key', null, 'The secret key.', { type: 'PASSWORD' }),
    key('s3.credentials.provider.class', null, "Each stands for the node's own credentials.", {
      type: 'CLASS',
      values: [
        'com.amazonaws.auth.DefaultAWSCredentialsProviderChain',
        'com.amazonaws.auth.EnvironmentVariableCredentialsProvider',
        'software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider',
        'software.amazon.awssdk.auth.credentials.EnvironmentVariableCredentialsProvider',
      ],
    }),
    key('s3.ssea.name', null, 'The encryption of each file by S3.', { values: ENCRYPTIONS }),
    key('s3.sse.kms.key.id', null, 'The key for aws:kms.'),
    key('s3.sse.customer.key', null, 'A key of your own for AES256.', { type: 'PASSWORD' }),
    key('s3.acl.canned', null, 'The ACL of each file.', { values: CANNED_ACLS }),
    flag('s3.object.tagging', false, 'Whether files get tags with their offsets and count.'),
    key(TAGS_KEY, '', 'Further tags, each as NAME:VALUE.', { type: 'LIST' }),
    choice('s3.object.behavior.on.tagging.error', ['ignore', 'fail'], 'If tags are refused.'),
    key('topics.dir', 'topics', 'The folder within the store.'),
    {
      name: 'format.class',
      type: 'CLASS',
      values: FORMATS,
      documentation: 'Parquet, JSON Lines, Avro, or raw values.',
    },
    flag('store.kafka.keys', false, 'Whether the keys get a file beside that of the values.'),
    key(FORMAT_KEYS.keys, AVRO_FORMAT, 'The format of keys.', { type: 'CLASS', values: FORMATS }),
    flag('store.kafka.headers', false, 'Whether the headers get such a file.'),
    key(FORMAT_KEYS.headers, AVRO_FORMAT, 'The format of headers.', {
      type: 'CLASS',
      values: FORMATS.filter((format) => format !== BYTES_FORMAT),
    }),
    choice(
      'schema.compatibility',
      ['NONE', 'BACKWARD', 'FORWARD', 'FULL'],
      'Unless NONE, a value gets the schema of the open file if that holds all of it.',
    ),
    choice(
      'avro.codec',
      ['null', 'deflate', 'snappy', 'zstandard'],
      'The compression within Avro.',
    ),
    key('connect.meta.data', 'true', "With false, Avro's schemas lack the names of Connect."),
    flag('ottla.avro.scrub.invalid.names', false, 'Whether fields get names that Avro allows.'),
    key('format.bytearray.extension', '.bin', 'The end of the names of raw files.'),
    key('format.bytearray.separator', '\n', 'Follows each raw value.', { keepsBlanks: true }),
    key('parquet.codec', 'snappy', 'The compression within Parquet.', {
      values: ['none', 'snappy', 'gzip', 'zstd'],
    }),
    key(PORTABLE_KEY, null, 'Whether all readers take the types. Default: true in a new folder.', {
      type: 'BOOLEAN',
    }),
    choice(
      TYPE_CHANGE_KEY,
      ['fail', 'rescue', 'allow'],
      'For a value that its column cannot hold.',
    ),
    CUT_NANOSECONDS_KEY,
    TOLERATED_GAPS_KEY,
    key('s3.compression.type', 'none', 'The compression of JSON Lines and raw files.', {
      values: ['none', 'gzip'],
    }),
    key('s3.compression.level', '-1', 'The level of their gzip.', {
      type: 'INT',
      min: -1,
      max: 9,
    }),
    key('json.decimal.format', 'BASE64', 'How JSON Lines has decimals.', {
      values: ['BASE64', 'NUMERIC'],
    }),
    {
      name: 'flush.size',
      type: 'INT',
      min: 1,
      documentation: "The most records in a partition's open files.",
    },
    key('rotate.interval.ms', '-1', 'The longest span of timestamps in a file.', INTERVAL),
    key('rotate.schedule.interval.ms', '-1', 'Ends files by the clock, from midnight.', INTERVAL),
    key('behavior.on.null.values', 'fail', 'What a tombstone causes.', {
      values: ['fail', 'ignore', 'write'],
    }),
    key('tombstone.encoded.partition', 'tombstone', 'The folder for the keys of tombstones.'),
    key('partitioner.class', PARTITIONERS[0] ?? null, 'What chooses the folder of a record.', {
      type: 'CLASS',
      values: PARTITIONERS,
    }),
    key('partition.field.name', '', 'The fields for FieldPartitioner.', { type: 'LIST' }),
    key('partitioner.max.open.files', '-1', `Of a partition; at most ${MAX_OPEN_FILES}.`, {
      type: 'INT',
      min: -1,
      max: MAX_OPEN_FILES,
    }),
    key('path.format', null, "Of TimeBasedPartitioner, such as 'day'=YYYY-MM-dd."),
    key('partition.duration.ms', '-1', "The span of TimeBasedPartitioner's folders.", INTERVAL),
    key('timezone', null, 'Of folders and of the schedule. Default: UTC.'),
    key('timestamp.extractor', 'Wallclock', 'The time that chooses the folder.', {
      values: ['Wallclock', 'Record', 'RecordField'],
    }),
    key('timestamp.field', 'timestamp', 'The field for RecordField.'),
    key('file.delim', '+', 'Stands between topic, partition and offset in names.'),
    key('filename.offset.zero.pad.width', '10', 'The least digits of the offset in names.', {
      type: 'INT',
      min: 0,
      max: 100,
    }),
    ...ADDED_COLUMNS.map((part) =>
      key(addedKey(part), null, `The name of a column for the record's ${part}.`),
    ),
  ],
  unsupported: {
    'storage.class': { only: 'io.confluent.connect.s3.storage.S3Storage' },
    'directory.delim': { only: '/' },
    's3.path.style.access': { only: 'true', advice: 'Use s3.path.style.access.enabled.' },
    's3.wan.mode': { only: 'false' },
    's3.schema.partition.affix.type': { only: 'NONE' },
    'report.null.values.to.dlq': { only: 'false' },
    'rotate.file.on.partition.change': { only: 'true' },
  },
  ofOutages: [
    ...['retry.backoff.ms', 'max.retries', 's3.part.retries', 's3.retry.backoff.ms'],
    ...['max.write.duration.ms', 'shutdown.timeout.ms'],
  ],
  ignored: [
    'locale',
    'schema.generator.class',
    'schemas.cache.config',
    'enhanced.avro.schema.support',
    'enable.conditional.writes',
    'max.files.scan.limit',
    's3.send.digest',
    's3.part.size',
    's3.http.send.expect.continue',
    's3.elastic.buffer.*',
    // These keys are often left over from Confluent's other connectors.
    'confluent.topic.*',
  ],
  check: (config) =>
    [storeProblems, uploadProblems, formatProblems, nameProblems, timeProblems]
      .flatMap((rulesOf) => rulesOf(config))
      .flatMap(([isWrong, key, message]): Problem[] => (isWrong ? [{ key, message }] : [])),
  withoutEffect,
  locations,
}

function withoutEffect(config: Config): WithoutEffect[] {
  const uses = (...formats: string[]) =>
    partsOf(config).some((part) => formats.includes(config[FORMAT_KEYS[part]] ?? ''))
  const partitioner = simpleName(config['partitioner.class'] ?? '')
  const isByTime = /^(TimeBased|Daily|Hourly)/.test(partitioner)
  const extractor = config['timestamp.extractor']
  return [
    [
      ['parquet.codec', PORTABLE_KEY, TYPE_CHANGE_KEY, CUT_NANOSECONDS],
      !uses(PARQUET_FORMAT),
      'without ParquetFormat',
    ],
    [['avro.codec'], !uses(AVRO_FORMAT), 'without AvroFormat'],
    [['json.decimal.format'], !uses(JSON_FORMAT), 'without JsonFormat'],
    [['s3.compression.type'], !uses(JSON_FORMAT, BYTES_FORMAT), 'on Parquet: see parquet.codec'],
    [['partition.field.name'], partitioner !== 'FieldPartitioner', 'without FieldPartitioner'],
    [
      ['path.format', 'partition.duration.ms'],
      partitioner !== 'TimeBasedPartitioner',
      'without TimeBasedPartitioner',
    ],
    [['timestamp.extractor'], !isByTime && extractor === 'RecordField', `with ${partitioner}`],
    [['timestamp.field'], extractor !== 'RecordField', 'without timestamp.extractor=RecordField'],
    [[TAGS_KEY], config['s3.object.tagging'] !== 'true', 'without s3.object.tagging'],
  ]
}

type Rule = readonly [isWrong: boolean, key: string, message: string]

function storeProblems(config: Config): Rule[] {
  const { 'store.url': url, 's3.bucket.name': bucket, 's3.region': region } = config
  const isFolder = url !== undefined && /^file:/i.test(url)
  const isValid = url === undefined || (isFolder ? parseStoreUrl(url) : endpointOf(url))
  const [hasId, hasSecret] = ['access.key.id', 'secret.access.key'].map((k) => `aws.${k}` in config)
  return [
    [!isValid, 'store.url', 'Expected http(s)://HOST[:PORT] without a user, or file:///FOLDER.'],
    [
      !isFolder && !/^[a-z0-9][\w.-]{0,254}$/i.test(bucket ?? ''),
      's3.bucket.name',
      'Expected the bare name of a bucket. For a folder, set store.url to file:///FOLDER.',
    ],
    [(config['s3.endpoint'] ?? url) !== url, 's3.endpoint', 'Name the store in store.url.'],
    [isFolder && bucket !== undefined, 's3.bucket.name', 'A folder has no bucket: leave it out.'],
    [!/^[a-z0-9-]*$/i.test(region ?? ''), 's3.region', 'Expected a name such as eu-west-1.'],
    [hasId === true && !hasSecret, 'aws.secret.access.key', 'aws.access.key.id needs it.'],
    [hasSecret === true && !hasId, 'aws.access.key.id', 'aws.secret.access.key needs it.'],
  ]
}

function uploadProblems(config: Config): Rule[] {
  const { 's3.ssea.name': encryption, 's3.sse.customer.key': customerKey } = config
  const isFolder = /^file:/i.test(config['store.url'] ?? '')
  const tags = listIn(config[TAGS_KEY])
  return [
    ...['s3.ssea.name', 's3.acl.canned', 's3.object.tagging'].map(
      (key): Rule => [isFolder && (config[key] ?? 'false') !== 'false', key, 'It needs a bucket.'],
    ),
    [
      's3.sse.kms.key.id' in config && encryption !== 'aws:kms',
      's3.sse.kms.key.id',
      'It needs s3.ssea.name=aws:kms.',
    ],
    [
      customerKey !== undefined &&
        !(encryption === 'AES256' && /^[a-z\d+/]{43}=$/i.test(customerKey)),
      's3.sse.customer.key',
      'Expected 32 bytes in base64, with s3.ssea.name=AES256.',
    ],
    [
      tags.length > MAX_TAGS || !tags.every((tag) => /^[^:\p{C}]{1,128}:\P{C}{0,256}$/u.test(tag)),
      TAGS_KEY,
      `Expected up to ${MAX_TAGS} of NAME:VALUE, with up to 128 and 256 characters.`,
    ],
  ]
}

function formatProblems(config: Config): Rule[] {
  const parts = partsOf(config)
  const hasColumns = [PARQUET_FORMAT, JSON_FORMAT].includes(config['format.class'] ?? '')
  return [
    [
      config['behavior.on.null.values'] === 'write' && !parts.includes('keys'),
      'store.kafka.keys',
      'behavior.on.null.values=write needs it to be true.',
    ],
    ...parts.map(
      (part): Rule => [
        config['s3.compression.type'] === 'gzip' && config[FORMAT_KEYS[part]] === AVRO_FORMAT,
        FORMAT_KEYS[part],
        'Avro is compressed by avro.codec, and not by s3.compression.type.',
      ],
    ),
    ...ADDED_COLUMNS.map(addedKey).map(
      (key): Rule => [!hasColumns && key in config, key, 'It needs Parquet or JSON Lines.'],
    ),
  ]
}

function nameProblems(config: Config): Rule[] {
  const names = ADDED_COLUMNS.map((part) => config[addedKey(part)]?.toLowerCase())
  const fields = partitionFieldsOf(config)
  const taken = config[TYPE_CHANGE_KEY] === 'rescue' ? [RESCUED_COLUMN] : []
  return [
    ...['topics.dir', 'tombstone.encoded.partition'].map(
      (key): Rule => [
        !isInsideFolder(config[key] ?? ''),
        key,
        'Expected names between slashes, of which none begins with a dot.',
      ],
    ),
    [
      config['partitioner.class']?.endsWith('.FieldPartitioner') === true &&
        (fields.length === 0 || fields.some((name) => name.includes('/') || !isInsideFolder(name))),
      'partition.field.name',
      'FieldPartitioner needs the names of fields, without slashes or a leading dot.',
    ],
    [
      !/^(?!\.keys|\.headers)([a-z._-][\w.-]{0,31})?$/i.test(
        config['format.bytearray.extension'] ?? '',
      ),
      'format.bytearray.extension',
      'Expected an ending such as .bin.',
    ],
    [!/^[\w+=,@-]{1,8}$/.test(config['file.delim'] ?? '+'), 'file.delim', 'Expected + or _ or -.'],
    ...ADDED_COLUMNS.map(
      (part, index): Rule => [
        names[index] !== undefined && [...taken, ...names.slice(0, index)].includes(names[index]),
        addedKey(part),
        'Another column has this name.',
      ],
    ),
  ]
}

function timeProblems(config: Config): Rule[] {
  const isTimeBased = config['partitioner.class']?.endsWith('.TimeBasedPartitioner') === true
  return [
    [!isTimeZone(config['timezone'] ?? 'UTC'), 'timezone', 'Expected UTC, or such as Asia/Tokyo.'],
    [
      isTimeBased && parsePathFormat(config['path.format'] ?? '') === undefined,
      'path.format',
      "Expected YYYY, MM, dd, HH, mm and ss, with other letters in quotes: 'day'=YYYY-MM-dd/'hour'=HH.",
    ],
    [
      isTimeBased && !(Number(config['partition.duration.ms']) > 0),
      'partition.duration.ms',
      'TimeBasedPartitioner needs it, such as 3600000 for a folder each hour.',
    ],
  ]
}

function endpointOf(text: string): URL | undefined {
  const url = /^https?:\/\//i.test(text) ? parseHttpUrl(text) : undefined
  return url?.username === '' && url.password === '' ? url : undefined
}

function locations(config: Config): Location[] {
  const { 'store.url': url, 's3.bucket.name': bucket, 's3.region': region } = config
  if (url === undefined) {
    const host = `${bucket}.s3.${region ?? 'us-east-1'}.amazonaws.com`
    return [{ key: 's3.bucket.name', host, port: 443 }]
  }
  const location = parseStoreUrl(url)
  if (location && 'folder' in location) return [{ key: 'store.url', folder: location.folder }]
  const endpoint = endpointOf(url)
  return endpoint === undefined ? [] : [locationOfUrl('store.url', endpoint)]
}
