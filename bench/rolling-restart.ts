/**
 * node bench/rolling-restart.ts [--rounds 3] [--only ottla|kafka]
 * Restarts three nodes one after the other, beside a producer and two consumers of each stock
 * client, on Ottla and on Kafka in turns. Prints a table in Markdown: the counts are the sums of
 * all rounds, and the pause is the median of each round's longest.
 */
import { parseArgs } from 'node:util'
import type { Row } from '../compat-tests/rolling/round.ts'
import { SHORT_LIVED_JVM } from '../compat-tests/runner/toolchains.ts'
import { median } from './measuring.ts'

// At this low rate, Kafka gains nothing from compiling hard, and its starts would hold up the clients.
process.env['KAFKA_JVM_PERFORMANCE_OPTS'] ??= SHORT_LIVED_JVM.join(' ')
const { CLIENTS, ROLES, rollingRestart } = await import('../compat-tests/rolling/round.ts')

const { values: options } = parseArgs({
  options: { rounds: { type: 'string', default: '3' }, only: { type: 'string' } },
})
const kinds = (['ottla', 'kafka'] as const).filter((kind) => kind === (options.only ?? kind))
const rowsOf = new Map(kinds.map((kind) => [kind, [] as Row[]]))
for (let round = 0; round < Number(options.rounds); round++) {
  // Clients have timers of up to 5 s. Both brokers meet them at the same nine moments, which do not
  // depend on how long a stop or a start takes.
  const moments = [0, 1, 2].map((node) => ({
    restMs: (3 * (round % 3) + node) * 550,
    recordsMs: 500 + (3 * ((node + round) % 3) + (round % 3)) * 1_000,
  }))
  for (const kind of round % 2 === 0 ? kinds : kinds.toReversed()) {
    const rows = await rollingRestart(kind, moments)
    for (const { errors, ...row } of rows) {
      const fields = { kind, round, ...row, errors: errors.length, texts: [...new Set(errors)] }
      process.stderr.write(`${JSON.stringify(fields)}\n`)
    }
    rowsOf.get(kind)!.push(...rows)
  }
}

const sum = (count: (row: Row) => number) => (rows: readonly Row[]) =>
  rows.reduce((total, row) => total + count(row), 0).toLocaleString('en')
const COLUMNS = {
  lost: sum(({ lost }) => lost),
  doubled: sum(({ doubled }) => doubled),
  reordered: sum(({ reordered }) => reordered),
  errors: sum(({ errors }) => errors.length),
  'pause, s': (rows: readonly Row[]) =>
    (median(rows.map(({ pauseMs }) => pauseMs)) / 1000).toFixed(1),
}
const printRow = (cells: readonly string[]) => console.log(`| ${cells.join(' | ')} |`)
printRow(['client', 'as', ...Object.keys(COLUMNS)])
printRow(['---', '---', ...Object.keys(COLUMNS).map(() => '---:')])
for (const role of ROLES) {
  for (const client of CLIENTS) {
    const sides = [...rowsOf.values()].map((rows) =>
      rows.filter((row) => row.role === role && row.client === client),
    )
    printRow([client, role, ...Object.values(COLUMNS).map((cell) => sides.map(cell).join(' / '))])
  }
}
process.exit()
