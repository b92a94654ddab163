/** Keeps a masked, truncated or excluded column hidden when it gets another name. */
import { ConnectError } from '../../../errors.ts'
import { nameOf, namesOfColumn } from '../catalog.ts'
import { maskFor } from '../masks.ts'
import type { Settings } from '../settings.ts'
import type { Table } from '../table.ts'
import type { KnownColumn } from './known-table.ts'

/** Returns how many characters of a value the masks let through for a column with these names. */
function shownByMasks({ masks }: Settings, names: readonly string[]): number {
  const mask = maskFor(masks, names)
  if (mask === undefined) return Infinity
  return mask.kind === 'truncate' ? mask.length : 0
}

/** Like `shownByMasks`, but the first name, which is the column's own, may also be excluded. */
function shownOf(settings: Settings, names: readonly string[]): number {
  return settings.columns.excludes(names[0]!) ? 0 : shownByMasks(settings, names)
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
    const isPrimary = table.keyIndexes.includes(index) && description.key.includes(column.name)
    for (const { hiddenAs, mayBeKey } of known[index] ?? []) {
      if (hiddenAs !== null && shownOf(settings, [hiddenAs]) < shownByMasks(settings, names)) {
        throw new ConnectError(exposureMessage(settings, hiddenAs, names))
      }
      if (isPrimary && !mayBeKey && settings.columns.excludes(names[0]!)) {
        throw new ConnectError(
          `The excluded column ${names[0]} has become part of the key of ${nameOf(description)}, ` +
            'which would show it. Take it out of column.exclude.list, or choose another key with ' +
            'message.key.columns.',
        )
      }
    }
  }
}
