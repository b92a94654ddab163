// node bench/batch-costs.ts [--rows three-nodes,paced] [--contenders kafka,sync] [--rounds 3] [--seconds 10]
//
// Counts what three nodes do for each batch of a producer. Rows and contenders are those of
// `npm run bench:kafka`. Requests come from the brokers' metrics, and the rest from Linux. A wake-up
// is a voluntary context switch. The device's counts include all programs, so others must be quiet.
import '../test/instance-list.ts'
import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { type Cluster, parseContender, startContender } from './contenders.ts'
import { rowsNamed } from './kafka-rows.ts'
import { median, printLine, progress } from './measuring.ts'
import { OrderClients } from './order-clients.ts'
import { Turns } from './turns.ts'

type Counts = Record<string, number>

const REQUESTS = ['Produce', 'Fetch', 'OttlaDurableOffsets']
const JAVA_SOURCE = fileURLToPath(new URL('./clients/RequestCounts.java', import.meta.url))

const { values: options } = parseArgs({
  options: {
    rows: { type: 'string', default: 'three-nodes,paced' },
    contenders: { type: 'string', default: 'kafka,sync' },
    rounds: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '10' },
  },
})

const sumOf = (text: string, pattern: string) =>
  [...text.matchAll(new RegExp(`^${pattern}\\s(\\d+)`, 'gm'))].reduce(
    (sum, [, count]) => sum + Number(count),
    0,
  )

async function requestsOf({ nodes, metricsUrls }: Cluster): Promise<Counts> {
  const isKafka = nodes[0]!.kind === 'kafka'
  const text = isKafka
    ? `${execFileSync('java', [JAVA_SOURCE, ...nodes.map(({ pid }) => `${pid}`)], { stdio: 'pipe' })}`
    : (await Promise.all(metricsUrls.map(async (url) => (await fetch(url)).text()))).join('\n')
  const patternOf = (name: string) =>
    isKafka ? name : `\\w+_requests_total\\{request="${name}"\\}`
  return Object.fromEntries(REQUESTS.map((name) => [name, sumOf(text, patternOf(name))]))
}

function systemCountsOf({ nodes }: Cluster): Counts {
  const threads = nodes.flatMap(({ pid }) =>
    readdirSync(`/proc/${pid}/task`).map((id) => readFileSync(`/proc/${pid}/task/${id}/status`)),
  )
  const wakeUps = sumOf(threads.join('\n'), 'voluntary_ctxt_switches:')
  const { dev } = statSync(nodes[0]!.dataDirectory)
  const file = `/sys/dev/block/${dev >> 8}:${dev & 255}/stat`
  if (!existsSync(file)) return { wakeUps }
  const fields = readFileSync(file, 'utf8').trim().split(/\s+/)
  return { wakeUps, deviceKiB: Number(fields[6]) / 2, deviceFlushes: Number(fields[15]) }
}

const rows = rowsNamed(options.rows.split(','))
const clients = new OrderClients()
const running = []
for (const contender of options.contenders.split(',').map(parseContender)) {
  const cluster = await startContender(contender, 3, { hasMetrics: true })
  running.push({ contender, cluster, turns: new Turns(cluster, clients, Number(options.seconds)) })
}
for (const row of rows) {
  const all = running.map((each) => ({ ...each, lines: [] as Counts[] }))
  // The round before the first warms the brokers.
  for (let round = 0; round <= Number(options.rounds); round++) {
    for (const { contender, cluster, turns, lines } of round % 2 === 0 ? all : all.toReversed()) {
      const before = { ...(await requestsOf(cluster)), ...systemCountsOf(cluster) }
      const { rate, p50Ms, bytes, batches, cpuSecondsPerGB } = await turns.measure(row, contender)
      const after = { ...systemCountsOf(cluster), ...(await requestsOf(cluster)) }
      if (batches === undefined) throw new Error(`the client of ${row.name} does not count batches`)
      progress(`round ${round}, ${row.name}, ${contender.name}: ${Math.round(rate)}/s`)
      const line: Counts = { rate, p50Ms, batchKiB: bytes / batches / 1024 }
      line['cpuUs'] = (cpuSecondsPerGB * bytes) / 1000 / batches
      for (const name in after) line[name] = (after[name]! - before[name]!) / batches
      if (round > 0) lines.push(line)
    }
  }
  for (const { contender, lines } of all) {
    const medians = Object.keys(lines[0]!).map((name) => [
      name,
      median(lines.map((line) => line[name]!)),
    ])
    printLine({ row: row.name, contender: contender.name, ...Object.fromEntries(medians) })
  }
}
await Promise.all(running.map(({ cluster }) => cluster.stop()))
process.exit()
