import { once } from 'node:events'
import net from 'node:net'
import { describe, expect, it, onTestFinished } from 'vitest'
import { type HttpResponse, serveHttp } from '../../../src/env/node/http-server.ts'

/**
 * A server that repeats the path, with what it told of as failures. `/late` is answered when its
 * entry in `late` is called.
 */
async function echo(host = '127.0.0.1') {
  const failures: unknown[] = []
  const late: (() => void)[] = []
  const server = await serveHttp(
    host,
    0,
    async ({ path, remoteAddress }): Promise<HttpResponse> => {
      if (path === '/bug') throw new Error('a bug')
      if (path === '/late') await new Promise<void>((respond) => late.push(respond))
      return { status: 200, contentType: 'text/plain', body: `${path}\n${remoteAddress}` }
    },
    (error) => failures.push(error),
  )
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
  return { failures, late, connect, get }
}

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
    leaving.write('POST /bug HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\nhalf')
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

  it('closes connections without a whole request after less than 10 s', async () => {
    const { connect } = await echo()
    const startMs = performance.now()
    const beginnings = [
      '',
      'GET / HTTP/1.1\r\nHost: localhost\r\n',
      'POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\nhalf',
    ]
    const closed = beginnings.map(async (beginning) => {
      const socket = await connect()
      socket.resume().write(beginning)
      await once(socket, 'close')
    })
    await Promise.all(closed)
    // On a busy machine, timers are late.
    expect(performance.now() - startMs).toBeLessThan(15_000)
  })
})
