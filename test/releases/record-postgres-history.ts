// node test/releases/record-postgres-history.ts FOLDER
//
// Records the history that a real task of the Postgres source has stored of an altered table.
import { writeFileSync } from 'node:fs'
import { Pipeline } from '../../compat-tests/postgres-source/harness.ts'
import { startPostgres } from '../../compat-tests/servers/postgres.ts'
import { fileOf } from './archives.ts'

const server = await startPostgres()
const pipeline = new Pipeline(server, 'postgres')
try {
  await pipeline.sql(`create table marks (id int primary key);
    create table t (id int primary key, email text, gone int);
    create type step as enum ('a'); create table steps (id int primary key, step step)`)
  pipeline.config = { 'column.mask.with.1.chars': 'public.t.email' }
  await pipeline.start()
  await pipeline.catchUp()
  await pipeline.sql('insert into t values (1); truncate t')
  await pipeline.catchUp()
  pipeline.offset = undefined
  await pipeline.restart()
  await pipeline.catchUp()
  await pipeline.sql(
    `alter table t rename email to mail; alter table t drop gone, add n int default 7;
    alter type step rename value 'a' to 'b'`,
  )
  await pipeline.restart()
  await pipeline.catchUp()
} finally {
  await pipeline.stop()
  await server.dispose()
}
const entries = JSON.stringify([...pipeline.history.values()])
writeFileSync(fileOf(process.argv[2] ?? '', 'postgres-history.json'), `${entries}\n`)
