/** The history stores what the events of a table have lost only as text. */

import { accepting, SNAPSHOT } from '../../../notices/choices.ts'
import { type Notice, noticeOf } from '../../../notices/notice.ts'
import { CHANGE_CONFIG, UNTIL_SNAPSHOT } from './remedies.ts'
import type { Settings } from './settings.ts'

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
export function noticeOfLoss(
  settings: Settings,
  table: string,
  column: string,
  text: string,
): Notice {
  const isAskedFor =
    (settings.decimalMode === 'double' && text.includes('decimal.handling.mode')) ||
    (settings.timeMode === 'connect' && text.includes('time.precision.mode'))
  return noticeOf(isAskedFor ? 'advice' : 'wrong-values', {
    subject: column,
    text,
    choices: [`${CHANGE_CONFIG} ${SNAPSHOT}`, accepting('connector', settings.name, table)],
    until: UNTIL_SNAPSHOT,
  })
}
