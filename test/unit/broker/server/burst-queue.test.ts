import { expect, it, vi } from 'vitest'
import { BurstQueue } from '../../../../src/broker/server/burst-queue.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { requestFrame } from '../../../raw-client.ts'
import { serve } from './harness.ts'

/** Time passes only by work. */
class WorkClock extends NodeClock {
  workedMs = 0

  override monotonicMs(): number {
    return this.workedMs
  }
}

it('many requests at once do not delay others for long, and are handled in order', async () => {
  const clock = new WorkClock()
  const burstQueue = new BurstQueue(clock)
  const handled: number[] = []
  const handle = (request: number) => () => {
    clock.workedMs += 4
    handled.push(request)
    return request
  }
  const requests = Array.from({ length: 40 }, (_, index) => index)
  const responses = requests.map((request) => burstQueue.run(handle(request)))
  expect(handled).toEqual([0, 1, 2])
  let mostInTurn = 0
  while (handled.length < requests.length) {
    const before = handled.length
    await new Promise((resolve) => setImmediate(resolve))
    mostInTurn = Math.max(mostInTurn, handled.length - before)
  }
  // Three steps of 10 ms.
  expect(mostInTurn).toBeLessThanOrEqual(9)
  expect(await Promise.all(responses)).toEqual(requests)
  expect(handled).toEqual(requests)
  expect(burstQueue.run(handle(40))).toBe(40)
})

it.each([
  ['the time to encode them', { encodingMs: 4, nameBytes: 1 }],
  ['their size', { encodingMs: 0, nameBytes: 32_000 }],
])('responses count towards a turn with %s', async (_, { encodingMs, nameBytes }) => {
  const clock = new WorkClock()
  const topics = Array(132).fill({ errorCode: 0, name: 'n'.repeat(nameBytes), partitions: [] })
  const encodedInTurn = new Map<number, number>()
  const response = {
    brokers: [],
    get topics() {
      clock.workedMs += encodingMs
      encodedInTurn.set(server.turn, (encodedInTurn.get(server.turn) ?? 0) + 1)
      return topics
    },
  }
  const { server, connect } = await serve(
    { Metadata: { versions: [1, 1], handle: () => response, bursty: true } },
    { clock },
  )
  const clients = await Promise.all(Array.from({ length: 20 }, connect))
  await vi.waitUntil(() => server.connectionCount === clients.length, { timeout: 30_000 })
  for (const client of clients) client.send(requestFrame('Metadata', 1, 7, { topics: null }))
  const encoded = () => [...encodedInTurn.values()].reduce((sum, count) => sum + count, 0)
  await vi.waitUntil(() => encoded() === clients.length, { timeout: 30_000, interval: 1 })
  // Each counts 4 ms. Three are handled at once, and three in each of three steps.
  expect(Math.max(...encodedInTurn.values())).toBeLessThanOrEqual(12)
})

it('a failing request does not affect others', async () => {
  const clock = new WorkClock()
  const burstQueue = new BurstQueue(clock)
  burstQueue.run(() => {
    clock.workedMs += 20
  })
  const fails = burstQueue.run(() => {
    throw new Error('a bug')
  })
  const next = burstQueue.run(() => 'answered')
  await expect(fails).rejects.toThrow('a bug')
  expect(await next).toBe('answered')
})
