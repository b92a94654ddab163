// This file imports nothing, because the console's page uses these types too.
export const STATES = [
  'UNASSIGNED',
  'RUNNING',
  'RESTARTING',
  'FAILED',
  'PAUSED',
  'STOPPED',
] as const

export type State = (typeof STATES)[number]

/** The state of a connector or of a task, as in Connect's REST API. */
export interface StateData {
  readonly state: State
  readonly worker_id: string
  /** The cause of the failure, if there is one. */
  readonly trace?: string
}
