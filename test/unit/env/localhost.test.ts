import { once } from 'node:events'
import net from 'node:net'
import { networkInterfaces } from 'node:os'
import tls from 'node:tls'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import type { Logger, SocketAddresses } from '../../../src/env/env.ts'
import { reservedPorts } from '../../../src/env/free-ports.ts'
import { EarlyPorts } from '../../../src/env/node/net/early-ports.ts'
import { listenOnBoth } from '../../../src/env/node/net/localhost.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { selfSigned } from '../../../src/security/self-signed.ts'
import { HOST } from '../../host.ts'
import { WireProducer } from '../checked-topics.ts'
import { type LogLine, recordingLogger } from '../recording-logger.ts'
import { openPort, type PortOptions, TLS } from './http-ports.ts'
import { imitate } from './platform.ts'

const hasIpv6 = Object.values(networkInterfaces()).some((addresses) =>
  addresses?.some(({ address }) => address === '::1'),
)

async function listen(host: string, port = 0, logger = quietLogger, earlyPorts?: EarlyPorts) {
  const peers: SocketAddresses[] = []
  const listener = await new NodeNetwork({ logger, earlyPorts }).listen(host, port, (socket) => {
    peers.push(socket.addresses)
    socket.destroy()
  })
  onTestFinished(() => listener.close())
  return { listener, port: listener.port, peers }
}

async function connect(port: number, host = '::1'): Promise<net.Socket> {
  const socket = net.connect(port, host).on('error', () => undefined)
  onTestFinished(() => void socket.destroy())
  await once(socket, 'connect')
  return socket
}

async function freePort(): Promise<number> {
  return (await reservedPorts(new NodeNetwork({ logger: quietLogger }), '127.0.0.1', 1))[0]!
}

/** Listens on ::1 as another program would. */
async function occupy(port: number): Promise<void> {
  const server = net.createServer().listen(port, '::1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
}

it.each([
  ['Kafka', (port: number, logger: Logger) => listen('127.0.0.1', port, logger)],
  ['localhost', (port: number, logger: Logger) => listen('localhost', port, logger)],
  ['HTTP', (port: number, logger: Logger) => openPort({ port, logger })],
  ['shared', (port: number, logger: Logger) => openPort({ port, logger, http2: true })],
  [
    'first',
    async (port: number, logger: Logger) => {
      const earlyPorts = new EarlyPorts()
      await earlyPorts.open('127.0.0.1', port)
      return listen('127.0.0.1', port, logger, earlyPorts)
    },
  ],
])('on macOS, a %s port warns if another program answers on it', async (_, open) => {
  const [port, lines] = [await freePort(), [] as LogLine[]]
  imitate('darwin')
  await (await open(port, recordingLogger(lines))).listener.close()
  expect(lines).toEqual([])
  const other = net.createServer((socket) => socket.destroy()).listen(port, '127.0.0.1')
  await once(other, 'listening')
  // The other server gives way at the moment of the bind, which Linux would refuse.
  const bind = vi.spyOn(net.Server.prototype, 'listen')
  bind.mockImplementation(function (this: net.Server, ...given) {
    bind.mockRestore()
    other.close()
    return this.listen(...given)
  })
  await open(port, recordingLogger(lines))
  const message = expect.stringContaining(`another program listens on 127.0.0.1:${port} too`)
  expect(lines).toMatchObject([{ level: 'warn', message }])
})

describe.runIf(hasIpv6)('on a machine with ::1', () => {
  it.each(['127.0.0.1', 'localhost'])('a listener on %s takes both addresses', async (host) => {
    const { listener, port, peers } = await listen(host)
    await Promise.all([connect(port), connect(port, '127.0.0.1')])
    await expect.poll(() => peers.length).toBe(2)
    expect(peers[0]?.remoteAddress).toBe(peers[1]?.remoteAddress)
    await listener.close()
    const lines: LogLine[] = []
    const again = await listen(host, port, recordingLogger(lines))
    await connect(port)
    await expect.poll(() => again.peers.length).toBe(1)
    expect(lines).toEqual([])
  })

  it('a listener on ::1 keeps its port and the address of its clients', async () => {
    const [port, lines] = [await freePort(), [] as LogLine[]]
    const before = await listen('127.0.0.1', port)
    const own = await listen('::1', port)
    await before.listener.close()
    await listen('127.0.0.1', port, recordingLogger(lines))
    await connect(port)
    await expect.poll(() => own.peers).toMatchObject([{ remoteAddress: '::1' }])
    expect(lines).toEqual([])
  })

  it.runIf(HOST !== '127.0.0.1')('a listener on another address leaves ::1 free', async () => {
    const port = await freePort()
    await listen(HOST, port)
    await expect(occupy(port)).resolves.toBeUndefined()
  })

  it('an early port keeps the clients of ::1 for its listener', async () => {
    const [earlyPorts, port] = [new EarlyPorts(), await freePort()]
    await earlyPorts.open('127.0.0.1', port)
    await connect(port)
    const { peers } = await listen('127.0.0.1', port, quietLogger, earlyPorts)
    await expect.poll(() => peers).toMatchObject([{ remoteAddress: '127.0.0.1' }])
  })

  it.each([
    ['Kafka', (port: number, logger: Logger) => listen('127.0.0.1', port, logger)],
    ['HTTP', (port: number, logger: Logger) => openPort({ port, logger })],
  ])('a %s port that another program has on ::1 opens with a warning', async (_, open) => {
    const [port, lines] = [await freePort(), [] as LogLine[]]
    await occupy(port)
    const message = `another program listens on [::1]:${port}: clients of localhost may reach it instead`
    await (await open(port, recordingLogger(lines))).listener.close()
    expect(lines).toMatchObject([{ level: 'warn', message }])
    const warned = once(process, 'warning')
    await open(port, quietLogger)
    expect(await warned).toMatchObject([{ name: 'OttlaWarning', message }])
  })

  it('port 0 is one that is free on both addresses', async () => {
    const [first, second] = [net.createServer(), net.createServer()]
    onTestFinished(() => void [first.close(), second.close()])
    let taken = 0
    first.once('listening', () => {
      taken = (first.address() as net.AddressInfo).port
      void Promise.allSettled([occupy(taken)])
    })
    expect(await listenOnBoth(first, second, { host: '127.0.0.1', port: 0 })).toBeUndefined()
    expect(second.address()).toMatchObject({ port: (first.address() as net.AddressInfo).port })
    expect(second.address()).not.toMatchObject({ port: taken })
  })

  it.each<PortOptions>([{}, { http2: true }])(
    'HTTPS with %j is one port on both',
    { tags: 'system' },
    async (kind) => {
      const peers: string[] = []
      const { listener, port } = await openPort({
        tls: TLS,
        limits: { maxConnectionsPerAddress: 1 },
        respond: ({ remoteAddress }) => new Promise(() => peers.push(remoteAddress)),
        ...kind,
      })
      const { privateKey, certificate: ca } = selfSigned(['localhost'], Date.now())
      listener.renewTls({ ...TLS, identity: { privateKey, certificateChain: ca } })
      const ask = async (host: string) => {
        const socket = tls.connect({
          socket: await connect(port, host),
          ca,
          servername: 'localhost',
        })
        socket.write('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n')
        return socket.on('error', () => undefined)
      }
      await ask('::1')
      await expect.poll(() => peers).toEqual(['127.0.0.1'])
      expect(String(await once(await ask('127.0.0.1'), 'data'))).toContain('HTTP/1.1 503')
    },
  )

  it('brokers and their services answer there, and advertise 127.0.0.1', async () => {
    await using broker = await startBroker({ schemaRegistry: true })
    await using cluster = await startCluster({ brokers: 1 })
    for (const { bootstrapServers } of [broker, cluster]) {
      const { client } = await WireProducer.connect(Number(bootstrapServers.split(':')[1]), '::1')
      const { brokers } = await client.send('Metadata', 1, { topics: [] })
      expect(brokers.map(({ host, port }) => `${host}:${port}`)).toEqual([bootstrapServers])
    }
    const url = `${broker.schemaRegistryUrl}/subjects`.replace('127.0.0.1', '[::1]')
    expect(await (await fetch(url)).json()).toEqual([])
  })
})
