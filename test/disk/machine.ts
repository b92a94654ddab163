import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { pino } from 'pino'
import { NodeClock } from '../../src/env/node/clock.ts'
import { NodeNetwork } from '../../src/env/node/net/network.ts'
import { Client } from '../sim/client.ts'

const main = fileURLToPath(new URL('../../dist/main.js', import.meta.url))
const network = new NodeNetwork({ logger: pino({ level: 'silent' }) })
const clock = new NodeClock()
const START_LIMIT_MS = 60_000

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}

/** A broker process, and a folder that remains when it is killed. */
export class Machine {
  readonly folder = mkdtempSync(join(tmpdir(), 'ottla-disk-'))
  readonly dataDirectory = join(this.folder, 'data')
  readonly #settings: Readonly<Record<string, string>>
  #process: ChildProcess | undefined
  #address: { host: string; port: number } | undefined
  #isMounted = false

  constructor(settings: Readonly<Record<string, string>> = {}) {
    this.#settings = settings
    mkdirSync(this.dataDirectory)
  }

  /** Mounts a separate volume for the data. Needs root. */
  mountSmallVolume(megabytes: number): void {
    const size = ['-o', `size=${megabytes}m`]
    execFileSync('mount', ['-t', 'tmpfs', ...size, 'tmpfs', this.dataDirectory])
    this.#isMounted = true
  }

  /** Starts the broker. Resolves to the milliseconds until clients could connect. */
  async start(): Promise<number> {
    const startMs = performance.now()
    const ready = join(this.folder, 'ready')
    rmSync(ready, { force: true })
    const set = Object.entries(this.#settings).flatMap(([key, value]) => [
      '--set',
      `${key}=${value}`,
    ])
    const place = ['--port', '0', '--data-dir', this.dataDirectory, '--ready-file', ready]
    const child = spawn(
      process.execPath,
      [main, 'serve', '--log-level', 'error', ...place, ...set],
      {
        stdio: ['ignore', 'inherit', 'inherit'],
      },
    )
    this.#process = child
    while (!existsSync(ready)) {
      if (child.exitCode !== null) throw new Error(`the broker ended with ${child.exitCode}`)
      if (performance.now() - startMs > START_LIMIT_MS) throw new Error('the broker does not start')
      await pause(5)
    }
    const [host = '', port] = readFileSync(ready, 'utf8').trim().split(':')
    this.#address = { host, port: Number(port) }
    return performance.now() - startMs
  }

  async end(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const child = this.#process
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return
    const gone = once(child, 'exit')
    child.kill(signal)
    await gone
  }

  client(name: string): Client {
    const address = this.#address
    if (address === undefined) throw new Error('the broker was never started')
    const honest = { isStale: false, seesUncommitted: false }
    return new Client({
      network,
      clock,
      addressOf: () => address,
      name,
      timeoutMs: 10_000,
      generation: 'new',
      ...honest,
    })
  }

  async dispose(): Promise<void> {
    await this.end('SIGKILL')
    if (this.#isMounted) execFileSync('umount', ['-l', this.dataDirectory])
    rmSync(this.folder, { recursive: true, force: true })
  }
}
