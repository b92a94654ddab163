/** Makes of each new row of an outbox table the event that it describes. */

import { getOrMake } from '../../../base/get-or-make.ts'
import { keepNewest } from '../../../base/keep-newest.ts'
import type { Logger } from '../../../env/env.ts'
import { javaText } from '../converters/java-text.ts'
import { memberOf, millisecondsIn, numberIn } from '../data/members.ts'
import { type Data, NO_DATA, type Schema } from '../data/schema.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import type { Transform } from '../plugins/task.ts'
import { listIn } from '../plugins/values.ts'
import { withoutColumns } from './columns-header.ts'
import { EVENT_ROUTER_KEYS, PLACEMENT_KEY } from './definitions.ts'
import { columnOf, operationOf } from './envelope.ts'
import { JsonExpansion } from './expanded-json.ts'
import { renaming } from './renaming.ts'
import { asJson, type Member } from './structs.ts'

const MAX_ENVELOPES = 1_000
const UPDATED = 'a row of the outbox table was updated, and only inserted rows are events'

export function eventRouter(config: Config, logger: Logger): Transform {
  const rename = renaming(config, EVENT_ROUTER_KEYS)
  const placements = listIn(config[PLACEMENT_KEY]).map((entry) => {
    const [column = '', place = '', name = column] = entry.split(':')
    return { column, place: place.toLowerCase(), name }
  })
  const hasEnvelope = placements.some(({ place }) => place === 'envelope')
  const needsAll = config['table.fields.additional.error.on.missing'] !== 'false'
  const expansion =
    config['table.expand.json.payload'] === 'true'
      ? new JsonExpansion(config['table.json.payload.null.behavior'] === 'optional_bytes')
      : undefined
  const wrap = wrapping()
  return (record) => {
    if (record.value.value === null) return undefined
    const operation = operationOf(record.value)
    if (operation === undefined) return record
    if (operation === 'u') reportUpdate(config['table.op.invalid.behavior'], record.topic, logger)
    const row = memberOf(record.value, 'after') ?? NO_DATA
    if (operation === 'u' || row.value === null) return undefined
    const column = (key: string) => (config[key] ? columnOf(row, config[key], key) : NO_DATA)
    const routedBy = javaText(column('route.by.field'))
    if (!routedBy) throw new DataError('the column of route.by.field is empty: there is no topic')
    const given = column('table.field.event.payload')
    const payload = expansion?.expand(given, config['table.field.event.payload'] ?? '') ?? given
    const headers = [...withoutColumns(record), { key: 'id', data: column('table.field.event.id') }]
    const members: Member[] = [['payload', payload]]
    let partition: number | undefined
    for (const { column, place, name } of placements) {
      const data = needsAll ? columnOf(row, column, PLACEMENT_KEY) : memberOf(row, column)
      if (data === undefined) continue
      if (place === 'header') headers.push({ key: name, data })
      else if (place === 'envelope') members.push([name, data])
      else partition = numberIn(data)
    }
    const isEmpty = given.value === null || (typeof given.value === 'string' && !given.value.trim())
    const version = numberIn(column('table.field.event.schema.version'))
    const value = hasEnvelope ? wrap(row, members, routedBy, version) : payload
    return {
      ...record,
      topic: rename(routedBy),
      key: column('table.field.event.key'),
      value: isEmpty && config['route.tombstone.on.empty.payload'] === 'true' ? NO_DATA : value,
      headers,
      partition,
      timestampMs:
        millisecondsIn(column('table.field.event.timestamp')) ??
        numberIn(memberOf(record.value, 'ts_ms')) ??
        record.timestampMs,
    }
  }
}

function reportUpdate(behavior: string | undefined, topic: string, logger: Logger): void {
  if (behavior === 'fatal') throw new DataError(`${UPDATED}: see table.op.invalid.behavior`)
  logger[behavior === 'error' ? 'error' : 'warn']({ topic }, UPDATED)
}

/** Returns what makes a struct of the payload and other columns. */
function wrapping() {
  const schemas = new WeakMap<Schema, WeakMap<Schema, Map<string, Schema>>>()
  return (row: Data, members: readonly Member[], routedBy: string, version?: number): Data => {
    const fields = members.flatMap(([name, { schema }]) => (schema ? [{ name, schema }] : []))
    const [payload] = fields
    if (row.schema === null || payload === undefined || fields.length < members.length) {
      const entries = members.map(([name, data]) => [name, asJson(data)] as const)
      return { schema: null, value: Object.fromEntries(entries) }
    }
    const table = row.schema
    const ofTable = getOrMake(schemas, table, () => new WeakMap())
    const ofPayload = getOrMake(ofTable, payload.schema, () => new Map())
    const schema = getOrMake(ofPayload, `${version} ${routedBy}`, () => ({
      type: 'struct' as const,
      isOptional: false,
      name:
        table.name?.replace(/(^|\.)([^.]*)$/, (_, dot, last) => `${dot}${routedBy}.${last}`) ??
        routedBy,
      version,
      fields,
    }))
    keepNewest(ofPayload, MAX_ENVELOPES)
    return { schema, value: members.map(([, data]) => (data.schema ? data.value : null)) }
  }
}
