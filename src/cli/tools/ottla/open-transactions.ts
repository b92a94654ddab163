import { type Position, partitionKey } from '../../../client/topic-partition.ts'
import type { ToolContext } from '../context.ts'

/** Most transactions end sooner than this, and are not worth a line. */
const PATIENCE_MS = 2_000

/**
 * Returns a function to call whenever a reader finds an open transaction at a position. It tells
 * the user once of each one that lasts.
 */
export function transactionTeller({ complain, world }: ToolContext): (at: Position) => void {
  const found = new Map<string, { readonly offset: number; tellAtMs: number }>()
  return (position) => {
    const { offset } = position
    const key = partitionKey(position)
    const nowMs = world.clock.monotonicMs()
    const known = found.get(key)
    if (known?.offset !== offset) found.set(key, { offset, tellAtMs: nowMs + PATIENCE_MS })
    else if (nowMs >= known.tellAtMs) {
      known.tellAtMs = Infinity
      complain(
        `ottla: waiting for an open transaction at offset ${offset} of ${key}; --uncommitted reads past it`,
      )
    }
  }
}
