/** Passes values, keys or headers to a file format, in the shapes of Confluent's sink. */
import { isUtf8 } from 'node:buffer'
import type { Clock } from '../../../env/env.ts'
import { headerBytes } from '../converters/java-text.ts'
import type { SinkRecord } from '../data/record.ts'
import type { Data, Schema } from '../data/schema.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import { avroContainer } from './avro-container.ts'
import type { Content } from './content.ts'
import { jsonLines, rawValues } from './delimited.ts'
import { parquet } from './parquet/parquet-content.ts'
import type { PlannedObject } from './plan.ts'
import type { StartContent } from './record-file.ts'
import { addedColumnsOf, FORMAT_KEYS } from './settings.ts'
import type { SharedState, Warn } from './shared-state.ts'

const HEADER: Schema = {
  type: 'struct',
  isOptional: false,
  fields: [
    { name: 'key', schema: { type: 'string', isOptional: false } },
    { name: 'value', schema: { type: 'string', isOptional: true } },
  ],
}
const HEADERS: Schema = { type: 'array', isOptional: false, items: HEADER }

export function contentStarter(config: Config, clock: Clock, state: SharedState): StartContent {
  const formatsOf = (part: PlannedObject['part']): StartContent => {
    const added = part === 'values' ? addedColumnsOf(config) : []
    const startParquet = parquet(config, added, clock, state)
    const startAvro = avroContainer(config, clock, FORMAT_KEYS[part])
    const startJson = jsonLines(config, added)
    const startRaw = rawValues(config, part === 'keys' ? 'key.converter' : 'value.converter')
    return ({ key, format }, topic) => {
      if (format === 'parquet')
        return startParquet(key, part === 'values' ? topic : `${topic}/${part}`)
      if (format === 'avro') return startAvro()
      return format === 'json' ? startJson(key.endsWith('.gz')) : startRaw(format === 'bytes+gzip')
    }
  }
  const starts = {
    values: formatsOf('values'),
    keys: formatsOf('keys'),
    headers: formatsOf('headers'),
  }
  const [inKey, inHeaders] = [inField('key'), inField('headers')]
  return (object, topic) => {
    const { part, format } = object
    const content = starts[part](object, topic)
    if (part === 'values') return content
    return withValues(content, (record) => {
      if (part === 'keys') return format === 'parquet' ? inKey(keyOf(record)) : keyOf(record)
      const headers = headersOf(record, state.warn)
      return format === 'avro' ? headers : inHeaders(headers)
    })
  }
}

function withValues(content: Content, dataOf: (record: SinkRecord) => Data): Content {
  return {
    get sizeBytes() {
      return content.sizeBytes
    },
    get isFull() {
      return content.isFull
    },
    prepare: (record, mayRefuse) =>
      content.prepare({ ...record, value: dataOf(record) }, mayRefuse),
    encode: () => content.encode(),
  }
}

function keyOf({ key }: SinkRecord): Data {
  if (key.value !== null) return key
  throw new DataError('the key is null, which store.kafka.keys does not allow')
}

function headersOf({ topic, headers }: SinkRecord, warn: Warn): Data {
  const value = headers.map(({ key, data }) => {
    const isRaw = data.schema?.name === undefined
    const bytes = isRaw && Buffer.isBuffer(data.value) ? data.value : headerBytes(data)
    if (bytes === null || isUtf8(bytes)) return [key, bytes?.toString() ?? null]
    warn(`${topic}/headers`, key, 'is in base64 where it is not UTF-8')
    return [key, bytes.toString('base64')]
  })
  return { schema: HEADERS, value }
}

/** Returns a function that wraps any data in a struct with this one field. */
function inField(name: string): (data: Data) => Data {
  const structs = new WeakMap<Schema, Schema>()
  return ({ schema, value }) => {
    if (schema === null) return { schema, value: { [name]: value } }
    const make = (): Schema => ({ type: 'struct', isOptional: false, fields: [{ name, schema }] })
    return { schema: structs.getOrInsertComputed(schema, make), value: [value] }
  }
}
