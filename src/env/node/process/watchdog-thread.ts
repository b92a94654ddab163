// The script of the thread that speaks for a blocked one. See starvation.ts.
import { readFileSync, writeSync } from 'node:fs'
import { workerData } from 'node:worker_threads'

const BLOCKED_SECONDS = 4
/** A process that takes more CPU time in a second is busy. */
const IDLE_MICROSECONDS = 300_000
const STANDARD_ERROR = 2
const BLOCKED = `OttlaWarning: a synchronous call has blocked the thread of startBroker for ${BLOCKED_SECONDS} s. If it waits for the broker, as commitSync or a client under spawnSync does, it gets no answer. Use the asynchronous call, or run the broker in another process with a global setup and connectBroker().\n`

const { beats, statusFile }: { beats: Int32Array; statusFile: string | undefined } = workerData
let lastBeats = 0
let lastUsage = process.cpuUsage()
let blockedSeconds = 0

/** A thread that is busy, as with compiling, will go on. Only Linux tells that for each thread. */
function isAsleep(): boolean {
  if (statusFile !== undefined) return readFileSync(statusFile, 'latin1').includes('State:\tS')
  const { user, system } = process.cpuUsage(lastUsage)
  lastUsage = process.cpuUsage()
  return user + system < IDLE_MICROSECONDS
}

const timer = setInterval(() => {
  const isBlocked = isAsleep() && Atomics.load(beats, 0) === lastBeats
  blockedSeconds = isBlocked ? blockedSeconds + 1 : 0
  lastBeats = Atomics.load(beats, 0)
  if (blockedSeconds < BLOCKED_SECONDS) return
  // The streams of this thread lead through the blocked one.
  writeSync(STANDARD_ERROR, BLOCKED)
  clearInterval(timer)
}, 1_000)
