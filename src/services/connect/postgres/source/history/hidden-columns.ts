/** Keeps a masked, truncated or excluded column hidden when it gets another name. */
import { ConnectError } from '../../../errors.ts'
import { namesOfColumn } from '../catalog.ts'
import { maskFor } from '../masks.ts'
import type { Settings } from '../settings.ts'
import type { Table } from '../table.ts'
import type { KnownColumn, KnownTable } from './known-table.ts'

/** Returns how many characters of a value the masks let through for a column with these names. */
function shownByMasks({ masks }: Settings, names: readonly string[]): number {
  const mask = maskFor(masks, names)
  if (mask === undefined) return Infinity
  return mask.kind === 'truncate' ? mask.length : 0
}

/** Like `shownByMasks`, but the column may also be excluded. */
function shownOf(settings: Settings, names: readonly string[]): number {
  return settings.columns.excludes(...names) ? 0 : shownByMasks(settings, names)
}

/** Returns the column's `hiddenAs`, given the names that it had and those that it has. */
export function hiddenNameOf(
  settings: Settings,
  { hiddenAs, mayBeKey }: KnownColumn,
  former: readonly string[],
  present: readonly string[],
): string | null {
  // Record keys show an excluded column, so its exclusion has hidden nothing.
  const lost = former.filter(
    (name) => !present.includes(name) && (!mayBeKey || maskFor(settings.masks, [name])),
  )
  const names = hiddenAs === null ? lost : [hiddenAs, ...lost]
  if (names.length === 0) return null
  const shown = names.map((name) => shownOf(settings, [name]))
  const least = Math.min(...shown)
  return least < shownOf(settings, present) ? names[shown.indexOf(least)]! : null
}

/**
 * Returns the full names of a table's dropped columns. Former names count only if a renamed column
 * is still hidden, or is kept from being sent: else a pattern for one was meant for its new name.
 */
export function goneNamesOf(settings: Settings, table: KnownTable): string[] {
  const { columns, formerNames } = table
  const namesOf = (name: string | null) => (name === null ? [] : namesOfColumn(table, { name }))
  const isHidden = ({ name }: KnownColumn) => shownOf(settings, namesOf(name)) < Infinity
  return [
    ...columns.flatMap(({ name, droppedLsn }) => (droppedLsn === null ? [] : namesOf(name))),
    ...columns.flatMap(({ hiddenAs }) => hiddenAs ?? []),
    ...(columns.some((it) => it.isRenamed && isHidden(it)) ? formerNames.flatMap(namesOf) : []),
  ]
}

/** Returns the message for a column that has lost the name under which it is hidden. */
export function exposureMessage(settings: Settings, old: string, names: readonly string[]): string {
  // A partition is masked under the name of its table.
  const tableOf = (name: string) => name.slice(0, name.lastIndexOf('.'))
  const now = names.find((name) => tableOf(name) === tableOf(old)) ?? names[0]
  return settings.columns.excludes(old)
    ? `The excluded column ${old} is now ${now}. Add that name to column.exclude.list.`
    : `The masked column ${old} is now ${now}. Add that name to its mask.`
}

/** Throws if events would show what was hidden. `known` has what each column of `table` may be. */
export function checkHidden(
  settings: Settings,
  table: Table,
  known: readonly (readonly KnownColumn[])[],
): void {
  const { description } = table
  for (const index of table.usedIndexes) {
    const column = description.columns[index]!
    const names = namesOfColumn(description, column)
    for (const { hiddenAs } of known[index] ?? []) {
      if (hiddenAs !== null && shownOf(settings, [hiddenAs]) < shownByMasks(settings, names)) {
        throw new ConnectError(exposureMessage(settings, hiddenAs, names))
      }
    }
  }
}
