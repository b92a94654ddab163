import type { Stage } from './stage.ts'

export interface Input {
  /** The records, calls or tests of a turn. */
  readonly count: number
  /** How many of them are in flight, or in one request. */
  readonly atOnce: number
}

/** Does the work, throws unless all of it was done, and resolves to its CPU time in ms. */
export type Turn = (input: Input) => Promise<number>

export interface Row {
  /** For `--rows`. */
  readonly name: string
  /** What Ottla does, and what one of `count` is. */
  readonly what: string
  /** The peer, or the floor. */
  readonly peer: string
  /** The ratio to reach with the large input. */
  readonly aim?: number
  readonly small: Input
  readonly large: Input
  /** Each turn starts its own processes, so a warm-up with the large input would gain nothing. */
  readonly startsCold?: boolean
  /** Starts the servers. Throws `ToolchainMissing` if a tool cannot be had. */
  open(stage: Stage): Promise<{ readonly own: Turn; readonly peer: Turn }>
}

export const inputOf = (count: number, atOnce = 1): Input => ({ count, atOnce })
