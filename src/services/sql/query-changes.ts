import { HttpError } from '../../http/http-error.ts'
import { isOwner } from '../jobs/access.ts'
import type { JobDescription } from '../jobs/description.ts'
import type { Job } from '../jobs/job.ts'
import type { Jobs } from '../jobs/jobs.ts'
import { sqlOf } from './query-data.ts'
import { stateNameOf } from './query-kind.ts'
import type { Caller, RequestedTasks } from './requested-tasks.ts'
import { storedScript } from './stored-script.ts'

export interface QueryParts {
  readonly tasks: RequestedTasks
  readonly queries: Jobs
}

export interface Change {
  readonly isNew: boolean
  readonly isReplaced: boolean
  readonly job: JobDescription
}

interface NewQuery {
  readonly name: string
  readonly text: string
  readonly replacesFailed?: boolean
  /** The advice for a name that is taken. */
  readonly ifTaken?: string
}

const HOW_TO_REPLACE =
  'To keep its state, use ottla query replace, or send "replace": true beside "sql"'

/** A query that fails again and again has done so within this time before its stop. */
const FAILING_MS = 60_000

/**
 * Creates a query. With `replacesFailed`, one of this name that was stopped while it failed gets the
 * script instead, as its error advises.
 */
export async function createQuery(
  parts: QueryParts,
  caller: Caller,
  { name, text, replacesFailed = false, ifTaken = HOW_TO_REPLACE }: NewQuery,
): Promise<Change> {
  const [{ user, request }, { tasks, queries }, sql] = [caller, parts, storedScript(text)]
  const check = () => tasks.check(caller, sql)
  const creation = { name, definition: { sql }, user, address: request.remoteAddress, check }
  try {
    return { isReplaced: false, ...(await queries.create(creation)) }
  } catch (error) {
    const isTaken = error instanceof HttpError && error.status === 409
    if (!isTaken || !queries.mayChange(user, name)) throw error
    let stoppedMs = Number.POSITIVE_INFINITY
    const { lastError } = await queries.change(user, name, (job) => {
      if (job.wanted !== 'running') stoppedMs = job.changedAt
      return undefined
    })
    const hasFailed = lastError !== null && lastError.time > stoppedMs - FAILING_MS
    if (replacesFailed && hasFailed) return replaceQuery(parts, caller, name, sql)
    throw new HttpError(409, `${error.message}. ${ifTaken}`)
  }
}

/**
 * Gives a query another script, if that can go on from its state. A stopped one stays stopped.
 * `requireShown` may refuse the script that would be replaced, also at the moment of the write.
 */
export async function replaceQuery(
  { tasks, queries }: QueryParts,
  caller: Caller,
  name: string,
  text: string,
  requireShown: (present: string) => void = () => {},
): Promise<Change> {
  const [{ user, request }, sql] = [caller, storedScript(text)]
  let former: Job | undefined
  const described = await queries.change(user, name, (job) => {
    former = job
    return undefined
  })
  if (former === undefined || sqlOf(former.definition) === sql)
    return { isNew: false, isReplaced: false, job: described }
  const { id } = former
  requireShown(sqlOf(former.definition))
  // The state has records of the former inputs, which the new script could write out.
  if (!isOwner(user, former))
    await queries.checkRights(user, { reads: former.reads, writes: [], groups: [] })
  const resources = await tasks.check(caller, sql, {
    sql: sqlOf(former.definition),
    stateName: stateNameOf(former),
  })
  await queries.checkRights(user, resources)
  const job = await queries.change(user, name, (present) => {
    if (present.id !== id) throw new HttpError(409, `the query ${name} was created anew meanwhile`)
    // After an unknown outcome this runs again, and may find its own script.
    if (sqlOf(present.definition) !== sql) requireShown(sqlOf(present.definition))
    const uses = { resources, address: request.remoteAddress }
    return { definition: { sql }, uses, restarts: true }
  })
  return { isNew: false, isReplaced: true, job }
}
