import { createPrivateKey, createPublicKey } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { jwtVerify } from 'jose'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { clientSettings } from '../../../src/client/client-settings.ts'
import { loginWith } from '../../../src/client/dial.ts'
import { createTopic } from '../../../src/client/topics.ts'
import { ControllableClock } from '../../../src/env/controllable/clock.ts'
import type { OutgoingHttpOptions } from '../../../src/env/env.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { nodeHttp } from '../../../src/env/node/http/http.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { NodeRandom } from '../../../src/env/node/random.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { refuseSourceAddress, sourceClient } from '../../../src/mirror/source.ts'
import { buildBatch } from '../../../src/records/build.ts'
import { clusterClient } from '../../cluster-client.ts'
import { identityProvider, LIFETIME_MS, privateKey, publicKey } from '../../identity-provider.ts'
import { startTestBroker } from '../../start-broker.ts'
import { type ToolInput, tool } from '../cli/tools/tool-run.ts'
import { oneBroker, Side, untilSame } from '../mirror/side.ts'

const folder = mkdtempSync(join(tmpdir(), 'ottla-oauth-'))
afterAll(() => rmSync(folder, { recursive: true }))

function file(name: string, content: string | Buffer): string {
  writeFileSync(join(folder, name), content)
  return join(folder, name)
}

const O = 'sasl.oauthbearer.'
const URL_KEY = `${O}token.endpoint.url`
const SASL = { 'security.protocol': 'SASL_PLAINTEXT', 'sasl.mechanism': 'OAUTHBEARER' }
const SECRET = { [`${O}client.id`]: 'shop', [`${O}client.secret`]: 'a+secret' }
const JWT_BEARER = 'urn:ietf:params:oauth:grant-type:jwt-bearer'
const RETRIEVERS = 'org.apache.kafka.common.security.oauthbearer.'
const jaas = (options: string) => ({
  'sasl.jaas.config': `OAuthBearerLoginModule required ${options};`,
})
const words = (option: string, properties: Record<string, string>) =>
  Object.entries(properties).flatMap((pair) => [option, pair.join('=')])

/** A provider and a broker that takes its tokens, on a clock that the test moves. */
async function secured(settings?: Record<string, string>, more: Record<string, string> = {}) {
  const clock = new ControllableClock(new NodeClock())
  const provider = await identityProvider(clock)
  const all = {
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    ...(settings ?? provider.brokerSettings),
    ...more,
  }
  const broker = await startTestBroker(all, quietLogger, clock)
  onTestFinished(() => broker.close())
  const address = `127.0.0.1:${broker.port}`
  const login = { ...SASL, [URL_KEY]: provider.url, 'default.api.timeout.ms': '30000' }
  const list = (properties: Record<string, string>) =>
    tool(['topic', 'list', '-b', address, ...words('-X', { ...login, ...properties })])
  const connect = async (properties: Record<string, string> = SECRET) => {
    const client = await clusterClient(address, { clock, login: { ...login, ...properties } })
    onTestFinished(() => client.close())
    return client
  }
  return { clock, provider, address, login, list, connect }
}

describe('the properties', () => {
  const asked = { grant_type: 'client_credentials', basic: 'shop:a+secret' }
  const ofJava = {
    [`${O}client.credentials.client.id`]: 'shop',
    [`${O}client.credentials.client.secret`]: 'a+secret',
  }
  it.each<[string, Record<string, string>, object]>([
    ['librdkafka', { ...SECRET, [`${O}scope`]: 'a b&c' }, { ...asked, scope: 'a b&c' }],
    ['JAAS', jaas('clientId=shop clientSecret="a+secret" scope=a'), { ...asked, scope: 'a' }],
    ['Java 4.1, which win', { ...ofJava, ...jaas('clientId=old clientSecret=old') }, asked],
    [
      'Java, with encoding',
      { ...ofJava, [`${O}header.urlencode`]: 'true' },
      { ...asked, basic: 'shop:a%2Bsecret' },
    ],
    [
      'an assertion in a file',
      { [`${O}assertion.file`]: file('assertion', 'a.b.c\n'), [`${O}grant.type`]: JWT_BEARER },
      { grant_type: JWT_BEARER, assertion: 'a.b.c' },
    ],
  ])('of %s get a token', async (_, properties, request) => {
    const { provider, list } = await secured()
    expect(await list(properties)).toMatchObject({ code: 0, stderr: '' })
    expect(provider.requests).toEqual([request])
  })

  const encrypted = {
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-128-cbc',
    passphrase: 'p',
  } as const
  const assertion = {
    [`${O}assertion.private.key.file`]: file('key', createPrivateKey(privateKey).export(encrypted)),
    [`${O}assertion.private.key.passphrase`]: 'p',
    [`${O}assertion.claim.iss`]: 'shop',
    [`${O}assertion.claim.jti.include`]: 'true',
    [`${O}assertion.template.file`]: file(
      'template',
      '{"header":{"kid":"k"},"payload":{"iss":"old","aud":"provider"}}',
    ),
  }
  it.each([
    ['client_assertion', {}],
    ['assertion', { [`${O}jwt.retriever.class`]: `${RETRIEVERS}JwtBearerJwtRetriever` }],
  ])('with a private key sign the field %s', async (field, properties) => {
    const { provider, list } = await secured()
    expect(await list({ ...assertion, ...properties })).toMatchObject({ code: 0 })
    expect(
      await jwtVerify(provider.requests[0]![field]!, createPublicKey(publicKey)),
    ).toMatchObject({
      protectedHeader: { kid: 'k' },
      payload: { iss: 'shop', aud: 'provider', jti: expect.any(String) },
    })
  })

  it.each([
    jaas('unsecuredLoginStringClaim_sub=ann unsecuredLoginListClaim_scope="|a|b"'),
    { [`${O}config`]: 'principal=ann scope=a,b', 'enable.sasl.oauthbearer.unsecure.jwt': 'true' },
  ])('for tests make an unsigned token: %o', async (properties) => {
    const { list } = await secured({
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'ottla.sasl.oauthbearer.unsecured': 'true',
    })
    expect(await list({ [URL_KEY]: '', ...properties })).toMatchObject({ code: 0 })
  })

  it.each([
    jaas('extension_cluster=one extension_pools="a,b"'),
    { [`${O}extensions`]: 'cluster=one, pools=a\\,b' },
  ])('send extensions: %o', async (extensions) => {
    const given = { ...SASL, 'bootstrap.servers': 'unused', [URL_KEY]: 'file:/t', ...extensions }
    const defaults = { clientId: '', softwareVersion: '', timeoutMs: 0 }
    const read = () => Buffer.from('token')
    const settings = await clientSettings(new Map(Object.entries(given)), read, defaults)
    const sent: string[] = []
    await loginWith((await (await secured()).connect()).world, settings)!({
      handshake: async () => ({ errorCode: 0, mechanisms: [] }),
      authenticate: async (bytes) => {
        sent.push(...bytes.toString().split('\x01'))
        return { errorCode: 0, errorMessage: null, authBytes: Buffer.of(), sessionLifetimeMs: 0 }
      },
    })
    expect(sent).toEqual(['n,,', 'auth=Bearer token', 'cluster=one', 'pools=a,b', '', ''])
  })

  it.each<[Record<string, string>, string]>([
    [{ ...SECRET, [URL_KEY]: '' }, `needs ${URL_KEY}`],
    [{ ...SECRET, [URL_KEY]: 'login/token' }, 'must be a URL'],
    [{ [`${O}client.id`]: 'shop' }, 'client.id and .secret'],
    [{ ...SECRET, [`${O}grant.type`]: 'password' }, 'must be client_credentials'],
    [{ ...SECRET, [`${O}grant.type`]: JWT_BEARER }, 'this grant needs'],
    [{ ...SECRET, [`${O}jwt.retriever.class`]: 'com.example.Own' }, 'names a Java class'],
    [{ ...SECRET, [`${O}metadata.authentication.type`]: 'other' }, 'is not supported'],
    [{ ...SECRET, [`${O}extensions`]: 'auth=x' }, 'NAME=VALUE'],
    [{ ...SECRET, 'https.ca.location': join(folder, 'absent') }, 'https.ca.location cannot'],
    [{ ...assertion, [`${O}assertion.private.key.passphrase`]: '' }, 'passphrase is wrong'],
    [{ ...assertion, [`${O}assertion.algorithm`]: 'ES256' }, 'RS256 for an RSA key'],
    [{ ...assertion, [`${O}assertion.template.file`]: file('list', '[]') }, 'template'],
    [{ [URL_KEY]: pathToFileURL(join(folder, 'absent')).href }, 'cannot read'],
  ])('are refused if they cannot work: %#', async (properties, reason) => {
    const { provider, list } = await secured()
    const { code, stderr } = await list(properties)
    expect([code, provider.requests]).toEqual([1, []])
    expect(stderr).toContain(reason)
    expect(stderr).not.toContain('a+secret')
  })
})

describe('a login that fails', () => {
  it("has the provider's reason, and no more of its answer", async () => {
    const { provider, list } = await secured()
    provider.answer = [
      401,
      { error: 'invalid_client', error_description: 'who?', echo: 'a+secret' },
    ]
    const reason = 'gives no token: status 401, invalid_client, who?'
    expect((await list(SECRET)).stderr).toBe(
      `ottla: the identity provider at ${provider.url} ${reason}\n`,
    )
    expect(provider.requests).toHaveLength(1)
  })

  it('gets a new token some seconds after the broker has rejected one', async () => {
    const { clock, provider, connect } = await secured()
    const client = await connect()
    provider.audience = 'wiki'
    await expect(client.nodes()).rejects.toThrow('the broker rejected the token, and its log says')
    provider.audience = 'kafka'
    await clock.advance(10_000)
    expect(await client.nodes()).toHaveLength(1)
  })
})

describe('a client', () => {
  it('renews its token and its login, and its requests keep their order', async () => {
    const { clock, provider, connect } = await secured()
    const client = await connect()
    await createTopic(client, { name: 't', partitionCount: 1, configs: new Map() })
    const connection = await client.anyBroker()
    const produce = (acks: number) => {
      const records = buildBatch({
        records: [{ key: null, value: null }],
        timestampMs: clock.now(),
      })
      const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
      return { acks, timeoutMs: 30_000, topicData }
    }
    const write = async () => {
      const { responses } = await connection.request('Produce', produce(1))
      return responses[0]!.partitionResponses[0]!.baseOffset
    }
    for (const [round, share] of [0.9, 0.9, 2].entries()) {
      await clock.advance(share * LIFETIME_MS)
      const offsets = await Promise.all([write(), connection.tell('Produce', produce(0)), write()])
      expect(offsets).toEqual([3 * round, undefined, 3 * round + 2])
      await client.fork().nodes()
      expect(provider.requests).toHaveLength(round + 2)
    }
  })

  it('logs in again only after a long poll has ended', async () => {
    const { clock, connect } = await secured()
    const client = await connect()
    await createTopic(client, { name: 't', partitionCount: 1, configs: new Map() })
    const connection = await client.anyBroker()
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }]
    const topics = [{ topic: 't', partitions }]
    const request = { maxWaitMs: 4 * LIFETIME_MS, minBytes: 1, topics, forgottenTopicsData: [] }
    const polling = connection.request('Fetch', request, 9 * LIFETIME_MS)
    await client.fork().nodes()
    await clock.advance(0.9 * LIFETIME_MS)
    const waiting = client.nodes()
    await client.fork().nodes()
    await clock.advance(LIFETIME_MS)
    await new Side('', client.fork()).write('t', ['ends the poll'], { timestampMs: clock.now() })
    expect(await polling).toMatchObject({ errorCode: ErrorCode.NONE })
    expect(await waiting).toHaveLength(1)
    expect(connection.isOpen).toBe(true)
  })

  it('keeps its token while the provider hangs', async () => {
    const { clock, provider, connect } = await secured()
    const client = await connect()
    const connection = await client.anyBroker()
    provider.answer = 'none'
    await clock.advance(0.86 * LIFETIME_MS)
    expect(await client.nodes()).toHaveLength(1)
    expect(connection.isOpen).toBe(true)
    await expect.poll(() => provider.requests).toHaveLength(2)
  })

  it('keeps its token while the provider fails, and outlasts a longer failure', async () => {
    const { clock, provider, connect } = await secured()
    const client = await connect()
    await client.nodes()
    provider.answer = [503, {}]
    await clock.advance(0.86 * LIFETIME_MS)
    expect(await client.nodes()).toHaveLength(1)
    await clock.advance(LIFETIME_MS)
    await expect(client.nodes()).rejects.toThrow('its status is 503')
    provider.answer = undefined
    expect(await client.withRetries(() => client.nodes())).toHaveLength(1)
  })

  it('reads a file with a token for each login', async () => {
    const { clock, provider, connect } = await secured()
    const save = () => pathToFileURL(file('a token', `${provider.token()}\n`)).href
    const client = await connect({ [URL_KEY]: save() })
    await client.nodes()
    await clock.advance(2 * LIFETIME_MS)
    save()
    expect(await client.nodes()).toHaveLength(1)
  })
})

describe('ottla consume and produce', () => {
  const WAITING = /^ottla: .* its status is 503; waiting until it is back$/m

  it('wait out an outage of the provider, and say so', async () => {
    const { provider, address, login, connect } = await secured(undefined, {
      'connections.max.reauth.ms': '1000',
    })
    const { 'default.api.timeout.ms': _, ...patient } = login
    const side = new Side(address, await connect())
    await side.create('t')
    const run = (line: string, given: ToolInput) =>
      tool([...line.split(' '), '-b', address, ...words('-X', { ...patient, ...SECRET })], given)
    const shortLived = { access_token: provider.token(), expires_in: 1 }
    provider.answer = [200, shortLived]
    const [printing, waiting] = [new Set<string>(), new Set<string>()]
    const consuming = ['consume t --from start -n 2', 'consume t --from start -n 2 -g g'].map(
      (line) =>
        run(line, {
          stopWhen: () => !printing.add(line),
          whenTold: (stderr) => WAITING.test(stderr) && waiting.add(line),
        }),
    )
    async function* input() {
      yield Buffer.from('before\n')
      await expect.poll(() => printing.size).toBe(2)
      provider.answer = [503, {}]
      await expect.poll(() => waiting.size).toBe(2)
      yield Buffer.from('during\n')
      // With pauses that double, seven requests of each command take longer than its timeout.
      const count = provider.requests.length + 3 * 7
      await expect.poll(() => provider.requests.length).toBeGreaterThanOrEqual(count - 2)
      provider.answer = [200, shortLived]
    }
    const ended = await Promise.all([run('produce t', { input: input() }), ...consuming])
    for (const { code, stderr } of ended) {
      expect([code, stderr]).toEqual([0, expect.stringMatching(WAITING)])
      expect(stderr).toContain('ottla: the identity provider is back\n')
    }
    expect(ended.slice(1).map(({ stdout }) => stdout)).toEqual(Array(2).fill('before\nduring\n'))
  })

  it('do not wait beyond a timeout that the user has set', async () => {
    const { provider, address, login } = await secured()
    provider.answer = [503, {}]
    const properties = words('-X', { ...login, ...SECRET, 'default.api.timeout.ms': '100' })
    const { code, stderr } = await tool(['produce', 't', '-v', 'a', '-b', address, ...properties])
    expect([code, stderr]).toEqual([1, expect.not.stringMatching(WAITING)])
  })
})

describe('a mirror', () => {
  it('renews its token', async () => {
    const { clock, provider, address, login, connect } = await secured()
    const source = new Side(address, await connect())
    const broker = await startTestBroker(
      { 'offsets.topic.num.partitions': '1' },
      quietLogger,
      clock,
    )
    onTestFinished(() => broker.close())
    const copy = await Side.at(`127.0.0.1:${broker.port}`)
    await source.create('orders')
    const properties = { ...login, ...jaas('clientId=mirror clientSecret="a+secret"') }
    await copy.must(`mirror create m -s ${address}`, ...words('--source-property', properties))
    await source.write('orders', ['first'])
    await untilSame(source, copy, 'orders')
    await clock.advance(2 * LIFETIME_MS)
    await source.write('orders', ['second'])
    await untilSame(source, copy, 'orders')
    expect((await copy.read('orders')).values).toEqual(['0:first', '1:second'])
    expect(provider.requests).toContainEqual(expect.objectContaining({ basic: 'mirror:a+secret' }))
  })

  it('takes no token from a file, and guards the address of the provider', async () => {
    const { clock, provider, address, login } = await secured()
    const fromFile = { ...login, [URL_KEY]: pathToFileURL(file('token', provider.token())).href }
    const create = words('--source-property', fromFile)
    const { stderr } = await (await oneBroker()).ottla(`mirror create m -s ${address}`, ...create)
    expect(stderr).toContain('a mirror reads no files')

    const guards: unknown[] = []
    const client = (options: OutgoingHttpOptions) => {
      guards.push(options.refuseAddress)
      return nodeHttp.client({ refuseAddress: () => 'is refused' })
    }
    const network = new NodeNetwork({ logger: quietLogger })
    const env = { http: { ...nodeHttp, client }, network, random: new NodeRandom() }
    const open = (given: Record<string, string>) => {
      const all = { 'bootstrap.servers': address, ...SASL, [URL_KEY]: provider.url, ...given }
      return sourceClient({ clock, env }, { name: 'm', properties: new Map(Object.entries(all)) })
    }
    await expect(open({ [URL_KEY]: fromFile[URL_KEY]! })).rejects.toThrow('reads no files')
    await expect(open({ [`${O}assertion.file`]: 'x' })).rejects.toThrow('does not take')
    await expect((await open(SECRET)).metadata([])).rejects.toThrow('127.0.0.1 is refused')
    expect([guards, provider.requests]).toEqual([[refuseSourceAddress], []])
  })
})
