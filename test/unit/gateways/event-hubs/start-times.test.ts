import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { startGateway, type TestGateway } from '../gateway.ts'
import { loggedIn } from './clients.ts'
import { partitionOf } from './wire-client.ts'

const RUNS = Number(process.env['OTTLA_TEST_RUNS'] ?? 40)

let gateway: TestGateway
beforeAll(async () => {
  gateway = await startGateway({ http: false, eventHubs: true })
  gateway.broker.clock.freeze()
})
afterAll(() => gateway.close())

/** How far the timestamp of each record lies before the time at which it is stored. */
const lags = fc.array(fc.constantFrom(0, 1, 30, 60_000, 86_400_000), { maxLength: 5 })
const story = fc.record({
  punctual: fc.array(fc.nat(3), { maxLength: 4 }),
  after: lags,
  attachesAt: fc.nat(10),
})

it('a receiver gets what is stored from its starting time on, whenever it attaches', {
  tags: 'system',
}, async () => {
  const { broker } = gateway
  const client = await loggedIn(broker)
  const property = fc.property(story, async ({ punctual, after, attachesAt }) => {
    const hub = await gateway.topic()
    const store = (value: string, lagMs: number) =>
      broker.produce(hub, [{ value, timestamp: broker.clock.now() - lagMs }])
    const time = broker.clock.now() + 20
    const expected = [...after.map((_, at) => `after ${at}`), 'last']
    const steps = [
      ...punctual.map((gapMs) => async () => {
        await broker.clock.advance(gapMs)
        await store('before', 0)
      }),
      () => broker.clock.advance(time - broker.clock.now()),
      ...after.map((lagMs, at) => () => store(expected[at], lagMs)),
    ]
    for (const step of steps.splice(0, attachesAt)) await step()
    const filter = `amqp.annotation.x-opt-enqueued-time >= '${time}'`
    const link = await client.attach(true, partitionOf(hub), { filter })
    const isEarly = broker.clock.now() < time
    for (const step of steps) await step()
    await store('last', 0)
    link.flow(100)
    const texts = [await link.text()]
    while (texts.at(-1) !== 'last') texts.push(await link.text())
    await link.detach()
    expect(texts.slice(-expected.length)).toEqual(expected)
    // A record that is stored just before the time may be noticed just after it.
    if (!isEarly) expect(texts).toEqual(expected)
  })
  await fc.assert(property, { numRuns: RUNS })
})

it('a receiver that resumes after the enqueued time of an event gets only what it may lack', async () => {
  const [{ broker }, hub] = [gateway, await gateway.topic()]
  const time = broker.clock.now() - 5
  const lags = { earlier: 2, delayed: 60_000, seen: 0, overtaken: 1, next: -1 }
  for (const [value, lagMs] of Object.entries(lags)) {
    await broker.produce(hub, [{ value, timestamp: time - lagMs }])
  }
  const filter = `amqp.annotation.x-opt-enqueued-time > '${time}'`
  const link = (await (await loggedIn(broker)).attach(true, partitionOf(hub), { filter })).flow(9)
  const texts = [await link.text(), await link.text(), await link.text()]
  expect(texts).toEqual(['delayed', 'overtaken', 'next'])
})

it('a receiver gets nothing that is stored before a time in the future, but may drain', async () => {
  const [{ broker }, hub] = [gateway, await gateway.topic()]
  const filter = `amqp.annotation.x-opt-enqueued-time > '${broker.clock.now() + 1_000}'`
  const client = await loggedIn(broker)
  const link = await client.attach(true, partitionOf(hub), { filter })
  await broker.produce(hub, ['early'])
  await link.flow(5, { drain: true }).next('flow')
  expect(client.frames.filter(({ name }) => name === 'transfer')).toEqual([])
  await broker.clock.advance(1_001)
  await broker.produce(hub, [{ value: 'delayed', timestamp: 1 }])
  expect(await link.flow(10).text()).toBe('delayed')
})
