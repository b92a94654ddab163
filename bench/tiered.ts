/**
 * node bench/tiered.ts [s3] [kafka] [p99] [--rounds 3 --megabytes 256]
 *   s3      a replay from SeaweedFS, against a bare SDK loop over the same objects
 *   kafka   a replay from `file:`, against Kafka with its local test store
 *   p99     a live producer's latency, alone and beside uploads and a replay (`file:`)
 * Default: all three.
 */
import { rmSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { GetObjectCommand, ListObjectsV2Command } from '@aws-sdk/client-s3'
import { type Seaweed, startSeaweed } from '../compat-tests/servers/seaweed.ts'
import { startTieredKafka } from '../compat-tests/servers/tiered-kafka.ts'
import { BrokerClient } from '../test/broker-client.ts'
import { fetchedRecords, fetchFrame, recordBatch } from './frames.ts'
import { median, pause, printLine, processorMs, temporaryFolder } from './measuring.ts'
import { Peer } from './peer.ts'
import { generate, startOttla } from './processes.ts'

const { values: options, positionals: wanted } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '3' },
    megabytes: { type: 'string', default: '256' },
  },
})
const MIB = 1024 * 1024
const HOST = '127.0.0.1'
const TOPIC = 'history'
const SEGMENT_BYTES = 32 * MIB
const RECORDS_PER_BATCH = 100
const batch = recordBatch(RECORDS_PER_BATCH, 1024)
const batchCount = Math.ceil((Number(options.megabytes) * MIB) / batch.length)
const TIERING = {
  'remote.log.storage.system.enable': 'true',
  'remote.log.manager.task.interval.ms': '200',
  'log.retention.check.interval.ms': '200',
}
/** Smaller than the topic, so that no round finds what the one before has read. */
const OTTLA = { 'ottla.remote.fetch.cache.bytes': String(64 * MIB), ...TIERING }
/** What a busy cluster uploads and replays per second beside the live producer. */
const BESIDE_BYTES_PER_SECOND = { written: 20 * MIB, replayed: 100 * MIB }

async function append(client: BrokerClient, topic: string): Promise<void> {
  const topicData = [{ name: topic, partitionData: [{ index: 0, records: batch }] }]
  const request = { transactionalId: null, acks: 1, timeoutMs: 30_000, topicData }
  const { responses } = await client.send('Produce', 9, request)
  const errorCode = responses[0]?.partitionResponses[0]?.errorCode
  if (errorCode !== 0) throw new Error(`produce answered error ${errorCode}`)
}

async function createTiered(client: BrokerClient, name: string, segmentBytes: number) {
  const configs = Object.entries({
    'remote.storage.enable': 'true',
    'segment.bytes': String(segmentBytes),
    'local.retention.ms': '1',
    'file.delete.delay.ms': '0',
  }).map(([name, value]) => ({ name, value }))
  const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs }]
  await client.send('CreateTopics', 7, { topics, timeoutMs: 30_000 })
  while ((await localStart(client, name)) < 0) await pause(100)
}

async function localStart(client: BrokerClient, name: string): Promise<number> {
  const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp: -4 }] }]
  const response = await client.send('ListOffsets', 8, { replicaId: -1, topics })
  return response.topics[0]?.partitions[0]?.offset ?? -1
}

/** Fills the topic, and resolves when all of it has left the disk. */
async function fill(port: number): Promise<void> {
  const client = await BrokerClient.connect(port)
  await createTiered(client, TOPIC, SEGMENT_BYTES)
  await configure(client, '3600000')
  for (let count = 0; count < batchCount; count++) await append(client, TOPIC)
  await configure(client, '1')
  const deadline = performance.now() + 300_000
  while ((await localStart(client, TOPIC)) < batchCount * RECORDS_PER_BATCH) {
    if (performance.now() > deadline) throw new Error('the topic does not leave the disk')
    await pause(100)
  }
  client.close()
}

/** With a short local retention, the active segment would be rolled before it is full. */
async function configure(client: BrokerClient, localRetentionMs: string): Promise<void> {
  const configs = [{ name: 'local.retention.ms', configOperation: 0, value: localRetentionMs }]
  const resources = [{ resourceType: 2, resourceName: TOPIC, configs }]
  await client.send('IncrementalAlterConfigs', 1, { resources, validateOnly: false })
}

/** Reads the topic with a consumer's default limits. Resolves to MB/s. */
async function replay(port: number, bytesPerSecond = Infinity, isOver = () => false) {
  let answered: (fetched: ReturnType<typeof fetchedRecords>) => void = () => {}
  const peer = await Peer.connect({ host: HOST, port }, (_, response) =>
    answered(fetchedRecords(response, TOPIC.length)),
  )
  const shape = { topic: TOPIC, partition: 0, maxBytes: MIB, minBytes: 1, maxWaitMs: 500 }
  const beganMs = performance.now()
  let bytes = 0
  for (let offset = 0; offset < batchCount * RECORDS_PER_BATCH && !isOver();) {
    const { recordBytes } = await new Promise<ReturnType<typeof fetchedRecords>>((resolve) => {
      answered = resolve
      peer.send(fetchFrame({ offset, ...shape }))
    })
    // Kafka may end with a part of a batch.
    const batches = Math.floor(recordBytes / batch.length)
    offset += batches * RECORDS_PER_BATCH
    bytes += batches * batch.length
    await keepPace(beganMs, bytes, bytesPerSecond)
  }
  peer.close()
  return bytes / 1000 / (performance.now() - beganMs)
}

async function keepPace(beganMs: number, bytes: number, bytesPerSecond: number): Promise<void> {
  const earlyMs = beganMs + (1000 * bytes) / bytesPerSecond - performance.now()
  if (earlyMs > 0) await pause(earlyMs)
}

/** Streams one segment after the other, and drops the bytes. Resolves to MB/s. */
async function bareLoop({ client, bucket: Bucket }: Seaweed): Promise<number> {
  const { Contents = [] } = await client.send(
    new ListObjectsV2Command({ Bucket, Prefix: 'bench/' }),
  )
  const beganMs = performance.now()
  let bytes = 0
  for (const { Key } of Contents.filter(({ Key }) => Key?.endsWith('.log'))) {
    const { Body } = await client.send(new GetObjectCommand({ Bucket, Key }))
    for await (const chunk of Body as AsyncIterable<Buffer>) bytes += chunk.length
  }
  return bytes / 1000 / (performance.now() - beganMs)
}

/** Runs the two in alternating order, after a round that warms them up. */
async function compare(
  name: string,
  aim: string,
  measure: Record<'ottla' | 'baseline', () => Promise<number>>,
  pid: number,
): Promise<void> {
  const ratios: number[] = []
  for (let round = -1; round < Number(options.rounds); round++) {
    const first = round % 2 === 0 ? await measure.baseline() : undefined
    const beforeMs = processorMs(pid)
    const ottla = await measure.ottla()
    const brokerMs = processorMs(pid) - beforeMs
    const baseline = first ?? (await measure.baseline())
    if (round < 0) continue
    ratios.push(ottla / baseline)
    printLine({ name, round, ottla, baseline, brokerMs })
  }
  process.stdout.write(`${name}: ${median(ratios).toFixed(2)} times the baseline (aim: ${aim})\n`)
}

async function fromS3(): Promise<void> {
  const seaweed = await startSeaweed()
  const server = await startOttla({ settings: { ...OTTLA, ...seaweed.settingsFor('bench') } })
  try {
    await fill(server.port)
    const measure = { ottla: () => replay(server.port), baseline: () => bareLoop(seaweed) }
    await compare('MB/s from S3', 'at least 0.7', measure, server.pid)
  } finally {
    await server.stop()
    await seaweed.dispose()
  }
}

async function fromFiles(rows: readonly string[]): Promise<void> {
  const folder = temporaryFolder('bucket')
  const url = `file:${folder}`
  const server = await startOttla({ settings: { ...OTTLA, 'ottla.remote.storage.url': url } })
  try {
    await fill(server.port)
    if (rows.includes('p99')) await besideTiering(server.port, server.pid)
    if (rows.includes('kafka')) await versusKafka(server.port, server.pid)
  } finally {
    await server.stop()
    rmSync(folder, { recursive: true, force: true })
  }
}

async function versusKafka(port: number, pid: number): Promise<void> {
  const folder = temporaryFolder('kafka-store')
  const kafka = await startTieredKafka(folder, { ...TIERING, 'log.initial.task.delay.ms': '0' })
  try {
    const kafkaPort = Number(kafka.address.split(':').at(-1))
    await fill(kafkaPort)
    // For its compiler.
    for (let count = 0; count < 3; count++) await replay(kafkaPort)
    const measure = { ottla: () => replay(port), baseline: () => replay(kafkaPort) }
    await compare('MB/s from files, against Kafka', 'at least 1', measure, pid)
  } finally {
    await kafka.dispose()
    rmSync(folder, { recursive: true, force: true })
  }
}

/**
 * Both turns have the same writes to another topic. In one, that topic is uploaded as it grows, and
 * a consumer replays.
 */
async function besideTiering(port: number, pid: number): Promise<void> {
  const client = await BrokerClient.connect(port)
  const target = { host: HOST, port, pid, partitions: 1 }
  for (const topic of ['live', 'local']) await generate({ ...target, topic, kind: 'create-topic' })
  await createTiered(client, 'uploaded', 8 * MIB)
  const shape = { records: 10, recordBytes: 100, acks: 1, connections: 4, rate: 500, seconds: 2 }
  const p99Us = async (isTiering: boolean) => {
    let isOver = false
    const write = async () => {
      const beganMs = performance.now()
      for (let bytes = 0; !isOver; bytes += batch.length) {
        await append(client, isTiering ? 'uploaded' : 'local')
        await keepPace(beganMs, bytes, BESIDE_BYTES_PER_SECOND.written)
      }
    }
    const read = async () => {
      while (isTiering && !isOver)
        await replay(port, BESIDE_BYTES_PER_SECOND.replayed, () => isOver)
    }
    const beside = Promise.all([write(), read()])
    const live = await generate({ ...target, ...shape, topic: 'live', kind: 'open' }, 0.5)
    isOver = true
    await beside
    return live.p99Us!
  }
  const measure = { ottla: () => p99Us(true), baseline: () => p99Us(false) }
  await compare('p99 in µs beside uploads and a replay', 'at most 1.5', measure, pid)
  client.close()
}

const rows = wanted.length > 0 ? wanted : ['s3', 'kafka', 'p99']
if (rows.includes('s3')) await fromS3()
if (rows.includes('kafka') || rows.includes('p99')) await fromFiles(rows)
