/** Brings nested fields to the top, under their joined names. Arrays stay as they are. */
import { type ExactObject, isExactObject } from '../../../base/json/exact-json.ts'
import type { Data, Field, Schema, Value } from '../data/schema.ts'
import { inField, itemsOf } from '../data/values.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import type { Transform } from '../plugins/task.ts'
import { followingColumns } from './columns-header.ts'
import {
  basicsOf,
  type Member,
  noStruct,
  objectOf,
  type Part,
  perSchema,
  structOf,
  unlessNull,
} from './structs.ts'

type Join = (outer: string, name: string) => string

/** Joined names are limited, as each repeats its parents' names and could inflate a record. */
const MAX_NAME_LENGTH = 1_000

export function flatten({ delimiter = '.' }: Config, part: Part): Transform {
  const join: Join = (outer, name) => {
    if (outer === '') return name
    const joined = outer + delimiter + name
    if (joined.length <= MAX_NAME_LENGTH) return joined
    throw new DataError(`Flatten would make a name of more than ${MAX_NAME_LENGTH} characters`)
  }
  const schemaOf = perSchema((schema) => structOf(basicsOf(schema), fieldsIn(schema, '', join)))
  const flat = ({ schema, value }: Data): Data => {
    if (schema === null && isExactObject(value)) return objectOf(membersIn(value, '', join, []))
    if (schema === null || schema.type !== 'struct') throw noStruct({ schema })
    return { schema: schemaOf(schema), value: valuesIn(schema, value, []) }
  }
  const headersOf = followingColumns({ isOfEnvelopes: true, rename: (name) => join('after', name) })
  return unlessNull(part, (record) => {
    const headers = part === 'value' ? headersOf(record) : record.headers
    return { ...record, [part]: flat(record[part]), headers }
  })
}

function fieldsIn(outer: Schema, path: string, join: Join): Field[] {
  if (outer.type === 'map') throw inField(path, new DataError('Flatten cannot take a map apart'))
  if (outer.type !== 'struct') return [{ name: path, schema: outer }]
  return outer.fields.flatMap(({ name, schema }, index) => {
    const isOptional = outer.isOptional || schema.isOptional
    const defaultValue = schema.defaultValue ?? itemsOf(outer.defaultValue ?? [])[index]
    return fieldsIn({ ...schema, isOptional, defaultValue }, join(path, name), join)
  })
}

function valuesIn(outer: Schema, value: Value, found: Value[]): Value[] {
  if (outer.type !== 'struct') found.push(value)
  else {
    const values = itemsOf(value ?? [])
    let index = 0
    for (const { schema } of outer.fields) valuesIn(schema, values[index++] ?? null, found)
  }
  return found
}

function membersIn(object: ExactObject, path: string, join: Join, found: Member[]): Member[] {
  for (const [name, value] of Object.entries(object)) {
    if (isExactObject(value)) membersIn(value, join(path, name), join, found)
    else found.push([join(path, name), { schema: null, value }])
  }
  return found
}
