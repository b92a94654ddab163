import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type RequestOptions, request } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { selfSigned } from '../../../src/security/self-signed.ts'
import { HOST } from '../../host.ts'
import { OttlaProcess } from './process.ts'

const KEY_STORE = 'key.pem'
const { privateKey, certificate } = selfSigned([HOST], Date.now())

interface Response {
  readonly status: number | undefined
  readonly challenge: string | undefined
  readonly body: unknown
}

async function registryWith(
  settings: Readonly<Record<string, string>>,
  directory = mkdtempSync(join(tmpdir(), 'ottla-registry-')),
): Promise<string> {
  const keyStore = join(directory, KEY_STORE)
  writeFileSync(keyStore, privateKey + certificate)
  const all = {
    listeners: `CLIENTS://${HOST}:0,NODES://${HOST}:0`,
    'inter.broker.listener.name': 'NODES',
    'ottla.schema.registry.port': '0',
    'ottla.schema.registry.listener': 'clients',
    'ssl.keystore.location': keyStore,
    ...settings,
  }
  const options = Object.entries(all).map(([key, value]) => `--set=${key}=${value}`)
  const broker = new OttlaProcess(['serve', '--memory', ...options], directory)
  onTestFinished(async () => {
    broker.process.kill('SIGKILL')
    await broker.end()
    rmSync(directory, { recursive: true })
  })
  const [, url = ''] = await broker.prints(/"schemaRegistry":"([^"]+)"/)
  expect(url).toMatch(/^https:/)
  return url
}

/** Settings with which only this user, and nodes, may do anything. */
function withSuperUser(name: string): Readonly<Record<string, string>> {
  return {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': `User:ANONYMOUS;User:${name}`,
  }
}

/** `client` has the user and the password as `auth`, or other credentials. */
function send(url: string, client: RequestOptions, body?: string): Promise<Response> {
  const options = { ca: certificate, ...client, method: body === undefined ? 'GET' : 'POST' }
  return new Promise((resolve, reject) => {
    const asking = request(url, options, async (response) => {
      const chunks: Buffer[] = []
      for await (const chunk of response) chunks.push(chunk)
      resolve({
        status: response.statusCode,
        challenge: response.headers['www-authenticate'],
        body: JSON.parse(Buffer.concat(chunks).toString()),
      })
    })
    asking.on('error', reject).end(body)
  })
}

it('a schema registry has the certificate and the users of a listener', async () => {
  const url = await registryWith({
    'listener.security.protocol.map': 'CLIENTS:SASL_SSL,NODES:PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-512',
    'ottla.sasl.users': 'ann:se:cret',
  })
  const refused = { status: 401, challenge: expect.stringMatching(/^Basic /) }
  const body = { error_code: 401, message: expect.any(String) }
  expect(await send(`${url}/subjects`, {})).toEqual({ ...refused, body })
  expect(await send(`${url}/subjects`, { auth: 'ann:other' })).toEqual({ ...refused, body })
  expect(await send(`${url}/subjects`, { auth: 'ann:se:cret' })).toMatchObject({
    status: 200,
    body: [],
  })
})

it('whoever may not write to the topic of the schemas may not change them', async () => {
  const url = await registryWith({
    'listener.security.protocol.map': 'CLIENTS:SASL_SSL,NODES:PLAINTEXT',
    'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
    'ottla.sasl.users': 'ann:secret,bob:secret',
    ...withSuperUser('ann'),
  })
  const schema = '{"schema":"\\"int\\""}'
  expect(await send(`${url}/subjects`, { auth: 'bob:secret' })).toMatchObject({ status: 403 })
  const path = `${url}/subjects/a/versions`
  expect(await send(path, { auth: 'bob:secret' }, schema)).toMatchObject({ status: 403 })
  expect(await send(path, { auth: 'ann:secret' }, schema)).toMatchObject({
    status: 200,
    body: { id: 1 },
  })
})

it('a schema registry accepts the tokens of a listener', async () => {
  const url = await registryWith({
    'listener.security.protocol.map': 'CLIENTS:SASL_SSL,NODES:PLAINTEXT',
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
    'ottla.sasl.oauthbearer.unsecured': 'true',
    ...withSuperUser('ann'),
  })
  const tokenOf = (sub: string, seconds: number) => {
    const now = Math.floor(Date.now() / 1000)
    const parts = [{ alg: 'none' }, { sub, iat: now - 1000, exp: now + seconds }].map((part) =>
      JSON.stringify(part),
    )
    return `${parts.map((part) => Buffer.from(part).toString('base64url')).join('.')}.`
  }
  const withToken = (token: string) =>
    send(`${url}/subjects`, { headers: { authorization: `Bearer ${token}` } })
  expect(await withToken(tokenOf('ann', 600))).toMatchObject({ status: 200, body: [] })
  expect(await withToken(tokenOf('bob', 600))).toMatchObject({ status: 403 })
  expect(await withToken(tokenOf('ann', -600))).toMatchObject({ status: 401 })
  expect(await withToken('none')).toMatchObject({ status: 401 })
})

it('a schema registry knows clients by their certificates, as the listener does', async () => {
  const stranger = selfSigned(['stranger'], Date.now())
  const url = await registryWith({
    'listener.security.protocol.map': 'CLIENTS:SSL,NODES:PLAINTEXT',
    'ssl.client.auth': 'required',
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.certificates': certificate + stranger.certificate,
    'ssl.principal.mapping.rules': 'RULE:^CN=(.*)$/at $1/',
    ...withSuperUser(`at ${HOST}`),
  })
  const subjects = `${url}/subjects`
  const known = { key: privateKey, cert: certificate }
  const forbidden = { key: stranger.privateKey, cert: stranger.certificate }
  expect(await send(subjects, known)).toMatchObject({ status: 200, body: [] })
  expect(await send(subjects, forbidden)).toMatchObject({ status: 403 })
  await expect(send(subjects, {})).rejects.toThrow()
})

it('a schema registry that nobody uses has the renewed certificate of its listener', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'ottla-registry-'))
  const settings = {
    'listener.security.protocol.map': 'CLIENTS:SSL,NODES:PLAINTEXT',
    'ottla.ssl.reload.interval.ms': '100',
  }
  const url = await registryWith(settings, directory)
  const renewed = selfSigned([HOST], Date.now())
  writeFileSync(join(directory, KEY_STORE), renewed.privateKey + renewed.certificate)
  // Whoever does not trust the old certificate sends no request.
  const status = () =>
    send(`${url}/subjects`, { ca: renewed.certificate }).then(
      (response) => response.status,
      (error: NodeJS.ErrnoException) => error.code,
    )
  await expect.poll(status).toBe(200)
})
