// What the page receives about a redrive, as JSON. Both sides share this file, so it imports only
// types.
import type { Cursor } from './record-data.ts'

export interface RedriveStep {
  /** The next request continues with `from=after:POSITION` and `until=END`. */
  readonly position: Cursor
  readonly end: Cursor
  /** The number of offsets between `position` and `end`. */
  readonly left: number
}

export interface RedrivePlan extends RedriveStep {
  readonly topics: readonly { readonly name: string; readonly letters: number }[]
  /** The webhook subscriptions that some of the dead letters are from. */
  readonly subscriptions: readonly string[]
}

export interface RedriveResult extends RedriveStep {
  readonly sent: number
  readonly failed: readonly {
    readonly partition: number
    readonly offset: number
    readonly reason: string
  }[]
}
