import { getOrMake } from '../../../../base/get-or-make.ts'
import { isObject, type Json } from '../../../../base/json/json.ts'
import { keepNewest } from '../../../../base/keep-newest.ts'
import { unknownVersion } from '../plan.ts'
import type { SharedState } from '../shared-state.ts'
import { type ColumnType, MIXED, mergeTypes, NULL, structOf } from './column-type.ts'
import { evolveColumns } from './evolution.ts'

const MAX_TOPICS = 10_000
/** The name under which the value's type is stored beside those of the added columns. */
const VALUE = ''

/** Remembers for each topic the types of the value and of the added columns in its files. */
export class TopicColumns {
  readonly #state: SharedState
  readonly #names: readonly string[]
  readonly #types = new Map<string, readonly ColumnType[]>()

  constructor(state: SharedState, addedNames: readonly string[]) {
    this.#state = state
    this.#names = [VALUE, ...addedNames]
  }

  of(topic: string): readonly ColumnType[] {
    return getOrMake(this.#types, topic, () => {
      keepNewest(this.#types, MAX_TOPICS)
      const stored = fieldsIn(this.#state.read(topic)?.['columns'] ?? [])
      // The names are checked again, as the config may have added a column named like a field.
      return this.#names.map((name) => {
        const type = stored.get(name) ?? NULL
        return this.#evolved(topic, name, type, type)
      })
    })
  }

  /**
   * Returns the types with which a file is written. In a conflict with earlier files, a type from a
   * schema wins. An inferred type becomes text, to which readers convert earlier values.
   */
  settle(topic: string, own: readonly ColumnType[], areDeclared: readonly boolean[]): ColumnType[] {
    const before = this.of(topic)
    const columns = this.#names.map((name, at) => {
      const old = before[at] ?? NULL
      const both = mergeTypes(old, own[at] ?? NULL, (next) => (areDeclared[at] ? next : MIXED))
      return [name, both === old ? old : this.#evolved(topic, name, old, both)] as const
    })
    const types = columns.map(([, type]) => type)
    if (types.some((type, at) => type !== before[at])) {
      this.#types.set(topic, types)
      this.#state.set(topic, { columns: columns.map(fieldJson) })
    }
    return types
  }

  #evolved(topic: string, name: string, old: ColumnType, next: ColumnType): ColumnType {
    const warn = (path: readonly string[], text: string) =>
      this.#state.warn(topic, path.length === 0 ? 'value' : path.join('.'), text)
    return name === VALUE
      ? evolveColumns(old, next, [], warn, this.#names)
      : evolveColumns(old, next, [name], warn)
  }
}

/** Returns the type of the values in a topic's files, if it has any. */
export function storedValueTypeOf(state: SharedState, topic: string): ColumnType | undefined {
  return fieldsIn(state.read(topic)?.['columns'] ?? []).get(VALUE)
}

function fieldJson([name, type]: readonly [string, ColumnType]): Json {
  return [name, jsonOf(type)]
}

function jsonOf(type: ColumnType): Json {
  const { kind } = type
  if (kind === 'list') return { kind, items: jsonOf(type.items) }
  if (kind === 'map') return { kind, keys: jsonOf(type.keys), values: jsonOf(type.values) }
  if (kind !== 'struct') return type
  return { kind, fields: [...type.fields].map(fieldJson), renamed: [...(type.renamed ?? [])] }
}

function typeIn(json: Json | undefined): ColumnType {
  if (!isObject(json)) throw unknownVersion()
  const { kind, items, keys, values, fields, renamed } = json
  if (kind === 'list') return { kind, items: typeIn(items) }
  if (kind === 'map') return { kind, keys: typeIn(keys), values: typeIn(values) }
  // `jsonOf` has stored any other type as it is.
  if (kind !== 'struct') return json as ColumnType
  const type = structOf(fieldsIn(fields))
  return type.kind === 'struct' ? { ...type, renamed: mapIn(renamed, String) } : type
}

function fieldsIn(json: Json | undefined): Map<string, ColumnType> {
  return mapIn(json, typeIn)
}

function mapIn<Value>(json: Json | undefined, read: (json: Json) => Value): Map<string, Value> {
  if (!Array.isArray(json) || !json.every(Array.isArray)) throw unknownVersion()
  return new Map(json.map(([name, value]) => [String(name), read(value)]))
}
