import { residentBytes } from '../memory/resident-memory.ts'
import { type Ending, endingOf, killChild } from './process-ending.ts'
import { scriptWords } from './script-words.ts'
import { variablesOfChild } from './variables.ts'

export type { Ending }

// Node's modules are loaded on first use: most brokers never start a job.

export interface JobProcessOptions {
  /** The name shown in the list of processes, which everybody can read. */
  readonly title: string
  /** The memory limit of the whole process, including what native code takes. */
  readonly maxMemoryBytes: number
  readonly heard: (message: unknown) => void
  /** The job's environment variables, besides those that it inherits to load programs. */
  readonly variables?: Readonly<Record<string, string | undefined>> | undefined
  /**
   * True for a script without native code that works in small batches. Its process needs less
   * memory, and checks its limit and its parent only between the turns of its event loop.
   */
  readonly isLean?: boolean | undefined
}

export interface JobProcess {
  readonly pid: number | undefined
  /** Resolves when the process and its temporary files are gone. */
  readonly ended: Promise<Ending>
  tell(message: object): void
  kill(): void
}

interface Arguments {
  readonly parent: number
  readonly folder: string
  readonly maxMemoryBytes: number
  readonly isLean: boolean
}

const LEAN_WATCH_MS = 250
/** These flags shrink V8's young generation, which would take three times 16 MiB. */
const LEAN_FLAGS = ['--max-semi-space-size=4']
/** A job inherits only these variables, which load programs. Others may hold secrets. */
const INHERITED = /^(SystemRoot|NODE_PATH|(DY)?LD_LIBRARY_PATH)$/i
const REMOVAL = { recursive: true, force: true, maxRetries: 3 }

/**
 * Starts one of the scripts in the package, which must call `joinParent`. Its temporary directory
 * is its own, and does not exist yet.
 */
export function startJobProcess(
  script: string,
  { title, maxMemoryBytes, heard, variables, isLean = false }: JobProcessOptions,
): JobProcess {
  const { spawn } = process.getBuiltinModule('node:child_process')
  const { tmpdir } = process.getBuiltinModule('node:os')
  const { join } = process.getBuiltinModule('node:path')
  const { rm } = process.getBuiltinModule('node:fs/promises')
  const folder = join(tmpdir(), `ottla-${crypto.randomUUID()}`)
  const own: Arguments = { parent: process.pid, folder, maxMemoryBytes, isLean }
  // With half of the memory as its heap limit, V8 collects garbage before the job is killed.
  const heap = `--max-old-space-size=${Math.floor(maxMemoryBytes / 2 ** 21)}`
  const inherited = Object.entries(process.env).filter(([name]) => INHERITED.test(name))
  const words = [heap, ...(isLean ? LEAN_FLAGS : []), ...scriptWords(script), title]
  const child = spawn(process.execPath, [...words, JSON.stringify(own)], {
    env: {
      ...Object.fromEntries(inherited),
      ...variablesOfChild(variables ?? {}),
      TMPDIR: folder,
      TEMP: folder,
      TZ: 'UTC',
      ELECTRON_RUN_AS_NODE: '1',
    },
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    serialization: 'advanced',
    windowsHide: true,
  })
  child.on('message', heard)
  return {
    pid: child.pid,
    ended: endingOf(child).then((ending) =>
      rm(folder, REMOVAL).then(
        () => ending,
        (error: Error) => ({ ...ending, stderr: ending.stderr + error.message }),
      ),
    ),
    // A message that cannot be sent has no receiver any more, which `ended` reports.
    tell: (message) => void (child.connected && child.send(message, () => undefined)),
    kill: () => killChild(child),
  }
}

/**
 * The script of a thread that kills the job at its memory limit or when its parent is gone, even
 * while the main thread is busy. It uses SIGKILL, since `process.exit` would wait for native code.
 * Reading the memory fails while there is no file descriptor.
 */
const WATCHDOG = `
const { parent, folder, maxMemoryBytes } = require('node:worker_threads').workerData
const fs = require('node:fs')
const endAfter = (run) => { try { run() } finally { process.kill(process.pid, 'SIGKILL') } }
const rss = () => { try { return process.memoryUsage.rss() } catch { return 0 } }
setInterval(() => {
  if (process.ppid !== parent) endAfter(() => fs.rmSync(folder, ${JSON.stringify(REMOVAL)}))
  if (rss() > maxMemoryBytes) endAfter(() => fs.writeSync(2, 'out of memory'))
}, 25)`

/** Does what `WATCHDOG` does, but with a timer, which saves the 12 MB of a thread. */
function watchBetweenTurns({ parent, folder, maxMemoryBytes }: Arguments): void {
  const { rmSync, writeSync } = process.getBuiltinModule('node:fs')
  setInterval(() => {
    const isOrphan = process.ppid !== parent || !process.connected
    if (!isOrphan && residentBytes() <= maxMemoryBytes) return
    try {
      if (isOrphan) rmSync(folder, REMOVAL)
      else writeSync(2, 'out of memory')
    } finally {
      process.kill(process.pid, 'SIGKILL')
    }
  }, LEAN_WATCH_MS)
}

/**
 * Connects a job's script to its parent. From then on the process ends with its parent, and at its
 * memory limit. Returns the function that sends a message.
 */
export function joinParent(heard: (message: unknown) => void): (message: object) => void {
  const { writeFile } = process.getBuiltinModule('node:fs')
  const own: Arguments = JSON.parse(process.argv.at(-1) ?? '')
  if (own.isLean) watchBetweenTurns(own)
  else
    new (process.getBuiltinModule('node:worker_threads').Worker)(WATCHDOG, {
      eval: true,
      workerData: own,
    })
  // Temporary files hold records, so they are private. A lean job's files are for other programs.
  if (!own.isLean) process.umask(0o077)
  // If the machine runs out of memory, Linux should kill this process and not the broker.
  if (process.platform === 'linux') writeFile('/proc/self/oom_score_adj', '1000', () => undefined)
  // SIGINT is ignored: a terminal sends it to the parent too, which stops its jobs cleanly.
  process.on('SIGINT', () => undefined)
  process.on('message', heard)
  return (message) => void process.send?.(message, undefined, {}, () => undefined)
}
