import { NotYet } from '../../env/until.ts'
import { SHOWN_LINES } from '../consumers/consumer-text.ts'

/** A group that has got records of a partition, has not committed them, and has gone. */
export interface GoneConsumer {
  readonly line: string
  /** True if a later fetch has shown that its handler has ended. */
  readonly hasHandled?: boolean
  /** How long ago it has got them. Undefined if `not.toReceiveRecord` may only warn of it. */
  readonly agoMs?: number
}

/** What keeps an application from being idle. */
export interface Unrest {
  readonly gone: readonly GoneConsumer[]
  /** A line for each consumer that has work to do, and for each open transaction. */
  readonly unfinished: readonly string[]
  /** The same for streams groups (KIP-1071), of which `not.toReceiveRecord` only warns. */
  readonly ofStreamsGroups?: readonly string[]
  /** If nothing is unfinished, lines about what has happened within the quiet time. */
  readonly recent: readonly string[]
}

export function idleIf({ gone, unfinished, ofStreamsGroups = [], recent }: Unrest): true | NotYet {
  const all = [...gone.map(({ line }) => line), ...ofStreamsGroups, ...unfinished, ...recent]
  const lines = all.slice(0, SHOWN_LINES)
  return lines.length === 0 || new NotYet(`the application has not finished:\n${lines.join('\n')}`)
}
