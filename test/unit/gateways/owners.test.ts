import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import type { BrokerLogger } from '../../../src/embed/contract/contract.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { type Hook, type Receiver, startReceiver } from '../../receiver.ts'
import { soon } from './events/clients.ts'
import { type Answer, startGuardedGateway, type TestGateway } from './gateway.ts'
import { restAt } from './pubsub/rest-calls.ts'
import { bearer, newUser, WITH_OAUTH } from './users.ts'

let gateway: TestGateway
let receiver: Receiver
let declared: Hook
const warnings: string[] = []

beforeAll(async () => {
  receiver = await startReceiver()
  declared = receiver.hook()
  const logger: BrokerLogger = {
    ...quietLogger,
    level: 'warn',
    warn: (fields) => void warnings.push(JSON.stringify(fields)),
    child: () => logger,
  }
  const [name, topic, url] = ['declared', 'declared', declared.url]
  const properties = {
    ...WITH_OAUTH,
    'ottla.webhooks.subscriptions': JSON.stringify({ name, topic, url }),
    'ottla.pubsub.subscriptions': JSON.stringify({
      name,
      topic,
      pushConfig: { pushEndpoint: url },
    }),
  }
  gateway = await startGuardedGateway({ pubsub: true, topics: [topic], logger, properties })
})
afterAll(() => gateway.close().finally(() => receiver.close()))

/** The same calls for both kinds. A subscription has the name of its topic. */
interface Kind {
  create(user: string, name: string, url: string): Promise<Answer>
  redirect(user: string, name: string, url: string): Promise<Answer>
  tune(user: string, name: string): Promise<Answer>
  adopt(user: string, name: string): Promise<Answer>
  status(name: string): Promise<{ owner: unknown; editors: unknown; problem: unknown }>
  valuesAt(hook: Hook): string[]
}

const webhook = (user: string, method: string, path: string, body?: object) =>
  gateway.call(method, `/v1/subscriptions${path}`, { user, body })
const WEBHOOKS: Kind = {
  create: (user, name, url) => webhook(user, 'POST', '', { name, topic: name, url }),
  redirect: (user, name, url) => webhook(user, 'PATCH', `/${name}`, { url }),
  tune: (user, name) => webhook(user, 'PATCH', `/${name}`, { timeoutMs: 5_000 }),
  adopt: (user, name) => webhook(user, 'POST', `/${name}/adopt`),
  status: async (name) => JSON.parse((await webhook('admin', 'GET', `/${name}`)).text),
  valuesAt: (hook) => hook.values().map(String),
}

const pubsub = (user: string) => restAt(gateway.broker.pubsubUrl, 'default', user)
const PUSH: Kind = {
  create: (user, name, pushEndpoint) =>
    pubsub(user)(`PUT subscriptions/${name}`, {
      topic: `projects/default/topics/${name}`,
      pushConfig: { pushEndpoint },
    }),
  redirect: (user, name, pushEndpoint) =>
    pubsub(user)(`POST subscriptions/${name}:modifyPushConfig`, { pushConfig: { pushEndpoint } }),
  tune: (user, name) =>
    pubsub(user)(`PATCH subscriptions/${name}`, {
      subscription: { ackDeadlineSeconds: 20 },
      updateMask: 'ackDeadlineSeconds',
    }),
  adopt: (user, name) => pubsub(user)(`POST subscriptions/${name}:adopt`),
  status: async (name) => {
    const owners: { subscription: string }[] = JSON.parse(
      (await pubsub('admin')('GET owners')).text,
    ).owners
    const found = owners.find(({ subscription }) => subscription.endsWith(`/${name}`))
    return { owner: null, editors: [], problem: null, ...(found ?? { problem: 'not listed' }) }
  },
  valuesAt: ({ requests }) => requests.map(({ body }) => atob(JSON.parse(`${body}`).message.data)),
}

describe.concurrent.each([
  ['a webhook', WEBHOOKS],
  ['a push subscription', PUSH],
])('%s', (_, kind) => {
  async function subscribed() {
    const [owner, name, hook] = [await newUser(gateway), await gateway.topic(), receiver.hook()]
    expect((await kind.create(owner.name, name, hook.url)).status).toBeLessThan(300)
    const write = (value: string) => gateway.broker.produce(name, [value])
    /** Writes a record, and resolves when the status and the log say why it waits. */
    const isHeld = async (value: string, reason: string) => {
      // Services in a process of their own know of the change by their next HTTP request.
      expect((await kind.status(name)).problem).toContain(reason)
      await write(value)
      await vi.waitUntil(
        () => warnings.some((line) => line.includes(`${name}"`) && line.includes(reason)),
        30_000,
      )
    }
    return { owner, name, hook, write, isHeld }
  }

  it('waits while its owner lacks a right or is deleted, and loses nothing', async ({ expect }) => {
    const { owner, name, hook, write, isHeld } = await subscribed()
    const { principal } = owner
    await write('first')
    await hook.received(1)
    const steps = [
      ['may not read the topic', () => owner.revoke('TOPIC'), () => owner.grant('TOPIC')],
      ['may not make a node open', () => owner.revoke('CLUSTER'), () => owner.grant('CLUSTER')],
      ['is deleted', owner.delete, owner.add],
    ] as const
    const values = ['first', ...steps.map(([reason]) => reason)]
    for (const [index, [reason, take, giveBack]] of steps.entries()) {
      await take()
      await isHeld(reason, `${principal} ${reason}`)
      expect(kind.valuesAt(hook)).toEqual(values.slice(0, index + 1))
      await giveBack()
      await hook.received(index + 2)
    }
    expect(kind.valuesAt(hook)).toEqual(values)
    expect(await kind.status(name)).toMatchObject({ owner: principal, problem: null })
  })

  it('keeps its owner, and needs the rights of who has redirected it', async ({ expect }) => {
    const { owner, name, isHeld } = await subscribed()
    const [editor, other] = [await newUser(gateway), receiver.hook()]
    await kind.tune('admin', name)
    await kind.redirect(editor.name, name, other.url)
    const ownership = { owner: owner.principal, editors: [editor.principal] }
    expect(await kind.status(name)).toMatchObject(ownership)
    await editor.delete()
    await isHeld('held', `${editor.principal}, who has edited it, is deleted`)
    expect(other.requests).toEqual([])
    const refused = await kind.redirect('admin', name, receiver.hook().url)
    expect([refused.status, refused.text]).toEqual([403, expect.stringContaining('adopts it')])
    expect((await kind.adopt('bob', name)).status).toBe(403)
    await owner.delete()
    expect((await kind.adopt('admin', name)).status).toBe(200)
    expect(await kind.status(name)).toMatchObject({ owner: 'User:admin', editors: [] })
    await other.received(1)
    expect(kind.valuesAt(other)).toEqual(['held'])
  })

  it('has no owner if it is declared', async ({ expect }) => {
    await expect.poll(() => kind.status('declared')).toMatchObject({ owner: null, problem: null })
  })
})

it('the state of a push subscription shows that it waits for a right', async () => {
  const [owner, name] = [await newUser(gateway), await gateway.topic()]
  await PUSH.create(owner.name, name, receiver.hook().url)
  await owner.revoke('GROUP')
  const { json } = await pubsub('admin')(`GET subscriptions/${name}`)
  expect(json).toMatchObject({ state: 'RESOURCE_ERROR' })
})

it('an owner who has logged in with a token is never taken for deleted', async () => {
  const [topic, hook] = [await gateway.topic(), receiver.hook()]
  await gateway.allow('robot', 'ALL', 'TOPIC', '*')
  await gateway.allow('robot', 'ALL', 'CLUSTER')
  const body = { name: topic, topic, url: hook.url }
  await gateway.call('POST', '/v1/subscriptions', {
    body,
    headers: { authorization: bearer('robot') },
  })
  await gateway.broker.produce(topic, ['one'])
  await hook.received(1)
  expect(await WEBHOOKS.status(topic)).toMatchObject({ owner: 'User:robot', problem: null })
})

it('a webhook that is stored without an owner delivers', async () => {
  const { broker } = gateway
  const [owner, name, hook] = [await newUser(gateway), await gateway.topic(), receiver.hook()]
  await WEBHOOKS.create(owner.name, name, hook.url)
  await owner.delete()
  const key = `subscription/${name}`
  const stored = await broker.records('_ottla_subscriptions')
  const latest = stored.findLast((record) => `${record.key}` === key)
  const value = JSON.stringify({ ...latest?.json<object>(), owner: undefined, editors: undefined })
  await broker.produce('_ottla_subscriptions', [{ key, value }])
  await soon(() => WEBHOOKS.status(name)).toMatchObject({ owner: null, editors: [], problem: null })
  await broker.produce(name, ['one'])
  await hook.received(1)
})
