// Transforms and Protobuf in real connectors: from PostgreSQL to a topic, and on to tables and files.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { Config } from '../../src/services/connect/plugins/definition.ts'
import { prefixed } from '../../test/unit/services/connect/open-plugins.ts'
import { configOf } from '../../test/unit/services/connect/transforms/examples.ts'
import { PLAIN_JSON, Site } from '../lake/site.ts'
import { check, print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { compatFolder, protoc, python } from '../runner/toolchains.ts'
import { startOttla } from '../servers/ottla.ts'
import { postgresVersion, startPostgres } from '../servers/postgres.ts'
import { freePort } from '../servers/readiness.ts'
import { testSettings } from '../servers/server.ts'
import { until } from '../servers/until.ts'

print({ client: 'transforms and Protobuf in connectors', version: `PostgreSQL ${postgresVersion}` })
const postgres = await startPostgres()
const registryPort = await freePort()
const broker = await startOttla({
  ...testSettings,
  'ottla.schema.registry.port': `${registryPort}`,
})
const site = new Site(broker, registryPort)

const PROTOBUF = {
  'key.converter': 'io.confluent.connect.protobuf.ProtobufConverter',
  'value.converter': 'io.confluent.connect.protobuf.ProtobufConverter',
  'key.converter.schema.registry.url': site.registryUrl,
  'value.converter.schema.registry.url': site.registryUrl,
}
const SINK = {
  'connector.class': 'io.debezium.connector.jdbc.JdbcSinkConnector',
  'connection.url': `jdbc:postgresql://${postgres.host}:${postgres.port}/postgres`,
  'connection.username': postgres.user,
  'connection.password': postgres.password,
}
const WITHOUT_TOMBSTONES = { predicates: 'p', 'predicates.p.type': 'RecordIsTombstone' }
const FILTER = { type: 'Filter', predicate: 'p' }

const put = (name: string, config: Config) => site.call('PUT', `/${name}/config`, config)
const rowsOf = (table: string) => postgres.query(`select t::text from ${table} t order by 1`)

/** Copies the table NAME to NAME_copy, through the topic of that name. */
async function copy(name: string, more: Config): Promise<void> {
  const { host: hostname, port, user, password } = postgres
  await postgres.query(`create table ${name}_copy (like ${name} including indexes)`)
  await site.createTopic(`${name}_copy`, 1)
  await put(name, {
    'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
    ...prefixed('database', { hostname, port: `${port}`, user, password, dbname: 'postgres' }),
    ...{ 'topic.prefix': 'shop', 'slot.name': name, 'table.include.list': `public.${name}` },
    ...{ 'publication.name': name, 'publication.autocreate.mode': 'filtered' },
    ...configOf({
      type: 'ByLogicalTableRouter',
      'topic.regex': 'shop.public.(.*)',
      'topic.replacement': '$1_copy',
    }),
    ...PROTOBUF,
    ...more,
  })
  await put(`${name}_copy`, {
    topics: `${name}_copy`,
    ...{ 'insert.mode': 'upsert', 'primary.key.mode': 'record_key', 'delete.enabled': 'true' },
    ...configOf({ type: 'ReplaceField$Key', include: 'id' }),
    ...SINK,
    ...PROTOBUF,
  })
  await copied(name)
}

async function copied(name: string): Promise<void> {
  const idsOf = (table: string) => postgres.query(`select id from ${table} order by 1`)
  await until(`the copy of ${name} has its rows`, async () => {
    for (const task of [await site.taskOf(name), await site.taskOf(`${name}_copy`)]) {
      assert.notEqual(task?.state, 'FAILED', task?.trace)
    }
    return isDeepStrictEqual(await idsOf(name), await idsOf(`${name}_copy`))
  })
  assert.deepEqual(await rowsOf(`${name}_copy`), await rowsOf(name))
}

try {
  await site.startWorker()

  await check(
    'produce',
    'a table arrives equal through Protobuf, also when it changes',
    async () => {
      await postgres.query(`
      create table wide (id bigint primary key, gone text, small smallint default 5, flag boolean,
        price numeric(30, 2), free numeric, day date, clock time, at timestamp, zoned timestamptz,
        doc jsonb, bits bit(10), blob bytea, tags text[], prices numeric(5, 1)[], place point);
      insert into wide values
        (9007199254740993, 'é', -1, true, -1e27, 1.125, '0044-03-15 BC', '23:59:59.999999',
          '1969-12-31 23:59:59.000001', now(), '{"a":1}', '0100000001', '\\xff', '{a,""}', '{1.5}',
          '(1,0)'),
        (0, '', 0, false, 0, 0, 'epoch', '00:00', 'epoch', 'epoch', 'null', null, '', '{}', '{}',
          '(0,0)');
      insert into wide (id, small) values (1, null), (2, null)`)
      await copy('wide', {})
      await postgres.query(`
      alter table wide drop gone; alter table wide_copy drop gone;
      update wide set id = 3, tags = null where id = 0; delete from wide where id = 2`)
      await copied('wide')
    },
  )

  await check(
    'consume',
    "Confluent's deserializer reads it, with NULL apart from zero",
    async () => {
      await postgres.query(`
      create table stock (id int primary key, n bigint, price numeric(9, 2), day date,
        clock time(3), at timestamp(3), counts int[]);
      insert into stock values
        (1, 0, -1.28, '2024-02-29', '01:02:03.004', '1969-12-31 23:59:59.999', '{0,-5}');
      insert into stock values (2)`)
      await copy('stock', { 'time.precision.mode': 'connect' })
      const script = join(compatFolder, 'transforms/read_protobuf.py')
      const words = [broker.address, site.registryUrl, protoc(), site.folder, 'stock_copy', '2']
      const { stdout } = await run(python(), [script, ...words])
      const keyOf = (id: number) => ({ id, __dbz__physicalTableIdentifier: 'shop.public.stock' })
      const full = {
        id: 1,
        n: '0',
        price: { value: 'gA==', precision: 3, scale: 2 },
        day: { year: 2024, month: 2, day: 29 },
        clock: { hours: 1, minutes: 2, seconds: 3, nanos: 4e6 },
        at: '1969-12-31T23:59:59.999Z',
        counts: [0, -5],
      }
      assert.deepEqual(JSON.parse(String(stdout)), [
        [keyOf(1), full],
        [keyOf(2), { id: 2, counts_is_null: true }],
      ])
    },
  )

  await check(
    'offsets',
    'sinks store their positions past dropped and rerouted records',
    async () => {
      await site.fill('east', [null, '{"at":1}', null, '{"at":2}', null])
      await site.fill('west', [null, '{"at":3}', '{"at":4}'])
      await site.fill('none', [null, null])
      await postgres.query('create table merged (at timestamp, topic text, position bigint)')
      const common = {
        topics: 'east,west,none',
        ...PLAIN_JSON,
        ...WITHOUT_TOMBSTONES,
        ...configOf(
          FILTER,
          { type: 'InsertField$Value', 'topic.field': 'topic', 'offset.field': 'position' },
          { type: 'TimestampConverter$Value', field: 'at', 'target.type': 'Timestamp' },
          { type: 'TimestampRouter', 'topic.format': 'merged' },
        ),
      }
      const format = { 'format.class': 'io.confluent.connect.s3.format.json.JsonFormat' }
      await site.put('files', { ...common, ...format, 'flush.size': '2' })
      await put('table', { ...common, ...SINK })
      for (const name of ['files', 'table']) {
        await site.stored(name, 10)
        const { offsets } = await site.call('GET', `/${name}/offsets`)
        const texts = offsets.map(
          (it: Record<string, Config>) => `${it.partition?.kafka_topic} ${it.offset?.kafka_offset}`,
        )
        assert.deepEqual(texts.sort(), ['east 5', 'none 2', 'west 3'])
      }
      const rows = ['east,1', 'east,3', 'west,1', 'west,2'].map((place, index) => ({
        t: `("1970-01-01 00:00:00.00${index + 1}",${place})`,
      }))
      assert.deepEqual(await rowsOf('merged'), rows)
      const folder = join(site.folder, 'topics/merged/partition=0')
      const files = readdirSync(folder).map(
        (name) =>
          `${name} ${readFileSync(join(folder, name), 'utf8').match(/(?<="position":)\d+/g)}`,
      )
      assert.deepEqual(files, ['east+0+0000000001.json 1,3', 'west+0+0000000001.json 1,2'])
    },
  )

  await check('admin', 'the REST API lists transforms and predicates', async () => {
    const all: Config[] = await site.call('GET', '/../connector-plugins?connectorsOnly=false')
    assert.equal(all.filter(({ type }) => type === 'predicate').length, 3)
    const [spec] = await site.call('GET', '/../connector-plugins/Cast$Key/config')
    assert.equal(spec.name, 'spec')
  })
} finally {
  await site.dispose()
  await postgres.dispose()
}
process.exit()
