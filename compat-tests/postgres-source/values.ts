/** What the source says of values that Debezium's envelope does not have as they are. */
import { deepEqual, doesNotMatch, match } from 'node:assert/strict'
import type { Checks, Pipeline } from './harness.ts'
import { resume } from './history.ts'
import { fails, warning } from './mistakes.ts'
import { refusalOf } from './refusals.ts'

const TWICE = 'create table t (id int primary key, twice int generated always as (2 * id)'

/** Takes the events that have come after `changes`, and returns their headers. */
async function headersAfter(pipeline: Pipeline, changes = ''): Promise<unknown[]> {
  await pipeline.sql(changes)
  await pipeline.catchUp()
  return pipeline.events.splice(0).map(({ record }) => {
    const header = record.headers.find(({ key }) => key === '__ottla.columns')
    return header && JSON.parse(`${header.data.value}`)
  })
}

/** Returns the columns of the table `t` that the status names after `changes`. */
async function namedAfter(pipeline: Pipeline, changes: string): Promise<string[]> {
  await pipeline.sql(changes)
  await pipeline.catchUp()
  return `${pipeline.progress.warnings}`.match(/(?<=public\.t\.)\w+/g) ?? []
}

/** A type, a value that events keep, and one that they do not. */
const LOSSES = [
  ['interval', '3 days 4 min', '1 mon'],
  ['timetz', '01:00+00', '01:00+02'],
  ['varbit(4)', '0011', '11'],
  ['varbit', '10', '01'],
  ['int[]', '{1,2}', '[0:1]={1,2}'],
  ['time', '01:00:00.123', '01:00:00.1234'],
  ['timestamp[]', '{2020-01-01,NULL}', '{NULL,2020-01-01 00:00:00.000001}'],
  ['numeric', '-0.012500000000000000000', '9007199254740993'],
  ['polygon', '(0,0),(1,1)', '(0,0),(1,1),(0,0)'],
  ['money', '12.34', '90071992547409931.01'],
]

const WARNS = { 'event.converting.failure.handling.mode': 'warn' }

/** A type, a value that events cannot have by default, and the setting that the error must name. */
const REFUSED = [
  ['numeric', 'NaN', 'decimal.handling.mode', 'string'],
  ['numeric(9,2) not null default 0', 'NaN', 'decimal.handling.mode', 'double'],
  ['interval', '1 mon', 'interval.handling.mode', 'string'],
  ['int[]', '{{1},{2}}', 'event.converting.failure.handling.mode', 'warn'],
  ['int[]', '[0:1]={1,2}', 'event.converting.failure.handling.mode', 'warn'],
  ['timetz', '01:00+02', 'event.converting.failure.handling.mode', 'warn'],
] as const

const refusalChecks = REFUSED.map(([type, value, key, setting]): [string, Checks[string]] => [
  `${value} as ${type} fails the task, which goes on with ${key}`,
  async (pipeline) => {
    await pipeline.sql(`create table t (id int primary key, masked text, excluded text, v ${type})`)
    pipeline.config = {
      'column.mask.with.3.chars': 'public.t.masked',
      'column.exclude.list': 'public.t.excluded',
    }
    await pipeline.start()
    await pipeline.catchUp()
    await pipeline.sql(`insert into t values (1);
      insert into t values (2, 'secret', 'secret', '${value}'); insert into t values (3)`)
    const failure = await pipeline.catchUp().then(() => 'no failure', String)
    match(failure, new RegExp(`public.t.v .*${key}.*\nThe record: id=2, v=`))
    doesNotMatch(failure, /secret/)
    await pipeline.restart({ [key]: setting })
    await pipeline.catchUp()
    deepEqual(pipeline.summary(), ['c 1', 'c 2', 'c 3'])
  },
])

export const valueChecks: Checks = {
  ...Object.fromEntries(refusalChecks),

  async 'a column of an unknown type fails the task before it has a slot'(pipeline) {
    await pipeline.sql(`create type pair as (a int, b text);
      create table t (id int primary key, two pair, names name[]);
      insert into t values (1, (5, 'x'), '{a,b}')`)
    await fails(pipeline.start(), /type pair of the column public.t.two.*include.unknown.datatypes/)
    deepEqual(
      await pipeline.sql(`select from pg_replication_slots where database = current_database()`),
      [],
    )
    await pipeline.start({ 'include.unknown.datatypes': 'true' })
    await pipeline.catchUp()
    deepEqual(Object.values(pipeline.events[0]?.after ?? {}).map(String), ['1', '(5,x)', 'a,b'])
  },

  async 'a column of an unknown type that is added later fails the task at its first change'(
    pipeline,
  ) {
    await pipeline.sql('create type pair as (a int); create table t (id int primary key)')
    await pipeline.start()
    await pipeline.catchUp()
    await pipeline.sql('alter table t add two pair; insert into t values (1, row(5))')
    await fails(pipeline.catchUp(), /public.t.two/)
    await pipeline.restart({ 'include.unknown.datatypes': 'false' })
    await pipeline.catchUp()
    deepEqual(
      pipeline.events.map(({ after }) => after),
      [{ id: 1 }],
    )
  },

  async 'the status names a column once events lose a part of a value'(pipeline) {
    await pipeline.sql(`create table t (${LOSSES.map(([type], at) => `c${at} ${type}`)})`)
    await pipeline.start({
      ...WARNS,
      'time.precision.mode': 'connect',
      'decimal.handling.mode': 'double',
    })
    const insert = (at: number) => `insert into t values (${LOSSES.map((row) => `'${row[at]}'`)})`
    deepEqual(await namedAfter(pipeline, insert(1)), [])
    deepEqual(
      await namedAfter(pipeline, insert(2)),
      LOSSES.map((_, at) => `c${at}`),
    )
  },

  async 'the status names the columns in which ALTER TABLE has changed older rows'(pipeline) {
    pipeline.tolerated = 'all'
    await pipeline.sql('create table t (id serial primary key, a int, b int, c int, d varchar(3))')
    await pipeline.start()
    await pipeline.catchUp()
    const after = (action: string) =>
      namedAfter(pipeline, `alter table t ${action}; insert into t default values`)
    deepEqual(await after('add e int, alter d type text'), [])
    await after('alter a type int using a + 1')
    await after('drop b, add b int')
    await after('rename c to renamed')
    await after('add g float default random()')
    deepEqual(await after('add f date default now()'), ['a', 'b', 'renamed', 'g'])
  },

  async 'the header names what is NULL, unchanged, unconverted or absent'(pipeline) {
    await pipeline.sql(`create table t (id serial primary key, n numeric(5) default 7, list numeric(9,2)[] not null);
      alter table t alter list set storage external;
      insert into t values (1, 1, array_fill(1, '{3000}')), (2, null, '{}'), (3, 'NaN', '{}')`)
    await pipeline.start(WARNS)
    deepEqual(await headersAfter(pipeline), [{}, { null: ['n'] }, { unconverted: ['n'] }])
    const changes = `update t set n = null where id = 1; update t set id = 4, n = 1 where id = 1;
      alter table t replica identity full; delete from t where id = 2`
    deepEqual(await headersAfter(pipeline, changes), [
      { null: ['n'], unchanged: ['list'] },
      { beforeOnly: ['id'], beforeAbsent: ['n', 'list'] },
      { unchanged: ['list'] },
      { beforeNull: ['n'] },
    ])
  },

  async 'the header has what older rows have in an added column'(pipeline) {
    await pipeline.sql(
      `create table t (id int primary key, made date default now(), joined text default 'a' || 'b')`,
    )
    await pipeline.start()
    await pipeline.catchUp()
    const changes = `alter table t add same int default 7, add called text default upper('a,"'),
        add dropped int[] default '{1,2}', add later int;
      alter table t alter dropped drop default, alter later set default 5; insert into t values (1)`
    deepEqual(await headersAfter(pipeline, changes), [
      {
        initial: { made: null, joined: null, same: 7, called: 'A,"', dropped: [1, 2], later: null },
      },
    ])
  },

  async 'a publication that the source creates sends stored generated columns'(pipeline) {
    await pipeline.sql(`${TWICE} stored); insert into t values (1)`)
    await pipeline.start()
    await pipeline.catchUp()
    await pipeline.sql('insert into t values (2)')
    await pipeline.catchUp()
    const values = pipeline.events.map(({ after }) => after?.['twice'])
    deepEqual([values, pipeline.notices], [[2, 4], []])
  },

  async 'a generated column that changes lack fails the task, until a user has chosen'(pipeline) {
    await pipeline.sql(`${TWICE} stored); insert into t values (1);
      create publication ${pipeline.name} for table marks, t where (id > 0)`)
    const lack = /lack the generated columns public.t.twice/
    const { kinds } = await refusalOf(pipeline.start(), lack)
    await pipeline.sql(`alter publication ${pipeline.name} set table marks, t`)
    await pipeline.start({ 'ottla.tolerated.gaps': kinds })
    deepEqual(await headersAfter(pipeline), [{ snapshotOnly: ['twice'] }])
    await warning(pipeline, lack)
    await refusalOf(resume(pipeline), lack)
    await pipeline.sql(
      `alter publication ${pipeline.name} set (publish_generated_columns = stored)`,
    )
    pipeline.offset = undefined
    await pipeline.restart()
    deepEqual(await headersAfter(pipeline), [undefined])
  },

  async 'a virtual column fails the task unless it is excluded'(pipeline) {
    await pipeline.sql(`${TWICE} virtual)`)
    await refusalOf(pipeline.start(), /public.t.twice, .* column.exclude.list/)
    await resume(pipeline, { 'column.exclude.list': 'public.t.twice' })
  },

  async 'an array of a domain arrives as an array of its base type'(pipeline) {
    await pipeline.sql(`create domain price as numeric(8, 2); create domain cost as price;
      create table t (id int primary key, plain numeric(8, 2)[], named cost[]);
      insert into t values (1, '{1.5,null}', '{1.5,null}')`)
    await resume(pipeline)
    await pipeline.sql('insert into t select 2, plain, named from t')
    await pipeline.catchUp()
    deepEqual(pipeline.summary(), ['r 1', 'c 2'])
    for (const { after } of pipeline.events) deepEqual(after?.['named'], after?.['plain'])
  },
}
