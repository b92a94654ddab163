import { expect, it } from 'vitest'
import { AdaptiveTimeouts } from '../../../../src/broker/quorum/adaptive-timeouts.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { SettlingClock } from '../../manual-clock.ts'

function timeoutsOf(settings: Record<string, string> = {}, mayFail?: (id: number) => boolean) {
  const given = Object.entries({ 'node.id': '0', ...settings })
  const config = new BrokerConfig(given.map(([key, value]) => ({ key, value, source: 'test' })))
  const options = { clock: new SettlingClock(), logger: quietLogger, config, mayFail }
  const timeouts = new AdaptiveTimeouts({ ...options, isController: () => true })
  const of = (id: number) => [timeouts.sessionMsOf(id), timeouts.fetchTimeoutMsOf(id)]
  return { timeouts, of }
}

it.each([
  [900, [2_000, 1_000]],
  [1_100, [4_000, 2_000]],
  [3_000, [6_000, 2_000]],
  [8_000, [9_000, 2_000]],
  [12_000, [2_000, 1_000]],
])('after a silence of %i ms, the timeouts are %j', (silentMs, expected) => {
  const { timeouts, of } = timeoutsOf()
  timeouts.wasSilent(1, silentMs)
  expect(of(2)).toEqual(expected)
})

it('a fetch timeout that the user has set does not grow', () => {
  const { timeouts, of } = timeoutsOf({ 'controller.quorum.fetch.timeout.ms': '700' })
  timeouts.wasSilent(1, 3_000)
  expect(of(1)).toEqual([6_000, 700])
})

it('in one process, only a node that a test has stopped or isolated is soon taken for dead', () => {
  const failed = new Set([1])
  const { timeouts, of } = timeoutsOf({}, (id) => failed.has(id))
  timeouts.wasSilent(2, 3_000)
  expect([of(1), of(2)]).toEqual([
    [2_000, 1_000],
    [30_000, 30_000],
  ])
  failed.add(0)
  expect(of(2)).toEqual([2_000, 1_000])
})

it('a follower reports its hold-up until a leader has answered', async () => {
  const clock = new SettlingClock()
  const options = { clock, logger: quietLogger, config: new BrokerConfig([]) }
  const timeouts = new AdaptiveTimeouts({ ...options, isController: () => false })
  const nextRequest = () => {
    const request = { quorumFetch: { heldUpMs: -1 } }
    timeouts.requesting(request)
    return request
  }
  timeouts.start()
  clock.pause(3_100)
  await clock.advance(100)
  timeouts.responded(nextRequest(), { quorumFetch: { errorCode: 6 } } as never)
  expect(nextRequest().quorumFetch.heldUpMs).toBe(3_000)
  timeouts.responded(nextRequest(), { quorumFetch: { grownSessionMs: 6_000 } } as never)
  expect([nextRequest().quorumFetch.heldUpMs, timeouts.sessionMsOf(1)]).toEqual([0, 6_000])
})
