import type { ConnectType } from './connect-types.ts'

/** What a schema says of its values, in the terms of DuckDB. A scalar is the name of its type. */
export type DataType =
  | string
  | { readonly kind: 'list' | 'map'; readonly items: DataType }
  | { readonly kind: 'struct'; readonly fields: readonly (readonly [string, DataType])[] }

/** A schema that can read its records. */
export interface ValueSchema {
  /** The values' type. In a Protobuf file with several messages, each record names its own. */
  readonly type: DataType | undefined
  /** Decodes the bytes after the schema's id to JSON for DuckDB. Throws if they are invalid. */
  decode(data: Buffer): Decoded
}

export interface Decoded {
  readonly json: string
  /** The type, as one object for all its records. It is undefined if the JSON is unchecked. */
  readonly type: DataType | undefined
  /** Debezium's types in an Avro schema. The JSON has their values unconverted. */
  readonly connectType?: ConnectType | undefined
}

/** Why a key or a value cannot be read. */
export interface Unreadable {
  readonly reason: string
}

const MAX_DEPTH = 32
const MAX_PARTS = 10_000

/** Limits the size of a converted schema, whose named types may be recursive or used many times. */
export class TypeBudget {
  readonly #open = new Set<object>()
  #parts = 0

  /** Converts a record or message. One that contains itself, or is too large, stays JSON. */
  nested(type: object, size: number, convert: () => DataType): DataType {
    this.#parts += size
    const isTooMuch = this.#open.size >= MAX_DEPTH || this.#parts > MAX_PARTS
    if (this.#open.has(type) || (isTooMuch && this.#open.size > 0)) return 'JSON'
    this.#open.add(type)
    const converted = convert()
    this.#open.delete(type)
    return converted
  }
}
