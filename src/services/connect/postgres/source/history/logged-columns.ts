/**
 * Finds out which columns a change in the log has. The log gives their names of that time, in the
 * order of their numbers, but not the numbers. They may have been renamed or dropped since.
 */
import { nameOf, namesOfColumn, type TableDescription } from '../catalog.ts'
import { recordKeyOf } from '../patterns.ts'
import type { Settings } from '../settings.ts'
import { keyNumbersOf } from './compare.ts'
import { hiddenNameOf } from './hidden-columns.ts'
import {
  type KnownColumn,
  type KnownTable,
  liveColumnsOf,
  withDoubts,
  withFormerNames,
} from './known-table.ts'

/**
 * Returns, for each name in a change at `lsn`, the columns that may have had it. The change has the
 * table's columns in their order, except for some that it may lack. Of the ways to leave those out,
 * the ones count in which most names agree with today's. Usually there is only one way.
 */
export function candidatesOf(
  table: KnownTable,
  names: readonly string[],
  lsn: number,
): KnownColumn[][] {
  const columns = table.columns.filter(({ droppedLsn }) => (droppedLsn ?? Infinity) > lsn)
  const spare = columns.length - names.length
  // In both functions, `at` names have their columns, and `skipped` columns have been left out.
  const ifSkipped = (at: number, skipped: number) => {
    const column = columns[at + skipped]!
    const mayBeLater = at === names.length && column.seenLsn > lsn
    const mayLack = column.droppedLsn !== null || column.mayBeAbsent || mayBeLater
    return (mayLack ? best[at]![skipped + 1] : undefined) ?? -Infinity
  }
  const ifTaken = (at: number, skipped: number) =>
    Number(columns[at + skipped]!.name === names[at]) + (best[at + 1]?.[skipped] ?? -Infinity)
  /** The most names that can agree from each pair of `at` and `skipped` on. */
  const best = Array.from({ length: names.length + 1 }, (): number[] => [])
  for (let at = names.length; at >= 0; at--) {
    for (let skipped = spare; skipped >= 0; skipped--) {
      const isEnd = at + skipped === columns.length
      best[at]![skipped] = isEnd ? 0 : Math.max(ifTaken(at, skipped), ifSkipped(at, skipped))
    }
  }
  // No way fits if the change lacks a column for a reason that the history has not seen.
  if (!Number.isFinite(best[0]![0])) {
    return names.map((name) => columns.filter((column) => column.name === name))
  }
  const ways = new Set([0])
  return names.map((_, at) => {
    for (const skipped of ways) {
      if (ifSkipped(at, skipped) === best[at]![skipped]) ways.add(skipped + 1)
    }
    for (const skipped of ways) {
      if (ifTaken(at, skipped) !== best[at]![skipped]) ways.delete(skipped)
    }
    return [...ways].map((skipped) => columns[at + skipped]!)
  })
}

/** Returns what is remembered of a table after a change whose columns are among `candidates`. */
export function afterChange(
  settings: Settings,
  known: KnownTable,
  logged: TableDescription,
  candidates: readonly (readonly KnownColumn[])[],
): KnownTable {
  const names = logged.columns.map(({ name }) => name)
  const columns = [...known.columns]
  const doubts: number[] = []
  for (const [index, name] of names.entries()) {
    for (const { number } of candidates[index]!) {
      const column = columns[number - 1]!
      const isRenamed = column.name !== null && column.name !== name
      const lacksInitial = column.isUnsent && logged.columns[index]!.initialText === undefined
      if (isRenamed || lacksInitial || nameOf(logged) !== nameOf(known)) doubts.push(number)
      const present = column.name ?? name
      const former = namesOfColumn(logged, { name })
      columns[number - 1] = {
        ...column,
        name: present,
        isRenamed: column.isRenamed || isRenamed,
        hiddenAs: hiddenNameOf(settings, column, former, namesOfColumn(known, { name: present })),
      }
    }
  }
  const live = liveColumnsOf(known)
  const lost = names.filter((name, index) =>
    candidates[index]!.some((column) => column.name !== name || column.droppedLsn !== null),
  )
  for (const { number, name } of live) if (lost.includes(name!)) doubts.push(number)
  const key = keyNumbersOf(settings, known, live)
  const loggedKey = recordKeyOf(settings.keyRules, nameOf(logged), names, logged.key).flatMap(
    (name) => candidates[names.indexOf(name)]?.map(({ number }) => number) ?? [],
  )
  if (`${loggedKey}` !== `${key}`) doubts.push(...loggedKey, ...key)
  return withDoubts(withFormerNames({ ...known, columns }, lost), doubts)
}
