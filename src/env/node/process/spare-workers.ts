import type { StartWorker, Timer, Worker, WorkerOptions } from '../../env.ts'
import { NodeClock } from '../clock.ts'

/** The next test of a suite starts within this time, or is too slow to notice a new process. */
const SPARE_MS = 5_000

interface Owned {
  readonly worker: Worker
  owner: WorkerOptions | undefined
}

/**
 * Returns a `start` that keeps one released worker for the next caller. A suite with a broker for
 * each test then starts one process, and not one for each test.
 */
export function withSpareWorker(start: StartWorker): StartWorker {
  let spare: { readonly kind: string; readonly owned: Owned; readonly timer: Timer } | undefined
  const takeSpare = () => {
    const taken = spare
    spare = undefined
    taken?.timer.cancel()
    return taken?.owned
  }
  const startOwned = (script: string, options: WorkerOptions): Owned => {
    const worker = start(script, {
      ...options,
      heard: (message) => owned.owner?.heard(message),
      failed: (...why) => (spare?.owned === owned ? takeSpare() : owned.owner?.failed(...why)),
    })
    const owned: Owned = { worker, owner: options }
    return owned
  }
  return (script, options) => {
    const kind = `${script} ${options.heapMegabytes}`
    const reused = spare?.kind === kind ? takeSpare() : undefined
    const owned = reused ?? startOwned(script, options)
    owned.owner = options
    owned.worker.keepProcessAlive(true)
    const release = () => {
      takeSpare()?.worker.end()
      owned.owner = undefined
      owned.worker.keepProcessAlive(false)
      const timer = new NodeClock().after(SPARE_MS, () => takeSpare()?.worker.end())
      spare = { kind, owned, timer }
    }
    return { ...owned.worker, isReused: reused !== undefined, release }
  }
}
