import { isObject, type Json, type JsonObject } from '../../../base/json/json.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import { ANONYMOUS, printPrincipal } from '../../../security/principal.ts'
import type { JobDescription } from '../../jobs/description.ts'
import type { Notice } from '../../notices/notice.ts'
import { withoutRecord } from '../../notices/shown-record.ts'
import type { Config } from '../plugins/definition.ts'
import { connectorNotices } from './notices.ts'
import type { State, StateData } from './states.ts'
import { storedConnector } from './stored-connector.ts'
import type { Counts, Progress } from './task.ts'

export interface ConnectorDescription {
  readonly name: string
  readonly type: 'source' | 'sink'
  readonly className: string
  /** The config has passwords, so it is undefined for a user who may not change the connector. */
  readonly config: Config | undefined
  readonly connector: StateData
  /** The connector's only task, or none while the connector is STOPPED. */
  readonly tasks: readonly (StateData & { readonly id: number })[]
  /** The state of the task, or STOPPED if there is none. */
  readonly state: State
  readonly progress: Progress
  readonly notices: readonly Notice[]
  readonly pid: number | null
  readonly restarts: number
  /** The last error is kept when the task runs again. */
  readonly lastError: JobDescription['lastError']
  readonly owner: string | null
  readonly editors: readonly string[]
}

/** A connector without an owner was created without a login. */
const NOBODY = printPrincipal(ANONYMOUS)

const TASK_STATES: Readonly<Record<JobDescription['state'], State>> = {
  unassigned: 'UNASSIGNED',
  starting: 'UNASSIGNED',
  running: 'RUNNING',
  finished: 'RUNNING',
  retrying: 'RESTARTING',
  failed: 'FAILED',
  stopping: 'RUNNING',
  stopped: 'STOPPED',
}

/**
 * Only a user who may change the connector sees its config and its errors. Only its owner sees the
 * record in an error, since others may lack the right to read that.
 */
export function describeConnector(
  job: JobDescription,
  mayChange: boolean,
  user?: EndUser,
): ConnectorDescription {
  const { name, node, pid, restarts, owner, editors } = job
  const { config, type, isPaused } = storedConnector(job.definition)
  const state = job.state === 'stopped' && isPaused ? 'PAUSED' : TASK_STATES[job.state]
  const isOwner = user !== undefined && printPrincipal(user.principal) === (owner ?? NOBODY)
  const error = mayChange ? job.lastError : null
  const lastError = error && !isOwner ? { ...error, message: withoutRecord(error.message) } : error
  const trace = state === 'FAILED' || state === 'RESTARTING' ? lastError?.message : undefined
  const worker_id = typeof node === 'number' ? `node-${node}` : (node ?? '')
  const task = { id: 0, state, worker_id, ...(trace !== undefined && { trace }) }
  const isAtWork = /^(starting|retrying|failed)$/.test(job.state)
  return {
    name,
    type,
    className: config['connector.class']?.trim() ?? '',
    config: mayChange ? config : undefined,
    connector: { state: isAtWork ? 'RUNNING' : state, worker_id },
    tasks: state === 'STOPPED' ? [] : [task],
    state,
    progress: progressOf(job),
    notices: connectorNotices(job, lastError?.message).map((notice) =>
      // A command may name the database server, which only the config shows.
      mayChange ? notice : { ...notice, remedy: [] },
    ),
    pid,
    restarts,
    lastError,
    owner,
    editors,
  }
}

export function countsIn({ counts }: JsonObject): Counts {
  const count = (name: keyof Counts) => (isObject(counts) && numberIn(counts[name])) || 0
  return {
    read: count('read'),
    written: count('written'),
    bytes: count('bytes'),
    errors: count('errors'),
    deadLetters: count('deadLetters'),
  }
}

export function warningsIn(task: Json | undefined): string[] {
  return isObject(task) && Array.isArray(task['warnings']) ? task['warnings'].map(String) : []
}

function progressOf({ state, progress }: JobDescription): Progress {
  const task = isObject(progress['task']) ? progress['task'] : {}
  const { lag, waiting } = state === 'running' ? progress : { lag: null, waiting: null }
  return {
    counts: countsIn(progress),
    lag: numberIn(lag),
    waiting: typeof waiting === 'string' ? waiting : null,
    task: TASK_STATES[state] === 'RUNNING' ? task : withoutFigures(task),
  }
}

/** Leaves out the numbers of a task's last report, which nothing measures any more. */
function withoutFigures(json: JsonObject): JsonObject {
  const rest = Object.entries(json).filter(([, value]) => typeof value !== 'number')
  return Object.fromEntries(
    rest.map(([name, value]) => [name, isObject(value) ? withoutFigures(value) : value]),
  )
}

export function numberIn(json: Json | undefined): number | null {
  return typeof json === 'number' ? json : null
}
