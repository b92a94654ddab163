import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { onTestFinished } from 'vitest'
import { variablesForNpm } from '../package/project.ts'

/** Settings of the developer and of the test runner, which a reader of the docs does not have. */
const NOT_A_READERS = /^(KAFKA_|OTTLA_|VITEST|NODE_(PATH|OPTIONS|ENV)$|FORCE_COLOR$)/

/** A line typed into a shell. It ends with the current test at the latest. */
export class ShellCommand {
  stdout = ''
  #stderr = ''
  #hasEnded = false
  readonly #line: string
  readonly #pid: number
  readonly #closed: Promise<number | null>

  constructor(line: string, cwd: string, variables: Record<string, string> = {}) {
    const inherited = Object.entries(variablesForNpm()).filter(([key]) => !NOT_A_READERS.test(key))
    const env = {
      ...Object.fromEntries(inherited),
      // What `npm ci` has fetched is enough, where the cache still has it.
      npm_config_prefer_offline: 'true',
      npm_config_audit: 'false',
      npm_config_update_notifier: 'false',
      // npx must run what is installed, and never fetch a package of that name.
      npm_config_yes: 'false',
      ...variables,
    }
    // In a process group of its own, which gets signals as a whole, as it does in a terminal.
    const child = spawn('sh', ['-c', line], {
      cwd,
      env,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    child.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.stdout += text
    })
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr += text
    })
    this.#line = line
    this.#pid = child.pid!
    this.#closed = once(child, 'close').then(([code]) => {
      this.#hasEnded = true
      return code
    })
    onTestFinished(() => this.signal('SIGKILL'))
  }

  /** Resolves to the standard output. Rejects unless the exit code is 0. */
  async output(): Promise<string> {
    if ((await this.#closed) !== 0) throw this.#failure()
    return this.stdout
  }

  /** Throws if the command has ended. */
  assertRunning(): void {
    if (this.#hasEnded) throw this.#failure()
  }

  /** Resolves when all processes of the command have ended. */
  async signal(name: NodeJS.Signals): Promise<void> {
    if (!this.#hasEnded) process.kill(-this.#pid, name)
    await this.#closed
  }

  #failure(): Error {
    return new Error(`${this.#line} failed:\n${this.stdout}${this.#stderr}`)
  }
}
