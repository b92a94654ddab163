import type { SchemaMismatch, StepCounter } from './mismatch.ts'

export const SCHEMA_TYPES = ['AVRO', 'JSON', 'PROTOBUF'] as const
export type SchemaType = (typeof SCHEMA_TYPES)[number]

/** Names another registered schema, which this one uses. */
export interface Reference {
  /** The name by which the schema refers to the other: an Avro type, a URI, or an imported file. */
  readonly name: string
  readonly subject: string
  readonly version: number
}

/** The text of a referenced schema. In a list, each comes before the schemas that refer to it. */
export interface ReferencedSchema {
  readonly name: string
  readonly schema: string
}

/**
 * `plain` is for people, and is also read from the strings of CSV. `standard` is Avro's own JSON
 * encoding and the JSON mapping of Protobuf, as clients of the REST Proxy expect.
 */
export type JsonForm = 'plain' | 'standard'
/** `sparse` is `plain` without the Protobuf fields that the bytes leave out, such as a 0. */
export type DecodedForm = JsonForm | 'sparse'

export interface ParsedSchema {
  /** The text that is stored and served. It is equal for schemas that differ only in layout. */
  readonly text: string
  /** A text that is equal for equivalent schemas, if the format can normalize beyond `text`. */
  readonly normalized?: string
  /** A reference of the schema that cannot be resolved, which prevents registering it. */
  readonly missing?: string | undefined
  /** The .proto text of a Protobuf schema, even if it was registered as a descriptor. */
  readonly readable?: string
  /** The form for clients that ask for `format=serialized`, if there is one. */
  readonly serialized?: string
  /** Returns why this schema cannot read all data written with `writer`; empty if it can. */
  problemsReading(writer: ParsedSchema): readonly string[]
  /**
   * Converts data in Confluent's wire format, behind the id of the schema, to JSON. Throws an
   * `Error` if it does not fit the schema.
   */
  toJson(data: Buffer, form?: DecodedForm): string
  /**
   * The inverse of `toJson`. `messageName` chooses among the messages of a Protobuf file. Throws an
   * `Error` that names the field and the cause if the value does not fit the schema.
   */
  fromJson(json: string, messageName?: string, form?: JsonForm): Buffer
  /** Returns a sample value as JSON for `fromJson`. Throws an `Error` that says why it cannot. */
  sample(messageName?: string): string
  /** Checks data in Confluent's wire format, behind the id of the schema. */
  mismatchOf(data: Buffer, counter: StepCounter): SchemaMismatch | undefined
  /** The types that records can have, from whose names a strategy makes subjects. */
  recordTypes(): readonly RecordType[]
  /** Returns the name of the record type that this data has. */
  recordNameOf(data: Buffer): string | undefined
}

export interface RecordType {
  readonly name: string
  /** The encodings of a Protobuf message's indexes, in the form that `packedIndexes` returns. */
  readonly messageIndexes: readonly number[] | undefined
}

export interface ParseOptions {
  /** Skips checks, for stored and imported versions that a laxer registry may have accepted. */
  readonly isLenient?: boolean
}

export interface SchemaFormat {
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
