import type { SchemaMismatch, StepCounter } from './mismatch.ts'

export const SCHEMA_TYPES = ['AVRO', 'JSON', 'PROTOBUF'] as const
export type SchemaType = (typeof SCHEMA_TYPES)[number]

/** Names another registered schema, which this one uses. */
export interface Reference {
  /** How the schema names it: an Avro type, the URI of a JSON schema, or an imported file. */
  readonly name: string
  readonly subject: string
  readonly version: number
}

/** The text behind a reference. Those that others refer to come first. */
export interface ReferencedSchema {
  readonly name: string
  readonly schema: string
}

/**
 * `plain` is for people, and is also read from the strings of CSV. `standard` is Avro's own JSON
 * encoding and the JSON mapping of Protobuf, as clients of the REST Proxy expect.
 */
export type JsonForm = 'plain' | 'standard'

export interface ParsedSchema {
  /** Equal for schemas that differ only in layout. It is stored, and clients get it. */
  readonly text: string
  /** Equal for schemas that are only written differently, if that is more than `text`. */
  readonly normalized?: string
  /** Something that it refers to and that is not there, which prevents registering it. */
  readonly missing?: string | undefined
  /** The text for people and most clients, if another form was registered. */
  readonly readable?: string
  /** The form for clients that ask for `format=serialized`, if there is one. */
  readonly serialized?: string
  /** Returns why this schema cannot read all data written with `writer`; empty if it can. */
  problemsReading(writer: ParsedSchema): readonly string[]
  /**
   * Converts data in Confluent's wire format, behind the id of the schema, to JSON. Throws an
   * `Error` if it does not fit the schema.
   */
  toJson(data: Buffer, form?: JsonForm): string
  /**
   * The inverse of `toJson`. `messageName` chooses among the messages of a Protobuf file. Throws an
   * `Error` that names the field and the cause if the value does not fit the schema.
   */
  fromJson(json: string, messageName?: string, form?: JsonForm): Buffer
  /** Checks data in Confluent's wire format, behind the id of the schema. */
  mismatchOf(data: Buffer, counter: StepCounter): SchemaMismatch | undefined
  /** The types that records can have, from whose names a strategy makes subjects. */
  recordTypes(): readonly RecordType[]
  /** Returns the name of the record type that this data has. */
  recordNameOf(data: Buffer): string | undefined
}

export interface RecordType {
  readonly name: string
  /** The ways to write the indexes of a Protobuf message, as `packedIndexes` has them. */
  readonly messageIndexes: readonly number[] | undefined
}

export interface ParseOptions {
  /** For stored and imported versions, which an older or laxer registry may have accepted. */
  readonly isLenient?: boolean
}

export interface SchemaFormat {
  /** Throws `InvalidSchema`. */
  parse(
    schema: string,
    references: readonly ReferencedSchema[],
    options?: ParseOptions,
  ): ParsedSchema
}

/** The message tells a user what is wrong with the schema. */
export class InvalidSchema extends Error {
  override readonly name = 'InvalidSchema'
}
