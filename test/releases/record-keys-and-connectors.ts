// npm run build && node test/releases/record-keys-and-connectors.ts FOLDER
//
// Records one node of this build with a key index and a connector, in a new folder here.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { until } from '../../compat-tests/servers/until.ts'
import { archive, fileOf } from './archives.ts'
import { KEYS, lake, RECORDS, startOn, storeIn, TOPIC } from './keys-and-connectors.ts'

const name = process.argv[2] ?? ''
mkdirSync(fileOf(name, ''))
const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const main = fileURLToPath(new URL('../../dist/main.js', import.meta.url))
const broker = await startOn(main, join(folder, 'data'))
try {
  // The index of a log of less than 256 KiB is not stored.
  const note = '.'.repeat(4_000)
  const record = (index: number) => ({ key: `account-${index % KEYS}`, value: { index, note } })
  await broker.produce(
    TOPIC,
    Array.from({ length: RECORDS }, (_, index) => record(index)),
  )
  await lake(broker, 'PUT', 'config', {
    'connector.class': 'S3SinkConnector',
    topics: TOPIC,
    'format.class': 'io.confluent.connect.s3.format.json.JsonFormat',
    'flush.size': KEYS,
    'key.converter': 'StringConverter',
    'value.converter.schemas.enable': false,
    ...storeIn(join(folder, 'lake')),
  })
  const answers = (path: string, text: string) => async () =>
    (await lake(broker, 'GET', path)).includes(text)
  await until('the last file', answers('offsets', `"kafka_offset":${RECORDS}`))
  // Whoever opens it must name its folder first.
  await lake(broker, 'PUT', 'stop')
  await until('the end of its task', answers('status', 'STOPPED'))
} finally {
  await broker.close()
}

archive(name, 'keys-and-connectors', folder)
rmSync(folder, { recursive: true })
