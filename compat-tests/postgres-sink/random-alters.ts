/**
 * A table is altered at random, while the source and the sink stop, start and take new snapshots.
 * No hidden value reaches an event. Each column ends equal in the copy, or the source's status names
 * it. After the new snapshot that the status asks for, all are equal and none is named.
 */
import { deepEqual, doesNotMatch, ok } from 'node:assert/strict'
import { inspect } from 'node:util'
import type pg from 'pg'
import { SeededRandom } from '../../test/sim/seeded-random.ts'
import { Pipeline } from '../postgres-source/harness.ts'
import { check } from '../runner/check.ts'
import type { Postgres } from '../servers/postgres.ts'
import { AlteredTable } from './altered-table.ts'
import { EVOLVE, Sink, UPSERT } from './harness.ts'
import { recordsOf } from './random-copy.ts'
import { sinkTo } from './worker.ts'

const STEPS = 30
const LOST_MASK = /The (?:masked|excluded) column (\S+) is now (\S+)\. Add that name/

export async function checkRandomAlters(server: Postgres, seed: number): Promise<void> {
  await check('consume', `a table that is altered at random ends equal, seed ${seed}`, async () => {
    await server.query(`create database altered_${seed}`)
    const client = await server.connect(`altered_${seed}`)
    const run = new Run(new Pipeline(server, `altered_${seed}`), client, new SeededRandom(seed))
    try {
      await run.alter()
      await run.verify()
    } catch (error) {
      throw new Error(`${error}\n${run.story.join('\n')}`)
    } finally {
      await run.close()
    }
  })
}

class Run {
  readonly story: string[] = []
  readonly #source: Pipeline
  readonly #client: pg.Client
  readonly #random: SeededRandom
  readonly #table: AlteredTable
  readonly #hidden: Record<string, string[]> = {
    'column.mask.with.3.chars': ['public.t.masked'],
    'column.mask.hash.v2.MD5.with.salt.x': ['public.t.hashed'],
    'column.truncate.to.1.chars': ['public.t.cut'],
    'column.exclude.list': ['public.t.excluded'],
  }
  #sink: Sink | undefined
  #isRunning = false
  /** The sink fails for good at a record with a key that its table lacks. */
  #sinkFailure: unknown

  constructor(source: Pipeline, client: pg.Client, random: SeededRandom) {
    this.#source = source
    source.tolerated = 'all'
    this.#client = client
    this.#random = random
    this.#table = new AlteredTable(random)
  }

  async alter(): Promise<void> {
    const [random, table] = [this.#random, this.#table]
    await this.#sql(`create schema copy; create table marks (id int primary key);
      create table signals (id serial primary key, type text, data text); ${table.create()}`)
    await this.#catchUp()
    const actions = [
      () => this.#sql(table.changeRows()),
      () => this.#sql(table.changeRows()),
      () => this.#sql(table.alter()),
      () => this.#sql(`${table.alter()}; ${table.changeRows()}`),
      () => (random.oneIn(2) ? this.#stop() : this.#catchUp()),
      () => (random.oneIn(6) ? this.#reset() : this.#feedSink()),
    ]
    for (let step = 0; step < STEPS; step++) await random.pick(actions)()
  }

  async verify(): Promise<void> {
    const table = this.#table
    await this.#sql(table.insert())
    await this.#catchUp()
    await this.#stop()
    await this.#catchUp()
    await this.#feedSink()
    const named = this.#named()
    const untouched = table.columns.filter(({ isUntouched }) => isUntouched)
    ok(!untouched.some(({ name }) => named.includes(name)), `the status names ${named}`)
    // A snapshot does not remove the rows of former keys, and the status says so.
    if (this.#source.logged.some((message) => message.includes('former keys'))) {
      await this.#sink?.close()
      await this.#sql('drop schema copy cascade; create schema copy')
      this.#source.events.length = 0
      ;[this.#sink, this.#sinkFailure] = [undefined, undefined]
    } else await this.#assertEqual(named)
    if (this.#random.oneIn(2)) await this.#reset()
    else {
      const data = `{"data-collections": ["public.${table.name}"]}`
      await this.#sql(`insert into signals (type, data) values ('execute-snapshot', '${data}')`)
    }
    do await this.#catchUp()
    while (this.#source.offset?.offset['incremental'])
    await this.#feedSink()
    await this.#assertEqual([])
    await this.#stop()
    await this.#catchUp()
    deepEqual(this.#named(), [])
  }

  async close(): Promise<void> {
    await Promise.all([this.#source.stop(), this.#sink?.close()])
    await this.#client.query(`select pg_drop_replication_slot(slot_name) from pg_replication_slots
      where not active`)
    await this.#client.end()
  }

  async #sql(text: string): Promise<void> {
    this.story.push(text.replace(/\s+/g, ' '))
    await this.#client.query(text)
  }

  async #stop(): Promise<void> {
    this.story.push('stop')
    this.#isRunning = false
    await this.#source.stop()
  }

  async #reset(): Promise<void> {
    await this.#stop()
    this.story.push('reset')
    this.#source.offset = undefined
  }

  /** Starts the source if need be. Like a user, it adds the name that a failure asks for. */
  async #catchUp(): Promise<void> {
    this.story.push('catch up')
    const source = this.#source
    try {
      const lists = Object.entries(this.#hidden).map(([key, names]) => [key, `${names}`])
      const config = {
        'schema.include.list': 'public',
        'signal.data.collection': 'public.signals',
        // The lists keep the names that columns had before their table was renamed.
        'ottla.unmatched.patterns': `${Object.values(this.#hidden)}`,
      }
      if (!this.#isRunning) await source.start({ ...config, ...Object.fromEntries(lists) })
      this.#isRunning = true
      await source.catchUp()
    } catch (error) {
      const [, old = '', now = ''] = LOST_MASK.exec(`${error}`) ?? []
      const lists = Object.values(this.#hidden).filter((names) => names.includes(old))
      if (lists.every((names) => names.includes(now))) throw error
      for (const names of lists) names.push(now)
      await this.#stop()
      this.story.push(`hide ${now} like ${old}`)
      return this.#catchUp()
    }
    const stored = [source.events.map(({ record }) => record), source.history, source.progress]
    doesNotMatch(inspect(stored, { depth: null, maxArrayLength: null }), /SECRET/)
  }

  /** Starts a new sink, which goes on from its stored offsets, and gives it the events so far. */
  async #feedSink(): Promise<void> {
    const source = this.#source
    const records = await recordsOf(source, true)
    source.events.length = 0
    if (records.length === 0 || this.#sinkFailure) return
    this.story.push('feed the sink')
    await this.#sink?.close()
    this.#sink = new Sink(1)
    const config = sinkTo(source.server, `${source.name}?currentSchema=copy`)
    await this.#sink.start({ name: 'copy', topics: 't', ...config, ...UPSERT, ...EVOLVE }, {})
    await this.#sink.put(...records).catch((error: unknown) => {
      this.#sinkFailure = error
    })
  }

  #named(): string[] {
    const told = this.#source.progress.warnings?.filter((text) => text.includes('ALTER TABLE'))
    return `${told}`.match(new RegExp(String.raw`(?<=public\.${this.#table.name}\.)\w+`, 'g')) ?? []
  }

  async #assertEqual(excused: readonly string[]): Promise<void> {
    if (this.#sinkFailure) throw this.#sinkFailure
    const { name: table, columns } = this.#table
    const hidden = Object.values(this.#hidden).flat()
    const names = ['id', 'code', ...columns.map(({ name }) => name)].filter(
      (name) => !excused.includes(name) && !hidden.includes(`public.${table}.${name}`),
    )
    const rowsOf = async (schema: string) => {
      const selected = names.map((name) => `${name}::text`)
      return (await this.#client.query(`select ${selected} from ${schema}.${table} order by 1`))
        .rows
    }
    deepEqual(await rowsOf('copy'), await rowsOf('public'))
  }
}
