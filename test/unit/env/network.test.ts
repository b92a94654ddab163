import { fstatSync } from 'node:fs'
import net from 'node:net'
import { afterEach, describe, expect, test, vi } from 'vitest'
import type { Listener, Socket, SocketReceiver } from '../../../src/env/env.ts'
import { NetworkError } from '../../../src/env/env.ts'
import { EarlyPorts } from '../../../src/env/node/net/early-ports.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { openFileLimitOf, peerLocationIn } from '../../../src/env/node/net/network-host.ts'
import { detachHandle } from '../../../src/env/node/net/network-socket.ts'
import { systemCalls } from '../../../src/env/node/system-calls.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { HOST } from '../../host.ts'

/** Collects received bytes; `until` resolves when its condition is true. */
class Recorder implements SocketReceiver {
  received_: Buffer[] = []
  targets: Buffer[] = []
  target: () => Buffer = () => Buffer.alloc(64 * 1024)
  onReceived: () => void = () => {}
  drains = 0
  closes: (Error | undefined)[] = []
  #waiting: { condition: () => boolean; resolve: () => void }[] = []

  readTarget(): Buffer {
    const target = this.target()
    this.targets.push(target)
    return target
  }

  received(length: number): void {
    this.received_.push(Buffer.from(this.targets.at(-1)!.subarray(0, length)))
    this.onReceived()
    this.#check()
  }

  drained(): void {
    this.drains++
    this.#check()
  }

  closed(error: Error | undefined): void {
    this.closes.push(error)
    this.#check()
  }

  get bytes(): Buffer {
    return Buffer.concat(this.received_)
  }

  until(condition: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push({ condition, resolve })
      this.#check()
    })
  }

  #check(): void {
    this.#waiting = this.#waiting.filter(({ condition, resolve }) => {
      if (!condition()) return true
      resolve()
      return false
    })
  }
}

describe.each(['user buffer', 'data'] as const)('NodeNetwork reading by %s', (reading) => {
  const network = new NodeNetwork({ logger: quietLogger, reading })
  const cleanUp: (() => unknown)[] = []

  afterEach(async () => {
    for (const step of cleanUp.splice(0).reverse()) await step()
  })

  async function listen(
    host = '127.0.0.1',
  ): Promise<{ listener: Listener; next: () => Promise<Socket> }> {
    const accepted: Socket[] = []
    const waiting: ((socket: Socket) => void)[] = []
    const listener = await network.listen(host, 0, (socket) => {
      cleanUp.push(() => socket.destroy())
      const resolve = waiting.shift()
      if (resolve) resolve(socket)
      else accepted.push(socket)
    })
    cleanUp.push(() => listener.close())
    return {
      listener,
      next: () => {
        const socket = accepted.shift()
        return socket ? Promise.resolve(socket) : new Promise((resolve) => waiting.push(resolve))
      },
    }
  }

  async function pair(): Promise<{ server: Socket; client: net.Socket }> {
    const { listener, next } = await listen()
    const client = net.connect(listener.port, '127.0.0.1')
    client.on('error', () => {})
    cleanUp.push(() => client.destroy())
    return { server: await next(), client }
  }

  test.runIf(systemCalls() && reading === 'user buffer')(
    'received bytes can be acknowledged at once',
    async () => {
      const { server } = await pair()
      server.start(new Recorder())
      const acknowledge = vi.spyOn(systemCalls()!, 'acknowledge')
      cleanUp.push(() => acknowledge.mockRestore())
      server.acknowledge?.()
      expect(acknowledge.mock.calls.map(([file]) => fstatSync(file).isSocket())).toEqual([true])
    },
  )

  test('bytes arrive in order in the buffers of the receiver', async () => {
    const { server, client } = await pair()
    const recorder = new Recorder()
    recorder.target = () => Buffer.alloc(7)
    server.start(recorder)
    const sent = Buffer.from(Array.from({ length: 1000 }, (_, index) => index & 255))
    client.write(sent)
    await recorder.until(() => recorder.bytes.length === sent.length)
    expect(recorder.bytes).toEqual(sent)
  })

  test('nothing is read before start', async () => {
    const { server, client } = await pair()
    client.write('early')
    await new Promise((resolve) => client.write(' bird', resolve))
    const recorder = new Recorder()
    server.start(recorder)
    await recorder.until(() => recorder.bytes.length === 10)
    expect(recorder.bytes.toString()).toBe('early bird')
  })

  test('a pause inside received stops reading until resume', async () => {
    const { server, client } = await pair()
    const recorder = new Recorder()
    recorder.target = () => Buffer.alloc(4)
    recorder.onReceived = () => server.pause()
    server.start(recorder)
    client.write('abcdefgh')
    await recorder.until(() => recorder.bytes.length === 4)
    // After a round trip on another connection, all remaining bytes would have been read.
    await pair()
    expect(recorder.bytes.toString()).toBe('abcd')
    recorder.onReceived = () => {}
    server.resume()
    await recorder.until(() => recorder.bytes.length === 8)
    expect(recorder.bytes.toString()).toBe('abcdefgh')
  })

  test('a pause outside received stops reading until resume', async () => {
    const { server, client } = await pair()
    const recorder = new Recorder()
    server.start(recorder)
    server.pause()
    client.write('late')
    await pair()
    expect(recorder.bytes.length).toBe(0)
    server.resume()
    await recorder.until(() => recorder.bytes.length === 4)
  })

  test('all chunks of a write arrive, in order', async () => {
    const { server, client } = await pair()
    server.start(new Recorder())
    const arrived: Buffer[] = []
    client.on('data', (chunk: Buffer) => arrived.push(chunk))
    server.write([Buffer.from('one '), Buffer.from('two '), Buffer.from('three')])
    server.write([Buffer.from(' four')])
    server.end()
    await new Promise((resolve) => client.on('close', resolve))
    expect(Buffer.concat(arrived).toString()).toBe('one two three four')
  })

  test('queuedBytes counts the bytes that the kernel has not accepted, and drained reports when it has', async () => {
    const { server, client } = await pair()
    client.pause()
    const recorder = new Recorder()
    server.start(recorder)
    server.write([Buffer.alloc(32 * 1024 * 1024)])
    expect(server.queuedBytes).toBeGreaterThan(0)
    const progress = server.writeProgress
    expect(recorder.drains).toBe(0)
    client.resume()
    await recorder.until(() => recorder.drains > 0)
    expect(server.queuedBytes).toBe(0)
    expect(server.writeProgress).toBeGreaterThan(progress)
  })

  test('closed is called once when the peer closes the connection', async () => {
    const { server, client } = await pair()
    const recorder = new Recorder()
    server.start(recorder)
    client.end()
    await recorder.until(() => recorder.closes.length > 0)
    await pair()
    expect(recorder.closes).toEqual([undefined])
  })

  test('a reset is reported as an error and does not end the process', async () => {
    const { server, client } = await pair()
    const recorder = new Recorder()
    server.start(recorder)
    client.resetAndDestroy()
    await recorder.until(() => recorder.closes.length > 0)
    expect(recorder.closes[0]).toMatchObject({ code: 'ECONNRESET' })
  })

  test('destroy closes the connection at once, also before start', async () => {
    const { server, client } = await pair()
    const closed = new Promise((resolve) => client.on('close', resolve))
    server.destroy()
    await closed
    const second = await pair()
    const recorder = new Recorder()
    second.server.start(recorder)
    second.server.destroy()
    await recorder.until(() => recorder.closes.length > 0)
    second.server.write([Buffer.from('into the void')])
    expect(recorder.closes.length).toBe(1)
  })

  test('closing a listener leaves its sockets open', async () => {
    const { listener, next } = await listen(HOST)
    const client = net.connect(listener.port, HOST)
    cleanUp.push(() => client.destroy())
    const server = await next()
    const recorder = new Recorder()
    server.start(recorder)
    await listener.close()
    await listener.close()
    client.write('still here')
    await recorder.until(() => recorder.bytes.length === 10)
    await expect(network.connect(HOST, listener.port)).rejects.toMatchObject({
      name: 'NetworkError',
      code: 'ECONNREFUSED',
    })
  })

  test('connect returns a socket that sends and receives', async () => {
    const { listener, next } = await listen()
    const client = await network.connect('127.0.0.1', listener.port)
    cleanUp.push(() => client.destroy())
    const server = await next()
    expect(client.addresses.remotePort).toBe(listener.port)
    expect(server.addresses.remotePort).toBe(client.addresses.localPort)
    const [atServer, atClient] = [new Recorder(), new Recorder()]
    server.start(atServer)
    client.start(atClient)
    client.write([Buffer.from('ping')])
    await atServer.until(() => atServer.bytes.length === 4)
    server.write([Buffer.from('pong!')])
    await atClient.until(() => atClient.bytes.length === 5)
  })

  test('an IPv4 peer of a dual-stack listener is reported as IPv4', async () => {
    const { listener, next } = await listen('')
    const client = net.connect(listener.port, '127.0.0.1')
    cleanUp.push(() => client.destroy())
    const server = await next()
    expect(server.addresses.remoteAddress).toBe('127.0.0.1')
    expect(server.addresses.localAddress).toBe('127.0.0.1')
  })

  test('a port in use is refused with an error code and a readable message', async () => {
    const { listener } = await listen()
    const refusal = network.listen('127.0.0.1', listener.port, () => {})
    await expect(refusal).rejects.toBeInstanceOf(NetworkError)
    await expect(refusal).rejects.toMatchObject({
      code: 'EADDRINUSE',
      message: `cannot listen on 127.0.0.1:${listener.port}: the port is in use`,
    })
  })

  test('an address of another machine is refused', async () => {
    await expect(network.listen('192.0.2.1', 0, () => {})).rejects.toMatchObject({
      code: 'EADDRNOTAVAIL',
    })
  })
})

test('this version of Node has the handle that fast reading needs', async () => {
  const server = net.createServer({ pauseOnConnect: true })
  const handle = await new Promise((resolve) => {
    server.on('connection', (socket) => {
      const detached = detachHandle(socket)
      resolve(detached)
      detached?.close()
    })
    server.listen(0, '127.0.0.1', () => {
      const address = server.address()
      if (typeof address === 'object' && address !== null) {
        net.connect(address.port, '127.0.0.1').resume()
      }
    })
  })
  expect(handle).toBeDefined()
  await new Promise((resolve) => server.close(resolve))
})

test('the route table distinguishes the gateway, neighbours and other machines', () => {
  const table = [
    'Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT',
    'eth0\t000012AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0',
    'eth0\t00000000\t010012AC\t0003\t0\t0\t0\t00000000\t0\t0\t0',
  ].join('\n')
  const addresses = ['172.18.0.1', '172.18.255.3', '172.19.0.1', 'fe80::1']
  expect(addresses.map((address) => peerLocationIn(table, address))).toEqual([
    'gateway',
    'neighbour',
    'beyond',
    'beyond',
  ])
  expect(peerLocationIn(table.split('\n').slice(0, 2).join('\n'), '172.18.0.1')).toBe('neighbour')
})

test('the open file limit is the soft limit', () => {
  const limits =
    'Limit  Soft Limit  Hard Limit  Units\nMax open files            1024       4096      files\n'
  expect(openFileLimitOf(limits)).toBe(1024)
  expect(openFileLimitOf('Max open files            unlimited  unlimited  files\n')).toBeUndefined()
})

describe('early ports', () => {
  async function freePort(): Promise<number> {
    const listener = await new NodeNetwork({ logger: quietLogger }).listen(HOST, 0, () => undefined)
    await listener.close()
    return listener.port
  }

  function connect(port: number): Promise<net.Socket> {
    const client = net.connect(port, HOST)
    return new Promise((resolve, reject) => {
      client.once('connect', () => resolve(client)).once('error', reject)
    })
  }

  test('connections wait for the listener', async () => {
    const [earlyPorts, port] = [new EarlyPorts(), await freePort()]
    await earlyPorts.open(HOST, port)
    const client = await connect(port)
    const network = new NodeNetwork({ logger: quietLogger, earlyPorts })
    const accepted: Socket[] = []
    const listener = await new Promise<Listener>((resolve) => {
      const listening = network.listen(HOST, port, (socket) => {
        accepted.push(socket)
        if (accepted.length === 2) resolve(listening)
      })
      listening.then(() => connect(port))
    })
    expect(accepted[0]?.addresses.remotePort).toBe(client.localPort)
    for (const socket of accepted) socket.destroy()
    await listener.close()
    await expect(connect(port)).rejects.toMatchObject({ code: 'ECONNREFUSED' })
  })

  test('a port whose listener takes long refuses connections, but keeps those that wait', async () => {
    const [earlyPorts, port] = [new EarlyPorts(), await freePort()]
    await earlyPorts.open(HOST, port)
    const client = await connect(port)
    await expect.poll(() => earlyPorts.has(HOST, port)).toBe(false)
    await expect(connect(port)).rejects.toMatchObject({ code: 'ECONNREFUSED' })
    const network = new NodeNetwork({ logger: quietLogger, earlyPorts })
    const accepted: Socket[] = []
    const listener = await network.listen(HOST, port, (socket) => accepted.push(socket))
    const late = await connect(port)
    await expect.poll(() => accepted.length).toBe(2)
    expect(accepted.map(({ addresses }) => addresses.remotePort)).toEqual([
      client.localPort,
      late.localPort,
    ])
    for (const socket of accepted) socket.destroy()
    await listener.close()
  })

  test('clients that connect while the event loop is blocked wait for the listener', async () => {
    const [earlyPorts, port] = [new EarlyPorts(), await freePort()]
    await earlyPorts.open(HOST, port)
    const client = net.connect(port, HOST).on('error', () => undefined)
    await new Promise((resolve) => process.nextTick(resolve))
    const end = performance.now() + 1_100
    while (performance.now() < end);
    await expect.poll(() => earlyPorts.has(HOST, port)).toBe(false)
    const network = new NodeNetwork({ logger: quietLogger, earlyPorts })
    const accepted: Socket[] = []
    const listener = await network.listen(HOST, port, (socket) => accepted.push(socket))
    await expect
      .poll(() => accepted.map(({ addresses }) => addresses.remotePort))
      .toEqual([client.localPort])
    for (const socket of accepted) socket.destroy()
    await listener.close()
  })

  test('a port that is opened again stays open for longer', async () => {
    const earlyPorts = new EarlyPorts()
    const [kept, forgotten] = [await freePort(), await freePort()]
    await earlyPorts.open(HOST, kept)
    await earlyPorts.open(HOST, forgotten)
    const open: boolean[] = []
    await expect
      .poll(async () => {
        open.push(earlyPorts.has(HOST, kept))
        await earlyPorts.open(HOST, kept)
        return earlyPorts.has(HOST, forgotten)
      })
      .toBe(false)
    expect(open).not.toContain(false)
    for (const port of [kept, forgotten]) (await earlyPorts.take(HOST, port))?.close()
  })

  test('an address that cannot be opened is left to the listener', async () => {
    const earlyPorts = new EarlyPorts()
    const blocker = await new NodeNetwork({ logger: quietLogger }).listen(HOST, 0, () => undefined)
    await earlyPorts.open(HOST, blocker.port)
    const network = new NodeNetwork({ logger: quietLogger, earlyPorts })
    const listening = network.listen(HOST, blocker.port, () => undefined)
    await expect(listening).rejects.toMatchObject({ code: 'EADDRINUSE' })
    await blocker.close()
  })
})
