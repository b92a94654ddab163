import {
  exactText,
  isObject,
  type Json,
  type JsonObject,
  MAX_NESTED,
  parsedExactly,
  sorted,
} from '../json.ts'
import { problemsReading } from './avro-compatibility.ts'
import { avroToJson } from './avro-decoding.ts'
import { isDefault } from './avro-defaults.ts'
import {
  type AvroField,
  type AvroRecord,
  type AvroType,
  type Named,
  type NamedType,
  PRIMITIVES,
  type Primitive,
  type Properties,
} from './avro-types.ts'
import { InvalidSchema, type ParsedSchema, type SchemaFormat } from './format.ts'

const LOGICAL_ATTRIBUTES = ['logicalType', 'precision', 'scale']
const NAME = /^[A-Za-z_][A-Za-z0-9_]*$/
/** Types can contain each other by name, and those who walk through them need a stack as deep. */
const MAX_NAMES = 2_000
const MAX_EXCERPT = 200
/**
 * Attributes that Avro's Java library does not take for properties that users have added, whatever
 * the type.
 */
const RESERVED = [
  'type',
  'name',
  'namespace',
  'doc',
  'aliases',
  'fields',
  'items',
  'values',
  'symbols',
  'size',
]
const RESERVED_IN_ENUMS = [...RESERVED, 'default']
const RESERVED_IN_FIELDS = ['name', 'type', 'doc', 'default', 'order', 'aliases']

/** Apache Avro 1.12. */
export const avro: SchemaFormat = {
  parse(schema, references) {
    const parser = new Parser()
    for (const reference of references) parser.parse(jsonOf(reference.schema))
    const known = new Set(parser.names)
    return new AvroSchema(parser.parse(jsonOf(schema)), known)
  },
}

/** A schema may also be the bare name of a primitive type, without quotes. */
function jsonOf(text: string): Json {
  if (isPrimitive(text.trim())) return text.trim()
  const json = parsedExactly(text)
  if (json === undefined) {
    throw new InvalidSchema(`it is not valid JSON, or nested more than ${MAX_NESTED} deep`)
  }
  return json
}

export class AvroSchema implements ParsedSchema {
  readonly type: AvroType
  readonly text: string
  /** Names that are defined in other schemas. */
  readonly #referenced: ReadonlySet<string>

  constructor(type: AvroType, referenced: ReadonlySet<string>) {
    this.type = type
    this.text = exactText(new Writer(referenced, false).write(type))
    this.#referenced = referenced
  }

  get normalized(): string {
    return exactText(new Writer(this.#referenced, true).write(this.type))
  }

  problemsReading(writer: ParsedSchema): readonly string[] {
    return writer instanceof AvroSchema
      ? problemsReading(this.type, writer.type)
      : ['TYPE_MISMATCH: the earlier schema is not an Avro schema']
  }

  toJson(data: Buffer): string {
    return avroToJson(this.type, data)
  }
}

export function fullName({ name, namespace }: Pick<Named, 'name' | 'namespace'>): string {
  return namespace === '' ? name : `${namespace}.${name}`
}

class Parser {
  readonly #types = new Map<string, NamedType>()

  get names(): Iterable<string> {
    return this.#types.keys()
  }

  parse(json: Json, namespace = ''): AvroType {
    if (typeof json === 'string') return this.#find(json, namespace)
    if (Array.isArray(json)) return this.#union(json, namespace)
    if (!isObject(json)) throw new InvalidSchema(`${excerpt(json)} is not a type`)
    const { type = null } = json
    if (typeof type !== 'string') return this.parse(type, namespace)
    switch (type) {
      case 'array': {
        const items = this.parse(required(json, 'items'), namespace)
        return { kind: 'array', items, properties: propertiesOf(json) }
      }
      case 'map': {
        const values = this.parse(required(json, 'values'), namespace)
        return { kind: 'map', values, properties: propertiesOf(json) }
      }
      case 'record':
      case 'error':
        return this.#record(json, type, namespace)
      case 'enum':
        return this.#enum(json, namespace)
      case 'fixed':
        return this.#fixed(json, namespace)
      default:
        return isPrimitive(type)
          ? { kind: type, properties: propertiesOf(json) }
          : this.#find(type, namespace)
    }
  }

  #find(name: string, namespace: string): AvroType {
    if (isPrimitive(name)) return { kind: name, properties: [] }
    const full = name.includes('.') || namespace === '' ? name : `${namespace}.${name}`
    const type = this.#types.get(full) ?? this.#types.get(name)
    if (type === undefined) throw new InvalidSchema(`"${name}" is not a defined name`)
    return type
  }

  #union(branches: readonly Json[], namespace: string): AvroType {
    const types = branches.map((branch) => this.parse(branch, namespace))
    const seen = new Set<string>()
    for (const type of types) {
      if (type.kind === 'union') throw new InvalidSchema('a union directly contains a union')
      const name = 'name' in type ? fullName(type) : type.kind
      if (seen.has(name)) throw new InvalidSchema(`a union contains ${name} twice`)
      seen.add(name)
    }
    return { kind: 'union', branches: types }
  }

  #record(json: JsonObject, kind: 'record' | 'error', outer: string): AvroType {
    const record: AvroRecord = {
      kind: 'record',
      isError: kind === 'error',
      ...namedOf(json, kind, outer),
      fields: [],
    }
    this.#define(record)
    const fields = required(json, 'fields')
    if (!Array.isArray(fields)) throw new InvalidSchema(`${record.name} has no list of fields`)
    const seen = new Set<string>()
    for (const each of fields) {
      if (!isObject(each)) throw new InvalidSchema(`a field of ${record.name} is not an object`)
      const name = nameIn(each)
      if (seen.has(name)) throw new InvalidSchema(`${record.name} has two fields named ${name}`)
      seen.add(name)
      const type = this.parse(required(each, 'type'), record.namespace)
      const { default: defaultValue, order = 'ascending' } = each
      if (defaultValue !== undefined && !isDefault(type, defaultValue)) {
        throw new InvalidSchema(
          `${excerpt(defaultValue)} is no valid default for the field ${name}`,
        )
      }
      record.fields.push({
        name,
        type,
        aliases: stringsIn(each, 'aliases'),
        defaultValue,
        doc: textIn(each, 'doc'),
        order: String(order).toLowerCase(),
        properties: propertiesOf(each, RESERVED_IN_FIELDS),
      })
    }
    return record
  }

  #enum(json: JsonObject, outer: string): AvroType {
    const named = namedOf(json, 'enum', outer)
    const symbols = stringsIn(json, 'symbols')
    const invalid = symbols.find((each) => !NAME.test(each))
    if (invalid !== undefined) {
      throw new InvalidSchema(`${named.name} has an invalid symbol: ${excerpt(invalid)}`)
    }
    if (new Set(symbols).size !== symbols.length) {
      throw new InvalidSchema(`${named.name} has a symbol twice`)
    }
    const defaultSymbol = textIn(json, 'default')
    if (defaultSymbol !== undefined && !symbols.includes(defaultSymbol)) {
      throw new InvalidSchema(`the default of ${named.name} is not among its symbols`)
    }
    return this.#define({ kind: 'enum', ...named, symbols, defaultSymbol })
  }

  #fixed(json: JsonObject, outer: string): AvroType {
    const named = namedOf(json, 'fixed', outer)
    const { size } = json
    if (typeof size !== 'number' || !Number.isInteger(size) || size < 0) {
      throw new InvalidSchema(`${named.name} has no valid size`)
    }
    return this.#define({ kind: 'fixed', ...named, sizeBytes: size })
  }

  #define<Type extends NamedType>(type: Type): Type {
    const name = fullName(type)
    if (this.#types.has(name)) throw new InvalidSchema(`${name} is defined twice`)
    if (this.#types.size >= MAX_NAMES) throw new InvalidSchema(`more than ${MAX_NAMES} names`)
    this.#types.set(name, type)
    return type
  }
}

function isPrimitive(name: string): name is Primitive {
  return PRIMITIVES.some((each) => each === name)
}

function required(json: JsonObject, key: string): Json {
  const value = json[key]
  if (value === undefined) throw new InvalidSchema(`"${key}" is missing in ${excerpt(json)}`)
  return value
}

/** The beginning of a value, for messages. */
function excerpt(json: Json): string {
  const text = exactText(json)
  return text.length > MAX_EXCERPT ? `${text.slice(0, MAX_EXCERPT)}…` : text
}

function textIn(json: JsonObject, key: string): string | undefined {
  const value = json[key]
  return typeof value === 'string' ? value : undefined
}

function stringsIn(json: JsonObject, key: string): readonly string[] {
  const value = json[key] ?? []
  const isList = Array.isArray(value) && value.every((each) => typeof each === 'string')
  if (!isList) throw new InvalidSchema(`"${key}" is not a list of strings`)
  return value
}

function nameIn(json: JsonObject): string {
  const name = textIn(json, 'name') ?? ''
  if (!NAME.test(name)) throw new InvalidSchema(`"${name}" is not a valid name`)
  return name
}

/**
 * A name with dots contains its namespace. Otherwise the type is in its own namespace, or in that
 * around it.
 */
function namedOf(json: JsonObject, kind: string, outer: string): Named {
  const given = textIn(json, 'name') ?? ''
  const dot = given.lastIndexOf('.')
  const name = given.slice(dot + 1)
  const namespace = dot >= 0 ? given.slice(0, dot) : (textIn(json, 'namespace') ?? outer)
  const parts = namespace === '' ? [name] : [...namespace.split('.'), name]
  if (!parts.every((part) => NAME.test(part)) || isPrimitive(given)) {
    throw new InvalidSchema(`"${given}" is not a valid name`)
  }
  const aliases = stringsIn(json, 'aliases').map((alias) =>
    alias.includes('.') ? alias : fullName({ name: alias, namespace }),
  )
  return {
    name,
    namespace,
    aliases,
    doc: textIn(json, 'doc'),
    properties: propertiesOf(json, kind === 'enum' ? RESERVED_IN_ENUMS : RESERVED),
  }
}

function propertiesOf(json: JsonObject, reserved: readonly string[] = RESERVED): Properties {
  return Object.entries(json).filter(([key]) => !reserved.includes(key))
}

/**
 * Writes a schema with its attributes in the order in which Avro's Java library prints them, so
 * that clients in all languages register the same text. With `isNormalizing`, what users have added
 * is in order, too.
 */
class Writer {
  /** Names that are already defined. */
  readonly #known: Set<string>
  readonly #isNormalizing: boolean

  constructor(known: ReadonlySet<string>, isNormalizing: boolean) {
    this.#known = new Set(known)
    this.#isNormalizing = isNormalizing
  }

  write(type: AvroType, namespace = ''): Json {
    switch (type.kind) {
      case 'union':
        return type.branches.map((branch) => this.write(branch, namespace))
      case 'array': {
        const items = this.write(type.items, namespace)
        return { type: 'array', items, ...this.#properties(type.properties) }
      }
      case 'map': {
        const values = this.write(type.values, namespace)
        return { type: 'map', values, ...this.#properties(type.properties) }
      }
      case 'record':
      case 'enum':
      case 'fixed':
        return this.#named(type, namespace)
      default:
        return type.properties.length === 0
          ? type.kind
          : { type: type.kind, ...this.#properties(type.properties) }
    }
  }

  #named(type: NamedType, outer: string): Json {
    const { name, namespace, doc, properties } = type
    if (this.#known.has(fullName(type))) return namespace === outer ? name : fullName(type)
    this.#known.add(fullName(type))
    const head = {
      name,
      ...(namespace === outer ? {} : { namespace }),
      ...(doc === undefined ? {} : { doc }),
    }
    const aliases = this.#aliases(type).map((each) => relative(each, namespace))
    const tail = { ...this.#properties(properties), ...(aliases.length === 0 ? {} : { aliases }) }
    switch (type.kind) {
      case 'record': {
        const fields = type.fields.map((field) => this.#field(field, namespace))
        return { type: type.isError ? 'error' : 'record', ...head, fields, ...tail }
      }
      case 'enum': {
        const { symbols, defaultSymbol } = type
        const otherwise = defaultSymbol === undefined ? {} : { default: defaultSymbol }
        return { type: 'enum', ...head, symbols, ...otherwise, ...tail }
      }
      case 'fixed':
        return { type: 'fixed', ...head, size: type.sizeBytes, ...tail }
    }
  }

  #field(field: AvroField, namespace: string): Json {
    const { name, type, doc, defaultValue, order, properties } = field
    const aliases = this.#aliases(field)
    return {
      name,
      type: this.write(type, namespace),
      ...(doc === undefined ? {} : { doc }),
      ...(defaultValue === undefined ? {} : { default: this.#value(defaultValue) }),
      ...(order === 'ascending' ? {} : { order }),
      ...(aliases.length === 0 ? {} : { aliases }),
      ...this.#properties(properties),
    }
  }

  #value(json: Json): Json {
    return this.#isNormalizing ? sorted(json) : json
  }

  #aliases({ aliases }: Pick<AvroField, 'aliases'>): readonly string[] {
    return this.#isNormalizing ? [...aliases].sort() : aliases
  }

  /** Logical types come first, with their own attributes. */
  #properties(properties: Properties): JsonObject {
    const given = Object.fromEntries(properties)
    if (!this.#isNormalizing) return given
    const first = LOGICAL_ATTRIBUTES.filter((key) => key in given).map((key) => [key, null])
    const ordered = sorted(given)
    return { ...Object.fromEntries(first), ...(isObject(ordered) ? ordered : {}) }
  }
}

function relative(full: string, namespace: string): string {
  const isInside = namespace !== '' && full.startsWith(`${namespace}.`)
  const rest = isInside ? full.slice(namespace.length + 1) : full
  return rest.includes('.') ? full : rest
}
