import { SNAPSHOT } from '../../../../notices/choices.ts'
import type { Notice } from '../../../../notices/notice.ts'
import { ConnectError } from '../../../errors.ts'
import { tolerating } from '../../../plugins/tolerated-gaps.ts'
import type { TableName } from '../catalog.ts'
import { MAX_TABLES } from '../remedies.ts'
import type { StaleRows } from '../stale/stale-rows.ts'
import { firstOf } from '../tables.ts'

const MAX_TEXTS = 5

/** What would be wrong or missing in the topic of a table, and no stored entry tells of. */
export interface NewGap {
  readonly table: TableName
  readonly notice: Notice
}

/** Returns the error for some gaps. With `offersSnapshot`, it names the command that mends all. */
export function refusalOf(
  stale: StaleRows,
  gaps: readonly NewGap[],
  offersSnapshot: boolean,
): ConnectError {
  const tables = [...new Map(gaps.map(({ table }) => [table.oid, table])).values()]
  const kinds = new Set(gaps.map(({ notice }) => notice.kind))
  const command = offersSnapshot ? commandOf(stale, gaps, tables) : undefined
  const setting = `${tolerating(stale.settings.toleratedGaps, [...kinds])}.`
  const mending = command === undefined ? [] : [`To mend that and go on, run: ${command}`]
  return new ConnectError(
    [...textsOf(gaps), 'The slot keeps the changes meanwhile.', setting, ...mending].join(' '),
    { choices: [`${setting} Copies stay wrong until they are mended.`, SNAPSHOT] },
  )
}

/** Returns the first texts. Those that differ only in their subjects become one. */
function textsOf(gaps: readonly NewGap[]): string[] {
  const notices = gaps.map(({ notice }) => notice)
  const alike = Map.groupBy(notices, ({ text, subject }) => text.replace(subject, ''))
  return [...alike.values()].slice(0, MAX_TEXTS).map((group) => {
    const { text, subject } = group[0]!
    return text.replace(subject, () => firstOf(group.map((each) => each.subject).sort()))
  })
}

function commandOf(stale: StaleRows, gaps: readonly NewGap[], tables: readonly TableName[]) {
  const lines = new Set(gaps.map(({ notice }) => notice.remedy[0]))
  if (lines.size === 1) return [...lines][0]
  const areSnapshots = [...lines].every((line) => line?.startsWith('ottla '))
  if (!areSnapshots || tables.length > MAX_TABLES) return undefined
  return stale.remedyOf(tables, 'rows').remedy?.[0]
}
