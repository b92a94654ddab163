import { isShared } from '../model/filters.ts'
import { slashesIn } from '../model/topics.ts'
import type { ConnectionContext } from './context.ts'
import { type ConnectionReader, Hold } from './reader.ts'

/** These four are estimates of work, in units of what one character of a filter costs. */
const PIECE_WORK = 32_000
const FILTER_WORK = 256
const LEVEL_WORK = 16
const GROUP_WORK = 2_048

/**
 * Hands the filters of one packet to the session, a piece in each turn: thousands at once would
 * hold up all other clients. Later packets wait, so that they take effect after it.
 */
export function inPieces<Entry extends string | { readonly filter: string }>(
  { reads }: Pick<ConnectionContext, 'reads'>,
  connection: { readonly reader: ConnectionReader; readonly isOver: boolean },
  entries: readonly Entry[],
  handle: (piece: readonly Entry[], done: (reasons: number[]) => void) => void,
  done: (reasons: number[]) => void,
): void {
  const reasons: number[] = []
  const step = (from: number) => {
    if (connection.isOver) return
    const to = endOfPiece(entries, from)
    if (to < entries.length) connection.reader.hold(Hold.pieces)
    else if (from > 0) connection.reader.release(Hold.pieces)
    handle(entries.slice(from, to), (ofPiece) => {
      reasons.push(...ofPiece)
      if (to === entries.length) done(reasons)
      else reads.add(() => step(to))
    })
  }
  step(0)
}

function endOfPiece(entries: readonly (string | { readonly filter: string })[], from: number) {
  let to = from
  for (let work = 0; to < entries.length && work < PIECE_WORK; to++) {
    const entry = entries[to]!
    const filter = typeof entry === 'string' ? entry : entry.filter
    work += (isShared(filter) ? GROUP_WORK : FILTER_WORK) + filter.length
    work += LEVEL_WORK * slashesIn(filter)
  }
  return to
}
