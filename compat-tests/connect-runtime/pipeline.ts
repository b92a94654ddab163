import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileSink } from '../connect-api/worker.ts'
import type { Postgres } from '../servers/postgres.ts'
import { until } from '../servers/until.ts'

const ROWS = 2_000
const PLAIN_JSON = {
  'key.converter.schemas.enable': 'false',
  'value.converter.schemas.enable': 'false',
}

interface Task {
  readonly trace: string
  readonly worker_id: string
}

/** A table that the connector `db` writes to a topic, and `lake` from there into files. */
export class Pipeline {
  /** Of the worker that answers. */
  url = ''
  readonly sink: object
  readonly #postgres: Postgres
  readonly #folder: string
  #rows = 0

  constructor(postgres: Postgres, folder: string) {
    const converters = { 'value.converter': 'JsonConverter', 'key.converter': 'StringConverter' }
    this.sink = { ...fileSink(folder), ...PLAIN_JSON, ...converters }
    this.#postgres = postgres
    this.#folder = folder
  }

  async create(): Promise<void> {
    const postgres = this.#postgres
    await postgres.query('create table t (id int primary key)')
    await this.insert()
    await this.call('PUT', 'lake/config', {
      ...{ ...this.sink, topics: '', 'topics.regex': 'db\\..*' },
      ...{ 'flush.size': '500', 'rotate.schedule.interval.ms': '1000', timezone: 'UTC' },
    })
    await this.call('PUT', 'db/config', {
      ...{ 'connector.class': 'PostgresConnector', 'topic.prefix': 'db', ...PLAIN_JSON },
      ...{ 'database.hostname': postgres.host, 'database.port': `${postgres.port}` },
      ...{ 'database.user': postgres.user, 'database.password': postgres.password },
      ...{ 'database.dbname': 'postgres', 'topic.creation.default.partitions': '3' },
    })
  }

  readonly call = async (method: string, path: string, body?: object) => {
    const headers = { 'content-type': 'application/json' }
    const response = await fetch(`${this.url}/connectors/${path}`, {
      method,
      headers,
      body: JSON.stringify(body),
    })
    const text = await response.text()
    assert.ok(response.ok, text)
    return text === '' ? undefined : JSON.parse(text)
  }

  readonly untilTask = (name: string, state: string): Promise<Task> =>
    until(`${name} is ${state}`, async () => {
      const [task] = (await this.call('GET', `${name}/status`)).tasks
      return task?.state === state && task
    })

  readonly insert = async (): Promise<void> => {
    const first = this.#rows + 1
    this.#rows += ROWS
    await this.#postgres.query(`insert into t select generate_series(${first}, ${this.#rows})`)
  }

  readonly linesOf = (topic: string): string[] => {
    const root = join(this.#folder, 'lake', 'topics', topic)
    const pathsIn = (folder: string) => readdirSync(folder).map((name) => join(folder, name))
    // No deeper: the folder of an unfinished file may go at any moment.
    const paths = existsSync(root) ? pathsIn(root).flatMap(pathsIn) : []
    const texts = paths
      .filter((path) => path.endsWith('.json'))
      .map((path) => readFileSync(path, 'utf8'))
    return texts.join('').split('\n').slice(0, -1)
  }

  readonly eachRowArrivesOnce = async (): Promise<void> => {
    const rows = this.#rows
    const ids = () => this.linesOf('db.public.t').map((line): number => JSON.parse(line).after.id)
    await until(`the files have ${rows} rows`, () => new Set(ids()).size >= rows)
    assert.deepEqual(
      ids().sort((one, other) => one - other),
      Array.from({ length: rows }, (_, index) => index + 1),
    )
  }
}
