import { execFileSync } from 'node:child_process'
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { run } from '../compat-tests/runner/command.ts'
import { compileC } from './compile-c.ts'
import type { Row } from './kafka-rows.ts'
import { temporaryFolder } from './measuring.ts'
import type { Sent } from './order-clients.ts'

/** What an idempotent producer has in flight on a connection. */
const IN_FLIGHT = 5

/** Runs `baselines/disk-limit.c`, on the disk that the brokers use. */
export class DiskLimit {
  readonly #folder = temporaryFolder('limit')
  #program: string | undefined

  constructor() {
    process.once('exit', () => rmSync(this.#folder, { recursive: true, force: true }))
  }

  /**
   * Returns the records per second that the disk allows with the requests of a turn, if known. Each
   * node has a program of its own, and stores the requests to all leaders together.
   */
  async beside(row: Row, sent: Sent, seconds: number): Promise<number | undefined> {
    const { records, requests, requestBytes } = sent
    if (requests === undefined || requestBytes === undefined) return undefined
    this.#program ??= compileC('baselines/disk-limit.c', this.#folder)
    const program = this.#program
    const inFlight = row.client.load === 'round-trips' ? 1 : IN_FLIGHT
    const bytes = Math.round((row.nodes * requestBytes) / requests)
    const runAll = (seconds: number) =>
      Promise.all(
        Array.from({ length: row.nodes }, async (_, node) => {
          const folder = join(this.#folder, `node-${node}`)
          mkdirSync(folder, { recursive: true })
          const load = [seconds, row.partitions, bytes, inFlight].map(String)
          const { stdout } = await run(program, [folder, ...load])
          return (JSON.parse(`${stdout}`) as { requestsPerSecond: number }).requestsPerSecond
        }),
      )
    // The first run of a program fills its write-ahead log, which would hold up the others.
    await runAll(0)
    const rates = await runAll(seconds)
    execFileSync('sync', ['--file-system', this.#folder])
    return (rates.reduce((sum, rate) => sum + rate) * records) / requests
  }
}
