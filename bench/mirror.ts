/**
 * node bench/mirror.ts      how fast a mirror and MirrorMaker 2 copy a backlog
 *   --records N                JSON orders in each backlog (500,000)
 *   --partitions N             (12)
 *   --rounds N                 measured rounds, after one that warms up (3)
 *   --alone                    without MirrorMaker 2
 * Both copy from one Ottla to another one, in turns. A copier is suspended while its backlog is
 * written, and the time runs from when it is resumed until the target has all records.
 */
import { spawn } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { copyJars, installOnce } from '../compat-tests/runner/toolchains.ts'
import { propertiesText } from '../compat-tests/servers/kafka-process.ts'
import { throwIfError } from '../src/client/broker-error.ts'
import type { KafkaClient } from '../src/client/kafka-client.ts'
import { mirrorAction } from '../src/client/mirrors.ts'
import { listOffsets, OffsetTime } from '../src/client/offsets.ts'
import { createTopic } from '../src/client/topics.ts'
import { buildBatch } from '../src/records/build.ts'
import { clusterClient } from '../test/cluster-client.ts'
import { median, pause, printLine, processorMs, temporaryFolder } from './measuring.ts'
import { writeOrders } from './orders.ts'
import { type Server, startOttla } from './processes.ts'

const { values: options } = parseArgs({
  options: {
    records: { type: 'string', default: '500000' },
    partitions: { type: 'string', default: '12' },
    rounds: { type: 'string', default: '3' },
    alone: { type: 'boolean', default: false },
  },
})
const MAKER_VERSION = '4.3.1'
/** About what fills a default batch of Java's producer. */
const BATCH_RECORDS = 50
const IN_FLIGHT = 8
const DEADLINE_MS = 180_000
const partitions = Array.from({ length: Number(options.partitions) }, (_, index) => index)
const requestCount = Math.ceil(Number(options.records) / BATCH_RECORDS / partitions.length)
const recordCount = requestCount * BATCH_RECORDS * partitions.length

interface Copier {
  readonly name: string
  readonly topic: string
  /** The process that reads from the source. */
  readonly pid: number
  readonly target: Server
  readonly client: KafkaClient
}

const folder = temporaryFolder('mirror')
const addressOf = ({ host, port }: Server) => `${host}:${port}`

function orderBatches(): Buffer[] {
  writeOrders(join(folder, 'orders'))
  const lines = readFileSync(join(folder, 'orders'), 'utf8').trim().split('\n')
  return Array.from({ length: lines.length / BATCH_RECORDS }, (_, at) => {
    const records = lines.slice(at * BATCH_RECORDS, (at + 1) * BATCH_RECORDS).map((line) => {
      const [key = '', value = ''] = line.split('\t')
      return { key: Buffer.from(key), value: Buffer.from(value) }
    })
    return buildBatch({ records, timestampMs: Date.now() })
  })
}

async function fill(client: KafkaClient, name: string, batches: readonly Buffer[]): Promise<void> {
  let sent = 0
  const send = async () => {
    while (sent < requestCount) {
      const first = sent++ * partitions.length
      const partitionData = partitions.map((index) => {
        return { index, records: batches[(first + index) % batches.length]! }
      })
      const request = { acks: -1, timeoutMs: 30_000, topicData: [{ name, partitionData }] }
      const { responses } = await client.send('Produce', request)
      for (const response of responses[0]!.partitionResponses) throwIfError(response)
    }
  }
  await Promise.all(Array.from({ length: IN_FLIGHT }, send))
}

async function untilCopied({ name, topic, client }: Copier, count: number): Promise<void> {
  const questions = partitions.map((partition) => ({ topic, partition, time: OffsetTime.latest }))
  for (const untilMs = performance.now() + DEADLINE_MS; performance.now() < untilMs;) {
    const isThere =
      (await client.metadata([topic])).topics[0]?.partitions.length === partitions.length
    const ends = isThere ? await listOffsets(client, questions) : []
    const copied = ends.reduce((sum, { offset }) => sum + offset, 0)
    if (copied > count) throw new Error(`${name} has repeated records`)
    if (copied === count) return
    await pause(10)
  }
  throw new Error(`${name} has not copied everything`)
}

async function startMirror(source: Server, target: Server): Promise<Copier> {
  const client = await clusterClient(addressOf(target))
  await mirrorAction(await client.anyBroker(), 'create', 'bench', {
    properties: [['bootstrap.servers', addressOf(source)]],
    topics: ['for-mirror'],
    patterns: [],
    excludedPatterns: [],
    copiesAcls: true,
    replaces: false,
  })
  return { name: 'mirror', topic: 'for-mirror', pid: target.pid, target, client }
}

/** With large batches and two tasks, and without the connectors for heartbeats and checkpoints. */
async function startMirrorMaker(source: Server, target: Server): Promise<Copier> {
  const define = [`-Dclients.version=${MAKER_VERSION}`, '-Dclients.artifact=connect-mirror']
  const jars = installOnce(`mirror-maker-${MAKER_VERSION}`, (into) =>
    copyJars('clients-pom.xml', into, define),
  )
  const ownTopics = ['config.storage', 'offset.storage', 'status.storage', 'offset-syncs.topic']
  const properties = propertiesText({
    clusters: 'a,b',
    'a.bootstrap.servers': addressOf(source),
    'b.bootstrap.servers': addressOf(target),
    'a->b.enabled': 'true',
    'a->b.topics': 'for-maker',
    'replication.policy.class': 'org.apache.kafka.connect.mirror.IdentityReplicationPolicy',
    'emit.heartbeats.enabled': 'false',
    'emit.checkpoints.enabled': 'false',
    'sync.topic.acls.enabled': 'false',
    'tasks.max': '2',
    'b.producer.batch.size': '524288',
    'b.producer.linger.ms': '10',
    'b.session.timeout.ms': '120000',
    'b.listeners': 'http://127.0.0.1:0',
    'b.plugin.discovery': 'service_load',
    'replication.factor': '1',
    ...Object.fromEntries(ownTopics.map((name) => [`${name}.replication.factor`, '1'])),
  })
  const file = join(folder, 'mm2.properties')
  writeFileSync(file, properties)
  const program = ['org.apache.kafka.connect.mirror.MirrorMaker', file, '--clusters', 'b']
  const java = ['-Xmx1G', '-cp', join(jars, '*')]
  const child = spawn('java', [...java, ...program], { stdio: ['ignore', 'ignore', 'inherit'] })
  process.on('exit', () => child.kill('SIGKILL'))
  const client = await clusterClient(addressOf(target))
  return {
    name: `MirrorMaker ${MAKER_VERSION}`,
    topic: 'for-maker',
    pid: child.pid!,
    target,
    client,
  }
}

const batches = orderBatches()
const servers = await Promise.all([startOttla(), startOttla(), startOttla()])
const [source, ofMirror, ofMaker] = servers
try {
  const client = await clusterClient(addressOf(source))
  for (const name of ['for-mirror', 'for-maker']) {
    await createTopic(client, { name, partitionCount: partitions.length })
  }
  const copiers = [await startMirror(source, ofMirror)]
  if (!options.alone) copiers.push(await startMirrorMaker(source, ofMaker))
  for (const copier of copiers) {
    await fill(client, copier.topic, batches)
    await untilCopied(copier, recordCount)
  }
  const measure = async (copier: Copier, round: number) => {
    const usedMs = () =>
      [...new Set([copier.pid, copier.target.pid])].reduce((sum, id) => sum + processorMs(id), 0)
    process.kill(copier.pid, 'SIGSTOP')
    await fill(client, copier.topic, batches).finally(() => process.kill(copier.pid, 'SIGCONT'))
    const [startMs, usedBeforeMs] = [performance.now(), usedMs()]
    await untilCopied(copier, recordCount * (round + 1))
    const recordsPerSecond = Math.round((recordCount / (performance.now() - startMs)) * 1_000)
    const cpuUsPerRecord = ((usedMs() - usedBeforeMs) * 1_000) / recordCount
    printLine({ copier: copier.name, round, recordsPerSecond, cpuUsPerRecord })
    return recordsPerSecond
  }
  const ratios: number[] = []
  for (let round = 1; round <= Number(options.rounds); round++) {
    const rates = new Map<Copier, number>()
    for (const copier of round % 2 === 0 ? copiers : copiers.toReversed()) {
      rates.set(copier, await measure(copier, round))
    }
    const [own = 0, other] = copiers.map((copier) => rates.get(copier))
    if (other !== undefined) ratios.push(own / other)
  }
  if (ratios.length > 0) printLine({ mirrorToMirrorMaker: median(ratios), aim: 2 })
} finally {
  await Promise.all(servers.map((server) => server.stop()))
  rmSync(folder, { recursive: true, force: true })
}
process.exit()
