import { afterEach, describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { Peer, PeerLogin } from '../../../../src/broker/peer/peer.ts'
import { Peers } from '../../../../src/broker/peer/peers.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import type { Clock, Network, Socket } from '../../../../src/env/env.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { HOST } from '../../../host.ts'
import { startSimBroker } from '../../../sim/broker.ts'
import { SimClock } from '../../../sim/clock.ts'
import { SimInternet } from '../../../sim/network.ts'
import { World } from '../../../sim/world.ts'
import { startTestBroker } from '../../../start-broker.ts'
import { frozenClock } from '../server/harness.ts'

const logger = quietLogger
const CLUSTER_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'
const LONG_MS = 30_000
const ends: (() => unknown)[] = []
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end()
})

function peersOver(network: Network, clock: Clock, clusterId = CLUSTER_ID): Peers {
  const config = BrokerConfig.of({
    'ottla.peer.max.in.flight.requests': '3',
    'socket.request.max.bytes': '65536',
  })
  const peers = new Peers({ clock, network, logger, config, clusterId, nodeId: 2 })
  ends.push(() => peers.close())
  return peers
}

/** Comes as a user with a password, as nodes do where listeners ask for it. */
const plainLogin: PeerLogin = {
  tlsFor: async () => undefined,
  authenticate: async ({ handshake, authenticate }) => {
    await handshake('PLAIN')
    const { errorCode, errorMessage, sessionLifetimeMs } = await authenticate(
      Buffer.from('\0node\0node-secret'),
    )
    if (errorCode !== ErrorCode.NONE) throw new Error(errorMessage ?? '')
    return sessionLifetimeMs
  },
}

function realPeers(clusterId?: string): Peers {
  return peersOver(new NodeNetwork({ logger }), new NodeClock(), clusterId)
}

async function brokerWith(settings: Record<string, string> = {}, clock?: Clock) {
  const keys = { 'ottla.cluster.id': CLUSTER_ID, ...settings }
  const broker = await startTestBroker(keys, logger, clock)
  ends.push(() => broker.close())
  return broker
}

/** A server that does with each connection what it is told. */
async function serverOf(accept: (socket: Socket) => void) {
  const sockets: Socket[] = []
  const listener = await new NodeNetwork({ logger }).listen('127.0.0.1', 0, (socket) => {
    sockets.push(socket)
    accept(socket)
  })
  ends.push(async () => {
    await listener.close()
    for (const socket of sockets) socket.destroy()
  })
  return { host: '127.0.0.1', port: listener.port, sockets }
}

function ignore(socket: Socket, onBytes: (bytes: Buffer) => void = () => undefined): void {
  const target = Buffer.alloc(64 * 1024)
  socket.start({
    readTarget: () => target,
    received: (length) => onBytes(Buffer.from(target.subarray(0, length))),
    drained: () => undefined,
    closed: () => undefined,
  })
}

const fetchNothing = {
  replicaId: -1,
  maxWaitMs: 0,
  minBytes: 0,
  topics: [
    { topic: 'missing', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1024 }] },
  ],
}

async function expectBrokerSpoken(peer: Peer): Promise<void> {
  const response = await peer.request('Fetch', 12, fetchNothing, LONG_MS)
  const [topic] = response.responses
  expect(topic?.partitions[0]?.errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
}

describe('a connection to a node over real sockets', () => {
  it('sends many requests at once, with flexible versions or not', async () => {
    const peer = realPeers().to(await brokerWith())
    const replies = await Promise.all(
      [4, 11, 12].map((version) => peer.request('Fetch', version, fetchNothing, LONG_MS)),
    )
    expect(replies.map(({ responses }) => responses[0]?.partitions[0]?.errorCode)).toEqual(
      Array(3).fill(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
    )
  })

  it('receives answers that are larger than the largest request, as a follower that lags does', async () => {
    const peer = realPeers().to(await brokerWith())
    const position = { fetchOffset: 0, partitionMaxBytes: 1024 }
    const partitions = Array.from({ length: 3_000 }, (_, partition) => ({ partition, ...position }))
    const fetchMuch = { ...fetchNothing, topics: [{ topic: 'missing', partitions }] }
    const response = await peer.request('Fetch', 12, fetchMuch, LONG_MS)
    expect(response.responses[0]?.partitions).toHaveLength(3_000)
  })

  it('is refused by a node of another cluster', async () => {
    const peer = realPeers('BBBBBBBBBBBBBBBBBBBBBQ').to(await brokerWith())
    const response = await peer.control({ endQuorumEpoch: { leaderEpoch: 9 } }, LONG_MS)
    expect(response.errorCode).toBe(ErrorCode.INCONSISTENT_CLUSTER_ID)
  })

  it('fails if the node does not support the request', async () => {
    const peer = realPeers().to(await brokerWith())
    const response = await peer.control({}, LONG_MS)
    expect(response.errorCode).toBe(ErrorCode.UNSUPPORTED_VERSION)
  })

  it('is refused on listeners for clients if nodes have their own', async () => {
    const broker = await brokerWith({
      listeners: 'PLAINTEXT://127.0.0.1:0,NODES://127.0.0.1:0',
      'inter.broker.listener.name': 'NODES',
    })
    const peer = realPeers().to(broker)
    await expect(peer.control({}, LONG_MS)).rejects.toMatchObject({ code: 'ECONNRESET' })
    // The connection is made again for the next request.
    await expectBrokerSpoken(peer)
  })

  it('fails all requests in flight when one times out, and connects again', async () => {
    const server = await serverOf(ignore)
    const peer = realPeers().to(server)
    const patient = peer.request('Fetch', 12, fetchNothing, LONG_MS)
    const hurried = peer.request('Fetch', 12, fetchNothing, 20)
    await expect(hurried).rejects.toMatchObject({ name: 'NetworkError', code: 'ETIMEDOUT' })
    await expect(patient).rejects.toMatchObject({ code: 'ETIMEDOUT' })
    await expect(peer.request('Fetch', 12, fetchNothing, 20)).rejects.toThrow('no answer')
    await expect.poll(() => server.sockets).toHaveLength(2)
  })

  it('limits the requests in flight', async () => {
    const peer = realPeers().to(await serverOf(ignore))
    const underWay = [1, 2, 3].map(() => peer.request('Fetch', 12, fetchNothing, LONG_MS))
    await expect(peer.request('Fetch', 12, fetchNothing, LONG_MS)).rejects.toMatchObject({
      code: 'EBUSY',
    })
    peer.close()
    for (const request of underWay) await expect(request).rejects.toThrow('closed')
    await expect(peer.request('Fetch', 12, fetchNothing, LONG_MS)).rejects.toThrow('closed')
  })

  it('reports a refused connection', async () => {
    const listener = await new NodeNetwork({ logger }).listen(HOST, 0, ignore)
    await listener.close()
    const peer = realPeers().to({ host: HOST, port: listener.port })
    await expect(peer.control({}, LONG_MS)).rejects.toMatchObject({ code: 'ECONNREFUSED' })
  })

  it.each([
    ['a frame beyond the limit', Buffer.from('7fffffff', 'hex'), 'ECONNRESET'],
    ['an answer to another question', Buffer.from('0000000400000063', 'hex'), 'EPROTO'],
    ['an answer that ends early', Buffer.from('000000050000000100', 'hex'), 'EPROTO'],
  ])('treats %s as a broken connection', async (_, bytes, code) => {
    const server = await serverOf((socket) => ignore(socket, () => socket.write([bytes])))
    const peer = realPeers().to(server)
    await expect(peer.control({}, LONG_MS)).rejects.toMatchObject({ name: 'NetworkError', code })
  })
})

describe('a connection in a simulated network', () => {
  it('reconnects to a broker after its restart', async () => {
    const world = new World(7)
    const internet = new SimInternet(world)
    const broker = await startSimBroker(world, internet, 'broker', {})
    const clock = new SimClock(world, 'node')
    const peer = peersOver(internet.networkOf('node'), clock).to(broker.address)
    const run = <T>(work: Promise<T>) => world.finish(work, 60_000, 'an answer')
    await run(expectBrokerSpoken(peer))
    broker.crash('process')
    const lost = peer.request('Fetch', 12, fetchNothing, 1_000)
    await expect(run(lost)).rejects.toThrow(/reset|refused|died/)
    broker.start()
    await world.runUntil(() => broker.isUp, 10_000, 'the restart')
    await run(expectBrokerSpoken(peer))
    peer.close()
    await world.finish(world.sleep(1_000), 2_000, 'the end of the connections')
    expect(internet.connectionsOf('node')).toBe(0)
  })
})

describe('a node that requires authentication', () => {
  const settings = {
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'sasl.enabled.mechanisms': 'PLAIN',
    'ottla.sasl.users': 'node:node-secret',
  }
  const peerOf = (port: number, login: PeerLogin, clock: Clock = new NodeClock()) => {
    const network = new NodeNetwork({ logger })
    const config = BrokerConfig.of({})
    const common = { clock, network, logger, config }
    const peers = new Peers({ ...common, clusterId: CLUSTER_ID, nodeId: 2, login })
    ends.push(() => peers.close())
    return peers.to({ host: '127.0.0.1', port })
  }

  it('receives credentials before any request, and again on a new connection before the session ends', async () => {
    const clock = frozenClock()
    const broker = await brokerWith({ ...settings, 'connections.max.reauth.ms': '1000' }, clock)
    const peer = peerOf(broker.port, plainLogin, clock)
    for (let requested = 0; requested < 10; requested++) {
      await peer.control({ quorumState: {} }, LONG_MS)
      await clock.advance(150)
    }
  })

  it('fails all requests if the credentials are wrong', async () => {
    const broker = await brokerWith({ ...settings, 'ottla.sasl.users': 'node:other' })
    const peer = peerOf(broker.port, plainLogin)
    const requested = [1, 2].map(() => peer.control({ quorumState: {} }, LONG_MS))
    for (const request of requested) await expect(request).rejects.toThrow(/Invalid username/)
  })
})
