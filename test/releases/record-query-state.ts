// npx tsx test/releases/record-query-state.ts CHECKOUT FOLDER
//
// Records the state topic of a query with a time to live, as the built checkout writes it.
import { spawn } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { saved } from '../../compat-tests/flink/ottla-sql.ts'
import { Topics } from '../../compat-tests/flink/topics.ts'
import { until } from '../../compat-tests/servers/until.ts'
import { startBroker } from '../../src/embed/index.ts'
import { EXPIRING, TIED } from './queries.ts'

const [checkout = '', folder = ''] = process.argv.slice(2)
const topic = '_ottla_query_state_test'
const broker = await startBroker({ topics: ['events'] })
const topics = await Topics.of(broker.bootstrapServers)
await topics.create(topic, 1, { 'cleanup.policy': 'compact' })
const words = ['sql', '-f', saved('test', EXPIRING), '-b', broker.bootstrapServers]
const run = spawn(process.execPath, [join(checkout, 'dist/main.js'), ...words])
let state: Record<string, string | null> = {}
for (const [index, value] of TIED.entries()) {
  await broker.produce('events', [{ value }])
  await until('the record is read', async () => {
    state = Object.fromEntries((await topics.records(topic)).map(({ key, value }) => [key, value]))
    return state['checkpoint']?.includes(`"read":${index + 1}`)
  })
}
run.kill()
mkdirSync(folder, { recursive: true })
writeFileSync(join(folder, 'query-state.json'), JSON.stringify({ nowMs: Date.now(), state }))
topics.close()
await broker.close()
