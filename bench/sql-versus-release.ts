// Continuous queries beside those of another built checkout, which take turns on one broker.
//   npx tsx bench/sql-versus-release.ts DIR [--records 1000000] [--rounds 3] [--only sums,halves]
// A ratio above 1 means that this checkout takes less time. The start of the process counts.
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
}

function* records(count: number) {
  for (let id = 0; id < count; id++) {
    const sale = { id, item: id % 1_000, price: (id % 2_000) / 100, ts: 1.7e12 + id }
    yield { topic: 'sales', partition: 0, value: JSON.stringify(sale) }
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
await Promise.all(['sales', 'items'].map((topic) => topics.create(topic)))
await topics.send(records(Number(options.records)))
let runs = 0

async function secondsOf(main: string, query: string): Promise<number> {
  const words = [main, 'sql', '-f', saved(`run${runs++}`, TABLES + query), '-b', broker.address]
  const startMs = performance.now()
  await promisify(execFile)(process.execPath, words)
  return (performance.now() - startMs) / 1_000
}

const other = resolve(positionals[0] ?? '', 'dist/main.js')
for (const [name, query] of Object.entries(QUERIES)) {
  if (options.only?.split(',').includes(name) === false) continue
  const [ours, theirs]: number[][] = [[], []]
  for (let round = 0; round < Number(options.rounds); round++) {
    for (const main of round % 2 === 0 ? [ottlaMain, other] : [other, ottlaMain])
      (main === other ? theirs : ours)!.push(await secondsOf(main, query))
  }
  const ratio = median(ours!.map((seconds, round) => theirs![round]! / seconds))
  printLine({ query: name, seconds: median(ours!), other: median(theirs!), ratio })
}
await broker.dispose()
process.exit()
