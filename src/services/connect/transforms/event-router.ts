/** Debezium's EventRouter, which turns each new row of an outbox table into an event. */

import { keepNewest } from '../../../base/keep-newest.ts'
import type { Logger } from '../../../env/env.ts'
import { javaText } from '../converters/java-text.ts'
import { plainDecimal, unscaledFromText, unscaledOf } from '../data/decimals.ts'
import { DECIMAL, logicalTypeOf } from '../data/logical-types.ts'
import { memberOf, millisecondsIn, numberIn } from '../data/members.ts'
import { type Data, NO_DATA, type Schema } from '../data/schema.ts'
import { bytesOf, itemsOf } from '../data/values.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import type { Transform } from '../plugins/task.ts'
import { listIn } from '../plugins/values.ts'
import { withoutColumns } from './columns-header.ts'
import { EVENT_ROUTER_KEYS, PLACEMENT_KEY } from './definitions.ts'
import { columnOf, operationOf, warnOfOther } from './envelope.ts'
import { JsonExpansion } from './expanded-json.ts'
import { makeMatcher, makeRenamer } from './renaming.ts'
import { type Member, objectOf, structOf, type Warn } from './structs.ts'

const MAX_ENVELOPES = 1_000
const MAX_INT32 = 2 ** 31 - 1
const UNMATCHED =
  'route.topic.replacement has no effect on a value that route.topic.regex does not match'
const UPDATED = 'a row of the outbox table was updated, and only inserted rows are events'

export function eventRouter(config: Config, warn: Warn, logger: Logger): Transform {
  const rename = makeRenamer(config, EVENT_ROUTER_KEYS)
  const matches = makeMatcher(config, 'route.topic.regex')
  const placements = listIn(config[PLACEMENT_KEY]).map((entry) => {
    const [column = '', place = '', name = column] = entry.split(':')
    return { column, place: place.toLowerCase(), name }
  })
  const hasEnvelope = placements.some(({ place }) => place === 'envelope')
  const needsAll = config['table.fields.additional.error.on.missing'] !== 'false'
  const [expand, wrap] = [expanding(config, warn), wrapping(warn)]
  return (record) => {
    if (record.value.value === null) return undefined
    const operation = operationOf(record.value)
    if (operation === undefined) {
      warnOfOther(record.value, warn)
      return record
    }
    if (operation === 'u') reportUpdate(config['table.op.invalid.behavior'], record.topic, logger)
    const row = memberOf(record.value, 'after') ?? NO_DATA
    if (operation === 'u' || row.value === null) return undefined
    const column = (key: string) => (config[key] ? columnOf(row, config[key], key) : NO_DATA)
    const routedBy = javaText(column('route.by.field'))
    if (!routedBy) throw new DataError('the column of route.by.field is empty: there is no topic')
    if (!matches(routedBy)) warn(UNMATCHED)
    const given = column('table.field.event.payload')
    const isEmpty = given.value === null || (typeof given.value === 'string' && !given.value.trim())
    const payload = isEmpty ? given : expand(given)
    const headers = [...withoutColumns(record), { key: 'id', data: column('table.field.event.id') }]
    const members: Member[] = [['payload', payload]]
    let partition: number | undefined
    for (const { column, place, name } of placements) {
      const data = needsAll ? columnOf(row, column, PLACEMENT_KEY) : memberOf(row, column)
      if (data === undefined) continue
      if (place === 'header') headers.push({ key: name, data })
      else if (place === 'envelope') members.push([name, data])
      else partition = partitionIn(data, column)
    }
    if (partition !== undefined && record.origin)
      warn('a sink ignores the column for the partition')
    const read = (key: string, convert: (data: Data) => number | undefined) => {
      const data = column(key)
      if (data.value === null) return undefined
      const number = convert(data)
      if (number !== undefined) return number
      throw new DataError(
        `${key} cannot use the value of the column ${config[key]}: take that key out`,
      )
    }
    const version = read('table.field.event.schema.version', (data) => naturalIn(data, MAX_INT32))
    const value = hasEnvelope ? wrap(row, members, routedBy, version) : payload
    return {
      ...record,
      topic: rename(routedBy),
      key: column('table.field.event.key'),
      value: isEmpty && config['route.tombstone.on.empty.payload'] === 'true' ? NO_DATA : value,
      headers,
      partition,
      timestampMs:
        read('table.field.event.timestamp', timestampIn) ??
        numberIn(memberOf(record.value, 'ts_ms')) ??
        record.timestampMs,
    }
  }
}

function expanding(config: Config, warn: Warn): (payload: Data) => Data {
  if (config['table.expand.json.payload'] !== 'true') return (payload) => payload
  const expansion = new JsonExpansion(config['table.json.payload.null.behavior'] !== 'ignore')
  const name = config['table.field.event.payload'] ?? ''
  return (payload) => {
    const { schema, value } = payload
    const expanded = typeof value === 'string' && expansion.expand(value, schema !== null, name)
    if (expanded) return expanded
    warn('table.expand.json.payload has no effect on what is not the text of an object or a list')
    return payload
  }
}

function partitionIn(data: Data, column: string): number | undefined {
  if (data.value === null) return undefined
  const partition = naturalIn(data, MAX_INT32)
  if (partition !== undefined) return partition
  throw new DataError(
    `the value of the column ${JSON.stringify(column)} is no partition: take it out of ${PLACEMENT_KEY}`,
  )
}

/** Reads a whole number that is not negative from a number, a decimal or text. */
function naturalIn(data: Data, max: number): number | undefined {
  const isVariable = data.schema && logicalTypeOf(data.schema)?.kind === 'variable-decimal'
  const [scale, bytes] = isVariable ? itemsOf(data.value) : []
  const text = isVariable ? plainDecimal(unscaledOf(bytesOf(bytes)), Number(scale)) : javaText(data)
  const integer = unscaledFromText(text?.trim() ?? '', 0) ?? -1n
  return integer >= 0n && integer <= max ? Number(integer) : undefined
}

/** Reads milliseconds since 1970. Text without an offset is in UTC, as a `timestamp` column is. */
function timestampIn(data: Data): number | undefined {
  const { schema, value } = data
  const kind = schema && logicalTypeOf(schema)?.kind
  if (kind === 'time' || kind === 'duration') return undefined
  if (typeof value !== 'string')
    return millisecondsIn(data) ?? naturalIn(data, Number.MAX_SAFE_INTEGER)
  const text = value.trim().replace(' ', 'T')
  const times = ['', 'Z', 'T00:00Z'].map((end) => millisecondsIn({ schema, value: text + end }))
  return times.find((time) => time !== undefined) ?? naturalIn(data, Number.MAX_SAFE_INTEGER)
}

function reportUpdate(behavior: string | undefined, topic: string, logger: Logger): void {
  if (behavior === 'fatal') throw new DataError(`${UPDATED}: see table.op.invalid.behavior`)
  logger[behavior === 'error' ? 'error' : 'warn']({ topic }, UPDATED)
}

/** Returns a function that builds the envelope, a struct of the payload and other columns. */
function wrapping(warn: Warn) {
  const schemas = new WeakMap<Schema, WeakMap<Schema, Map<string, Schema>>>()
  return (row: Data, members: readonly Member[], routedBy: string, version?: number): Data => {
    const fields = members.flatMap(([name, { schema }]) => (schema ? [{ name, schema }] : []))
    const [payload] = fields
    if (row.schema === null || payload === undefined || fields.length < members.length) {
      if (version !== undefined || fields.some(({ schema }) => schema.name === DECIMAL)) {
        warn('an envelope without a schema has no version, and its decimals are in base64')
      }
      return objectOf(members)
    }
    const table = row.schema
    const ofTable = schemas.getOrInsertComputed(table, () => new WeakMap())
    const ofPayload = ofTable.getOrInsertComputed(payload.schema, () => new Map())
    const schema = ofPayload.getOrInsertComputed(`${version} ${routedBy}`, () => {
      const name =
        table.name?.replace(/(^|\.)([^.]*)$/, (_, dot, last) => `${dot}${routedBy}.${last}`) ??
        routedBy
      return structOf({ isOptional: false, name, version }, fields)
    })
    keepNewest(ofPayload, MAX_ENVELOPES)
    return { schema, value: members.map(([, data]) => (data.schema ? data.value : null)) }
  }
}
