/** The history stores what the events of a table have lost only as text, which tells the remedy. */
import { type Notice, noticeOf } from '../../../notices/notice.ts'
import { excluding, snapshotSteps, UNTIL_SNAPSHOT } from './remedies.ts'
import type { Settings } from './settings.ts'

/** Words of a loss, and the key that prevents it. */
const KEYS = [
  ['decimal.handling.mode', 'decimal.handling.mode=string'],
  ['interval.handling.mode', 'interval.handling.mode=string'],
  ['time.precision.mode', 'time.precision.mode=adaptive'],
] as const

export function skippedTruncateText(topic: string): string {
  return (
    `The topic ${topic} still has the rows of a table that was truncated. Set ` +
    'skipped.operations=none to tell its readers of truncates.'
  )
}

export function isSkippedTruncate(doubt: number | string): boolean {
  return `${doubt}`.startsWith('The topic ')
}

/** Returns the notice for the text of a loss in `column`, which is `schema.table.column`. */
export function noticeOfLoss(settings: Settings, column: string, text: string): Notice {
  const pair = KEYS.find(([words]) => text.includes(words))?.[1] ?? excluding(settings, [column])
  const isAskedFor =
    (settings.decimalMode === 'double' && pair.startsWith('decimal')) ||
    (settings.timeMode === 'connect' && pair.startsWith('time'))
  return noticeOf(isAskedFor ? 'advice' : 'wrong-values', {
    subject: column,
    text,
    remedy: snapshotSteps(settings, pair),
    until: `${UNTIL_SNAPSHOT}, without this loss`,
  })
}
