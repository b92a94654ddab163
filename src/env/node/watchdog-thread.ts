// The script of the thread that speaks for a blocked one. See starvation.ts.
import { writeSync } from 'node:fs'
import { workerData } from 'node:worker_threads'

const BLOCKED_SECONDS = 4
/** A process that takes more CPU time in a second is busy, as with compiling, and will go on. */
const IDLE_MICROSECONDS = 30_000
const STANDARD_ERROR = 2
const BLOCKED = `OttlaWarning: a synchronous call has blocked the thread of startBroker for ${BLOCKED_SECONDS} s. If it waits for the broker, as commitSync does, it gets no answer. Use the asynchronous call, or run the broker in another process with a global setup and connectBroker().\n`

const beats: Int32Array = workerData
let lastBeats = 0
let lastUsage = process.cpuUsage()
let blockedSeconds = 0

const timer = setInterval(() => {
  const { user, system } = process.cpuUsage(lastUsage)
  const isBlocked = Atomics.load(beats, 0) === lastBeats && user + system < IDLE_MICROSECONDS
  blockedSeconds = isBlocked ? blockedSeconds + 1 : 0
  lastBeats = Atomics.load(beats, 0)
  lastUsage = process.cpuUsage()
  if (blockedSeconds < BLOCKED_SECONDS) return
  // The streams of this thread lead through the blocked one.
  writeSync(STANDARD_ERROR, BLOCKED)
  clearInterval(timer)
}, 1_000)
