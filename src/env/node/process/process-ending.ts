import type { ChildProcess } from 'node:child_process'
import timers from 'node:timers'

// Fake timers of a test framework replace these functions later.
const { clearTimeout, setImmediate, setTimeout } = timers

export interface Ending {
  readonly isOutOfMemory: boolean
  /** How the process ended, such as "SIGKILL" or "the code 1". */
  readonly how: string
  /** The end of what the process wrote to standard error. */
  readonly stderr: string
}

const OUT_OF_MEMORY = /Last few GCs|out of memory|bad_alloc|invalid (table )?size/i
const MAX_STDERR_CHARACTERS = 2_000
/** How long the last output and messages of a child that has exited are waited for. */
const LAST_OUTPUT_MS = 2_000

/** Kills a child. One that could not be started has no pid, and Node would signal a wrong one. */
export function killChild(child: ChildProcess): void {
  if (child.pid !== undefined) child.kill('SIGKILL')
}

/**
 * Resolves when a child has exited and its output has been read. Deno sometimes reports only the
 * exit of a child that has a channel for messages, so the wait for the rest is limited.
 */
export function closingOf(
  child: ChildProcess,
): Promise<Pick<ChildProcess, 'exitCode' | 'signalCode'>> {
  return new Promise((resolve) => {
    let timer: NodeJS.Timeout | undefined
    child.on('exit', (exitCode, signalCode) => {
      // What arrived while this process was busy is read between the timer and the immediate.
      timer = setTimeout(() => setImmediate(resolve, { exitCode, signalCode }), LAST_OUTPUT_MS)
    })
    child.on('close', (exitCode, signalCode) => {
      clearTimeout(timer)
      resolve({ exitCode, signalCode })
    })
  })
}

/** Resolves when a child has ended, or could not be started. Its standard error must be a pipe. */
export function endingOf(child: ChildProcess): Promise<Ending> {
  let stderr = ''
  let isOutOfMemory = false
  child.stderr?.on('data', (chunk) => {
    if (isOutOfMemory) return
    const all = `${stderr}${chunk}`
    isOutOfMemory = OUT_OF_MEMORY.test(all)
    stderr = all.slice(-MAX_STDERR_CHARACTERS)
    // The child is killed at once, so that it has no time to write a core dump.
    if (isOutOfMemory) child.kill('SIGKILL')
  })
  return new Promise((resolve) => {
    const ended = (how: string) => resolve({ how, stderr, isOutOfMemory })
    closingOf(child).then(({ exitCode, signalCode }) => ended(signalCode ?? `the code ${exitCode}`))
    child.on('error', ({ message }) => child.pid === undefined && ended(message))
  })
}
