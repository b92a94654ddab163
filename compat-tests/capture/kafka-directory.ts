import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { fill, newKafka, settings } from '../import/filled-cluster.ts'
import { startRealKafka } from '../servers/real-kafka.ts'
import { testSettings } from '../servers/server.ts'

// Writes test/golden/stored/kafka-directory.json: all files in the log directory of a real Kafka
// that was stopped, in hex.

const target = fileURLToPath(
  new URL('../../test/golden/stored/kafka-directory.json', import.meta.url),
)
const server = await startRealKafka({
  ...testSettings,
  ...settings,
  'offsets.topic.num.partitions': '2',
  // Otherwise most of the metadata log consists of records that change nothing.
  'metadata.max.idle.interval.ms': '0',
})
const producer = newKafka(server.address).producer({ idempotent: true, maxInFlightRequests: 1 })
try {
  await producer.connect()
  await fill(server.address, producer)
  await producer.disconnect()
  await server.stop()
  const directory = server.dataDirectory ?? ''
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort()
  const files = names
    .filter((name) => statSync(join(directory, name)).isFile())
    // Kafka reserves 10 MiB for each index in these folders.
    .filter((name) => !/^__cluster_metadata-0.*index$|-delete\//.test(name))
    .map((name) => [name, readFileSync(join(directory, name)).toString('hex')])
  writeFileSync(target, `${JSON.stringify(Object.fromEntries(files), null, 2)}\n`)
} finally {
  await server.dispose()
}
