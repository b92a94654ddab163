import { expect, it } from 'vitest'
import { bugs } from './bugs.ts'
import { SERVICE_NAMES, type ServiceName, simulateServices } from './simulate.ts'

const DURATION_MS = 4_000
/** Most bugs show in the first seed. */
const MAX_SEEDS = 6

// First, so that only one of the two runs has to load the code of the services.
it('all services keep their promises, and equal seeds give equal runs', async () => {
  const run = () => simulateServices({ seed: 1, services: SERVICE_NAMES, durationMs: DURATION_MS })
  const [first, second] = [await run(), await run()]
  expect(first.broken).toEqual([])
  expect(first.faults).not.toEqual([])
  expect(second.trace).toBe(first.trace)
  expect(second.history.toJsonLines()).toBe(first.history.toJsonLines())
}, 120_000)

it.each(SERVICE_NAMES.map((name, index) => [name, index + 2] as const))(
  '%s keeps its promises, SEED=%i',
  async (name, seed) => {
    const { broken } = await simulateServices({ seed, services: [name], durationMs: DURATION_MS })
    expect(broken).toEqual([])
  },
)

it.each<[ServiceName, string]>([
  ['registry', 'registrations-stay'],
  ['webhooks', 'delivered-or-dead'],
  ['mqtt', 'sessions-get-all'],
  ['pubsub', 'never-after-ack'],
  ['kinesis', 'puts-read-once'],
])('the bug in %s breaks %s', { timeout: 120_000 }, async (name, check) => {
  const found: string[] = []
  for (let seed = 1; seed <= MAX_SEEDS && !found.includes(check); seed++) {
    const options = { seed, services: [name], durationMs: DURATION_MS, bug: bugs[name] }
    const { broken } = await simulateServices(options)
    found.push(...broken.map((line) => line.split(' ')[0]!))
  }
  expect(found).toContain(check)
})
