import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { HOST } from '../../host.ts'
import { newAddress, newFolder, ottla, relayTo, serve, start } from './release.ts'

it.each(['produce orders --value tea', 'consume orders --from start --exit'])(
  '%s fails if its token URL has never worked',
  async (line) => {
    const keys = join(newFolder(), 'keys.json')
    const { publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 })
    writeFileSync(keys, JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] }))
    const [address, provider] = [await newAddress(), await newAddress()]
    await serve({
      listeners: `SASL_PLAINTEXT://${address}`,
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': `file://${keys}`,
      'sasl.oauthbearer.expected.audience': 'kafka',
      'sasl.oauthbearer.expected.issuer': 'login',
    })
    const gateway = createServer((_, response) => response.writeHead(502).end())
    await once(gateway.listen(Number(provider.split(':')[1]), HOST), 'listening')
    onTestFinished(() => void gateway.close())
    const login = [
      'security.protocol=SASL_PLAINTEXT',
      'sasl.mechanism=OAUTHBEARER',
      'sasl.oauthbearer.method=oidc',
      'sasl.oauthbearer.client.id=job',
      'sasl.oauthbearer.client.secret=secret',
      `sasl.oauthbearer.token.endpoint.url=http://${provider}/token`,
    ].flatMap((it) => ['-X', it])
    const { code, stderr } = await start([...line.split(' '), '-b', address, ...login]).end()
    expect([code, stderr]).toEqual([1, expect.stringContaining('its status is 502')])
  },
  30_000,
)

it('cluster info names no fault over a slow link', async () => {
  const address = await newAddress()
  const relay = await relayTo(address, 600)
  await serve({
    listeners: `PLAINTEXT://${address}`,
    'advertised.listeners': `PLAINTEXT://${relay.address}`,
  })
  const { code, stdout, stderr } = await start(['cluster', 'info', '-b', relay.address]).end()
  expect([code, stderr, stdout]).toEqual([0, '', expect.stringMatching(/controller +\d/)])
})

it('a PUT of another script leaves a query alone that was stopped on purpose', async () => {
  const [address, port] = [await newAddress(), (await newAddress()).split(':')[1]]
  await serve({ listeners: `PLAINTEXT://${address}`, 'ottla.sql.port': port })
  await ottla(address, 'topic create orders')
  const url = `http://${HOST}:${port}/queries/big`
  const headers = { 'content-type': 'application/json' }
  const put = async (limit: number) => {
    const sql = `CREATE TABLE orders (n INT); INSERT INTO big SELECT n FROM orders WHERE n > ${limit}`
    return (await fetch(url, { method: 'PUT', headers, body: JSON.stringify({ sql }) })).status
  }
  expect(await put(10)).toBe(201)
  await ottla(address, 'query stop big')
  expect(await put(20)).toBe(409)
})
