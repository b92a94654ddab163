import '../../test/instance-list.ts'
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, existsSync, openSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { signalAll } from '../../test/process-tree.ts'
import { responses } from './readiness.ts'
import type { Server } from './server.ts'
import { until, within } from './until.ts'

export interface BrokerCommand {
  readonly kind: 'ottla' | 'kafka'
  readonly command: string
  readonly arguments: readonly string[]
  /** Default: 127.0.0.1. */
  readonly host?: string
  readonly port: number
  /** Default: the broker answers a client that does not log in. */
  readonly isReady?: () => boolean
  /** Contains the data directory and the broker's log; removed by `dispose`. */
  readonly folder: string
  readonly dataDirectory: string
}

/** Cleans up if a test run ends early. */
const running = new Set<ChildProcess>()
const folders = new Set<string>()
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL')
  for (const folder of folders) rmSync(folder, { recursive: true, force: true })
})

for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1))

/**
 * A broker in its own process, which can be stopped, killed and restarted with the same port and
 * data.
 */
export class BrokerProcess implements Server {
  readonly kind: 'ottla' | 'kafka'
  readonly address: string
  readonly dataDirectory: string
  private readonly options: BrokerCommand
  private child: ChildProcess | undefined

  constructor(options: BrokerCommand) {
    this.options = options
    this.kind = options.kind
    this.address = `${this.host}:${options.port}`
    this.dataDirectory = options.dataDirectory
    folders.add(options.folder)
  }

  async start(): Promise<void> {
    const output = openSync(this.logFile, 'a')
    const child = spawn(this.options.command, this.options.arguments, {
      cwd: this.options.folder,
      stdio: ['ignore', output, output],
    })
    closeSync(output)
    running.add(child)
    child.once('exit', () => running.delete(child))
    this.child = child
    await until(
      `${this.kind} answers on ${this.address}`,
      () => {
        if (hasEnded(child)) {
          throw new Error(
            `${this.kind} ended with ${child.exitCode ?? child.signalCode}:\n${this.log()}`,
          )
        }
        return this.options.isReady?.() ?? responses(this.host, this.options.port)
      },
      180_000,
    )
  }

  /** Process id, or 0 before the first start. */
  get pid(): number {
    return this.child?.pid ?? 0
  }

  stop(): Promise<void> {
    return this.end('SIGTERM')
  }

  kill(): Promise<void> {
    return this.end('SIGKILL')
  }

  /** Suspends the process (SIGSTOP): its connections stay open, but get no responses. */
  pause(): void {
    if (this.child?.pid !== undefined) signalAll(this.child.pid, 'SIGSTOP')
  }

  resume(): void {
    if (this.child?.pid !== undefined) signalAll(this.child.pid, 'SIGCONT')
  }

  async dispose(): Promise<void> {
    await this.kill()
    rmSync(this.options.folder, { recursive: true, force: true })
    folders.delete(this.options.folder)
  }

  log(): string {
    if (!existsSync(this.logFile)) return ''
    return readFileSync(this.logFile, 'utf8').split('\n').slice(-60).join('\n')
  }

  private get host(): string {
    return this.options.host ?? '127.0.0.1'
  }

  get logFile(): string {
    return join(this.options.folder, 'broker.log')
  }

  /** Resolves when the process has exited. */
  async ended(): Promise<void> {
    const child = this.child
    if (child === undefined || hasEnded(child)) return
    const ended = new Promise<void>((resolve) => child.once('exit', () => resolve()))
    await within(`${this.kind} ends`, ended)
  }

  private async end(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const ended = this.ended()
    this.child?.kill(signal)
    await ended
  }
}

function hasEnded(child: ChildProcess): boolean {
  return child.exitCode !== null || child.signalCode !== null
}
