import { javaText } from '../converters/java-text.ts'
import { memberOf } from '../data/members.ts'
import { NO_DATA } from '../data/schema.ts'
import { inField } from '../data/values.ts'
import type { Config } from '../plugins/definition.ts'
import type { Transform } from '../plugins/task.ts'
import { followingColumns } from './columns-header.ts'
import {
  asJson,
  basicsOf,
  type Change,
  checkingFields,
  type Member,
  makeAssembler,
  membersOf,
  type Part,
  type Warn,
} from './structs.ts'

const OTHER_KEYS = ['__debezium.newkey', '__debezium.oldkey']

/** Changes the values of the named fields. The name '' stands for the whole key or value. */
export function changingValues(
  config: Config,
  part: Part,
  changes: ReadonlyMap<string, Change>,
  warn: Warn,
): Transform {
  const whole = changes.get('')
  const change = whole === undefined ? ofFields(config, changes, warn) : ofWhole(whole)
  if (part === 'value') {
    const headersOf = followingColumns({ changes })
    return (record) => ({
      ...record,
      value: change(record.value, record),
      headers: headersOf(record),
    })
  }
  return (record) => {
    const key = change(record.key, record)
    // Debezium's key headers are not transformed, and would make the Postgres sink move a row.
    const rest = record.headers.filter((header) => !OTHER_KEYS.includes(header.key))
    const areStale = rest.length < record.headers.length && javaText(key) !== javaText(record.key)
    return { ...record, key, headers: areStale ? rest : record.headers }
  }
}

function ofWhole(change: Change): Change {
  return (data, record) => {
    const changed = change(data, record)
    return data.schema === null ? { schema: null, value: asJson(changed) } : changed
  }
}

/** As in Kafka, a field missing from a schema is skipped, and one missing from JSON is null. */
function ofFields(config: Config, changes: ReadonlyMap<string, Change>, warn: Warn): Change {
  const checkFields = checkingFields(changes.keys(), warn)
  const assemble = makeAssembler((schema) => ({
    ...basicsOf(schema),
    isOptional: schema.isOptional,
  }))
  return (data, record) => {
    if (data.schema === null && data.value === null) return data
    const members = membersOf(data, config).map(([name, field]): Member => {
      try {
        return [name, changes.get(name)?.(field, record) ?? field]
      } catch (error) {
        throw inField(name, error)
      }
    })
    checkFields(data)
    for (const name of data.schema === null ? changes.keys() : []) {
      if (memberOf(data, name) === undefined) members.push([name, NO_DATA])
    }
    const changed = assemble(data, members)
    return data.value === null ? { ...changed, value: null } : changed
  }
}
