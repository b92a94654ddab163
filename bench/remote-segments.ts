/**
 * node bench/remote-segments.ts [--few 1000 --many 10000 --rounds 5] [--against MAIN.js]
 * Measures a broker whose bucket (`file:`) has few segments against one with many: the time from
 * its start until it serves clients and until it has sent the oldest record, and its memory after
 * reads from all over the log. Exits with 1 if many cost a fifth more. With --against, the first
 * side is that build, with as many segments as this one.
 */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { encodeProducers } from '../src/broker/log/producers/producer-snapshot.ts'
import { ProducerState } from '../src/broker/log/producers/producer-state.ts'
import { fold } from '../src/broker/tiered/entry-tree.ts'
import {
  decodeManifest,
  encodeManifest,
  encodePage,
  type Manifest,
  type ManifestEntry,
} from '../src/broker/tiered/manifest.ts'
import { manifestKey, newObjectId, objectKey } from '../src/broker/tiered/object-keys.ts'
import { planRestoredPartition } from '../src/broker/tiered/restored-partition.ts'
import { uploadSegment } from '../src/broker/tiered/segment-upload.ts'
import { NodeClock } from '../src/env/node/clock.ts'
import { stampOffset } from '../src/records/batch.ts'
import { BrokerClient } from '../test/broker-client.ts'
import { SimulatedBucket } from '../test/sim/object-store.ts'
import { SeededRandom } from '../test/sim/seeded-random.ts'
import { recordBatch } from './frames.ts'
import { median, pause, printLine, residentMegabytes, temporaryFolder } from './measuring.ts'
import { startOttla } from './processes.ts'

const { values: options } = parseArgs({
  options: {
    few: { type: 'string', default: '1000' },
    many: { type: 'string', default: '10000' },
    rounds: { type: 'string', default: '5' },
    against: { type: 'string' },
  },
})
const name = 'history'
const batch = recordBatch(1, 100)
const READS = 100
const MAX_RATIO = 1.2

/** The folders of the other build. */
const mains = new Map<string, string | undefined>()

function start(folder: string) {
  const settings = { 'ottla.remote.storage.url': `file:${folder}/bucket` }
  return startOttla({ folder, settings, main: mains.get(folder) })
}

/** Returns the empty manifest of the new topic. */
async function createTopic(folder: string): Promise<Manifest> {
  const server = await start(folder)
  const client = await BrokerClient.connect(server.port)
  const configs = [
    { name: 'remote.storage.enable', value: 'true' },
    { name: 'retention.ms', value: '-1' },
  ]
  const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs }]
  const created = await client.send('CreateTopics', 7, { topics, timeoutMs: 30_000 })
  const { clusterId } = await client.send('Metadata', 12, { topics: [] })
  const place = {
    clusterId: `${clusterId}`,
    topicId: `${created.topics[0]?.topicId}`,
    partition: 0,
  }
  const path = `${folder}/bucket/${manifestKey(place)}`
  while (!existsSync(path)) await pause(10)
  client.close()
  await server.stop()
  return decodeManifest(place, readFileSync(path))
}

/**
 * Returns a folder whose bucket has segments of one record. The broker's code makes the objects,
 * but not a broker, whose syncs would take minutes.
 */
async function fill(count: number, main?: string): Promise<string> {
  const folder = temporaryFolder('remote-segments')
  mains.set(folder, main)
  const empty = await createTopic(folder)
  const random = new SeededRandom(1)
  const bucket = new SimulatedBucket(new NodeClock(), random)
  const store = bucket.connect()
  const producers = encodeProducers(new ProducerState())
  const segments: ManifestEntry[] = []
  for (let baseOffset = 0; baseOffset < count; baseOffset++) {
    const batches = (async function* () {
      stampOffset(batch, baseOffset, 0)
      yield batch
    })()
    const range = { baseOffset, endOffset: baseOffset + 1, sizeBytes: batch.length }
    const content = { appendedMs: 0, aborted: [], producers, batches, ...range }
    segments.push(
      await uploadSegment(store, empty, newObjectId(0, random), content, async () => {}),
    )
  }
  const entries = await fold(segments, async (content, baseOffset) => {
    const id = newObjectId(0, random)
    bucket.set(objectKey(empty, { baseOffset, id }, '.page'), encodePage(content))
    return id
  })
  const manifest = { ...empty, endOffset: count, entries }
  bucket.set(manifestKey(empty), encodeManifest(manifest))
  for (const key of bucket.keys()) writeFileSync(`${folder}/bucket/${key}`, bucket.get(key)!.body)
  const { files } = await planRestoredPartition(store, manifest, 0, Date.now())
  for (const [file, content] of files) writeFileSync(`${folder}/data/${name}-0/${file}`, content)
  // This start recovers the folder.
  await measure(folder, count)
  return folder
}

async function read(client: BrokerClient, fetchOffset: number): Promise<void> {
  const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1 }]
  const request = { maxWaitMs: 10_000, minBytes: 1, topics: [{ topic: name, partitions }] }
  const [fetched] = (await client.send('Fetch', 12, request)).responses[0]?.partitions ?? []
  if (fetched?.errorCode !== 0 || !fetched.records?.length) {
    throw new Error(`offset ${fetchOffset}: no records, error ${fetched?.errorCode}`)
  }
}

async function measure(folder: string, count: number) {
  const beginMs = performance.now()
  const server = await start(folder)
  await server.ready()
  const startMs = performance.now() - beginMs
  const client = await BrokerClient.connect(server.port)
  await read(client, 0)
  const oldestRecordMs = performance.now() - beginMs
  for (let at = 0; at < READS; at++) await read(client, Math.floor((at * count) / READS))
  const residentMB = residentMegabytes(server.pid)
  client.close()
  await server.stop()
  return { startMs, oldestRecordMs, residentMB }
}

const [few, many] = [Number(options.against ? options.many : options.few), Number(options.many)]
const [ofFew, ofMany] = [await fill(few, options.against), await fill(many)]
const rounds = []
for (let round = 0; round < Number(options.rounds); round++) {
  const early = round % 2 === 0 ? undefined : await measure(ofMany, many)
  rounds.push({ few: await measure(ofFew, few), many: early ?? (await measure(ofMany, many)) })
}
for (const figure of ['startMs', 'oldestRecordMs', 'residentMB'] as const) {
  const ratio = median(rounds.map((round) => round.many[figure] / round.few[figure]))
  printLine({
    figure,
    [options.against ? 'other' : 'few']: median(rounds.map((round) => round.few[figure])),
    [options.against ? 'this' : 'many']: median(rounds.map((round) => round.many[figure])),
    ratio,
  })
  if (ratio > MAX_RATIO) process.exitCode = 1
}
for (const folder of [ofFew, ofMany]) rmSync(folder, { recursive: true, force: true })
