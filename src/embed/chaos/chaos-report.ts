// This file is published as types, and so imports nothing.

/** What chaos has done so far. */
export interface ChaosReport {
  /** The seed that repeats these decisions. */
  readonly seed: number
}
