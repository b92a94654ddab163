/** The source's task in this process, so that a check decides where it crashes. */
import { ok } from 'node:assert/strict'
import type { JsonObject } from '../../src/base/json/json.ts'
import { NodeClock } from '../../src/env/node/clock.ts'
import { openObjectStore } from '../../src/env/node/stores/open-store.ts'
import { quietLogger } from '../../src/env/quiet-logger.ts'
import type { ConnectRecord } from '../../src/services/connect/data/record.ts'
import type { Schema, Value } from '../../src/services/connect/data/schema.ts'
import type { Config } from '../../src/services/connect/plugins/definition.ts'
import type {
  HistoryEntry,
  SourceOffset,
  SourceTask,
  SourceTopics,
} from '../../src/services/connect/plugins/task.ts'
import { startPostgresSource } from '../../src/services/connect/postgres/source/task.ts'
import { taskSettingsOf } from '../../src/services/connect/runtime/prepare.ts'
import { hiddenColumnsOf } from '../../src/services/connect/runtime/worker/hidden-columns.ts'
import { validate } from '../../src/services/connect/validation/validate.ts'
import { type Notice, noticesIn } from '../../src/services/notices/notice.ts'
import { WITHOUT_TRANSFORMS } from '../../test/unit/services/connect/postgres/stale-rows.ts'
import { check } from '../runner/check.ts'
import type { Postgres } from '../servers/postgres.ts'
import { within } from '../servers/until.ts'
import { connectorOf } from './cases.ts'

export type Fields = Readonly<Record<string, unknown>>

export interface Event {
  readonly table: string
  readonly op: string
  readonly key: Fields | null
  readonly before: Fields | null
  readonly after: Fields | null
  readonly record: ConnectRecord
}

function fieldsOf(schema: Schema | null | undefined, value: unknown): Fields | null {
  if (schema?.type !== 'struct' || !Array.isArray(value)) return null
  return Object.fromEntries(schema.fields.map(({ name }, index) => [name, value[index]]))
}

function eventOf(record: ConnectRecord): Event[] {
  const { schema, value } = record.value
  if (schema?.type !== 'struct') return []
  const [before, after, , , op] = value as readonly Value[]
  const row = schema.fields[0]?.schema
  const table = record.topic.split('.').at(-1)!
  const key = fieldsOf(record.key.schema, record.key.value)
  return [
    { table, op: `${op}`, key, before: fieldsOf(row, before), after: fieldsOf(row, after), record },
  ]
}

/** Answers from the events. compat-tests/pipeline/snapshots.ts has real topics. */
function topicsOf(events: readonly Event[]): SourceTopics {
  const eventsOf = (topic: string) => events.filter(({ record }) => record.topic === topic)
  return {
    ...WITHOUT_TRANSFORMS,
    hasKeySchemas: true,
    holdsTable: (topic) => !topic.endsWith('.outbox'),
    unwritten: async (topics) => new Set(topics.filter((topic) => eventsOf(topic).length === 0)),
    async *staleKeys({ topic, keys }) {
      const last = new Map(eventsOf(topic).map((event) => [`${event.record.key.value}`, event]))
      for await (const some of keys()) for (const key of some) last.delete(`${key}`)
      yield []
      yield [...last.values()].filter(({ after }) => after).map(({ record }) => record.key.value)
    },
  }
}

/** One connector with a database of its own. `events`, `offset` and `history` stand for Kafka. */
export class Pipeline {
  server: Postgres
  readonly name: string
  readonly events: Event[] = []
  offset: SourceOffset | undefined
  readonly history = new Map<string, HistoryEntry>()
  progress: { phase?: string; warnings?: string[]; slotLagBytes?: number; snapshot?: Fields } = {}
  notices: Notice[] = []
  /** The warnings in the log of all tasks. */
  readonly logged: string[] = []
  config: Config = {}
  /** The gaps that only alert, whatever `config` is. */
  tolerated: string | undefined
  task: SourceTask | undefined
  #uncommitted: Event[] = []
  readonly #started: SourceTask[] = []
  /** The last row of `marks` that is written, and the last that has arrived. */
  #marks = 0
  #seen = 0

  constructor(server: Postgres, name: string) {
    this.server = server
    this.name = name
  }

  sql(text: string): Promise<Fields[]> {
    return this.server.query(text, { database: this.name })
  }

  /** A task that was started before is left as it is, like one that hangs. */
  async start(changes: Config = {}, signal = new AbortController().signal): Promise<void> {
    const tolerated = this.tolerated && { 'ottla.tolerated.gaps': this.tolerated }
    const given = { 'database.dbname': this.name, ...tolerated, ...this.config, ...changes }
    const { problems, settings } = validate(connectorOf(this.server, this.name, given))
    ok(settings, JSON.stringify(problems))
    const context = {
      name: settings.name,
      clusterId: 'cluster',
      config: settings.connector.config,
      hiddenColumns: hiddenColumnsOf(taskSettingsOf(settings)),
      showsRecords: true,
      clock: new NodeClock(),
      logger: { ...quietLogger, warn: (_: object, message: string) => this.logged.push(message) },
      signal,
      refuseAddress: () => undefined,
      openStore: openObjectStore,
      report: (progress: JsonObject) => {
        this.notices = noticesIn(progress['notices'])
        this.progress = { ...progress, warnings: this.notices.map(({ text }) => text) }
      },
    }
    this.#uncommitted = []
    const stored: SourceOffset[] = JSON.parse(JSON.stringify(this.offset ? [this.offset] : []))
    const history = JSON.parse(JSON.stringify([...this.history.values()]))
    this.task = await startPostgresSource(context, stored, history, topicsOf(this.events))
    this.#started.push(this.task)
  }

  /** Takes one batch, and commits if it may. Resolves to false at the end. */
  async step({ acknowledges = true } = {}): Promise<boolean> {
    const batch = await within('a batch', this.task!.poll())
    if (batch === undefined) return false
    this.#uncommitted.push(...batch.records.flatMap(eventOf))
    if (batch.offset === undefined) return true
    for (const event of this.#uncommitted) if (event.table !== 'marks') this.events.push(event)
    this.#seen = Number(
      this.#uncommitted.findLast(({ table }) => table === 'marks')?.after?.['id'] ?? this.#seen,
    )
    this.#uncommitted = []
    this.offset = batch.offset
    for (const entry of batch.history ?? []) {
      if (entry.value === null) this.history.delete(JSON.stringify(entry.id))
      else this.history.set(JSON.stringify(entry.id), entry)
    }
    if (acknowledges) await this.task!.committed(batch.offset)
    return true
  }

  /** Takes batches until all is there that has happened so far. The filters must have `marks`. */
  async catchUp(): Promise<void> {
    while (this.offset === undefined || this.offset.offset['snapshot']) await this.step()
    await this.sql(`insert into marks values (${++this.#marks})`)
    while (this.#seen < this.#marks) await this.step()
  }

  async stop(): Promise<void> {
    await Promise.all(this.#started.splice(0).map((task) => task.close()))
  }

  async restart(changes: Config = {}): Promise<void> {
    await this.stop()
    await this.start(changes)
  }

  /** Such as `c 1`, with the first column of the row. */
  summary(): string[] {
    return this.events.map(
      ({ op, before, after }) => `${op} ${Object.values(after ?? before ?? {})[0]}`,
    )
  }
}

export type Checks = Readonly<Record<string, (pipeline: Pipeline) => Promise<void>>>

/** Returns the checks with a source that alerts at each gap, and goes on. */
export function alerting(checks: Checks): Checks {
  const entries = Object.entries(checks).map(([name, body]) => [
    name,
    (pipeline: Pipeline) => body(Object.assign(pipeline, { tolerated: 'all' })),
  ])
  return Object.fromEntries(entries)
}

export async function runChecks(server: Postgres, checks: Checks, only = ''): Promise<void> {
  for (const [index, [name, body]] of Object.entries(checks).entries()) {
    if (!name.includes(only)) continue
    const pipeline = new Pipeline(server, `check_${index}`)
    await check('transactions', name, async () => {
      await server.query(`create database ${pipeline.name}`)
      await pipeline.sql('create table marks (id int primary key)')
      try {
        await body(pipeline)
      } finally {
        await pipeline.stop()
      }
    })
  }
}
