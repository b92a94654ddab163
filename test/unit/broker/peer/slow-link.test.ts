import { expect, it } from 'vitest'
import { Peers } from '../../../../src/broker/peer/peers.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { startSimBroker } from '../../../sim/broker.ts'
import { SimClock } from '../../../sim/clock.ts'
import { Link } from '../../../sim/link.ts'
import { SimInternet } from '../../../sim/network.ts'
import { World } from '../../../sim/world.ts'

const TIMEOUT_MS = 500
const resource = (resourceName: string) => ({
  resourceType: 4,
  resourceName,
  configurationKeys: null,
})

/** Returns a function that asks a broker for its configs, over 80 kbit/s in each direction. */
async function slowPeer() {
  const world = new World(1)
  const internet = new SimInternet(world)
  const { address } = await startSimBroker(world, internet, 'broker', { 'node.id': '1' })
  internet.narrow('broker', 'peer', new Link(world, 0.08))
  internet.narrow('peer', 'broker', new Link(world, 0.08))
  const machine = { clock: new SimClock(world, 'peer'), network: internet.networkOf('peer') }
  const config = BrokerConfig.of({})
  const peer = new Peers({ ...machine, logger: quietLogger, config, clusterId: '', nodeId: 2 }).to(
    address,
  )
  const ask = async (resources, onBytes = () => {}) => {
    const startMs = world.nowMs
    const asking = peer.request('DescribeConfigs', 4, { resources }, TIMEOUT_MS, onBytes)
    const outcome = await world.finish(
      asking.then(
        () => 'answered',
        ({ code }) => code,
      ),
      60_000,
      'an end',
    )
    return { outcome, tookMs: world.nowMs - startMs }
  }
  return { world, internet, ask }
}

it('a response may take longer than the timeout while its bytes arrive', async () => {
  const { ask } = await slowPeer()
  const { outcome, tookMs } = await ask([resource('1')])
  expect([outcome, tookMs > 2 * TIMEOUT_MS]).toEqual(['answered', true])
})

it('a request may take longer while its bytes leave', async () => {
  const { ask } = await slowPeer()
  const { outcome, tookMs } = await ask([
    { ...resource('1'), configurationKeys: ['k'.repeat(20_000)] },
  ])
  expect([outcome, tookMs > 3 * TIMEOUT_MS]).toEqual(['answered', true])
})

it('the timeout counts from the last byte of a response that stops', async () => {
  const { world, internet, ask } = await slowPeer()
  world.schedule(700, 'a cut', () => internet.block('broker', 'peer'))
  const { outcome, tookMs } = await ask([resource('1')])
  expect([outcome, Math.round(tookMs / 100)]).toEqual(['ETIMEDOUT', 12])
})

it('only a large response counts as a sign of life, since a refusal may come in parts too', async () => {
  const { ask } = await slowPeer()
  let signs = 0
  await ask(
    [
      { ...resource('1'), configurationKeys: ['node.id'] },
      ...['x', 'y', 'z', 'w', 'v', 'u'].map(resource),
    ],
    () => signs++,
  )
  expect(signs).toBe(0)
  await ask([resource('1')], () => signs++)
  expect(signs).toBeGreaterThan(0)
})
