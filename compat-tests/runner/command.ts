import { type ChildProcess, spawn } from 'node:child_process'
import { within } from '../servers/until.ts'

const started = new Set<Command>()
process.on('exit', () => {
  for (const command of started) command.signal('SIGKILL')
})

export interface Finished {
  readonly stdout: Buffer
  readonly stderr: string
  readonly code: number | null
}

export interface CommandOptions {
  readonly input?: Buffer | string
  readonly environment?: Readonly<Record<string, string>>
  readonly deadlineMs?: number
  /** Keeps standard input open; the caller writes to it and closes it. */
  readonly keepsInput?: boolean
  readonly folder?: string
  /** Gives the program a process group of its own, so that signals reach its children too. */
  readonly isGroup?: boolean
}

/** A running program, with its output so far. */
export class Command {
  readonly child: ChildProcess
  private readonly output: Buffer[] = []
  private readonly errors: Buffer[] = []
  private readonly ended: Promise<number | null>
  private readonly name: string
  private readonly isGroup: boolean

  constructor(program: string, parameters: readonly string[], options: CommandOptions = {}) {
    this.name = `${program} ${parameters.join(' ')}`
    this.isGroup = options.isGroup === true
    this.child = spawn(program, parameters, {
      cwd: options.folder,
      detached: this.isGroup,
      env: { ...process.env, ...options.environment },
      stdio: ['pipe', 'pipe', 'pipe'],
    })
    started.add(this)
    this.child.stdout?.on('data', (bytes: Buffer) => this.output.push(bytes))
    this.child.stderr?.on('data', (bytes: Buffer) => this.errors.push(bytes))
    // If a program exits before it has read all input, its exit code tells the result.
    this.child.stdin?.on('error', () => this.child.stdin?.destroy())
    this.ended = new Promise((resolve, reject) => {
      this.child.once('error', reject)
      this.child.once('close', (code) => {
        started.delete(this)
        resolve(code)
      })
    })
    if (options.keepsInput !== true) this.child.stdin?.end(options.input ?? '')
  }

  get printed(): string {
    return Buffer.concat(this.output).toString()
  }

  get complaints(): string {
    return Buffer.concat(this.errors).toString()
  }

  async finish(deadlineMs = 120_000): Promise<Finished> {
    try {
      const code = await within(`the end of ${this.name}`, this.ended, deadlineMs)
      return { stdout: Buffer.concat(this.output), stderr: this.complaints, code }
    } catch (error) {
      this.signal('SIGKILL')
      process.stderr.write(`${this.name} has printed:\n${this.complaints.slice(-4_000)}\n`)
      throw error
    }
  }

  signal(signal: NodeJS.Signals): void {
    if (!this.isGroup) this.child.kill(signal)
    else if (started.has(this)) endGroup(this.child.pid, signal)
  }

  async end(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    this.signal(signal)
    await this.finish()
  }
}

/** Runs a program to its end. Throws if its exit code is not 0, with its output in the error. */
export async function run(
  program: string,
  parameters: readonly string[],
  options: CommandOptions = {},
): Promise<Finished> {
  const finished = await new Command(program, parameters, options).finish(options.deadlineMs)
  if (finished.code !== 0) {
    const printed = `${finished.stdout.toString().slice(-2_000)}${finished.stderr.slice(-2_000)}`
    throw new Error(`${program} ${parameters.join(' ')} ended with ${finished.code}: ${printed}`)
  }
  return finished
}

/**
 * Signals a program and everything that it started, even if the program itself has ended: remaining
 * processes would keep its output open.
 */
export function endGroup(leader: number | undefined, signal: NodeJS.Signals): void {
  if (leader === undefined) return
  try {
    process.kill(-leader, signal)
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ESRCH')) throw error
  }
}
