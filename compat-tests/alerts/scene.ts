import { deepEqual, ok } from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { delimiter, dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { isDeepStrictEqual } from 'node:util'
import { workFolder } from '../operations/stateful-set.ts'
import { type Config, configIn } from '../pipeline/site.ts'
import { Command } from '../runner/command.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { type Postgres, postgresProgram } from '../servers/postgres.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'
import type { Stage } from './stage.ts'

/** Changes to the config of a guide. Undefined removes a key. */
type Changes = Readonly<Record<string, string | undefined>>

/** How a copy differs from that of the guides. `sql` runs before its source starts. */
export interface Setup {
  readonly sql?: string
  readonly source?: Changes
  readonly sink?: Changes
}

export const DEADLINE_MS = 120_000

/** Waits until `read` gives what is expected, and else fails with the difference. */
export async function becomes(read: () => unknown, expected: unknown, deadlineMs = DEADLINE_MS) {
  let found: unknown
  const isThere = async () => {
    found = await Promise.resolve(read()).catch(String)
    return isDeepStrictEqual(found, expected)
  }
  await until('equal', isThere, deadlineMs, 500).catch(() => deepEqual(found, expected))
}

/** One user's databases and work. The original database, a query and a webhook have its `name`. */
export class Scene {
  readonly stage: Stage
  readonly name: string
  readonly source: string
  /** The name of the sink, and of the database that it writes. */
  readonly sink: string
  /** The topic of the table `t`. */
  readonly topic: string
  readonly folder = mkdtempSync(join(workFolder, 'scene-'))
  /** These run at the end, the last one first. */
  readonly cleanups: (() => unknown)[] = []
  readonly #connections = new Map<string, ReturnType<Postgres['connect']>>()

  constructor(stage: Stage, name: string) {
    this.stage = stage
    this.name = name
    this.source = `${name}_source`
    this.sink = `${name}_sink`
    this.topic = `${name}.public.t`
  }

  /** Starts a command in a shell in which `ottla` and `psql` reach the servers of the stage. */
  start(line: string): Command {
    const { server, cluster, addressOf } = this.stage
    const environment = {
      ...server.variables(),
      OTTLA_BROKERS: cluster.address,
      OTTLA_CONNECT_URL: `http://${addressOf('connect')}`,
      PATH: `${dirname(postgresProgram('psql'))}${delimiter}${process.env['PATH']}`,
    }
    const script = `ottla() { "${process.execPath}" "${ottlaMain}" "$@"; }\n${line}`
    const command = new Command('bash', ['-ec', script], {
      environment,
      folder: this.folder,
      isGroup: true,
    })
    this.cleanups.push(() => command.end('SIGKILL'))
    return command
  }

  async shell(line: string): Promise<string> {
    const { code, stdout, stderr } = await this.start(line).finish()
    ok(code === 0, `${line}\n${stdout}${stderr}`)
    return stdout.toString()
  }

  /** Resolves to the rows of the last statement, each as text, sorted. */
  async sql(statements: string, database = this.name): Promise<string[]> {
    const { server } = this.stage
    const connection = await this.#connections.getOrInsertComputed(database, async () => {
      await server.query(`create database ${database}`)
      return server.connect(database)
    })
    const types = { getTypeParser: () => String }
    const results = [await connection.query({ text: statements, rowMode: 'array', types })].flat()
    return results
      .at(-1)!
      .rows.map((row) => row.map(String).join('|'))
      .sort()
  }

  /** Waits until a query has the same rows in the copy as in the original. */
  async copied(query = 'table t', ofCopy = query): Promise<void> {
    await becomes(() => this.sql(ofCopy, this.sink), await this.sql(query))
  }

  async valuesIn(topic: string): Promise<string[]> {
    const printed = await this.shell(`ottla consume ${topic} --from start --exit --committed`)
    return printed.split('\n').slice(0, -1)
  }

  async call(service: string, method: string, path: string, body?: object) {
    const response = await fetch(`http://${this.stage.addressOf(service)}${path}`, {
      method,
      headers: { 'content-type': 'application/json', connection: 'close' },
      ...(body && { body: JSON.stringify(body) }),
    })
    const answer = await response.text()
    ok(response.ok, `${method} ${path}: ${answer}`)
    return JSON.parse(answer || 'null')
  }

  async startSource(changes: Changes = {}): Promise<void> {
    const { host, port, user, password } = this.stage.server
    await this.#create(this.source, {
      ...configIn('pipeline', 'topic.prefix'),
      'database.hostname': host,
      'database.port': `${port}`,
      'database.user': user,
      'database.password': password,
      'database.dbname': this.name,
      'topic.prefix': this.name,
      'slot.name': this.name,
      'ottla.tolerated.gaps': 'all',
      ...changes,
    })
  }

  async sinkConfig(changes: Changes): Promise<Changes> {
    const { host, port, user, password } = this.stage.server
    await this.sql('select', this.sink)
    return {
      ...configIn('postgres-sink'),
      topics: undefined,
      'topics.regex': 'topics' in changes ? undefined : `${this.name}\\.public\\..*`,
      'connection.url': `jdbc:postgresql://${host}:${port}/${this.sink}`,
      'connection.username': user,
      'connection.password': password,
      ...changes,
    }
  }

  async startSink(changes: Changes = {}, name = this.sink): Promise<void> {
    await this.#create(name, await this.sinkConfig(changes))
  }

  /** Starts a source and a sink, and waits for the copy of a table `t` with two rows. */
  async startCopy(more: Setup = {}): Promise<void> {
    await this.createTable(more.sql)
    await Promise.all([this.startSource(more.source), this.startSink(more.sink)])
    await this.copied('select id, n from t')
  }

  async createTable(more = ''): Promise<void> {
    await this.sql(`create table t (id int primary key, n int);
      insert into t values (1, 10), (2, 20); ${more}`)
  }

  async startLake(name: string, changes: Changes): Promise<void> {
    await this.#create(name, {
      ...configIn('lake-sink'),
      'value.converter.schemas.enable': undefined,
      'behavior.on.null.values': 'ignore',
      'store.url': `file://${this.folder}/${name}`,
      ...changes,
    })
  }

  /** Waits until the last event of each row in the Parquet files has the table's values. */
  async filed(lake: string, table: string, value: string): Promise<void> {
    const files = `${lake}/topics/${this.name}.public.${table}/**/*.parquet`
    const query = `select id || '|' || (${value}) as line from (
      select op, after.* from read_parquet('${files}', union_by_name = true)
      qualify _offset = max(_offset) over (partition by coalesce(after.id, before.id))
      ) where op <> 'd' order by line`
    const expected = await this.sql(`select id, ${value} from ${table}`)
    const read = async () => JSON.parse(await this.shell(`ottla sql -o json "${query}"`))
    await becomes(
      read,
      expected.map((line) => ({ line })),
    )
  }

  writeScript(sql: string): void {
    writeFileSync(join(this.folder, 'query.sql'), sql)
  }

  async startQuery(sql: string): Promise<void> {
    this.writeScript(sql)
    await this.call('sql', 'PUT', `/queries/${this.name}`, { sql })
    this.cleanups.push(() => this.call('sql', 'DELETE', `/queries/${this.name}`))
  }

  /** Resolves to the receiver, which answers with its `status` and keeps what it has accepted. */
  async startWebhook(topic: string, options = '') {
    const receiver = { status: 200, bodies: new Set<string>() }
    const http = createServer(async (request, response) => {
      const body = await text(request).catch(() => undefined)
      if (body !== undefined && receiver.status === 200) receiver.bodies.add(body)
      response.writeHead(receiver.status).end()
    })
    const port = await freePort()
    await once(http.listen(port, '127.0.0.1'), 'listening')
    this.cleanups.push(() => http.close())
    const all = `--from start --payload raw --url http://127.0.0.1:${port}/ ${options}`
    await this.shell(`ottla subscription create ${this.name} -t ${topic} ${all}`)
    return receiver
  }

  async close(): Promise<void> {
    for (const cleanup of this.cleanups.toReversed()) await Promise.allSettled([cleanup()])
    for (const connection of this.#connections.values()) await (await connection).end()
  }

  async #create(name: string, config: Changes): Promise<void> {
    await this.call('connect', 'PUT', `/connectors/${name}/config`, config)
    this.cleanups.push(() => this.call('connect', 'DELETE', `/connectors/${name}`))
  }
}

/** The keys with which a sink writes a topic of plain JSON to a table. */
export function plainTo(table: string, topics: string): Config {
  return {
    topics,
    'collection.name.format': table,
    'key.converter.schemas.enable': 'false',
    'value.converter.schemas.enable': 'false',
  }
}
