import { rejects } from 'node:assert/strict'
import { afterSql, type Harm, type Mending, SNAPSHOT } from './harm.ts'
import type { Scene } from './scene.ts'

const ONLY_T = { sql: 'create publication dbz_publication for table t' }
const LISTS_U = { source: { 'table.include.list': 'public.[tu]' }, ...ONLY_T }
const UNIQUE_N = { sql: 'alter table t alter n set not null, add unique (n)' }
/** A connector of an earlier release has not opted in. */
const KEEPS_STALE = {
  source: { 'ottla.snapshot.delete.stale.rows': undefined, 'skipped.operations': 't' },
}

const CREATE_U = 'create table u (id int primary key); insert into u values (1)'
const PUBLISH_U = `${CREATE_U}; alter publication dbz_publication add table u`
const TRUNCATE = 'truncate t; insert into t values (3, 30)'
const RENAME = 'alter table t rename n to m; insert into t values (3, 30)'
const MOVE_ROW = `alter table t replica identity using index t_n_key;
  update t set id = 3 where id = 1`

const ADD_U = `psql -d $NAME -c 'alter publication dbz_publication add table u'
  ottla connector snapshot $SOURCE public.u`
const OPT_IN = `ottla connector update $SOURCE ottla.snapshot.delete.stale.rows=true; ${SNAPSHOT}`

export const SOURCE_HARMS: readonly Harm[] = [
  ['source', 'refused-writes', 'a migration drops a key', dropKey],
  [
    'source',
    'missing-changes',
    'a table is not published',
    afterSql(CREATE_U, LISTS_U, 'table u', ADD_U),
  ],
  ['source', 'missing-rows', 'a table is published late', afterSql(PUBLISH_U, ONLY_T, 'table u')],
  [
    'source',
    'stale-rows',
    'a truncate is not sent',
    afterSql(TRUNCATE, KEEPS_STALE, 'table t', OPT_IN),
  ],
  ['source', 'wrong-values', 'a column is renamed', afterSql(RENAME, {}, 'select id, m from t')],
  ['source', 'unusable-key', 'the replica identity lacks the key', afterSql(MOVE_ROW, UNIQUE_N)],
]

async function dropKey(scene: Scene): Promise<Mending> {
  const remove = () => scene.sql('delete from t where id = 1')
  await scene.startCopy()
  await scene.sql('alter table t drop constraint t_pkey')
  await rejects(remove, /replica identity/)
  const verify = () => remove().then(() => scene.copied())
  return {
    next: 'unusable-key',
    choice: `ottla connector update $SOURCE message.key.columns=public.t:id; ${SNAPSHOT}`,
    verify,
  }
}
