import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { pino } from 'pino'
import { NodeClock } from '../../src/env/node/clock.ts'
import { NodeNetwork } from '../../src/env/node/net/network.ts'
import { baseOffsetOf, isControl, sizeOf } from '../../src/records/batch.ts'
import { buildBatch, type RecordToBuild } from '../../src/records/build.ts'
import { recordsOf } from '../../src/records/decompress.ts'
import { TransactionClient } from '../../test/sim/transaction-client.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import { startRealKafka } from '../servers/real-kafka.ts'
import { until } from '../servers/until.ts'

// Writes test/golden/stored/partition-folders.json: folders of partitions that a real Kafka
// compressed and compacted.

const target = fileURLToPath(
  new URL('../../test/golden/stored/partition-folders.json', import.meta.url),
)
const CODECS = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd']
const COMPACTED = 'compacted'
const limits = { maxBytes: 1 << 24, maxRatio: 1_000 }

interface Folder {
  readonly broker: string
  readonly folder: string
  /** Offset, key and value of each record, as served by the broker. */
  readonly records: readonly (readonly [number, string, string | null])[]
  /** File contents in hex, by name. */
  readonly files: Readonly<Record<string, string>>
}

const server = await startRealKafka({ 'log.cleaner.backoff.ms': '100' })
const [host = '', port] = server.address.split(':')
const client = new TransactionClient({
  network: new NodeNetwork({ logger: pino({ level: 'silent' }) }),
  clock: new NodeClock(),
  addressOf: () => ({ host, port: Number(port) }),
  name: 'capture',
  timeoutMs: 30_000,
  generation: 'new',
  isStale: false,
  seesUncommitted: false,
})

function recordsWith(text: string, count: number): RecordToBuild[] {
  return Array.from({ length: count }, (_, index) => ({
    key: Buffer.from(`key-${index}`),
    value: Buffer.from(`${text} `.repeat(5)),
  }))
}

async function write(topic: string, records: readonly RecordToBuild[]): Promise<void> {
  const batch = buildBatch({ records, timestampMs: Date.now() })
  const { errorCode } = await client.produce({ topic, index: 0 }, -1, batch)
  if (errorCode !== 0) throw new Error(`${topic}: produce answers ${errorCode}`)
}

async function writeTransaction(text: string, committed: boolean): Promise<void> {
  const id = 'capture'
  await until('there is a coordinator', async () => {
    return (await client.findTransactionCoordinator(id)) === 0
  })
  const identity = await until('it knows the producer', async () => {
    const response = await client.takeOver(id, 60_000, undefined)
    return response.errorCode === 0 && response
  })
  const partition = { topic: COMPACTED, index: 0 }
  await until('it knows the partition', async () => {
    return (await client.addPartition(id, identity, partition)) === 0
  })
  const batch = buildBatch({
    ...identity,
    records: recordsWith(text, 3),
    timestampMs: Date.now(),
    transactional: true,
    baseSequence: 0,
  })
  const { errorCode } = await client.produceInTransaction(id, 1, partition, batch)
  if (errorCode !== 0) throw new Error(`a transaction's batch: ${errorCode}`)
  await until('the transaction has ended', async () => {
    return (await client.end(id, 1, identity, committed)).errorCode === 0
  })
}

/** Returns all records of the log, including those of aborted transactions. */
async function recordsFrom(topic: string): Promise<Folder['records']> {
  const records: [number, string, string | null][] = []
  for (let offset = 0; ;) {
    const response = await client.fetch({ topic, index: 0, offset }, 0)
    const bytes = Buffer.concat(response.records ?? [])
    if (bytes.length === 0) return records
    for (let at = 0; at < bytes.length; at += sizeOf(bytes, at)) {
      const cursor = recordsOf(bytes, at, limits)
      while (cursor.next()) {
        offset = baseOffsetOf(bytes, at) + cursor.offsetDelta + 1
        if (isControl(bytes, at)) continue
        const [key, value] = [cursor.key()?.toString() ?? '', cursor.value()?.toString() ?? null]
        records.push([offset - 1, key, value])
      }
    }
  }
}

async function create(topic: string, configs: Readonly<Record<string, string>>): Promise<void> {
  const entries = Object.entries(configs).map(([name, value]) => ({ name, value }))
  const { errorCode, errorMessage } = await client.createTopic(topic, 1, entries)
  if (errorCode !== 0) throw new Error(`${topic}: ${errorMessage}`)
  await until(`${topic} has a leader`, async () => {
    return (await client.fetch({ topic, index: 0, offset: 0 }, 0)).errorCode === 0
  })
}

try {
  for (const codec of CODECS) {
    await create(codec, { 'compression.type': codec, 'index.interval.bytes': '100' })
    for (const text of ['one', 'two', 'three']) await write(codec, recordsWith(text, 3))
  }
  await create(COMPACTED, {
    'cleanup.policy': 'compact',
    'min.cleanable.dirty.ratio': '0.01',
    'segment.ms': '1000',
    'index.interval.bytes': '100',
  })
  await write(COMPACTED, recordsWith('first', 5))
  await writeTransaction('aborted', false)
  await writeTransaction('committed', true)
  await write(COMPACTED, [{ key: Buffer.from('key-4'), value: null }])
  await until('Kafka has compacted the log', async () => {
    // Kafka compacts only inactive segments, and a later batch starts a new one.
    await write(COMPACTED, recordsWith('last', 1))
    const [first] = await recordsFrom(COMPACTED)
    return first !== undefined && first[0] > 0
  })
  await until('it has nothing left to compact', () => {
    const data = server.dataDirectory ?? ''
    const logs = readdirSync(join(data, `${COMPACTED}-0`)).filter((name) => name.endsWith('.log'))
    const activeOffset = Math.max(...logs.map((name) => Number.parseInt(name, 10)))
    const noted = readFileSync(join(data, 'cleaner-offset-checkpoint'), 'utf8')
    return noted.includes(`${COMPACTED} 0 ${activeOffset}\n`)
  })
  const folders: Folder[] = []
  const served = new Map<string, Folder['records']>()
  for (const topic of [...CODECS, COMPACTED]) served.set(topic, await recordsFrom(topic))
  await server.stop()
  for (const [topic, records] of served) {
    const folder = `${topic}-0`
    const path = join(server.dataDirectory ?? '', folder)
    // An unfinished compaction may leave indexes of 10 MiB, full of zeros.
    const names = readdirSync(path).filter((name) => !name.endsWith('.cleaned'))
    const contents = names.map((name) => {
      return [name, readFileSync(join(path, name)).toString('hex')] as const
    })
    const files = Object.fromEntries(contents)
    folders.push({ broker: `Apache Kafka ${kafkaVersion}`, folder, records, files })
  }
  writeFileSync(target, `${JSON.stringify(folders, null, 2)}\n`)
} finally {
  client.close()
  await server.dispose()
}
