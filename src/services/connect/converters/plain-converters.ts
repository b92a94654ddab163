import type { Schema } from '../data/schema.ts'
import { DataError } from '../errors.ts'
import type { Converter } from '../plugins/task.ts'
import { javaText } from './java-text.ts'

const STRING: Schema = { type: 'string', isOptional: true }
const BYTES: Schema = { type: 'bytes', isOptional: true }

/** Accepts invalid UTF-8 as Java's converter does, since sinks use it for unused keys. */
export const stringConverter: Converter = {
  toBytes(_topic, data) {
    const text = javaText(data)
    return text === null ? null : Buffer.from(text)
  },
  fromBytes: (_topic, bytes) => ({ schema: STRING, value: bytes?.toString() ?? null }),
}

export function byteArrayConverter(setting: string): Converter {
  return {
    toBytes(_topic, { schema, value }) {
      if (value === null || Buffer.isBuffer(value)) return value
      throw new DataError(
        `ByteArrayConverter writes only bytes, not ${schema?.type ?? 'JSON'}. Set ${setting} to org.apache.kafka.connect.json.JsonConverter.`,
      )
    },
    fromBytes: (_topic, bytes) => ({ schema: BYTES, value: bytes }),
  }
}
