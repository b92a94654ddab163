/** Kafka Connect's model of data, which lies between connectors, transforms and converters. */
import type { ExactJson } from '../../../base/json/exact-json.ts'

export type PrimitiveType =
  'int8' | 'int16' | 'int32' | 'int64' | 'float32' | 'float64' | 'boolean' | 'string' | 'bytes'

interface Annotations {
  readonly isOptional: boolean
  /** The name of a struct or of a logical type, such as `io.debezium.time.MicroTimestamp`. */
  readonly name?: string | undefined
  readonly version?: number | undefined
  readonly doc?: string | undefined
  readonly parameters?: Readonly<Record<string, string>> | undefined
  readonly defaultValue?: Value | undefined
}

export interface PrimitiveSchema extends Annotations {
  readonly type: PrimitiveType
}

export interface ArraySchema extends Annotations {
  readonly type: 'array'
  readonly items: Schema
}

export interface MapSchema extends Annotations {
  readonly type: 'map'
  readonly keys: Schema
  readonly values: Schema
}

export interface StructSchema extends Annotations {
  readonly type: 'struct'
  readonly fields: readonly Field[]
}

export interface Field {
  readonly name: string
  readonly schema: Schema
}

/**
 * A schema is immutable. Records of the same shape share one schema object, so that what is derived
 * from it can be cached in a `WeakMap`.
 */
export type Schema = PrimitiveSchema | ArraySchema | MapSchema | StructSchema

/**
 * A value of a `Schema`. A logical type has the value of its physical type, such as the unscaled
 * bytes of a decimal. It is never changed once it is in a record.
 *
 *     int64    a bigint, or a number if it is a safe integer
 *     bytes    a Buffer
 *     array    its items
 *     map      its entries, each an array of key and value
 *     struct   the values of its fields, in their order
 */
export type Value = null | boolean | number | bigint | string | Buffer | readonly Value[]

/** A key, a value or a header. Without a schema it is JSON, whose numbers keep their digits. */
export type Data =
  | { readonly schema: Schema; readonly value: Value }
  | { readonly schema: null; readonly value: ExactJson }

export const NO_DATA: Data = { schema: null, value: null }
