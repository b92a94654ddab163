/** What the source says of values that Debezium's envelope does not have as they are. */
import { deepEqual } from 'node:assert/strict'
import type { Checks, Pipeline } from './harness.ts'
import { warning } from './mistakes.ts'

/** Takes the events that have come after `changes`, and returns their headers. */
async function headersAfter(pipeline: Pipeline, changes = ''): Promise<unknown[]> {
  await pipeline.sql(changes)
  await pipeline.catchUp()
  return pipeline.events.splice(0).map(({ record }) => {
    const header = record.headers.find(({ key }) => key === '__ottla.columns')
    return header && JSON.parse(`${header.data.value}`)
  })
}

export const valueChecks: Checks = {
  async 'the header names what is NULL, unchanged, unconverted or absent'(pipeline) {
    await pipeline.sql(`create table t (id serial primary key, n numeric(5) default 7, list numeric(9,2)[]);
      alter table t alter list set storage external;
      insert into t values (1, 1, array_fill(1, '{3000}')), (2, null, null), (3, 'NaN', null)`)
    await pipeline.start()
    deepEqual(await headersAfter(pipeline), [undefined, { null: ['n'] }, { unconverted: ['n'] }])
    const changes = `update t set n = null where id = 1; update t set id = 4, n = 1 where id = 1;
      alter table t replica identity full; delete from t where id = 2`
    deepEqual(await headersAfter(pipeline, changes), [
      { null: ['n'], unchanged: ['list'] },
      { beforeOnly: ['id'] },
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
      { initial: { made: null, joined: null, called: 'A,"', dropped: [1, 2], later: null } },
    ])
  },

  async 'the header and the status name a generated column that changes lack'(pipeline) {
    await pipeline.sql(`create table t (id int primary key, twice int generated always as (2 * id) stored);
      insert into t values (1)`)
    await pipeline.start()
    deepEqual(await headersAfter(pipeline), [{ snapshotOnly: ['twice'] }])
    await warning(pipeline, /lack the generated columns public.t.twice/)
    await pipeline.sql(
      `alter publication ${pipeline.name} set (publish_generated_columns = stored)`,
    )
    pipeline.offset = undefined
    await pipeline.restart()
    deepEqual(await headersAfter(pipeline), [undefined])
  },
}
