/** The history stores what the events of a table have lost only as text. */

import { accepting, SNAPSHOT } from '../../../notices/choices.ts'
import { type Notice, noticeOf } from '../../../notices/notice.ts'
import { CHANGE_CONFIG, UNTIL_SNAPSHOT } from './remedies.ts'
import type { Settings } from './settings.ts'
import { KEPT_BY_ADAPTIVE, KEPT_BY_STRINGS } from './types/column-type.ts'

// Stored texts have these words, so they cannot change.
const SKIPPED_TRUNCATE = 'The topic '

/** Returns the words that precede what `column` loses. */
export function startOfLoss(column: string): string {
  return `In events, the column ${column} loses `
}

export function skippedTruncateText(topic: string): string {
  return (
    `${SKIPPED_TRUNCATE}${topic} still has the rows of a table that was truncated. Set ` +
    'skipped.operations=none to tell its readers of truncates.'
  )
}

export function isSkippedTruncate(doubt: number | string): boolean {
  return `${doubt}`.startsWith(SKIPPED_TRUNCATE)
}

/** Whether the user has chosen a mode whose nature is the loss with this text. */
export function isAskedFor({ decimalMode, timeMode }: Settings, text: string): boolean {
  return (
    (decimalMode === 'double' && text.includes(KEPT_BY_STRINGS)) ||
    (timeMode === 'connect' && text.includes(KEPT_BY_ADAPTIVE))
  )
}

/** Returns the notice for the text of a loss in `column`, which is `schema.table.column`. */
export function noticeOfLoss(
  settings: Settings,
  table: string,
  column: string,
  text: string,
): Notice {
  return noticeOf(isAskedFor(settings, text) ? 'advice' : 'wrong-values', {
    subject: column,
    text,
    choices: [`${CHANGE_CONFIG} ${SNAPSHOT}`, accepting('connector', settings.name, table)],
    until: UNTIL_SNAPSHOT,
  })
}
