import { expect, it } from 'vitest'
import { BurstQueue } from '../../../../src/broker/server/burst-queue.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'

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
  const responses = requests.map((request) => burstQueue.run(handle(request), undefined))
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
  expect(burstQueue.run(handle(40), undefined)).toBe(40)
})

it('a failing request does not affect others', async () => {
  const clock = new WorkClock()
  const burstQueue = new BurstQueue(clock)
  burstQueue.run(() => {
    clock.workedMs += 20
  }, undefined)
  const fails = burstQueue.run(() => {
    throw new Error('a bug')
  }, undefined)
  const next = burstQueue.run(() => 'answered', undefined)
  await expect(fails).rejects.toThrow('a bug')
  expect(await next).toBe('answered')
})
