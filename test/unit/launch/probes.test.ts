import { describe, expect, it, onTestFinished } from 'vitest'
import { Broker } from '../../../src/broker/broker.ts'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { ControllableClock } from '../../../src/env/controllable/clock.ts'
import { type Network, NetworkError } from '../../../src/env/env.ts'
import { MemoryDisk } from '../../../src/env/memory/memory-disk.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { nodeHttp } from '../../../src/env/node/http/http.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { watchProcess } from '../../../src/env/node/process/process-figures.ts'
import { NodeRandom } from '../../../src/env/node/random.ts'
import { PauseAwareClock } from '../../../src/env/pause-aware-clock.ts'
import { quietLogger as logger } from '../../../src/env/quiet-logger.ts'
import { allowedBy } from '../../../src/http/origin-guard.ts'
import { MetricsPort } from '../../../src/launch/metrics-port.ts'
import { clusterClient } from '../../cluster-client.ts'
import { HOST } from '../../host.ts'
import { identityProvider } from '../../identity-provider.ts'
import { CLUSTER_ID, freePort } from '../../start-node.ts'

const OK = 'ok\n'
const real = new NodeNetwork({ logger })
type Settings = Record<string, string>

/** Starts a node, whose probes are answered once it is served. */
async function startNode(settings: Settings, network: Network = real, disk = new MemoryDisk()) {
  const clock = new PauseAwareClock(new NodeClock())
  const connectionClock = new ControllableClock(new NodeClock())
  const config = BrokerConfig.of({ 'ottla.storage': 'memory', ...settings })
  const env = { clock, random: new NodeRandom(), disk, http: nodeHttp, network, logger }
  const clocks = { clusterClock: clock, connectionClock }
  const options = { env, config, dataDirs: ['/data'] }
  const broker = await Broker.start({ ...options, ...clocks })
  const port = new MetricsPort(0, clock, watchProcess())
  const url = await port.open(env, { host: HOST, allowed: allowedBy(config) }, () =>
    broker.whyNotReady(),
  )
  onTestFinished(async () => void (await Promise.all([port.close(), broker.stop('alone')])))
  const probe = async (path = '/readyz/caught-up') => (await fetch(new URL(path, url))).text()
  return { broker, clock: connectionClock, probe, serve: () => port.serve(broker) }
}

describe('a node with OAuth', () => {
  async function started(answer?: [number, object]) {
    const provider = await identityProvider()
    provider.answer = answer
    const listeners = `SASL_PLAINTEXT://${HOST}:0`
    const node = await startNode({ listeners, ...provider.brokerSettings })
    node.serve()
    const logIn = async () => {
      const client = await clusterClient(`${HOST}:${node.broker.listeners[0]!.port}`, {
        timeoutMs: 30_000,
        login: {
          'security.protocol': 'SASL_PLAINTEXT',
          'sasl.mechanism': 'OAUTHBEARER',
          'sasl.oauthbearer.token': provider.token(),
        },
      })
      await client.nodes().finally(() => client.close())
    }
    return { provider, logIn, ...node }
  }

  it.each<[[number, object], string]>([
    [[503, {}], 'the server answered with status 503'],
    [[200, { keys: [] }], 'the key set has no usable key'],
  ])('is ready only once it has a key: %j', async (answer, reason) => {
    const { provider, probe, logIn } = await started(answer)
    const lacking = `not ready: listener SASL_PLAINTEXT has no keys to verify tokens: ${reason}\n`
    expect([await probe(), await probe('/readyz')]).toEqual([lacking, lacking])
    expect(await probe('/livez')).toBe(OK)
    provider.answer = undefined
    await expect.poll(() => probe()).toBe(OK)
    await logIn()
  })

  it.each<[[number, object] | 'none']>([[[503, {}]], ['none']])(
    'stays in service while the provider answers %j, also with new settings',
    async (answer) => {
      const { provider, broker, probe, logIn } = await started()
      provider.answer = answer
      const mechanisms = new Map([['sasl.enabled.mechanisms', 'OAUTHBEARER,SCRAM-SHA-256']])
      broker.context.config.setDynamic('broker', mechanisms)
      expect(broker.saslOf('SASL_PLAINTEXT')?.names).toHaveLength(2)
      await logIn()
      expect([await probe(), await probe('/readyz')]).toEqual([OK, OK])
    },
  )
})

describe('a node of a cluster', () => {
  const BOTH = 'broker,controller'

  /** `stale[id]` says to which port, or to nothing, the connections of that node to a port lead. */
  async function cluster(roles: readonly string[]) {
    const ports = await Promise.all(
      roles.map(async () => ({ A: await freePort(), B: await freePort(), C: await freePort() })),
    )
    const stale = roles.map(() => new Map<number, number | 'nothing'>())
    const disks = roles.map(() => new MemoryDisk())
    const voters = ports.flatMap(({ C }, id) =>
      roles[id] === 'broker' ? [] : `${id}@${HOST}:${C}`,
    )
    const start = (id: number, more: Settings = {}) => {
      const network: Network = {
        listen: (...place) => real.listen(...place),
        connect: async (host, port) => {
          const found = stale[id]!.get(port) ?? port
          if (found === 'nothing') throw new NetworkError('EHOSTUNREACH', 'no route')
          return real.connect(host, found)
        },
      }
      const listeners = Object.entries(ports[id]!).map(([name, at]) => `${name}://${HOST}:${at}`)
      const settings = {
        ...{ 'node.id': `${id}`, 'process.roles': roles[id]!, 'ottla.cluster.id': CLUSTER_ID },
        listeners: listeners.join(),
        'controller.listener.names': 'C',
        'inter.broker.listener.name': 'A',
        'controller.quorum.voters': voters.join(),
      }
      return startNode({ ...settings, ...more }, network, disks[id])
    }
    const nodes = await Promise.all(roles.map((_, id) => start(id)))
    const inService = (id: number) =>
      [...nodes[id]!.broker.context.metadata.current.brokers.values()].filter((it) => !it.fenced)
    const count = roles.filter((role) => role !== 'controller').length
    for (const id of roles.keys()) await expect.poll(() => inService(id)).toHaveLength(count)
    return { nodes, ports, stale, start }
  }

  it.each([[[BOTH]], [[BOTH, BOTH, BOTH]], [['controller', 'controller', BOTH, 'broker']]])(
    'catches up at the first start of %j',
    async (roles) => {
      const { nodes } = await cluster(roles)
      for (const { serve } of nodes) serve()
      for (const { probe } of nodes) await expect.poll(() => probe()).toBe(OK)
    },
  )

  it.each([
    ['A', 'nothing', 'no route'],
    ['C', 'nothing', 'no route'],
    ['A', 'another node', 'another node answers'],
    ['C', 'another node', 'another node answers'],
  ] as const)('waits while its listener %s leads to %s', async (name, target, reason) => {
    const { nodes, ports, stale } = await cluster([BOTH, BOTH, BOTH])
    stale[1]!.set(ports[0]![name], target === 'nothing' ? target : ports[2]![name])
    const { serve, probe } = nodes[0]!
    serve()
    const lacking = `^not ready: node 1 has not reached it: .*${reason}.*\\n$`
    await expect.poll(() => probe()).toMatch(new RegExp(lacking))
    await expect.poll(() => probe()).toContain(`${HOST}:${ports[0]![name]}`)
    await expect.poll(() => probe('/readyz')).toBe(OK)
    stale[1]!.clear()
    await expect.poll(() => probe()).toBe(OK)
  })

  it('that is only a controller waits for brokers and controllers', async () => {
    const { nodes, ports, stale } = await cluster(['controller', 'controller', BOTH, 'broker'])
    const { controllerId } = nodes[0]!.broker.context.metadata.current
    const [id, other] = controllerId === 0 ? [1, 0] : [0, 1]
    for (const each of [other, 3]) stale[each]!.set(ports[id]!.C, 'nothing')
    nodes[id]!.serve()
    await expect.poll(() => nodes[id]!.probe()).toContain(`node ${other} has not reached it`)
    await expect.poll(() => nodes[id]!.probe()).toContain('node 3 has not reached it')
    for (const each of stale) each.clear()
    await expect.poll(() => nodes[id]!.probe()).toBe(OK)
  })

  it('that is a controller without a listener for brokers waits for cached names', async () => {
    const { nodes, ports, start } = await cluster(['controller', 'broker'])
    await nodes[0]!.broker.stop()
    const own = { listeners: `C://${HOST}:${ports[0]!.C}`, 'inter.broker.listener.name': '' }
    const { serve, probe, clock } = await start(0, own)
    serve()
    await expect.poll(() => probe()).toContain('more to expire')
    await clock.advance(30_000)
    await expect.poll(() => probe()).toBe(OK)
  })

  it('waits for a broker that it cannot ask, but not for nodes that are down', async () => {
    const { nodes, ports, stale } = await cluster([BOTH, BOTH, BOTH, 'broker'])
    stale[0]!.set(ports[3]!.A, 'nothing')
    await nodes[2]!.broker.stop('alone')
    nodes[0]!.serve()
    await expect
      .poll(() => nodes[0]!.probe())
      .toMatch(/^not ready: node 3 does not say .*no route\n$/)
    await nodes[3]!.broker.stop()
    await expect.poll(() => nodes[0]!.probe()).toBe(OK)
  })

  it('catches up while the listener between brokers changes', async () => {
    const { nodes, start } = await cluster([BOTH, 'broker'])
    await nodes[1]!.broker.stop()
    const { serve, probe, clock } = await start(1, { 'inter.broker.listener.name': 'B' })
    serve()
    await expect.poll(() => probe()).toContain('more to expire')
    await clock.advance(30_000)
    await expect.poll(() => probe()).toBe(OK)
  })
})
