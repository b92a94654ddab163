import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Resources, Rights } from '../jobs/rights.ts'
import { Worker } from '../jobs/worker.ts'
import type { Finding } from '../notices/notice.ts'
import type { ServiceContext } from '../service.ts'
import type { Progress, ReadingData } from './data.ts'

/** A query whose script is being replaced. */
export interface FormerQuery {
  readonly sql: string
  readonly stateName: string
}

/** What a worker can be asked, with what it reports meanwhile and what it answers. */
export interface Tasks {
  ask: {
    given: { readonly maxRows: number; readonly maxBytes: number }
    report: ReadingData
    /** `ResultData` as JSON, so that the broker's process need not parse it. */
    result: Buffer
  }
  /** With `former`, the script must also be able to go on from the state of that query. */
  check: { given: { readonly former?: FormerQuery | undefined }; report: never; result: Resources }
  run: {
    given: { readonly stateName: string }
    report: Omit<Progress, 'warning'> & {
      readonly isRestoring: boolean
      readonly findings: readonly Finding[]
      readonly unreadableTopic: string | null
    }
    result: undefined
  }
}

export type Task<Name extends keyof Tasks> = Tasks[Name]['given'] & {
  readonly name: Name
  readonly sql: string
  readonly schemasTopic: string
  readonly hasSubjectAcls: boolean
  /** The limits of DuckDB's memory, and of what it spills to disk. */
  readonly memoryBytes: number
  readonly diskBytes: number
}

export type TypesOf<Name extends keyof Tasks> = Pick<Tasks[Name], 'report' | 'result'> & {
  readonly task: Task<Name>
}

export interface TaskOptions<Name extends keyof Tasks> {
  readonly name: Name
  readonly sql: string
  readonly given: Tasks[Name]['given']
  readonly title: string
  readonly client: KafkaClient
  readonly rights: Rights
  readonly reported?: (report: Tasks[Name]['report']) => void
}

const MEMORY_KEY = 'ottla.sql.memory.bytes'
/** The memory that a worker process takes before it has any data. */
const OWN_BYTES = 192 * 1024 * 1024
/** DuckDB's share of the other memory. It uses more than it counts, and records need room too. */
const DUCKDB_SHARE = 0.5

/** Starts a process with DuckDB, within the limits of the configuration. */
export function startTask<Name extends keyof Tasks>(
  { env, config }: Pick<ServiceContext, 'env' | 'config'>,
  { name, sql, given, ...more }: TaskOptions<Name>,
): Worker<TypesOf<Name>> {
  const maxMemoryBytes = config.get(MEMORY_KEY)
  const task: Task<Name> = {
    ...given,
    name,
    sql,
    schemasTopic: config.get('ottla.schema.registry.topic'),
    hasSubjectAcls: config.get('ottla.schema.registry.acls.enable'),
    memoryBytes: Math.floor((maxMemoryBytes - OWN_BYTES) * DUCKDB_SHARE),
    diskBytes: config.get('ottla.sql.disk.bytes'),
  }
  const limits = { maxMemoryBytes, memoryKey: MEMORY_KEY }
  return new Worker<TypesOf<Name>>({
    script: 'sql-worker.js',
    task,
    logger: env.logger,
    ...limits,
    ...more,
  })
}
