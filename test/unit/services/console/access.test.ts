import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { createAcls } from '../../../../src/client/acls.ts'
import { commitOffsets } from '../../../../src/client/committed-offsets.ts'
import type { KafkaClient } from '../../../../src/client/kafka-client.ts'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { startStandalone } from '../../../../src/launch/service-host.ts'
import {
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../../../src/security/acls/acl.ts'
import { HIDDEN_HEADER, LOGGED_OUT } from '../../../../src/services/console/data.ts'
import { connectorConfig } from '../../../../src/services/console/offered.ts'
import type { ConsoleRequest } from '../../../../src/services/console/request.ts'
import { isForeign, isLocal } from '../../../../src/services/console/write-access.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { letterHeaders, visitorOf } from './visitor.ts'

/** What a proxy on this machine adds for a visitor from elsewhere. */
const REMOTE = { 'x-forwarded-for': '192.0.2.7' }
const logged: object[] = []
const inform = (fields: object, message: string) => void logged.push({ message, ...fields })

let broker: EmbeddedBroker
let admin: KafkaClient
let standalone: Awaited<ReturnType<typeof startStandalone>>

function basic(user: string, password = 'secret') {
  return { authorization: `Basic ${btoa(`${user}:${password}`)}`, ...REMOTE }
}

function consoleFor({ settings }: KafkaClient) {
  return startStandalone('console', {
    ...{ host: '127.0.0.1', port: 0, client: settings, inform },
    settings: [{ key: 'ottla.console.write', value: 'true', source: 'test' }],
    failed: (error) => expect.fail(String(error)),
  })
}

beforeAll(async () => {
  const logger = { ...quietLogger, info: inform }
  broker = await startBroker({
    console: true,
    users: ['admin', 'ann', 'bob'].map((username) => ({ username, password: 'secret' })),
    topics: ['mine', 'listed', 'hidden', 'inbox', '_schemas'],
    logger: { ...logger, child: () => logger },
    properties: {
      'ottla.console.write': true,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin;User:bob',
      'quota.window.num': 100,
    },
  })
  const login = {
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.username': 'admin',
    'sasl.password': 'secret',
  }
  admin = await clusterClient(broker.bootstrapServers, { login })
  const granted = [
    [ResourceType.TOPIC, 'mine', Operation.READ],
    [ResourceType.TOPIC, 'mine', Operation.WRITE],
    [ResourceType.TOPIC, 'inbox', Operation.WRITE],
    [ResourceType.TOPIC, 'listed', Operation.DESCRIBE],
    [ResourceType.TOPIC, '_schemas', Operation.DESCRIBE],
    [ResourceType.GROUP, 'own', Operation.READ],
    [ResourceType.GROUP, 'seen', Operation.DESCRIBE],
  ] as const
  const forAnn = {
    principal: 'User:ann',
    host: '*',
    patternType: PatternType.LITERAL,
    permissionType: Permission.ALLOW,
  }
  await createAcls(
    admin,
    granted.map(([resourceType, resourceName, operation]) => ({
      resourceType,
      resourceName,
      operation,
      ...forAnn,
    })),
  )
  for (const groupId of ['own', 'seen']) {
    await commitOffsets(admin, { groupId }, [{ topic: 'mine', partition: 0, offset: 0 }])
  }
  standalone = await consoleFor(admin)
  const root = visitorOf(`${broker.consoleUrl}`, basic('admin'))
  for (const topic of ['hidden', 'inbox']) {
    await root.post(`topics/${topic}/records`, { value: 'secret' })
    await root.post('topics/mine/records', { headers: letterHeaders(topic, 0, 0) })
  }
})

afterAll(async () => {
  await standalone.close()
  admin.close()
  await broker.close()
})

describe.each([
  ['in a broker', () => `${broker.consoleUrl}`],
  ['alone', () => `${standalone.urls.console}`],
])('a console %s', (_, url) => {
  it('asks a visitor from another machine for a login', async () => {
    for (const headers of [REMOTE, basic('ann', 'wrong')]) {
      const response = await visitorOf(url(), headers).open('topics', 'POST', { name: 'new' })
      expect([response.status, response.headers.get('www-authenticate')]).toEqual([
        401,
        'Basic realm="ottla-console"',
      ])
    }
  })

  it('gives a browser a page for a refused login, and for a logout', async () => {
    const open = async (path: string, headers: object) => {
      const response = await fetch(url() + path, { headers: { accept: 'text/html', ...headers } })
      const title = /<h1>(.*)<\/h1>/.exec(await response.text())?.[1]
      return [response.status, response.headers.has('www-authenticate'), title]
    }
    const loggedOut = basic(LOGGED_OUT.user, LOGGED_OUT.password)
    const refused = [401, true, 'You are not logged in']
    expect(await open('/', basic('ann', 'wrong'))).toEqual(refused)
    expect(await open('/logout', basic('ann'))).toEqual(refused)
    expect(await open('/logout', loggedOut)).toEqual([200, false, 'You are logged out'])
    expect(await open('/', loggedOut)).toEqual(refused)
    expect(await open('/api/topics', loggedOut)).toEqual([401, true, undefined])
    expect(await visitorOf(url(), basic('ann')).get('session')).toMatchObject({ canLogOut: true })
  })

  it('says that lists lack what the user may not see', async () => {
    await commitOffsets(admin, { groupId: 'foreign' }, [{ topic: 'mine', partition: 0, offset: 0 }])
    for (const list of ['topics', 'groups', 'overview', 'cluster']) {
      const hiddenFrom = async (user: string) =>
        (await visitorOf(url(), basic(user)).open(list)).headers.get(HIDDEN_HEADER)
      expect(await hiddenFrom('ann')).toMatch('on which you lack DESCRIBE are hidden')
      expect(await hiddenFrom('admin')).toBeNull()
    }
  })

  it('does what the ACLs of the user allow, and logs who it was', async () => {
    const ann = visitorOf(url(), basic('ann'))
    logged.length = 0
    const { user, whyReadOnly } = await ann.get('session')
    expect([user, whyReadOnly]).toEqual(['ann', undefined])
    const stored = await ann.post('topics/mine/records', { value: 'private' })
    expect(await ann.post('groups/own/reset', { offsets: [stored] })).toEqual({})
    await ann.delete('topics/mine')
    expect(logged.filter((line) => 'user' in line && 'address' in line)).toMatchObject([
      { message: 'console: produce a record', user: 'User:ann', name: 'mine', stored },
      { message: 'console: reset offsets', user: 'User:ann', name: 'own', offsets: [stored] },
      { message: 'console: failed to delete a topic', user: 'User:ann', status: 403 },
    ])
    expect(JSON.stringify(logged)).not.toContain('private')
  })

  it('does nothing beyond them', async () => {
    const ann = visitorOf(url(), basic('ann'))
    const at = (topic: string) => ({ offsets: [{ topic, partition: 0, offset: 0 }] })
    const refused = [
      ['topics', { name: 'new' }],
      ['topics/listed/records', { value: 'x' }],
      ['topics/mine/records', { value: '1', valueSchema: 'any' }],
      ['topics/mine/settings', { settings: [{ name: 'retention.ms', value: '1' }] }],
      ['topics/mine/partitions', { partitions: 2 }],
      ['topics/mine/trim', at('mine')],
      ['topics/mine/records/0/0/resend', { topic: 'listed' }],
      ['topics/inbox/records/0/0/resend', { topic: 'mine' }],
      ['topics/mine/redrive?until=0:1', { topics: [{ name: 'hidden' }] }],
      // Its record would have to be read there.
      ['topics/mine/redrive?from=offset:1', { topics: [{ name: 'inbox' }] }],
      ['groups/seen/reset', at('mine')],
      ['groups/own/reset', at('listed')],
    ] as const
    for (const [path, body] of refused) {
      expect([path, await ann.post(path, body)]).toEqual([path, expect.stringMatching(/^403 /)])
    }
    const views = ['records/0/0', 'export', 'export-size', 'redrive'].map(
      (each) => `topics/inbox/${each}`,
    )
    const hidden = ['rate', 'groups', 'trim?to=latest'].map((each) => `topics/hidden/${each}`)
    for (const path of ['acls', 'schemas', ...views, ...hidden]) {
      expect([path, await ann.get(path)]).toEqual([path, expect.stringMatching(/^403 /)])
    }
    expect(await ann.get('topic-sizes?topic=hidden')).toEqual([{ name: 'hidden' }])
    expect((await visitorOf(url(), basic('admin')).get('acls')).acls).toContainEqual(
      expect.objectContaining({ principal: 'User:ann', operation: 'write', resourceName: 'inbox' }),
    )
  })
})

it('charges writes to the quotas of the user', async () => {
  const entity = [{ entityType: 'user', entityName: 'bob' }]
  const ops = [
    { key: 'producer_byte_rate', value: 1, remove: false },
    { key: 'controller_mutation_rate', value: 0.001, remove: false },
  ]
  await admin.send('AlterClientQuotas', { entries: [{ entity, ops }], validateOnly: false })
  const bob = visitorOf(`${broker.consoleUrl}`, basic('bob'))
  expect(await bob.post('topics/listed/records', { value: 'x'.repeat(10_000) })).toMatchObject({
    offset: 0,
  })
  expect(await bob.post('topics/listed/records', { value: 'x' })).toMatch(/^429 .*for writing/)
  expect(await bob.post('topics', { name: 'first' })).toEqual({})
  expect(await bob.post('topics', { name: 'second' })).toMatch(/^429 .*for changing topics/)
})

it('without logins, writes only for this machine and its own pages', async () => {
  const origin = 'http://localhost:3000'
  const properties = { 'ottla.console.write': true, 'ottla.http.allowed.origins': origin }
  const open = await startBroker({ console: true, topics: ['t'], properties })
  const client = await clusterClient(open.bootstrapServers)
  const alone = await consoleFor(client)
  onTestFinished(async () => {
    await alone.close()
    client.close()
    await open.close()
  })
  for (const url of [`${open.consoleUrl}`, `${alone.urls.console}`]) {
    const send = (headers: Record<string, string>) =>
      visitorOf(url, headers).post('topics/t/records')
    expect(await send(REMOTE)).toMatch(
      /^403 a change from another machine needs a login, and .*SASL/,
    )
    expect((await visitorOf(url, REMOTE).get('session')).whyReadOnly).toMatch(/needs a login/)
    expect(await send({ origin })).toMatch(/^403 .*pages/)
    expect(await send({ origin: url })).toMatchObject({ topic: 't' })
    expect((await fetch(url)).headers.get('content-security-policy')).toBe("frame-ancestors 'none'")
  }
  expect(await open.records('t')).toHaveLength(2)
  expect(await visitorOf(`${open.consoleUrl}`).get('acls')).toEqual({ isEnabled: false, acls: [] })
})

describe('a request', () => {
  const from = (remoteAddress: string, headers: Record<string, string>) => ({
    remoteAddress,
    header: (name: string) => headers[name],
  })

  it.each([
    ['127.0.0.1', { host: 'localhost:8080' }, true],
    ['::1', { host: '[::1]:8080' }, true],
    ['::ffff:127.0.0.1', { host: '127.0.0.1' }, true],
    ['192.0.2.7', { host: 'localhost:8080' }, false],
    ['192.0.2.7', { host: 'localhost', 'x-forwarded-for': '127.0.0.1' }, false],
    ['127.0.0.1', { host: 'localhost', forwarded: 'for=192.0.2.7' }, false],
    ['127.0.0.1', { host: '127.0.0.1:8080', origin: 'https://proxy.example.com' }, false],
    ['127.0.0.1', { host: 'localhost.example.com:8080' }, false],
    ['127.0.0.1', { host: '127.0.0.1.example.com' }, false],
  ])('from %s with %o is local: %s', (address, headers, expected) => {
    expect(isLocal(from(address, headers))).toBe(expected)
  })

  it.each([
    [{ host: 'a:1' }, false],
    [{ host: 'a:1', origin: 'http://a:1' }, false],
    [{ host: 'a:1', origin: 'http://a:2' }, true],
    [{ host: 'a:1', origin: 'null' }, true],
    [{ host: 'inner', origin: 'https://outer', 'sec-fetch-site': 'same-origin' }, false],
    [{ host: 'a:1', 'sec-fetch-site': 'same-site' }, true],
  ])('with %o is foreign: %s', (headers, expected) => {
    expect(isForeign(from('127.0.0.1', headers))).toBe(expected)
  })
})

it('does not open a service on loopback to the visitors of other machines', async () => {
  const askFrom = async (remoteAddress: string, host: string) => {
    const http = { remoteAddress, header: () => undefined }
    const offers = { connect: { host, config: async () => 'served' } }
    return connectorConfig({
      writes: true,
      host: '0.0.0.0',
      http,
      offers,
    } as unknown as ConsoleRequest)
  }
  await expect(askFrom('192.0.2.7', '127.0.0.1')).rejects.toThrow('only for this machine')
  expect(await askFrom('127.0.0.1', '127.0.0.1')).toBe('served')
  expect(await askFrom('192.0.2.7', '0.0.0.0')).toBe('served')
})
