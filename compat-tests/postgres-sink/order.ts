import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { SeededRandom } from '../../test/sim/seeded-random.ts'
import { type Checks, change, envelope, type Given, TOAST, UPSERT } from './harness.ts'

const TRUNCATE = { 'truncate.enabled': 'true' }

/** As Debezium sends `update … set id = to`. */
function keyChange(from: number, to: number, partitions = [0, 0]): Given[] {
  const [partition = 0, other = 0] = partitions
  const headers = (name: string, id: number) => ({ [`__debezium.${name}`]: `{"id":${id}}` })
  return [
    change('d', { id: from }, { partition, headers: headers('newkey', to) }),
    { partition, key: { id: from }, value: null },
    change('c', { id: to, big: TOAST }, { partition: other, headers: headers('oldkey', from) }),
  ]
}

function randomChange(random: SeededRandom, serial: number): Given {
  const topic = random.pick(['free', 'parent', 'child', 'cased'])
  const number = random.below(6)
  const id = topic === 'cased' ? random.pick([`${number}.0`, `${number}.00`]) : number
  if (random.oneIn(40)) return { topic, value: envelope('t', null) }
  if (random.oneIn(5)) return change('d', { id }, { topic })
  const row = { id, ref: random.below(6), big: random.oneIn(4) ? TOAST : `v${serial}` }
  return change('u', random.oneIn(4) ? { ...row, more: serial } : row, { topic })
}

export const orderChecks: Checks = {
  async 'large batches end as one record at a time does, with unique and foreign keys'(scene) {
    const tables = ['free', 'parent', 'child', 'cased']
    const others = 'big text not null, more int'
    await scene.run(`create table free (id int primary key, ref int, ${others});
      create table cased (id numeric primary key, ref int, ${others});
      create table parent (id int primary key, ref int unique, ${others});
      create table child (id int primary key, ref int references parent on delete cascade, ${others})`)
    const state = () =>
      scene.rows(
        tables
          .map((t) => `(select id::int, ref, big, more from ${t} order by 1)`)
          .join('union all'),
      )
    const random = new SeededRandom(1)
    const sink = await scene.sink(
      { ...UPSERT, ...TRUNCATE, 'batch.size': '4' },
      { isTolerant: true },
    )
    const rounds: { valid: Given[]; expected: string[] }[] = []
    for (let round = 0; round < 8; round++) {
      const valid: Given[] = []
      for (let step = 0; step < 30; step++) {
        const [given, refused] = [randomChange(random, round * 30 + step), sink.dead.length]
        await sink.put(given)
        if (sink.dead.length === refused) valid.push(given)
      }
      rounds.push({ valid, expected: await state() })
    }
    const refused = sink.dead.length
    ok(refused > 10 && refused < 120, `${refused} are refused`)
    await scene.run(`truncate ${tables}`)
    for (const { valid, expected } of rounds) {
      await sink.put(...valid)
      deepEqual(await state(), expected)
    }
    equal(sink.dead.length, refused)
  },

  async 'a trigger sees each change; related tables are truncated together'(scene) {
    await scene.run(`create table t (id int primary key, n int);
      create table child (id int primary key references t);
      create table seen (at serial, n int);
      create function note() returns trigger language plpgsql as
        'begin insert into seen (n) values (new.n); return new; end';
      create trigger note after insert or update on t for each row execute function note()`)
    const sink = await scene.sink({ ...UPSERT, ...TRUNCATE })
    await sink.put(
      ...[1, 2, 3].map((n) => change('u', { id: 1, n })),
      change('c', { id: 1 }, { topic: 'child' }),
      { value: envelope('t', null) },
      { topic: 'child', value: envelope('t', null) },
      change('c', { id: 2, n: 4 }),
    )
    deepEqual(await scene.rows('select n from seen order by at'), ['1', '2', '3', '4'])
    deepEqual(await scene.rows('select id from t union all select id from child'), ['2'])
  },

  async 'an unchanged TOAST value is kept: in one batch, and when the key changes'(scene) {
    await scene.run('create table t (id int primary key, big text not null, n int, bytes bytea)')
    const sink = await scene.sink(UPSERT, { isTolerant: true })
    const bytes = Buffer.from(TOAST).toString('base64')
    await sink.put(
      change('c', { id: 1, big: 'one', n: 1, bytes: 'AQ==' }),
      change('u', { id: 1, big: TOAST, n: 2, bytes }),
      ...keyChange(1, 2),
      change('c', { id: 1, big: 'other' }),
      ...keyChange(2, 3),
      change('u', { id: 9, big: TOAST }),
    )
    for (const record of keyChange(3, 4)) await sink.put(record)
    deepEqual(await scene.rows('select * from t order by id'), [
      '1|other|NULL|NULL',
      '4|one|2|\\x01',
    ])
    deepEqual(
      sink.dead.map(({ offset }) => offset),
      [9],
    )
    match(sink.dead[0]!.message, /"big".*REPLICA IDENTITY FULL/)
  },

  async 'a key that changes its partition keeps the value, whichever is read first'(scene) {
    await scene.run('create table t (id int primary key, big text)')
    const sink = await scene.sink(UPSERT, { partitions: 2 })
    const records = [
      change('c', { id: 1, big: 'old' }),
      change('u', { id: 1, big: 'new' }),
      ...keyChange(1, 2, [0, 1]),
      ...keyChange(2, 3, [1, 0]),
      ...keyChange(3, 4, [0, 1]),
    ]
    await sink.put(...records.toSorted((a, b) => (b.partition ?? 0) - (a.partition ?? 0)))
    deepEqual(await scene.rows('select * from t'), ['4|new'])
  },
}
