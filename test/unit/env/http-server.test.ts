import { once } from 'node:events'
import net from 'node:net'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { HttpLimits, HttpRequest, HttpResponse } from '../../../src/env/env.ts'
import { nodeHttp } from '../../../src/env/node/http/http.ts'
import { readBody } from '../../../src/http/request-body.ts'
import { httpRequest } from '../../raw-http.ts'

const LIMITS: HttpLimits = {
  maxConnections: 256,
  maxConnectionsPerAddress: 192,
  maxHeaderBytes: 1024,
  receiveTimeoutMs: 60_000,
  receiveIdleMs: 60_000,
  sendTimeoutMs: 60_000,
}

/**
 * A server that repeats the path, with what it told of as failures. `/late` is answered when its
 * entry in `late` is called.
 */
async function echo(
  host = '127.0.0.1',
  limits: Partial<HttpLimits> = {},
  bodyOf = ({ path, remoteAddress }: HttpRequest): HttpResponse['body'] =>
    `${path}\n${remoteAddress}`,
) {
  const failures: unknown[] = []
  const late: (() => void)[] = []
  const server = await nodeHttp.listen({
    host,
    port: 0,
    limits: { ...LIMITS, ...limits },
    respond: async (request) => {
      if (request.path === '/bug') throw new Error('a bug')
      if (request.path === '/late') await new Promise<void>((respond) => late.push(respond))
      const receivesStream = request.path === '/stream'
      return { status: 200, headers: {}, body: bodyOf(request), receivesStream }
    },
    failed: (error) => failures.push(error),
  })
  onTestFinished(() => server.close())
  const connect = async () => {
    const socket = net.connect(server.port, '127.0.0.1')
    // A refused connection may end with a reset.
    socket.on('error', () => undefined)
    onTestFinished(() => {
      socket.destroy()
    })
    await once(socket, 'connect')
    return socket
  }
  /** As written: other clients tidy the path up. */
  const get = async (path: string) => {
    const socket = await connect()
    socket.write(`GET ${path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`)
    const chunks: Buffer[] = []
    for await (const chunk of socket) chunks.push(chunk)
    return Buffer.concat(chunks).toString('latin1')
  }
  return { url: `http://127.0.0.1:${server.port}`, failures, late, connect, get }
}

const chunkedPost = (path: string) =>
  `POST ${path} HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n`

describe('the HTTP server', () => {
  it('accepts any path', async () => {
    const { get, failures } = await echo()
    for (const path of ['/', '//', '//other.host/', '/a//b']) {
      expect(await get(path)).toMatch(/^HTTP\/1\.1 200 /)
    }
    expect(await get('http://other.host/metrics')).toMatch(/^\/metrics$/m)
    expect(failures).toEqual([])
  })

  it('reports a failed response, but not a client that disconnects during its request', async () => {
    const { connect, get, failures } = await echo()
    const leaving = await connect()
    leaving.write('POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\nhalf')
    leaving.destroy()
    await once(leaving, 'close')
    expect(await get('/bug')).toMatch(/^HTTP\/1\.1 500 /)
    expect(failures).toEqual([new Error('a bug')])
  })

  it('leaves connections for others, however many one address opens', async () => {
    const { connect, get, late } = await echo()
    let closed = 0
    for (let i = 0; i < 300; i++) {
      const socket = await connect()
      socket.once('close', () => closed++)
      socket.resume().write('GET /late HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n')
    }
    await expect.poll(() => [late.length, closed]).toEqual([192, 108])
    for (const respond of late) respond()
    await expect.poll(() => closed).toBe(300)
    expect(await get('/')).toMatch(/^HTTP\/1\.1 200 /)
  })

  it('reports an IPv4 client of a dual-stack port as IPv4', async () => {
    const { get } = await echo('')
    expect(await get('/')).toMatch(/^127\.0\.0\.1$/m)
  })

  it('closes connections without a whole request', async () => {
    const { connect } = await echo('127.0.0.1', { receiveTimeoutMs: 200 })
    const beginnings = [
      '',
      'GET / HTTP/1.1\r\nHost: localhost\r\n',
      'POST /late HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\nhalf',
    ]
    const responses = beginnings.map(async (beginning) => {
      const socket = await connect()
      socket.write(beginning)
      return Buffer.concat(await socket.toArray()).toString()
    })
    for (const text of await Promise.all(responses)) expect(text).toMatch(/^HTTP\/1\.1 408 /)
  })

  it('may have a shorter time for headers', async () => {
    const { connect } = await echo('127.0.0.1', { receiveTimeoutMs: 600_000, headersTimeoutMs: 50 })
    const socket = await connect()
    socket.write('GET / HTTP/1.1\r\n')
    expect(Buffer.concat(await socket.toArray()).toString()).toMatch(/^HTTP\/1\.1 408 /)
  })

  it('does not give the rest of a body to a reader that outlasts the response', async () => {
    let reading: Promise<unknown> | undefined
    const { connect } = await echo('127.0.0.1', {}, (request) => {
      reading = readBody(request).catch(String)
      return 'enough'
    })
    const socket = await connect()
    socket.write(chunkedPost('/'))
    await once(socket, 'data')
    socket.write('1\r\na\r\n0\r\n\r\n')
    expect(await reading).toContain('the response is sent')
  })

  it('refuses headers beyond their limit, and a target that is no URL', async () => {
    const { get, failures } = await echo()
    expect(await get(`/${'a'.repeat(2_000)}`)).toMatch(/^HTTP\/1\.1 431 /)
    expect(await get('http://[/')).toMatch(/^HTTP\/1\.1 400 /)
    expect(failures).toEqual([])
  })

  it('streams binary bodies in both directions', async () => {
    const { url } = await echo('127.0.0.1', {}, ({ body }) => body)
    const bytes = Buffer.from(Array.from({ length: 300_000 }, (_, index) => index % 251))
    const response = await fetch(url, { method: 'POST', body: bytes })
    expect(Buffer.from(await response.arrayBuffer()).equals(bytes)).toBe(true)
  })

  it('lets a streamed request take any time, but not the next one on its connection', async () => {
    const { connect } = await echo('127.0.0.1', { receiveTimeoutMs: 100 }, ({ body }) => body)
    const streaming = await connect()
    let received = ''
    streaming.on('data', (chunk) => {
      received += chunk
    })
    streaming.write(`${chunkedPost('/stream')}3\r\none\r\n`)
    await expect.poll(() => received).toContain('one')
    // This request began later, so the limit has passed for both when it is closed.
    const later = await connect()
    later.resume().write(chunkedPost('/'))
    await once(later, 'close')
    streaming.write('3\r\ntwo\r\n0\r\n\r\n')
    await expect.poll(() => received).toMatch(/two\r\n0\r\n\r\n$/)
    streaming.write(chunkedPost('/late'))
    await once(streaming, 'close')
    expect(received).toMatch(/HTTP\/1\.1 408 /)
  })

  it.each([
    ['is silent', { receiveIdleMs: 100 }, ({ body }: HttpRequest) => body],
    ['outlasts its response', { receiveTimeoutMs: 100 }, () => 'enough'],
  ])('closes a streamed request that %s', async (_, limits, bodyOf) => {
    const socket = await (await echo('127.0.0.1', limits, bodyOf)).connect()
    socket.write(chunkedPost('/stream'))
    expect(Buffer.concat(await socket.toArray()).toString()).toMatch(/^HTTP\/1\.1 200 /)
  })

  it('ends a stream when its client leaves, and does not begin one for HEAD', async () => {
    const events: string[] = []
    const { url } = await echo('127.0.0.1', {}, async function* (request) {
      try {
        yield 'first'
        await new Promise<void>((resolve) => request.onClose(resolve))
        yield 'too late'
        events.push('went on')
      } finally {
        events.push(`ended ${request.method}`)
      }
    })
    expect((await httpRequest(url, { method: 'HEAD' })).status).toBe(200)
    const reader = (await fetch(url)).body!.getReader()
    expect(Buffer.from((await reader.read()).value!).toString()).toBe('first')
    await reader.cancel()
    await expect.poll(() => events).toEqual(['ended GET'])
  })

  it('reads a stream no faster than its client, and closes one that reads nothing', async () => {
    const stream = { chunks: 0, isEnded: false }
    const { connect } = await echo('127.0.0.1', { sendTimeoutMs: 200 }, async function* () {
      try {
        for (; stream.chunks < 1_000; stream.chunks++) yield Buffer.alloc(1024 * 1024)
      } finally {
        stream.isEnded = true
      }
    })
    ;(await connect()).write('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n')
    await expect.poll(() => stream.isEnded).toBe(true)
    // What the buffers of the kernel take.
    expect(stream.chunks).toBeLessThan(100)
  })

  it('closes a client that leaves a whole body unread', async () => {
    let isClosed = false
    const { connect } = await echo('127.0.0.1', { sendTimeoutMs: 200 }, (request) => {
      request.onClose(() => {
        isClosed = true
      })
      return Buffer.alloc(64 * 1024 * 1024)
    })
    ;(await connect()).write('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n')
    await expect.poll(() => isClosed).toBe(true)
  })

  it('leaves a stream that fails incomplete, so that its client can tell', async () => {
    const { url, failures } = await echo('127.0.0.1', {}, async function* () {
      yield 'first'
      throw new Error('a bug')
    })
    await expect(fetch(url).then((response) => response.text())).rejects.toThrow()
    expect(failures).toEqual([new Error('a bug')])
  })
})
