// Puts a connector's status into words, for the commands and the console's page.
import type { State } from '../runtime/states.ts'
import type { ProgressData, StatusData } from './data.ts'

const counted = (number: number) => number.toLocaleString('en-US')

/** Combines the states of a connector and its tasks, since it stays RUNNING if they fail. */
export function stateOf({ connector, tasks }: StatusData): State {
  const states = [connector, ...tasks].map(({ state }) => state)
  if (states.includes('FAILED')) return 'FAILED'
  return (
    states.find((state) => state !== 'RUNNING') ?? (tasks.length > 0 ? 'RUNNING' : 'UNASSIGNED')
  )
}

export function causeOf({ connector, tasks }: StatusData): string | undefined {
  return [connector, ...tasks].find(({ state }) => state === 'FAILED')?.trace
}

/** Describes what a source does before it streams changes, such as taking a snapshot. */
export function phaseText({ phase, snapshot }: ProgressData): string | undefined {
  if (snapshot === null) return phase ?? undefined
  const { table, rows, estimatedRows } = snapshot
  // The estimate comes from the database's statistics, and may be too low.
  const isKnown = estimatedRows !== null && estimatedRows > rows
  const share = isKnown
    ? ` of about ${counted(estimatedRows)} rows (${Math.floor((100 * rows) / estimatedRows)} %)`
    : ' rows'
  return `snapshot: ${counted(rows)}${share}${table === null ? '' : `, at ${table}`}`
}
