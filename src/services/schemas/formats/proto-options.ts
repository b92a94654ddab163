import { InvalidSchema } from './format.ts'
import {
  type Constant,
  type Container,
  compareNames,
  type Element,
  type Enum,
  type Field,
  MAX_WRITTEN,
  type Message,
  messagesIn,
  type Option,
  type ProtoFile,
  quoteForError,
} from './proto-file.ts'
import { floatOf, floatText, integerOf, shortestFloat } from './proto-literals.ts'
import type { Scope, Symbols } from './proto-symbols.ts'
import {
  decodeMessage,
  encodeMessage,
  enumValueOf,
  fieldsToWrite,
  hasType,
  holds,
  membersOf,
  type Scalar,
  type Value,
  type Values,
} from './proto-wire.ts'

/** The kinds of elements with options. Each has its options message, such as `FileOptions`. */
type Kind =
  | 'File'
  | 'Message'
  | 'Field'
  | 'Oneof'
  | 'ExtensionRange'
  | 'Enum'
  | 'EnumValue'
  | 'Service'
  | 'Method'

const BOOLEANS: ReadonlyMap<string, boolean> = new Map([
  ...['true', 'True', 't', '1'].map((word) => [word, true] as const),
  ...['false', 'False', 'f', '0'].map((word) => [word, false] as const),
])

/**
 * Gives the options of a file one form, however they were written or encoded: full names, one value
 * for a field that is not repeated, and the order of the names. As in Confluent's registry, an
 * option that is not declared, or does not fit its declaration, is no error: it stays in the text
 * and is missing from the descriptor.
 */
export class Options {
  readonly #symbols: Symbols
  readonly #values = new Map<Element, Values>()
  readonly #extensions = new Set<Field>()
  readonly #types = new Map<Kind, Message | Enum | undefined>()
  #size = 0

  constructor(file: ProtoFile, symbols: Symbols) {
    this.#symbols = symbols
    this.#interpretAll([file], 'File', file)
    for (const container of [file, ...messagesIn(file)]) {
      this.#interpretAll(container.extensions, 'Field', container)
      this.#interpretAll(container.enums, 'Enum', container)
      for (const { values } of container.enums) this.#interpretAll(values, 'EnumValue', container)
      if (!('fields' in container)) continue
      this.#interpretAll([container], 'Message', container)
      this.#interpretAll(container.fields, 'Field', container)
      this.#interpretAll(container.oneofs, 'Oneof', container)
      this.#interpretAll(container.extensionRanges, 'ExtensionRange', container)
    }
    this.#interpretAll(file.services, 'Service', file)
    for (const { methods } of file.services) this.#interpretAll(methods, 'Method', file)
  }

  /** The custom options that the file uses. */
  get extensions(): ReadonlySet<Field> {
    return this.#extensions
  }

  /** The options message of an element, if it has options. */
  encoded(element: Element): Uint8Array | undefined {
    const values = this.#values.get(element)
    return values === undefined || values.size === 0 ? undefined : encodeMessage(values)
  }

  #interpretAll(elements: readonly Element[], kind: Kind, container: Container): void {
    for (const element of elements) {
      if (element.options.length === 0 && element.encodedOptions === undefined) continue
      const type = this.#types.getOrInsertComputed(kind, () =>
        this.#symbols.type(`.google.protobuf.${kind}Options`),
      )
      if (type?.kind === 'message') this.#interpret(element, type, this.#symbols.scopeOf(container))
    }
  }

  #interpret(element: Element, type: Message, scope: Scope): void {
    const values = this.#decoded(element, type)
    const others: Option[] = []
    for (const option of element.options) {
      const one = this.#message(type, [option], scope)
      if (one === undefined) others.push(this.#uninterpreted(option, scope))
      else merge(values, one)
    }
    this.#values.set(element, values)
    element.options = this.#optionsOf(values).concat(others).sort(byName)
  }

  /** Decodes an element's options. Their bytes stay in the element if some are not declared. */
  #decoded(element: Element, type: Message): Values {
    const bytes = element.encodedOptions
    if (bytes === undefined) return new Map()
    element.encodedOptions = undefined
    try {
      return decodeMessage(type, bytes, this.#symbols, () => {
        element.encodedOptions = bytes
      })
    } catch (error) {
      if (!(error instanceof Error)) throw error
      element.encodedOptions = bytes
      return new Map()
    }
  }

  /** Converts options to the values of a message. Returns undefined if any of them does not fit. */
  #message(type: Message, options: readonly Option[], scope: Scope): Values | undefined {
    const values: Values = new Map()
    for (const option of options) {
      this.#count(option.name)
      const one = option.name.includes('/')
        ? this.#any(type, option, scope)
        : this.#field(type, option, scope)
      if (one === undefined) return undefined
      merge(values, one)
    }
    return values
  }

  #field(type: Message, { name, value }: Option, scope: Scope): Values | undefined {
    const field = this.#fieldNamed(type, name, scope)
    if (field === undefined) return undefined
    let converted: Value | undefined
    if (value.kind !== 'message') converted = scalarOf(field, value)
    else if (field.type?.kind === 'message')
      converted = this.#message(field.type, value.fields, scope)
    return converted === undefined ? undefined : new Map([[field, [converted]]])
  }

  /** Converts the expanded form of an `Any`, such as `[type.googleapis.com/a.B] { … }`. */
  #any(any: Message, { name, value }: Option, scope: Scope): Values | undefined {
    const url = name.slice(1, -1)
    const type = this.#symbols.type(url.slice(url.lastIndexOf('/') + 1))
    const [urlField, valueField] = any.fullName === 'google.protobuf.Any' ? any.fields : []
    if (!urlField || !valueField || type?.kind !== 'message' || value.kind !== 'message') {
      return undefined
    }
    const held = this.#message(type, value.fields, scope)
    if (held === undefined) return undefined
    return new Map([
      [urlField, [Buffer.from(url)]],
      [valueField, [encodeMessage(held)]],
    ])
  }

  #fieldNamed(type: Message, name: string, scope: Scope): Field | undefined {
    if (!name.startsWith('[')) {
      const { byName } = membersOf(type)
      const field = byName.get(name) ?? byName.get(name.toLowerCase())
      return field?.name === name || field?.isGroup ? field : undefined
    }
    const extension = this.#symbols.extension(name.slice(1, -1), scope)
    const fits = extension?.extendee?.fullName === type.fullName && hasType(extension)
    return fits ? extension : undefined
  }

  #optionsOf(values: Values): Option[] {
    return fieldsToWrite(values).flatMap(([field, list]) => {
      const { fullName, isGroup, type } = field
      if (fullName !== undefined) this.#extensions.add(field)
      const plainName = isGroup && type !== undefined ? type.name : field.name
      const name = fullName === undefined ? plainName : `[${fullName}]`
      return list.map((value): Option => {
        this.#count(name)
        if (!(value instanceof Map)) return { name, value: constantOf(field, value) }
        return { name, value: { kind: 'message', fields: this.#optionsOf(value).sort(byKey) } }
      })
    })
  }

  /** Normalizes an option as far as that is possible without its declaration. */
  #uninterpreted({ name: given, value }: Option, scope: Scope): Option {
    const extension = given.startsWith('[') && this.#symbols.extension(given.slice(1, -1), scope)
    const name = extension ? `[${extension.fullName}]` : given
    this.#count(name)
    if (value.kind !== 'message') return { name, value }
    const fields = value.fields.map((each) => this.#uninterpreted(each, scope)).sort(byKey)
    return { name, value: { kind: 'message', fields } }
  }

  /** Limits the total size of options, since many extension ranges can share one long list. */
  #count(name: string): void {
    this.#size += name.length + 8
    if (this.#size > MAX_WRITTEN) {
      throw new InvalidSchema(`its options are too many or too long, at ${quoteForError(name)}`)
    }
  }
}

/** Returns a field's default in a canonical form, or as written if it does not fit the type. */
export function defaultOf(field: Field): Constant | undefined {
  const { defaultValue, type } = field
  if (defaultValue === undefined || type !== undefined) return defaultValue
  const value = hasType(field) ? scalarOf(field, defaultValue) : undefined
  return value === undefined ? defaultValue : constantOf(field, value)
}

function merge(values: Values, more: Values): void {
  for (const [field, added] of more) {
    const list = values.getOrInsertComputed(field, () => [])
    for (const value of added) {
      const [first] = list
      if (field.label === 'repeated') list.push(value)
      else if (first instanceof Map && value instanceof Map) merge(first, value)
      else list[0] = value
    }
  }
}

function scalarOf(field: Field, constant: Constant): Scalar | undefined {
  const { type, typeName } = field
  if (type?.kind === 'message') return undefined
  const isText = typeName === 'string' || typeName === 'bytes'
  if (constant.kind === 'string') return isText ? constant.bytes : undefined
  if (isText) return undefined
  const { text } = constant
  if (typeName === 'bool') return BOOLEANS.get(text)
  if (typeName === 'float' || typeName === 'double') return floatOf(text)
  const named = type && enumValueOf(type, text)
  const integer = named === undefined ? integerOf(text) : BigInt(named.number)
  return integer !== undefined && holds(field, integer) ? integer : undefined
}

function constantOf({ type, typeName }: Field, value: Scalar): Constant {
  if (value instanceof Uint8Array) return { kind: 'string', bytes: value }
  if (typeof value === 'number') {
    return { kind: 'word', text: floatText(typeName === 'float' ? shortestFloat(value) : value) }
  }
  const named = type?.kind === 'enum' ? enumValueOf(type, Number(value)) : undefined
  return { kind: 'word', text: named?.name ?? String(value) }
}

/** Sorts options like Confluent's registry, ignoring the brackets around a custom one's name. */
export function byName(left: Option, right: Option): number {
  return compareNames(bare(left.name), bare(right.name))
}

/** Sorts the fields in an option's value by name, including the brackets around an extension. */
function byKey(left: Option, right: Option): number {
  return compareNames(left.name, right.name)
}

function bare(name: string): string {
  return name.startsWith('[') ? name.slice(1, -1) : name
}
