import { randomBytes, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import type { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'
import tls from 'node:tls'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { createWebSocketStream, WebSocket } from 'ws'
import type { Socket } from '../../../src/env/env.ts'
import { AS_ANN, ann, closing, openPort, type PortOptions, TLS } from './http-ports.ts'

const GET = 'GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n'

/** Sends back what arrives, and pauses after each read. */
async function open(options: PortOptions = {}) {
  const sockets: Socket[] = []
  const closed = vi.fn()
  const echo = (socket: Socket) => {
    const target = Buffer.alloc(10_000)
    sockets.push(socket)
    socket.start({
      readTarget: () => target,
      received: (length) => {
        socket.write([Buffer.from(target.subarray(0, length))])
        socket.pause()
        setImmediate(() => socket.resume())
      },
      drained: () => {},
      closed,
    })
  }
  const webSocketBytes = { subprotocols: ['mqtt'], open: echo }
  const opened = await openPort({
    otherProtocol: echo,
    respond: async () => ({ status: 200, headers: {}, body: 'http', webSocketBytes }),
    ...options,
  })
  const secure = (ALPNProtocols: string[] = []) => {
    const socket = tls.connect({ host: '127.0.0.1', port: opened.port, ALPNProtocols, ...AS_ANN })
    onTestFinished(() => void socket.destroy())
    return socket.on('error', () => undefined)
  }
  const webSocket = (protocols = ['other', 'mqtt'], scheme = 'ws') =>
    new WebSocket(`${scheme}://127.0.0.1:${opened.port}/mqtt`, protocols, AS_ANN)
  return { sockets, closed, secure, webSocket, ...opened }
}

async function expectEcho(client: Duplex): Promise<void> {
  const sent = Buffer.concat([Buffer.of(0x10), randomBytes(300_000)])
  client.write(sent.subarray(0, 200))
  client.write(sent.subarray(200))
  let received = Buffer.alloc(0)
  while (received.length < sent.length) {
    const chunk: Buffer | null = client.read()
    if (chunk === null) await once(client, 'readable')
    else received = Buffer.concat([received, chunk])
  }
  expect(received.equals(sent)).toBe(true)
}

describe('a port with another protocol', () => {
  it('hands over what is not HTTP, from its first byte to its end', async () => {
    const { connect, closed } = await open()
    const client = await connect()
    await expectEcho(client)
    expect(await text((await connect()).end(GET))).toMatch(/^HTTP\/1.1 200 .*http$/s)
    client.end()
    await expect.poll(() => closed).toHaveBeenCalledOnce()
  })

  it.each([
    [['mqtt'], 'mqtt'] as const,
    [[], false] as const,
    [['h2', 'http/1.1'], 'http/1.1'] as const,
  ])('does so behind TLS, with the certificate, for ALPN %j', async (offered, chosen) => {
    const { secure, sockets } = await open({ tls: TLS })
    const client = secure([...offered])
    await expectEcho(client)
    expect(client.alpnProtocol).toBe(chosen)
    expect(sockets[0]?.peerCertificate).toEqual(new X509Certificate(ann.certificate).raw)
  })

  it('does not read the end of a client while it is paused by the first bytes', async () => {
    const paused: Socket[] = []
    const { connect } = await open({
      otherProtocol: (socket) => {
        const received = () => {
          socket.pause()
          paused.push(socket)
        }
        socket.start({ readTarget: () => Buffer.alloc(9), received, drained() {}, closed() {} })
      },
    })
    const answer = text((await connect()).end(Buffer.of(0x10)))
    await expect.poll(() => paused).toHaveLength(1)
    // Gives the port the time to read more.
    await text((await connect()).end(GET))
    paused[0]?.write([Buffer.from('late')])
    paused[0]?.resume()
    expect(await answer).toBe('late')
  })

  it('serves nothing in the clear if it has TLS', async () => {
    const { connect, sockets } = await open({ tls: TLS })
    const client = (await connect()).resume()
    await closing(client.end(Buffer.alloc(20, 0x10)))
    expect(sockets).toEqual([])
  })

  it('sets up optional TLS for its first client, and again after a failure', async () => {
    const optionalTls = vi.fn(async () => TLS).mockRejectedValueOnce(new Error('no key'))
    const { connect, secure, failures } = await open({ optionalTls })
    await expectEcho(await connect())
    expect(optionalTls).not.toHaveBeenCalled()
    await closing(secure())
    expect(failures).toEqual([new Error('no key')])
    await Promise.all([expectEcho(secure()), expectEcho(secure())])
    const client = secure()
    client.write(GET)
    expect(await text(client)).toMatch(/http$/)
    expect(optionalTls).toHaveBeenCalledTimes(2)
  })

  it('drops a client that stops in its handshake', async () => {
    const { connect } = await open({ tls: TLS, limits: { receiveTimeoutMs: 40 } })
    const client = (await connect()).resume()
    client.write(Buffer.of(0x16, 3, 1))
    await closing(client)
    expect(client.destroyed).toBe(true)
  })

  it('counts these connections, and closes them with the port', async () => {
    const { connect, listener, closed } = await open({ limits: { maxConnectionsPerAddress: 1 } })
    await expectEcho(await connect())
    const further = (await connect()).resume()
    further.write(Buffer.of(0x10, 0))
    await closing(further)
    await listener.close()
    await expect.poll(() => closed).toHaveBeenCalledOnce()
  })
})

describe('the bytes of a WebSocket', () => {
  it.each(['ws', 'wss'])('are a socket, over %s', async (scheme) => {
    const { webSocket, closed } = await open({ optionalTls: async () => TLS })
    const client = webSocket(undefined, scheme)
    await expectEcho(createWebSocketStream(client))
    expect(client.protocol).toBe('mqtt')
    client.close()
    expect((await once(client, 'close'))[0]).toBe(1000)
    await expect.poll(() => closed).toHaveBeenCalledOnce()
  })

  it('arrive before their message is complete, with pings in between', async () => {
    const client = (await open()).webSocket()
    await once(client, 'open')
    client.send(Buffer.from('one'), { fin: false })
    expect(await once(client, 'message')).toEqual([Buffer.from('one'), true])
    client.ping('there?')
    expect(String(await once(client, 'pong'))).toBe('there?')
    client.send(Buffer.from('two'))
    expect(await once(client, 'message')).toEqual([Buffer.from('two'), true])
  })

  it.each([
    ['text', 'text', {}, 1003],
    ['a frame without a mask', Buffer.of(1), { mask: false }, 1002],
  ])('end with %s', async (_, message, options, code) => {
    const client = (await open()).webSocket()
    await once(client, 'open')
    client.send(message, options)
    expect((await once(client, 'close'))[0]).toBe(code)
  })

  it('are refused to a client of another subprotocol', async () => {
    const [error] = await once((await open()).webSocket(['stomp']), 'error')
    expect(error.message).toContain('400')
  })
})
