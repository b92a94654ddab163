import { deepEqual, notDeepEqual, ok } from 'node:assert/strict'
import { isDeepStrictEqual } from 'node:util'
import { check } from '../runner/check.ts'
import { AGGREGATES, type Cases, COLUMNS, SAMPLES, SCALARS } from './expression-cases.ts'
import type { FlinkProcess } from './flink-process.ts'
import { forFlink, ottla, saved } from './ottla-sql.ts'
import { rowsIn } from './rows.ts'
import { DIFFERENT, spellingOf } from './spellings.ts'
import type { Topics } from './topics.ts'

export interface Engines {
  readonly flink: FlinkProcess
  readonly servers: string
  readonly topics: Topics
}

/** The results of each expression, for the rows in the order of `n`. */
type Results = Map<string, unknown[]>

const TABLE = `CREATE TABLE samples (${COLUMNS.replace(/\s+/g, ' ')}, w TIMESTAMP(3) METADATA FROM 'timestamp', WATERMARK FOR w AS w) WITH ('scan.bounded.mode' = 'latest-offset');`
/** The line of a script on which its first expression stands. */
const FIRST_LINE = 3
const KINDS = [
  { kind: 'scalars', cases: SCALARS, key: 'n', from: 'samples' },
  {
    kind: 'aggregates',
    cases: AGGREGATES,
    key: '0',
    from: "TUMBLE(TABLE samples, DESCRIPTOR(w), INTERVAL '1' DAY) GROUP BY window_start, window_end",
  },
] as const

/**
 * Checks each translation and each warning of `--for flink`. To see that a warning is deserved
 * takes a job for each, so that is done only if `isThorough`.
 */
export async function compareExpressions(engines: Engines, isThorough: boolean): Promise<void> {
  await engines.topics.create('samples')
  await engines.topics.send(
    SAMPLES.map((sample) => ({
      topic: 'samples',
      partition: 0,
      value: JSON.stringify(sample),
      timestampMs: 1_000,
    })),
  )
  for (const { kind, cases, key, from } of KINDS) {
    const evaluator = new Evaluator(engines, key, from)
    await compareKind(evaluator, kind, cases, isThorough)
    await check('consume', `${kind}: each advised spelling gives Flink's result`, () =>
      compareSpellings(evaluator, DIFFERENT[kind]),
    )
  }
}

async function compareSpellings(evaluator: Evaluator, cases: readonly string[][]): Promise<void> {
  const written = cases.map(([expression = '']) => expression)
  const spellings: string[] = []
  for (const each of cases) spellings.push(String(await spellingOf(each)))
  const [flinks, ours] = await Promise.all([
    evaluator.inFlink(written, true),
    evaluator.inOttla([...written, ...spellings]),
  ])
  const wrong = written.flatMap((each, index) => {
    const [wanted, plain, advised] = [flinks.get(each), ours.get(each), ours.get(spellings[index]!)]
    const isRight = isDeepStrictEqual(advised, wanted) && !isDeepStrictEqual(plain, wanted)
    return isRight ? [] : `${each}: ${JSON.stringify({ wanted, plain, advised })}`
  })
  ok(wrong.length === 0, wrong.join('\n'))
}

async function compareKind(evaluator: Evaluator, kind: string, cases: Cases, isThorough: boolean) {
  const { same, rewritten, different } = cases
  const all = [...same, ...rewritten, ...different]
  let ours: Results = new Map()
  await check('consume', `${kind}: only those that differ get a warning`, async () => {
    deepEqual(await evaluator.warnedOf(all), [...rewritten, ...different])
  })
  await check('consume', `${kind}: the translations give the same results`, async () => {
    const equal = [...same, ...rewritten]
    const results = await Promise.all([evaluator.inFlink(equal), evaluator.inOttla(all)])
    ours = results[1]
    const wrong = [...results[0]].filter(
      ([each, flinks]) => !isDeepStrictEqual(flinks, ours.get(each)),
    )
    const lines = wrong.map(
      ([each, flinks]) => `${each}: ${JSON.stringify({ flinks, ours: ours.get(each) })}`,
    )
    ok(wrong.length === 0, lines.join('\n'))
  })
  if (!isThorough) return
  for (const expression of [...rewritten, ...different]) {
    await check('consume', `${expression} deserves its warning`, async () => {
      const isRaw = rewritten.includes(expression)
      const flinks = await evaluator.inFlink([expression], isRaw).catch((error: Error) => {
        ok(/Sql(Parse|Validator)|Validation|TableException/.test(error.message), error)
        return undefined
      })
      ok(ours.has(expression))
      notDeepEqual(flinks?.get(expression), ours.get(expression))
    })
  }
}

let lastRun = 0

class Evaluator {
  readonly #engines: Engines
  readonly #key: string
  readonly #from: string

  constructor(engines: Engines, key: string, from: string) {
    this.#engines = engines
    this.#key = key
    this.#from = from
  }

  async warnedOf(expressions: readonly string[]): Promise<string[]> {
    const { warnings } = await forFlink(
      this.#engines.servers,
      'warnings',
      this.#script('none', expressions),
    )
    const lines = [...warnings.matchAll(/, line (\d+), column \d+: /g)].map(([, line]) =>
      Number(line),
    )
    return [...new Set(lines)].map((line) => expressions[line - FIRST_LINE] ?? `line ${line}`)
  }

  inOttla(expressions: readonly string[]): Promise<Results> {
    return this.#results(expressions, (name) =>
      ottla(this.#engines.servers, 'sql', '-f', saved(name, this.#script(name, expressions))),
    )
  }

  /** With `isRaw`, the expressions are not translated. */
  inFlink(expressions: readonly string[], isRaw = false): Promise<Results> {
    const { flink, servers } = this.#engines
    return this.#results(expressions, async (name) => {
      const { script } = await forFlink(
        servers,
        name,
        this.#script(name, isRaw ? expressions.map(() => "'raw'") : expressions),
      )
      await flink.run(script.replace(/'raw' AS x(\d+)/g, (_, at) => `${expressions[at]} AS x${at}`))
    })
  }

  #script(topic: string, expressions: readonly string[]): string {
    const items = expressions.map((expression, index) => `, ${expression} AS x${index}`)
    return [
      TABLE,
      `INSERT INTO ${topic} SELECT ${this.#key} AS n`,
      ...items,
      `FROM ${this.#from};`,
    ].join('\n')
  }

  async #results(
    expressions: readonly string[],
    run: (topic: string) => Promise<unknown>,
  ): Promise<Results> {
    const { topics } = this.#engines
    const topic = `results_${++lastRun}`
    await topics.create(topic)
    await run(topic)
    const rows = (await rowsIn(topics, topic)).map((row) => JSON.parse(row))
    ok(rows.length > 0, `${topic} is empty`)
    return new Map(expressions.map((each, index) => [each, rows.map((row) => row[`x${index}`])]))
  }
}
