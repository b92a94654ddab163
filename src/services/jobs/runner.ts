import { errorText } from '../../base/error-text.ts'
import type { JsonObject } from '../../base/json/json.ts'
import { WORKER_FAILED } from '../../base/known-phrases.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Logger, Timer } from '../../env/env.ts'
import { withoutRecord } from '../notices/shown-record.ts'
import type { OwnerRights } from '../owners.ts'
import type { Job, Status } from './job.ts'
import { type Failure, JobError } from './messages.ts'
import { Rights } from './rights.ts'
import type { JobNames } from './store.ts'
import type { Worker } from './worker.ts'

/** What differs between the kinds of jobs. */
export interface JobKind extends JobNames {
  /** Returns why this node can run no job of the kind, such as a missing package. */
  whyUnable(): string | undefined
  /** False if this node lacks something that the job needs. It is asked twice a second. */
  canRun?(job: Job): boolean
  /** The message for a job that does not exist, if clients expect certain words. */
  missing?(name: string): string
  /**
   * After these failures, a job waits for a restart, another node, or the right that it lacks. All
   * others are retried.
   */
  readonly permanentFailures?: readonly Failure['kind'][]
  /** True if the first standalone worker starts jobs before it has joined the group. */
  readonly beginsAlone?: boolean
  /** Starts a worker, which must first fence the previous one, whose progress is `last`. */
  start(job: Job, rights: Rights, reported: ProgressListener, last: JsonObject): RunningWorker
  /** Removes what the workers have stored for themselves. May be called more than once. */
  cleanUp(job: Job): Promise<void>
}

/** A worker is `starting` while it rebuilds what an earlier one had. */
export type ProgressListener = (progress: JsonObject, state: 'starting' | 'running') => void

export type RunningWorker = Pick<Worker<never>, 'pid' | 'stop' | 'kill'> & {
  readonly result: Promise<unknown>
  /** Called when the job has changed in a way that needs no restart. */
  changed?(job: Job): void
}

export interface RunnerOptions {
  readonly kind: JobKind
  readonly client: KafkaClient
  readonly logger: Logger
  readonly node: number | string
  readonly rightsOf: (job: Pick<Job, 'creator' | 'editors'>) => OwnerRights
  /** Called when the state has changed. */
  readonly changed: () => void
}

const FIRST_PAUSE_MS = 250
/** The pauses are longer after failures that do not go away by themselves. */
const MAX_PAUSES_MS = { unavailable: 5_000, denied: 5_000, invalid: 30_000, limit: 30_000 }
/** After a run of this length, the next pause is the shortest again. */
const HEALTHY_MS = 60_000
const MAX_ERROR_CHARACTERS = 2_000
const NEW_STATUS = { restarts: 0, lastError: null, progress: {}, time: 0 }

/** Keeps the worker of one job in the state that is wanted, and starts it again after failures. */
export class Runner {
  readonly #options: RunnerOptions
  #job: Job
  #status: Status
  #worker: RunningWorker | undefined
  #attempt: Promise<void> | undefined
  #pause: Timer | undefined
  #pauseMs = 0
  /** The rights of the last attempt, if it has failed because one of them was missing. */
  #lacking: Rights | undefined
  #isReleased = false

  constructor(options: RunnerOptions, job: Job, stored: Status | undefined) {
    this.#options = options
    this.#job = job
    const isFinished = stored?.state === 'finished' && stored.generation === job.generation
    const idle = { generation: -1, state: 'stopped', node: null, pid: null } as const
    this.#status = isFinished ? stored : { ...(stored ?? NEW_STATUS), ...idle }
  }

  get job(): Job {
    return this.#job
  }

  /** The job's status. Its field `time` is not kept up to date. */
  get status(): Status {
    return this.#status
  }

  get isIdle(): boolean {
    return this.#attempt === undefined
  }

  get isReleased(): boolean {
    return this.#isReleased
  }

  follow(job: Job): void {
    const { wanted, generation } = job
    const isChanged = generation !== this.#status.generation
    if (job !== this.#job && !isChanged) this.#worker?.changed?.(job)
    this.#job = job
    if (isChanged || this.#isReleased) {
      this.#pause?.cancel()
      this.#pause = undefined
      this.#pauseMs = 0
      this.#worker?.stop()
    }
    if (this.#attempt !== undefined || this.#isReleased) return
    if (isChanged || this.#lacking?.isRestored()) {
      this.#lacking = undefined
      const node = wanted === 'running' ? this.#options.node : null
      this.#set({ generation, node, state: node === null ? 'stopped' : 'starting' })
    }
    const { state } = this.#status
    if (wanted !== 'running' || state === 'finished' || state === 'failed' || this.#pause) return
    this.#attempt = this.#run(job).finally(() => {
      this.#attempt = undefined
      this.follow(this.#job)
      this.#options.changed()
    })
  }

  /** Leaves the job to another node. Resolves when the worker is gone. */
  async release(how: 'in order' | 'at once'): Promise<void> {
    this.#isReleased = true
    if (how === 'at once') this.#worker?.kill({ kind: 'unavailable', message: 'it was stopped' })
    this.follow(this.#job)
    await this.#attempt
  }

  async #run(job: Job): Promise<void> {
    const { kind, client, rightsOf } = this.#options
    const startMs = client.world.clock.monotonicMs()
    const isWanted = () => !this.#isReleased && this.#job.generation === job.generation
    const rights = new Rights(rightsOf(job), job)
    try {
      rights.check()
      await rights.checkMissing(client)
      if (!isWanted()) return
      const reported: ProgressListener = (progress, state) => {
        const isChanged = this.#status.state !== state
        this.#set({ state, progress })
        if (isChanged) this.#options.changed()
      }
      this.#worker = kind.start(this.#job, rights, reported, this.#status.progress)
      this.#set({ pid: this.#worker.pid ?? null })
      await this.#worker.result
      if (isWanted()) this.#set({ state: 'finished', node: null })
    } catch (error) {
      if (isWanted()) this.#failed(error, rights, client.world.clock.monotonicMs() - startMs)
    } finally {
      this.#worker = undefined
      this.#set({ pid: null })
    }
  }

  #failed(error: unknown, rights: Rights, ranMs: number): void {
    const { kind, client, logger } = this.#options
    const { clock } = client.world
    const message = errorText(error).slice(0, MAX_ERROR_CHARACTERS)
    const isNew = ranMs > HEALTHY_MS || message !== this.#status.lastError?.message
    const fields = { [kind.noun]: this.#job.name, reason: withoutRecord(message) }
    const cause = error instanceof JobError ? error.failure.kind : 'unavailable'
    const lastError = { message, time: clock.now() }
    this.#set({ choices: (error instanceof JobError && error.failure.choices) || [] })
    if (kind.permanentFailures?.includes(cause)) {
      if (cause === 'denied') this.#lacking = rights
      const awaited = cause === 'denied' ? 'the right' : 'a restart'
      logger.warn({ awaited, ...fields }, `${WORKER_FAILED}, and waits`)
      this.#set({ state: 'failed', lastError })
      return
    }
    logger[isNew ? 'warn' : 'debug'](fields, `${WORKER_FAILED}, and is started again`)
    const restarts = this.#status.restarts + 1
    this.#set({ state: 'retrying', restarts, lastError })
    const maxMs = MAX_PAUSES_MS[cause]
    const doubledMs = ranMs > HEALTHY_MS ? 0 : 2 * this.#pauseMs
    this.#pauseMs = Math.min(maxMs, Math.max(FIRST_PAUSE_MS, doubledMs))
    this.#pause = clock.after(this.#pauseMs, () => {
      this.#pause = undefined
      this.follow(this.#job)
    })
  }

  #set(changes: Partial<Status>): void {
    this.#status = { ...this.#status, ...changes }
  }
}
