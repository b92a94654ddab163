import { deepEqual, equal, ok, rejects } from 'node:assert/strict'
import { NodeClock } from '../../src/env/node/clock.ts'
import { RetriableError } from '../../src/services/connect/errors.ts'
import { until } from '../servers/until.ts'
import { type Checks, change, UPSERT } from './harness.ts'

const row = (n: unknown, partition = 0) => ({ partition, value: { n } })

export const offsetChecks: Checks = {
  async 'the table decides where to go on, unless a user has moved that partition'(scene) {
    await scene.run('create table t (n int)')
    await (await scene.sink({}, { partitions: 2 })).put(row(1), row(2), row(3, 1), row(4, 1))
    const moved = [[0, 'first'] as const, [1, 'second'] as const]
    const sink = await scene.sink({}, { partitions: 2, offsets: moved })
    deepEqual([sink.next(0), sink.next(1)], [2, 1])
    equal((await scene.sink({ name: 'another' })).next(), 0)
    await scene.run('update ottla_connect_offsets set format = 2')
    await rejects(scene.sink(), /later version of Ottla/)
  },

  async 'an earlier worker writes nothing, and sends nothing to the dead letters'(scene) {
    await scene.run('create table t (n int primary key)')
    const [oldest, old] = [await scene.sink(), await scene.sink({}, { isTolerant: true })]
    const current = await scene.sink()
    await rejects(oldest.put(row(1)), RetriableError)
    await current.put(row(1))
    await rejects(old.put(row(1), row('bad')), RetriableError)
    deepEqual([await scene.rows('select n from t'), old.dead], [['1'], []])
    deepEqual([oldest.written, old.written, current.written], [0, 0, 1])
  },

  async 'a record that changes no row is not counted as written'(scene) {
    await scene.run('create table t (id int primary key, n int check (n > 0))')
    await scene.run('insert into t values (1, 1), (2, 1), (3, 1)')
    const config = { ...UPSERT, 'insert.mode': 'update', 'delete.enabled': 'false' }
    const sink = await scene.sink(config, { isTolerant: true })
    const [good, missing, bad] = [1, 9, 2].map((id) => change('u', { id, n: id === 2 ? -1 : 5 }))
    await sink.put(good!, missing!, bad!, change('d', { id: 3 }))
    deepEqual([sink.written, await scene.rows('select id from t where n = 5')], [1, ['1']])
  },

  async 'a worker that hangs in its transaction does not hold up its successor'(scene) {
    await scene.run('create table t (n int primary key)')
    let resume: (() => void) | undefined
    const onReject = () =>
      new Promise<void>((resolve) => {
        resume = resolve
      })
    const hanging = await scene.sink({}, { isTolerant: true, onReject })
    const failed = rejects(hanging.put(row(1), row('bad')), RetriableError)
    await until('it hangs', () => resume !== undefined)
    const successor = await scene.sink({}, { isTolerant: true })
    await successor.put(row(1), row('bad'))
    resume?.()
    await failed
    deepEqual(await scene.rows('select n from t'), ['1'])
  },

  async 'a bad record fails the task at its offset, with all before it stored'(scene) {
    await scene.run('create table t (n int check (n > 0))')
    const sink = await scene.sink({}, { partitions: 2 })
    await sink.send([row(1), row(2), row(-1), row(3), row(4, 1)])
    await rejects(sink.put(row(5)), /"t": new row .* violates check constraint/)
    deepEqual(await scene.rows('select n from t order by n'), ['1', '2'])
    deepEqual(Object.fromEntries(sink.stored), { 't-0': 2, 't-1': 0 })
    equal(sink.written, 2)
    equal((await scene.sink({}, { partitions: 2 })).next(), 2)
  },

  async 'bad records go alone to the dead letters, for a few statements each'(scene) {
    await scene.run(`create sequence statements;
      create table known (n int primary key);
      insert into known select generate_series(1, 1000);
      create table t (n int check (n > 0) references known deferrable initially deferred);
      create function tally() returns trigger language plpgsql as
        'begin perform nextval(''statements''); return null; end';
      create trigger tally before insert on t execute function tally()`)
    const sink = await scene.sink({}, { isTolerant: true })
    const statements = async () => Number(await scene.rows("select nextval('statements')"))
    const numbers = Array.from({ length: 1000 }, (_, at) => (at === 300 ? 2000 : at + 1))
    await sink.put(...numbers.map((n) => row(n === 700 ? -1 : n)))
    deepEqual(
      sink.dead.map(({ offset }) => offset),
      [300, 699],
    )
    deepEqual(await scene.rows('select count(*) from t'), ['998'])
    const few = await statements()
    ok(few < 70, `${few} statements`)
    await sink.put(...numbers.slice(0, 200).map((n) => row(-n)))
    const many = (await statements()) - few
    ok(many < 220, `${many} statements`)
    deepEqual([sink.dead.length, sink.stored.get('t-0')], [202, 1200])
  },

  async 'a deadlock is retried, and a lost connection may pass'(scene) {
    await scene.run(
      'create table t (id int primary key, n int); insert into t values (1, 0), (2, 0), (3, 0)',
    )
    const sink = await scene.sink(UPSERT)
    const sessions = `from pg_stat_activity where application_name = 'ottla ${scene.schema}'`
    const other = await scene.server.connect()
    // The sink is the one to find the deadlock, in its second wait, when the circle is closed.
    await other.query(`set search_path = ${scene.schema}; set deadlock_timeout = '1h'`)
    await scene.run('begin; update t set n = 9 where id = 2')
    await other.query('begin; update t set n = 9 where id = 3')
    await sink.send([1, 2, 3].map((id) => change('u', { id, n: 1 })))
    const waiting = async (count: number) =>
      Number(await scene.rows('select count(*) from pg_locks where not granted')) === count
    await until('the sink waits', () => waiting(1))
    const updated = other.query('update t set n = 9 where id = 1; commit')
    await until('both wait', () => waiting(2))
    await scene.run('commit')
    await updated.finally(() => other.end())
    await sink.put()
    deepEqual(await scene.rows('select n from t'), ['1', '1', '1'])
    await scene.run(`select pg_terminate_backend(pid, 60000) ${sessions}`)
    await rejects(sink.put(change('u', { id: 1, n: 2 })), RetriableError)
  },

  async 'an idle sink notices that the database has lost its last rows'(scene) {
    await scene.run('create table t (n int)')
    let leadMs = 0
    const clock = new NodeClock()
    const monotonicMs = clock.monotonicMs.bind(clock)
    clock.monotonicMs = () => monotonicMs() + leadMs
    const sink = await scene.sink({}, { clock })
    await sink.put(row(1), row(2))
    leadMs += 11_000
    await sink.put()
    await scene.run('delete from t where n = 2; update ottla_connect_offsets set next_offset = 1')
    leadMs += 11_000
    await rejects(sink.put(), { name: 'RetriableError', message: /a failover has changed/ })
    equal((await scene.sink()).next(), 1)
  },

  async 'the task fails if the database has lost all offsets that the sink has stored'(scene) {
    await scene.run('create table t (n int)')
    const state = new Map()
    const startAt = (offset: number, version: string, config = {}) =>
      scene.sink(config, { state, offsets: [[offset, version]] })
    const tolerant = { 'ottla.tolerated.gaps': 'missing-rows' }
    const first = await startAt(5, 'first')
    await first.put(row(1), row(2))
    deepEqual([first.harms, (await startAt(7, 'first')).harms], [[], []])
    await scene.run('truncate t; drop table ottla_connect_offsets')
    for (let start = 0; start < 2; start++)
      await rejects(startAt(7, 'first'), /lacks the offsets .*gaps=missing-rows/)
    deepEqual((await startAt(7, 'first', tolerant)).harms, ['missing-rows the topic t'])
    // A user moves the offset, which removes the state. The failover then loses that start.
    state.clear()
    const moved = await startAt(9, 'second')
    await moved.put(row(3))
    deepEqual(moved.harms, [])
    await scene.run(`update ottla_connect_offsets set offsets_version = 'first', next_offset = 7`)
    deepEqual((await startAt(10, 'second', tolerant)).harms, ['missing-rows the topic t'])
  },

  async 'a wrong password and missing rights say what to do'(scene) {
    await rejects(scene.sink({ 'connection.password': 'wrong' }), /Correct .*connection\.password/)
    await scene.run("create role guest login password 'guest'")
    const { host, port } = scene.server
    const guest = { 'connection.url': `postgresql://guest:guest@${host}:${port}/postgres` }
    await rejects(scene.sink(guest), /Grant CREATE .* to guest, or run this .* create table/)
  },
}
