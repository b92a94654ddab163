import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { type EmbeddedCluster, startBroker, startCluster } from '../../../../src/embed/index.ts'
import { type Network, NetworkError } from '../../../../src/env/env.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { type ToolInput, tool } from './tool-run.ts'

const PATIENT = ['-X', 'default.api.timeout.ms=30000']
const HASTY = ['-X', 'default.api.timeout.ms=1']
const network = new NodeNetwork({ logger: quietLogger })

let cluster: EmbeddedCluster
let ports: number[]

beforeAll(async () => {
  cluster = await startCluster({ topics: ['orders'] })
  ports = cluster.nodes.map(({ bootstrapServers }) => Number(bootstrapServers.split(':')[1]))
}, 60_000)

afterAll(() => cluster.close())

/**
 * A machine whose default address is that of node 0. At `localhost`, that port and the following
 * ones lead to `targets`, and all others are closed. `asked` lists their distances from the first.
 */
function machine(targets: readonly (number | undefined)[]) {
  const asked: number[] = []
  const connect: Network['connect'] = async (host, port, tls) => {
    if (host !== 'localhost') return network.connect(host, port, tls)
    asked.push(port - ports[0]!)
    const target = targets[port - ports[0]!]
    if (target !== undefined) return network.connect('127.0.0.1', target, tls)
    throw new NetworkError('ECONNREFUSED', `cannot connect to ${host}:${port}: closed`)
  }
  const world = {
    defaultServers: `localhost:${ports[0]}`,
    network: { connect, listen: network.listen.bind(network) },
  }
  const ottla = (line: string, words: readonly string[], given: ToolInput = {}) =>
    tool([...line.split(' '), ...words], { ...given, world })
  return { asked, ottla }
}

/** Returns a port that accepts connections and never answers, like that of a paused process. */
async function silentPort(): Promise<number> {
  const listener = await network.listen('127.0.0.1', 0, (socket) => {
    onTestFinished(() => socket.destroy())
  })
  onTestFinished(() => void listener.close())
  return listener.port
}

describe('a command without an address, while the first node', () => {
  it('is isolated, finds the cluster', async () => {
    cluster.nodes[0]!.isolate()
    onTestFinished(() => cluster.nodes[0]!.heal())
    const { stdout } = await machine(ports).ottla('topic list', PATIENT)
    expect(stdout).toContain('orders')
  })

  describe('is dead and fenced,', () => {
    beforeAll(async () => {
      await cluster.nodes[0]!.kill()
      const client = await clusterClient(cluster.nodes[1]!.bootstrapServers)
      await vi.waitUntil(async () => (await client.nodes()).length === 2, { timeout: 30_000 })
      client.close()
    }, 60_000)

    it('produces, consumes and describes', async () => {
      const { ottla } = machine([undefined, ...ports.slice(1)])
      expect(await ottla('produce orders', PATIENT, { input: 'one\n' })).toMatchObject({ code: 0 })
      expect((await ottla('consume orders -n 1 --from start', PATIENT)).stdout).toContain('one')
      expect((await ottla('cluster info', PATIENT)).stdout).toContain(cluster.clusterId)
    })

    it('finds the cluster although ports accept connections and stay silent', async () => {
      const silent = await silentPort()
      const { stdout } = await machine([silent, silent, ports[2]]).ottla('topic list', PATIENT)
      expect(stdout).toContain('orders')
    })

    it('never uses another cluster on the next port', async () => {
      await using other = await startBroker()
      const otherPort = Number(other.bootstrapServers.split(':')[1])
      const alone = machine([undefined, otherPort])
      expect(await alone.ottla('topic create stray', HASTY)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining(`localhost:${ports[0]}: connection refused`),
      })
      expect(alone.asked).toContain(1)
      const beside = machine([undefined, otherPort, ports[2]])
      expect((await beside.ottla('cluster info', PATIENT)).stdout).toContain(cluster.clusterId)
      expect((await tool(['topic', 'list', '-b', other.bootstrapServers])).stdout).not.toContain(
        'stray',
      )
    })

    it('asks no other port if the user has named the same address', async () => {
      const { ottla, asked } = machine([undefined, ...ports.slice(1)])
      const address = `localhost:${ports[0]}`
      const ended = [
        await ottla(`topic list -b ${address}`, HASTY),
        await ottla(`topic list -X bootstrap.servers=${address}`, HASTY),
        await ottla('topic list', HASTY, { variables: { KAFKA_BROKERS: address } }),
      ]
      expect(ended.map(({ code }) => code)).toEqual([1, 1, 1])
      expect(new Set(asked)).toEqual(new Set([0]))
    })
  })
})
