import { spawnSync } from 'node:child_process'

const ATTEMPTS = 3
const ATTEMPT_MS = 10 * 60_000
const PAUSE_MS = 5_000
/**
 * Total time for all downloads of a run, so that an unresponsive registry does not use up the time
 * of the tests.
 */
let leftMs = 30 * 60_000

/**
 * Runs the download command of a package manager, and retries it within the time limits. The error
 * contains the last lines of its output, not its command line.
 */
export function download(program: string, parameters: readonly string[], folder: string): void {
  for (let attempt = 1; ; attempt++) {
    const trouble = tryOnce(program, parameters, folder)
    if (trouble === undefined) return
    process.stdout.write(`download, attempt ${attempt} of ${ATTEMPTS}: ${trouble}\n`)
    if (attempt === ATTEMPTS || leftMs <= 0) throw new Error(trouble)
    pause(PAUSE_MS)
  }
}

function tryOnce(
  program: string,
  parameters: readonly string[],
  folder: string,
): string | undefined {
  if (leftMs <= 0) return `${program}: no time is left for downloads`
  const start = performance.now()
  const limitMs = Math.ceil(Math.min(ATTEMPT_MS, leftMs))
  const { error, status, stdout, stderr } = spawnSync(program, parameters, {
    cwd: folder,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: limitMs,
    killSignal: 'SIGKILL',
    maxBuffer: 1 << 26,
  })
  leftMs -= performance.now() - start
  if (error === undefined && status === 0) return undefined
  if (error === undefined) return `${program} ended with ${status}: ${lastWords(stdout, stderr)}`
  const timedOut = 'code' in error && error.code === 'ETIMEDOUT'
  return timedOut
    ? `${program} did not finish within ${Math.round(limitMs / 1_000)} s`
    : error.message
}

/** Maven prints errors to standard output, the others to standard error. */
function lastWords(stdout: string, stderr: string): string {
  const lines = `${stdout}\n${stderr}`.split('\n').filter((line) => line.trim() !== '')
  return lines.slice(-3).join(' | ').slice(-600)
}

function pause(milliseconds: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, milliseconds)
}
