/** Reads JSON Schema data. What Connect cannot express, such as a union, becomes JSON text. */
import { isUtf8 } from 'node:buffer'
import {
  type ExactJson,
  type ExactObject,
  isExactObject,
  isList,
  parseExactJson,
} from '../../../../base/json/exact-json.ts'
import type { Logger } from '../../../../env/env.ts'
import {
  Documents,
  declaredDraft,
  type SchemaLocation,
} from '../../../schemas/formats/json-schema-document.ts'
import { JsonScanner } from '../../data/json-scanner.ts'
import { schemalessText } from '../../data/json-text.ts'
import { DATE, DECIMAL, JSON_TEXT, TIME, TIMESTAMP } from '../../data/logical-types.ts'
import type { Data, PrimitiveType, Schema } from '../../data/schema.ts'
import { DataError } from '../../errors.ts'
import type { Converter } from '../../plugins/task.ts'
import { textsOf } from '../json/embedded-schema.ts'
import { roundingWarning } from '../json/json-converter.ts'
import { type ReadStyle, valueReader } from '../json/value-reader.ts'
import { framedReader, refuseToWrite, typeCounter } from './framed-reader.ts'
import type { RegistryClient } from './registry-client.ts'

const SCALARS = new Map<unknown, PrimitiveType>([
  ['boolean', 'boolean'],
  ['integer', 'int64'],
  ['number', 'float64'],
  ['string', 'string'],
])
const CONNECT_TYPES = ['int8', 'int16', 'int32', 'int64', 'float32', 'float64', 'bytes'] as const
const LOGICAL_NAMES = [DECIMAL, DATE, TIME, TIMESTAMP]
const ANYTHING: Schema = { ...JSON_TEXT, isOptional: true }

const STYLE: ReadStyle = {
  replacesNull: false,
  special: (schema) => (schema === ANYTHING ? (json) => schemalessText(json.value()) : undefined),
}

export function jsonSchemaConverter(registry: RegistryClient, logger: Logger): Converter {
  const style = { ...STYLE, rounded: roundingWarning(registry.setting, logger) }
  return {
    toBytes: () => refuseToWrite(registry.setting),
    fromBytes: framedReader(registry, 'JSON', (registered) => {
      const root = parseExactJson(registered.schema)
      const others = registered.references.map(
        ({ name, schema }) => [name, parseExactJson(schema)] as const,
      )
      const documents = new Documents(root, new Map(others), declaredDraft(root) ?? 7)
      const schema = new Translation(documents).schema(documents.root)
      const read = valueReader(schema, style)
      return (bytes) => {
        if (!isUtf8(bytes)) throw new DataError('they are not UTF-8')
        const json = new JsonScanner(bytes.toString())
        const data: Data =
          schema === ANYTHING
            ? { schema: null, value: json.value() }
            : { schema, value: read(json) }
        json.end()
        return data
      }
    }),
  }
}

class Translation {
  readonly #documents: Documents
  readonly #count = typeCounter()
  readonly #outer = new Set<ExactJson>()

  constructor(documents: Documents) {
    this.#documents = documents
  }

  schema(place: SchemaLocation): Schema {
    this.#count()
    const { json } = place
    if (!isExactObject(json) || this.#outer.has(json)) return ANYTHING
    this.#outer.add(json)
    const schema = this.#ofObject(json, (inner) =>
      this.schema(this.#documents.inside(place, inner ?? true, place.at)),
    )
    const target = typeof json['$ref'] === 'string' && this.#documents.find(json['$ref'], place)
    const result = typeof target === 'object' && schema === ANYTHING ? this.schema(target) : schema
    this.#outer.delete(json)
    return result
  }

  #ofObject(json: ExactObject, inner: (json: ExactJson | undefined) => Schema): Schema {
    const choices = json['oneOf'] ?? json['anyOf']
    const isComposed = choices !== undefined || json['allOf'] !== undefined
    if (isList(choices) && json['properties'] === undefined) {
      const [only, another] = choices.filter((one) => !isExactObject(one) || one['type'] !== 'null')
      return only === undefined || another !== undefined ? ANYTHING : optional(inner(only))
    }
    if (isComposed || json['$ref'] !== undefined) return ANYTHING
    const { type, properties, items, required, title } = json
    const types = isList(type) ? type : [type ?? (isExactObject(properties) ? 'object' : 'any')]
    const [only, another] = types.filter((name) => name !== 'null')
    const isOptional = types.includes('null')
    if (another !== undefined) return ANYTHING
    if (only === 'array') {
      if (json['prefixItems'] !== undefined) return ANYTHING
      return { type: 'array', isOptional, items: inner(items) }
    }
    if (only === 'object') {
      if (!isExactObject(properties) || Object.keys(properties).length === 0) return ANYTHING
      const needed = new Set(isList(required) ? required : [])
      const fields = Object.entries(properties).map(([name, each]) => {
        return { name, schema: needed.has(name) ? inner(each) : optional(inner(each)) }
      })
      return { type: 'struct', isOptional, fields }
    }
    const scalar = SCALARS.get(only)
    if (scalar === undefined) return ANYTHING
    const parameters = json['connect.parameters']
    return {
      type: CONNECT_TYPES.find((each) => each === json['connect.type']) ?? scalar,
      isOptional,
      name: LOGICAL_NAMES.find((name) => name === title) ?? debeziumName(title),
      parameters: isExactObject(parameters) ? textsOf(parameters) : undefined,
    }
  }
}

function debeziumName(title: ExactJson | undefined): string | undefined {
  return typeof title === 'string' && title.startsWith('io.debezium.') ? title : undefined
}

function optional(schema: Schema): Schema {
  return schema.isOptional ? schema : { ...schema, isOptional: true }
}
