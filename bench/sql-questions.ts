/**
 * node bench/sql-questions.ts   An aggregate with `ottla sql` over JSON records of 200 bytes,
 *                                  against a bare fetch loop into DuckDB. Both are whole processes.
 *   --records N                    default: 1,000,000
 *   --rounds N                     default: 5
 *   --tenfold                      also ten times as many records against these, with peak memory
 * Prints one JSON line per run, and the medians of the ratios.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { build } from 'esbuild'
import { createTopic } from '../src/client/topics.ts'
import { clusterClient } from '../test/cluster-client.ts'
import { median, printLine, temporaryFolder } from './measuring.ts'
import { startOttla } from './processes.ts'

const { values: options } = parseArgs({
  options: {
    records: { type: 'string', default: '1000000' },
    rounds: { type: 'string', default: '5' },
    tenfold: { type: 'boolean', default: false },
  },
})
const records = Number(options.records)
const PARTITIONS = 4
const STATUSES = ['created', 'paid', 'packed', 'shipped', 'delivered', 'returned']
const here = (path: string) => fileURLToPath(new URL(path, import.meta.url))
const MAIN = here('../dist/main.js')

const folder = temporaryFolder('sql-questions')
const [baseline, usage] = [join(folder, 'baseline.cjs'), join(folder, 'usage.cjs')]
const broker = await startOttla({ settings: { 'ottla.flush.policy': 'os' } })
const servers = `${broker.host}:${broker.port}`

function orderAt(n: number): string {
  const order = {
    id: `order-${1_000_000 + n}`,
    customer: `customer-${(n * 7_919) % 50_000}`,
    createdAt: new Date(1_700_000_000_000 + 40 * n).toISOString(),
    status: STATUSES[n % STATUSES.length],
    cents: (n * 104_729) % 20_000,
    isGift: n % 10 === 0,
    address: { city: 'Rotterdam', postalCode: `${10_000 + (n % 90_000)}` },
  }
  return `${JSON.stringify(order)}\n`
}

async function fill(topic: string, count: number): Promise<void> {
  const client = await clusterClient(servers)
  await createTopic(client, { name: topic, partitionCount: PARTITIONS })
  client.close()
  const lines = Array.from({ length: Math.min(count, 100_000) }, (_, n) => orderAt(n))
  const child = spawn(process.execPath, [MAIN, 'produce', topic, '-b', servers], {
    stdio: ['pipe', 'ignore', 'inherit'],
  })
  for (let left = count; left > 0; left -= lines.length) {
    if (!child.stdin.write(lines.slice(0, left).join(''))) await once(child.stdin, 'drain')
  }
  child.stdin.end()
  await once(child, 'exit')
}

async function timed(name: string, args: readonly string[]) {
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: undefined, NODE_PATH: here('../node_modules') }
  const startMs = performance.now()
  const child = spawn(process.execPath, ['--require', usage, ...args], { env })
  const [output, said, [code]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'exit'),
  ])
  if (code !== 0) throw new Error(`${name} ended with ${code}: ${said}`)
  const used: NodeJS.ResourceUsage = JSON.parse(said.slice(said.lastIndexOf('{')))
  const figures = {
    seconds: (performance.now() - startMs) / 1_000,
    cpuSeconds: (used.userCPUTime + used.systemCPUTime) / 1e6,
    peakMB: used.maxRSS / 1_024,
  }
  printLine({ name, ...figures })
  return { output, ...figures }
}

type Run = () => ReturnType<typeof timed>

async function compare(name: string, rounds: number, run: Run, other: Run, isSame: boolean) {
  const pairs = []
  for (let round = 0; round < rounds; round++) {
    const early = round % 2 === 0 ? await other() : undefined
    const [own, base] = [await run(), early ?? (await other())]
    if (isSame && own.output !== base.output)
      throw new Error(`${own.output}differs:\n${base.output}`)
    pairs.push({ own, base })
  }
  const ratios = (['seconds', 'cpuSeconds', 'peakMB'] as const).map((key) => [
    key,
    median(pairs.map(({ own, base }) => own[key] / base[key])),
  ])
  printLine({ ratio: name, ...Object.fromEntries(ratios) })
}

const question = (topic: string) => () => {
  const query = `select status, count(*) as n, sum(cents) as cents from ${topic} group by 1 order by 1`
  return timed(`ottla sql, ${topic}`, [MAIN, 'sql', query, '-o', 'csv', '-b', servers])
}

try {
  const report = "require('node:fs').writeSync(2, JSON.stringify(process.resourceUsage()))"
  writeFileSync(usage, `process.on('exit', () => ${report})`)
  await build({
    entryPoints: [here('./baselines/fetch-into-duckdb.ts')],
    outfile: baseline,
    bundle: true,
    platform: 'node',
    external: ['@duckdb/node-api'],
    define: { 'import.meta.url': JSON.stringify(import.meta.url) },
  })
  await fill('orders', records)
  const bare = () =>
    timed('bare loop', [baseline, servers, 'orders', `${PARTITIONS}`, `${records}`])
  await compare('ottla sql / bare loop', Number(options.rounds), question('orders'), bare, true)
  if (options.tenfold) {
    await fill('tenfold', 10 * records)
    const rounds = Math.min(3, Number(options.rounds))
    await compare('tenfold / orders', rounds, question('tenfold'), question('orders'), false)
  }
} finally {
  await broker.stop()
  rmSync(folder, { recursive: true })
}
