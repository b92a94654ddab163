import { expect, it, onTestFinished } from 'vitest'
import { clientSettings } from '../../../src/client/client-settings.ts'
import { KafkaClient } from '../../../src/client/kafka-client.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { ControllableClock } from '../../../src/env/controllable/clock.ts'
import type { Socket } from '../../../src/env/env.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { NodeRandom } from '../../../src/env/node/random.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'

const TIMEOUT_MS = 5_000

it.each([
  ['takes connections and says nothing', false],
  ['does not even refuse connections', true],
])('asks the next broker if one %s', async (_, isDead) => {
  const broker = await startBroker({ topics: ['orders'] })
  onTestFinished(() => broker.close())
  let reached = () => {}
  const isReached = new Promise<void>((resolve) => {
    reached = resolve
  })
  const network = new NodeNetwork({ logger: quietLogger })
  const silent = await network.listen('127.0.0.1', 0, () => reached())
  onTestFinished(() => silent.close())
  const connect = (host: string, port: number): Promise<Socket> => {
    if (!isDead || port !== silent.port) return network.connect(host, port)
    reached()
    return new Promise(() => {})
  }
  const clock = new ControllableClock(new NodeClock())
  const servers = `127.0.0.1:${silent.port},${broker.bootstrapServers}`
  const told: string[] = []
  const cluster = new KafkaClient({
    waiting: ({ message }) => told.push(message),
    world: { clock, network: { listen: network.listen, connect }, random: new NodeRandom() },
    settings: await clientSettings(
      new Map([['bootstrap.servers', servers]]),
      () => Buffer.alloc(0),
      { clientId: 'test', softwareVersion: '1', timeoutMs: TIMEOUT_MS },
    ),
  })
  onTestFinished(() => cluster.close())

  const response = cluster.metadata(['orders'])
  await isReached
  await clock.advance(TIMEOUT_MS)
  expect((await response).topics).toMatchObject([{ name: 'orders', errorCode: 0 }])
  expect(told).toContain(`127.0.0.1:${silent.port} has not answered yet`)
  // The silent broker is not asked again: no time passes here.
  clock.freeze()
  expect((await cluster.metadata(['orders'])).topics).toHaveLength(1)
})

it('opens one new connection for all requests that find the old one closed', async () => {
  const broker = await startBroker()
  onTestFinished(() => broker.close())
  const network = new NodeNetwork({ logger: quietLogger })
  let opened = 0
  const connect = (host: string, port: number) => {
    opened++
    return network.connect(host, port)
  }
  const cluster = new KafkaClient({
    world: {
      clock: new NodeClock(),
      network: { listen: network.listen, connect },
      random: new NodeRandom(),
    },
    settings: await clientSettings(
      new Map([['bootstrap.servers', broker.bootstrapServers]]),
      () => Buffer.alloc(0),
      { clientId: 'test', softwareVersion: '1', timeoutMs: TIMEOUT_MS },
    ),
  })
  onTestFinished(() => cluster.close())
  const connection = await cluster.anyBroker()
  connection.close()
  const others = await Promise.all([cluster.anyBroker(), cluster.anyBroker()])
  expect(others[0]).not.toBe(connection)
  expect(others[1]).toBe(others[0])
  expect(opened).toBe(2)
})
