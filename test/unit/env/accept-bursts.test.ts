import net from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { AcceptBursts } from '../../../src/env/node/net/accept-bursts.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { turns } from '../manual-clock.ts'

/**
 * Plays an event loop at whose port so many connections wait. Accepting one takes 0.125 ms, and the
 * work at the end of a turn takes `workMs`. Returns the times at which that work began.
 */
async function play(connections: number, workMs: number): Promise<number[]> {
  let nowMs = 0
  const bursts = new AcceptBursts(() => nowMs)
  const workedAtMs: number[] = []
  let isPostponed = false
  const work = () => {
    isPostponed = false
    workedAtMs.push(nowMs)
    nowMs += workMs
  }
  for (let left = connections; left > 0 || isPostponed; await turns(1)) {
    if (left-- > 0) {
      nowMs += 0.125
      bursts.accepted()
    }
    if (isPostponed) continue
    isPostponed = bursts.postpones(work)
    if (!isPostponed) work()
  }
  return workedAtMs
}

it('a single connection delays other work by no more than its own', async () => {
  expect(await play(1, 100)).toEqual([0.125])
})

it.each([400, 4_000])('%i connections get in with one long turn for each 50 ms', async (count) => {
  const workedAtMs = await play(count, 100)
  expect(workedAtMs.length).toBeLessThanOrEqual(count / 400)
  const waits = workedAtMs.map((atMs, index) => atMs - (workedAtMs[index - 1] ?? -100) - 100)
  expect(Math.max(...waits)).toBeLessThanOrEqual(51)
})

it('a flood of connections leaves other work about half of the time', async () => {
  const workedAtMs = await play(8_000, 1)
  expect(workedAtMs.length / workedAtMs.at(-1)!).toBeGreaterThan(0.4)
})

it('a busy event loop accepts waiting connections in far fewer turns than there are connections', async () => {
  const [clock, count] = [new NodeClock(), 200]
  let [accepted, busyTurns] = [0, 0]
  const listener = await new NodeNetwork({ logger: quietLogger }).listen(
    '127.0.0.1',
    0,
    (socket) => {
      accepted++
      socket.destroy()
    },
  )
  const clients = Array.from({ length: count }, () =>
    net.connect(listener.port, '127.0.0.1').on('error', () => undefined),
  )
  onTestFinished(() => {
    for (const client of clients) client.destroy()
    return listener.close()
  })
  while (accepted < count) {
    await new Promise<void>((resolve) => clock.endOfTick(resolve))
    await new Promise((resolve) => setImmediate(resolve))
    // This stands for the requests of the clients that are in.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50)
    busyTurns++
  }
  expect(busyTurns).toBeLessThan(count / 8)
})
