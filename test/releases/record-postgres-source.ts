// npm run build && node test/releases/record-postgres-source.ts FOLDER
//
// Records one node with a stopped Postgres source, and two offsets that real tasks have reached.
import { ok } from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { connectorOf } from '../../compat-tests/postgres-source/cases.ts'
import { Pipeline } from '../../compat-tests/postgres-source/harness.ts'
import { startPostgres } from '../../compat-tests/servers/postgres.ts'
import { archive } from './archives.ts'
import { libraryOf, SETTINGS } from './deployments.ts'

const server = await startPostgres()
const pipeline = new Pipeline(server, 'postgres')
const offsets: object[] = []
async function keepOffsetWith(field: string, prefix: string): Promise<void> {
  do await pipeline.step()
  while (!JSON.stringify(pipeline.offset ?? {}).includes(`"${field}"`))
  offsets.push({ ...pipeline.offset, partition: { server: prefix } })
}
try {
  await pipeline.sql(`create table signals (id int primary key, type text, data text);
    create table t (id int primary key); insert into t select generate_series(1, 9)`)
  pipeline.config = {
    'signal.data.collection': 'public.signals',
    'incremental.snapshot.chunk.size': '2',
    'provide.transaction.metadata': 'true',
    'max.batch.size': '1',
  }
  await pipeline.start()
  await pipeline.step()
  const data = '{"data-collections": ["public.t"], "additional-condition": "id > 1"}'
  await pipeline.sql(`insert into signals values (1, 'execute-snapshot', '${data}')`)
  await keepOffsetWith('through', 'signalled')
  await pipeline.sql('delete from t')
  pipeline.offset = undefined
  await pipeline.restart()
  await keepOffsetWith('events', 'reset')
} finally {
  await pipeline.stop()
  await server.dispose()
}

const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const main = fileURLToPath(new URL('../../dist/main.js', import.meta.url))
const broker = await libraryOf(main).startBroker({
  connect: true,
  storage: { dir: folder },
  properties: SETTINGS,
})
async function call(method: string, path: string, json: object): Promise<void> {
  const request = {
    method,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(json),
  }
  const response = await fetch(`${broker.connectUrl}/connectors${path}`, request)
  ok(response.ok, await response.text())
}
try {
  const config = connectorOf(server, 'shop', { 'database.password': '', ...pipeline.config })
  await call('POST', '', { name: 'shop', config, initial_state: 'STOPPED' })
  await call('PATCH', '/shop/offsets', { offsets })
} finally {
  await broker.close()
}

archive(process.argv[2] ?? '', 'postgres-source', folder)
rmSync(folder, { recursive: true })
