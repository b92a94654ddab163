import { type ChildProcess, fork, spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { variablesOfChild } from './variables.ts'

export interface ChildOptions {
  /** Script to run, usually that of this process. */
  readonly script: string
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string | undefined>>
  /** File to which standard output and standard error are appended. */
  readonly logFile: string
  readonly heard: (message: unknown) => void
}

export interface Child {
  readonly pid: number
  readonly exited: Promise<{ readonly code: number | null; readonly signal: string | null }>
  tell(message: object): void
  /** Sends a signal. Returns false if the process no longer exists, or cannot be paused. */
  signal(name: NodeJS.Signals): boolean
}

// Import this module dynamically: node:child_process adds a twentieth to a broker's startup, which
// bench/first-message.ts measures.

/**
 * Starts any program, sharing the terminal with this process. May throw, besides emitting errors.
 */
export function startProgram(
  file: string,
  args: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
  hasOwnGroup = false,
): ChildProcess {
  const options = { stdio: 'inherit', env: { ...env } } as const
  // On Windows, npm and many others are scripts, which only the shell finds and runs.
  return process.platform === 'win32'
    ? spawn(windowsCommand([file, ...args]), { ...options, shell: true })
    : spawn(file, args, { ...options, detached: hasOwnGroup })
}

/**
 * Quotes words like programs for Windows expect it: a doubled quote is a quote, and backslashes
 * before one are doubled too. The shell takes an unquoted slash for the start of an option, even in
 * the path of a program.
 */
export function windowsCommand(words: readonly string[]): string {
  return words
    .map((word) =>
      /^[\w.:\\@=+-]+$/.test(word) ? word : `"${word.replace(/(?<!\\)(\\*)("|$)/g, '$1$1$2$2')}"`,
    )
    .join(' ')
}

/**
 * Starts another process of this program, which can exchange messages with this one and stops when
 * it is disconnected.
 */
export function startChild({ script, args, env, logFile, heard }: ChildOptions): Child {
  const log = openSync(logFile, 'a')
  let child: ChildProcess
  try {
    // In its own process group, so that Ctrl-C in the terminal reaches only this process, which
    // then stops its children.
    const stdio = ['ignore', log, log, 'ipc'] as const
    child = fork(script, [...args], {
      env: variablesOfChild(env),
      stdio: [...stdio],
      detached: true,
    })
  } finally {
    closeSync(log)
  }
  child.on('message', heard)
  let waker: ChildProcess | undefined
  child.once('exit', () => waker?.kill('SIGKILL'))
  const exited = new Promise<{ code: number | null; signal: string | null }>((resolve) => {
    child.once('exit', (code, signal) => resolve({ code, signal }))
    child.once('error', () => resolve({ code: null, signal: null }))
  })
  return {
    pid: child.pid ?? -1,
    exited,
    tell: (message) => void (child.connected && child.send(message, () => undefined)),
    signal: (name) => {
      if (name === 'SIGSTOP' || name === 'SIGCONT') waker?.kill('SIGKILL')
      if (name === 'SIGSTOP' && process.platform !== 'win32') waker = wakeWhenOrphaned(child)
      // All signals but SIGTERM reach the child's own children too, so that they are paused or
      // killed as a machine is.
      if (process.platform !== 'win32') return signalChild(child, name, name !== 'SIGTERM')
      // Windows has no signals. Node ends the process instead, or throws.
      if (name !== 'SIGTERM') return name !== 'SIGSTOP' && child.kill(name)
      if (child.connected) child.disconnect()
      return true
    },
  }
}

/**
 * Starts a shell that continues a suspended child once this process is gone. The child could not
 * notice that by itself, and would keep its ports and its directory forever.
 */
function wakeWhenOrphaned({ pid }: ChildProcess): ChildProcess {
  const args = ['-c', `read line; kill -CONT -${pid}`]
  const shell = spawn('/bin/sh', args, { stdio: ['pipe', 'ignore', 'ignore'], detached: true })
  // Where there is no shell, a node can still be paused.
  return shell.on('error', () => undefined)
}

/**
 * Signals a child, or its whole process group. This avoids `child.kill`, after which Deno takes the
 * child for killed and forgets its exit code.
 */
export function signalChild(child: ChildProcess, name: NodeJS.Signals, toGroup = false): boolean {
  const { pid, exitCode, signalCode } = child
  if (pid === undefined || exitCode !== null || signalCode !== null) return false
  if (process.platform === 'win32') return child.kill(name)
  try {
    return process.kill(toGroup ? -pid : pid, name)
  } catch {
    // The process has just ended.
    return false
  }
}
