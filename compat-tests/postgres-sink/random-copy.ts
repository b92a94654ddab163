/**
 * Random tables go through the source, JsonConverter and the sink. Each column ends equal. Only if
 * events cannot carry what has happened to it may it differ, and then a status names it.
 */
import { ok } from 'node:assert/strict'
import type pg from 'pg'
import { inChunks } from '../../src/base/in-chunks.ts'
import { headerBytes } from '../../src/services/connect/converters/java-text.ts'
import { jsonConverter } from '../../src/services/connect/converters/json/json-converter.ts'
import { SeededRandom } from '../../test/sim/seeded-random.ts'
import { DEBEZIUM_DEFAULTS } from '../postgres-source/cases.ts'
import { Pipeline } from '../postgres-source/harness.ts'
import { check } from '../runner/check.ts'
import type { Postgres } from '../servers/postgres.ts'
import { EVOLVE, type Given, Sink, UPSERT } from './harness.ts'
import { type RandomColumn, RandomTable } from './random-table.ts'
import { OWN_TYPES, SQL_TYPES } from './sql-types.ts'
import { sinkTo } from './worker.ts'

const STRINGS = {
  'decimal.handling.mode': 'string',
  'time.precision.mode': 'isostring',
  'interval.handling.mode': 'string',
}
const UNKNOWN = { 'include.unknown.datatypes': 'true', 'hstore.handling.mode': 'map' }

/** Seeds take these in turn. Unless the sink creates the tables, they have the source's types. */
const SETUPS = [
  { createsTables: true, hasSchemas: true },
  { createsTables: false, hasSchemas: true, source: UNKNOWN },
  { createsTables: false, hasSchemas: false, sink: { 'column.types.match.source': 'true' } },
  { createsTables: true, hasSchemas: true, source: STRINGS },
  { createsTables: false, hasSchemas: true },
  { createsTables: false, hasSchemas: false, source: STRINGS },
]
/** These warnings are for consumers that do not read the source's header, and excuse nothing. */
const FOR_OTHERS = /that updates leave out/
const COLUMNS_OF_TABLE = 7
const ROUNDS = 3
const CHANGES_OF_ROUND = 6

export async function checkRandomCopy(server: Postgres, seed: number): Promise<void> {
  await check('consume', `random tables of every type end equal, seed ${seed}`, async () => {
    const [source, sink] = [new Pipeline(server, `random_${seed}`), new Sink(1)]
    await server.query(`create database ${source.name}`)
    const client = await server.connect(source.name)
    try {
      const tables = await copy(seed, client, source, sink)
      const faults = await faultsOf(tables, client, source, sink)
      ok(
        faults.length === 0,
        [...faults, JSON.stringify([source.progress, sink.progress])].join('\n'),
      )
    } finally {
      await Promise.all([source.stop(), sink.close()])
      await client.query(`select pg_drop_replication_slot(slot_name) from pg_replication_slots
        where not active`)
      await client.end()
    }
  })
}

async function copy(seed: number, client: pg.Client, source: Pipeline, sink: Sink) {
  const random = new SeededRandom(seed)
  const setup = SETUPS[seed % SETUPS.length]!
  const types = SQL_TYPES.filter(({ needsOwnColumn }) => !(needsOwnColumn && setup.createsTables))
    .map((type) => ({ type, order: random.next() }))
    .sort((one, other) => one.order - other.order)
    .map(({ type }) => type)
  await client.query(`${OWN_TYPES}; create schema copy; create table marks (id int primary key)`)
  const tables: RandomTable[] = []
  for (const some of inChunks(types, COLUMNS_OF_TABLE)) {
    const table = new RandomTable(`t${tables.length}`, random, setup.hasSchemas)
    tables.push(table)
    await client.query(table.create(some).join(';'))
    if (setup.createsTables) continue
    await client.query(`create table copy.${table.name} as table ${table.name} with no data;
      alter table copy.${table.name} add primary key (id)`)
  }
  await source.start({ 'schema.include.list': 'public', ...DEBEZIUM_DEFAULTS, ...setup.source })
  const config = { ...sinkTo(source.server, `${source.name}?currentSchema=copy`), ...setup.sink }
  await sink.start(
    { name: 'copy', topics: 't', ...config, ...UPSERT, ...EVOLVE },
    { isTolerant: true },
  )
  await source.catchUp()
  for (let round = 0; round < ROUNDS; round++) {
    for (const table of tables) {
      const changes = Array.from({ length: CHANGES_OF_ROUND }, () => table.change())
      // A change of columns shows only in the next event.
      await client.query([...changes, table.insert()].join(';'))
    }
    await source.catchUp()
  }
  const records = await recordsOf(source, setup.hasSchemas)
  while (records.length > 0) await sink.send(records.splice(0, random.between(1, 60)))
  await sink.put()
  return tables
}

export function recordsOf({ events }: Pipeline, hasSchemas: boolean): Promise<Given[]> {
  const converter = jsonConverter({ 'schemas.enable': `${hasSchemas}` }, 'value')
  return Promise.all(
    events.map(async ({ table, record }) => ({
      topic: table,
      key: `${await converter.toBytes(table, record.key)}`,
      value: `${await converter.toBytes(table, record.value)}`,
      headers: Object.fromEntries(record.headers.map((h) => [h.key, `${headerBytes(h.data)}`])),
    })),
  )
}

async function faultsOf(tables: RandomTable[], client: pg.Client, source: Pipeline, sink: Sink) {
  const ofSource = source.progress.warnings?.filter((text) => !FOR_OTHERS.test(text))
  const told = JSON.stringify([ofSource, sink.progress])
  const named = new Set(told.match(/\w+/g))
  // The config leaves out the columns of unknown types, unless it has them sent.
  const sent = new Set(source.events.flatMap(({ after }) => Object.keys(after ?? {})))
  const faults: string[] = []
  for (const table of tables) {
    // Without tolerance the task would have failed here. Only a changed type is a reason for that.
    const refusal = sink.dead.find(({ message }) => message.includes(`."${table.name}":`))?.message
    if (refusal !== undefined) {
      if (!table.retyped.some((name) => refusal.includes(`"${name}"`))) faults.push(refusal)
      continue
    }
    // A warning has a limited number of names.
    const hasMore = new RegExp(String.raw`\.${table.name}\.\w+ and \d+ more`).test(told)
    for (const column of table.columns) {
      if (column.mayDiffer && (hasMore || named.has(column.name))) continue
      if (column.type.isUnknown && !sent.has(column.name)) continue
      const difference = await differenceIn(client, table, column)
      if (difference) faults.push(`${table.name}.${column.name} ${column.type.name}: ${difference}`)
    }
  }
  return faults
}

async function differenceIn(client: pg.Client, table: RandomTable, { name, type }: RandomColumn) {
  const form = type.hasSpellings ? '' : '::text'
  // With decimal.handling.mode=string, a new column is text, and has Debezium's words for infinity.
  const copied = `replace(replace(b.${name}::text, 'POSITIVE_', ''), 'NEGATIVE_', '-')`
  // Without a schema, a column that has only NULL is not created.
  await client.query(`alter table copy.${table.name} add if not exists ${name} text`)
  try {
    const { rows } = await client.query(`
      select left(a.${name}::text, 80) as original, left(b.${name}::text, 80) as copy
      from ${table.name} a full join copy.${table.name} b on a.id = b.id::${table.keyType}
      where a.${name}${form} is distinct from ${copied}::${type.name}${form}`)
    return rows.length === 0 ? undefined : JSON.stringify(rows[0])
  } catch (error) {
    return String(error)
  }
}
