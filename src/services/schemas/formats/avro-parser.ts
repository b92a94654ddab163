import {
  type ExactJson,
  type ExactObject,
  exactText,
  excerpt,
  isExactObject,
  isList,
  JsonNumber,
  sortKeys,
} from '../../../base/json/exact-json.ts'
import { MAX_NESTED } from '../../../base/json/json.ts'
import { DefaultCheck } from './avro-defaults.ts'
import {
  type AvroField,
  type AvroRecord,
  type AvroType,
  fullName,
  isPrimitive,
  type Named,
  type NamedType,
  type Properties,
  typeName,
} from './avro-types.ts'
import { parseDecimal } from './decimal.ts'
import { InvalidSchema } from './format.ts'

const NAME = /^[A-Za-z_][A-Za-z0-9_]*$/
const NAME_RULE = 'it may have only A-Z, a-z, 0-9 and _, and no digit first'
const MAX_NAMES = 10_000
/** This limit includes the namespace, which is repeated for each type and alias in it. */
const MAX_NAME_LENGTH = 1_000
const MAX_FIXED_BYTES = 2 ** 31 - 1
const NAMED_KINDS = ['record', 'error', 'enum', 'fixed']
const ORDERS = ['ascending', 'descending', 'ignore']
/** The attributes that Avro's Java library never treats as custom properties, whatever the type. */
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

/** Reads schemas one after the other. Each may use the names of those before it. */
export class AvroParser {
  readonly #types = new Map<string, NamedType>()
  readonly #defaults = new DefaultCheck()
  /** The definitions in the current schema: a name may be used before its definition. */
  readonly #definitions = new Map<string, readonly [json: ExactObject, outer: string]>()
  readonly #parsed = new Map<ExactObject, NamedType>()
  /** Checks that have to wait until all records have their fields. */
  #lastChecks: (() => void)[] = []
  /** The field that is being read, for messages. */
  #place = ''
  #depth = 0
  #isLenient = false

  get names(): Iterable<string> {
    return this.#types.keys()
  }

  /** With `isLenient`, names, defaults and sort orders are not checked. Throws `InvalidSchema`. */
  parse(json: ExactJson, isLenient: boolean): AvroType {
    this.#isLenient = isLenient
    this.#lastChecks = []
    this.#collect(json, '')
    const type = this.#type(json, '')
    for (const check of this.#lastChecks) check()
    return type
  }

  #collect(json: ExactJson | undefined, outer: string): void {
    if (isList(json)) for (const each of json) this.#collect(each, outer)
    if (!isExactObject(json)) return
    const { type, items, values, fields } = json
    if (typeof type !== 'string' || !NAMED_KINDS.includes(type)) {
      this.#collect(type === 'array' ? items : type === 'map' ? values : type, outer)
      return
    }
    const named = this.#nameOf(json, outer)
    const name = fullName(named)
    if (!this.#definitions.has(name)) this.#definitions.set(name, [json, outer])
    if (type === 'enum' || type === 'fixed' || !isList(fields)) return
    for (const field of fields)
      if (isExactObject(field)) this.#collect(field['type'], named.namespace)
  }

  #type(json: ExactJson, namespace: string): AvroType {
    if (++this.#depth > MAX_NESTED)
      throw this.#invalid(`types are nested more than ${MAX_NESTED} deep`)
    const type = this.#anyType(json, namespace)
    this.#depth--
    return type
  }

  #anyType(json: ExactJson, namespace: string): AvroType {
    if (typeof json === 'string') return this.#find(json, namespace)
    if (isList(json)) return this.#union(json, namespace)
    if (!isExactObject(json)) throw this.#invalid(`${excerpt(json)} is not a type`)
    const type = this.#required(json, 'type')
    if (typeof type !== 'string') return this.#type(type, namespace)
    if (NAMED_KINDS.includes(type)) return this.#parsed.get(json) ?? this.#named(json, namespace)
    const properties = propertiesOf(json, RESERVED)
    if (type === 'array') {
      return { kind: type, items: this.#type(this.#required(json, 'items'), namespace), properties }
    }
    if (type === 'map') {
      return {
        kind: type,
        values: this.#type(this.#required(json, 'values'), namespace),
        properties,
      }
    }
    return isPrimitive(type) ? { kind: type, properties } : this.#find(type, namespace)
  }

  #find(name: string, namespace: string): AvroType {
    if (isPrimitive(name)) return { kind: name, properties: [] }
    const full = name.includes('.') ? name : fullName({ name, namespace })
    const type = this.#types.get(full) ?? this.#types.get(name)
    if (type !== undefined) return type
    const later = this.#definitions.get(full)
    if (later === undefined) throw this.#invalid(`${excerpt(name)} is not a defined name`)
    return this.#named(...later)
  }

  #union(list: readonly ExactJson[], namespace: string): AvroType {
    const branches = list.map((branch) => this.#type(branch, namespace))
    if (branches.some(({ kind }) => kind === 'union')) {
      throw this.#invalid('a union directly contains a union')
    }
    const twice = repeated(branches.map(typeName))
    if (twice !== undefined) throw this.#invalid(`a union contains ${twice} twice`)
    return { kind: 'union', branches }
  }

  #named(json: ExactObject, outer: string): NamedType {
    const { type } = json
    const named = this.#attributes(json, outer)
    if (type === 'enum') return this.#define(json, this.#enum(json, named))
    if (type === 'fixed') return this.#define(json, this.#fixed(json, named))
    const record: AvroRecord = { kind: 'record', isError: type === 'error', ...named, fields: [] }
    const defined = this.#define(json, record)
    const name = fullName(record)
    const { fields } = json
    if (!isList(fields)) throw this.#invalid(`${name} has no list of "fields"`)
    const around = this.#place
    for (const [index, field] of fields.entries()) {
      this.#place = `field ${index + 1} of ${name}`
      record.fields.push(this.#field(field, record))
    }
    this.#place = around
    const twice = repeated(record.fields.map((field) => field.name))
    if (twice !== undefined) throw this.#invalid(`${name} has two fields named ${twice}`)
    return defined
  }

  #field(json: ExactJson, record: AvroRecord): AvroField {
    if (!isExactObject(json)) throw this.#invalid(`${excerpt(json)} is not an object`)
    const name = this.#required(json, 'name')
    if (typeof name !== 'string') throw this.#invalid(`${excerpt(name)} is not a valid name`)
    this.#checkName(name, 'name')
    const place = `field ${fullName(record)}.${name}`
    this.#place = place
    const type = this.#type(this.#required(json, 'type'), record.namespace)
    const { order: givenOrder = 'ascending' } = json
    const order = typeof givenOrder === 'string' ? givenOrder.toLowerCase() : exactText(givenOrder)
    if (!this.#isLenient && !ORDERS.includes(order)) {
      throw this.#invalid(`the order ${excerpt(givenOrder)} is none of ${ORDERS.join(', ')}`)
    }
    const defaultValue = defaultOf(json, type)
    if (defaultValue !== undefined && !this.#isLenient) {
      this.#lastChecks.push(() => {
        if (this.#defaults.fitsField(type, defaultValue)) return
        const types = (type.kind === 'union' ? type.branches : [type]).map(typeName).join(' or ')
        throw this.#invalid(`${excerpt(defaultValue)} is no valid default for ${types}`, place)
      })
    }
    return {
      name,
      type,
      aliases: this.#strings(json, 'aliases'),
      defaultValue,
      doc: textIn(json, 'doc'),
      order,
      properties: propertiesOf(json, RESERVED_IN_FIELDS),
    }
  }

  #enum(json: ExactObject, named: Named): NamedType {
    const name = fullName(named)
    const symbols = this.#strings(json, 'symbols')
    for (const symbol of symbols) this.#checkName(symbol, `symbol of ${name}`)
    const twice = repeated(symbols)
    if (twice !== undefined) throw this.#invalid(`${name} has a symbol twice: ${twice}`)
    const defaultSymbol = textIn(json, 'default')
    if (defaultSymbol !== undefined && !this.#isLenient && !symbols.includes(defaultSymbol)) {
      throw this.#invalid(
        `the default ${excerpt(defaultSymbol)} of ${name} is not among its symbols`,
      )
    }
    return { kind: 'enum', ...named, symbols, defaultSymbol }
  }

  #fixed({ size }: ExactObject, named: Named): NamedType {
    const isCount = size instanceof JsonNumber && /^\d+$/.test(size.text)
    if (!isCount || (Number(size.text) > MAX_FIXED_BYTES && !this.#isLenient)) {
      throw this.#invalid(`${fullName(named)} has no "size" from 0 to ${MAX_FIXED_BYTES}`)
    }
    return { kind: 'fixed', ...named, sizeBytes: Number(size.text) }
  }

  /** Returns the first definition of the name. Further ones must be equal to it. */
  #define(json: ExactObject, type: NamedType): NamedType {
    const name = fullName(type)
    const first = this.#types.get(name) ?? type
    this.#types.set(name, first)
    this.#parsed.set(json, first)
    if (this.#types.size > MAX_NAMES) throw this.#invalid(`more than ${MAX_NAMES} named types`)
    if (first === type) return type
    const place = this.#place
    this.#lastChecks.push(() => {
      if (meaningOf(first) === meaningOf(type)) return
      throw this.#invalid(`${name} is defined twice, in different ways`, place)
    })
    return first
  }

  #attributes(json: ExactObject, outer: string): Named {
    const { name, namespace } = this.#nameOf(json, outer)
    if (typeof json['name'] !== 'string')
      throw this.#invalid(`"name" is missing in ${excerpt(json)}`)
    this.#checkName(name, 'name')
    for (const part of namespace === '' ? [] : namespace.split('.')) {
      if (!NAME.test(part)) this.#checkName(part, `part of the namespace ${excerpt(namespace)}`)
    }
    if (namespace === '' && isPrimitive(name)) {
      throw this.#invalid(`"${name}" is not a valid name: it is that of a primitive type`)
    }
    const aliases = this.#strings(json, 'aliases').map((alias) => {
      this.#checkName(alias.slice(alias.lastIndexOf('.') + 1), `alias of ${name}`)
      return alias.includes('.') ? alias : fullName({ name: alias, namespace })
    })
    const properties = propertiesOf(json, json['type'] === 'enum' ? RESERVED_IN_ENUMS : RESERVED)
    return { name, namespace, aliases, doc: textIn(json, 'doc'), properties }
  }

  /** Splits a type's name. Without dots, it is in its own `namespace`, or else in the outer one. */
  #nameOf(json: ExactObject, outer: string): Pick<Named, 'name' | 'namespace'> {
    const given = textIn(json, 'name') ?? ''
    const dot = given.lastIndexOf('.')
    const name = given.slice(dot + 1)
    const namespace = dot >= 0 ? given.slice(0, dot) : (textIn(json, 'namespace') ?? outer)
    if (!this.#isLenient && name.length + namespace.length >= MAX_NAME_LENGTH) {
      throw this.#invalid(
        `the full name of ${excerpt(name)} has more than ${MAX_NAME_LENGTH} characters`,
      )
    }
    return { name, namespace }
  }

  #checkName(name: string, what: string): void {
    if (this.#isLenient || NAME.test(name)) return
    throw this.#invalid(`${excerpt(name)} is not a valid ${what}: ${NAME_RULE}`)
  }

  #required(json: ExactObject, key: string): ExactJson {
    const value = json[key]
    if (value === undefined) throw this.#invalid(`"${key}" is missing in ${excerpt(json)}`)
    return value
  }

  #strings(json: ExactObject, key: string): readonly string[] {
    const value = json[key] ?? []
    if (isList(value) && value.every((each) => typeof each === 'string')) return value
    throw this.#invalid(`"${key}" is not a list of strings: ${excerpt(value)}`)
  }

  #invalid(cause: string, place = this.#place): InvalidSchema {
    return new InvalidSchema(place === '' ? cause : `${place}: ${cause}`)
  }
}

/** Java reads the default of a float or double also from a string. */
function defaultOf({ default: value }: ExactObject, { kind }: AvroType): ExactJson | undefined {
  if (typeof value !== 'string' || (kind !== 'float' && kind !== 'double')) return value
  const text = value.trim().replace(/(?<=[\d.])[dDfF]$/, '')
  if (parseDecimal(text) === undefined) return value
  const number = String(Number(text))
  if (number.endsWith('Infinity')) return number
  return new JsonNumber(/[.e]/.test(number) ? number : `${number}.0`)
}

const meanings = new WeakMap<NamedType, string>()

/** What two definitions of a name must agree in. As in Java, docs and aliases may differ. */
function meaningOf(type: NamedType): string {
  return meanings.getOrInsertComputed(type, () =>
    exactText(sortKeys([propertiesIn(type), contentOf(type)])),
  )
}

function contentOf(type: NamedType): ExactJson {
  if (type.kind === 'fixed') return String(type.sizeBytes)
  if (type.kind === 'enum') return { symbols: type.symbols }
  return type.fields.map((field) => [
    field.name,
    outlineOf(field.type),
    field.defaultValue === undefined ? [] : [field.defaultValue],
    field.order,
    propertiesIn(field),
  ])
}

function outlineOf(type: AvroType): ExactJson {
  if ('name' in type) return fullName(type)
  if (type.kind === 'union') return { branches: type.branches.map(outlineOf) }
  const inner = type.kind === 'array' ? [type.items] : type.kind === 'map' ? [type.values] : []
  return [type.kind, propertiesIn(type), ...inner.map(outlineOf)]
}

function propertiesIn({ properties }: { readonly properties: Properties }): ExactObject {
  return Object.fromEntries(properties)
}

function repeated(names: readonly string[]): string | undefined {
  const seen = new Set<string>()
  return names.find((name) => seen.size === seen.add(name).size)
}

function textIn(json: ExactObject, key: string): string | undefined {
  const value = json[key]
  return typeof value === 'string' ? value : undefined
}

function propertiesOf(json: ExactObject, reserved: readonly string[]): Properties {
  return Object.entries(json).filter(([key]) => !reserved.includes(key))
}
