import { isUtf8 } from 'node:buffer'
import { type ExactJson, isExactObject } from '../../../../base/json/exact-json.ts'
import { once } from '../../../../base/once.ts'
import type { Logger } from '../../../../env/env.ts'
import { schemaIdOf } from '../../../schemas/wire-format.ts'
import { JsonScanner, JsonSyntaxError, parseSchemaless } from '../../data/json-scanner.ts'
import { type JsonStyle, jsonWriter, schemalessText } from '../../data/json-text.ts'
import { type Data, NO_DATA, type Schema, type Value } from '../../data/schema.ts'
import { DataError } from '../../errors.ts'
import type { Config } from '../../plugins/definition.ts'
import type { Converter } from '../../plugins/task.ts'
import type { WarningFields } from '../../plugins/warning-fields.ts'
import { embeddedText } from './embedded-schema.ts'
import { EnvelopeReader, payloadReader } from './envelope-reader.ts'
import type { ReadStyle } from './value-reader.ts'

/** `setting` is `key.converter` or `value.converter`. Error messages name it. */
export function jsonConverter(config: Config, setting: string, logger?: Logger): Converter {
  const hasSchemas = config['schemas.enable'] !== 'false'
  const style: JsonStyle = {
    hasNumericDecimals: config['decimal.format'] === 'NUMERIC',
    replacesNullWithDefault: config['replace.null.with.default'] === 'true',
  }
  const writers = new WeakMap<Schema, (value: Value) => Buffer>()
  const rounded = roundingWarning(setting, logger)
  const readStyle = { replacesNull: style.replacesNullWithDefault, fillsMissing: true, rounded }
  const read = hasSchemas
    ? reader(config['schema.content'], readStyle)
    : plainReader(setting, logger)
  return {
    toBytes(_topic, { schema, value }) {
      if (schema !== null) {
        return writers.getOrInsertComputed(schema, () => writer(schema, hasSchemas, style))(value)
      }
      if (value === null) return null
      const text = schemalessText(value)
      return Buffer.from(hasSchemas ? `{"schema":null,"payload":${text}}` : text)
    },
    fromBytes(topic, bytes) {
      if (bytes === null || bytes.length === 0) return NO_DATA
      let data: Data | undefined
      try {
        if (!isUtf8(bytes)) throw new JsonSyntaxError('not valid JSON: the bytes are not UTF-8')
        data = read(topic, bytes)
      } catch (error) {
        throw error instanceof JsonSyntaxError ? withAdvice(error, bytes, setting) : error
      }
      if (data !== undefined) return data
      throw new DataError(
        `JsonConverter with schemas.enable requires "schema" and "payload" fields, and no others. For plain JSON, set ${setting}.schemas.enable=false.`,
      )
    },
  }
}

export function roundingWarning(setting: string, logger?: Logger): () => void {
  const text = `${setting} rounds a number that has more digits than the float or double in its schema`
  return once(() => logger?.warn({}, text))
}

function writer(schema: Schema, hasSchemas: boolean, style: JsonStyle): (value: Value) => Buffer {
  const write = jsonWriter(schema, style)
  if (!hasSchemas) return (value) => Buffer.from(write(value))
  const head = Buffer.from(`{"schema":${embeddedText(schema, style)},"payload":`)
  return (value) => {
    const rest = `${write(value)}}`
    const bytes = Buffer.allocUnsafe(head.length + Buffer.byteLength(rest))
    bytes.set(head)
    bytes.write(rest, head.length)
    return bytes
  }
}

function plainReader(setting: string, logger?: Logger): (topic: string, bytes: Buffer) => Data {
  let hasWarned = false
  return (topic, bytes) => {
    const value = parseSchemaless(bytes.toString())
    if (!hasWarned && isEnvelope(value)) {
      hasWarned = true
      logger?.warn(
        { kind: 'wrong-values', topic } satisfies WarningFields,
        `Records have a schema and a payload, but are read as plain JSON, so their decimals, times and nulls are not decoded. Set ${setting}.schemas.enable=true.`,
      )
    }
    return { schema: null, value }
  }
}

function isEnvelope(value: ExactJson): boolean {
  if (!isExactObject(value) || !isExactObject(value['schema'])) return false
  return 'payload' in value && Object.keys(value).length === 2
}

function reader(
  content: string | undefined,
  style: ReadStyle,
): (topic: string, bytes: Buffer) => Data | undefined {
  if (!content) {
    const envelopes = new EnvelopeReader(style)
    return (topic, bytes) => envelopes.read(topic, bytes)
  }
  const read = payloadReader(content, style)
  return (_, bytes) => {
    const json = new JsonScanner(bytes.toString())
    const data = read(json)
    json.end()
    return data
  }
}

function withAdvice(error: JsonSyntaxError, bytes: Buffer, setting: string): DataError {
  const id = schemaIdOf(bytes)
  if (id !== undefined) {
    return new DataError(
      `not JSON: the bytes begin like data of the schema ${id} in a registry. Set ${setting} to io.confluent.connect.avro.AvroConverter (or ProtobufConverter, JsonSchemaConverter), and ${setting}.schema.registry.url.`,
    )
  }
  if (/^(fffe|feff|[57]b00)/.test(bytes.toString('hex', 0, 2))) {
    return new DataError('not valid JSON: the text is in UTF-16. Its producer must write UTF-8.')
  }
  return new DataError(
    `${error.message}. If the topic has no JSON, set ${setting} to org.apache.kafka.connect.storage.StringConverter or org.apache.kafka.connect.converters.ByteArrayConverter.`,
  )
}
