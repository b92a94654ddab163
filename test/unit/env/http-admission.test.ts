import { once } from 'node:events'
import http2 from 'node:http2'
import { text } from 'node:stream/consumers'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { HttpListenOptions } from '../../../src/env/env.ts'
import { httpRequest } from '../../raw-http.ts'
import { AS_ANN, closing, openPort, TLS } from './http-ports.ts'

/** The response to `/busy` never ends. */
const respond: HttpListenOptions['respond'] = async ({ path }) => ({
  status: 200,
  headers: {},
  body: 'served',
  stream: path === '/busy' ? () => ({ drained() {} }) : undefined,
})
const get = (path: string) => `GET ${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`

describe('the connections of a port', () => {
  it('stay open for five minutes without a request', async () => {
    const socket = await (await openPort({})).connect()
    socket.write(get('/'))
    expect(String(await once(socket, 'data'))).toContain('Keep-Alive: timeout=300\r\n')
  })

  it('give way to a new one only while they are idle, and else it gets a 503', async () => {
    const { port, connect } = await openPort({ respond, limits: { maxConnections: 2 } })
    const [busy, idle] = [await connect(), await connect()]
    const another = () => httpRequest(`http://127.0.0.1:${port}`)
    expect(await another()).toMatchObject({ status: 503, text: expect.stringMatching(/takes 2,/) })
    busy.write(get('/') + get('/busy'))
    await once(busy, 'data')
    const closed = closing(idle)
    idle.resume().write(get('/'))
    await expect.poll(another).toMatchObject({ status: 200 })
    await closed
    expect(busy.destroyed).toBe(false)
  })

  it('do the same with HTTP/2 and TLS, at the limit of an address', async () => {
    const limits = { maxConnectionsPerAddress: 2 }
    const { port } = await openPort({ respond, limits, http2: true, tls: TLS })
    const ask = async (path: string) => {
      const session = http2.connect(`https://127.0.0.1:${port}`, AS_ANN).on('error', () => {})
      onTestFinished(() => session.destroy())
      const sentAway = new Promise((resolve) => session.once('goaway', resolve))
      const stream = session.request({ ':path': path }).on('error', () => {})
      await once(stream, 'response')
      return { stream, sentAway }
    }
    const [busy, idle, refused] = [await ask('/busy'), await ask('/busy'), await ask('/')]
    expect(await text(refused.stream)).toContain('2 from one address')
    await refused.sentAway
    idle.stream.close(http2.constants.NGHTTP2_CANCEL)
    await expect.poll(async () => text((await ask('/')).stream)).toBe('served')
    await idle.sentAway
    expect(busy.stream.closed).toBe(false)
  })

  it('are closed if too many wait for their refusal', async () => {
    const { connect } = await openPort({ limits: { maxConnections: 0 } })
    const first = (await connect()).resume()
    for (let count = 0; count < 256; count++) await connect()
    await expect.poll(() => first.destroyed).toBe(true)
  })
})
