import {
  type ExactJson,
  exactText,
  isExactObject,
  isList,
  JsonNumber,
  member,
} from '../../../base/json/exact-json.ts'
import { NameMap } from '../../../base/name-map.ts'
import type { Envelope } from '../topics/connect-envelope.ts'
import { type ConnectType, isBase64 } from '../topics/connect-types.ts'
import { type DataType, type Decoded, TypeBudget, type Unreadable } from '../topics/data-type.ts'
import { blobText } from '../topics/scalar-texts.ts'
import type { SourceColumns } from '../topics/source-columns.ts'

const SCALARS = new Map(
  Object.entries({
    float: 'DOUBLE',
    double: 'DOUBLE',
    boolean: 'BOOLEAN',
    string: 'VARCHAR',
    bytes: 'BLOB',
  }),
)

/** Converts the payloads in Connect's envelopes to values with the types of their schemas. */
export class Payloads {
  /** The names of the fields, at any depth, whose decimals no DECIMAL holds. */
  readonly textDecimals = new Set<string>()
  readonly #types = new WeakMap<ConnectType, DataType>()
  /** Keeps one object for each type, since a schema may be parsed many times. */
  readonly #distinct = new NameMap<DataType>()

  decode({ payload, type }: Envelope, marked: SourceColumns | undefined): Decoded | Unreadable {
    const json = marked ? withoutStandIns(payload, marked) : payload
    if (type?.fields === undefined) return { json: exactText(json), type: undefined }
    const dataType = this.#types.getOrInsertComputed(type, () => {
      this.#findTextDecimals(type, '')
      const made = dataTypeOf(type, new TypeBudget())
      return this.#distinct.getOrInsertComputed(JSON.stringify(made), () => made)
    })
    try {
      return { json: checkedText(json, type), type: dataType }
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      return { reason: 'its payload does not fit its schema' }
    }
  }

  #findTextDecimals({ logical, fields, items }: ConnectType, name: string): void {
    if (logical?.isDecimal && logical.sql === 'VARCHAR') this.textDecimals.add(name)
    if (items !== undefined) this.#findTextDecimals(items, name)
    for (const [field, type] of fields ?? []) this.#findTextDecimals(type, field)
  }
}

/** Sets the values that the Postgres source has invented to null, in an event or a bare row. */
function withoutStandIns(payload: ExactJson, marked: SourceColumns): ExactJson {
  const { unchanged, unconverted, beforeNull, beforeOnly } = marked
  const nulled = (row: ExactJson = null, isNull: (name: string) => unknown): ExactJson =>
    isExactObject(row)
      ? Object.fromEntries(
          Object.entries(row).map(([name, json]) => [name, isNull(name) ? null : json]),
        )
      : row
  const inAfter = (name: string) =>
    [marked.null, unchanged, unconverted].some((each) => each?.has(name))
  const inBefore = (name: string) => beforeNull?.has(name) || beforeOnly?.has(name) === false
  if (isExactObject(payload) && 'op' in payload && 'after' in payload) {
    return {
      ...payload,
      before: nulled(payload['before'], inBefore),
      after: nulled(payload['after'], inAfter),
    }
  }
  const isDeleted = isExactObject(payload) && payload['__deleted'] === 'true'
  return nulled(payload, isDeleted ? (name) => !name.startsWith('__') && inBefore(name) : inAfter)
}

function dataTypeOf(schema: ConnectType, budget: TypeBudget): DataType {
  const { type, logical, fields, items } = schema
  if (logical !== undefined) return logical.sql
  if (fields !== undefined) {
    return budget.nested(schema, fields.size, () => ({
      kind: 'struct',
      fields: [...fields].map(([name, each]) => [name, dataTypeOf(each, budget)]),
    }))
  }
  if (items !== undefined)
    return { kind: type === 'map' ? 'map' : 'list', items: dataTypeOf(items, budget) }
  return SCALARS.get(type) ?? 'BIGINT'
}

/** Throws `RangeError` for a value that DuckDB could not cast to its type. */
function checkedText(json: ExactJson, { type, logical, fields, items }: ConnectType): string {
  if (json === null) return 'null'
  const named = (name: string, value: ExactJson | undefined, of: ConnectType) =>
    `${JSON.stringify(name)}:${checkedText(value ?? null, of)}`
  if (logical !== undefined) {
    const text = logical.text(json)
    const [precision = Infinity, scale = 0] = logical.sql.match(/\d+/g)?.map(Number) ?? []
    if (!logical.isDecimal || Math.abs(Number(text)) <= 10 ** (precision - scale))
      return `"${text}"`
  } else if (fields !== undefined) {
    if (isExactObject(json))
      return `{${[...fields].map(([name, of]) => named(name, member(json, name), of))}}`
  } else if (items !== undefined && type === 'map') {
    // A map whose keys are no texts is a list of pairs.
    const pairs = isExactObject(json) ? Object.entries(json) : json
    if (isList(pairs) && pairs.every(isList)) {
      return `{${pairs.map(([key = null, value]) => named(typeof key === 'string' ? key : exactText(key), value, items))}}`
    }
  } else if (items !== undefined) {
    if (isList(json)) return `[${json.map((item) => checkedText(item, items))}]`
  } else if (type === 'bytes') {
    if (typeof json === 'string' && isBase64(json))
      return JSON.stringify(blobText(Buffer.from(json, 'base64')))
  } else if (hasType(json, type)) return exactText(json)
  throw new RangeError()
}

function hasType(json: ExactJson, type: string): boolean {
  if (type === 'string' || type === 'boolean') return typeof json === type
  if (type === 'float' || type === 'double') {
    return (
      json instanceof JsonNumber || (typeof json === 'string' && /^(NaN|-?Infinity)$/.test(json))
    )
  }
  if (!(json instanceof JsonNumber) || !/^-?\d+$/.test(json.text)) return false
  return json.text.length < 19 || BigInt.asIntN(64, BigInt(json.text)) === BigInt(json.text)
}
