// Continuous queries beside Flink with parallelism 1: records per processor second, and peak
// memory. Both read JSON from one broker and write to it in transactions, and their rows must be
// the same.
//   node bench/sql-windows.ts [--records 1000000] [--rounds 2] [--heap 512m] [--keys 1000]
//     [--only windows,cumulate,group,zone,clock,aggregate,first,last,top,over,join]
//   node bench/sql-windows.ts --nexmark [--records 300000] [--only q5,q11]
//
// Ottla is a new process for each query, and all of it counts, with its start. Flink is one JVM
// with all its compilers. Its start does not count, nor does a first job, which warms it up; the
// planning of each job does. It has its own parser for times, periodic watermarks and object reuse,
// which are its fastest settings. Its memory is the JVM's peak, with the job manager, the planner
// and --heap.
import { equal } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { FlinkProcess } from '../compat-tests/flink/flink-process.ts'
import { forFlink, ottla, saved } from '../compat-tests/flink/ottla-sql.ts'
import { assertSameRows, rowsIn } from '../compat-tests/flink/rows.ts'
import { type TextRecord, Topics } from '../compat-tests/flink/topics.ts'
import { SeededRandom } from '../test/sim/seeded-random.ts'
import { median, printLine, processorMs } from './measuring.ts'
import {
  NEXMARK_QUERIES,
  NEXMARK_TABLES,
  NEXMARK_TOPICS,
  nexmarkRecords,
  sqlTime,
  TABLE_OPTIONS,
} from './nexmark.ts'
import { startOttla } from './processes.ts'
import { UNWINDOWED } from './sql-unwindowed.ts'

const { values: options } = parseArgs({
  options: {
    records: { type: 'string' },
    rounds: { type: 'string', default: '2' },
    keys: { type: 'string', default: '1000' },
    heap: { type: 'string', default: '512m' },
    nexmark: { type: 'boolean', default: false },
    only: { type: 'string' },
  },
})
const records = Number(options.records ?? (options.nexmark ? 300_000 : 1_000_000))
const KEYS = Number(options.keys)

const TABLES = `CREATE TABLE payments (id BIGINT, card STRING, shop STRING, amount DOUBLE, note STRING,
  ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '5' SECOND) ${TABLE_OPTIONS};`
const WINDOWS = `SELECT card, window_start, window_end, COUNT(*) AS n, SUM(amount) AS total,
    MAX(amount) AS largest
  FROM TUMBLE(TABLE payments, DESCRIPTOR(ts), INTERVAL '10' SECOND)
  GROUP BY card, window_start, window_end`
const CUMULATE = WINDOWS.replace('TUMBLE', 'CUMULATE').replace(
  'SECOND',
  "SECOND, INTERVAL '1' MINUTE",
)
const GROUP = `SELECT card, TUMBLE_END(ts, INTERVAL '10' SECOND) AS window_end, COUNT(*) AS n,
    SUM(amount) AS total, MAX(amount) AS largest
  FROM payments GROUP BY card, TUMBLE(ts, INTERVAL '10' SECOND)`
const ZONE = `SET 'table.local-time-zone' = 'Europe/Berlin'; ${TABLES}
  CREATE TABLE instants (lt AS TO_TIMESTAMP_LTZ(1700000000000 + id, 3),
    WATERMARK FOR lt AS lt - INTERVAL '5' SECOND)
    WITH ('topic' = 'payments') LIKE payments (EXCLUDING WATERMARKS);`
const CLOCK = `${TABLES} CREATE TABLE arrivals (pt AS PROCTIME())
  WITH ('topic' = 'payments') LIKE payments (EXCLUDING WATERMARKS);`

type Query = readonly [tables: string, select: string, target?: string | undefined]

const over = (table: string, time: string) =>
  WINDOWS.replace('payments', table).replace('(ts)', `(${time})`)
const QUERIES: Readonly<Record<string, Query>> = options.nexmark
  ? Object.fromEntries(
      Object.entries(NEXMARK_QUERIES).map(([name, select]) => [name, [NEXMARK_TABLES, select]]),
    )
  : {
      windows: [TABLES, WINDOWS],
      cumulate: [TABLES, CUMULATE],
      group: [TABLES, GROUP],
      zone: [ZONE, over('instants', 'lt')],
      clock: [CLOCK, over('arrivals', 'pt')],
      ...Object.fromEntries(
        Object.entries(UNWINDOWED).map(([name, [select, target]]) => [
          name,
          [TABLES, select, target],
        ]),
      ),
    }

interface Cost {
  readonly cpuMs: number
  readonly wallMs: number
  readonly peakMB: number
}

/** About 208 bytes each, one a millisecond, up to 3 s out of order. */
function* payments(): Generator<TextRecord> {
  const random = new SeededRandom(1)
  for (let id = 0; id < records; id++) {
    const value = JSON.stringify({
      id,
      card: `card-${random.below(KEYS)}`,
      shop: `shop-${random.below(50)}`,
      amount: random.below(40_000) / 4,
      note: 'x'.repeat(102),
      ts: sqlTime(id - random.below(3_000)),
    })
    yield { topic: 'payments', partition: 0, value }
  }
}

/** 0 for a process that has ended. */
function peakMegabytes(pid: number): number {
  return Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1024
}

/** Of the children that have ended. */
function childrenMs(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').split(') ')[1]!.split(' ')
  return (Number(fields[13]) + Number(fields[14])) * 10
}

const broker = await startOttla()
const servers = `${broker.host}:${broker.port}`
const topics = await Topics.of(servers)
const flink = new FlinkProcess([`-Xmx${options.heap}`])
let lastRun = 0

async function output([tables, query, target]: Query) {
  const topic = `results_${++lastRun}`
  await topics.create(topic)
  const declared = target === undefined ? '' : `CREATE TABLE ${topic} ${target};`
  return { topic, script: `${tables}${declared}\nINSERT INTO ${topic} ${query};` }
}

async function inOttla(query: Query): Promise<Cost & { topic: string }> {
  const { topic, script } = await output(query)
  const [beforeMs, startMs] = [childrenMs(), performance.now()]
  const run = ottla(servers, 'sql', '-f', saved(topic, script))
  let peakMB = 0
  const watch = setInterval(() => {
    peakMB = Math.max(peakMB, peakMegabytes(run.child.pid!))
  }, 20)
  run.child.once('exit', () => clearInterval(watch))
  await run
  return { topic, cpuMs: childrenMs() - beforeMs, wallMs: performance.now() - startMs, peakMB }
}

async function inFlink(query: Query): Promise<Cost & { topic: string }> {
  const { topic, script } = await output(query)
  const printed = (await forFlink(servers, topic, script)).script.replaceAll(
    "'on-event'",
    "'on-periodic'",
  )
  const [beforeMs, startMs] = [processorMs(flink.pid), performance.now()]
  await flink.run(`SET 'pipeline.object-reuse' = 'true';\n${printed}`)
  const [cpuMs, wallMs] = [processorMs(flink.pid) - beforeMs, performance.now() - startMs]
  return { topic, cpuMs, wallMs, peakMB: peakMegabytes(flink.pid) }
}

/** Returns a row of the table. */
async function compare(name: string, query: Query, rounds: number): Promise<string> {
  const [ours, flinks]: [Cost[], Cost[]] = [[], []]
  let rows = 0
  for (let round = 0; round < rounds; round++) {
    const early = round % 2 === 0 ? await inOttla(query) : undefined
    const other = await inFlink(query)
    const own = early ?? (await inOttla(query))
    const found = await rowsIn(topics, own.topic)
    // Windows by the clock differ in each run, and Flink drops the last one of a bounded input.
    if (name === 'clock')
      equal(
        found.reduce((sum, row) => sum + JSON.parse(row).n, 0),
        records,
      )
    else assertSameRows(found, await rowsIn(topics, other.topic))
    rows = found.length
    printLine({ name, round, engine: 'ottla', ...own })
    printLine({ name, round, engine: 'flink', ...other })
    ours.push(own)
    flinks.push(other)
  }
  // Flink's best round, since it still gets faster.
  const [ourMs, flinkMs] = [
    median(ours.map(({ cpuMs }) => cpuMs)),
    Math.min(...flinks.map(({ cpuMs }) => cpuMs)),
  ]
  const [ourMB = 0, flinkMB = 0] = [ours, flinks].map((costs) =>
    Math.max(...costs.map(({ peakMB }) => peakMB)),
  )
  const rates = [ourMs, flinkMs].map((ms) => Math.round((records * 1_000) / ms))
  const memory = [Math.round(ourMB), Math.round(flinkMB), (ourMB / flinkMB).toFixed(2)]
  return `| ${[name, rows, ...rates, (flinkMs / ourMs).toFixed(2), ...memory].join(' | ')} |`
}

try {
  for (const name of options.nexmark ? NEXMARK_TOPICS : ['payments']) {
    await topics.create(name, 1, name === 'side_input' ? { 'cleanup.policy': 'compact' } : {})
  }
  await topics.send(options.nexmark ? nexmarkRecords(records) : payments())
  await flink.ready
  const queries = Object.entries(QUERIES).filter(
    ([name]) => options.only?.split(',').includes(name) ?? true,
  )
  printLine({
    name: 'warm-up',
    engine: 'flink',
    ...(await inFlink(queries[0]?.[1] ?? [TABLES, WINDOWS])),
  })
  const lines = [
    '| query | rows | Ottla, records per CPU s | Flink | ratio | Ottla, peak MB | Flink | ratio |',
    '| --- | ---: | ---: | ---: | ---: | ---: | ---: | ---: |',
  ]
  for (const [name, query] of queries) {
    lines.push(await compare(name, query, options.nexmark ? 1 : Number(options.rounds)))
  }
  process.stdout.write(`\n${lines.join('\n')}\n`)
} finally {
  flink.stop()
  topics.close()
  await broker.stop()
}
