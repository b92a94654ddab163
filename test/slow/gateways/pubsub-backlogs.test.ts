import type { Message } from '@google-cloud/pubsub'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { createAcls } from '../../../src/client/acls.ts'
import { deleteGroups, listGroups } from '../../../src/client/groups.ts'
import { moveShareGroup } from '../../../src/client/share-offsets.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { Orphans } from '../../../src/gateways/pubsub/delivery/orphans.ts'
import { Store } from '../../../src/gateways/pubsub/store.ts'
import { Operation, PatternType, Permission, ResourceType } from '../../../src/security/acls/acl.ts'
import { clusterClient } from '../../cluster-client.ts'
import { startReceiver } from '../../receiver.ts'
import { passwordOf, startGuardedGateway } from '../../unit/gateways/gateway.ts'
import { ONE_MESSAGE, restAt } from '../../unit/gateways/pubsub/rest-calls.ts'
import {
  type Clients,
  clientsFor,
  counted,
  NOT_FOUND,
  textsOf,
} from '../../unit/gateways/pubsub/subscriber.ts'

let broker: Awaited<ReturnType<typeof startBroker>>
let clients: Clients

beforeAll(async () => {
  broker = await startBroker({ pubsub: true })
  clients = await clientsFor(broker.pubsubUrl)
})

afterAll(async () => {
  await clients.close()
  await broker.close()
})

async function subscribed(settings = {}) {
  const topic = await clients.topic()
  return { topic, subscription: await topic.subscribe(settings) }
}

const keyed = (orderingKey: string, ...texts: string[]) =>
  texts.map((data) => ({ data, orderingKey }))

it('works while the clock stands still, and begins anew after a reset', async () => {
  for (const text of ['before', 'after']) {
    broker.clock.freeze()
    const topic = await clients.topic('still')
    const subscription = await topic.subscribe({}, 'still')
    const stream = subscription.stream()
    await topic.publish(text)
    await stream.has(1)
    await subscription.nack(stream.received)
    expect(await stream.has(2)).toEqual([text, text])
    await broker.reset()
    await stream.failure
  }
})

it('Pull without messages is answered before the deadline of the call', async () => {
  const { subscription } = await subscribed()
  const request = { subscription: subscription.name, maxMessages: 5 }
  const [none] = await clients.subscriber.pull(request, { timeout: 2_000 })
  expect(none.receivedMessages).toEqual([])
})

it('has 20,000 messages of a partition outstanding, and the next when one is done', async () => {
  const { topic, subscription } = await subscribed({ ackDeadlineSeconds: 600 })
  await topic.publish(counted(20_002))
  const held = []
  for (let all = await subscription.pull(); all.length > 0; all = await subscription.pull())
    held.push(...all)
  expect(held).toHaveLength(20_000)
  await subscription.ack(held.slice(-1))
  expect(await subscription.drain()).toEqual(['20000', '20001'])
})

it('the high-level client learns of each exactly-once acknowledgement', async () => {
  const { topic, subscription } = await subscribed({ enableExactlyOnceDelivery: true })
  const subscriber = clients.pubsub.subscription(subscription.id)
  onTestFinished(() => subscriber.close())
  const responses: string[] = []
  subscriber.on('message', async (message) => responses.push(await message.ackWithResponse()))
  await topic.publish(counted(200))
  await expect.poll(() => responses).toEqual(counted(200).map(() => 'SUCCESS'))
})

it('the high-level client learns which acknowledgements of a call have failed', async () => {
  const { topic, subscription } = await subscribed({ enableExactlyOnceDelivery: true })
  await topic.publish(counted(1_000))
  const flowControl = { maxMessages: 1_000 }
  const subscriber = clients.pubsub.subscription(subscription.id, { flowControl })
  onTestFinished(() => subscriber.close())
  const messages: Message[] = []
  subscriber.on('message', (message) => {
    if (messages.push(message) > 1_000) message.ack()
  })
  await expect.poll(() => messages.length).toBe(1_000)
  // More than a trailer can name.
  await subscription.nack(messages.slice(0, 900).map(({ ackId }) => ({ ackId })))
  const acks = await Promise.allSettled(messages.slice(0, 1_000).map((it) => it.ackWithResponse()))
  const expected = counted(1_000).map((_, index) => (index < 900 ? 'rejected' : 'fulfilled'))
  expect(acks.map(({ status }) => status)).toEqual(expected)
})

it('keeps a response below what gRPC clients take, and the rest without its topic', async () => {
  const { topic, subscription } = await subscribed()
  await topic.publish(counted(5).map(() => ({ data: Buffer.alloc(1_000_000) })))
  const { length } = await subscription.pull()
  expect(length).toBeLessThanOrEqual(3)
  await clients.publisher.deleteTopic({ topic: topic.name })
  expect((await subscription.drain()).length).toBe(5 - length)
})

it('thousands of messages that keep failing do not hold up a later one', async () => {
  const { topic, subscription } = await subscribed()
  await topic.publish(counted(3_000), 'good')
  const seen = new Set<string>()
  for (let round = 0; round < 12 && !seen.has('good'); round++) {
    const received = await subscription.pull()
    for (const text of textsOf(received)) seen.add(text)
    await subscription.nack(received)
  }
  expect(seen.size).toBe(3_001)
})

it('a key with 45,000 messages behind a stuck one holds up no other', async () => {
  const { topic, subscription } = await subscribed({ enableMessageOrdering: true })
  await topic.publish(counted(45_000).map((data) => ({ data, orderingKey: 'hot' })))
  await topic.publish(keyed('other', 'other'))
  const stuck = await subscription.pull(1)
  expect(await subscription.drain()).toEqual(['other'])
  await subscription.ack(stuck)
  expect(await subscription.drain()).toEqual(counted(45_000).slice(1))
})

it('a failing key holds up no other in 21,000 stretches', async () => {
  const { topic, subscription } = await subscribed({
    enableMessageOrdering: true,
    ackDeadlineSeconds: 600,
  })
  const numbers = counted(21_000)
  await broker.produce(
    topic.id,
    numbers.flatMap((n) => [
      { key: 'bad', value: n },
      { key: 'good', value: `g${n}` },
    ]),
  )
  await subscription.nack(await subscription.pull(1))
  const again = await subscription.pull(1)
  expect(await subscription.drain()).toEqual(counted(21_000, 'g'))
  const [{ name: snapshot }] = await clients.subscriber.createSnapshot({
    subscription: subscription.name,
  })
  await subscription.ack(again)
  expect(await subscription.drain()).toEqual(numbers.slice(1))
  await clients.subscriber.seek({ subscription: subscription.name, snapshot })
  expect((await subscription.drain()).filter((text) => !text.startsWith('g'))).toEqual(numbers)
})

it('a snapshot with more than 20,000 open messages has no more outstanding than that', async () => {
  const { topic, subscription: ordered } = await subscribed({ enableMessageOrdering: true })
  const unordered = await topic.subscribe({ ackDeadlineSeconds: 600 })
  await topic.publish(
    counted(21_000).map((data) => ({ data, orderingKey: 'hot' })),
    'other',
  )
  await ordered.pull(1)
  await ordered.drain()
  const [{ name: snapshot }] = await clients.subscriber.createSnapshot({
    subscription: ordered.name,
  })
  await clients.subscriber.seek({ subscription: unordered.name, snapshot })
  const stream = unordered.stream({ streamAckDeadlineSeconds: 600 })
  await stream.has(20_000)
  expect(await unordered.pull()).toEqual([])
  expect(stream.received).toHaveLength(20_000)
  await unordered.ack(stream.received.slice(-1_000))
  expect((await stream.has(21_000)).at(-1)).toBe('20999')
})

it('a group that no subscription has at two looks is deleted', async () => {
  const { topic, subscription } = await subscribed()
  await topic.publish('kept')
  const client = await clusterClient(broker.bootstrapServers)
  const orphans = new Orphans(client, new Store(client, quietLogger), quietLogger)
  onTestFinished(() => client.close())
  onTestFinished(() => orphans.close())
  const groupIds = async () => (await listGroups(client)).map(({ groupId }) => groupId)
  const orphan = 'ottla-pubsub-left-0123456789'
  for (const groupId of [orphan, 'ottla-pubsub-of-a-user']) {
    await moveShareGroup(client, groupId, [{ topic: topic.id, partition: 0, offset: 0 }])
  }
  const before = await groupIds()
  await orphans.check()
  expect(await groupIds()).toEqual(before)
  await orphans.check()
  expect(await groupIds()).toEqual(before.filter((groupId) => groupId !== orphan))
  expect(await subscription.drain()).toEqual(['kept'])
})

it('push gives up the line of a key when its leader has leased it again', async () => {
  const [receiver, client] = [await startReceiver(), await clusterClient(broker.bootstrapServers)]
  onTestFinished(() => client.close())
  onTestFinished(() => receiver.close())
  const gates: (() => void)[] = []
  const hook = receiver.hook(({ body }) =>
    `${body}` === '0' ? new Promise((resolve) => gates.push(() => resolve(200))) : 200,
  )
  const pushConfig = { pushEndpoint: hook.url, noWrapper: {} }
  const settings = { enableMessageOrdering: true, ackDeadlineSeconds: 600, pushConfig }
  const { topic, subscription } = await subscribed(settings)
  await topic.publish(keyed('k', '0', '1', '2'))
  await hook.received(1)
  // The leader forgets its leases, as a new one would.
  const group = (await listGroups(client)).find((it) => it.groupId.includes(`${subscription.id}-`))
  await moveShareGroup(client, group!.groupId, [{ topic: topic.id, partition: 0, offset: 0 }])
  await broker.clock.advance('2s')
  await topic.publish(keyed('k', '3'))
  await hook.received(2)
  for (const open of gates) open()
  expect((await hook.received(5)).map(({ body }) => `${body}`)).toEqual(['0', '0', '1', '2', '3'])
  await clients.subscriber.deleteSubscription({ subscription: subscription.name })
})

it('messages expire after the retention, and an unused subscription after its ttl', async () => {
  const { topic, subscription } = await subscribed({
    messageRetentionDuration: { seconds: 600 },
    expirationPolicy: { ttl: { seconds: 86_400 } },
  })
  await topic.publish('old')
  await broker.clock.advance('8m')
  await topic.publish('young')
  await broker.clock.advance('3m')
  expect(await subscription.drain()).toEqual(['young'])
  await broker.clock.advance('20h')
  await subscription.pull()
  await broker.clock.advance('20h')
  await subscription.pull()
  await broker.clock.advance('25h')
  const look = () => clients.subscriber.getSubscription({ subscription: subscription.name })
  await expect.poll(() => look().catch(({ code }) => code)).toBe(NOT_FOUND)
})

it('delivery and snapshots follow the rights and the quota of the user', async () => {
  const gateway = await startGuardedGateway({ pubsub: true })
  onTestFinished(() => gateway.close())
  const [admin, ann] = ['admin', 'ann'].map((user) =>
    restAt(gateway.broker.pubsubUrl, 'default', user),
  )
  const topic = await gateway.topic()
  const subscription = 'projects/default/subscriptions/guarded'
  await admin('PUT subscriptions/guarded', { topic: `projects/default/topics/${topic}` })
  await admin('PUT snapshots/others', { subscription })
  const pull = () =>
    ann('POST subscriptions/guarded:pull', { maxMessages: 1, returnImmediately: true })
  const seek = () =>
    ann('POST subscriptions/guarded:seek', { snapshot: 'projects/default/snapshots/others' })
  await gateway.allow('ann', 'READ', 'GROUP', 'guarded')
  expect((await pull()).status).toBe(403)
  expect(
    (await ann('POST subscriptions/guarded:acknowledge', { ackIds: ['a-0-0-1-1'] })).status,
  ).toBe(403)
  await gateway.allow('ann', 'READ', 'TOPIC', topic)
  expect((await seek()).status).toBe(403)
  expect((await ann('GET snapshots')).json).toEqual({})
  await gateway.allow('ann', 'READ', 'GROUP', 'others')
  expect((await seek()).status).toBe(200)
  expect((await ann('DELETE snapshots/others')).status).toBe(403)

  await gateway.limit('ann', 'consumer_byte_rate', 100)
  const large = { messages: [{ data: Buffer.alloc(100_000).toString('base64') }] }
  for (const body of [large, ONE_MESSAGE]) await admin(`POST topics/${topic}:publish`, body)
  expect((await pull()).json.receivedMessages).toHaveLength(1)
  expect((await pull()).json).toEqual({})
  const rest = await admin('POST subscriptions/guarded:pull', { maxMessages: 5 })
  expect(rest.json.receivedMessages).toMatchObject([{ message: ONE_MESSAGE.messages[0] }])
})

it('ACLs for all groups do not reach that of a subscription, and dead letters need READ', async () => {
  const gateway = await startGuardedGateway({ pubsub: true })
  onTestFinished(() => gateway.close())
  const { pubsubUrl, bootstrapServers } = gateway.broker
  const [admin, ann] = [restAt(pubsubUrl, 'default', 'admin'), restAt(pubsubUrl, 'default', 'ann')]
  const [topic, graveyard] = [await gateway.topic(), await gateway.topic()]
  await gateway.allow('ann', 'ALL', 'GROUP', '*')
  await gateway.allow('ann', 'READ', 'TOPIC', topic)
  await gateway.allow('ann', 'WRITE', 'TOPIC', graveyard)
  await ann('PUT subscriptions/guarded', {
    topic: `projects/default/topics/${topic}`,
    deadLetterPolicy: { deadLetterTopic: `projects/default/topics/${graveyard}` },
  })
  const login = {
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': 'PLAIN',
    'sasl.username': 'ann',
    'sasl.password': passwordOf('ann'),
  }
  const kafka = await clusterClient(bootstrapServers, { login })
  onTestFinished(() => kafka.close())
  const groupId = (await listGroups(kafka))[0]!.groupId
  const refused = { code: ErrorCode.GROUP_AUTHORIZATION_FAILED }
  const moving = moveShareGroup(kafka, groupId, [{ topic, partition: 0, offset: 0 }])
  await expect(moving).rejects.toMatchObject(refused)
  expect((await deleteGroups(kafka, [groupId])).get(groupId)).toMatchObject(refused)

  await createAcls(gateway.client, [
    {
      principal: 'User:ann',
      host: '*',
      operation: Operation.READ,
      permissionType: Permission.DENY,
      resourceType: ResourceType.TOPIC,
      resourceName: topic,
      patternType: PatternType.LITERAL,
    },
  ])
  await admin(`POST topics/${topic}:publish`, ONE_MESSAGE)
  for (let deliveryAttempt = 1; deliveryAttempt <= 6; deliveryAttempt++) {
    const request = { maxMessages: 1, returnImmediately: true }
    const { json } = await admin('POST subscriptions/guarded:pull', request)
    expect(json).toMatchObject({ receivedMessages: [{ deliveryAttempt }] })
    await gateway.broker.clock.advance('11s')
  }
})
