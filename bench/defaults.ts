/**
 * npm run bench:kafka [-- --rows NAME,NAME --rounds 5 --size 1 --contender TEXT ...]
 *
 * Compares Ottla's defaults, with which it syncs before it acknowledges, with Apache Kafka's, with
 * which it does not. Requires Java with Maven, a C compiler and librdkafka's headers.
 *
 * --rows       names from default-rows.ts; all by default
 * --rounds     measured rounds, after the warm-up
 * --size       factor for the length of a turn, which is 1.5 s
 * --contender  once for each; by default `kafka`, `node20` and `node24`. Ratios are to the first.
 *              Broker settings, flags for Node and another built checkout may follow, as in
 *              'node20 ottla.flush.policy=os --cpu-prof checkout=../release'.
 *
 * Prints every turn as a JSON line (round 0 is the warm-up), progress to standard error, and then
 * tables of medians. The programs in clients/ say what the latencies are. The exit code is 1 if a
 * load failed, or if the first contender is faster than another in any row.
 */
import { parseArgs } from 'node:util'
import { type Cluster, parseContender, startContender } from './contenders.ts'
import { defaultRows, type Row, rowsNamed } from './default-rows.ts'
import { fullTable, headlineTable, ownRatioTable, slowerThanFirst } from './default-tables.ts'
import { OrderClients } from './order-clients.ts'
import { type RowResult, Turns } from './turns.ts'

const { values: options } = parseArgs({
  options: {
    rows: { type: 'string' },
    rounds: { type: 'string', default: '5' },
    size: { type: 'string', default: '1' },
    contender: { type: 'string', multiple: true, default: ['kafka', 'node20', 'node24'] },
  },
})
const plan = { rounds: Number(options.rounds), size: Number(options.size) }
if (!Number.isInteger(plan.rounds) || plan.rounds < 1) throw new Error('--rounds must be 1 or more')
if (!(plan.size > 0)) throw new Error('--size must be above 0')
const rows = options.rows === undefined ? defaultRows : rowsNamed(options.rows.split(','))
const contenders = options.contender.map(parseContender)
const clients = new OrderClients()
const results: RowResult[] = []
const failed: string[] = []

const minutes = () => (performance.now() / 60_000).toFixed(1)
const progress = (text: string) => process.stderr.write(`[${minutes()} min] ${text}\n`)

function groupedBy<Key>(all: readonly Row[], keyOf: (row: Row) => Key): Row[][] {
  return [...new Set(all.map(keyOf))].map((key) => all.filter((row) => keyOf(row) === key))
}

/** The rows have the same number of nodes. The others go on if one fails. */
async function measureOnNewClusters(alike: readonly Row[]): Promise<void> {
  const clusters: Cluster[] = []
  const { nodes } = alike[0]!
  for (const contender of contenders) {
    progress(`starting ${contender.name}, ${nodes} node${nodes === 1 ? '' : 's'}`)
    clusters.push(await startContender(contender, nodes))
  }
  const turns = new Turns(clusters, clients, plan)
  for (const together of groupedBy(alike, (row) => row.relativeTo ?? row.name)) {
    const names = together.map(({ name }) => name)
    progress(`${names.join(', ')} (${results.length + failed.length} of ${rows.length} rows done)`)
    try {
      results.push(...(await turns.measure(together)))
    } catch (error) {
      console.error(error)
      failed.push(...names)
    }
  }
  await Promise.all(clusters.map((cluster) => cluster.stop()))
}

for (const alike of groupedBy(rows, ({ nodes }) => nodes)) {
  try {
    await measureOnNewClusters(alike)
  } catch (error) {
    // Clusters may still be running, which would disturb further rows.
    console.error(error)
    failed.push(`the start or stop of ${alike[0]!.nodes} nodes`)
    break
  }
}

const names = contenders.map(({ name }) => name)
const slower = slowerThanFirst(names, results)
const tables = [headlineTable, fullTable, ownRatioTable].map((table) => table(names, results))
console.log(`\n${tables.filter((text) => text !== '').join('\n')}`)
console.log(`Slower than ${names[0]}: ${slower.join('; ') || 'none'}`)
console.log(`Failed: ${failed.join(', ') || 'none'}`)
console.log(`Rounds: ${plan.rounds}, size: ${plan.size}, minutes: ${minutes()}`)
process.exit(slower.length + failed.length > 0 ? 1 : 0)
