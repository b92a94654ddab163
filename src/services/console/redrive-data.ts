// What the page receives about a redrive, as JSON, and the sums of its steps. Both sides share
// this file, so it imports only types.
import type { Cursor } from './record-data.ts'

export interface RedriveStep {
  /** The next request continues with `from=after:POSITION` and `until=END`. */
  readonly position: Cursor
  readonly end: Cursor
  /** The number of offsets between `position` and `end`. */
  readonly left: number
}

export interface LetterCounts {
  /** The letters that wait for a redrive, by their original topic. */
  readonly topics: readonly { readonly name: string; readonly letters: number }[]
  /** The webhook subscriptions that some of them are from. */
  readonly subscriptions: readonly string[]
  /** The number of letters that another redrive has sent, and that are skipped. */
  readonly sentBefore: number
}

export interface SentLetters extends Pick<LetterCounts, 'sentBefore'> {
  readonly sent: number
  readonly failed: readonly {
    readonly partition: number
    readonly offset: number
    readonly reason: string
  }[]
}

export type RedrivePlan = RedriveStep & LetterCounts
export type RedriveResult = RedriveStep & SentLetters

export const NO_LETTERS: LetterCounts = { topics: [], subscriptions: [], sentBefore: 0 }
export const NONE_SENT: SentLetters = { sent: 0, sentBefore: 0, failed: [] }

export function addCounts(sum: LetterCounts, step: LetterCounts): LetterCounts {
  const counts = new Map<string, number>()
  for (const { name, letters } of [...sum.topics, ...step.topics]) {
    counts.set(name, (counts.get(name) ?? 0) + letters)
  }
  return {
    topics: [...counts].map(([name, letters]) => ({ name, letters })),
    subscriptions: [...new Set([...sum.subscriptions, ...step.subscriptions])],
    sentBefore: sum.sentBefore + step.sentBefore,
  }
}

export function addSent(sum: SentLetters, step: SentLetters): SentLetters {
  return {
    sent: sum.sent + step.sent,
    sentBefore: sum.sentBefore + step.sentBefore,
    failed: sum.failed.concat(step.failed),
  }
}
