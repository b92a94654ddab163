import { type ExactJson, parseExactJson } from '../../../base/json/exact-json.ts'
import { problemsReading } from './avro-compatibility.ts'
import { avroToJson } from './avro-decoding.ts'
import { jsonToAvro } from './avro-encoding.ts'
import { AvroParser } from './avro-parser.ts'
import { avroSample } from './avro-sample.ts'
import { avroText } from './avro-text.ts'
import { type AvroType, isPrimitive, typeName } from './avro-types.ts'
import { avroMismatch } from './avro-validation.ts'
import {
  type DecodedForm,
  InvalidSchema,
  type JsonForm,
  type ParsedSchema,
  type RecordType,
  type SchemaFormat,
} from './format.ts'
import type { SchemaMismatch, StepCounter } from './mismatch.ts'

/** Apache Avro 1.12. */
export const avro: SchemaFormat = {
  parse(schema, references, { isLenient = false } = {}) {
    const parser = new AvroParser()
    for (const reference of references) {
      try {
        parser.parse(jsonOf(reference.schema), true)
      } catch (error) {
        if (!(error instanceof InvalidSchema)) throw error
        throw new InvalidSchema(`in the reference ${reference.name}: ${error.message}`)
      }
    }
    const known = new Set(parser.names)
    const parsed = new AvroSchema(parser.parse(jsonOf(schema), isLenient), known)
    // Check that the normalized text parses: it inlines types at first use, and may nest deeper.
    if (!isLenient) jsonOf(parsed.text)
    return parsed
  },
}

/** A schema may also be the bare name of a primitive type, without quotes. */
function jsonOf(text: string): ExactJson {
  if (isPrimitive(text.trim())) return text.trim()
  try {
    return parseExactJson(text, { allowsComments: true })
  } catch (error) {
    throw error instanceof SyntaxError ? new InvalidSchema(`it is ${error.message}`) : error
  }
}

export class AvroSchema implements ParsedSchema {
  readonly type: AvroType
  readonly text: string
  /** Names that are defined in other schemas. */
  readonly #referenced: ReadonlySet<string>

  constructor(type: AvroType, referenced: ReadonlySet<string>) {
    this.type = type
    this.text = avroText(type, referenced, false)
    this.#referenced = referenced
  }

  get normalized(): string {
    return avroText(this.type, this.#referenced, true)
  }

  problemsReading(writer: ParsedSchema): readonly string[] {
    return writer instanceof AvroSchema
      ? problemsReading(this.type, writer.type)
      : ['TYPE_MISMATCH: the earlier schema is not an Avro schema']
  }

  toJson(data: Buffer, form?: DecodedForm): string {
    return avroToJson(this.type, data, form === 'sparse' ? 'plain' : form)
  }

  fromJson(json: string, _messageName?: string, form?: JsonForm): Buffer {
    return jsonToAvro(this.type, parseExactJson(json), form)
  }

  sample(): string {
    return avroSample(this.type)
  }

  mismatchOf(data: Buffer, counter: StepCounter): SchemaMismatch | undefined {
    return avroMismatch(this.type, data, counter)
  }

  recordTypes(): readonly RecordType[] {
    return [{ name: this.recordNameOf(), messageIndexes: undefined }]
  }

  recordNameOf(): string {
    return typeName(this.type)
  }
}
