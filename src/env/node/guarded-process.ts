import { type ChildProcess, spawn } from 'node:child_process'
import { readFileSync, writeFile } from 'node:fs'
import { getHeapStatistics } from 'node:v8'
import { bundledScript } from '../../base/packages.ts'
import { type Ending, endingOf } from './process-ending.ts'

/** A process with the variables and the flags of this one, which it never outlives. */
export interface GuardedProcess {
  readonly pid: number | undefined
  readonly ended: Promise<Ending>
  tell(message: object): void
  /** Undefined where only the process itself can tell. */
  residentBytes(): number | undefined
  kill(): void
}

/** The share of the memory limit from which V8 collects all garbage. */
const HEAP_SHARE = 0.75
/** With these flags a process runs or debugs other code, and they may have their values apart. */
const NOT_FOR_A_CHILD = /^(-[ep]|--(eval|print|inspect|input-type|test|watch))/
/** A terminal and systemd send them to the parent too, which then stops its child in order. */
const STOP_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP']

/** Starts one of the scripts in the package, which must call `joinSupervisor`. */
export function startGuardedProcess(
  script: string,
  maxMemoryBytes: number,
  heard: (message: unknown) => void,
): GuardedProcess {
  const flags = process.execArgv.some((word) => NOT_FOR_A_CHILD.test(word)) ? [] : process.execArgv
  const heapBytes = maxMemoryBytes * HEAP_SHARE
  // Only where it lowers the limit: with another flag, Node compiles its own modules again.
  const isLower = heapBytes < getHeapStatistics().heap_size_limit
  const heap = isLower ? [`--max-old-space-size=${Math.floor(heapBytes / 2 ** 20)}`] : []
  const child = spawn(process.execPath, [...flags, ...heap, bundledScript(script)], {
    env: { ...process.env, ELECTRON_RUN_AS_NODE: '1' },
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
    kill: () => void child.kill('SIGKILL'),
  }
}

/**
 * A child that is busy or suspended does not notice the death of its parent, and keeps its ports. A
 * shell that waits for the end of a pipe does, and takes a tenth of the memory of a thread. Windows
 * needs none: it ends the children of a process of Node with it.
 */
function guard(child: ChildProcess): void {
  if (process.platform === 'win32' || child.pid === undefined) return
  const script = `trap '' INT TERM HUP; read line; kill -9 ${child.pid}`
  const shell = spawn('/bin/sh', ['-c', script], { env: {}, stdio: ['pipe', 'ignore', 'ignore'] })
  // In an image without a shell, the child ends when it next reads its messages.
  shell.on('error', () => undefined)
  child.on('exit', () => shell.kill('SIGKILL'))
}

function residentBytesOf(pid: number | undefined): number | undefined {
  if (process.platform !== 'linux') return undefined
  try {
    const kibibytes = /^VmRSS:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1]
    return kibibytes === undefined ? undefined : Number(kibibytes) * 1024
  } catch {
    // It has just ended, or there is no /proc.
    return undefined
  }
}

/** For the script of a guarded process. Returns the function that sends a message. */
export function joinSupervisor(heard: (message: unknown) => void): (message: object) => void {
  // Where memory runs out for all, Linux shall end this process and not the broker.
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

/** What this process has used. */
export function resourceUse(): { readonly residentBytes: number; readonly cpuSeconds: number } {
  const { user, system } = process.cpuUsage()
  return { residentBytes: process.memoryUsage.rss(), cpuSeconds: (user + system) / 1e6 }
}
