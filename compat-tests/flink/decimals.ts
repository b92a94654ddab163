// Compares the digits of quotients, and of what is computed from them.
import { deepEqual, equal, ok } from 'node:assert/strict'
import { SeededRandom } from '../../test/sim/seeded-random.ts'
import { check } from '../runner/check.ts'
import type { Engines } from './expressions.ts'
import { forFlink, ottla, saved } from './ottla-sql.ts'

const DECIMALS = {
  price: [10, 2],
  rate: [5, 4],
  units: [12, 0],
  part: [6, 6],
  coins: [38, 18],
  huge: [38, 0],
  fine: [38, 36],
  long: [28, 9],
} as const
const INTEGERS = { tiny: ['TINYINT', 2], i: ['INT', 9], big: ['BIGINT', 18] } as const
const COLUMNS = [
  ...Object.entries(DECIMALS).map(([name, type]) => `\`${name}\` DECIMAL(${type})`),
  ...Object.entries(INTEGERS).map(([name, [type]]) => `${name} ${type}`),
]
const NAMES = [...Object.keys(DECIMALS), ...Object.keys(INTEGERS)].map((name) => `\`${name}\``)
const LITERALS = ['2', '3', '-7', '100', '1.2', '0.07', '100.0', '-1.19', '3000000000']
const ROWS = 200
const EXPRESSIONS = 120
const BOUNDED = "WITH ('scan.bounded.mode' = 'latest-offset')"
const TIME = "w TIMESTAMP(3) METADATA FROM 'timestamp', WATERMARK FOR w AS w"

const AVERAGES = `AVG(price); AVG(rate); AVG(\`long\`); AVG(price / 3); AVG(price * rate);
  ROUND(AVG(price), 2); SUM(price) / COUNT(*); SUM(price / 1.2); SUM(price) / SUM(ABS(tiny) + 1);
  AVG(price) / 7 - MIN(rate / 3); AVG(DISTINCT ROUND(rate, 0))`.split(/;\s+/)
const FILTERED = [...AVERAGES, 'AVG(price) FILTER (WHERE i > 0)']
const FRAME = 'OVER (PARTITION BY k ORDER BY w ROWS BETWEEN 6 PRECEDING AND CURRENT ROW)'
/** Each query has the key `n`, and these expressions. */
const QUERIES: readonly (readonly [name: string, key: string, items: string[], from: string])[] = [
  [
    'in windows',
    'k',
    FILTERED,
    "TUMBLE(TABLE t, DESCRIPTOR(w), INTERVAL '1' DAY) GROUP BY k, window_start, window_end",
  ],
  [
    'of rows that are taken back',
    'k',
    FILTERED,
    `(SELECT * FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY MOD(n, 70) ORDER BY n DESC) AS place
      FROM t) WHERE place = 1) GROUP BY k`,
  ],
  ['with OVER', 'n', [`AVG(price) ${FRAME}`, `AVG(price / 3) ${FRAME} * 2`], 't'],
  [
    'of views and computed columns',
    'n',
    ['ROUND(third, 2)', 'third / gross', 'gross / big', 'net * net', 'price / gross + net'],
    'v WHERE third * 3 <> price AND gross <> 0 AND big <> 0',
  ],
]

export async function compareDecimals(engines: Engines, seeds: readonly number[]): Promise<void> {
  await check('consume', 'each price up to 20.00 has the same half and net', async () => {
    const prices = Array.from({ length: 2_000 }, (_, n) => `{"n":${n},"price":${(n + 1) / 100}}`)
    const table = await filled(engines, 'prices', prices)
    const items = ['ROUND(price / 2, 2)', 'price / 1.2', 'ROUND(price / 1.2, 2)']
    equal(await compare(engines, table, 'n', items, 't'), prices.length)
  })
  for (const seed of seeds) {
    const random = new SeededRandom(seed)
    const rows = Array.from({ length: ROWS }, (_, n) => rowOf(n, random))
    const table = await filled(engines, `decimals_${seed}`, rows)
    await check('consume', `random quotients have the same digits (seed ${seed})`, async () => {
      const items = Array.from({ length: EXPRESSIONS }, (_, at) => quotientOf(at % 4, random))
      equal(await compare(engines, table, 'n', items, 't'), ROWS)
    })
    for (const [name, key, items, from] of QUERIES) {
      await check('consume', `quotients ${name} have the same digits (seed ${seed})`, async () => {
        ok((await compare(engines, table, key, items, from)) > 0)
      })
    }
  }
}

function rowOf(n: number, random: SeededRandom): string {
  const digits = (count: number) => Array.from({ length: count }, () => random.below(10)).join('')
  const number = (whole: number, scale: number) => {
    if (random.oneIn(20)) return 'null'
    // Numbers with few digits give halves, and those with all of them give overflows.
    const count = (most: number) => random.pick([Math.min(most, 1), random.below(most + 1), most])
    const fraction = scale > 0 ? `.${digits(count(scale)) || 0}` : ''
    return `${random.oneIn(3) ? '-' : ''}${BigInt(digits(count(whole)))}${fraction}`
  }
  const fields = [
    ...Object.entries(DECIMALS).map(([name, [precision, scale]]) => {
      // Flink reads a number of JSON as a double, but not a text.
      const text = number(precision - scale, scale)
      return `"${name}":${text === 'null' ? text : `"${text}"`}`
    }),
    ...Object.entries(INTEGERS).map(([name, [, size]]) => `"${name}":${number(size, 0)}`),
  ]
  return `{"n":${n},"k":${random.below(9)},${fields.join(',')}}`
}

/** Returns a division of decimals, inside `depth` more operations. */
function quotientOf(depth: number, random: SeededRandom): string {
  const plain = () =>
    random.pick([
      random.pick(NAMES),
      random.pick(NAMES),
      random.pick(LITERALS),
      '(price * 15 + rate)',
    ])
  const divided = (left: string, operator: string, right: string) => {
    // Flink's NULLIF takes a quotient that is almost 0 for 0.
    const guarded = right.includes('/')
      ? `CASE WHEN ABS(${right}) > 0.001 THEN ${right} END`
      : `NULLIF(${right}, 0)`
    const result = `(${left} ${operator} ${LITERALS.includes(right) ? right : guarded})`
    if (operator === '/') return result
    // Flink's remainder fails if the whole quotient has more than 38 digits.
    const [dividend, divisor] = [left, right].map((side) => `ABS(CAST(${side} AS DOUBLE))`)
    return `CASE WHEN ${dividend} < 0.9e38 * ${divisor} THEN ${result} END`
  }
  if (depth === 0) {
    const decimal = `\`${random.pick(Object.keys(DECIMALS))}\``
    return random.oneIn(2) ? divided(decimal, '/', plain()) : divided(plain(), '/', decimal)
  }
  const inner = quotientOf(depth - 1, random)
  const other = random.oneIn(3) ? quotientOf(0, random) : plain()
  const [left, right] = random.oneIn(2) ? [inner, other] : [other, inner]
  return random.pick([
    ...['+', '-', '*'].map((operator) => `(${left} ${operator} ${right})`),
    ...['/', '%'].map((operator) => divided(left, operator, right)),
    random.pick([
      `ROUND(${inner}, ${random.below(5)})`,
      `ABS(${inner})`,
      `FLOOR(${inner})`,
      `(- ${inner})`,
    ]),
    random.pick([`COALESCE(${left}, ${right})`, `CASE WHEN i > 0 THEN ${left} ELSE ${right} END`]),
  ])
}

/** Fills a topic, and resolves to the declarations of its table `t` and its view `v`. */
async function filled({ topics }: Engines, topic: string, rows: readonly string[]) {
  await topics.create(topic)
  await topics.send(
    rows.map((value, n) => ({ topic, partition: 0, value, timestampMs: 1_000 + n })),
  )
  return `CREATE TABLE t (n INT, k INT, ${COLUMNS.join(', ')}, net AS price / 1.2, ${TIME})
    ${BOUNDED.replace('(', `('topic' = '${topic}', `)};
    CREATE VIEW v AS SELECT *, price / 3 AS third, price * 1.19 AS gross FROM t;`
}

let lastRun = 0

/** Asserts that both engines end with the same texts, and resolves to the number of keys. */
async function compare(
  { flink, servers, topics }: Engines,
  table: string,
  key: string,
  items: readonly string[],
  from: string,
): Promise<number> {
  const results = async (run: (name: string, script: string) => Promise<unknown>) => {
    const topic = `digits_${++lastRun}`
    await topics.create(topic)
    const columns = items.map((_, index) => `x${index} STRING`)
    await run(
      topic,
      `${table} CREATE TABLE ${topic} (n INT, ${columns}, PRIMARY KEY (n) NOT ENFORCED);
      INSERT INTO ${topic} SELECT ${key}, ${items.map((item) => `CAST(${item} AS STRING)`)} FROM ${from};`,
    )
    return new Map(
      (await topics.records(topic)).map(({ key, value }) => [key, JSON.parse(value ?? '{}')]),
    )
  }
  const [flinks, ours] = await Promise.all([
    results(async (name, text) => flink.run((await forFlink(servers, name, text)).script)),
    results((name, text) => ottla(servers, 'sql', '-f', saved(name, text))),
  ])
  deepEqual([...ours.keys()].sort(), [...flinks.keys()].sort())
  const wrong = items.flatMap((item, index) => {
    const pairs = [...flinks].map(([key, row]) => [
      row[`x${index}`],
      ours.get(key)[`x${index}`],
      key,
    ])
    const pair = pairs.find(([left, right]) => left !== right)
    return pair === undefined
      ? []
      : `${item}: Flink has ${pair[0]}, Ottla ${pair[1]}, for ${pair[2]}`
  })
  ok(wrong.length === 0, `${wrong.length} of ${items.length} differ:\n${wrong.join('\n')}`)
  return ours.size
}
