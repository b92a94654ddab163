// npm run build && node test/releases/record-lake.ts FOLDER
//
// Records one node of this build whose lake sink has stored its columns and a warning, and has
// planned interleaved files with keys, which its bucket has refused.
import '../cloud-sdks.ts'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { until } from '../../compat-tests/servers/until.ts'
import { byField, WITH_TOMBSTONES } from '../unit/services/connect/files/sink-in-test.ts'
import { archive } from './archives.ts'
import { lake, startOn, TOPIC } from './keys-and-connectors.ts'

const bucket = createServer(({ method, url }, response) => {
  if (url?.includes('list-type')) response.end('<List><IsTruncated>false</IsTruncated></List>')
  else if (method === 'GET') response.writeHead(404).end('<Error><Code>NoSuchKey</Code></Error>')
  else response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>')
})
await once(bucket.listen(0, '127.0.0.1'), 'listening')
const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const main = fileURLToPath(new URL('../../dist/main.js', import.meta.url))
const broker = await startOn(main, join(folder, 'data'))
try {
  const values = [{ by: 'a', ID: true }, { by: 'b', ID: 1 }, null, { by: 'a', ID: 3 }]
  await broker.produce(
    TOPIC,
    values.map((value, index) => ({ key: `k${index}`, value })),
  )
  await lake(broker, 'PUT', 'config', {
    'connector.class': 'S3SinkConnector',
    topics: TOPIC,
    'format.class': 'io.confluent.connect.s3.format.parquet.ParquetFormat',
    'flush.size': values.length,
    'key.converter': 'StringConverter',
    'value.converter.schemas.enable': false,
    'store.url': `http://127.0.0.1:${(bucket.address() as AddressInfo).port}`,
    's3.bucket.name': 'lake',
    'aws.access.key.id': 'test',
    'aws.secret.access.key': 'test',
    ...byField('by'),
    ...WITH_TOMBSTONES,
  })
  const shows = (text: string) => async () => (await lake(broker, 'GET', 'status')).includes(text)
  await until('the refusal', shows('AccessDenied'))
  // Whoever opens it must name another store first.
  await lake(broker, 'PUT', 'stop')
  await until('the end of its task', shows('STOPPED'))
} finally {
  await broker.close()
  bucket.close()
}

archive(process.argv[2] ?? '', 'lake', folder)
rmSync(folder, { recursive: true })
