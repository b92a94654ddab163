import type { KafkaClient } from '../../client/kafka-client.ts'
import { MIB } from '../../config/keys/row.ts'
import type { Logger, Timer } from '../../env/env.ts'
import {
  type Ending,
  type JobProcess,
  type JobProcessOptions,
  startJobProcess,
} from '../../env/node/process/job-process.ts'
import { processorWaitMsOf } from '../../env/node/process/processor-wait.ts'
import { BackgroundTasks } from '../state/background-tasks.ts'
import {
  type Failure,
  HEARTBEAT_MS,
  JobError,
  type JobTypes,
  type ToParent,
  type ToWorker,
} from './messages.ts'
import { Relay } from './relay.ts'
import type { Rights } from './rights.ts'

export interface WorkerOptions<Types extends JobTypes>
  extends Pick<JobProcessOptions, 'variables' | 'isLean'> {
  /** A script of this package that calls `serveParent`. */
  readonly script: string
  /** The worker's name in the list of processes and in the log. */
  readonly title: string
  readonly task: Types['task']
  readonly client: KafkaClient
  readonly rights: Rights
  readonly logger: Logger
  readonly maxMemoryBytes: number
  /** The config key that sets `maxMemoryBytes`, for the error message. */
  readonly memoryKey: string
  readonly reported?: (report: Types['report']) => void
  /** Takes the secrets of the task out of what a crash has printed. */
  readonly redact?: (text: string) => string
}

/** Heartbeats are counted instead of timed, so that a pause of this process kills no worker. */
const MAX_MISSED_HEARTBEATS = 15
/** The time that a worker gets for its last commit. */
const STOP_MS = 3_000

/** A process that does one task for a user. */
export class Worker<Types extends JobTypes> {
  /** Settles when the process is gone. Rejects with `JobError`. */
  readonly result: Promise<Types['result']>
  readonly #options: WorkerOptions<Types>
  readonly #child: JobProcess
  readonly #relay: Relay
  readonly #background: BackgroundTasks
  #outcome: { readonly result: Types['result'] } | { readonly failure: Failure } | undefined
  #missedHeartbeats = 0
  #watch: Timer | undefined
  #deadline: Timer | undefined

  constructor(options: WorkerOptions<Types>) {
    const { script, title, task, client, rights, maxMemoryBytes, variables, isLean } = options
    this.#options = options
    this.#background = new BackgroundTasks(client.world.clock, options.logger)
    this.#relay = new Relay(client, rights.user, (message) => {
      if (!rights.areFew || this.#isAllowed()) this.#tell(message)
    })
    // The cast is safe, since the script is part of this package.
    const heard = (message: unknown) => this.#heard(message as ToParent<Types>)
    this.#child = startJobProcess(script, { title, maxMemoryBytes, heard, variables, isLean })
    this.#tell({ type: 'start', task, timeoutMs: client.settings.timeoutMs })
    this.#watchLater()
    this.result = this.#child.ended.then((ending) => {
      this.#outcome ??= { failure: this.#failureOf(ending) }
      this.#release()
      if ('failure' in this.#outcome) throw new JobError(this.#outcome.failure)
      return this.#outcome.result
    })
  }

  get pid(): number | undefined {
    return this.#child.pid
  }

  processorWaitMs(): number {
    return processorWaitMsOf(this.pid)
  }

  notify(notice: Types['notice']): void {
    this.#tell({ type: 'notice', notice })
  }

  /** Asks the worker to end its task, and kills it if that takes too long. */
  stop(): void {
    if (this.#outcome !== undefined || this.#deadline !== undefined) return
    this.#tell({ type: 'stop' })
    this.#deadline = this.#options.client.world.clock.after(STOP_MS, () =>
      this.kill({ kind: 'unavailable', message: 'the worker was stopped' }),
    )
  }

  /** Ends the process. `result` rejects with the failure, unless the task has already ended. */
  kill(failure: Failure): void {
    this.#outcome ??= { failure }
    this.#release()
  }

  #release(): void {
    this.#watch?.cancel()
    this.#deadline?.cancel()
    this.#relay.close()
    this.#child.kill()
  }

  #tell(message: ToWorker<Types>): void {
    this.#child.tell(message)
  }

  #heard(message: ToParent<Types>): void {
    if (this.#outcome !== undefined) return
    this.#missedHeartbeats = 0
    const isDue = this.#options.rights.areFew || message.type === 'alive' || message.type === 'done'
    if (isDue && !this.#isAllowed()) return
    switch (message.type) {
      case 'alive':
        break
      case 'may': {
        const { question, use, topic } = message
        this.#tell({ type: 'answer', question, refusal: this.#options.rights.ask(use, topic) })
        break
      }
      case 'report':
        this.#options.reported?.(message.report)
        break
      case 'done':
        this.#outcome = { result: message.result }
        this.#release()
        break
      case 'failed':
        this.kill(message.failure)
        break
      default:
        this.#relay.heard(message)
    }
  }

  /** Checks the rights for each request and response, and kills the worker if one is revoked. */
  #isAllowed(): boolean {
    try {
      this.#options.rights.check()
      return true
    } catch (error) {
      if (!(error instanceof JobError)) throw error
      this.kill(error.failure)
      return false
    }
  }

  #watchLater(): void {
    this.#watch = this.#options.client.world.clock.after(HEARTBEAT_MS, () => {
      void this.#background.begin('look for fenced brokers', () => this.#relay.dropFenced())
      if (++this.#missedHeartbeats < MAX_MISSED_HEARTBEATS) return this.#watchLater()
      const seconds = (MAX_MISSED_HEARTBEATS * HEARTBEAT_MS) / 1_000
      this.kill({ kind: 'unavailable', message: `the worker did not answer for ${seconds} s` })
    })
  }

  #failureOf({ isOutOfMemory, how, stderr }: Ending): Failure {
    const { maxMemoryBytes, memoryKey, logger, title, redact = String } = this.#options
    if (isOutOfMemory) {
      const limit = `${Math.round(maxMemoryBytes / MIB)} MiB`
      return { kind: 'limit', message: `it needs more than ${limit} of memory (${memoryKey})` }
    }
    // The output goes only to the log and not to users, since it has paths of this machine.
    if (stderr !== '')
      logger.warn({ worker: title, stderr: redact(stderr) }, 'a worker has crashed')
    return { kind: 'unavailable', message: `the worker's process ended with ${how}` }
  }
}
