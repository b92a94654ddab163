/**
 * npx tsx bench/remote-segments.ts [--few 1000 --many 10000 --rounds 5]
 * Measures a broker whose bucket (`file:`) has few segments against one with many: the time from
 * its start until it serves clients and until it has sent the oldest record, and its memory after
 * reads from all over the log. Exits with 1 if many cost a fifth more.
 */
import { rmSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { BrokerClient } from '../test/broker-client.ts'
import { recordBatch } from './frames.ts'
import { median, pause, printLine, residentMegabytes, temporaryFolder } from './measuring.ts'
import { startOttla } from './processes.ts'

const { values: options } = parseArgs({
  options: {
    few: { type: 'string', default: '1000' },
    many: { type: 'string', default: '10000' },
    rounds: { type: 'string', default: '5' },
  },
})
const name = 'history'
const batch = recordBatch(1, 100)
/** Segments that are written before the bucket has to catch up. */
const BURST = 500
const READS = 100
const MAX_RATIO = 1.2

function start(folder: string, more: Record<string, string> = {}) {
  const settings = { 'ottla.remote.storage.url': `file:${folder}/bucket`, ...more }
  return startOttla({ folder, settings })
}

async function localStart(client: BrokerClient): Promise<number> {
  const topics = [{ name, partitions: [{ partitionIndex: 0, timestamp: -4 }] }]
  const response = await client.send('ListOffsets', 8, { replicaId: -1, topics })
  return response.topics[0]?.partitions[0]?.offset ?? -1
}

/** Writes one record for each segment, and returns the folder. */
async function fill(count: number): Promise<string> {
  const folder = temporaryFolder('remote-segments')
  const quick = { 'remote.log.manager.task.interval.ms': '20', 'ottla.flush.policy': 'os' }
  const server = await start(folder, quick)
  const client = await BrokerClient.connect(server.port)
  const configs = Object.entries({
    'remote.storage.enable': 'true',
    'segment.bytes': String(batch.length),
    'retention.ms': '-1',
    'local.retention.bytes': '1',
    'file.delete.delay.ms': '0',
  }).map(([key, value]) => ({ name: key, value }))
  const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs }]
  await client.send('CreateTopics', 7, { topics, timeoutMs: 30_000 })
  const topicData = [{ name, partitionData: [{ index: 0, records: batch }] }]
  for (let offset = 0; offset <= count; offset++) {
    await client.send('Produce', 9, {
      transactionalId: null,
      acks: 1,
      timeoutMs: 30_000,
      topicData,
    })
    if (offset % BURST !== 0 && offset !== count) continue
    const deadlineMs = performance.now() + 120_000
    while ((await localStart(client)) < offset) {
      if (performance.now() > deadlineMs) throw new Error(`offset ${offset} stays on the disk`)
      await pause(10)
    }
    process.stderr.write(`\r${offset} of ${count} segments${offset === count ? '\n' : ''}`)
  }
  client.close()
  await server.stop()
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

const [few, many] = [Number(options.few), Number(options.many)]
const [ofFew, ofMany] = [await fill(few), await fill(many)]
const rounds = []
for (let round = 0; round < Number(options.rounds); round++) {
  const early = round % 2 === 0 ? undefined : await measure(ofMany, many)
  rounds.push({ few: await measure(ofFew, few), many: early ?? (await measure(ofMany, many)) })
}
for (const figure of ['startMs', 'oldestRecordMs', 'residentMB'] as const) {
  const ratio = median(rounds.map((round) => round.many[figure] / round.few[figure]))
  printLine({
    figure,
    few: median(rounds.map((round) => round.few[figure])),
    many: median(rounds.map((round) => round.many[figure])),
    ratio,
  })
  if (ratio > MAX_RATIO) process.exitCode = 1
}
for (const folder of [ofFew, ofMany]) rmSync(folder, { recursive: true, force: true })
