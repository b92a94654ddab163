// node test/releases/record-query-state.ts CHECKOUT FOLDER [times]
//
// Records the state topic of a query with a time to live, or with `times` of one that has read a
// fast clock, as the built checkout writes it.
import { spawn } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { saved } from '../../compat-tests/flink/ottla-sql.ts'
import { Topics } from '../../compat-tests/flink/topics.ts'
import { until } from '../../compat-tests/servers/until.ts'
import { startBroker } from '../../src/embed/index.ts'
import { COUNTING, EXPIRING, FAST, TIED } from './queries.ts'

const [checkout = '', folder = '', name = 'state'] = process.argv.slice(2)
const [script, events] = name === 'times' ? [COUNTING, FAST] : [EXPIRING, TIED]
const topic = '_ottla_query_state_test'
const broker = await startBroker()
const topics = await Topics.of(broker.bootstrapServers)
await topics.create('events')
await topics.create(topic, 1, { 'cleanup.policy': 'compact' })
const words = ['sql', '-f', saved('test', script), '-b', broker.bootstrapServers]
const run = spawn(process.execPath, [join(checkout, 'dist/main.js'), ...words])
let state: Record<string, string | null> = {}
for (const [index, value] of events.entries()) {
  await topics.send([
    { topic: 'events', partition: 0, value: JSON.stringify(value), timestampMs: 0 },
  ])
  await until('the record is read', async () => {
    state = Object.fromEntries((await topics.records(topic)).map(({ key, value }) => [key, value]))
    return state['checkpoint']?.includes(`"read":${index + 1}`)
  })
}
run.kill()
mkdirSync(folder, { recursive: true })
writeFileSync(join(folder, `query-${name}.json`), JSON.stringify({ nowMs: Date.now(), state }))
topics.close()
await broker.close()
