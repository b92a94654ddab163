import { randomBytes, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import http2 from 'node:http2'
import { buffer, text } from 'node:stream/consumers'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { HttpRequest, HttpResponse } from '../../../src/env/env.ts'
import { readBody } from '../../../src/http/request-body.ts'
import { AS_ANN, ann, closing, openPort, type PortOptions, TLS } from './http-ports.ts'

const { NGHTTP2_INTERNAL_ERROR } = http2.constants
const ok = (body: HttpResponse['body']): HttpResponse => ({ status: 200, headers: {}, body })
const echo = async (request: HttpRequest) => ok(await readBody(request, 2 ** 25))

async function open(options: PortOptions = {}) {
  const opened = await openPort({ http2: true, ...options })
  const url = `http${options.tls === undefined ? '' : 's'}://127.0.0.1:${opened.port}`
  const session = http2.connect(url, AS_ANN).on('error', () => undefined)
  onTestFinished(() => session.destroy())
  const post = (path = '/') =>
    session.request({ ':method': 'POST', ':path': path }).on('error', () => undefined)
  return { url, session, post, ...opened }
}

describe('a port with HTTP/2', () => {
  it('serves both versions, also a preface that arrives in pieces', async () => {
    const { url, post, connect } = await open()
    expect(await text(post().end())).toBe('two')
    expect(await (await fetch(url, { method: 'PUT' })).text()).toBe('one')
    const socket = (await connect()).setNoDelay(true)
    await new Promise((written) => socket.write('P', written))
    expect(await text(post().end())).toBe('two')
    socket.write('RI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
    const [settings] = await once(socket, 'data')
    expect(settings[3]).toBe(4)
  })

  it('tells a handler all about a request, with TLS too', async () => {
    const seen: HttpRequest[] = []
    const respond = async (request: HttpRequest) => ok(String(seen.push(request)))
    const { post, port } = await open({ tls: TLS, respond })
    await text(post('/a%20b?c=d').end())
    const [request] = seen
    expect(request).toMatchObject({ method: 'POST', path: '/a%20b', remoteAddress: '127.0.0.1' })
    expect(request?.query.get('c')).toBe('d')
    expect(request?.header('host')).toBe(`127.0.0.1:${port}`)
    expect(request?.rawHeaders).toContain(':authority')
    expect(request?.certificate).toEqual(new X509Certificate(ann.certificate).raw)
  })

  it('carries large bodies, many at a time', { tags: 'system' }, async () => {
    const { post } = await open({ respond: echo })
    const body = randomBytes(3_000_000)
    const answers = await Promise.all(Array.from({ length: 6 }, () => buffer(post().end(body))))
    expect(answers.every((answer) => answer.equals(body))).toBe(true)
  })

  it('sends trailers, and ends an empty response with its headers', async () => {
    const { post } = await open({
      respond: async ({ path }) => (path === '/' ? ok('') : { ...ok('x'), trailers: { a: 'b' } }),
    })
    const [, flags] = await once(post().end(), 'response')
    expect(flags & http2.constants.NGHTTP2_FLAG_END_STREAM).toBe(1)
    const [trailers] = await once(post('/more').end().resume(), 'trailers')
    expect(trailers.a).toBe('b')
  })

  it('reads a request while its response streams, beyond the time for a request', async () => {
    const { post } = await open({
      limits: { receiveTimeoutMs: 200 },
      respond: async (request) =>
        request.path === '/'
          ? { ...ok(request.body), receivesStream: true, trailers: { done: 'yes' } }
          : echo(request).catch(() => ok('')),
    })
    const stream = post()
    stream.write('one')
    expect(String(await once(stream, 'data'))).toBe('one')
    const late = post('/late')
    await closing(late)
    expect(late.rstCode).toBe(NGHTTP2_INTERNAL_ERROR)
    const trailers = once(stream, 'trailers')
    expect(String(await once(stream.end('two'), 'data'))).toBe('two')
    expect((await trailers)[0].done).toBe('yes')
  })

  it('resets a streamed request that falls silent', async () => {
    const { post } = await open({
      limits: { receiveIdleMs: 30 },
      respond: async () => ({ ...ok(''), receivesStream: true, stream: () => ({ drained() {} }) }),
    })
    const stream = post().resume()
    await closing(stream)
    expect(stream.rstCode).toBe(NGHTTP2_INTERNAL_ERROR)
  })

  it('does not take a request that was reset for a complete one', async () => {
    const results: unknown[] = []
    const begun = vi.fn()
    const { session } = await open({
      respond: async (request) => {
        begun()
        request.onClose(() => results.push('closed'))
        results.push(await readBody(request).catch((error: Error) => error.message))
        return ok('')
      },
    })
    const stream = session.request({ ':method': 'POST' }).on('error', () => undefined)
    stream.write('half')
    await expect.poll(() => begun).toHaveBeenCalled()
    stream.destroy(new Error('given up'))
    await expect.poll(() => results).toEqual(['closed', 'the request is incomplete'])
  })

  it('reads a streamed body no faster than the client, and gives up on it', async () => {
    let chunks = 0
    const ended = vi.fn()
    async function* endless() {
      try {
        for (; ; chunks++) yield Buffer.alloc(65_536)
      } finally {
        ended()
      }
    }
    const { post } = await open({
      limits: { sendTimeoutMs: 50 },
      respond: async ({ path }) => ok(path === '/' ? endless() : 'still here'),
    })
    post().end()
    await expect.poll(() => ended).toHaveBeenCalled()
    expect(chunks).toBeLessThan(10)
    expect(await text(post('/other').end())).toBe('still here')
  })

  it('lets a client tell a failed stream from a complete one', async () => {
    async function* failing() {
      yield 'some'
      throw new Error('a bug')
    }
    const { post, failures } = await open({ respond: async () => ok(failing()) })
    await expect(text(post().end())).rejects.toThrow('NGHTTP2_INTERNAL_ERROR')
    expect(failures).toEqual([new Error('a bug')])
  })

  it('announces its limit on streams, answers pings, and sends an idle client away', async () => {
    const { session } = await open({ limits: { maxStreams: 7, idleMs: 200 } })
    const goAway = once(session, 'goaway')
    const [settings] = await once(session, 'remoteSettings')
    expect(settings.maxConcurrentStreams).toBe(7)
    await new Promise((answered) => session.ping(answered))
    expect((await goAway)[0]).toBe(0)
  })

  it('adds places for streamed responses', async () => {
    const { session, post } = await open({
      limits: { maxStreams: 1_100 },
      respond: async () => ({ ...ok(''), stream: () => ({ drained() {} }) }),
    })
    for (let count = 0; count < 100; count++) post()
    await expect.poll(() => session.remoteSettings.maxConcurrentStreams).toBe(1_100)
  })

  it('adds places for long polls, and takes them back', async () => {
    const polls: ((response: HttpResponse) => void)[] = []
    const { session, post } = await open({
      limits: { maxStreams: 1_100, receiveIdleMs: 100 },
      respond: () => new Promise((answer) => polls.push(answer)),
    })
    for (let count = 0; count < 150; count++) post().end().resume()
    const places = () => session.remoteSettings.maxConcurrentStreams
    await expect.poll(() => [polls.length, places()]).toEqual([150, 1_100])
    for (const answer of polls) answer(ok(''))
    await expect.poll(places).toBe(1_000)
  })

  it.each([
    ['nothing', ''],
    ['only the preface', 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'],
    ['half a request of HTTP/1.1', 'GET / HT'],
  ])('drops a client that sends %s', async (_, bytes) => {
    const { connect } = await openPort({ http2: true, limits: { receiveTimeoutMs: 40 } })
    const socket = (await connect()).resume()
    socket.write(bytes)
    await closing(socket)
    expect(socket.destroyed).toBe(true)
  })

  it('ends the requests in progress when it closes', async () => {
    const closed = vi.fn()
    const { post, listener } = await open({
      respond: async (request) => {
        request.onClose(closed)
        return { ...ok(''), stream: () => ({ drained() {} }) }
      },
    })
    await once(post().end(), 'response')
    await listener.close()
    await expect.poll(() => closed).toHaveBeenCalledOnce()
  })
})
