import { type ChildProcess, spawn } from 'node:child_process'
import { readFileSync, writeFile } from 'node:fs'
import { getHeapStatistics } from 'node:v8'
import { bundledScript } from '../../../base/packages.ts'
import { residentBytes } from '../memory/resident-memory.ts'
import { type Ending, endingOf, killChild } from './process-ending.ts'
import { variablesOfChild } from './variables.ts'

/** A child process that has this process's environment and flags, and never outlives it. */
export interface GuardedProcess {
  readonly pid: number | undefined
  readonly ended: Promise<Ending>
  tell(message: object): void
  /** Returns the child's resident memory, or undefined if it cannot be read, as outside Linux. */
  residentBytes(): number | undefined
  kill(): void
}

/** The share of a child's memory limit that its V8 heap may take. */
const HEAP_SHARE = 0.75
/**
 * These flags run or debug other code. Their values may be separate words, so if one is present,
 * the child gets no flags at all.
 */
const NOT_FOR_A_CHILD = /^(-[ep]|--(eval|print|inspect|input-type|test|watch))/
/** The child ignores these signals: the parent gets them too, and then stops the child cleanly. */
const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP']

/** Starts one of the scripts in the package, which must call `joinSupervisor`. */
export function startGuardedProcess(
  script: string,
  maxMemoryBytes: number,
  heard: (message: unknown) => void,
): GuardedProcess {
  const flags = process.execArgv.some((word) => NOT_FOR_A_CHILD.test(word)) ? [] : process.execArgv
  const heapBytes = maxMemoryBytes * HEAP_SHARE
  // The heap flag is passed only to lower the limit, since it makes Node recompile its modules.
  const isLower = heapBytes < getHeapStatistics().heap_size_limit
  const heap = isLower ? [`--max-old-space-size=${Math.floor(heapBytes / 2 ** 20)}`] : []
  const child = spawn(process.execPath, [...flags, ...heap, bundledScript(script)], {
    env: { ...variablesOfChild(), ELECTRON_RUN_AS_NODE: '1' },
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    serialization: 'advanced',
    windowsHide: true,
  })
  child.on('message', heard)
  guard(child)
  return {
    pid: child.pid,
    ended: endingOf(child),
    // A message that cannot be sent has no receiver any more, which `ended` reports.
    tell: (message) => void (child.connected && child.send(message, () => undefined)),
    residentBytes: () => residentBytesOf(child.pid),
    kill: () => killChild(child),
  }
}

/**
 * Starts a shell that kills the child when this process dies. A busy or suspended child would not
 * notice that, and keep its ports. The shell takes a tenth of the memory of a thread. Windows needs
 * none, because it ends the children of a Node process with their parent.
 */
function guard(child: ChildProcess): void {
  if (process.platform === 'win32' || child.pid === undefined) return
  const script = `trap '' INT TERM HUP; read line; kill -9 ${child.pid}`
  const shell = spawn('/bin/sh', ['-c', script], { env: {}, stdio: ['pipe', 'ignore', 'ignore'] })
  // A missing shell is ignored. The child then ends when it next reads its messages.
  shell.on('error', () => undefined)
  child.on('exit', () => shell.kill('SIGKILL'))
}

function residentBytesOf(pid: number | undefined): number | undefined {
  if (process.platform !== 'linux') return undefined
  try {
    const kibibytes = /^VmRSS:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1]
    return kibibytes === undefined ? undefined : Number(kibibytes) * 1024
  } catch {
    // The process has just ended, or there is no /proc.
    return undefined
  }
}

/** Connects a guarded process to its parent. Returns the function that sends a message. */
export function joinSupervisor(heard: (message: unknown) => void): (message: object) => void {
  // If the machine runs out of memory, Linux should kill this process and not the broker.
  if (process.platform === 'linux') writeFile('/proc/self/oom_score_adj', '900', () => undefined)
  for (const signal of STOP_SIGNALS) process.on(signal, () => undefined)
  process.on('disconnect', leaveSupervisor)
  process.on('message', heard)
  return (message) => void process.send?.(message, undefined, {}, () => undefined)
}

/** Ends this process. */
export function leaveSupervisor(): void {
  process.exit(0)
}

export function resourceUse(): { readonly residentBytes: number; readonly cpuSeconds: number } {
  const { user, system } = process.cpuUsage()
  return { residentBytes: residentBytes(), cpuSeconds: (user + system) / 1e6 }
}
