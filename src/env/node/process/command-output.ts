const TIMEOUT_MS = 10_000
const MAX_BYTES = 64 * 1024 * 1024

/** Runs a small command of the system, and resolves to what it prints. Rejects if it fails. */
export function commandOutput(command: string, words: readonly string[]): Promise<string> {
  // The module is loaded on first use, since most brokers never run a command.
  const { execFile } = process.getBuiltinModule('node:child_process')
  const env = { PATH: `/usr/bin:/bin:/usr/sbin:${process.env['PATH'] ?? '/sbin'}` }
  return new Promise((resolve, reject) => {
    execFile(command, words, { env, timeout: TIMEOUT_MS, maxBuffer: MAX_BYTES }, (error, output) =>
      error === null ? resolve(output) : reject(error),
    )
  })
}
