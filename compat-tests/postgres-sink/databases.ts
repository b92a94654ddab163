/** A database under pgbench, and its copy. */
import { deepEqual } from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { type Postgres, postgresProgram } from '../servers/postgres.ts'
import { until } from '../servers/until.ts'

export const KEYED = ['accounts', 'tellers', 'branches']
  .map((name) => `pgbench_${name}`)
  .concat('everything', 'documents')
/** It has no key, so a record that is written twice is a row too many. */
export const HISTORY = 'pgbench_history'

const here = (name: string) => fileURLToPath(new URL(name, import.meta.url))

export class Databases {
  readonly server: Postgres
  readonly original: string
  readonly copy: string

  constructor(server: Postgres, name: string) {
    this.server = server
    this.original = `original_${name}`
    this.copy = `copy_${name}`
  }

  /** pgbench makes 100,000 accounts, and goes on with fewer. */
  async create(accounts: number): Promise<void> {
    const { server, original, copy } = this
    await server.query(`create database ${original}`)
    await promisify(execFile)(postgresProgram('pgbench'), ['-i', '-I', 'dtp'], this.#options)
    await this.#run(original, readFileSync(here('tables.sql'), 'utf8'))
    await server.query(`create database ${copy} template ${original}`)
    await this.#run(
      original,
      `insert into pgbench_branches values (1, 0);
      insert into pgbench_tellers select n, 1, 0 from generate_series(1, 10) as n;
      insert into pgbench_accounts select n * 100000::bigint / ${accounts}, 1, 0, ''
        from generate_series(1, ${accounts}) as n;
      insert into ${HISTORY} select 1, 1, n / 2, 0, '2020-01-01'
        from generate_series(1, ${accounts}) as n;
      select put_everything(n, n % 4), put_document(n) from generate_series(1, 20) as n`,
    )
  }

  /** Leaves it to the sinks to create these. */
  dropInCopy(tables: readonly string[]): Promise<void> {
    return this.#run(this.copy, `drop table ${tables}`)
  }

  /** Returns a function that ends the load. */
  startLoad(seed: number, rate: number): () => Promise<void> {
    const scripts = ['-b', 'tpcb-like@4', '-f', `${here('churn.sql')}@1`]
    const words = ['-n', '-c', '3', '-T', '3600', '-R', `${rate}`, `--random-seed=${seed}`]
    const child = spawn(postgresProgram('pgbench'), [...words, ...scripts], this.#options)
    let errors = ''
    child.stderr.on('data', (chunk) => {
      errors += chunk
    })
    const kill = () => child.kill('SIGKILL')
    process.once('exit', kill)
    return async () => {
      process.off('exit', kill)
      if (kill()) await once(child, 'exit')
      // The server may still be at a commit that it has sent.
      const sessions = "pg_stat_activity where application_name = 'pgbench'"
      await until('its sessions end', async () => (await this.count('postgres', sessions)) === 0)
      if (errors.includes('error')) throw new Error(`pgbench: ${errors}`)
    }
  }

  async count(database: string, from: string): Promise<number> {
    const [row] = await this.server.query(`select count(*) from ${from}`, { database })
    return Number(row?.['count'])
  }

  /** Throws with some of the rows that only one of them has. */
  async requireEqual(): Promise<void> {
    for (const table of [...KEYED, HISTORY]) {
      const [original, copy] = await Promise.all([
        this.#rows(this.original, table),
        this.#rows(this.copy, table),
      ])
      const beyond = (rows: string[], others: string[]) => {
        const known = new Set(others)
        return rows.filter((row) => !known.has(row)).slice(0, 2)
      }
      deepEqual(
        { table, rows: copy.length, only: beyond(copy, original) },
        { table, rows: original.length, only: beyond(original, copy) },
      )
    }
  }

  /** Each different row, with how often it is there. */
  async #rows(database: string, table: string): Promise<string[]> {
    // Like Debezium, the source drops the last zeros of a numeric without a scale: 1.500 is 1.5.
    const isTrimmed = database === this.original && table === 'everything'
    const row = isTrimmed ? "t #= hstore('free', trim_scale(free)::text)" : 't'
    const sql = `select count(*) || ' × ' || (${row})::text as text from ${table} as t
      group by (${row})::text`
    return (await this.server.query<{ text: string }>(sql, { database })).map(({ text }) => text)
  }

  get #options() {
    return { env: { ...process.env, ...this.server.variables(this.original) } }
  }

  async #run(database: string, sql: string): Promise<void> {
    await this.server.query(sql, { database })
  }
}
