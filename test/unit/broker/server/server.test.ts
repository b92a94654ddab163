import { createServer } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { HeartbeatResponseDraft } from '#protocol'
import type { ApiTable } from '../../../../src/broker/api/api-row.ts'
import { advertisedAddress } from '../../../../src/broker/server/advertised-address.ts'
import {
  ListenerError,
  type ListenerOptions,
} from '../../../../src/broker/server/server-options.ts'
import type { Listener, PeerLocation, Socket } from '../../../../src/env/env.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { HOST } from '../../../host.ts'
import { RawClient } from '../../../raw-client.ts'
import { freePort } from '../../../start-node.ts'
import { heartbeat } from './frames.ts'
import { Latch, newServer, serve } from './harness.ts'

describe('stop', () => {
  test('lets the running request finish, starts no other, and closes the connections', async () => {
    const latch = new Latch<HeartbeatResponseDraft>()
    let started = 0
    const { connect, server, port } = await serve({
      Heartbeat: {
        versions: [0, 4],
        handle: () => {
          started++
          return latch.promise
        },
      },
    })
    const [busy, idle] = [await connect(), await connect()]
    busy.send(Buffer.concat([heartbeat(1), heartbeat(2)]))
    while (started === 0) await new Promise((resolve) => setImmediate(resolve))
    const stopped = server.stop(60_000)
    await idle.closing()
    await expect(connect()).rejects.toMatchObject({ code: 'ECONNREFUSED', port })
    latch.release({ errorCode: 0 })
    await stopped
    await busy.closing()
    expect(busy.correlationIds).toEqual([1])
    expect(started).toBe(1)
    expect(server.connectionCount).toBe(0)
  })

  test('answers all that a client sends until it pauses, if it may lose records otherwise', async () => {
    const latch = new Latch<HeartbeatResponseDraft>()
    let started = 0
    const { connect, server } = await serve({
      Heartbeat: {
        versions: [0, 4],
        handle: ({ caller }) => {
          caller.endsBetweenRequests = true
          started++
          return latch.promise
        },
      },
    })
    const client = await connect()
    client.send(Buffer.concat([heartbeat(1), heartbeat(2)]))
    while (started === 0) await new Promise((resolve) => setImmediate(resolve))
    const stopped = server.stop(60_000)
    latch.release({ errorCode: 0 })
    await stopped
    await client.closing()
    expect(client.correlationIds).toEqual([1, 2])
  })

  test('still sends answers given in the same turn', async () => {
    const { connect, server } = await serve({
      Heartbeat: {
        versions: [0, 4],
        handle: () => {
          void server.stop(60_000)
          return { errorCode: 0 }
        },
      },
    })
    const client = await connect()
    client.send(heartbeat(1))
    await client.closing()
    expect(client.correlationIds).toEqual([1])
  })

  test('waits no longer than its deadline', async () => {
    const { connect, server } = await serve({
      Heartbeat: { versions: [0, 4], handle: () => new Promise<HeartbeatResponseDraft>(() => {}) },
    })
    const client = await connect()
    client.send(heartbeat(1))
    while (server.connectionCount === 0) await new Promise((resolve) => setImmediate(resolve))
    await server.stop(50)
    await client.closing()
    expect(client.frames).toEqual([])
  })

  test('closes the listeners that are still being opened', async () => {
    const latch = new Latch<void>()
    class SlowNetwork extends NodeNetwork {
      override async listen(...where: Parameters<NodeNetwork['listen']>): Promise<Listener> {
        await latch.promise
        const listener = await super.listen(...where)
        port = listener.port
        return listener
      }
    }
    let port = 0
    const server = newServer({}, { network: new SlowNetwork({ logger: quietLogger }) })
    const started = expect(server.start()).rejects.toBeInstanceOf(ListenerError)
    const stopped = server.stop(0)
    latch.release()
    await stopped
    await expect(RawClient.connect(port, HOST)).rejects.toMatchObject({
      code: 'ECONNREFUSED',
      port,
    })
    await started
  })
})

describe('listeners', () => {
  test('refuse connections until the start, except those whose ports the system chooses', async () => {
    const port = await freePort()
    const place = { host: HOST, securityProtocol: 'PLAINTEXT' } as const
    const listeners = [
      { ...place, name: 'FIXED', port },
      { ...place, name: 'CHOSEN', port: 0 },
    ]
    const server = newServer({}, { listeners })
    onTestFinished(() => server.stop(0))
    const [chosen, ...others] = await server.listen()
    expect([chosen?.name, others]).toEqual(['CHOSEN', []])
    await expect(RawClient.connect(port, HOST)).rejects.toMatchObject({ code: 'ECONNREFUSED' })
    const open = await server.start()
    expect(open.map((listener) => listener.port)).toEqual([port, chosen?.port])
    ;(await RawClient.connect(port, HOST)).destroy()
  })

  const apis: ApiTable = { Heartbeat: { versions: [0, 4], handle: () => ({ errorCode: 0 }) } }
  const plain = { host: '127.0.0.1', port: 0, securityProtocol: 'PLAINTEXT' } as const

  test('if one cannot listen, none is opened', async () => {
    const blocker = createServer()
    await new Promise<void>((resolve) => blocker.listen(0, '127.0.0.1', resolve))
    const address = blocker.address()
    const port = typeof address === 'object' && address !== null ? address.port : 0
    const listeners: ListenerOptions[] = [
      { name: 'ONE', ...plain },
      { name: 'TWO', ...plain, port },
    ]
    await expect(serve(apis, { listeners })).rejects.toMatchObject({
      name: 'NetworkError',
      code: 'EADDRINUSE',
    })
    blocker.close()
  })

  test('clients are served while another listener is still being opened', async () => {
    const [first, second] = [new Latch<number>(), new Latch<void>()]
    class SlowNetwork extends NodeNetwork {
      override async listen(host: string, ...others: [number, (socket: Socket) => void]) {
        if (host === 'localhost') await second.promise
        const listener = await super.listen(host, ...others)
        first.release(listener.port)
        return listener
      }
    }
    const listeners = [
      { name: 'ONE', ...plain },
      { name: 'TWO', ...plain, host: 'localhost' },
    ]
    const started = serve(apis, { listeners, network: new SlowNetwork({ logger: quietLogger }) })
    const client = await RawClient.connect(await first.promise)
    client.send(heartbeat(1))
    await client.responses(1)
    expect(client.correlationIds).toEqual([1])
    client.destroy()
    second.release()
    await started
  })

  test.each(['SASL_PLAINTEXT', 'SASL_SSL'] as const)(
    '%s without mechanisms is refused',
    async (protocol) => {
      const listeners = [{ ...plain, name: 'SECURE', securityProtocol: protocol }]
      const started = serve(apis, { listeners })
      await expect(started).rejects.toBeInstanceOf(ListenerError)
      await expect(started).rejects.toThrow(`listener SECURE uses ${protocol}`)
    },
  )

  test('a host name that does not resolve means all interfaces, but only in a container', async () => {
    const listeners = [{ ...plain, name: 'TC', host: 'no-such-host.invalid' }]
    await expect(serve(apis, { listeners })).rejects.toThrow('does not resolve')
    const keys = { 'ottla.default.host': '0.0.0.0' }
    const { connect, log } = await serve(apis, { listeners, keys })
    const client = await connect()
    client.send(heartbeat(1))
    await client.responses(1)
    expect(log).toMatchObject([{ level: 'warn', fields: { host: 'no-such-host.invalid' } }])
  })

  test('handlers see the addresses of their own connection', async () => {
    const seen: unknown[] = []
    const located: string[] = []
    const { connect, ports } = await serve(
      {
        Heartbeat: {
          versions: [0, 4],
          handle: ({ caller }) => {
            seen.push(caller.advertised, caller.remoteAddress)
            return { errorCode: 0 }
          },
        },
      },
      {
        peerLocationOf: (address) => {
          located.push(address)
          return 'beyond'
        },
      },
    )
    const client = await connect()
    client.send(heartbeat(1))
    await client.responses(1)
    expect(seen).toEqual([{ host: '127.0.0.1', port: ports[0] }, '127.0.0.1'])
    expect(located, 'clients on the same machine are not looked up').toEqual([])
  })
})

describe('advertised address', () => {
  const anywhere: ListenerOptions = {
    name: 'PLAINTEXT',
    host: '0.0.0.0',
    port: 9092,
    securityProtocol: 'PLAINTEXT',
  }
  const sibling = { remoteAddress: '172.18.0.3', localAddress: '172.18.0.2', localPort: 9092 }
  const host = { ...sibling, remoteAddress: '172.18.0.1' }
  const inside = { remoteAddress: '127.0.0.1', localAddress: '127.0.0.1', localPort: 9092 }
  const published = { ...anywhere, published: { host: 'docker', port: 32_768 } }
  const whereabouts = new Map<string, PeerLocation>([
    ['172.18.0.1', 'gateway'],
    ['172.18.0.3', 'neighbour'],
    ['10.1.2.3', 'beyond'],
  ])
  const remote = { ...sibling, remoteAddress: '10.1.2.3' }

  test.each([
    ['a sibling container', anywhere, sibling, { host: '172.18.0.2', port: 9092 }],
    ['the host of the container', anywhere, host, { host: 'localhost', port: 9092 }],
    ['the container itself', anywhere, inside, { host: '127.0.0.1', port: 9092 }],
    ['no host configured', { ...anywhere, host: '' }, sibling, { host: '172.18.0.2', port: 9092 }],
    ['localhost', { ...anywhere, host: 'localhost' }, inside, { host: '127.0.0.1', port: 9092 }],
    ['a name', { ...anywhere, host: 'broker-1' }, host, { host: 'broker-1', port: 9092 }],
    [
      'advertised.listeners',
      { ...anywhere, advertised: { host: 'kafka.example', port: 19092 } },
      host,
      { host: 'kafka.example', port: 19092 },
    ],
    [
      'an advertised port of 0',
      { ...anywhere, port: 0, advertised: { host: 'kafka.example', port: 0 } },
      host,
      { host: 'kafka.example', port: 9092 },
    ],
    ['a machine beyond the gateway', anywhere, remote, { host: '172.18.0.2', port: 9092 }],
    ['the host, with another port published', published, host, { host: 'docker', port: 32_768 }],
    [
      'such a machine, with another port published',
      published,
      remote,
      { host: 'docker', port: 32_768 },
    ],
    [
      'a sibling, with another port published',
      published,
      sibling,
      { host: '172.18.0.2', port: 9092 },
    ],
    [
      'the container itself, with another port published',
      published,
      inside,
      { host: '127.0.0.1', port: 9092 },
    ],
  ])('%s', (_name, listener, ends, expected) => {
    const remoteIs = whereabouts.get(ends.remoteAddress)
    expect(advertisedAddress(listener, 9092, ends, remoteIs)).toEqual(expected)
  })

  test('without routing information no client is taken for the host', () => {
    expect(advertisedAddress(anywhere, 9092, host, undefined)).toEqual({
      host: '172.18.0.2',
      port: 9092,
    })
  })
})
