import { ErrorCode } from '#protocol'
import { BrokerError } from '../../client/broker-error.ts'
import { JobError } from '../jobs/messages.ts'
import type { WorkerContext } from '../jobs/serve-parent.ts'
import { runAdHoc } from './adhoc/run-ad-hoc.ts'
import {
  QueryError,
  QueryFencedError,
  type QueryStatus,
  StateError,
} from './continuous/contract.ts'
import { checkReplacement, checkScript } from './continuous/runtime/check.ts'
import { runScript } from './continuous/runtime/run.ts'
import { lastCheckpoint } from './continuous/state/query-state.ts'
import type { Column } from './data.ts'
import { SqlError } from './engine/sql-error.ts'
import { RESET_CHOICES } from './query-notices.ts'
import type { Task, Tasks, TypesOf } from './tasks.ts'
import { type SchemaFinder, schemasInCluster } from './topics/schema-finder.ts'

type TaskHandler<Name extends keyof Tasks> = (
  task: Task<Name>,
  context: WorkerContext<TypesOf<Name>>,
) => Promise<Tasks[Name]['result']>

/** DuckDB gets one thread, since more would take the cores from the broker. */
const THREADS = 1
const MAX_NOTICES = 100
const MAX_TEXT_CHARACTERS = 500
/** A statement that takes longer is stuck, even if its process still answers. */
const MAX_STATEMENT_MS = 10 * 60_000

const HANDLERS: { readonly [Name in keyof Tasks]: TaskHandler<Name> } = {
  async ask({ sql, maxRows, maxBytes, ...task }, { client, mayRead, report }) {
    let columns: readonly Column[] = []
    const rows: string[] = []
    const notices: string[] = []
    let bytes = 0
    let isTruncated = false
    const options = {
      isSandboxed: true,
      threads: THREADS,
      memoryBytes: task.memoryBytes,
      spillBytes: task.diskBytes,
      schemasTopic: task.schemasTopic,
      ...(task.hasSubjectAcls && { schemas: schemasInCluster(client, task.schemasTopic, mayRead) }),
      mayRead,
      onProgress: report,
      onNotice: (text: string) => void (notices.length < MAX_NOTICES && notices.push(text)),
    }
    await runAdHoc(client, sql, options, {
      columns(given) {
        columns = given
      },
      rows(some) {
        for (const row of some) {
          const json = JSON.stringify(row)
          bytes += Buffer.byteLength(json) + 1
          isTruncated ||= rows.length === maxRows || bytes > maxBytes
          // Throwing ends the query. Aborting it with a signal would lose its notices.
          if (isTruncated) throw new RangeError('the result is full')
          rows.push(json)
        }
      },
    }).catch((error: unknown) => {
      if (!isTruncated) throw error
    })
    const rest = JSON.stringify({ columns, isTruncated, notices })
    const result = Buffer.from(`${rest.slice(0, -1)},"rows":[${rows.join()}]}`)
    if (result.length <= 2 * maxBytes) return result
    throw new JobError({
      kind: 'limit',
      message: 'the names and types of the columns are too long',
    })
  },

  async check({ sql, former }, { client }) {
    const stored = former && (await lastCheckpoint(client, former.stateName))
    const { reads, writes, groups, prints } = stored
      ? await checkReplacement(sql, stored, former.sql)
      : await checkScript(sql, { isSandboxed: true, isNew: true })
    if (!prints) return { reads, writes, groups }
    throw new SqlError('a query in the cluster cannot print rows; put INSERT INTO before SELECT')
  },

  async run({ sql, stateName, schemasTopic, ...task }, { client, signal, mayRead, report }) {
    const last = await runScript(sql, {
      client,
      name: stateName,
      isJob: true,
      isSandboxed: true,
      limits: {
        memoryBytes: task.memoryBytes,
        spillBytes: task.diskBytes,
        statementMs: MAX_STATEMENT_MS,
      },
      signal,
      schemas: task.hasSubjectAcls
        ? schemasInCluster(client, schemasTopic, mayRead)
        : permittedSchemas(schemasInCluster(client, schemasTopic), schemasTopic, mayRead),
      onStatus: (status) => report(progressOf(status)),
    })
    report(progressOf(last))
    return undefined
  },
}

/** Does a task in the process of a worker. Rejects with `JobError` for what its user can mend. */
export function work<Name extends keyof Tasks>(
  ...[task, context]: Parameters<TaskHandler<Name>>
): Promise<Tasks[Name]['result']> {
  const handle: TaskHandler<Name> = HANDLERS[task.name]
  return handle(task, context).catch((error: unknown) => {
    throw jobErrorOf(error) ?? error
  })
}

/**
 * Fails where a record needs a schema that the user may not read, since it would be lost as
 * unreadable. Bytes that only look like the id of a schema need no right.
 */
function permittedSchemas(
  schemas: SchemaFinder,
  topic: string,
  mayRead: (topic: string) => Promise<boolean>,
): SchemaFinder {
  const allowed = async <Found>(found: Found) => {
    if (found === undefined || (await mayRead(topic))) return found
    const message = `its records have schemas, and its creator may not read the topic ${topic}`
    throw new JobError({ kind: 'denied', message })
  }
  return {
    refresh: () => schemas.refresh(),
    withId: (id, ofTopic) => schemas.withId(id, ofTopic).then(allowed),
    latest: (subject) => schemas.latest(subject).then(allowed),
  }
}

function progressOf(status: QueryStatus): Tasks['run']['report'] {
  const { read, written, late, unreadable, heldBy, lag } = status
  return {
    isRestoring: status.phase === 'restoring',
    watermark: status.watermarkMs ?? null,
    heldBy: heldBy === undefined ? null : `${heldBy.topic}-${heldBy.partition}`,
    lag,
    counts: { read, written, late, unreadable },
    stateBytes: status.stateBytes,
    problem: status.problem?.slice(0, MAX_TEXT_CHARACTERS) ?? null,
    findings: status.findings,
    unreadableTopic: status.unreadableTopic ?? null,
    lastUnreadable: status.lastUnreadable?.slice(0, MAX_TEXT_CHARACTERS) ?? null,
  }
}

function jobErrorOf(error: unknown): JobError | undefined {
  if (error instanceof SqlError) {
    const { message, line, column } = error
    return new JobError({ kind: 'invalid', message, line, column })
  }
  if (error instanceof BrokerError && error.code === ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
    return new JobError({ kind: 'denied', message: error.message })
  }
  if (!(error instanceof QueryError) || error instanceof QueryFencedError) return undefined
  const choices = error instanceof StateError ? RESET_CHOICES : undefined
  return new JobError({ kind: 'invalid', message: error.message, choices })
}
