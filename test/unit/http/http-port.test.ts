import { once } from 'node:events'
import http2 from 'node:http2'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { Http } from '../../../src/env/env.ts'
import { nodeHttp } from '../../../src/env/node/http/http.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { type HttpApi, openHttpPort } from '../../../src/http/http-port.ts'
import type { Allowed } from '../../../src/http/origin-guard.ts'
import { readText } from '../../../src/http/request-body.ts'
import { jsonResponse, textResponse } from '../../../src/http/responses.ts'
import { TooManyLogins } from '../../../src/security/sasl/exchange.ts'
import { httpRequest } from '../../raw-http.ts'

/** Listens on loopback in any case, and reports the address that was asked for. */
const http: Http = {
  get: (url, limits) => nodeHttp.get(url, limits),
  listen: async (options) => {
    const listener = await nodeHttp.listen({ ...options, host: '127.0.0.1' })
    return { ...listener, address: options.host || '::' }
  },
}

async function open(allowed: Partial<Allowed> = {}, host = '127.0.0.1') {
  const stored: string[] = []
  const logged: string[] = []
  const api: HttpApi = {
    name: 'the notes',
    routes: [
      ['GET', '/', () => textResponse(200, 'home')],
      ['GET', '/notes/:name/lines/:line', (_request, path) => jsonResponse(200, path)],
      [
        'POST',
        '/notes',
        async (request) => jsonResponse(201, stored.push(await readText(request, 100))),
      ],
      ['GET', '/crowd', () => Promise.reject(new TooManyLogins())],
      ['GET', '/bug', () => Promise.reject(new Error('a secret'))],
    ],
    errorResponse: ({ status, message }) => textResponse(status, message),
  }
  const logger = { ...quietLogger, error: (_: object, message: string) => logged.push(message) }
  const options = { host, port: 0, allowed: { origins: [], hosts: [], ...allowed } }
  const { port, close } = await openHttpPort({ http, logger }, api, options)
  onTestFinished(close)
  const url = `http://127.0.0.1:${port}`
  const post = (headers: Record<string, string>, body: string | Buffer = 'note') =>
    httpRequest(`${url}/notes`, { method: 'POST', headers }, body)
  return { url, port, stored, logged, post }
}

describe('routes', () => {
  it('get their parameters decoded, also with a slash at the end', async () => {
    const { url } = await open()
    const { text } = await httpRequest(`${url}/notes/a%2Fb%20%C3%A4/lines/7/`)
    expect(JSON.parse(text)).toEqual({ name: 'a/b ä', line: '7' })
  })

  it.each([
    ['HEAD', '/', 200],
    ['GET', '/notes//lines/7', 404],
    ['GET', '/notes/a', 404],
    ['GET', '/notes/%E0/lines/7', 400],
    ['DELETE', '/notes', 405],
  ])('%s %s gives %i', async (method, path, status) => {
    expect((await httpRequest((await open()).url + path, { method })).status).toBe(status)
  })

  it('name the methods that a path has', async () => {
    expect((await httpRequest(`${(await open()).url}/notes`)).headers['allow']).toBe('POST')
  })

  it('ask a client to try again whose password could not be checked', async () => {
    const { url, logged } = await open()
    const { status, headers } = await httpRequest(`${url}/crowd`)
    expect([status, headers['retry-after'], logged]).toEqual([503, '1', []])
  })

  it('log a bug, and do not show it', async () => {
    const { url, logged } = await open()
    const { status, text } = await httpRequest(`${url}/bug`)
    expect([status, text]).toEqual([500, 'the notes failed; its log says why'])
    expect(logged).toEqual(['the notes failed'])
  })
})

describe('bodies', () => {
  it.each([{}, { 'transfer-encoding': 'chunked' }])('have a limit, with %o', async (headers) => {
    const { post, stored } = await open()
    expect((await post(headers, 'a'.repeat(100))).status).toBe(201)
    const { status, text } = await post(headers, 'a'.repeat(101))
    expect([status, text]).toEqual([413, 'a body has at most 100 bytes'])
    expect(stored).toHaveLength(1)
  })

  it('far beyond the limit are refused with a response, not with a reset', async () => {
    const { url } = await open()
    const body = Buffer.alloc(20_000_000)
    expect((await fetch(`${url}/notes`, { method: 'POST', body })).status).toBe(413)
  })

  it('are the same text however Windows has saved them', async () => {
    const { post, stored } = await open()
    const utf16 = () => Buffer.from('\ufeffnä', 'utf16le')
    const bodies = ['nä', '\ufeffnä', utf16(), utf16().swap16()]
    for (const body of bodies) await post({}, body)
    expect(stored).toEqual(bodies.map(() => 'nä'))
  })

  it('are refused in another encoding, unless they name it', async () => {
    const { post, stored } = await open()
    const body = Buffer.from('5 \x80', 'latin1')
    const statusAs = async (type: string) => (await post({ 'content-type': type }, body)).status
    expect(await statusAs('text/plain')).toBe(400)
    expect(await statusAs('text/plain; charset=nothing')).toBe(415)
    expect(await statusAs('text/plain; charset=windows-1252')).toBe(201)
    expect(stored).toEqual(['5 €'])
  })
})

describe('origins', () => {
  it('do not matter to programs, whatever their content type', async () => {
    const { post } = await open()
    for (const type of ['text/plain', 'application/x-www-form-urlencoded', 'application/json']) {
      expect((await post({ 'content-type': type })).status).toBe(201)
    }
  })

  it.each(['127.0.0.1', ''])(
    'of others are refused on "%s" before a handler runs',
    async (host) => {
      const { post, port, stored } = await open({}, host)
      const others = [
        'http://other.test',
        'null',
        '',
        'http://127.0.0.1',
        `http://localhost:${port}`,
      ]
      for (const origin of [...others, `http://127.0.0.1:${port}.other.test`]) {
        const { status, text, headers } = await post({ origin })
        expect([origin, status]).toEqual([origin, 403])
        expect(text).toContain('ottla.http.allowed.origins')
        expect(headers).not.toHaveProperty('access-control-allow-origin')
      }
      expect(stored).toEqual([])
    },
  )

  it('of the port itself are accepted, also behind a proxy that ends TLS', async () => {
    const { post, url } = await open({ hosts: ['notes.test'] })
    expect((await post({ origin: url })).status).toBe(201)
    expect((await post({ origin: 'https://notes.test', host: 'notes.test' })).status).toBe(201)
    expect((await post({ origin: 'https://notes.test', host: 'notes.test:443' })).status).toBe(201)
  })

  it('that are allowed get a preflight, and may read responses and errors', async () => {
    const { post, url } = await open({ origins: ['HTTP://App.test:80/', 'moz-extension://abc'] })
    const origin = 'http://app.test'
    const cors = { 'access-control-allow-origin': origin, vary: 'origin' }
    const headers = {
      origin,
      'access-control-request-method': 'POST',
      'access-control-request-headers': 'content-type',
    }
    expect(await httpRequest(`${url}/notes`, { method: 'OPTIONS', headers })).toMatchObject({
      status: 204,
      headers: { ...cors, 'access-control-allow-headers': 'content-type' },
    })
    expect(await post({ origin })).toMatchObject({ status: 201, headers: cors })
    expect(await post({ origin }, 'a'.repeat(101))).toMatchObject({ status: 413, headers: cors })
    expect((await post({ origin: 'moz-extension://abc' })).status).toBe(201)
    for (const other of ['https://app.test', 'http://app.test:81', 'null']) {
      expect((await post({ origin: other })).status).toBe(403)
    }
  })

  it.each([
    ['/notes/a/lines/1', 'cross-site', 'no-cors', 'http://other.test/', 403],
    ['/notes/a/lines/1', 'same-site', 'no-cors', '', 403],
    ['/notes/a/lines/1', 'cross-site', 'navigate', 'http://other.test/', 403],
    ['/', 'cross-site', 'no-cors', 'http://other.test/', 403],
    ['/', 'cross-site', 'navigate', 'http://other.test/', 200],
    ['/notes/a/lines/1', 'cross-site', 'no-cors', 'http://app.test/page', 200],
    ['/notes/a/lines/1', 'same-origin', 'no-cors', '', 200],
    ['/notes/a/lines/1', 'none', 'navigate', '', 200],
  ])('are missing from GET %s, %s, %s, from "%s": %i', async (path, site, mode, referer, code) => {
    const { url } = await open({ origins: ['http://app.test'] })
    const headers = { 'sec-fetch-site': site, 'sec-fetch-mode': mode, referer }
    expect((await httpRequest(url + path, { headers })).status).toBe(code)
  })

  it('are all allowed by *, but not with the login of their visitor', async () => {
    const { status, headers } = await (await open({ origins: ['*'] })).post({ origin: 'null' })
    expect([status, headers['access-control-allow-origin']]).toEqual([201, '*'])
    expect(headers).not.toHaveProperty('access-control-allow-credentials')
  })
})

describe('hosts', () => {
  it.each([
    ['localhost', 201],
    ['LocalHost.:8081', 201],
    ['app.localhost:1', 201],
    ['[::1]:8081', 201],
    ['127.0.0.2', 201],
    ['host.docker.internal:8081', 201],
    ['proxy.test:8443', 201],
    ['other.test', 421],
    ['localhost.other.test', 421],
    ['127.0.0.1.other.test:8081', 421],
    ['notlocalhost', 421],
  ])('on loopback, %s gives %i', async (host, status) => {
    const { post } = await open({ hosts: ['Proxy.test'] })
    expect((await post({ host, origin: `http://${host}` })).status).toBe(status)
  })

  it('are all accepted on other addresses, and with *', async () => {
    for (const { post } of [await open({}, '0.0.0.0'), await open({ hosts: ['*'] })]) {
      expect((await post({ host: 'other.test' })).status).toBe(201)
    }
  })
})

describe('a port with HTTP/2', () => {
  it('refuses large responses while their client leaves too many unread', async () => {
    // Takes no memory, since nothing writes to it.
    const body = Buffer.alloc(200 * 1024 * 1024)
    const api: HttpApi = {
      name: 'the pages',
      routes: [
        ['GET', '/large', () => ({ status: 200, headers: {}, body })],
        ['GET', '/small', () => textResponse(200, 'small')],
      ],
      errorResponse: ({ status, message }) => textResponse(status, message),
    }
    const options = { host: '127.0.0.1', port: 0, allowed: { origins: [], hosts: [] }, http2: true }
    const { url, close } = await openHttpPort({ http, logger: quietLogger }, api, options)
    onTestFinished(close)
    const session = http2.connect(url).on('error', () => undefined)
    onTestFinished(() => session.destroy())
    const get = async (path: string) => {
      const stream = session.request({ ':path': path }).on('error', () => undefined)
      const [headers] = await once(stream, 'response')
      return { stream, status: headers[':status'] }
    }
    const first = await get('/large')
    const others = [await get('/large'), await get('/large'), await get('/small')]
    expect([first, ...others].map(({ status }) => status)).toEqual([200, 200, 503, 200])
    first.stream.close(http2.constants.NGHTTP2_CANCEL)
    await expect.poll(async () => (await get('/large')).status).toBe(200)
  })
})
