/** Replaces values with the empty value of their type, or with a given one. Null stays null. */
import { type ExactJson, isList, JsonNumber } from '../../../base/json/exact-json.ts'
import { unscaledBytes, unscaledFromText } from '../data/decimals.ts'
import { DATE, logicalTypeOf, TIME, TIMESTAMP } from '../data/logical-types.ts'
import type { Schema, Value } from '../data/schema.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import type { Transform } from '../plugins/task.ts'
import { listIn } from '../plugins/values.ts'
import { castValue, keepsDigits } from './cast.ts'
import { changingValues } from './changing-values.ts'
import { checkingHidden } from './hidden-fields.ts'
import { type Change, type Part, perSchema, TEXT, unlessNull, type Warn } from './structs.ts'

const OF_JSON = {
  boolean: { type: 'boolean', isOptional: false },
  integer: { type: 'int64', isOptional: false },
  float: { type: 'float64', isOptional: false },
  list: { type: 'array', isOptional: false, items: TEXT },
  object: { type: 'map', isOptional: false, keys: TEXT, values: TEXT },
} as const satisfies Record<string, Schema>

export function maskField(config: Config, part: Part, warn: Warn): Transform {
  const maskFor = perSchema((schema) => maskOf(schema, config['replacement']))
  const mask: Change = (data) => {
    if (data.value === null) return data
    const schema = data.schema === null ? schemaOf(data.value) : data.schema
    return { schema, value: maskFor(schema) }
  }
  const changes = new Map(listIn(config['fields']).map((name) => [name, mask]))
  const checkHidden = checkingHidden('MaskField', [...changes.keys()])
  const change = changingValues(config, part, changes, warn)
  return unlessNull(part, (record) => {
    checkHidden(record[part])
    return change(record)
  })
}

function schemaOf(json: ExactJson): Schema {
  if (typeof json === 'string') return TEXT
  if (typeof json === 'boolean') return OF_JSON.boolean
  if (json instanceof JsonNumber) return /[.e]/i.test(json.text) ? OF_JSON.float : OF_JSON.integer
  return isList(json) ? OF_JSON.list : OF_JSON.object
}

function maskOf(schema: Schema, replacement: string | undefined): Value {
  const { type, name = '' } = schema
  const logical = logicalTypeOf(schema)
  const unfit = () => new DataError(`the replacement of MaskField does not fit ${name || type}`)
  if (logical?.kind === 'decimal') {
    const unscaled = unscaledFromText(replacement ?? '0', logical.scale)
    if (unscaled === undefined) throw unfit()
    return unscaledBytes(unscaled)
  }
  if (type === 'struct' || type === 'bytes') {
    throw new DataError(`MaskField cannot mask ${type}: drop the field with ReplaceField`)
  }
  if (type === 'string') return replacement ?? ''
  const isCollection = type === 'array' || type === 'map'
  if (replacement === undefined) return isCollection ? [] : type === 'boolean' ? false : 0
  if (isCollection || type === 'boolean' || [DATE, TIME, TIMESTAMP].includes(name)) throw unfit()
  try {
    const given = { schema: null, value: new JsonNumber(replacement) }
    const value = castValue(given, type)
    if (!keepsDigits(given, { schema, value })) throw unfit()
    return value
  } catch (error) {
    throw error instanceof DataError ? unfit() : error
  }
}
