import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { Producer } from '../../../src/client/producer.ts'
import { subscriptionsAt } from '../../../src/embed/contract/subscriptions.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { selfSigned } from '../../../src/security/self-signed.ts'
import { type Receiver, startReceiver } from '../../receiver.ts'
import { passwordOf, startGuardedGateway, type TestGateway } from './gateway.ts'

const TOPIC = '_ottla_subscriptions'

let gateway: TestGateway
let receiver: Receiver
let folder: string

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ottla-webhooks-'))
  gateway = await startGuardedGateway()
  receiver = await startReceiver()
})

afterAll(async () => {
  await gateway.close()
  await receiver.close()
  rmSync(folder, { recursive: true })
})

const as = (username: string) =>
  subscriptionsAt(gateway.url, { user: { username, password: passwordOf(username) } })

describe('the rights for a subscription', () => {
  it('are one on the cluster, READ on the topic and WRITE for dead letters', async () => {
    const topic = await gateway.topic()
    const wanted = { name: 'anns', topic, url: receiver.hook().url }
    await expect(subscriptionsAt(gateway.url).list()).rejects.toMatchObject({ status: 401 })
    await expect(as('ann').list()).rejects.toThrow('DESCRIBE_CONFIGS on the cluster')
    await expect(as('ann').create(wanted)).rejects.toThrow('ALTER_CONFIGS on the cluster')
    await gateway.allow('ann', 'ALTER_CONFIGS', 'CLUSTER')
    await expect(as('ann').create(wanted)).rejects.toThrow(`may not read the topic ${topic}`)
    await expect(as('ann').create({ ...wanted, topic: 'none' })).rejects.toThrow('may not read')
    await gateway.allow('ann', 'READ', 'TOPIC', topic)
    await expect(as('ann').create(wanted)).rejects.toThrow('write to the topic dlq.webhooks.anns')
    await gateway.allow('ann', 'WRITE', 'TOPIC', '*')
    const named = { ...wanted, deadLetterTopic: 'new' }
    await expect(as('ann').create(named)).rejects.toThrow('you may not create it')
    await as('ann').create(wanted)
    await expect(as('ann').redrive('anns')).rejects.toThrow('read the topic dlq.webhooks.anns')

    await gateway.allow('bob', 'ALTER_CONFIGS', 'CLUSTER')
    expect(await as('bob').list()).toEqual([])
    await expect(as('bob').delete('anns')).rejects.toMatchObject({ status: 404 })
    await gateway.allow('bob', 'DESCRIBE', 'TOPIC', topic)
    expect(await as('bob').pause('anns')).toMatchObject({ state: 'paused' })
    const url = receiver.hook().url
    await expect(as('bob').change('anns', { url })).rejects.toMatchObject({ status: 403 })
    await expect(as('bob').rotate('anns')).rejects.toMatchObject({ status: 403 })
  })

  it('give nobody the topic with the secrets', async () => {
    const topic = await gateway.topic()
    await as('admin').create({ name: 'admins', topic, url: receiver.hook().url })
    for (const [method, path] of [
      ['GET', `/v1/topics/${TOPIC}/events?from=start`],
      ['GET', `/topics/${TOPIC}/partitions/0/records?offset=0`],
      ['POST', `/v1/topics/${TOPIC}/records`],
    ] as const) {
      const body = method === 'POST' ? [1] : undefined
      expect((await gateway.call(method, path, { user: 'admin', body })).status).toBe(403)
    }
  })
})

describe('the stored form of a subscription', () => {
  it('is read in version 1, and ignored if a user could not have asked for it', async () => {
    const topic = await gateway.topic()
    const hook = receiver.hook()
    const stored = {
      ...{ version: 1, name: 'stored', id: '0123456789abcdef', topic, url: hook.url, filter: '' },
      ...{ concurrency: 10, orderedByKey: false, retryDelaysMs: [5_000], maxAttempts: 2 },
      ...{ timeoutMs: 15_000, deadLetterTopic: 'letters', payload: 'json', createdAt: 1 },
      ...{ state: 'active', secret: `whsec_${'A'.repeat(32)}`, previousSecret: null },
      ...{ lastFailure: null, problem: null, redrive: null, addedLater: true },
      deadLetters: { topicId: '', offsets: [] },
    }
    const invalid = [{ version: 2 }, { topic: TOPIC }, { concurrency: 1e6 }, { url: 'file:///' }]
    const records = [
      ...invalid.map((fields, index) => ({ ...stored, name: `invalid-${index}`, ...fields })),
      stored,
    ].map((each) => ({
      topic: TOPIC,
      key: `subscription/${each.name}`,
      value: JSON.stringify(each),
    }))
    const producer = new Producer(gateway.client)
    for (const { topic: to, key, value } of [
      { topic: TOPIC, key: 'subscription/broken', value: '{' },
      { topic, key: 'k', value: '1' },
      ...records,
    ]) {
      await producer.send({ topic: to, key: Buffer.from(key), value: Buffer.from(value) })
    }
    await producer.flush()
    const names = (await as('admin').list()).map(({ name }) => name)
    expect(names.filter((name) => !name.startsWith('a'))).toEqual(['stored'])
    const [request] = await hook.received(1)
    expect(request?.headers['webhook-id']).toMatch(/^msg_0123456789abcdef_0_0_[\da-z]+$/)
  })
})

describe('subscriptions in the configuration', () => {
  const KEY = 'ottla.webhooks.subscriptions'

  it('deliver from the start on, also over TLS with a private CA', async () => {
    const { privateKey: key, certificate: cert } = await selfSigned(['127.0.0.1'], Date.now())
    const secure = await startReceiver({ key, cert })
    const hook = secure.hook()
    const declared = JSON.stringify([{ name: 'declared', topic: 'orders', url: hook.url }], null, 2)
    const [file, caFile] = [join(folder, 'subscriptions.json'), join(folder, 'ca.pem')]
    writeFileSync(file, `\ufeff${declared.replaceAll('\n', '\r\n')}`, 'utf16le')
    writeFileSync(caFile, cert)
    const properties = { [KEY]: file, 'ottla.webhooks.ssl.ca.location': caFile }
    const broker = await startBroker({ http: true, topics: ['orders'], properties })
    try {
      const headers = { 'content-type': 'application/json' }
      await fetch(`${broker.httpUrl}/v1/topics/orders/records`, {
        method: 'POST',
        headers,
        body: '1',
      })
      await hook.received(1)
      expect(hook.values()).toEqual([1])
    } finally {
      await broker.close()
      await secure.close()
    }
  })

  it('stop the start if they are invalid, with the cause and without a secret', async () => {
    const value = JSON.stringify([{ name: 'n', topic: 't', url: 'nowhere', secret: 'whsec_short' }])
    const starting = startBroker({ http: true, properties: { [KEY]: value } })
    await expect(starting).rejects.toThrow(
      `startBroker: ${KEY} cannot be used: in subscription 1, url must be a URL`,
    )
  })
})
