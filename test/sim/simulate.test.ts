import { expect, test } from 'vitest'
import { simulate } from './simulate.ts'
import { simulateCluster } from './simulate-cluster.ts'
import { counters } from './workload/counters.ts'
import { everyday } from './workload/everyday.ts'
import { groups } from './workload/groups.ts'
import { records } from './workload/records.ts'
import { transactions } from './workload/transactions.ts'

/** The suite `sim-broker` runs more seeds, `npm run sim -- --seeds N` any number. */
const SEEDS = Array.from({ length: 3 }, (_, index) => index + 1)
const TRANSACTION_SEEDS = SEEDS.slice(0, 2)
const CLUSTER_SEEDS = [1]
const DURATION_MS = 6_000

test.each(SEEDS)('keeps all promises under SEED=%i', async (seed) => {
  const { broken, faults, settings } = await simulate({ seed, durationMs: DURATION_MS })
  // Faults and settings are included only for the failure message.
  expect({ seed, broken, faults, settings }).toEqual({ seed, broken: [], faults, settings })
})

test.each(TRANSACTION_SEEDS)('keeps the promises of transactions under SEED=%i', async (seed) => {
  const { broken, faults, settings } = await simulate({
    seed,
    cast: transactions,
    durationMs: DURATION_MS,
  })
  expect({ seed, broken, faults, settings }).toEqual({ seed, broken: [], faults, settings })
})

test.each(CLUSTER_SEEDS)(
  'transactions survive broker crashes under SEED=%i',
  async (seed) => {
    const { broken, faults } = await simulateCluster({ seed, durationMs: DURATION_MS })
    expect({ seed, broken, faults }).toEqual({ seed, broken: [], faults })
  },
  120_000,
)

test.each(CLUSTER_SEEDS)(
  'consumer groups and share groups survive broker crashes under SEED=%i',
  async (seed) => {
    const options = { seed, cast: groups, durationMs: DURATION_MS }
    const { broken, faults } = await simulateCluster(options)
    expect({ seed, broken, faults }).toEqual({ seed, broken: [], faults })
  },
  120_000,
)

test.each(CLUSTER_SEEDS)(
  'records and recreated topics survive broker crashes under SEED=%i',
  async (seed) => {
    const options = { seed, cast: records, durationMs: DURATION_MS }
    const { broken, faults } = await simulateCluster(options)
    expect({ seed, broken, faults }).toEqual({ seed, broken: [], faults })
  },
  120_000,
)

test.each([
  ['kafka-4.4', 5, 'one broker', simulate, transactions],
  ['kafka-4.0', 10, 'a cluster', simulateCluster, transactions],
  ['kafka-3.9', 15, 'one broker', simulate, transactions],
  ['kafka-3.6', 20, 'one broker', simulate, everyday],
  ['kafka-4.4', 5, 'a cluster', simulateCluster, groups],
] as const)(
  'keeps all promises like %s under SEED=%i on %s',
  async (like, seed, _where, run, cast) => {
    const { broken, faults, settings } = await run({ seed, cast, durationMs: 4_000 })
    expect(settings['ottla.like']).toBe(like)
    expect({ seed, broken, faults, settings }).toEqual({ seed, broken: [], faults, settings })
  },
  120_000,
)

test.each([
  ['one broker', () => simulate({ seed: 3, cast: counters, durationMs: 5_000 })],
  [
    'a tiered cluster',
    () => simulateCluster({ seed: 4, cast: counters, crashes: true, durationMs: 4_000 }),
  ],
])(
  'conditional appends form one chain while %s crashes',
  async (_name, run) => {
    const { broken, history, replays } = await run()
    expect(broken).toEqual([])
    const outcomes = history.of('raise').map(({ outcome }) => outcome)
    expect(outcomes.filter((outcome) => outcome === 'ok').length).toBeGreaterThan(20)
    expect(outcomes).toContain('fail')
    expect(replays.some(({ crashes }) => crashes > 0)).toBe(true)
  },
  120_000,
)

test('the same seed gives the same trace', async () => {
  const first = await simulate({ seed: 3, durationMs: 3_000 })
  const second = await simulate({ seed: 3, durationMs: 3_000 })
  expect(second.trace).toBe(first.trace)
  expect(second.history.toJsonLines()).toBe(first.history.toJsonLines())
})

test('the same seed gives the same trace of transactions', async () => {
  const options = { seed: 2, cast: transactions, durationMs: 2_000 }
  const first = await simulate(options)
  const second = await simulate(options)
  expect(second.trace).toBe(first.trace)
})

test('another seed gives another trace', async () => {
  const first = await simulate({ seed: 3, durationMs: 1_000 })
  const second = await simulate({ seed: 4, durationMs: 1_000 })
  expect(second.trace).not.toBe(first.trace)
})

test('tiered topics keep all promises, and the same seed gives the same trace', async () => {
  const options = { seed: 4, durationMs: 3_000 }
  const { broken, tiering, trace } = await simulate(options)
  expect(broken).toEqual([])
  expect(tiering?.rangesRead).toBeGreaterThan(0)
  expect((await simulate(options)).trace).toBe(trace)
})

test('tiered transactions survive faults of brokers and of the bucket', async () => {
  const { broken, tiering } = await simulateCluster({ seed: 4, durationMs: 4_000 })
  expect(broken).toEqual([])
  expect(tiering?.rangesRead).toBeGreaterThan(0)
}, 120_000)
