import { ok } from 'node:assert/strict'
import { check } from '../runner/check.ts'
import { startOttla } from '../servers/ottla.ts'
import { testSettings } from '../servers/server.ts'
import { until } from '../servers/until.ts'
import type { FlinkProcess } from './flink-process.ts'
import { forFlink, ottla, saved } from './ottla-sql.ts'
import { isSignal, PARTITIONS, type Payments } from './payments.ts'
import { AT_ONCE, IN_PHASES, type Query, scriptOf } from './queries.ts'
import { assertSameRows, rowsIn } from './rows.ts'
import { Topics } from './topics.ts'

const PATIENCE_MS = 240_000
const POLL_MS = 300

/** Flink's rows for each query, without the signals. */
export type Expected = ReadonlyMap<Query, readonly string[]>

export async function createTopics(topics: Topics, outputs: readonly string[]): Promise<void> {
  const sinks = outputs.flatMap((output) =>
    [...AT_ONCE, ...IN_PHASES].map(({ name }) => `${output}.${name}`),
  )
  await Promise.all([
    ...['single', ...sinks].map((name) => topics.create(name)),
    ...['orderly', 'spread', 'refunds'].map((name) => topics.create(name, PARTITIONS)),
    topics.create('cards', 1, { 'cleanup.policy': 'compact' }),
  ])
}

/** Waits until a query has written all that comes before a mark, and returns its rows. */
export function rowsUpTo(topics: Topics, output: string, query: Query, mark: number) {
  const topic = `${output}.${query.name}`
  const probe = async () => {
    const rows = await rowsIn(topics, topic)
    const marks = rows.filter((row) => row.includes(`"mark-${mark}"`))
    if (marks.length >= (query.marks ?? 1)) return rows.filter((row) => !isSignal(row))
    await new Promise((resolve) => setTimeout(resolve, POLL_MS))
    return undefined
  }
  return until(`mark ${mark} in ${topic}`, probe, PATIENCE_MS)
}

/** Runs the queries in both engines on one broker, and compares their rows. */
export async function compareWindows(
  flink: FlinkProcess,
  payments: Payments,
  seed: number,
): Promise<Expected> {
  const broker = await startOttla({ ...testSettings, 'transaction.state.log.num.partitions': '4' })
  const topics = await Topics.of(broker.address)
  const { address } = broker
  const inFlink = async (name: string, queries: readonly Query[], isBounded: boolean) =>
    flink.start(
      (await forFlink(address, `${name}-${seed}`, scriptOf(queries, 'flink', isBounded))).script,
    )
  const inOttla = (name: string, queries: readonly Query[], isBounded: boolean) =>
    ottla(address, 'sql', '-f', saved(name, scriptOf(queries, 'ottla', isBounded)))
  const expected = new Map<Query, readonly string[]>()
  const compare = (query: Query, rowsOf: (output: string) => Promise<string[]>) =>
    check('transactions', `${query.what} (seed ${seed})`, async () => {
      const [flinks, ours] = [await rowsOf('flink'), await rowsOf('ottla')]
      expected.set(
        query,
        flinks.filter((row) => !isSignal(row)),
      )
      assertSameRows(ours, flinks)
    })
  try {
    await createTopics(topics, ['flink', 'ottla'])
    await topics.send([
      ...payments.cards,
      ...payments.single,
      ...payments.orderly,
      ...payments.early,
    ])

    await Promise.all([
      (await inFlink('bounded', AT_ONCE, true)).ended,
      inOttla('bounded', AT_ONCE, true),
    ])
    for (const query of AT_ONCE)
      await compare(query, (output) => rowsIn(topics, `${output}.${query.name}`))
    await check(
      'transactions',
      `some records are late, and most are not (seed ${seed})`,
      async () => {
        const rows = await rowsIn(topics, 'flink.tumble_single')
        const counted = rows.reduce((sum, row) => sum + JSON.parse(row).n, 0)
        const share = counted / payments.single.length
        ok(share > 0.6 && share < 0.95, `the windows have ${counted} records`)
      },
    )

    const [job, worker] = [
      await inFlink('endless', IN_PHASES, false),
      inOttla('endless', IN_PHASES, false),
    ]
    const failure = Promise.race([job.ended, worker]).then(() =>
      Promise.reject(new Error('a query has ended')),
    )
    const reaches = (output: string, mark: number) =>
      Promise.race([
        failure,
        Promise.all(IN_PHASES.map((query) => rowsUpTo(topics, output, query, mark))),
      ])
    await reaches('flink', 1)
    await topics.send(payments.later)
    await Promise.all([reaches('flink', 2), reaches('ottla', 2)])
    for (const query of IN_PHASES)
      await compare(query, (output) => rowsUpTo(topics, output, query, 2))
    job.cancel()
    worker.child.kill()
    await Promise.allSettled([job.ended, worker])
    return expected
  } finally {
    topics.close()
    await broker.dispose()
  }
}
