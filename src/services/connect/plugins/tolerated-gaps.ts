/** The key by which a user lets a connector go on, with an alert, although data would be wrong. */
import type { NoticeKind } from '../../notices/kinds.ts'
import { key } from './key.ts'
import { listIn } from './values.ts'

export const TOLERATED_GAPS = 'ottla.tolerated.gaps'

const KINDS: readonly NoticeKind[] = [
  'missing-rows',
  'stale-rows',
  'wrong-values',
  'missing-column',
  'unusable-key',
]

export const TOLERATED_GAPS_KEY = key(
  TOLERATED_GAPS,
  'LIST',
  null,
  'The kinds of wrong or missing data that only alert. The others fail the task.',
  { values: [...KINDS, 'all'] },
)

/** `tolerated` is the value of the key. */
export function isTolerated(tolerated: string | undefined, kind: NoticeKind): boolean {
  return listIn(tolerated).some((each) => each === 'all' || each === kind)
}

/** Returns the sentence, without its full stop, that names the value which has these kinds too. */
export function tolerating(tolerated: string | undefined, kinds: readonly NoticeKind[]): string {
  const all = new Set([...listIn(tolerated), ...kinds])
  return `To go on with an alert, set ${TOLERATED_GAPS}=${[...all].join()}`
}
