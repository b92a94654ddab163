// The parts of Node that we use, although it does not document them. Where one is missing, the
// product goes on more slowly or with less, as it must in Bun and Deno. So only these tests tell.
import { once } from 'node:events'
import net from 'node:net'
import tls from 'node:tls'
import { describe, expect, it, onTestFinished } from 'vitest'
import { cFunctions } from '../../../src/env/node/libc.ts'
import { ADD_CALLBACK, GET_ISOLATE } from '../../../src/env/node/memory/heap-use.ts'
import { detachHandle, NodeSocket } from '../../../src/env/node/net/network-socket.ts'
import { systemCalls } from '../../../src/env/node/system-calls.ts'

async function accepted(): Promise<net.Socket> {
  const server = net.createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const client = net.connect((server.address() as net.AddressInfo).port, '127.0.0.1')
  client.on('error', () => {})
  const [socket] = await once(server, 'connection')
  onTestFinished(() => {
    for (const each of [client, socket]) each.destroy()
    server.close()
  })
  return socket
}

describe('Node has', () => {
  it('a TCP handle that reads into our buffers, and tells its descriptor and queue', async () => {
    const handle = detachHandle(await accepted())
    onTestFinished(() => handle?.close())
    expect([handle?.fd, handle?.writeQueueSize]).toEqual([expect.any(Number), 0])
  })

  it('the fields with which a TLS socket reads into our buffers', async () => {
    const socket = new tls.TLSSocket(await accepted(), { isServer: true })
    const addresses = { localAddress: '', localPort: 0, remoteAddress: '', remotePort: 0 }
    const ours = new NodeSocket({ addresses, socket, reading: 'user buffer' })
    ours.start({ readTarget: () => Buffer.alloc(1), received() {}, drained() {}, closed() {} })
    expect(socket.listenerCount('data')).toBe(0)
  })

  it('a way from a TLS socket to the one that it wraps', async () => {
    const plain = await accepted()
    expect(Reflect.get(new tls.TLSSocket(plain, { isServer: true }), '_parent')).toBe(plain)
  })

  it('a context of a TLS server that can trust a partial chain', () => {
    const { context } = Reflect.get(tls.createServer(), '_sharedCreds')
    expect(context.setAllowPartialTrustChain).toBeTypeOf('function')
  })

  it.runIf(process.platform === 'linux')("system calls, and V8's functions for the heap", () => {
    expect(systemCalls()).toBeDefined()
    expect(cFunctions({ [GET_ISOLATE]: {}, [ADD_CALLBACK]: {} })).toBeDefined()
  })
})
