import { quoteName } from '../../../sql/engine/quoting.ts'
import { placeOf } from '../place.ts'

export function previewQueryOf(topic: string): string {
  return `SELECT *\nFROM ${quoteName(topic)}\nLIMIT 100`
}

/** Returns the address of the SQL editor, with a query of this topic in it. */
export function sqlPlaceOf(topic: string): string {
  return `${placeOf('sql')}?${new URLSearchParams({ sql: previewQueryOf(topic) })}`
}
