import { nameOf, namesOfColumn } from '../catalog.ts'
import { captures, type Settings } from '../settings.ts'
import { firstOf } from '../tables.ts'
import { keyNumbersOf } from './compare.ts'
import { exposureMessage } from './hidden-columns.ts'
import { type KnownColumn, type KnownTable, liveColumnsOf } from './known-table.ts'

const MAX_COLUMNS = 50

/** Returns what the status says of a table, when all changes before `sentLsn` are sent. */
export function warningsOfHistory(
  settings: Settings,
  table: KnownTable,
  sentLsn: number,
): string[] {
  const live = liveColumnsOf(table)
  if (live.length === 0 || !captures(settings, table)) return []
  const key = keyNumbersOf(settings, table, live)
  const fullNameOf = ({ name }: KnownColumn) => `${nameOf(table)}.${name}`
  const isSent = (column: KnownColumn) =>
    key.includes(column.number) || settings.columns.has(fullNameOf(column))
  const about = (columns: readonly KnownColumn[], text: (names: string) => string) => {
    const names = columns.filter(isSent).map(fullNameOf)
    return names.length === 0 ? [] : [text(firstOf(names, MAX_COLUMNS))]
  }
  const hasOldKeys = key.some((number) => table.doubts.includes(number))
  return [
    ...live
      .filter((column) => column.hiddenAs !== null && isSent(column))
      .map(({ hiddenAs, name }) =>
        exposureMessage(settings, hiddenAs!, namesOfColumn(table, { name: name! })),
      ),
    ...about(
      table.doubts.flatMap((doubt) => live.filter(({ number }) => number === doubt)),
      (names) =>
        `After ALTER TABLE, older rows may have values in ${names} that no event has sent. ` +
        `Take a new snapshot of the table.${hasOldKeys ? ' Empty its copies first, as they may have rows under former keys.' : ''}`,
    ),
    ...about(
      live.filter(({ isUnsent, seenLsn }) => isUnsent && seenLsn <= sentLsn),
      (names) =>
        `No event has had ${names} yet, so copies lack the default that ALTER TABLE has given ` +
        'the rows. The next insert or update in the table sends it.',
    ),
    ...table.doubts.filter((doubt) => typeof doubt === 'string'),
  ]
}
