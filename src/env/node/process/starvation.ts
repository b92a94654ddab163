// Tells a test when its own process keeps a broker from running.
import { access, existsSync, realpathSync } from 'node:fs'
import type { Worker } from 'node:worker_threads'
import { bundledScript } from '../../../base/packages.ts'
import type { Clock } from '../../env.ts'
import { warn } from '../terminal/warning.ts'
import { startBareThread } from './thread.ts'

const BEAT_MS = 1_000
/** Where Linux tells the state of this thread. */
const OWN_STATUS = '/proc/thread-self/status'
const FULL_POOL_BEATS = 2
const FULL_POOL =
  "Node's thread pool is full, and a broker with storage: { dir } needs it for its files. Native Kafka clients wait for the broker in that pool. Set UV_THREADPOOL_SIZE=32 before Node starts, keep the data in memory, or run the broker in another process with a global setup and connectBroker()."

/** All brokers of a thread share one watchdog, which sees their beats stop. */
let watchdog: { readonly beats: Int32Array; thread?: Worker } | undefined
let watched = 0
let hasToldOfPool = false

/**
 * Warns if this thread is blocked, or if the thread pool is full although the broker needs it.
 * Returns a function that ends the watch.
 */
export function watchForStarvation(clock: Clock, needsPool: boolean): () => void {
  let unansweredBeats = 0
  const answered = () => {
    unansweredBeats = 0
  }
  const beat = () => {
    timer = clock.after(BEAT_MS, beat)
    expectBlockingCalls()
    if (watchdog !== undefined) Atomics.add(watchdog.beats, 0, 1)
    if (!needsPool || hasToldOfPool) return
    // This call takes no time, except for its wait for a thread of the pool.
    if (unansweredBeats++ === 0) access('/', answered)
    hasToldOfPool = unansweredBeats > FULL_POOL_BEATS
    if (hasToldOfPool) warn(FULL_POOL)
  }
  let timer = clock.after(BEAT_MS, beat)
  if (watched++ === 0) process.on('worker', expectBlockingCalls)
  return () => {
    timer.cancel()
    if (--watched > 0) return
    process.off('worker', expectBlockingCalls)
    void watchdog?.thread?.terminate()
    watchdog = undefined
  }
}

/**
 * Starts the watchdog, if a broker is watched. A thread would slow down the start of each broker,
 * so this happens at the first beat, or before it if a client may work in another thread.
 */
export function expectBlockingCalls(): void {
  if (watched === 0 || watchdog !== undefined) return
  const beats = new Int32Array(new SharedArrayBuffer(4))
  watchdog = { beats }
  try {
    // A breakpoint looks like a blocking call.
    if (process.features.inspector && process.getBuiltinModule('node:inspector').url()) return
    const statusFile = existsSync(OWN_STATUS) ? realpathSync(OWN_STATUS) : undefined
    watchdog.thread = startBareThread(bundledScript('watchdog-thread.js'), { beats, statusFile })
  } catch {
    // Where threads are not permitted, the broker runs without the warning.
  }
}
