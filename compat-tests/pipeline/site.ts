/** PostgreSQL and a broker with the pipeline of the guide, at a time that a test can move. */
import { equal } from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import type { KafkaClient } from '../../src/client/kafka-client.ts'
import { Producer } from '../../src/client/producer.ts'
import { clusterClient } from '../../test/cluster-client.ts'
import { codeBlocks, readPage } from '../../test/docs/markdown.ts'
import { stepsOf } from '../../test/docs/steps.ts'
import type { BrokerProcess } from '../servers/broker-process.ts'
import { ottlaMain, startOttla } from '../servers/ottla.ts'
import type { PgBouncer } from '../servers/pgbouncer.ts'
import { type Postgres, postgresProgram, startPostgres } from '../servers/postgres.ts'
import { freePort } from '../servers/readiness.ts'
import type { Standby } from '../servers/standby.ts'
import { until } from '../servers/until.ts'

export type Config = Record<string, string>

/** Only the pauses between the broker's checks are short. All times to live are the defaults. */
const EAGER = [
  'log.initial.task.delay.ms',
  'log.retention.check.interval.ms',
  'log.cleaner.backoff.ms',
  'offsets.retention.check.interval.ms',
  'producer.id.expiration.check.interval.ms',
  'transaction.remove.expired.transaction.cleanup.interval.ms',
].map((key) => [key, '200'])

/** The first block of properties on a page of the manual, or the one that has `word`. */
export function configIn(guide: string, word = ''): Config {
  const { lines } = codeBlocks(readPage(`docs/guides/${guide}.md`)).find(
    ({ language, lines }) => language === 'properties' && lines.join().includes(word),
  )!
  const pairs = lines.filter((line) => !line.startsWith('#')).map((line) => line.split(/=(.*)/))
  return Object.fromEntries(pairs)
}

export class Site {
  readonly folder = mkdtempSync(join(tmpdir(), 'ottla-pipeline-'))
  server!: Postgres
  pooler: PgBouncer | undefined
  broker!: BrokerProcess
  client!: KafkaClient
  #ports = { connect: 0, sql: 0 }
  #leadMs = 0
  readonly #connections = new Map<string, ReturnType<Postgres['connect']>>()

  async start(config: Config = {}): Promise<void> {
    writeFileSync(join(this.folder, 'lead'), new Float64Array(1))
    process.env['OTTLA_TEST_LEAD'] = join(this.folder, 'lead')
    process.env['NODE_OPTIONS'] =
      `--require ${fileURLToPath(new URL('moved-clock.cjs', import.meta.url))}`
    this.#ports = { connect: await freePort(), sql: await freePort() }
    this.server = await startPostgres({ fsync: 'off', max_replication_slots: '50' })
    this.broker = await startOttla({
      ...Object.fromEntries(EAGER),
      ...config,
      'ottla.connect.port': `${this.#ports.connect}`,
      'ottla.sql.port': `${this.#ports.sql}`,
    })
    this.client = await clusterClient(this.broker.address, { timeoutMs: 60_000 })
    await this.#untilServicesAnswer()
  }

  /** Does what the guide says, and waits for the output that it shows. `edit` changes its files. */
  async followGuide(edit = (text: string) => text): Promise<void> {
    for (const step of stepsOf(readPage('docs/guides/pipeline.md'))) {
      if ('file' in step) {
        const content = edit(step.content).replaceAll('5432', `${this.server.connectorPort}`)
        writeFileSync(join(this.folder, step.file), content)
      } else if (step.output === undefined) await this.shell(step.command)
      else {
        let output = ''
        await until(step.command, async () => {
          output = await this.shell(step.command).catch(String)
          return output === step.output
        }).catch(() => equal(output, step.output))
      }
    }
  }

  async shell(command: string): Promise<string> {
    const env = {
      ...process.env,
      ...this.server.variables(),
      OTTLA_BROKERS: this.broker.address,
      PATH: `${process.env['PATH']}${delimiter}${dirname(postgresProgram('psql'))}`,
    }
    const script = `ottla() { "${process.execPath}" "${ottlaMain}" "$@"; }\n${command}`
    return (await promisify(execFile)('bash', ['-c', script], { cwd: this.folder, env })).stdout
  }

  /** Resolves to the rows of a statement, each as text, sorted. */
  async rows(database: string, sql: string): Promise<string[]> {
    const connection = this.#connections.getOrInsertComputed(database, () =>
      this.server.connect(database),
    )
    const { rows } = await (await connection).query(sql)
    return rows.map((row) => Object.values(row).map(String).join('|')).sort()
  }

  async call(service: 'connect' | 'sql', method: string, path: string, body?: object) {
    const response = await fetch(`http://127.0.0.1:${this.#ports[service]}${path}`, {
      method,
      headers: { 'content-type': 'application/json', connection: 'close' },
      ...(body && { body: JSON.stringify(body) }),
    })
    const text = await response.text()
    if (!response.ok) throw new Error(`${method} ${path}: ${text}`)
    return JSON.parse(text || 'null')
  }

  /** Stores keys and values as JSON, at the moved time. */
  async produce(topic: string, records: readonly [key: unknown, value: unknown][]): Promise<void> {
    const timestampMs = Date.now() + this.#leadMs
    const bytes = (json: unknown) => Buffer.from(JSON.stringify(json))
    const all = records.map(([key, value]) => ({
      topic,
      key: bytes(key),
      value: bytes(value),
      timestampMs,
    }))
    await (await new Producer(this.client).sendAll(all)).delivery
  }

  async restart(how: 'stop' | 'kill'): Promise<void> {
    await this.broker[how]()
    await this.broker.start()
    await this.#untilServicesAnswer()
  }

  async #untilServicesAnswer(): Promise<void> {
    await until('the services answer', async () => {
      const asked = [
        this.call('connect', 'GET', '/connectors'),
        this.call('sql', 'GET', '/queries'),
      ]
      return (await Promise.allSettled(asked)).every(({ status }) => status === 'fulfilled')
    })
  }

  /** The server crashes, and its standby takes its place, also behind the pooler. */
  async failOver(standby: Standby): Promise<void> {
    this.server = await standby.failOver()
    this.#connections.clear()
    if (this.pooler === undefined) return
    this.server.connectorPort = this.pooler.port
    this.pooler.moveTo(this.server)
  }

  moveClock(byMs: number): void {
    this.#leadMs += byMs
    writeFileSync(join(this.folder, 'lead'), new Float64Array([this.#leadMs]), { flag: 'r+' })
  }

  async dispose(): Promise<void> {
    this.client?.close()
    await this.broker?.dispose()
    await this.pooler?.dispose()
    await this.server?.dispose()
    rmSync(this.folder, { recursive: true, force: true })
  }
}
