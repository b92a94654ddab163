// Continuous queries beside those of another built checkout, which take turns on one broker.
//   node bench/sql-versus-release.ts DIR [--records 1000000] [--rounds 3] [--only sums,halves]
// A ratio above 1 means that this checkout takes less time, or less CPU time. The start of the
// process counts.
import { execFile } from 'node:child_process'
import { resolve } from 'node:path'
import { parseArgs, promisify } from 'node:util'
import { saved } from '../compat-tests/flink/ottla-sql.ts'
import { Topics } from '../compat-tests/flink/topics.ts'
import { ottlaMain, startOttla } from '../compat-tests/servers/ottla.ts'
import { median, printLine } from './measuring.ts'

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    records: { type: 'string', default: '1000000' },
    rounds: { type: 'string', default: '3' },
    only: { type: 'string' },
  },
})
const END = "'scan.bounded.mode' = 'latest-offset'"
const TABLES = `
  CREATE TABLE sales (id INT, item INT, price DECIMAL(10, 2), ts TIMESTAMP_LTZ(3),
    WATERMARK FOR ts AS ts - INTERVAL '1' SECOND) WITH (${END});
  CREATE TABLE items (id INT PRIMARY KEY NOT ENFORCED, kind INT)
    WITH ('format' = 'debezium-json', ${END});
  CREATE TABLE prices (item INT PRIMARY KEY NOT ENFORCED, list INT, since TIMESTAMP_LTZ(3),
    WATERMARK FOR since AS since);
  CREATE TABLE readings (sensor INT, ts TIMESTAMP_LTZ(3), WATERMARK FOR ts AS ts) WITH (${END});
  CREATE TABLE totals (k INT PRIMARY KEY NOT ENFORCED, total DOUBLE);`
const perWindow = (call: string) => `INSERT INTO results SELECT item, ${call} AS total
  FROM TUMBLE(TABLE sales, DESCRIPTOR(ts), INTERVAL '1' MINUTE) GROUP BY item, window_start, window_end`
const QUERIES = {
  filter: 'INSERT INTO results SELECT id, price FROM sales WHERE item < 100',
  sums: perWindow('SUM(price)'),
  lookups:
    'INSERT INTO results SELECT s.id, kind FROM sales s JOIN items i ON item = i.id AND kind < 10',
  changes: 'INSERT INTO totals SELECT kind, COUNT(*) FROM items GROUP BY kind',
  averages: perWindow('AVG(price)'),
  halves: 'INSERT INTO results SELECT id, ROUND(price / 2, 2) AS half FROM sales',
  versions: `INSERT INTO results SELECT id, list FROM sales s
    JOIN prices FOR SYSTEM_TIME AS OF s.ts p ON s.item = p.item WHERE list < 100`,
  sensors: `INSERT INTO results SELECT COUNT(*) AS n
    FROM TUMBLE(TABLE readings, DESCRIPTOR(ts), INTERVAL '1' DAY) GROUP BY window_start, window_end`,
}
const PRINT_CPU = `data:text/javascript,process.on('exit', () => {
  const { user, system } = process.cpuUsage(); console.log((user + system) / 1e6) })`

function* records(count: number) {
  for (let id = 0; id < count; id++) {
    const sale = { id, item: id % 1_000, price: (id % 2_000) / 100, ts: 1.7e12 + id }
    yield { topic: 'sales', partition: 0, value: JSON.stringify(sale) }
    // Ten sensors report each hour.
    const reading = { sensor: id % 10, ts: 1e12 + Math.floor(id / 10) * 3_600_000 }
    yield { topic: 'readings', partition: 0, value: JSON.stringify(reading) }
    if (id % 101 === 0 || id === count - 1) {
      const price = { item: sale.item, list: id % 997, since: sale.ts }
      yield { topic: 'prices', partition: 0, value: JSON.stringify(price) }
    }
    if (id >= count / 5) continue
    const event = {
      op: 'c',
      before: null,
      after: { id, kind: id % 100 },
      source: { table: 'items' },
    }
    yield { topic: 'items', partition: 0, key: `{"id":${id}}`, value: JSON.stringify(event) }
  }
}

const broker = await startOttla({})
const topics = await Topics.of(broker.address)
await Promise.all(['sales', 'items', 'prices', 'readings'].map((topic) => topics.create(topic)))
await topics.send(records(Number(options.records)))
let runs = 0

interface Times {
  readonly seconds: number
  readonly cpuSeconds: number
}

async function timesOf(main: string, query: string): Promise<Times> {
  const words = [main, 'sql', '-f', saved(`run${runs++}`, TABLES + query), '-b', broker.address]
  const startMs = performance.now()
  const { stdout } = await promisify(execFile)(process.execPath, ['--import', PRINT_CPU, ...words])
  return { seconds: (performance.now() - startMs) / 1_000, cpuSeconds: Number(stdout) }
}

const other = resolve(positionals[0] ?? '', 'dist/main.js')
for (const [name, query] of Object.entries(QUERIES)) {
  if (options.only?.split(',').includes(name) === false) continue
  const [ours, theirs]: Times[][] = [[], []]
  for (let round = 0; round < Number(options.rounds); round++) {
    for (const main of round % 2 === 0 ? [ottlaMain, other] : [other, ottlaMain])
      (main === other ? theirs : ours)!.push(await timesOf(main, query))
  }
  for (const measure of ['seconds', 'cpuSeconds'] as const) {
    const [own, others] = [ours!, theirs!].map((times) => times.map((each) => each[measure]))
    const ratio = median(own!.map((seconds, round) => others![round]! / seconds))
    printLine({ query: name, [measure]: median(own!), other: median(others!), ratio })
  }
}
await broker.dispose()
process.exit()
