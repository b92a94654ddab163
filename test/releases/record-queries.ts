// node test/releases/record-queries.ts FOLDER
//
// Records one node with a query whose operators have a snapshot, and a log after it. The query of
// format 8 has each operator of that format, and the later ones have what their formats add.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { until } from '../../compat-tests/servers/until.ts'
import { startBroker } from '../../src/embed/index.ts'
import { runScript } from '../../src/services/sql/continuous/runtime/run.ts'
import { clusterClient } from '../cluster-client.ts'
import { archive } from './archives.ts'
import { SETTINGS } from './deployments.ts'
import { dividingScriptOf, EVENTS, exactScriptOf, keyOf, RECORDED, scriptOf } from './queries.ts'

const folder = process.argv[2] ?? ''
const isFormat8 = folder.includes('format-8')
const later = folder.includes('format-9') ? exactScriptOf : dividingScriptOf
const script = isFormat8 ? scriptOf : later
const dir = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const broker = await startBroker({
  storage: { dir },
  topics: [{ name: 't' }],
  properties: SETTINGS,
})
const client = await clusterClient(broker.bootstrapServers)
const stopping = new AbortController()
let read = 0
const run = runScript(script('out'), {
  client,
  name: 'test',
  signal: stopping.signal,
  onStatus: (status) => {
    read = status.read
  },
})
for (const [start, end] of [
  [0, RECORDED - 2],
  [RECORDED - 2, RECORDED],
] as const) {
  await broker.produce(
    't',
    EVENTS.slice(start, end).map((value) => ({ value, key: isFormat8 ? null : keyOf(value) })),
  )
  // In format 8, two tables read the topic.
  await Promise.race([run, until('the records are read', () => read === (isFormat8 ? 2 : 1) * end)])
}
stopping.abort()
await run
client.close()
await broker.close()
archive(folder, 'queries', dir)
rmSync(dir, { recursive: true })
