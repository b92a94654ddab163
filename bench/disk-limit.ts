import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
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

  /** Returns the records per second that the disk allows with the requests of a turn, if known. */
  async beside(row: Row, sent: Sent, seconds: number): Promise<number | undefined> {
    const { records, requests, requestBytes } = sent
    if (requests === undefined || requestBytes === undefined) return undefined
    this.#program ??= compileC('baselines/disk-limit.c', this.#folder)
    const inFlight = row.client.load === 'round-trips' ? 1 : IN_FLIGHT
    const load = [seconds, row.partitions, Math.round(requestBytes / requests), inFlight]
    const { stdout } = await run(this.#program, [this.#folder, ...load.map(String)])
    execFileSync('sync', ['--file-system', this.#folder])
    const { requestsPerSecond } = JSON.parse(`${stdout}`) as { requestsPerSecond: number }
    return (requestsPerSecond * records) / requests
  }
}
