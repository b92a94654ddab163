import { CANNED_ACLS, ENCRYPTIONS, type ObjectStoreSettings } from '../../../env/object-store.ts'
import { TIMESTAMP } from '../data/logical-types.ts'
import type { SinkRecord } from '../data/record.ts'
import type { Data, Schema } from '../data/schema.ts'
import type { Config } from '../plugins/definition.ts'
import { listIn } from '../plugins/values.ts'
import type { PlannedObject } from './plan.ts'

export const PARQUET_FORMAT = 'io.confluent.connect.s3.format.parquet.ParquetFormat'
export const JSON_FORMAT = 'io.confluent.connect.s3.format.json.JsonFormat'
export const AVRO_FORMAT = 'io.confluent.connect.s3.format.avro.AvroFormat'
export const BYTES_FORMAT = 'io.confluent.connect.s3.format.bytearray.ByteArrayFormat'
export const FORMAT_KEYS = {
  values: 'format.class',
  keys: 'keys.format.class',
  headers: 'headers.format.class',
} as const

export const MAX_OPEN_FILES = 1_000
export const TAGS_KEY = 's3.object.tagging.key.value.pairs'
export const PORTABLE_KEY = 'ottla.parquet.portable.types'
export const TYPE_CHANGE_KEY = 'ottla.parquet.on.type.change'
/** With `rescue`, this column has the values that do not fit their own. */
export const RESCUED_COLUMN = '_rescued_data'

export const ADDED_COLUMNS = ['topic', 'partition', 'offset', 'timestamp', 'key'] as const
type Part = (typeof ADDED_COLUMNS)[number]

/** A column with a record's topic, partition, offset, timestamp or key. */
export interface AddedColumn {
  readonly name: string
  /** The config key that gives the column its name. */
  readonly key: string
  of(record: SinkRecord): Data
}

const STRING: Schema = { type: 'string', isOptional: false }
const INT32: Schema = { type: 'int32', isOptional: false }
const INT64: Schema = { type: 'int64', isOptional: false }
const INSTANT: Schema = { type: 'int64', isOptional: true, name: TIMESTAMP }

const PARTS: Readonly<Record<Part, AddedColumn['of']>> = {
  topic: ({ origin }) => ({ schema: STRING, value: origin.topic }),
  partition: ({ origin }) => ({ schema: INT32, value: origin.partition }),
  offset: ({ origin }) => ({ schema: INT64, value: origin.offset }),
  timestamp: ({ timestampMs }) => ({
    schema: INSTANT,
    value: timestampMs < 0 ? null : timestampMs,
  }),
  key: ({ key }) => key,
}

const PARQUET_EXTENSIONS = new Map([
  ['none', '.parquet'],
  ['snappy', '.snappy.parquet'],
  ['gzip', '.gz.parquet'],
  ['zstd', '.zstd.parquet'],
])

export function addedKey(part: Part): string {
  return `ottla.${part}.field`
}

export function addedColumnsOf(config: Config): AddedColumn[] {
  return ADDED_COLUMNS.flatMap((part) => {
    const key = addedKey(part)
    const name = config[key]
    return name ? [{ name, key, of: PARTS[part] }] : []
  })
}

/** Returns which of values, keys and headers are written to the store. */
export function partsOf(config: Config): PlannedObject['part'][] {
  const others = ['keys', 'headers'] as const
  return ['values', ...others.filter((part) => config[`store.kafka.${part}`] === 'true')]
}

export function formatOf(
  config: Config,
  part: PlannedObject['part'],
): [format: PlannedObject['format'], extension: string] {
  const gzip = config['s3.compression.type'] === 'gzip' ? '.gz' : ''
  switch (config[FORMAT_KEYS[part]]) {
    case JSON_FORMAT:
      return ['json', `.json${gzip}`]
    case AVRO_FORMAT:
      return ['avro', '.avro']
    case BYTES_FORMAT:
      return [gzip ? 'bytes+gzip' : 'bytes', `${config['format.bytearray.extension']}${gzip}`]
    default:
      return ['parquet', PARQUET_EXTENSIONS.get(config['parquet.codec'] ?? '') ?? '.parquet']
  }
}

export function partitionFieldsOf(config: Config): string[] {
  const isByField = config['partitioner.class']?.endsWith('.FieldPartitioner')
  return isByField ? listIn(config['partition.field.name']) : []
}

export function storeSettingsOf(config: Config): ObjectStoreSettings {
  const { 'store.url': url, 's3.path.style.access.enabled': isPathStyle } = config
  if (url !== undefined && /^file:/i.test(url)) return { url }
  const { 'aws.access.key.id': accessKeyId, 'aws.secret.access.key': secretAccessKey } = config
  return {
    url: `s3://${config['s3.bucket.name']}`,
    endpoint: url,
    region: config['s3.region'],
    acl: CANNED_ACLS.find((each) => each === config['s3.acl.canned']),
    encryption: ENCRYPTIONS.find((each) => each === config['s3.ssea.name']),
    kmsKeyId: config['s3.sse.kms.key.id'],
    customerKey: config['s3.sse.customer.key'],
    isPathStyle: isPathStyle === undefined ? undefined : isPathStyle === 'true',
    ...(accessKeyId && secretAccessKey ? { credentials: { accessKeyId, secretAccessKey } } : {}),
  }
}
