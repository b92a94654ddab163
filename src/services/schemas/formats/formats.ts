import { avro } from './avro.ts'
import type { SchemaFormat, SchemaType } from './format.ts'
import { jsonSchema } from './json-schema.ts'
import { protobuf } from './protobuf.ts'

const FORMATS: Readonly<Record<SchemaType, SchemaFormat>> = {
  AVRO: avro,
  JSON: jsonSchema,
  PROTOBUF: protobuf,
}

export function formatOf(type: SchemaType): SchemaFormat {
  return FORMATS[type]
}
