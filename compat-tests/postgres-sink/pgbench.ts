// Copies a database under pgbench through the source and the sink, while workers, the broker and
// the connections are killed, and compares the copy with the original.
//   --seeds 1,2    one run for each; a seed chooses the format, the faults and their moments
//   --faults N     in each run, after those during the snapshot (4: each kind once)
//   --accounts N   rows in each of two tables before the snapshot (10,000 or more)
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { SeededRandom } from '../../test/sim/seeded-random.ts'
import { check, print } from '../runner/check.ts'
import { postgresVersion, startPostgres } from '../servers/postgres.ts'
import { until } from '../servers/until.ts'
import { Databases, HISTORY } from './databases.ts'
import { DEADLINE_MS, FORMATS, LARGE_TABLES, Pipeline } from './pipeline.ts'

const { values: options } = parseArgs({
  options: {
    seeds: { type: 'string', default: '1' },
    faults: { type: 'string', default: '4' },
    accounts: { type: 'string', default: '10000' },
  },
})
const RATE = 100

const log = (text: string) => console.log(`${(performance.now() / 1000).toFixed(1)} s: ${text}`)

function shuffled<Item>(items: readonly Item[], random: SeededRandom): Item[] {
  const ranked = items.map((item) => ({ item, rank: random.next() }))
  return ranked.sort((left, right) => left.rank - right.rank).map(({ item }) => item)
}

async function run(pipeline: Pipeline, databases: Databases, seed: number): Promise<void> {
  const random = new SeededRandom(seed)
  const { original, copy } = databases
  const waitFor = (what: string, condition: () => Promise<boolean>) =>
    until(what, async () => (await condition()) || pipeline.pauseUnlessFailed(), DEADLINE_MS)
  let marks = 0
  /** Resolves when both sinks have stored all that was committed before. */
  const caughtUp = async () => {
    const id = -++marks
    const sql = `insert into pgbench_tellers values (${id}, 1, 0);
      insert into ${HISTORY} (tid) values (${id})`
    await databases.server.query(sql, { database: original })
    await waitFor(`the copy has the mark ${id}`, async () => {
      const from = `pgbench_tellers t, ${HISTORY} h where t.tid = ${id} and h.tid = ${id}`
      return (await databases.count(copy, from).catch(unlessMissing)) > 0
    })
    log('caught up')
  }
  const strike = async (fault: keyof Pipeline['faults']) => {
    log(`fault: ${fault}`)
    await pipeline.faults[fault](random.below(2))
  }

  const endLoad = databases.startLoad(seed, RATE)
  try {
    await pipeline.createConnectors()
    const early = shuffled(['processes', 'connections'] as const, random)
    for (const table of LARGE_TABLES) {
      await waitFor(`the snapshot is in the middle of ${table}`, () => pipeline.isInMiddleOf(table))
      await strike(early.pop()!)
      pipeline.gate.release(table)
    }
    const faults: (keyof Pipeline['faults'])[] = []
    for (let count = 0; count < Number(options.faults); count++) {
      if (faults.length === 0) {
        faults.push(...shuffled(['worker', 'hang', 'broker', 'connections'] as const, random))
      }
      await sleep(random.below(700))
      await strike(faults.pop()!)
      // Some faults meet the recovery from the one before.
      if (random.oneIn(2)) await caughtUp()
    }
    await caughtUp()
  } finally {
    await endLoad()
  }
  await caughtUp()
  // Topics are not in step, so the other tables may follow a little later.
  await waitFor('the sinks are at the end of all topics', () => pipeline.isAllStored())
  await databases.requireEqual()
  log(`equal, with ${await databases.count(copy, HISTORY)} rows of history`)
}

function unlessMissing(error: unknown): number {
  if (error instanceof Error && 'code' in error && error.code === '42P01') return 0
  throw error
}

print({ client: 'pgbench through the source and the sink', version: postgresVersion })
const server = await startPostgres({ fsync: 'off' })
try {
  for (const seed of options.seeds.split(',').map(Number)) {
    const format = FORMATS[seed % FORMATS.length]!
    await check('transactions', `the copy ends equal: ${format}, seed ${seed}`, async () => {
      const databases = new Databases(server, `${seed}`)
      const pipeline = new Pipeline(databases, format)
      try {
        await Promise.all([databases.create(Number(options.accounts)), pipeline.start()])
        await run(pipeline, databases, seed)
      } catch (error) {
        console.log(await pipeline.logs())
        throw error
      } finally {
        await pipeline.dispose()
      }
    })
  }
} finally {
  await server.dispose()
}
