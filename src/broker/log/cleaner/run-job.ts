import { DiskError, type Scheduler, type StartThread, type Thread } from '../../../env/env.ts'
import type { LogEnv } from '../log-context.ts'
import { Throttler } from '../throttler.ts'
import { DamagedBatch } from './batch-windows.ts'
import {
  type Cleaned,
  CleaningEnded,
  type CleaningJob,
  JobRun,
  type PutInPlace,
} from './cleaning-job.ts'
import type { FromThread, ToThread } from './messages.ts'

/** Runs the part of a compaction that reads and rewrites the segments. */
export type RunJob = (job: CleaningJob, putInPlace: PutInPlace) => Promise<Cleaned>

/** Thrown when the thread ended unexpectedly or failed because of a bug. */
export class ThreadFailed extends Error {
  override readonly name = 'ThreadFailed'
}

/**
 * Thrown when no thread could be started, for lack of a file descriptor for instance. The log
 * itself is fine.
 */
export class NoThread extends Error {
  override readonly name = 'NoThread'
}

/** Runs jobs on the event loop, where there is no other thread. */
export function runBesides(env: LogEnv, mayGoOn: () => boolean): RunJob {
  return (job, putInPlace) => {
    const throttler = new Throttler(env.clock, () => job.bytesPerSecond)
    const pause = async (bytes: number) => {
      await throttler.pause(bytes)
      if (!mayGoOn()) throw new CleaningEnded()
      return env.clock.scheduler.deviceBytes
    }
    return new JobRun(job, { disk: env.disk, random: env.random, putInPlace, pause }).run()
  }
}

/**
 * A thread that compacts, one job at a time. It starts with the first job, and ends when no log
 * needs compaction.
 */
export class CleanerThread {
  readonly #start: StartThread
  readonly #scheduler: Scheduler
  #thread: Thread | undefined
  #heard: (message: FromThread) => void = () => undefined
  #failed: (error: Error) => void = () => undefined

  constructor(start: StartThread, scheduler: Scheduler) {
    this.#scheduler = scheduler
    this.#start = start
  }

  readonly run: RunJob = (job, putInPlace) => {
    const thread = this.#thread ?? this.#begin()
    return new Promise((resolve, reject) => {
      this.#failed = reject
      this.#heard = (message) => {
        switch (message.kind) {
          case 'step':
            return void this.#giveTurn(thread, message.sizeBytes)
          case 'file':
            putInPlace(message.file).then(
              (isTaken) => thread.tell({ kind: 'reply', isTaken } satisfies ToThread),
              (error: unknown) => {
                // It is unknown how far the swap of segments got, so the job cannot continue.
                this.end()
                reject(error)
              },
            )
            return
          case 'done':
            return resolve(message.cleaned)
          case 'failed':
            return reject(errorOf(message))
        }
      }
      thread.tell({ kind: 'job', job } satisfies ToThread)
    })
  }

  async #giveTurn(thread: Thread, sizeBytes: number): Promise<void> {
    await this.#scheduler.turn(sizeBytes)
    const { deviceBytes } = this.#scheduler
    if (thread === this.#thread) thread.tell({ kind: 'turn', deviceBytes } satisfies ToThread)
  }

  #begin(): Thread {
    try {
      this.#thread = this.#start(
        // The cast is safe, since all messages come from `thread.ts`.
        (message) => this.#heard(message as FromThread),
        (error) => {
          this.#thread = undefined
          this.#failed(failureOf(error))
        },
      )
      return this.#thread
    } catch (error) {
      throw error instanceof Error ? failureOf(error) : error
    }
  }

  /** Ends the thread and its job, whose unfinished files are removed by the next start. */
  end(): void {
    this.#thread?.end()
    this.#thread = undefined
    this.#failed(new CleaningEnded())
  }
}

/**
 * Error codes of Node for a thread that could not be started, whether thrown at once or reported
 * later. Its script is missing for a moment while an upgrade replaces the files of a running
 * broker.
 */
const NO_THREAD = ['ERR_WORKER_INIT_FAILED', 'EMFILE', 'ENFILE', 'MODULE_NOT_FOUND']

function failureOf(error: Error): Error {
  const hasNotStarted = 'code' in error && NO_THREAD.some((code) => code === error.code)
  const Failure = hasNotStarted ? NoThread : ThreadFailed
  return new Failure(error.message, { cause: error })
}

function errorOf({ name, message, code, path }: Extract<FromThread, { kind: 'failed' }>): Error {
  if (name === 'CleaningEnded') return new CleaningEnded()
  if (name === 'DiskError') return new DiskError(code, path, 'cleaning')
  return name === 'Error' ? new ThreadFailed(message) : new DamagedBatch(message)
}
