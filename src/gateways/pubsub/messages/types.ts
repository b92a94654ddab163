import { ENUMS, MESSAGES } from './definitions.ts'

type Definitions = typeof MESSAGES
export type MessageName = keyof Definitions
export type EnumName = keyof typeof ENUMS

interface Scalars {
  string: string
  bytes: Buffer
  bool: boolean
  int32: number
  /** An int64 beyond 2^53 is rounded. */
  int64: number
  map: ReadonlyMap<string, string>
  unserved: boolean
}
export type ScalarName = keyof Scalars

/** A value of an enum is its name, or its number if it has none. */
type Plain<Type> = Type extends ScalarName
  ? Scalars[Type]
  : Type extends EnumName
    ? (typeof ENUMS)[Type][number] | number
    : never

type Read<Field> = Field extends readonly [number, infer Type, ...infer Rest]
  ? Rest extends readonly ['repeated']
    ? readonly (Type extends MessageName ? Message<Type> : Plain<Type>)[]
    : Type extends MessageName
      ? Message<Type> | undefined
      : Plain<Type>
  : never

type Written<Field> = Field extends readonly [number, infer Type, ...infer Rest]
  ? Rest extends readonly ['repeated']
    ? readonly (Type extends MessageName ? Draft<Type> : Plain<Type>)[]
    : Type extends MessageName
      ? Draft<Type>
      : Plain<Type>
  : never

/** A message that was read. Absent fields have their defaults; absent messages are undefined. */
export type Message<Name extends MessageName> = {
  readonly [Key in keyof Definitions[Name]]: Read<Definitions[Name][Key]>
}

/** A message to be written. */
export type Draft<Name extends MessageName> = {
  readonly [Key in keyof Definitions[Name]]?: Written<Definitions[Name][Key]> | undefined
}

/** Any message, for code that follows the definitions at run time. */
export type Fields = Readonly<Record<string, unknown>>

export type Field = {
  /** The field's name in camel case, as in JSON. */
  readonly name: string
  readonly number: number
  readonly isRepeated: boolean
  readonly oneof: string | undefined
} & (
  | { readonly kind: ScalarName; readonly of: undefined }
  | { readonly kind: 'enum'; readonly of: readonly string[] }
  | { readonly kind: 'message'; readonly of: MessageType }
)

export interface MessageType {
  readonly name: MessageName
  readonly fields: readonly Field[]
  readonly byNumber: readonly (Field | undefined)[]
  /** The message without any content. Its lists and maps are shared, and must not be changed. */
  readonly defaults: Fields
}

type Definition = readonly [number, ScalarName | EnumName | MessageName, string?]

export const NO_ITEMS: readonly never[] = Object.freeze([])
export const NO_ENTRIES: ReadonlyMap<string, string> = new Map()
const DEFAULTS: Scalars = {
  string: '',
  bytes: Buffer.alloc(0),
  bool: false,
  int32: 0,
  int64: 0,
  map: NO_ENTRIES,
  unserved: false,
}

const types = new Map<MessageName, MessageType>()

/** Returns a message type's description, which is built on first use. No type is recursive. */
export function typeOf(name: MessageName): MessageType {
  const known = types.get(name)
  if (known !== undefined) return known
  const definitions: Readonly<Record<string, Definition>> = MESSAGES[name]
  const fields = Object.entries(definitions).map(([key, definition]) => fieldOf(key, definition))
  const byNumber: Field[] = []
  for (const field of fields) byNumber[field.number] = field
  const defaults = Object.fromEntries(fields.map((field) => [field.name, defaultOf(field)]))
  const type = { name, fields, byNumber, defaults }
  types.set(name, type)
  return type
}

/** Returns a message with these fields, and the defaults of the others. */
export function messageOf<Name extends MessageName>(
  name: Name,
  fields: Partial<Message<Name>> = {},
): Message<Name> {
  // The cast is safe, because the defaults and the type follow the same definition.
  return { ...typeOf(name).defaults, ...fields } as Message<Name>
}

function fieldOf(name: string, [number, type, rule]: Definition): Field {
  const isRepeated = rule === 'repeated'
  const oneof = isRepeated ? undefined : rule
  if (isIn(MESSAGES, type))
    return { name, number, isRepeated, oneof, kind: 'message', of: typeOf(type) }
  if (isIn(ENUMS, type)) return { name, number, isRepeated, oneof, kind: 'enum', of: ENUMS[type] }
  return { name, number, isRepeated, oneof, kind: type, of: undefined }
}

function isIn<Table extends object>(table: Table, key: PropertyKey): key is keyof Table {
  return key in table
}

function defaultOf(field: Field): unknown {
  if (field.isRepeated) return NO_ITEMS
  if (field.kind === 'message') return undefined
  return field.kind === 'enum' ? field.of[0] : DEFAULTS[field.kind]
}
