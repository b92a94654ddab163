// This file is a separate bundle, which is loaded with the first record that has a schema. Unlike a
// service, it needs no worker, since a slow schema holds up only the test that owns it.
import { errorText } from '../../base/error-text.ts'
import { didYouMean } from '../../base/nearest.ts'
import type { ParsedSchema } from '../../services/schemas/formats/format.ts'
import { parseSchema, SchemaParser } from '../../services/schemas/parse-schema.ts'
import type { Schema, StoredSchema } from '../../services/schemas/schema.ts'
import { sourceOf } from '../../services/schemas/schema-source.ts'
import { StoredSchemas } from '../../services/schemas/stored-schemas.ts'
import { qualifySubject } from '../../services/schemas/subjects.ts'
import { DATA_START, withSchemaId } from '../../services/schemas/wire-format.ts'
import { inOrderOfTime } from '../../services/state/record-order.ts'
import type { RecordFields } from '../view/record-reader.ts'
import { jsonTextIn } from './json-text.ts'

/** The schemas in the topic of a registry, at one moment. */
export class RecordSchemas {
  readonly #stored = new StoredSchemas()
  readonly #parsed = new Map<StoredSchema, ParsedSchema>()

  constructor(records: readonly RecordFields[]) {
    const timed = records.map((record) => ({ timestampMs: record.timestamp, ...record }))
    for (const { key, value, offset } of inOrderOfTime(timed, this.#stored.rankOf)) {
      this.#stored.apply(
        { key: key?.toString() ?? '', value: value?.toString() ?? null },
        { offset },
      )
    }
  }

  /** Decodes bytes to JSON by a schema id in the subject's context. Undefined for an unknown id. */
  toJson(id: number, bytes: Buffer, subject: string): string | { problem: string } | undefined {
    const schema = this.#stored.firstWithId(id, this.#stored.contextWithId(id, subject))
    try {
      return schema && this.#parse(schema).toJson(bytes.subarray(DATA_START), 'sparse')
    } catch (error) {
      return { problem: errorText(error) }
    }
  }

  /** Returns a version of a subject, by default the latest. Throws if there is none. */
  version(subject: string, version: number | undefined): StoredSchema {
    const versions = this.#versionsOf(subject)
    const found = versions.findLast((each) => each.version === (version ?? each.version))
    if (found !== undefined) return found
    if (versions.length > 0) throw new Error(`the subject ${subject} has no version ${version}`)
    const subjects = this.#stored.subjects.filter((each) => this.#versionsOf(each).length > 0)
    const hint = didYouMean(subject, subjects, '; to register one, pass { schema }')
    throw new Error(`no schema is registered for the subject ${subject}${hint}`)
  }

  /** Returns the version of a subject that has this schema, if any. Throws if it is invalid. */
  equalTo(subject: string, schema: Schema): StoredSchema | undefined {
    const { text } = new SchemaParser().parse(sourceOf(this.#stored, subject, schema), true)
    const references = JSON.stringify(schema.references)
    return this.#versionsOf(subject).findLast(
      (each) => each.schema === text && JSON.stringify(each.references) === references,
    )
  }

  /** Returns a function that encodes a value, and throws if it does not fit the schema. */
  encoder(schema: StoredSchema, messageName: string | undefined): (value: unknown) => Buffer {
    if (messageName !== undefined && schema.schemaType !== 'PROTOBUF') {
      throw new Error(`${schema.subject} is not Protobuf, so it has no message ${messageName}`)
    }
    const parsed = this.#parse(schema)
    const encoding = schema.schemaType === 'AVRO' ? 'latin1' : 'base64'
    return (value) =>
      withSchemaId(
        schema.id,
        parsed.fromJson(jsonTextIn(value) ?? jsonText(value, encoding), messageName),
      )
  }

  #versionsOf(subject: string): readonly StoredSchema[] {
    return this.#stored.versionsOf(this.#stored.aliased(qualifySubject(subject)), false)
  }

  #parse(schema: StoredSchema): ParsedSchema {
    return this.#parsed.getOrInsertComputed(schema, () => parseSchema(this.#stored, schema))
  }
}

/** Writes JSON, with bytes, maps, bigints and non-finite numbers as the encoders read them. */
function jsonText(value: unknown, ofBytes: BufferEncoding): string {
  return JSON.stringify(value, function (this: object, name, converted: unknown) {
    // The original value is needed, since `converted` is a Buffer's `toJSON` result.
    const given: unknown = Reflect.get(this, name)
    if (ArrayBuffer.isView(given)) {
      return Buffer.from(given.buffer, given.byteOffset, given.byteLength).toString(ofBytes)
    }
    if (given instanceof Map) return Object.fromEntries(given)
    if (typeof given === 'number' && !Number.isFinite(given)) return String(given)
    if (typeof given !== 'bigint') return converted
    return Number.isSafeInteger(Number(given)) ? Number(given) : String(given)
  })
}
