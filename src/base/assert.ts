/**
 * Thrown when the broker is in an impossible state. It always means a bug, never an expected
 * answer.
 */
export class BrokenInvariant extends Error {
  override readonly name = 'BrokenInvariant'
}

/**
 * Checks an invariant, in production too: continuing in a broken state loses data, stopping costs a
 * restart.
 */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new BrokenInvariant(message)
}
