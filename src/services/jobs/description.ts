import { describeOwnership } from '../owners.ts'
import { isActive, type Job, ownershipOf, RENEWAL_MS, type Status } from './job.ts'

/** A job and its status, as users see them. */
export interface JobDescription extends Omit<Status, 'generation' | 'state' | 'time'> {
  readonly name: string
  /** The state is `unassigned` while no node has taken the job. */
  readonly state: Status['state'] | 'stopping' | 'unassigned'
  readonly owner: string | null
  readonly editors: readonly string[]
  /** The same as `owner`. */
  readonly creator: string | null
  readonly createdAt: number
  readonly reads: readonly string[]
  readonly writes: readonly string[]
  readonly definition: Job['definition']
}

const SILENT_MS = 3 * RENEWAL_MS

export function descriptionOf(job: Job, status: Status | undefined, nowMs: number): JobDescription {
  const { name, createdAt, reads, writes, definition } = job
  const state = stateOf(job, status, nowMs)
  const isAssigned = status !== undefined && (state === status.state || state === 'stopping')
  const { owner, editors } = describeOwnership(ownershipOf(job))
  return {
    name,
    state,
    node: isAssigned ? status.node : null,
    pid: isAssigned ? status.pid : null,
    restarts: status?.restarts ?? 0,
    lastError: status?.lastError ?? null,
    choices: status?.choices ?? [],
    owner,
    editors,
    creator: owner,
    createdAt,
    reads,
    writes,
    progress: status?.progress ?? {},
    definition,
  }
}

function stateOf(job: Job, status: Status | undefined, nowMs: number): JobDescription['state'] {
  const isAlive = status !== undefined && isActive(status) && nowMs - status.time < SILENT_MS
  if (job.wanted !== 'running') return isAlive ? 'stopping' : 'stopped'
  if (status?.generation === job.generation) {
    return isAlive || !isActive(status) ? status.state : 'unassigned'
  }
  return nowMs - job.changedAt < SILENT_MS ? 'starting' : 'unassigned'
}
