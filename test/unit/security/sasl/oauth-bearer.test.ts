import { createHmac, generateKeyPairSync, type KeyObject, randomUUID, sign } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, afterEach, beforeEach, describe, expect, test } from 'vitest'
import { ErrorCode } from '#protocol'
import { download, redirected } from '../../../../src/env/download.ts'
import { nodeHttp } from '../../../../src/env/node/http/http.ts'
import { SaslFailure } from '../../../../src/security/sasl/exchange.ts'
import { KeySet } from '../../../../src/security/sasl/key-set.ts'
import { OauthBearerExchange } from '../../../../src/security/sasl/oauth-bearer.ts'
import { RawClient, requestFrame, responseIn } from '../../../raw-client.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { tool } from '../../cli/tools/tool-run.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'

const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 })
const strangerRsa = generateKeyPairSync('rsa', { modulusLength: 2048 })
const ec = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const ed = generateKeyPairSync('ed25519')
const folder = mkdtempSync(join(tmpdir(), 'ottla-oauth-'))
const keyFile = join(folder, 'jwks.json')
const cleanUp: (() => unknown)[] = []
let log: LogLine[] = []

function jwk(key: KeyObject, kid?: string): object {
  return { ...key.export({ format: 'jwk' }), ...(kid === undefined ? {} : { kid }) }
}

function keySet(...keys: object[]): string {
  return JSON.stringify({ keys })
}

const published = keySet(
  jwk(rsa.publicKey, 'rsa'),
  jwk(ec.publicKey, 'ec'),
  jwk(ed.publicKey, 'ed'),
)
const nowSeconds = () => Math.floor(Date.now() / 1000)

type Claims = Record<string, unknown>

function claimsOf(given: Claims): Claims {
  const now = nowSeconds()
  const claims = { sub: 'ann', aud: 'ottla', iss: 'https://issuer.test', iat: now, exp: now + 600 }
  return { ...claims, ...given }
}

function encoded(part: object): string {
  return Buffer.from(JSON.stringify(part)).toString('base64url')
}

function token(
  claims: Claims = {},
  header: Record<string, unknown> = { alg: 'RS256', kid: 'rsa' },
  signature: (signed: Buffer) => Buffer = (signed) => sign('sha256', signed, rsa.privateKey),
): string {
  const signed = `${encoded(header)}.${encoded(claimsOf(claims))}`
  return `${signed}.${signature(Buffer.from(signed)).toString('base64url')}`
}

const unsigned = (claims: Claims = {}) => token(claims, { alg: 'none' }, () => Buffer.alloc(0))

beforeEach(() => {
  log = []
  writeFileSync(keyFile, published)
})

afterEach(async () => {
  for (const step of cleanUp.splice(0).reverse()) await step()
})

afterAll(() => rmSync(folder, { recursive: true }))

async function start(keys: Record<string, string> = {}): Promise<TestBroker> {
  const broker = await startTestBroker(
    {
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'connection.failed.authentication.delay.ms': '0',
      'sasl.oauthbearer.expected.audience': 'others,ottla',
      'sasl.oauthbearer.expected.issuer': 'https://issuer.test',
      ...keys,
    },
    recordingLogger(log),
  )
  cleanUp.push(() => broker.close())
  return broker
}

function startWithFile(keys: Record<string, string> = {}): Promise<TestBroker> {
  return start({
    'sasl.oauthbearer.jwks.endpoint.url': pathToFileURL(keyFile).href,
    ...keys,
  })
}

function response(value: string, authorizationId = ''): Buffer {
  return Buffer.from(`n,${authorizationId},\x01auth=Bearer ${value}\x01\x01`)
}

async function handshaken({ port }: TestBroker): Promise<RawClient> {
  const client = await RawClient.connect(port)
  cleanUp.push(() => client.destroy())
  await handshakeAgain(client)
  return client
}

async function handshakeAgain(client: RawClient): Promise<void> {
  const before = client.frames.length
  const request = { mechanism: 'OAUTHBEARER' }
  client.send(requestFrame('SaslHandshake', 1, 1, request))
  await client.responses(before + 1)
}

async function authenticate(client: RawClient, authBytes: Buffer) {
  const before = client.frames.length
  client.send(requestFrame('SaslAuthenticate', 2, 2, { authBytes }))
  await client.responses(before + 1)
  const frame = client.frames[before]!
  const response = responseIn('SaslAuthenticate', 2, frame)
  return { ...response, authBytes: response.authBytes.toString() }
}

/** Returns why the broker refused the token, or undefined if it accepted it. */
async function refusalOf(broker: TestBroker, value: string): Promise<string | undefined> {
  const client = await handshaken(broker)
  const reply = await authenticate(client, response(value))
  expect(reply.errorCode).toBe(ErrorCode.NONE)
  if (reply.authBytes === '') {
    expect(reply.sessionLifetimeMs).toBeGreaterThan(0n)
    return undefined
  }
  expect(reply.authBytes).toBe('{"status":"invalid_token"}')
  const last = await authenticate(client, Buffer.from([1]))
  expect(last.errorCode).toBe(ErrorCode.SASL_AUTHENTICATION_FAILED)
  await client.closing()
  return String(log.findLast(({ message }) => message === 'a token was rejected')?.fields['reason'])
}

describe('tokens', () => {
  test('are accepted if a published key has signed them', async () => {
    const broker = await startWithFile()
    const derSign = (signed: Buffer) =>
      sign('sha256', signed, { key: ec.privateKey, dsaEncoding: 'ieee-p1363' })
    const edSign = (signed: Buffer) => sign(null, signed, ed.privateKey)
    expect(await refusalOf(broker, token())).toBeUndefined()
    expect(await refusalOf(broker, token({}, { alg: 'ES256', kid: 'ec' }, derSign))).toBeUndefined()
    expect(await refusalOf(broker, token({}, { alg: 'EdDSA', kid: 'ed' }, edSign))).toBeUndefined()
    expect(await refusalOf(broker, token({}, { alg: 'RS256' }))).toBeUndefined()
    expect(await refusalOf(broker, token({ aud: ['ottla', 'x'], scope: ['a'] }))).toBeUndefined()
    // Allows for clock differences between machines.
    expect(await refusalOf(broker, token({ exp: nowSeconds() - 5 }))).toBeUndefined()
  })

  test.each<[string, Claims]>([
    ['of 300 KiB', { groups: Array.from({ length: 15_000 }, (_, at) => `group-${at + 1e6}`) }],
    ['from a clock that is ahead', { iat: nowSeconds() + 600 }],
    ['with null as scope', { scope: null }],
    ['with an object as scope', { scope: { orders: 'read' } }],
  ])('are accepted as in Kafka: %s', async (_, claims) => {
    expect(await refusalOf(await startWithFile(), token(claims))).toBeUndefined()
  })

  test.each<[string, object, boolean]>([
    ['sign and verify', { key_ops: ['sign', 'verify'] }, true],
    ['sign', { key_ops: ['sign'] }, true],
    ['encrypt', { key_ops: ['encrypt'] }, false],
    ['its private part', { ...jwk(rsa.privateKey), key_ops: ['sign'] }, false],
  ])('of a key with %s', async (_, more, isAccepted) => {
    writeFileSync(keyFile, keySet({ ...jwk(rsa.publicKey, 'rsa'), ...more }))
    expect((await refusalOf(await startWithFile(), token())) === undefined).toBe(isAccepted)
  })

  const strangersSignature = (signed: Buffer) => sign('sha256', signed, strangerRsa.privateKey)
  const sharedSecret = (signed: Buffer) => {
    const pem = rsa.publicKey.export({ type: 'spki', format: 'pem' })
    return createHmac('sha256', pem).update(signed).digest()
  }
  test.each<[string, () => string, RegExp]>([
    ['expired', () => token({ exp: nowSeconds() - 60 }), /"exp" is \d+ s in the past/],
    ['without an expiry time', () => token({ exp: undefined }), /"exp" is missing/],
    ['not yet valid', () => token({ nbf: nowSeconds() + 60 }), /"nbf" is \d+ s in the future/],
    ['without an issue time', () => token({ iat: undefined }), /"iat"/],
    ['for others', () => token({ aud: 'wiki' }), /"aud" is "wiki", .*audience is "others,ottla"/],
    ['for nobody', () => token({ aud: undefined }), /"aud" is missing, but/],
    [
      'of another issuer',
      () => token({ iss: 'https://evil.test' }),
      /"iss" is .*evil.*issuer\.test/,
    ],
    ['without a subject', () => token({ sub: undefined }), /"sub"/],
    ['with an empty subject', () => token({ sub: ' ' }), /"sub"/],
    ['with an invalid scope', () => token({ scope: [7] }), /"scope"/],
    ['signed by another key', () => token({}, undefined, strangersSignature), /signature/],
    ['of an unknown key', () => token({}, { alg: 'RS256', kid: 'x' }), /no applicable key/],
    ['without a signature', () => unsigned(), /"alg"/],
    ['signed with the public key', () => token({}, { alg: 'HS256' }, sharedSecret), /"alg"/],
    ['with too many values', () => token({ groups: Array(100_000).fill(0) }), /100000 JSON values/],
    ['malformed', () => 'abc', /not a JSON Web Token/],
    [
      'altered',
      () => token().replace(/\.[^.]+\./, `.${encoded(claimsOf({ sub: 'eve' }))}.`),
      /sig/,
    ],
  ])('are refused: %s', async (_, made, reason) => {
    expect(await refusalOf(await startWithFile(), made())).toMatch(reason)
  })

  test('that are refused are neither shown in the log, nor can they flood it', async () => {
    const broker = await startWithFile()
    const long = 'x\n'.repeat(1_000)
    const tokens = [token({ aud: long }), token({}, { alg: 'RS256', crit: [long], [long]: 1 })]
    for (const each of tokens) await refusalOf(broker, each)
    await Promise.all(Array.from({ length: 100 }, () => refusalOf(broker, tokens[0]!)))
    const lines = log.filter(({ message }) => message === 'a token was rejected')
    const warnings = lines.filter(({ level }) => level === 'warn')
    expect(lines).toHaveLength(102)
    expect(warnings.slice(0, 2)).toEqual(lines.slice(0, 2))
    // A slow machine may need several periods of ten seconds.
    expect(warnings.length).toBeLessThanOrEqual(60)
    for (const { fields } of lines) expect(fields['reason']).toMatch(/^.{20,400}$/)
    for (const part of tokens.flatMap((each) => each.split('.'))) {
      expect(JSON.stringify(log)).not.toContain(part.slice(0, 20))
    }
  })

  test('without a key id are checked with all matching keys', async () => {
    writeFileSync(keyFile, keySet(jwk(strangerRsa.publicKey), jwk(rsa.publicKey)))
    const broker = await startWithFile()
    expect(await refusalOf(broker, token({}, { alg: 'RS256' }))).toBeUndefined()
    const other = generateKeyPairSync('rsa', { modulusLength: 2048 })
    const otherSignature = (signed: Buffer) => sign('sha256', signed, other.privateKey)
    expect(await refusalOf(broker, token({}, { alg: 'RS256' }, otherSignature))).toMatch(
      /signature/,
    )
  })

  test('are not affected by unusable keys in the set, which the log names', async () => {
    const weak = generateKeyPairSync('rsa', { modulusLength: 1024 })
    const unusable = [
      jwk(weak.publicKey, 'weak'),
      { kty: 'RSA', kid: 'broken', e: 'AQAB' },
      { ...jwk(strangerRsa.publicKey, 'signing'), key_ops: ['encrypt'] },
    ]
    writeFileSync(keyFile, `\ufeff${keySet(...unusable, jwk(rsa.publicKey))}`)
    const broker = await startWithFile()
    expect(await refusalOf(broker, token({}, { alg: 'RS256' }))).toBeUndefined()
    const weakly = (signed: Buffer) => sign('sha256', signed, weak.privateKey)
    for (const kid of ['weak', 'broken', 'signing']) {
      expect(await refusalOf(broker, token({}, { alg: 'RS256', kid }, weakly))).toMatch(/key/)
    }
    const ignored = log.filter(({ message }) => message === 'a key for verifying tokens is ignored')
    expect(ignored.map(({ fields }) => fields)).toMatchObject([
      { kid: 'weak', reason: 'an RSA key needs at least 2048 bits, not 1024' },
      { kid: 'broken' },
    ])
  })

  test('use the configured claim names, per listener and mechanism', async () => {
    const broker = await startWithFile({
      'sasl.oauthbearer.sub.claim.name': 'email',
      'listener.name.sasl_plaintext.oauthbearer.sasl.oauthbearer.expected.issuer': 'us',
    })
    const client = await handshaken(broker)
    const named = response(token({ email: 'a,b', iss: 'us' }), 'a=a=2Cb')
    expect(await authenticate(client, named)).toMatchObject({ errorCode: 0, authBytes: '' })
  })
})

const unsecuredHandler = {
  'listener.name.sasl_plaintext.oauthbearer.sasl.server.callback.handler.class':
    'org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler',
}

describe('unsecured tokens', () => {
  test.each<[string, Record<string, string>]>([
    ['our key', { 'ottla.sasl.oauthbearer.unsecured': 'true' }],
    ["Kafka's class for them", unsecuredHandler],
  ])('are accepted with %s, with all other checks', async (_, keys) => {
    const broker = await start(keys)
    expect(await refusalOf(broker, unsigned())).toBeUndefined()
    expect(await refusalOf(broker, unsigned({ exp: nowSeconds() - 60 }))).toMatch(/"exp"/)
    expect(await refusalOf(broker, token())).toMatch(/Unsecured/)
    expect(log.filter(({ level }) => level === 'warn').map(({ message }) => message)).toContain(
      'unsigned tokens are accepted: clients can claim any identity',
    )
  })
})

describe('the exchange (RFC 7628)', () => {
  const ann = async () => ({ name: 'ann', expiresAtMs: 1 })

  test.each([
    ['nothing', ''],
    ['^A alone', '\x01'],
    ['no header', 'auth=Bearer abc\x01\x01'],
    ['channel binding', 'p=tls-unique,,\x01auth=Bearer abc\x01\x01'],
    ['no token', 'n,,\x01\x01'],
    ['two tokens', 'n,,\x01auth=Bearer a\x01auth=Bearer b\x01\x01'],
    ['another scheme', 'n,,\x01auth=Basic abc\x01\x01'],
    ['an early end', 'n,,\x01auth=Bearer abc\x01'],
    ['an extension without a value', 'n,,\x01auth=Bearer abc\x01odd\x01\x01'],
    ['too much', `n,,\x01auth=Bearer ${'a'.repeat(2 ** 20)}\x01\x01`],
  ])('%s is malformed', async (_, text) => {
    const step = new OauthBearerExchange(ann, () => undefined).step(Buffer.from(text))
    await expect(step).rejects.toThrow(SaslFailure)
    await expect(step).rejects.toThrow(/malformed/)
  })

  test('extensions are ignored', async () => {
    const text = 'n,,\x01auth=bearer abc\x01traceId=1 2\x01\x01'
    const step = new OauthBearerExchange(ann, () => undefined).step(Buffer.from(text))
    expect(await step).toMatchObject({ authenticated: { name: 'ann' } })
  })

  test('a client cannot authenticate as another user', async () => {
    const exchange = new OauthBearerExchange(ann, () => undefined)
    await expect(exchange.step(response('abc', 'a=bob'))).rejects.toThrow(/authorization id/)
  })

  test('a refusal is final, and no request is served afterwards', async () => {
    const client = await handshaken(await startWithFile())
    await authenticate(client, response('abc'))
    const second = await authenticate(client, response(token()))
    expect(second.errorCode).toBe(ErrorCode.SASL_AUTHENTICATION_FAILED)
    await client.closing()

    const other = await handshaken(await startWithFile())
    await authenticate(other, response('abc'))
    other.send(requestFrame('Metadata', 9, 3, { topics: [{ name: 'orders' }] }))
    await other.closing()
    const topics = [{ errorCode: ErrorCode.ILLEGAL_SASL_STATE }]
    expect(responseIn('Metadata', 9, other.frames[2]!)).toMatchObject({ brokers: [], topics })
  })

  test('ApiVersions after a refusal fails, and closes the connection', async () => {
    const client = await handshaken(await startWithFile())
    await authenticate(client, response('abc'))
    client.send(requestFrame('ApiVersions', 0, 3, () => {}))
    await client.closing()
    const reply = responseIn('ApiVersions', 0, client.frames[2]!)
    expect(reply).toMatchObject({ errorCode: ErrorCode.ILLEGAL_SASL_STATE, apiKeys: [] })
  })
})

describe('the session (KIP-368)', () => {
  test('ends when the token expires, or earlier if the broker is configured so', async () => {
    const client = await handshaken(await startWithFile())
    const { sessionLifetimeMs } = await authenticate(client, response(token()))
    expect(Number(sessionLifetimeMs)).toBeGreaterThan(500_000)
    expect(Number(sessionLifetimeMs)).toBeLessThanOrEqual(600_000)
    const hasty = await handshaken(await startWithFile({ 'connections.max.reauth.ms': '90000' }))
    expect(Number((await authenticate(hasty, response(token()))).sessionLifetimeMs)).toBe(90_000)
  })

  test('continues with a new token of the same subject, but not of another', async () => {
    const client = await handshaken(await startWithFile())
    await authenticate(client, response(token()))
    await handshakeAgain(client)
    expect((await authenticate(client, response(token()))).errorCode).toBe(ErrorCode.NONE)
    await handshakeAgain(client)
    const other = await authenticate(client, response(token({ sub: 'bob' })))
    expect(other.errorCode).toBe(ErrorCode.SASL_AUTHENTICATION_FAILED)
  })
})

describe('keys fetched by HTTP', () => {
  async function serve(respond: () => { status: number; body: string }): Promise<string> {
    const server: Server = createServer((_, response) => {
      const { status, body } = respond()
      response.writeHead(status).end(body)
    })
    await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening))
    cleanUp.push(() => server.close())
    // A server that listens on TCP has an address of this type.
    const { port } = server.address() as AddressInfo
    return `http://user:pass@127.0.0.1:${port}/keys`
  }

  test('may be behind redirects, but not in a file, a loop, or plain HTTP after HTTPS', async () => {
    const logins: unknown[] = []
    const listen = async (respond: RequestListener) => {
      const server = createServer(respond)
      await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening))
      cleanUp.push(() => server.close())
      return `127.0.0.1:${(server.address() as AddressInfo).port}`
    }
    const keys = await listen(({ headers }, response) => {
      logins.push(headers.authorization)
      response.end(published)
    })
    const targets: Record<string, string> = {
      '/old': 'new',
      '/new': `http://${keys}/`,
      '/file': pathToFileURL(keyFile).href,
      '/loop': '/loop',
    }
    const first = await listen(({ url = '' }, response) => {
      response.writeHead(302, { location: targets[url] }).end()
    })
    const broker = await start({ 'sasl.oauthbearer.jwks.endpoint.url': `http://u:p@${first}/old` })
    expect(await refusalOf(broker, token())).toBeUndefined()
    expect(new Set(logins)).toEqual(new Set([undefined]))
    const get = (path: string) =>
      download(nodeHttp, new URL(`http://${first}${path}`), {
        timeoutMs: 30_000,
        maxBytes: 1 << 20,
      })
    await expect(get('/file')).rejects.toThrow('other than HTTP or HTTPS')
    await expect(get('/loop')).rejects.toThrow('more than 5 times')
    const secure = new URL(`https://${first}/`)
    expect(() => redirected(secure, `http://${keys}/`)).toThrow('from HTTPS to HTTP')
    expect(redirected(secure, `//${keys}/`).href).toBe(`https://${keys}/`)
  })

  const unreadable = () =>
    log.filter(({ message }) => message === 'the keys for verifying tokens cannot be read')

  test('are loaded at the start and for the first token, and a failure is logged once', async () => {
    let requested = 0
    let response = { status: 500, body: '' }
    const url = await serve(() => {
      requested++
      return response
    })
    const broker = await start({
      'sasl.oauthbearer.jwks.endpoint.url': url,
      'sasl.oauthbearer.jwks.endpoint.retry.backoff.ms': '3600000',
      'sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms': '0',
    })
    expect(requested).toBe(1)
    expect(unreadable()).toHaveLength(1)
    expect(await refusalOf(broker, token())).toMatch(/key set/)
    expect(await refusalOf(broker, token())).toMatch(/key set/)
    expect(requested).toBe(3)
    response = { status: 200, body: published }
    expect(await refusalOf(broker, token())).toBeUndefined()
    expect(await refusalOf(broker, token())).toBeUndefined()
    expect(requested).toBe(4)
    expect(unreadable()).toHaveLength(1)
    expect(JSON.stringify(log)).not.toContain('user:pass')
  })

  test('are reloaded while the broker runs, and stay valid if loading fails', async () => {
    let response = { status: 200, body: published }
    const url = await serve(() => response)
    const broker = await start({
      'sasl.oauthbearer.jwks.endpoint.url': url,
      'sasl.oauthbearer.jwks.endpoint.refresh.ms': '0',
      'sasl.oauthbearer.jwks.endpoint.retry.backoff.ms': '0',
    })
    const strangers = () =>
      token({}, { alg: 'RS256', kid: 'new' }, (signed) =>
        sign('sha256', signed, strangerRsa.privateKey),
      )
    expect(await refusalOf(broker, strangers())).toMatch(/no applicable key/)
    response = { status: 200, body: keySet(jwk(strangerRsa.publicKey, 'new')) }
    expect(await refusalOf(broker, strangers())).toBeUndefined()
    expect(await refusalOf(broker, token())).toMatch(/no applicable key/)
    response = { status: 200, body: '[]' }
    expect(await refusalOf(broker, strangers())).toBeUndefined()
    expect(unreadable()).toHaveLength(1)
  })

  test('are not reloaded for every unknown key id, nor repeatedly after failures', async () => {
    let nowMs = 1_000_000
    let requested = 0
    let content: string | undefined = published
    const keys = new KeySet({
      clock: {
        now: () => nowMs,
        monotonicMs: () => nowMs,
        after: () => ({ cancel: () => undefined }),
        endOfTick: () => undefined,
      },
      logger: recordingLogger(log),
      url: 'https://issuer.test/keys',
      readFile: () => Buffer.alloc(0),
      http: {
        client: async () => ({
          async request() {
            requested++
            if (content === undefined) throw new Error('unreachable')
            return { status: 200, header: () => undefined, body: Buffer.from(content) }
          },
          close() {},
        }),
      },
      refreshMs: 60_000,
      retryBackoffMs: 100,
      retryBackoffMaxMs: 250,
    })
    const [first] = await Promise.all([keys.current(), keys.current()])
    expect(await keys.newerThan(first)).toBeUndefined()
    expect(requested).toBe(1)
    nowMs += 10_000
    expect(await keys.newerThan(first)).toBeUndefined()
    expect(requested).toBe(2)
    content = undefined
    nowMs += 60_000
    const askedAt: number[] = []
    for (const startMs = nowMs; nowMs < startMs + 800; nowMs += 50) {
      const before = requested
      expect(await keys.current()).toBe(first)
      if (requested > before) askedAt.push(nowMs - startMs)
    }
    expect(askedAt).toEqual([0, 100, 300, 550])
    content = keySet()
    nowMs += 250
    expect(await keys.current()).toEqual({ keys: [] })
    expect(unreadable()).toHaveLength(1)
  })

  test('are asked for as the user of their URL, and not waited for while they trickle', async () => {
    const server = createServer(({ url, headers }, response) => {
      if (url === '/') return void response.end(JSON.stringify(headers))
      let left = 100
      const timer = setInterval(() => (left-- > 0 ? response.write('x') : response.end()), 30)
      response.on('close', () => clearInterval(timer))
    })
    await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening))
    cleanUp.push(() => server.close())
    const url = new URL(`http://ann:p%40ss@127.0.0.1:${(server.address() as AddressInfo).port}`)
    const sent = JSON.parse(
      `${await download(nodeHttp, url, { timeoutMs: 30_000, maxBytes: 999 })}`,
    )
    expect([sent.authorization, sent['content-length']]).toEqual([
      `Basic ${btoa('ann:p@ss')}`,
      undefined,
    ])
    const trickling = download(nodeHttp, new URL('slow', url), { timeoutMs: 500, maxBytes: 100 })
    await expect(trickling).rejects.toThrow(/incomplete|no answer/)
  })

  test('have a size limit', async () => {
    const url = new URL(await serve(() => ({ status: 200, body: 'x'.repeat(1_000) })))
    const within = { timeoutMs: 30_000, maxBytes: 1_000 }
    expect(await download(nodeHttp, url, within)).toHaveLength(1_000)
    await expect(download(nodeHttp, url, { ...within, maxBytes: 999 })).rejects.toThrow(
      /more than 999/,
    )
    const silent = createServer(() => undefined)
    await new Promise<void>((listening) => silent.listen(0, '127.0.0.1', listening))
    cleanUp.push(() => {
      silent.closeAllConnections()
      silent.close()
    })
    const { port } = silent.address() as AddressInfo
    const late = download(nodeHttp, new URL(`http://127.0.0.1:${port}/`), {
      ...within,
      timeoutMs: 50,
    })
    await expect(late).rejects.toThrow(/no answer within 50 ms/)
  })
})

describe('at startup', () => {
  test.each<[string, Record<string, string>, RegExp]>([
    ['no keys', {}, /jwks\.endpoint\.url.*is required for OAUTHBEARER/],
    ['no URL', { 'sasl.oauthbearer.jwks.endpoint.url': 'keys.json' }, /is not a URL/],
    [
      'another scheme',
      { 'sasl.oauthbearer.jwks.endpoint.url': 'ftp://h/k' },
      /file, http or https/,
    ],
    [
      'no such file',
      { 'sasl.oauthbearer.jwks.endpoint.url': `file:///${randomUUID()}` },
      /no such file/,
    ],
    [
      'both kinds',
      {
        'sasl.oauthbearer.jwks.endpoint.url': 'http://127.0.0.1/',
        'ottla.sasl.oauthbearer.unsecured': 'true',
      },
      /cannot be combined/,
    ],
    [
      "both kinds, with Kafka's class",
      { 'sasl.oauthbearer.jwks.endpoint.url': 'http://127.0.0.1/', ...unsecuredHandler },
      /callback\.handler\.class.*cannot be combined/,
    ],
    [
      "Kafka's class for another listener",
      {
        'listener.name.other.oauthbearer.sasl.server.callback.handler.class':
          Object.values(unsecuredHandler)[0] ?? '',
      },
      /is required for OAUTHBEARER/,
    ],
  ])('%s is refused', async (_, keys, reason) => {
    await expect(start(keys)).rejects.toThrow(reason)
  })
})

describe.each(['audience', 'issuer'])('without an expected %s', (claim) => {
  const key = `sasl.oauthbearer.expected.${claim}`
  const allowKey = `sasl.oauthbearer.allow.unverified.${claim}`
  const ofListener = 'listener.name.sasl_plaintext.oauthbearer.'
  const refusal = new RegExp(`${key} is required, or tokens .* set ${allowKey}=true`)

  test.each([
    { [key]: '' },
    { [key]: ' ' },
    { [ofListener + key]: '' },
    { [key]: '', 'ottla.like': 'kafka-3.9' },
    { [key]: '', [allowKey]: 'true', [ofListener + allowKey]: 'false' },
  ])('a node does not start: %o', async (keys) => {
    await expect(startWithFile(keys)).rejects.toThrow(refusal)
  })

  test.each([
    { [key]: '', [allowKey]: 'true' },
    { [key]: '', [ofListener + allowKey]: 'true' },
  ])('any is accepted if that is allowed: %o', async (keys) => {
    const broker = await startWithFile(keys)
    expect(await refusalOf(broker, token({ [claim.slice(0, 3)]: 'other' }))).toBeUndefined()
  })

  test('a running node does not take on the mechanism', async () => {
    const { port } = await startWithFile({
      'sasl.enabled.mechanisms': 'PLAIN',
      'ottla.sasl.users': 'ann:secret',
      [key]: '',
    })
    const { stderr } = await tool([
      ...['config', 'set', '--broker', '1', 'sasl.enabled.mechanisms=PLAIN,OAUTHBEARER'],
      ...['-b', `127.0.0.1:${port}`, '-X', 'security.protocol=SASL_PLAINTEXT'],
      ...['-X', 'sasl.mechanism=PLAIN', '-X', 'sasl.username=ann', '-X', 'sasl.password=secret'],
    ])
    expect(stderr).toMatch(refusal)
  })

  test('that is allowed, one that is set still counts', async () => {
    const broker = await startWithFile({ [allowKey]: 'true' })
    expect(await refusalOf(broker, token({ [claim.slice(0, 3)]: 'other' }))).toContain(key)
  })
})

describe('kafkajs', () => {
  async function topicsWith(value: string): Promise<string[]> {
    const { port } = await startWithFile()
    const kafka = new Kafka({
      brokers: [`127.0.0.1:${port}`],
      sasl: { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value }) },
      logLevel: logLevel.NOTHING,
      connectionTimeout: 30_000,
      retry: { retries: 0 },
    })
    const admin = kafka.admin()
    await admin.connect()
    try {
      return await admin.listTopics()
    } finally {
      await admin.disconnect()
    }
  }

  test('authenticates with a valid token only', async () => {
    expect(await topicsWith(token())).toEqual([])
    // kafkajs takes the refusal for a success, and the connection closes with its next request, as
    // with Kafka.
    await expect(topicsWith(token({ aud: 'elsewhere' }))).rejects.toThrow()
  })
})
