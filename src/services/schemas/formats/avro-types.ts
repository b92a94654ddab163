import type { ExactJson } from '../../../base/json/exact-json.ts'

export type Properties = readonly (readonly [key: string, value: ExactJson])[]

const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'] as const
export type Primitive = (typeof PRIMITIVES)[number]

export interface Named {
  /** The type's name without its namespace. */
  readonly name: string
  /** The type's namespace, or an empty string if it has none. */
  readonly namespace: string
  /** The type's aliases, as full names. */
  readonly aliases: readonly string[]
  readonly doc: string | undefined
  readonly properties: Properties
}

export interface AvroField {
  readonly name: string
  readonly type: AvroType
  readonly aliases: readonly string[]
  readonly defaultValue: ExactJson | undefined
  readonly doc: string | undefined
  readonly order: string
  readonly properties: Properties
}

export interface AvroRecord extends Named {
  readonly kind: 'record'
  readonly isError: boolean
  /** The fields are added after the record is known by its name, since they may refer to it. */
  readonly fields: AvroField[]
}

export interface AvroEnum extends Named {
  readonly kind: 'enum'
  readonly symbols: readonly string[]
  readonly defaultSymbol: string | undefined
}

export interface AvroFixed extends Named {
  readonly kind: 'fixed'
  readonly sizeBytes: number
}

export type NamedType = AvroRecord | AvroEnum | AvroFixed

export type AvroType =
  | { readonly kind: Primitive; readonly properties: Properties }
  | { readonly kind: 'array'; readonly items: AvroType; readonly properties: Properties }
  | { readonly kind: 'map'; readonly values: AvroType; readonly properties: Properties }
  | { readonly kind: 'union'; readonly branches: readonly AvroType[] }
  | NamedType

export function fullName({ name, namespace }: Pick<Named, 'name' | 'namespace'>): string {
  return namespace === '' ? name : `${namespace}.${name}`
}

/** Returns the name that tells a type from the others in a union. */
export function typeName(type: AvroType): string {
  return 'name' in type ? fullName(type) : type.kind
}

export function isPrimitive(name: string): name is Primitive {
  return PRIMITIVES.some((each) => each === name)
}
