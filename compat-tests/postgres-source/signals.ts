/** Incremental snapshots, while rows change and tasks end. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { until } from '../servers/until.ts'
import type { Checks, Fields, Pipeline } from './harness.ts'
import { warning } from './mistakes.ts'

const UNCHANGED = '__debezium_unavailable_value'
const OF_T = { 'data-collections': ['public.t'] }

/** Starts without a snapshot, on a table with even ids and a TOAST value in each row. */
async function startWith(pipeline: Pipeline, rows: number, chunkSize: number): Promise<void> {
  await pipeline.sql(`create table signals (id serial primary key, type text, data text);
    create table t (id int primary key, version int, long text);
    alter table t alter long set storage external;
    insert into t select 2 * n, 0, repeat(md5(n::text), 70) from generate_series(1, ${rows}) as n`)
  pipeline.config = {
    'snapshot.mode': 'no_data',
    'table.exclude.list': 'public.signals',
    'signal.data.collection': 'public.signals',
    'incremental.snapshot.chunk.size': `${chunkSize}`,
  }
  await pipeline.start()
  await pipeline.catchUp()
}

const signal = (type: string, data: object = {}) =>
  `insert into signals (type, data) values ('${type}-snapshot', $$${JSON.stringify(data)}$$);`
const isReading = ({ offset }: Pipeline) => offset?.offset['incremental'] !== undefined
const readIds = ({ events }: Pipeline) =>
  events.flatMap(({ op, key }) => (op === 'r' ? key?.['id'] : []))

async function begin(pipeline: Pipeline, data: object = OF_T): Promise<void> {
  await pipeline.sql(signal('execute', data))
  while (!isReading(pipeline)) await pipeline.step()
}

async function finish(pipeline: Pipeline): Promise<void> {
  do await pipeline.catchUp()
  while (isReading(pipeline))
}

/** Applies the events as a sink does. Fails at a row that is older or newer than its changes. */
async function assertCopied(pipeline: Pipeline): Promise<void> {
  const copy = new Map<unknown, Fields>()
  let deleted: Fields | undefined
  for (const { table, op, key, after } of pipeline.events) {
    if (table !== 't') continue
    const id = key?.['id']
    const old = op === 'c' ? deleted : copy.get(id)
    if (after === null) {
      deleted = old
      copy.delete(id)
      continue
    }
    if (old && op !== 'c')
      equal(after['version'], Number(old['version']) + Number(op === 'u'), `${op} ${id}`)
    copy.set(id, after['long'] === UNCHANGED ? { ...after, long: old?.['long'] } : after)
  }
  const rows = await pipeline.sql('select * from t')
  for (const row of rows) deepEqual(copy.get(row['id']), row)
  equal(copy.size, rows.length)
}

export const signalChecks: Checks = {
  async 'an incremental snapshot is right while others write and tasks end'(pipeline) {
    await startWith(pipeline, 300, 20)
    let isWriting = true
    const write = async (seed: number) => {
      const client = await pipeline.server.connect(pipeline.name)
      await client.query(`set synchronous_commit = ${seed === 1 ? 'off' : 'on'}`)
      // Each has rows of its own, so that none waits for another.
      for (let n = 0; isWriting && n < 3000; n++) {
        const id = 4 * ((n * 37) % 150) + 2 * seed
        const rare = [
          `delete from t where id = ${id}`,
          `update t set id = -1 - 2 * ${2 * n + seed} where id = ${id}`,
          `insert into t values (${id}, 0, 'new') on conflict do nothing`,
          `update t set version = version + 1, long = reverse(long) where id = ${id}`,
        ]
        await client.query(`${rare[n % 61] ?? ''};
          update t set version = version + 1 where id % 40 = ${id % 40}; select pg_sleep(0.003)`)
      }
      await client.end()
    }
    const writing = Promise.all([write(0), write(1)])
    try {
      await begin(pipeline)
      for (let round = 1; isReading(pipeline); round++) {
        const { offset, events } = pipeline
        const [length, read] = [events.length, readIds(pipeline).length]
        const isLost = round % 6 === 0
        while (isReading(pipeline) && readIds(pipeline).length === read) {
          await pipeline.step({ acknowledges: !isLost })
        }
        if (isLost) [pipeline.offset, events.length] = [offset, length]
        if (round % 3 === 0) await pipeline.restart({ 'max.batch.size': '50' })
      }
    } finally {
      isWriting = false
      await writing
    }
    await finish(pipeline)
    await assertCopied(pipeline)
    const unmoved = readIds(pipeline).filter((id) => Number(id) > 0)
    equal(new Set(unmoved).size, unmoved.length)
    ok(/r.*u.*r/.test(pipeline.events.map(({ op }) => op).join('')))
  },

  async 'an incremental snapshot follows what happens between reading and sending'(pipeline) {
    await startWith(pipeline, 6, 3)
    await pipeline.restart({ 'max.batch.size': '1' })
    await begin(pipeline)
    await pipeline.sql(`update t set id = 1 where id = 12; update t set version = 1 where id = 2;
      alter table t add more int default 1`)
    while (readIds(pipeline).length === 0) await pipeline.step()
    await pipeline.sql('update t set id = 3 where id = 10')
    while (!pipeline.summary().includes('c 3')) await pipeline.step()
    await pipeline.restart()
    await finish(pipeline)
    await assertCopied(pipeline)
    deepEqual(readIds(pipeline).sort(), [1, 2, 3, 4, 6, 8])
  },

  async 'an incremental snapshot waits for a commit that is sent but not yet visible'(pipeline) {
    await startWith(pipeline, 2, 1)
    const setStandby = async (name: string) => {
      await pipeline.sql(`alter system set synchronous_standby_names = '${name}'`)
      await pipeline.sql('select pg_reload_conf()')
    }
    await pipeline.sql(`alter database ${pipeline.name} set synchronous_commit = local`)
    await setStandby('absent')
    try {
      // The checkpointer applies that setting before it begins its next checkpoint.
      await until(
        'the setting is read',
        async () =>
          (await pipeline.sql(`select where current_setting('synchronous_standby_names') <> ''`))
            .length > 0,
      )
      await pipeline.sql('checkpoint')
      const updating = pipeline.sql('set synchronous_commit = on; update t set version = 1')
      while (pipeline.events.length < 2) await pipeline.step()
      await begin(pipeline)
      await pipeline.restart()
      await pipeline.catchUp()
      deepEqual(
        [readIds(pipeline), pipeline.progress.snapshot?.['state']],
        [[], 'waiting for open transactions'],
      )
      await setStandby('')
      await updating
    } finally {
      await setStandby('')
    }
    await finish(pipeline)
    await assertCopied(pipeline)
  },

  async 'signals filter, pause, resume and stop an incremental snapshot'(pipeline) {
    await startWith(pipeline, 9, 2)
    const conditions = [{ 'data-collection': 'public.t', filter: 'id = 2 or id > 12' }]
    await pipeline.sql(
      signal('execute', OF_T) +
        signal('stop', OF_T) +
        signal('execute', { ...OF_T, 'additional-conditions': conditions }) +
        signal('pause'),
    )
    await pipeline.catchUp()
    await pipeline.restart()
    await pipeline.catchUp()
    deepEqual([readIds(pipeline), pipeline.progress.snapshot?.['state']], [[], 'paused'])
    await pipeline.sql(signal('resume'))
    while (isReading(pipeline)) await pipeline.step()
    deepEqual([readIds(pipeline), pipeline.progress.snapshot], [[2, 14, 16, 18], null])
  },

  async 'an incremental snapshot that cannot be had gives a warning, and changes go on'(pipeline) {
    await startWith(pipeline, 1, 2)
    await pipeline.sql('create table keyless (id int)')
    const mistakes = [
      [{ ...OF_T, type: 'blocking' }, /signal "1" is ignored: only the type incremental/],
      [{ 'data-collections': ['t'] }, /"t" matches no table/],
      [{ 'data-collections': 'public.t' }, /must be an array/],
      [{ 'data-collections': ['public.keyless'] }, /keyless has failed. It needs a primary key/],
      [{ ...OF_T, 'additional-condition': 'long::int > 0' }, /fails with SQLSTATE 22P02\.$/],
      [{ ...OF_T, 'additional-condition': 'true); select (1' }, /multiple commands/],
    ] as const
    await pipeline.sql(
      mistakes.map(([data]) => signal('execute', data)).join('') + signal('execute', OF_T),
    )
    await finish(pipeline)
    for (const [, text] of mistakes) await warning(pipeline, text)
    deepEqual(readIds(pipeline), [2])
  },
}
