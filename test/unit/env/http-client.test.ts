import tls from 'node:tls'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import type { OutgoingHttp, OutgoingHttpOptions } from '../../../src/env/env.ts'
import { NodeHttpClient } from '../../../src/env/node/http/http-client.ts'
import { HostNames } from '../../../src/env/node/net/host-names.ts'
import { selfSigned } from '../../../src/security/self-signed.ts'
import { type Receiver, startReceiver } from '../../receiver.ts'

let receiver: Receiver
const clients: OutgoingHttp[] = []

beforeAll(async () => {
  receiver = await startReceiver()
})
afterEach(() => {
  for (const client of clients.splice(0)) client.close()
})
afterAll(() => receiver.close())

/** All names have these addresses, which must be on loopback. */
function clientWith(options: OutgoingHttpOptions = {}, addresses = ['127.0.0.1']) {
  const names = new HostNames(async () => addresses.map((address) => ({ address, family: 4 })))
  const client = new NodeHttpClient(options, names)
  clients.push(client)
  const post = (url: string, timeoutMs = 30_000) => {
    const body = Buffer.from('hi')
    return client.request({
      method: 'POST',
      url: new URL(url),
      headers: {},
      body,
      timeoutMs,
      maxBytes: 10,
    })
  }
  return { client, post }
}

const named = (url: string) => url.replace('127.0.0.1', 'receiver.test')

describe('outgoing HTTP', () => {
  it('keeps its connection, and sends again if the server has dropped it', async () => {
    const { post } = clientWith()
    const hook = receiver.hook((_, response) => {
      if (hook.requests.length === 2) response.destroy()
      else response.writeHead(200, { 'retry-after': '3' }).end('ok')
      return undefined
    })
    await post(hook.url)
    const { status, header, body } = await post(hook.url)
    expect([status, header('retry-after'), body?.toString()]).toEqual([200, '3', 'ok'])
    const [first, second, third] = hook.requests.map(({ remotePort }) => remotePort)
    expect([second === first, third === first]).toEqual([true, false])
  })

  it('names the host of the URL, and the length of the body', async () => {
    const hook = receiver.hook()
    await clientWith().post(named(hook.url))
    const host = `receiver.test:${receiver.port}`
    expect(hook.requests[0]?.headers).toMatchObject({ host, 'content-length': '2' })
  })

  it('dials no refused address, whether it is in the URL or behind a name', async () => {
    const { post } = clientWith({ refuseAddress: () => 'is refused' })
    const hook = receiver.hook()
    await expect(post(hook.url)).rejects.toThrow('127.0.0.1 is refused')
    await expect(post(named(hook.url))).rejects.toThrow('receiver.test is refused')
    expect(hook.requests).toEqual([])
  })

  it('checks the addresses of a name at each connection', async () => {
    const addresses = ['127.0.0.2', '127.0.0.1']
    const refuseAddress = (address: string) => (address === '127.0.0.2' ? 'is refused' : undefined)
    const { post } = clientWith({ refuseAddress }, addresses)
    const hook = receiver.hook((_, response) => {
      response.setHeader('connection', 'close')
      return 204
    })
    expect((await post(named(hook.url))).status).toBe(204)
    addresses.pop()
    await expect(post(named(hook.url))).rejects.toThrow('receiver.test is refused')
  })

  it('follows no redirect', async () => {
    const other = receiver.hook()
    const hook = receiver.hook((_, response) => {
      response.setHeader('location', other.url)
      return 307
    })
    expect((await clientWith().post(hook.url)).status).toBe(307)
    expect(other.requests).toEqual([])
  })

  it('has the status of a response without end, and not its body', async () => {
    const hook = receiver.hook((_, response) => void response.write('x'.repeat(100)))
    expect(await clientWith().post(hook.url)).toMatchObject({ status: 200, body: undefined })
  })

  it('fails without an answer: after the timeout, at an upgrade, and when it is closed', async () => {
    const { client, post } = clientWith()
    const silent = receiver.hook(() => undefined)
    await expect(post(silent.url, 20)).rejects.toMatchObject({ code: 'ETIMEDOUT' })
    const upgrading = receiver.hook((_, response) => {
      response.writeHead(101, { connection: 'upgrade', upgrade: 'other' }).end()
      return undefined
    })
    await expect(post(upgrading.url)).rejects.toMatchObject({ code: 'ECONNRESET' })
    const closing = receiver.hook(() => void client.close())
    await expect(post(closing.url)).rejects.toMatchObject({ code: 'ECANCELED' })
  })

  it('verifies certificates and names, also of a private CA', { tags: 'system' }, async () => {
    const { privateKey: key, certificate: cert } = await selfSigned(['127.0.0.1'], Date.now())
    const secure = await startReceiver({ key, cert })
    try {
      const { url } = secure.hook()
      await expect(clientWith().post(url)).rejects.toThrow(/self.signed/)
      const { post } = clientWith({ trusted: cert })
      expect((await post(url)).status).toBe(204)
      await expect(post(named(url))).rejects.toThrow(/does not match/)
      const plain = receiver.hook().url.replace('http', 'https')
      await expect(post(plain)).rejects.toThrow(/^TLS: [a-z ]+$/)
    } finally {
      await secure.close()
    }
  })

  it("keeps the process's own CAs beside a private one", { tags: 'system' }, async () => {
    const [own, other] = await Promise.all([1, 2].map(() => selfSigned(['127.0.0.1'], Date.now())))
    const secure = await startReceiver({ key: own.privateKey, cert: own.certificate })
    const before = tls.getCACertificates()
    // NODE_EXTRA_CA_CERTS and --use-system-ca add to this list when a process starts.
    tls.setDefaultCACertificates([...before, own.certificate])
    try {
      const { post } = clientWith({ trusted: other.certificate })
      expect((await post(secure.hook().url)).status).toBe(204)
    } finally {
      tls.setDefaultCACertificates(before)
      await secure.close()
    }
  })
})
