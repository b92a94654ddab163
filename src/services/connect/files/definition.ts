import { parseHttpUrl } from '../../../base/http-url.ts'
import { parseStoreUrl } from '../../../base/store-url.ts'
import type { Config, ConnectorDefinition, Location, Problem } from '../plugins/definition.ts'
import { textKey as key } from '../plugins/key.ts'
import { locationOfUrl } from '../plugins/values.ts'
import { isTimeZone } from './local-time.ts'
import { PARTITIONERS, parsePathFormat } from './partitioner.ts'
import { isInsideFolder } from './paths.ts'
import { ADDED_COLUMNS, addedKey, JSON_FORMAT, PARQUET_FORMAT } from './settings.ts'

const INTERVAL = { type: 'LONG', min: -1 } as const
const OF_BUCKET = { advice: 'Set it as a default of the bucket.' }

export const s3Sink: ConnectorDefinition = {
  className: 'io.confluent.connect.s3.S3SinkConnector',
  type: 'sink',
  keys: [
    key('s3.bucket.name', null, 'The bucket. A folder needs none.'),
    key('store.url', null, "The URL of a store other than Amazon's, or file:///FOLDER."),
    key('s3.region', null, 'The region of the bucket.'),
    key('s3.path.style.access.enabled', null, 'Default: true with store.url.', { type: 'BOOLEAN' }),
    key('aws.access.key.id', null, 'The access key.'),
    key('aws.secret.access.key', null, 'The secret key.', { type: 'PASSWORD' }),
    key('topics.dir', 'topics', 'The folder within the store.'),
    {
      name: 'format.class',
      type: 'CLASS',
      values: [PARQUET_FORMAT, JSON_FORMAT],
      documentation: 'Parquet, or JSON Lines.',
    },
    key('parquet.codec', 'snappy', 'The compression within Parquet.', {
      values: ['none', 'snappy', 'gzip', 'zstd'],
    }),
    key('s3.compression.type', 'none', 'The compression of JSON Lines.', {
      values: ['none', 'gzip'],
    }),
    key('s3.compression.level', '-1', "The level of JSON Lines' gzip.", {
      type: 'INT',
      min: -1,
      max: 9,
    }),
    key('json.decimal.format', 'BASE64', 'How JSON Lines has decimals.', {
      values: ['BASE64', 'NUMERIC'],
    }),
    { name: 'flush.size', type: 'INT', min: 1, documentation: 'The most records in a file.' },
    key('rotate.interval.ms', '-1', 'The longest span of timestamps in a file.', INTERVAL),
    key('rotate.schedule.interval.ms', '-1', 'Ends files by the clock, from midnight.', INTERVAL),
    key('behavior.on.null.values', 'fail', 'What a tombstone causes.', {
      values: ['fail', 'ignore'],
    }),
    key('partitioner.class', PARTITIONERS[0] ?? null, 'What chooses the folder of a record.', {
      type: 'CLASS',
      values: PARTITIONERS,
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
    'schema.compatibility': { only: 'NONE', advice: 'A file has the columns of all its records.' },
    'directory.delim': { only: '/' },
    'store.kafka.keys': { only: 'false', advice: `Set ${addedKey('key')}.` },
    'store.kafka.headers': { only: 'false' },
    's3.object.tagging': { only: 'false' },
    's3.wan.mode': { only: 'false' },
    's3.credentials.provider.class': {
      only: 'com.amazonaws.auth.DefaultAWSCredentialsProviderChain',
    },
    's3.ssea.name': OF_BUCKET,
    's3.sse.*': OF_BUCKET,
    's3.acl.canned': OF_BUCKET,
  },
  ignored: [
    'locale',
    'schema.generator.class',
    'schemas.cache.config',
    'enhanced.avro.schema.support',
    'connect.meta.data',
    'retry.backoff.ms',
    's3.part.size',
    's3.part.retries',
    's3.retry.backoff.ms',
    's3.http.send.expect.continue',
    's3.elastic.buffer.*',
  ],
  check: (config) =>
    [...storeProblems(config), ...nameProblems(config), ...timeProblems(config)].flatMap(
      ([isWrong, key, message]): Problem[] => (isWrong ? [{ key, message }] : []),
    ),
  locations,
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
    [isFolder && bucket !== undefined, 's3.bucket.name', 'A folder has no bucket: leave it out.'],
    [!/^[a-z0-9-]*$/i.test(region ?? ''), 's3.region', 'Expected a name such as eu-west-1.'],
    [hasId === true && !hasSecret, 'aws.secret.access.key', 'aws.access.key.id needs it.'],
    [hasSecret === true && !hasId, 'aws.access.key.id', 'aws.secret.access.key needs it.'],
  ]
}

function nameProblems(config: Config): Rule[] {
  const names = ADDED_COLUMNS.map((part) => config[addedKey(part)]?.toLowerCase())
  return [
    [
      !isInsideFolder(config['topics.dir'] ?? ''),
      'topics.dir',
      'Expected names between slashes, of which none begins with a dot.',
    ],
    [!/^[\w+=,@-]{1,8}$/.test(config['file.delim'] ?? '+'), 'file.delim', 'Expected + or _ or -.'],
    ...ADDED_COLUMNS.map(
      (part, index): Rule => [
        names[index] !== undefined && names.indexOf(names[index]) < index,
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
