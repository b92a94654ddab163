import type { NoticeKind } from '../../../../notices/kinds.ts'
import { type Notice, noticeOf, type Parts } from '../../../../notices/notice.ts'
import { nameOf, namesOfColumn } from '../catalog.ts'
import { isSkippedTruncate, noticeOfLoss, startOfLoss } from '../losses.ts'
import { captures } from '../settings.ts'
import type { Need, StaleRows } from '../stale/stale-rows.ts'
import { firstOf } from '../tables.ts'
import { keyNumbersOf } from './compare.ts'
import { exposureMessage } from './hidden-columns.ts'
import { type KnownColumn, type KnownTable, liveColumnsOf } from './known-table.ts'

const MAX_COLUMNS = 50

/** Returns what the status says of a table, when all changes before `sentLsn` are sent. */
export function warningsOfHistory(stale: StaleRows, table: KnownTable, sentLsn: number): Notice[] {
  const { settings } = stale
  const live = liveColumnsOf(table)
  if (live.length === 0 || !captures(settings, table)) return []
  const key = keyNumbersOf(settings, table, live)
  const fullNameOf = ({ name }: KnownColumn) => `${nameOf(table)}.${name}`
  const isSent = (column: KnownColumn) =>
    key.includes(column.number) ||
    settings.columns.has(...namesOfColumn(table, { name: column.name! }))
  const about = (
    kind: NoticeKind,
    columns: readonly KnownColumn[],
    partsOf: (names: string) => Omit<Parts, 'subject'>,
  ) => {
    const subject = firstOf(columns.filter(isSent).map(fullNameOf), MAX_COLUMNS)
    return subject === '' ? [] : [noticeOf(kind, { subject, ...partsOf(subject) })]
  }
  const doubted = table.doubts.flatMap((doubt) => live.filter(({ number }) => number === doubt))
  const hasOldKeys = key.some((number) => table.doubts.includes(number))
  // All columns are in doubt after the table was renamed or replaced, which may keep its key.
  const hasNewKey = hasOldKeys && doubted.length < live.length
  const unsent = live.filter(({ isUnsent, seenLsn }) => isUnsent && seenLsn <= sentLsn)
  // A snapshot fails the whole task at a column that has lost its mask.
  const isExposed = live.some(({ hiddenAs }) => hiddenAs !== null)
  const remedyOf = (need: Need) => ({
    ...stale.remedyOf([table], need),
    ...(isExposed && { remedy: [] }),
  })
  const ofHidden = (column: KnownColumn, old: string) =>
    about('missing-column', [column], () => ({
      text: exposureMessage(settings, old, namesOfColumn(table, { name: column.name! })),
      choices: ['Taking the former name out of the config sends the column in clear.'],
      until: 'the config hides the new name, or no longer has the former one',
    }))
  const ofLoss = (text: string) => {
    const subject = nameOf(table)
    const kind = stale.areMeant(table) ? 'advice' : 'stale-rows'
    if (isSkippedTruncate(text)) return noticeOf(kind, { subject, text, ...remedyOf('deletes') })
    const column = table.columns.map(fullNameOf).find((name) => text.startsWith(startOfLoss(name)))
    return noticeOfLoss(settings, subject, column ?? subject, text)
  }
  return [
    ...live.flatMap((column) =>
      column.hiddenAs === null ? [] : ofHidden(column, column.hiddenAs),
    ),
    ...about('wrong-values', doubted, (names) => ({
      text:
        `After ALTER TABLE, older rows may have values in ${names} that no event has sent. ` +
        `Take a new snapshot of the table.${hasOldKeys ? ' Its copies may have rows under former keys.' : ''}`,
      ...remedyOf(hasNewKey ? 'keys' : 'rows'),
    })),
    ...about('missing-column', unsent, (names) => ({
      text:
        `No event has had ${names} yet, so copies lack the default that ALTER TABLE has given ` +
        'the rows. The next insert or update in the table sends it.',
      ...remedyOf('rows'),
      until: 'an insert, an update or a snapshot has sent a row of the table',
    })),
    ...table.doubts.filter((doubt) => typeof doubt === 'string').map(ofLoss),
  ]
}
