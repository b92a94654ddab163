import { errorText } from '../../base/error-text.ts'
import type { Clock, StartWorker, Timer, Worker } from '../../env/env.ts'
import { afterWorkOf } from '../../env/work-limit.ts'
import { InvalidSchema } from './formats/format.ts'
import { RegistryError, RegistryErrorCode } from './registry-error.ts'
import type { FromWorker, JobInput, JobKind, JobResult } from './schema-jobs.ts'

export interface WorkerLimits {
  /** The time for one job, from when a worker takes it, without its waits for a processor. */
  readonly timeMs: number
  readonly heapMegabytes: number
  /** Jobs that wait for a worker, of one client and of all. */
  readonly waitingPerClient: number
  readonly waiting: number
}

export const WORKER_LIMITS: WorkerLimits = {
  timeMs: 5_000,
  heapMegabytes: 256,
  // The HTTP port allows this many connections, so only a client that reconnects reaches the limit.
  waitingPerClient: 192,
  waiting: 256,
}
/** With two workers, one client never delays another. A third is kept for `convert` jobs. */
const MAX_WORKERS = 2
/** After this time without a job, a worker gives its memory back. */
const IDLE_MS = 60_000
/**
 * These kinds of job keep their place in the queue, while others are sorted by size. They arrive in
 * an endless stream, so a job that they could overtake might wait forever.
 */
const IN_ORDER: ReadonlySet<JobKind> = new Set(['encode', 'decode', 'mismatches'])

const SMALLEST_SCHEMAS = [
  ['AVRO', '"int"'],
  ['JSON', '{"type":"object"}'],
  ['PROTOBUF', 'syntax = "proto3"; message M { int32 n = 1; }'],
] as const

/** A job needed more time or memory than it may have. */
export class LimitExceeded extends Error {
  override readonly name = 'LimitExceeded'
}

interface Task {
  readonly job: { readonly kind: JobKind }
  /** The key of the queue that the task is in: the client's name and the class of job. */
  readonly client: string
  /** The size by which the queue is sorted, or undefined for a job that keeps its place. */
  readonly size: number | undefined
  readonly resolve: (result: JobResult<JobKind>) => void
  readonly reject: (error: Error) => void
}

interface Slot {
  readonly child: Worker
  isReady: boolean
  /** Whether earlier jobs may have left something in its memory. */
  isUsed: boolean
  task: Task | undefined
  timer: Timer | undefined
}

/**
 * Runs jobs in other processes, since a schema can make them cost any amount. Workers start when
 * they are needed, and one that exceeds a limit is ended. Each client has one job running at most,
 * and clients take turns. All users behind a proxy count as one client, so a client's smallest job
 * runs first.
 */
export class SchemaWorkers {
  readonly #clock: Clock
  readonly #start: StartWorker
  readonly #limits: WorkerLimits
  readonly #workers = new Set<Slot>()
  /** Each client's waiting tasks. The order of the map is the order in which clients take turns. */
  readonly #queues = new Map<string, Task[]>()
  #waiting = 0
  #isClosed = false
  #keepsOne = false

  constructor(clock: Clock, start: StartWorker, limits: Partial<WorkerLimits> = {}) {
    this.#clock = clock
    this.#limits = { ...WORKER_LIMITS, ...limits }
    this.#start = start
  }

  /**
   * Rejects with `InvalidSchema`, with `LimitExceeded`, or with `RegistryError` if too many jobs
   * wait. Conversions are part of reads, and do not wait for jobs of other kinds.
   */
  run<Kind extends JobKind>(
    kind: Kind,
    given: JobInput<Kind>,
    clientName: string,
  ): Promise<JobResult<Kind>> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) throw closed()
      const client = `${kind === 'convert' ? 'reading' : 'checking'} ${clientName}`
      const { waiting, waitingPerClient } = this.#limits
      if ((this.#queues.get(client)?.length ?? 0) >= waitingPerClient) {
        throw tooMany(`${waitingPerClient} schemas of this client`)
      }
      if (this.#waiting >= waiting) throw tooMany(`${waiting} schemas`)
      const queue = this.#queues.getOrInsertComputed(client, () => [])
      const size = IN_ORDER.has(kind) ? undefined : sizeOf(given)
      const staysAhead = (each: Task) => size === undefined || (each.size ?? 0) <= size
      queue.splice(queue.findLastIndex(staysAhead) + 1, 0, {
        job: { ...given, kind },
        client,
        size,
        // The worker answers each kind of job with its kind of result.
        resolve: (result) => resolve(result as JobResult<Kind>),
        reject,
      })
      this.#waiting++
      this.#dispatch()
    })
  }

  /** Resolves when a worker has loaded its parsers. From then on, one stays while it is idle. */
  async warmUp(): Promise<void> {
    this.#keepsOne = true
    for (const [schemaType, schema] of SMALLEST_SCHEMAS) {
      const source = { key: `warm-up ${schemaType}`, schemaType, schema, references: [] }
      await this.run('describe', { source, isNormalizing: false }, '')
    }
  }

  close(): void {
    this.#isClosed = true
    const tasks = [...this.#running, ...[...this.#queues.values()].flat()]
    this.#queues.clear()
    for (const worker of this.#workers) this.#end(worker, worker.task === undefined)
    for (const task of tasks) task.reject(closed())
  }

  get #running(): readonly Task[] {
    return [...this.#workers].flatMap(({ task }) => task ?? [])
  }

  #dispatch(): void {
    for (const [client, queue] of this.#queues) {
      const [task] = queue
      if (task === undefined || !this.#mayRun(task)) continue
      queue.shift()
      this.#waiting--
      if (queue.length === 0) this.#queues.delete(client)
      this.#assign(
        task,
        [...this.#workers].find((each) => each.task === undefined),
      )
    }
  }

  #mayRun({ client, job }: Task): boolean {
    const running = this.#running
    if (running.length > MAX_WORKERS || running.some((each) => each.client === client)) return false
    const checks = running.filter((each) => each.job.kind !== 'convert')
    return job.kind === 'convert' || checks.length < MAX_WORKERS
  }

  #assign(task: Task, idle?: Slot): void {
    try {
      const worker = idle ?? this.#newWorker()
      worker.task = task
      worker.child.keepProcessAlive(true)
      if (worker.isReady) this.#send(worker, task)
    } catch (cause) {
      task.reject(
        new Error(`a worker for schemas cannot be started: ${errorText(cause)}`, { cause }),
      )
    }
  }

  #newWorker(): Slot {
    const child = this.#start('schema-worker.js', {
      heapMegabytes: this.#limits.heapMegabytes,
      // All messages come from `worker.ts`.
      heard: (message) => this.#heard(worker, message as FromWorker),
      failed: (error, isOutOfMemory) => this.#failed(worker, error, isOutOfMemory),
    })
    const worker: Slot = {
      child,
      isReady: child.isReused === true,
      isUsed: child.isReused === true,
      task: undefined,
      timer: undefined,
    }
    this.#workers.add(worker)
    return worker
  }

  #send(worker: Slot, task: Task): void {
    const { timeMs } = this.#limits
    worker.timer?.cancel()
    worker.timer = afterWorkOf(this.#clock, worker.child, timeMs, () =>
      this.#abandon(worker, new LimitExceeded(`the limit of ${timeMs} ms`)),
    )
    worker.child.tell(task.job)
  }

  #heard(worker: Slot, message: FromWorker): void {
    const { task } = worker
    if (task === undefined) return
    if (message.kind === 'ready') {
      worker.isReady = true
      this.#send(worker, task)
    } else if (message.kind === 'failed') {
      this.#abandon(worker, new Error(message.message))
    } else {
      worker.task = undefined
      worker.isUsed = true
      worker.child.keepProcessAlive(false)
      worker.timer?.cancel()
      worker.timer = this.#clock.after(IDLE_MS, () => {
        if (!this.#keepsOne || this.#workers.size > 1) this.#end(worker)
      })
      if (message.kind === 'done') task.resolve(message.result)
      else task.reject(new InvalidSchema(message.message))
      this.#next(task)
    }
  }

  #failed(worker: Slot, error: Error, isOutOfMemory: boolean): void {
    const { task, isUsed } = worker
    if (!isOutOfMemory) this.#abandon(worker, error)
    else if (task !== undefined && isUsed) {
      // The job is retried in a new worker, since earlier jobs may have used up the memory.
      this.#end(worker)
      this.#assign(task)
    } else {
      const limit = `the limit of ${this.#limits.heapMegabytes} MB of memory`
      this.#abandon(worker, new LimitExceeded(limit))
    }
  }

  #abandon(worker: Slot, error: Error): void {
    const { task } = worker
    this.#end(worker)
    if (task === undefined) return
    task.reject(error)
    this.#next(task)
  }

  /** The client whose job has ended goes behind all others. */
  #next({ client }: Task): void {
    const queue = this.#queues.get(client)
    this.#queues.delete(client)
    if (queue !== undefined) this.#queues.set(client, queue)
    this.#dispatch()
  }

  #end(worker: Slot, maySpare = false): void {
    this.#workers.delete(worker)
    worker.task = undefined
    worker.timer?.cancel()
    if (maySpare && worker.child.release) worker.child.release()
    else worker.child.end()
  }
}

function sizeOf(given: JobInput<JobKind>): number {
  if ('schemas' in given) return given.data.length
  const sources = 'earlier' in given ? [given.source, given.earlier] : [given.source]
  return sources
    .flatMap((source) => [source, ...source.references])
    .reduce((sum, { schema }) => sum + schema.length, 0)
}

/** Converts the error of a job to a `RegistryError`, if a schema or a limit is to blame. */
export function refusal(error: unknown, work: string): unknown {
  if (error instanceof LimitExceeded) {
    const reason = `${work} takes more than ${error.message}`
    return new RegistryError(RegistryErrorCode.SCHEMA_TOO_LARGE, reason)
  }
  if (!(error instanceof InvalidSchema)) return error
  return new RegistryError(RegistryErrorCode.INVALID_SCHEMA, `${work} failed: ${error.message}`)
}

export function tooMany(what: string): RegistryError {
  const reason = `${what} are waiting to be parsed, which is the limit; try again later`
  return new RegistryError(RegistryErrorCode.TOO_MANY_REQUESTS, reason)
}

function closed(): RegistryError {
  return new RegistryError(RegistryErrorCode.UNAVAILABLE, 'The service is stopping')
}
