/** Reads structs and JSON objects alike. */
import { isExactObject } from '../../../../base/json/exact-json.ts'
import type { Data } from '../../data/schema.ts'
import { itemsOf } from '../../data/values.ts'

export type Field = Data & { readonly name: string }

export function fieldsOf(data: Data): Field[] | undefined {
  if (data.schema === null) {
    const { value } = data
    if (!isExactObject(value)) return undefined
    return Object.keys(value).map((name) => ({ name, schema: null, value: value[name] ?? null }))
  }
  if (data.schema.type !== 'struct' || data.value === null) return undefined
  const values = itemsOf(data.value)
  return data.schema.fields.map(({ name, schema }, at) => ({
    name,
    schema,
    value: values[at] ?? null,
  }))
}
