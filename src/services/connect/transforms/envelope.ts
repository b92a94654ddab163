import { memberOf } from '../data/members.ts'
import type { Data } from '../data/schema.ts'
import { DataError } from '../errors.ts'
import type { Warn } from './structs.ts'

/** Returns the `op` of a Debezium change event, or undefined for any other value. */
export function operationOf(value: Data): string | undefined {
  const isEnvelope =
    value.schema === null
      ? memberOf(value, 'source') !== undefined
      : value.schema.name?.endsWith('.Envelope')
  const operation = isEnvelope ? memberOf(value, 'op')?.value : undefined
  return typeof operation === 'string' ? operation : undefined
}

/** Warns of a value that is no change event, unless it is a heartbeat or marks a transaction. */
export function warnOfOther({ schema }: Data, warn: Warn): void {
  if (schema?.name?.startsWith('io.debezium.connector.')) return
  warn("a value that is no change event in Debezium's envelope passes unchanged")
}

/** Returns the column that the setting `key` names. Throws `DataError` if the row lacks it. */
export function columnOf(row: Data, name: string, key: string): Data {
  const column = memberOf(row, name)
  if (column !== undefined) return column
  throw new DataError(
    `the row has no column ${JSON.stringify(name)}: name one that it has in ${key}`,
  )
}
