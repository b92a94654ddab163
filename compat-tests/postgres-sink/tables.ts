import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { type Checks, change, EVOLVE, envelope, field, struct, UPSERT } from './harness.ts'

export const tableChecks: Checks = {
  async 'a misspelt exclusion fails the task before its field is written'(scene) {
    const record = { key: '7', value: { id: 1, email: 'secret' } }
    const misspelt = { ...EVOLVE, 'field.exclude.list': 'emial' }
    await rejects((await scene.sink(misspelt)).put(record), /Did you mean email\?/)
    await (await scene.sink({ ...EVOLVE, 'field.exclude.list': 'other:emial' })).put(record)
    await rejects((await scene.sink({ ...misspelt, name: 'late' })).put(record), /Did you mean/)
    deepEqual(await scene.rows('select * from t'), ['1|secret'])
  },

  async 'upserts and deletes; a table is created and extended from plain JSON'(scene) {
    const sink = await scene.sink({ ...UPSERT, ...EVOLVE })
    await sink.put(
      change('d', { id: 9 }),
      change('c', { id: 1, Price: 10, note: null }),
      change('c', { id: 2, Price: 10.5, note: 'new', tags: ['a'], isOpen: true }),
      { key: { id: 3 }, value: { op: 'c', source: 'flat' } },
    )
    await sink.put(change('u', { id: 1, price: 11 }), change('d', { id: 2 }))
    await sink.put({ key: { id: 2 }, value: null })
    deepEqual(await scene.columns('t'), [
      ...['id bigint', 'price numeric', 'note text', 'tags jsonb', 'isopen boolean'],
      ...['op text', 'source text'],
    ])
    deepEqual(await scene.rows('select id, price, source from t order by id'), [
      '1|11|NULL',
      '3|NULL|flat',
    ])
  },

  async 'a schema gives the types, and old rows get the default of a new field'(scene) {
    const sink = await scene.sink({ ...EVOLVE, 'quote.identifiers': 'true' })
    const decimal = { scale: '2', 'connect.decimal.precision': '9' }
    const fields = [
      field('Id', 'int32'),
      field('sum', 'bytes', { name: 'org.apache.kafka.connect.data.Decimal', parameters: decimal }),
      field('at', 'int64', { name: 'io.debezium.time.MicroTimestamp' }),
      field('list', 'array', { items: { type: 'int16' } }),
      field('inner', 'struct', { fields: [field('a', 'string')] }),
    ]
    const row = { Id: 1, sum: '/4A=', at: 1, list: [1, 2], inner: { a: 'b' } }
    const added = field('state', 'string', { default: "it's'); drop table t; --" })
    await sink.put({ value: struct(fields, row) })
    await sink.put({ value: struct([fields[0]!, added], { Id: 2, state: 'given' }) })
    deepEqual(await scene.columns('t'), [
      ...['Id integer', 'sum numeric(9,2)', 'at timestamp without time zone', 'list smallint[]'],
      ...['inner jsonb', 'state text'],
    ])
    deepEqual(await scene.rows('select * from t order by 1'), [
      `1|-1.28|1970-01-01 00:00:00.000001|{1,2}|{"a": "b"}|it's'); drop table t; --`,
      '2|NULL|NULL|NULL|NULL|given',
    ])
  },

  async 'each primary.key.mode, update, and lists of fields'(scene) {
    const record = { key: '7', value: { a: 1, b: 'x', c: 'y' }, headers: { tenant: 'one' } }
    const cases = [
      ['kafka', '', '', 't|0|0|1|x|y'],
      ['record_key', 'k', 'c', '7|1|x'],
      ['record_value', 'b', 'b,t:c,other:a', '1|x'],
      ['record_header', '', '', 'one|1|x|y'],
    ]
    for (const [mode = '', fields = '', excluded = '', expected] of cases) {
      const sink = await scene.sink({
        ...EVOLVE,
        name: mode,
        'insert.mode': 'upsert',
        'primary.key.mode': mode,
        'primary.key.fields': fields,
        'field.exclude.list': excluded,
        'table.name.format': mode,
      })
      await sink.put(record)
      deepEqual(await scene.rows(`select * from ${mode}`), [expected])
    }
    const updates = await scene.sink({
      'insert.mode': 'update',
      'primary.key.mode': 'record_value',
      'primary.key.fields': 'b',
      'field.include.list': 'a',
      'collection.name.format': 'record_value',
    })
    await updates.put(
      { value: { a: 2, b: 'x', c: 0 } },
      { value: { a: 3, b: 'z' } },
      { value: null },
    )
    deepEqual(await scene.rows('select * from record_value'), ['2|x'])
    deepEqual(updates.progress, { skippedDeletes: 1, updatesWithoutRow: 1 })
  },

  async "Confluent's class, identity and generated columns, partitions"(scene) {
    await scene.run(`create table "Orders" (id int generated always as identity primary key,
        n int, twice int generated always as (n * 2) stored) partition by hash (id);
      create table part partition of "Orders" for values with (modulus 1, remainder 0)`)
    const sink = await scene.sink({
      'connector.class': 'io.confluent.connect.jdbc.JdbcSinkConnector',
      'insert.mode': 'upsert',
      'pk.mode': 'record_value',
      'pk.fields': 'id',
      'auto.evolve': 'true',
    })
    const topic = `${scene.schema}.Orders`
    await sink.put({ topic, value: { id: 5, n: 2, twice: 0, More: 'x' } })
    deepEqual(await scene.rows('select id, twice, "More" from "Orders"'), ['5|4|x'])
    await rejects(sink.put({ value: { id: 1 } }), /"t" .* does not exist.*auto\.create=true/)
  },

  async 'names from records stay names, and reach no reserved table'(scene) {
    const format = { 'collection.name.format': `\${source.table}`, 'quote.identifiers': 'true' }
    const sink = await scene.sink({ ...EVOLVE, ...format }, { isTolerant: true })
    const to = (table: string, row: object) => ({ value: envelope('c', row, { table }) })
    const odd = 'a"; drop table x; --.$1'
    await sink.put(
      to(odd, { [odd]: odd }),
      to('ottla_connect_offsets', { topic: 'x' }),
      to('pg_description', { objoid: 1 }),
      to('ottla_connect_offsets_pkey', { a: 1 }),
      to('é'.repeat(32), { a: 1 }),
      to('a\0b', { a: 1 }),
      to('fine', { ['x'.repeat(64)]: 1 }),
      to('fine', { '\ud800': 1 }),
      to('fine', { '': 1 }),
      to('fine', { xmin: 1 }),
      { value: { flat: 1 } },
      to('pg_catalog.pg_am', { a: 1 }),
    )
    const reasons = [
      ...[/offsets of sinks/, /system schema/, /not a table/, /63 bytes/, /NUL/, /63 bytes/],
      ...[/surrogate/, /is empty/, /system column/, /needs source\.table/],
    ]
    equal(sink.dead.length, reasons.length)
    for (const [index, reason] of reasons.entries()) match(sink.dead[index]!.message, reason)
    const name = `"${odd.replaceAll('"', '""')}"`
    deepEqual(await scene.rows(`select ${name} from ${name}`), [odd])
    deepEqual(await scene.rows('select a from "pg_catalog.pg_am"'), ['1'])
  },

  async 'two fields never share a column; a changed table is noticed'(scene) {
    await scene.run('create table t (id int primary key, a varchar(2), gone int)')
    const sink = await scene.sink(UPSERT, { isTolerant: true })
    await sink.put(change('c', { id: 1, a: 'x', A: 'y' }), change('c', { id: 2, gone: 1 }))
    await scene.run('alter table t drop gone, alter a type text')
    await sink.put(change('c', { id: 3, gone: 1 }))
    await sink.put(change('c', { id: 4, a: 'longer' }))
    match(sink.dead[0]!.message, /two of its fields belong to the column "a"/)
    match(sink.dead[1]!.message, /no column "gone"\. Add it, set schema\.evolution=basic/)
    deepEqual(await scene.rows('select * from t order by id'), ['2|NULL', '4|longer'])
    await scene.run('alter table t drop constraint t_pkey')
    await rejects(
      sink.put(change('c', { id: 5 })),
      /needs a primary key or a unique index on \("id"\)/,
    )
  },
}
