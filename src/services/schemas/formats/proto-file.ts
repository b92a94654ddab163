import { InvalidSchema } from './format.ts'

// A .proto file, whether it came as text or as a descriptor. Properties that are not `readonly` are
// completed once all the files that it imports are there.

/** Limits the nesting of messages and of option values, and the parts of a package name. */
export const MAX_DEPTH = 100
/** The most characters that a file may have with all names written in full. */
export const MAX_WRITTEN = 16 * 2 ** 20
export const MAX_FIELD_NUMBER = 2 ** 29 - 1
export const MAX_ENUM_NUMBER = 2 ** 31 - 1

/** The numbers are those of `FieldDescriptorProto.Type`. */
export const SCALARS: ReadonlyMap<string, number> = new Map([
  ['double', 1],
  ['float', 2],
  ['int64', 3],
  ['uint64', 4],
  ['int32', 5],
  ['fixed64', 6],
  ['fixed32', 7],
  ['bool', 8],
  ['string', 9],
  ['bytes', 12],
  ['uint32', 13],
  ['sfixed32', 15],
  ['sfixed64', 16],
  ['sint32', 17],
  ['sint64', 18],
])

/** The numbers are those of the enum `Edition`. */
export const EDITIONS: ReadonlyMap<string, number> = new Map([
  ['2023', 1000],
  ['2024', 1001],
  ['2026', 1002],
])

export type Constant =
  /** A number or a name, with its sign. */
  | { readonly kind: 'word'; readonly text: string }
  | { readonly kind: 'string'; readonly bytes: Uint8Array }

export type OptionValue =
  Constant | { readonly kind: 'message'; readonly fields: readonly Option[] }

/**
 * A field of an options message, as in the text format: the name of an extension is in square
 * brackets, `a.b = 1` is `a { b: 1 }`, and a list is one option for each item.
 */
export interface Option {
  readonly name: string
  readonly value: OptionValue
}

export interface Element {
  readonly name: string
  /** The element's offset in the text of its file. */
  readonly at?: number
  options: Option[]
  /** The options of a descriptor that are not in `options`, since nothing declares them. */
  encodedOptions?: Uint8Array | undefined
}

export type Label = 'optional' | 'required' | 'repeated'

export interface Field extends Element {
  readonly number: number
  /** The label as a text has it: none in a oneof, or for a plain field of proto3 or an edition. */
  readonly label: Label | undefined
  readonly typeName: string
  readonly isGroup?: boolean
  readonly oneof?: Element | undefined
  readonly jsonName?: string | undefined
  readonly defaultValue?: Constant | undefined
  /** For an extension, the name of the message that it extends. */
  readonly extendeeName?: string | undefined
  /** The resolved type. Undefined for a scalar, and for a name that is not defined. */
  type?: Message | Enum | undefined
  extendee?: Message | undefined
  /** The full name, which only an extension has. */
  fullName?: string
  isRequired?: boolean
  isPacked?: boolean
  /** Whether the field is written between a start and an end tag, like a group. */
  isDelimited?: boolean
  /** Whether the field is written even if it has its default value. */
  hasPresence?: boolean
}

/** A range of numbers that includes both ends. */
export interface Range {
  readonly from: number
  readonly to: number
}

interface Type extends Element {
  readonly reservedRanges: Range[]
  readonly reservedNames: string[]
  readonly visibility?: 'export' | 'local' | undefined
  fullName: string
  file?: ProtoFile
}

export interface Container extends Element {
  readonly messages: Message[]
  readonly enums: Enum[]
  readonly extensions: Field[]
}

export interface Message extends Type, Container {
  readonly kind: 'message'
  readonly fields: Field[]
  readonly oneofs: Element[]
  readonly extensionRanges: (Range & Element)[]
  /** True if a `map` or `group` field declares this message, and not a `message` of its own. */
  isImplicit?: boolean
  isMapEntry?: boolean
}

export interface EnumValue extends Element {
  readonly number: number
}

export interface Enum extends Type {
  readonly kind: 'enum'
  readonly values: EnumValue[]
  /** Whether the enum accepts only the numbers that it lists. */
  isClosed?: boolean
}

export interface MethodType {
  readonly typeName: string
  readonly isStream: boolean
  type?: Message | Enum | undefined
}

export interface Method extends Element {
  readonly input: MethodType
  readonly output: MethodType
}

export interface Service extends Element {
  readonly methods: Method[]
}

export interface Import {
  readonly path: string
  readonly modifier?: 'public' | 'weak' | 'option' | undefined
}

/** A .proto file. Its `name` is the path under which others import it. */
export interface ProtoFile extends Container {
  /** The source text, or undefined if the file came as a descriptor. */
  readonly text: string | undefined
  /** `proto2`, `proto3`, or the year of an edition. */
  readonly syntax: string
  /** The file's package, or an empty string if it has none. */
  readonly packageName: string
  readonly imports: Import[]
  readonly services: Service[]
}

export function emptyMessage(name: string): Message {
  return {
    kind: 'message',
    name,
    fullName: name,
    options: [],
    fields: [],
    oneofs: [],
    messages: [],
    enums: [],
    extensions: [],
    extensionRanges: [],
    reservedRanges: [],
    reservedNames: [],
  }
}

/** All messages at any depth, each before those inside it. */
export function messagesIn(container: Container, found: Message[] = []): Message[] {
  for (const message of container.messages) {
    found.push(message)
    messagesIn(message, found)
  }
  return found
}

export function fieldsIn(file: ProtoFile): Field[] {
  const nested = messagesIn(file).flatMap(({ fields, extensions }) => fields.concat(extensions))
  return file.extensions.concat(nested)
}

/** Returns a map's key and value fields. Undefined unless the field is a list of map entries. */
export function mapOf({ type, label }: Field): { key: Field; value: Field } | undefined {
  if (label !== 'repeated' || type?.kind !== 'message' || !type.isMapEntry) return undefined
  const [key, value] = type.fields.toSorted(byNumber)
  return key && value && { key, value }
}

export function byNumber(left: { number: number }, right: { number: number }): number {
  return left.number - right.number
}

export function compareNames(left: string, right: string): number {
  return left < right ? -1 : Number(left > right)
}

/** The name in JSON of a field without the option `json_name`. */
export function camelCase(name: string): string {
  return name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase())
}

/** The value of the last option with this name, if it is a number or a name. */
export function wordOf(options: readonly Option[], name: string): string | undefined {
  const value = options.findLast((each) => each.name === name)?.value
  return value?.kind === 'word' ? value.text : undefined
}

/** Quotes a name or a value from a client for an error message, and cuts it if it is long. */
export function quoteForError(text: string): string {
  return JSON.stringify(text.length > 200 ? `${text.slice(0, 200)}…` : text)
}

/** Returns an error whose message begins with the line and the column, if there is a text. */
export function invalidAt(
  text: string | undefined,
  at: number | undefined,
  cause: string,
): InvalidSchema {
  if (text === undefined || at === undefined) return new InvalidSchema(cause)
  const lines = text.slice(0, at).split(/\r\n?|\n/)
  const column = (lines.at(-1)?.length ?? 0) + 1
  return new InvalidSchema(`line ${lines.length}, column ${column}: ${cause}`)
}
