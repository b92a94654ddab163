import { randomBytes, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import net from 'node:net'
import { Duplex } from 'node:stream'
import tls from 'node:tls'
import { afterEach, describe, expect, test, vi } from 'vitest'
import {
  type Listener,
  type Socket,
  type SocketReceiver,
  TlsError,
  type TlsServerSettings,
} from '../../../src/env/env.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { openSslName } from '../../../src/env/node/net/network-tls.ts'
import { systemCalls } from '../../../src/env/node/system-calls.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { selfSigned } from '../../../src/security/self-signed.ts'

const server = selfSigned(['localhost', '127.0.0.1'], Date.now())
const ann = selfSigned(['ann'], Date.now())
const stranger = selfSigned(['stranger'], Date.now())
const settings: TlsServerSettings = {
  identity: { privateKey: server.privateKey, certificateChain: server.certificate },
  trusted: ann.certificate,
  protocols: ['TLSv1.2', 'TLSv1.3'],
  cipherSuites: [],
  clientAuth: 'none',
}

/** Sends back all received bytes; resolves when the connection is closed. */
class Echo implements SocketReceiver {
  readonly socket: Socket
  readonly closing: Promise<Error | undefined>
  peerAtFirstByte: Buffer | undefined
  readonly #target = Buffer.alloc(100_000)
  #close: (error: Error | undefined) => void = () => {}

  constructor(socket: Socket) {
    this.socket = socket
    this.closing = new Promise((resolve) => {
      this.#close = resolve
    })
  }

  readTarget(): Buffer {
    return this.#target
  }

  received(length: number): void {
    this.peerAtFirstByte ??= this.socket.peerCertificate
    this.socket.write([Buffer.from(this.#target.subarray(0, length))])
  }

  drained(): void {}

  closed(error: Error | undefined): void {
    this.#close(error)
  }
}

const network = new NodeNetwork({ logger: quietLogger })
const cleanUp: (() => unknown)[] = []

afterEach(async () => {
  for (const step of cleanUp.splice(0).reverse()) await step()
})

async function echoServer(
  own: Partial<TlsServerSettings> = {},
): Promise<{ listener: Listener; echoes: Echo[]; next: () => Promise<Echo> }> {
  const echoes: Echo[] = []
  let arrived: () => void = () => {}
  const accept = (socket: Socket) => {
    const echo = new Echo(socket)
    echoes.push(echo)
    cleanUp.push(() => socket.destroy())
    socket.start(echo)
    arrived()
  }
  const listener = await network.listen('127.0.0.1', 0, accept, { ...settings, ...own })
  cleanUp.push(() => listener.close())
  let taken = 0
  const next = async () => {
    while (echoes.length <= taken) {
      await new Promise<void>((resolve) => {
        arrived = resolve
      })
    }
    return echoes[taken++]!
  }
  return { listener, echoes, next }
}

function client(port: number, options: tls.ConnectionOptions = {}): tls.TLSSocket {
  const socket = tls.connect({ host: '127.0.0.1', port, ca: server.certificate, ...options })
  cleanUp.push(() => socket.destroy())
  return socket
}

/** The first message of a TLS client. */
function clientHello(): Promise<Buffer> {
  return new Promise((resolve) => {
    const socket = new Duplex({
      read() {},
      write(chunk: Buffer) {
        resolve(chunk)
      },
    })
    tls.connect({ socket })
  })
}

/** Sends `bytes` and returns the response of the same length. */
function exchange(socket: net.Socket, bytes: Buffer): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = []
    let length = 0
    socket.on('data', (chunk: Buffer) => {
      chunks.push(chunk)
      length += chunk.length
      if (length >= bytes.length) resolve(Buffer.concat(chunks))
    })
    socket.on('error', reject)
    socket.on('close', () => reject(new Error('closed')))
    socket.write(bytes)
  })
}

describe('TLS listeners', () => {
  test.each(['TLSv1.2', 'TLSv1.3'] as const)('%s sends bytes both ways', async (version) => {
    const { listener } = await echoServer()
    const socket = client(listener.port, { minVersion: version, maxVersion: version })
    const bytes = Buffer.alloc(1_000_000, 'abc')
    expect((await exchange(socket, bytes)).equals(bytes)).toBe(true)
    expect(socket.getProtocol()).toBe(version)
  })

  test('chunks of all sizes arrive completely and in order, and each write reports its end', async () => {
    const { listener, next } = await echoServer()
    const socket = client(listener.port)
    await exchange(socket, Buffer.from('x'))
    const { socket: sending } = await next()
    const sizes = [0, 1, 300_000, 5, 131_072, 0, 131_071, 7, 1_000_000]
    const chunks = sizes.map((size) => randomBytes(size))
    const arrived: Buffer[] = []
    socket.removeAllListeners('data').on('data', (chunk: Buffer) => arrived.push(chunk))
    const closed = new Promise((resolve) => socket.removeAllListeners('close').on('close', resolve))
    const written: string[] = []
    sending.write(chunks, () => written.push('all'))
    sending.write([Buffer.alloc(0)], () => written.push('nothing'))
    sending.write([Buffer.from('end')], () => sending.end())
    await closed
    expect(Buffer.concat(arrived).equals(Buffer.concat([...chunks, Buffer.from('end')]))).toBe(true)
    expect(written).toEqual(['all', 'nothing'])
  })

  test.runIf(systemCalls())('the TLS records of a moment get one acknowledgement', async () => {
    const { listener, next } = await echoServer()
    await exchange(client(listener.port), Buffer.from('x'))
    const acknowledge = vi.spyOn(systemCalls()!, 'acknowledge')
    cleanUp.push(() => acknowledge.mockRestore())
    const { socket } = await next()
    for (const moment of [1, 2]) {
      for (let record = 0; record < 40; record++) socket.acknowledge?.()
      await expect.poll(() => acknowledge.mock.calls.length).toBe(moment)
    }
  })

  test.runIf(systemCalls())('the receive buffer can be given a size', async () => {
    const { listener, next } = await echoServer()
    await exchange(client(listener.port), Buffer.from('x'))
    const { socket } = await next()
    socket.setReceiveBuffer?.(200_000)
    expect(socket.receiveBuffer?.()?.bytes).toBe(200_000)
  })

  test('older protocol versions are refused', async () => {
    const { listener, next } = await echoServer()
    const options = {
      minVersion: 'TLSv1',
      maxVersion: 'TLSv1.1',
      ciphers: 'DEFAULT@SECLEVEL=0',
    } as const
    await expect(exchange(client(listener.port, options), Buffer.from('x'))).rejects.toThrow()
    expect((await (await next()).closing)?.message).toBe('no TLS version in common')
  })

  test('a required certificate is available from the first byte on', async () => {
    const { listener, next } = await echoServer({ clientAuth: 'required' })
    const socket = client(listener.port, { cert: ann.certificate, key: ann.privateKey })
    await exchange(socket, Buffer.from('x'))
    const expected = new X509Certificate(ann.certificate).raw
    expect((await next()).peerAtFirstByte?.equals(expected)).toBe(true)
  })

  test.each([
    ['required', 'none', undefined, 'the client presents no certificate'],
    ['required', 'an untrusted one', stranger, 'not trusted'],
    ['requested', 'an untrusted one', stranger, 'not trusted'],
  ] as const)('certificate %s, %s presented: refused', async (clientAuth, _, identity, reason) => {
    const { listener, next } = await echoServer({ clientAuth })
    const own = identity && { cert: identity.certificate, key: identity.privateKey }
    await expect(exchange(client(listener.port, own), Buffer.from('x'))).rejects.toThrow()
    const error = await (await next()).closing
    expect(error).toBeInstanceOf(TlsError)
    expect(error?.message).toContain(reason)
  })

  test('requested: a client without a certificate is accepted anonymously', async () => {
    const { listener, next } = await echoServer({ clientAuth: 'requested' })
    await exchange(client(listener.port), Buffer.from('x'))
    expect((await next()).peerAtFirstByte).toBeUndefined()
  })

  test.each([
    ['a Kafka request', Buffer.from([0, 0, 0, 20, 0, 18, 0, 3, 0, 0, 0, 1])],
    ['HTTP', Buffer.from('GET / HTTP/1.1\r\n\r\n')],
    ['zeros', Buffer.alloc(200)],
  ])('%s in plain text closes at once with a reason', async (_, bytes) => {
    const { listener, next } = await echoServer()
    const socket = net.connect(listener.port, '127.0.0.1')
    cleanUp.push(() => socket.destroy())
    socket.on('error', () => {})
    socket.write(bytes)
    const error = await (await next()).closing
    expect(error).toBeInstanceOf(TlsError)
    expect(error?.message).toMatch(/does not speak TLS|speaks HTTP/)
  })

  test('handshakes that begin at the same moment take several turns of the event loop', async () => {
    const { listener, next } = await echoServer()
    const hello = await clientHello()
    const sockets = Array.from({ length: 40 }, () => net.connect(listener.port, '127.0.0.1'))
    cleanUp.push(() => sockets.forEach((socket) => void socket.destroy()))
    for (const _ of sockets) await next()
    let turn = 0
    let counting: NodeJS.Immediate
    const count = () => {
      turn++
      counting = setImmediate(count)
    }
    count()
    cleanUp.push(() => clearImmediate(counting))
    const answeredIn = sockets.map(async (socket) => {
      await once(socket, 'data')
      return turn
    })
    for (const socket of sockets) socket.write(hello)
    expect(new Set(await Promise.all(answeredIn)).size).toBeGreaterThanOrEqual(10)
  })

  test('a client that leaves during the handshake is reported as closed, and so is one that the server drops', async () => {
    const { listener, next } = await echoServer()
    const socket = net.connect(listener.port, '127.0.0.1')
    socket.on('error', () => {})
    const first = await next()
    socket.destroy()
    await first.closing
    const other = net.connect(listener.port, '127.0.0.1')
    other.on('error', () => {})
    const second = await next()
    second.socket.destroy()
    await second.closing
  })

  test('new settings apply to new connections, and existing ones continue', async () => {
    const { listener } = await echoServer()
    const before = client(listener.port)
    await exchange(before, Buffer.from('x'))
    const renewed = selfSigned(['localhost', '127.0.0.1'], Date.now())
    const identity = { privateKey: renewed.privateKey, certificateChain: renewed.certificate }
    listener.renewTls({ ...settings, identity })
    const after = client(listener.port, { ca: renewed.certificate })
    await exchange(after, Buffer.from('y'))
    await exchange(before, Buffer.from('z'))
    await expect(exchange(client(listener.port), Buffer.from('x'))).rejects.toThrow()
  })

  test('a client certificate can become necessary', async () => {
    const { listener } = await echoServer()
    await exchange(client(listener.port), Buffer.from('x'))
    listener.renewTls({ ...settings, clientAuth: 'required' })
    await expect(exchange(client(listener.port), Buffer.from('x'))).rejects.toThrow()
    await exchange(
      client(listener.port, { cert: ann.certificate, key: ann.privateKey }),
      Buffer.from('y'),
    )
    listener.renewTls(settings)
    await exchange(client(listener.port), Buffer.from('z'))
  })

  test('a session ticket is invalid after new certificates are set', async () => {
    const { listener } = await echoServer({ clientAuth: 'required' })
    const own = { cert: ann.certificate, key: ann.privateKey, maxVersion: 'TLSv1.2' } as const
    const first = client(listener.port, own)
    await exchange(first, Buffer.from('x'))
    const session = first.getSession()!
    const resumed = client(listener.port, { ...own, session })
    await exchange(resumed, Buffer.from('x'))
    expect(resumed.isSessionReused()).toBe(true)
    listener.renewTls({ ...settings, trusted: stranger.certificate, clientAuth: 'required' })
    const late = client(listener.port, { ...own, session })
    await expect(exchange(late, Buffer.from('x'))).rejects.toThrow()
  })

  test('invalid settings are refused with a readable error', async () => {
    const broken = { ...settings, cipherSuites: ['TLS_NO_SUCH_WITH_CIPHER'] }
    const listening = network.listen('127.0.0.1', 0, () => {}, broken)
    await expect(listening).rejects.toThrow(TlsError)
  })
})

/** Pauses the socket after every third piece, until the next turn. */
class Halting implements SocketReceiver {
  readonly arrived: Buffer[] = []
  /** True if bytes arrived during a pause or inside `resume`, when the buffer may be in use. */
  disturbed = false
  #halted = false
  #resuming = false
  readonly closing: Promise<Error | undefined>
  readonly #socket: Socket
  readonly #target = Buffer.alloc(700)
  #close: (error: Error | undefined) => void = () => {}

  constructor(socket: Socket) {
    this.#socket = socket
    this.closing = new Promise((resolve) => {
      this.#close = resolve
    })
  }

  readTarget(): Buffer {
    return this.#target
  }

  received(length: number): void {
    this.arrived.push(Buffer.from(this.#target.subarray(0, length)))
    this.disturbed ||= this.#halted || this.#resuming
    if (this.arrived.length % 3 !== 0) return
    this.#halted = true
    this.#socket.pause()
    setImmediate(() => {
      this.#halted = false
      this.#resuming = true
      this.#socket.resume()
      this.#resuming = false
    })
  }

  drained(): void {}

  closed(error: Error | undefined): void {
    this.#close(error)
  }
}

test.each(['user buffer', 'data'] as const)(
  'reading by %s: a receiver that pauses within decrypted bytes gets all of them before the end',
  async (reading) => {
    const bytes = randomBytes(300_000)
    const receiver = await new Promise<Halting>((resolve, reject) => {
      const accept = (socket: Socket) => {
        const halting = new Halting(socket)
        cleanUp.push(() => socket.destroy())
        socket.start(halting)
        resolve(halting)
      }
      const listening = new NodeNetwork({ logger: quietLogger, reading }).listen(
        ...(['127.0.0.1', 0, accept, settings] as const),
      )
      listening.then((listener) => {
        cleanUp.push(() => listener.close())
        const socket = client(listener.port)
        // Each read of the socket returns many TLS records.
        socket.setMaxSendFragment(512)
        socket.end(bytes)
      }, reject)
    })
    expect(await receiver.closing).toBeUndefined()
    expect(Buffer.concat(receiver.arrived).equals(bytes)).toBe(true)
    expect(receiver.disturbed).toBe(false)
  },
)

describe('outgoing TLS connections', () => {
  const trust = { trusted: server.certificate, protocols: settings.protocols, cipherSuites: [] }

  test('are made to the host that the certificate names', async () => {
    const { listener } = await echoServer()
    const socket = await network.connect('127.0.0.1', listener.port, {
      ...trust,
      serverName: 'localhost',
    })
    const echo = new Echo(socket)
    cleanUp.push(() => socket.destroy())
    const answered = new Promise<string>((resolve) => {
      echo.received = (length) => resolve(echo.readTarget().toString('utf8', 0, length))
    })
    socket.start(echo)
    socket.write([Buffer.from('hel'), Buffer.from('lo')])
    expect(await answered).toBe('hello')
  })

  test('do not parse the same certificates again', async () => {
    const { listener } = await echoServer()
    const connect = async () =>
      (await network.connect('127.0.0.1', listener.port, { ...trust })).destroy()
    await connect()
    const parse = vi.spyOn(tls, 'createSecureContext')
    cleanUp.push(() => parse.mockRestore())
    await connect()
    expect(parse).not.toHaveBeenCalled()
  })

  test('are refused for other hosts and untrusted certificates', async () => {
    const { listener } = await echoServer()
    const wrongName = { ...trust, serverName: 'elsewhere' }
    await expect(network.connect('127.0.0.1', listener.port, wrongName)).rejects.toThrow(TlsError)
    const untrusted = { ...trust, trusted: stranger.certificate }
    await expect(network.connect('127.0.0.1', listener.port, untrusted)).rejects.toThrow(TlsError)
  })
})

test.each([
  ['TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384', 'ECDHE-RSA-AES256-GCM-SHA384'],
  ['TLS_RSA_WITH_AES_128_CBC_SHA', 'AES128-SHA'],
  ['TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256', 'ECDHE-ECDSA-CHACHA20-POLY1305'],
  ['TLS_AES_256_GCM_SHA384', 'TLS_AES_256_GCM_SHA384'],
])('%s is %s to OpenSSL', (suite, name) => {
  expect(openSslName(suite)).toBe(name)
  expect(tls.getCiphers()).toContain(name.toLowerCase())
})
