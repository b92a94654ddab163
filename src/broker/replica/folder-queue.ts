import type { Clock } from '../../env/env.ts'
import { TimeBudget } from '../../env/time-budget.ts'

type Job = () => Promise<void>
/**
 * Work on one folder. It calls `leave` to free its worker when all that remains is a wait for
 * something that other folders share.
 */
type Work = (leave: () => void) => Promise<void>

/** The number of jobs that run at once: enough to overlap their waits, and more would not help. */
const WORKERS = 4
/** How long work on folders runs before it yields. A Produce waits for two or three such slices. */
const SLICE_MS = 2

/**
 * Runs work on partition folders: in order within a folder, since a topic may be deleted and
 * created again at any time, and in slices overall, since a topic may have thousands of partitions.
 */
export class FolderQueue {
  readonly #budget: TimeBudget
  /**
   * The waiting jobs. They are in a set, since removing an array's first element moves the rest.
   */
  readonly #jobs = new Set<Job>()
  /** The latest work of each folder. */
  readonly #newest = new Map<string, Promise<void>>()
  #workers = 0
  #pause: Promise<void> | undefined

  constructor(clock: Clock) {
    this.#budget = new TimeBudget(clock, SLICE_MS)
  }

  /**
   * Runs `work` after the earlier work on the folder, and settles as it does. If the earlier work
   * fails, `work` is not run and the promise rejects, too.
   */
  run(folder: string, work: Work): Promise<void> {
    const before = this.#newest.get(folder)
    const done = new Promise<void>((resolve, reject) => {
      const ended = () => {
        if (this.#newest.get(folder) === done) this.#newest.delete(folder)
      }
      // Jobs start in order, so the previous one has started: no worker waits for a job that has
      // not.
      const begin = (leave: () => void) =>
        Promise.resolve(before)
          .then(() => work(leave))
          .finally(ended)
          .then(resolve, reject)
          .then(leave)
      this.#jobs.add(() => new Promise(begin))
    })
    this.#newest.set(folder, done)
    if (this.#workers < WORKERS) void this.#work()
    return done
  }

  async #work(): Promise<void> {
    this.#workers++
    for (const job of this.#jobs) {
      this.#jobs.delete(job)
      await job()
      if (!this.#budget.isOver(true)) continue
      this.#pause ??= this.#nextSlice()
      await this.#pause
    }
    this.#workers--
  }

  async #nextSlice(): Promise<void> {
    await this.#budget.pause()
    this.#pause = undefined
  }
}
