// The share of a core that three idle nodes take together, after each of their partitions has had a
// record. It needs Linux. With other checkouts, their clusters idle during the same seconds.
//   npx tsx bench/idle-cluster.ts [--partitions 100,1000] [--seconds 15] [--rounds 3] [DIR…]
import { readdirSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { type ServerCluster, startCluster } from '../compat-tests/servers/cluster.ts'
import { Producer } from '../src/client/producer.ts'
import { createTopic } from '../src/client/topics.ts'
import { clusterClient } from '../test/cluster-client.ts'
import { median, pause, printLine } from './measuring.ts'

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    partitions: { type: 'string', default: '100,1000' },
    seconds: { type: 'string', default: '15' },
    rounds: { type: 'string', default: '3' },
  },
})
const SETTLING_MS = 30_000
/**
 * What the records cause is over before the measurement: the checkpoint that syncs their segments,
 * and the first pass of the scrub, which `verification.ts` measures.
 */
const SETTINGS = {
  'log.flush.offset.checkpoint.interval.ms': '15000',
  'log.initial.task.delay.ms': '0',
}
const seconds = Number(options.seconds)

async function writeToAll({ address }: ServerCluster, partitionCount: number): Promise<void> {
  const client = await clusterClient(address, { timeoutMs: 60_000 })
  await createTopic(client, { name: 'idle', partitionCount, replicationFactor: 3 })
  const record = { topic: 'idle', key: null, value: Buffer.alloc(100) }
  const records = Array.from({ length: partitionCount }, (_, partition) => ({
    ...record,
    partition,
  }))
  await (await new Producer(client).sendAll(records)).delivery
  client.close()
}

/** Sums over all threads what the scheduler has counted: `processorMs` has steps of 10 ms. */
function usageOf({ nodes }: ServerCluster): { ms: number; switches: number } {
  const usage = { ms: 0, switches: 0 }
  for (const { pid } of nodes.map(({ process }) => process)) {
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      const [ns, , slices] = readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8').split(
        ' ',
      )
      usage.ms += Number(ns) / 1e6
      usage.switches += Number(slices)
    }
  }
  return usage
}

async function measure(cluster: ServerCluster) {
  const [percents, switches]: [number[], number[]] = [[], []]
  for (let round = 0; round < Number(options.rounds); round++) {
    const before = usageOf(cluster)
    await pause(1_000 * seconds)
    const after = usageOf(cluster)
    percents.push((after.ms - before.ms) / seconds / 10)
    switches.push((after.switches - before.switches) / seconds)
  }
  return {
    percentOfCore: median(percents),
    highestPercent: Math.max(...percents),
    switchesPerSecond: median(switches),
  }
}

const started: { checkout: string; partitions: number; cluster: ServerCluster }[] = []
try {
  for (const partitions of options.partitions.split(',').map(Number)) {
    for (const checkout of ['.', ...positionals]) {
      const main = resolve(checkout, 'dist/main.js')
      const cluster = await startCluster(SETTINGS, {
        kind: 'ottla',
        hasDefaultSessions: true,
        main,
      })
      started.push({ checkout, partitions, cluster })
      await writeToAll(cluster, partitions)
    }
  }
  await pause(SETTLING_MS)
  const results = started.map(async ({ cluster, ...row }) => ({
    ...row,
    ...(await measure(cluster)),
  }))
  for (const result of await Promise.all(results)) printLine(result)
} finally {
  await Promise.all(started.map(({ cluster }) => cluster.dispose()))
}
