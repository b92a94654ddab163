// The console's page shares this file, so it imports nothing.

interface Described {
  readonly state: 'active' | 'paused' | 'disabled'
  readonly problem: string | null
  readonly nextAttemptAt?: number | null
  readonly notices?: readonly { readonly kind: string }[]
}

/** Returns the word for a webhook in a list. `active` is only for one without trouble. */
export function webhookStanding({ state, problem, nextAttemptAt, notices = [] }: Described) {
  if (state !== 'active') return state
  if (problem !== null) return 'held up'
  if (notices.some(({ kind }) => kind === 'failed')) return 'failing'
  return nextAttemptAt ? 'retrying' : state
}
