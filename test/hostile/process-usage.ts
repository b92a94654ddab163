import { existsSync, readFileSync } from 'node:fs'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { bigBuffers } from '../../src/base/big-buffers.ts'

// Test files share a process, so the cost of a garbage collection depends on which of them have run
// before. It must not count as work of the broker.

const THREAD_STAT = '/proc/thread-self/stat'
const HAS_THREAD_STAT = existsSync(THREAD_STAT)
/** The unit of the times in `THREAD_STAT`. */
const TICK_MS = 10

setFlagsFromString('--expose-gc')
const gc: () => void = runInNewContext('gc')

let collectingMs = 0

/**
 * Returns the processor time that the event loop has used, without `collectGarbage`. Only Linux
 * tells it apart from that of other threads, such as the collector's, which block nobody.
 */
export function cpuMs(): number {
  return (HAS_THREAD_STAT ? threadCpuMs() : processCpuMs()) - collectingMs
}

/**
 * Frees all that nothing uses. That includes the free blocks of the pool, which has its own limits,
 * and whose size depends on earlier tests and on how requests overlap.
 */
export async function collectGarbage(): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve))
  bigBuffers.clear()
  collect()
  // Memory outside the heap counts as freed only at the next collection.
  collect()
}

export function heldBytes(): number {
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}

function collect(): void {
  const startMs = cpuMs()
  gc()
  const usedMs = cpuMs() - startMs
  collectingMs += usedMs
}

function threadCpuMs(): number {
  const stat = readFileSync(THREAD_STAT, 'latin1')
  // `utime` and `stime` of proc(5), counted from the name, which may contain spaces.
  const [user, system] = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(11)
  return (Number(user) + Number(system)) * TICK_MS
}

function processCpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}
