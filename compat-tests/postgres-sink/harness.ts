/** The sink's task in this process, on a real server, so that a check decides what each batch has. */
import { ok } from 'node:assert/strict'
import type pg from 'pg'
import type { JsonObject } from '../../src/base/json/json.ts'
import { type Position, partitionKey } from '../../src/client/topic-partition.ts'
import { NodeClock } from '../../src/env/node/clock.ts'
import { quietLogger } from '../../src/env/quiet-logger.ts'
import { jsonConverter } from '../../src/services/connect/converters/json/json-converter.ts'
import type { SinkRecord } from '../../src/services/connect/data/record.ts'
import type { Data } from '../../src/services/connect/data/schema.ts'
import type { Config } from '../../src/services/connect/plugins/definition.ts'
import type { SinkContext, SinkTask } from '../../src/services/connect/plugins/task.ts'
import { startPostgresSink } from '../../src/services/connect/postgres/sink/task.ts'
import { validate } from '../../src/services/connect/validation/validate.ts'
import { isHarm, noticesIn } from '../../src/services/notices/notice.ts'
import { check } from '../runner/check.ts'
import type { Postgres } from '../servers/postgres.ts'

/** A key or a value is JSON text, or what `JSON.stringify` takes. `schema` makes it one with a schema. */
export interface Given {
  readonly topic?: string
  readonly partition?: number
  readonly key?: unknown
  readonly value: unknown
  readonly headers?: Readonly<Record<string, string>>
}

export interface Start {
  readonly isTolerant?: boolean
  readonly partitions?: number
  readonly clock?: NodeClock
  /** Stands for the state in the cluster, by topic. */
  readonly state?: Map<string, JsonObject | undefined>
  /** False hands over each batch whole. By default the sink may draft it, as in a worker. */
  readonly usesDrafts?: boolean
  /** Of the group, and the version of each partition. */
  readonly offsets?: readonly (readonly [offset: number, version: string])[]
  /** Runs while the transaction is open. */
  readonly onReject?: () => Promise<void>
}

export const UPSERT = {
  'insert.mode': 'upsert',
  'primary.key.mode': 'record_key',
  'delete.enabled': 'true',
}
export const EVOLVE = { 'schema.evolution': 'basic' }
export const TOAST = '__debezium_unavailable_value'

export const field = (name: string, type: string, more: object = {}) => ({
  field: name,
  type,
  optional: true,
  ...more,
})
export const struct = (fields: readonly object[], payload: object, name?: string) => ({
  schema: { type: 'struct', fields, name },
  payload,
})

export function envelope(op: string, after: unknown, source: object = {}) {
  return { before: null, after, source, op }
}

/** A record of Debezium whose key is `id`. */
export function change(op: string, row: Record<string, unknown>, more: Partial<Given> = {}): Given {
  return { key: { id: row['id'] }, value: envelope(op, op === 'd' ? null : row), ...more }
}

const converters = [false, true].map((has) =>
  jsonConverter({ 'schemas.enable': `${has}` }, 'value'),
)

async function dataOf(json: unknown): Promise<Data> {
  const text = typeof json === 'string' ? json : JSON.stringify(json ?? null)
  const converter = converters[Number(text.startsWith('{"schema":'))]!
  return converter.fromBytes('t', text === 'null' ? null : Buffer.from(text))
}

export class Sink {
  readonly dead: { readonly offset: number; readonly message: string }[] = []
  readonly stored = new Map<string, number>()
  progress: JsonObject = {}
  /** The records that the sink has counted as written. */
  written = 0
  /** The number of batches with records that the sink has taken as drafts. */
  drafts = 0
  #usesDrafts = true
  readonly #next = new Map<string, number>()
  readonly #partitions: number
  #task: SinkTask | undefined

  constructor(partitions: number) {
    this.#partitions = partitions
  }

  async start(config: Config, start: Start): Promise<void> {
    const { isTolerant, offsets, onReject, usesDrafts = true, state = new Map() } = start
    this.#usesDrafts = usesDrafts
    const { problems, settings } = validate(config)
    ok(settings, JSON.stringify(problems))
    const unused = () => {
      throw new Error('the sink has no use for this')
    }
    const context: SinkContext = {
      name: settings.name,
      clusterId: 'cluster',
      config: settings.connector.config,
      clock: start.clock ?? new NodeClock(),
      logger: quietLogger,
      signal: new AbortController().signal,
      refuseAddress: () => undefined,
      openStore: unused,
      state: {
        read: ({ topic }) => state.get(topic),
        write: async (entries) => {
          for (const [{ topic }, value] of entries) state.set(topic, value ?? undefined)
        },
      },
      report: (progress) => {
        this.progress = progress
      },
      countWritten: (records) => {
        this.written += records
      },
      reject: async ({ origin }, error) => {
        await onReject?.()
        if (!isTolerant) throw error
        this.dead.push({ offset: origin.offset, message: error.message })
      },
    }
    this.#task = await startPostgresSink(context)
    await this.#open('t', offsets)
  }

  /** The kind and the subject of each notice that alerts, without the schema and the quotes. */
  get harms(): string[] {
    return noticesIn(this.progress['notices'])
      .filter(isHarm)
      .map(({ kind, subject }) => `${kind} ${subject.replace(/"scene\d+"\.|"/g, '')}`)
  }

  /** Where the task reads next. */
  next(partition = 0): number | undefined {
    return this.#next.get(partitionKey({ topic: 't', partition }))
  }

  /** One batch, and as many empty ones as it takes to learn its outcome. */
  async put(...given: readonly Given[]): Promise<void> {
    await this.send(given)
    for (let round = 0; round < 2; round++) await this.send([])
  }

  /** `onDrafted` runs between the last record of a draft and its `put`. */
  async send(given: readonly Given[], onDrafted?: () => Promise<void>): Promise<void> {
    const records: SinkRecord[] = []
    const positions = new Map<string, Position>()
    for (const { topic = 't', partition = 0, key, value, headers = {} } of given) {
      const id = partitionKey({ topic, partition })
      if (!this.#next.has(id)) await this.#open(topic)
      const offset = this.#next.get(id)!
      this.#next.set(id, offset + 1)
      positions.set(id, { topic, partition, offset: offset + 1 })
      records.push({
        topic,
        key: await dataOf(key),
        value: await dataOf(value),
        headers: Object.entries(headers).map(([name, text]) => ({
          key: name,
          data: { schema: { type: 'bytes', isOptional: true }, value: Buffer.from(text) },
        })),
        timestampMs: 0,
        origin: { topic, partition, offset },
      })
    }
    const batch = { records, positions: [...positions.values()] }
    const draft = this.#usesDrafts ? this.#task!.draft?.() : undefined
    const isDrafted = draft !== undefined && records.every((record) => draft.add(record))
    if (isDrafted && records.length > 0) this.drafts++
    await onDrafted?.()
    const stored = await (isDrafted
      ? draft.put(batch.positions, async () => records)
      : this.#task!.put(batch))
    for (const position of stored) this.stored.set(partitionKey(position), position.offset)
  }

  async close(): Promise<void> {
    await this.#task?.close()
  }

  async #open(topic: string, offsets: Start['offsets'] = []): Promise<void> {
    const partitions = Array.from({ length: this.#partitions }, (_, partition) => {
      const [offset = 0, offsetsVersion = 'first'] = offsets[partition] ?? []
      return { topic, partition, offset, offsetsVersion }
    })
    for (const position of await this.#task!.open(partitions, partitions)) {
      this.#next.set(partitionKey(position), position.offset)
    }
  }
}

/** A schema of its own for one check. */
export class Scene {
  readonly server: Postgres
  readonly schema: string
  readonly #client: pg.Client
  readonly #sinks: Sink[] = []

  constructor(server: Postgres, client: pg.Client, schema: string) {
    this.server = server
    this.#client = client
    this.schema = schema
  }

  async run(sql: string): Promise<void> {
    await this.#client.query(sql)
  }

  /** Each row as `psql -At` prints it, but with NULL. */
  async rows(sql: string): Promise<string[]> {
    const types = { getTypeParser: () => (text: string) => text }
    const { rows } = await this.#client.query({ text: sql, rowMode: 'array', types })
    return rows.map((row) => row.map((text) => text ?? 'NULL').join('|'))
  }

  columns(table: string): Promise<string[]> {
    return this.rows(`select attname || ' ' || format_type(atttypid, atttypmod) from pg_attribute
      where attrelid = '${table}'::regclass and attnum > 0 and not attisdropped order by attnum`)
  }

  async sink(config: Config = {}, start: Start = {}): Promise<Sink> {
    const { host, connectorPort: port, user, password } = this.server
    const sink = new Sink(start.partitions ?? 1)
    this.#sinks.push(sink)
    const all = {
      name: this.schema,
      'connector.class': 'io.debezium.connector.jdbc.JdbcSinkConnector',
      topics: 't',
      'connection.url': `jdbc:postgresql://${host}:${port}/postgres?sslmode=disable&user=${user}&currentSchema=${this.schema}`,
      'connection.password': password,
      ...config,
    }
    await sink.start(all, start)
    return sink
  }

  async close(): Promise<void> {
    await Promise.all(this.#sinks.map((sink) => sink.close()))
  }
}

export type Checks = Readonly<Record<string, (scene: Scene) => Promise<void>>>

let scenes = 0

export async function runChecks(server: Postgres, checks: Checks, only = ''): Promise<void> {
  const client = await server.connect()
  for (const [name, body] of Object.entries(checks)) {
    if (!name.includes(only)) continue
    const scene = new Scene(server, client, `scene${++scenes}`)
    await scene.run(`create schema ${scene.schema}; set search_path = ${scene.schema}, public`)
    await check('consume', name, () => body(scene).finally(() => scene.close()))
  }
  await client.end()
}
