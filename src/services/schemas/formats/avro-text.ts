import {
  type ExactJson,
  type ExactObject,
  exactText,
  isExactObject,
  JsonNumber,
  sortKeys,
} from '../../../base/json/exact-json.ts'
import {
  type AvroField,
  type AvroType,
  fullName,
  isPrimitive,
  type NamedType,
  type Properties,
} from './avro-types.ts'

const LOGICAL_ATTRIBUTES = ['logicalType', 'precision', 'scale']

/**
 * Writes a schema with its attributes in the order of Avro's Java library, so that clients in all
 * languages register the same text. With `isNormalizing`, custom attributes are sorted too.
 */
export function avroText(
  type: AvroType,
  known: ReadonlySet<string>,
  isNormalizing: boolean,
): string {
  return exactText(new Writer(known, isNormalizing).write(type))
}

class Writer {
  /** Names that are already defined. */
  readonly #known: Set<string>
  readonly #isNormalizing: boolean

  constructor(known: ReadonlySet<string>, isNormalizing: boolean) {
    this.#known = new Set(known)
    this.#isNormalizing = isNormalizing
  }

  write(type: AvroType, namespace = ''): ExactJson {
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

  #named(type: NamedType, outer: string): ExactJson {
    const { name, namespace, doc, properties } = type
    if (this.#known.has(fullName(type))) {
      return namespace === outer && !isPrimitive(name) ? name : fullName(type)
    }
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
        return { type: 'fixed', ...head, size: new JsonNumber(String(type.sizeBytes)), ...tail }
    }
  }

  #field(field: AvroField, namespace: string): ExactJson {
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

  #value(json: ExactJson): ExactJson {
    return this.#isNormalizing ? sortKeys(json) : json
  }

  #aliases({ aliases }: Pick<AvroField, 'aliases'>): readonly string[] {
    return this.#isNormalizing ? [...aliases].sort() : aliases
  }

  /** Returns custom attributes. Normalizing sorts them, with the logical type's first. */
  #properties(properties: Properties): ExactObject {
    const given = Object.fromEntries(properties)
    if (!this.#isNormalizing) return given
    const first = LOGICAL_ATTRIBUTES.filter((key) => key in given).map((key) => [key, null])
    const ordered = sortKeys(given)
    return { ...Object.fromEntries(first), ...(isExactObject(ordered) ? ordered : {}) }
  }
}

function relative(full: string, namespace: string): string {
  const isInside = namespace !== '' && full.startsWith(`${namespace}.`)
  const rest = isInside ? full.slice(namespace.length + 1) : full
  return rest.includes('.') ? full : rest
}
