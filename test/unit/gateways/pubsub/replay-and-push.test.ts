import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { TransactionalProducer } from '../../../../src/client/transactional-producer.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { type Receiver, startReceiver } from '../../../receiver.ts'
import { withUnknownCommit } from '../unknown-commit.ts'
import {
  ALREADY_EXISTS,
  type Clients,
  clientsFor,
  counted,
  FAILED_PRECONDITION,
  INVALID_ARGUMENT,
  NOT_FOUND,
  UNAVAILABLE,
} from './subscriber.ts'

const DAY_SECONDS = 86_400

let broker: Awaited<ReturnType<typeof startBroker>>
let clients: Clients
let receiver: Receiver

beforeAll(async () => {
  broker = await startBroker({ pubsub: true })
  clients = await clientsFor(broker.pubsubUrl)
  receiver = await startReceiver()
})

afterAll(async () => {
  await clients.close()
  await broker.close()
  await receiver.close()
})

const snapshotNamed = (id: string) => `projects/default/snapshots/${id}`

function seek({ name }: { name: string }, to: number | string) {
  const target =
    typeof to === 'string'
      ? { snapshot: snapshotNamed(to) }
      : { time: { seconds: Math.floor(to / 1_000), nanos: (to % 1_000) * 1_000_000 } }
  return clients.subscriber.seek({ subscription: name, ...target })
}

async function takeSnapshot({ name: subscription }: { name: string }, id: string) {
  return (await clients.subscriber.createSnapshot({ subscription, name: snapshotNamed(id) }))[0]
}

describe('Seek to a time', () => {
  it('brings back what the subscription or its topic retains, and nothing else', async () => {
    const topic = await clients.topic()
    await topic.publish('before')
    const retaining = await topic.subscribe({ retainAckedMessages: true })
    const plain = await topic.subscribe()
    await topic.publish('a', 'b', 'c')
    await retaining.drain()
    await plain.ack((await plain.pull()).slice(1, 2))
    await Promise.all([seek(retaining, 0), seek(plain, 0)])
    expect(await retaining.drain()).toEqual(['a', 'b', 'c'])
    expect(await plain.drain()).toEqual(['a', 'c'])

    await clients.publisher.updateTopic({
      topic: { name: topic.name, messageRetentionDuration: { seconds: DAY_SECONDS } },
      updateMask: { paths: ['message_retention_duration'] },
    })
    await seek(plain, 0)
    expect(await plain.drain()).toEqual(['before', 'a', 'b', 'c'])
  })

  it('reaches an open stream, voids its ack ids, and purges with a time ahead', async () => {
    const topic = await clients.topic()
    const subscription = await topic.subscribe()
    await topic.publish('a')
    await broker.clock.advance('1s')
    const betweenMs = broker.clock.now()
    await topic.publish('b')
    const stream = subscription.stream({ maxOutstandingMessages: 2 })
    await stream.has(2)
    await seek(subscription, betweenMs)
    expect(await stream.has(3)).toEqual(['a', 'b', 'b'])
    await subscription.ack(stream.received.slice(0, 2))
    await subscription.nack(stream.received.slice(2))
    await stream.has(4)
    await seek(subscription, betweenMs + 3_600_000)
    await topic.publish('c')
    expect(await stream.has(5)).toEqual(['a', 'b', 'b', 'b', 'c'])
  })
})

describe('a snapshot', () => {
  it('has the unacknowledged messages and later ones, for subscriptions of its topic', async () => {
    const topic = await clients.topic()
    const subscription = await topic.subscribe()
    await topic.publish(counted(7))
    const received = await subscription.pull(6)
    await subscription.ack(received.filter((_, index) => [0, 2, 3, 5].includes(index)))
    await takeSnapshot(subscription, 'gaps')
    await subscription.ack(received)
    await topic.publish('later')
    await subscription.drain()
    const newcomer = await topic.subscribe()
    for (const each of [subscription, newcomer]) {
      await seek(each, 'gaps')
      expect(await each.drain()).toEqual(['1', '4', '6', 'later'])
    }
    const stranger = await (await clients.topic()).subscribe()
    await expect(seek(stranger, 'gaps')).rejects.toMatchObject({ code: FAILED_PRECONDITION })
    await expect(seek(stranger, 'none')).rejects.toMatchObject({ code: NOT_FOUND })
    await expect(seek(stranger, '')).rejects.toMatchObject({ code: INVALID_ARGUMENT })
  })

  it('finds its oldest message behind aborted records', async () => {
    const topic = await clients.topic()
    const subscription = await topic.subscribe()
    const client = await clusterClient(broker.bootstrapServers)
    onTestFinished(() => client.close())
    const producer = new TransactionalProducer(client, { transactionalId: 'aborting' })
    await producer.init()
    await producer.begin()
    const large = { topic: topic.id, partition: 0, key: null, value: Buffer.alloc(20_000) }
    await (await producer.send(large)).delivery
    await producer.abort()
    await broker.produce(topic.id, [{ partition: 0, value: 'old' }])
    const publishedSeconds = broker.clock.now() / 1_000
    await broker.clock.advance('1h')
    const { expireTime } = await takeSnapshot(subscription, 'aborted')
    expect(Number(expireTime?.seconds) - publishedSeconds).toBeCloseTo(7 * DAY_SECONDS, -2)
  })

  it('is created and deleted without an error if the response to the commit is lost', async () => {
    const subscription = await (await clients.topic()).subscribe()
    const { name: snapshot = null } = await withUnknownCommit(broker, 'ottla-pubsub', () =>
      takeSnapshot(subscription, 'once'),
    )
    await withUnknownCommit(broker, 'ottla-pubsub', () =>
      clients.subscriber.deleteSnapshot({ snapshot }),
    )
    await expect(seek(subscription, 'once')).rejects.toMatchObject({ code: NOT_FOUND })
  })

  it('is administered, and lives for 7 days from its oldest message', async () => {
    const { subscriber } = clients
    const topic = await clients.topic()
    const subscription = await topic.subscribe()
    await topic.publish('old')
    const publishedSeconds = broker.clock.now() / 1_000
    await broker.clock.advance('2d')
    const { name = '', expireTime } = await takeSnapshot(subscription, 'aging')
    expect(Number(expireTime?.seconds) - publishedSeconds).toBeCloseTo(7 * DAY_SECONDS, -2)
    await expect(takeSnapshot(subscription, 'aging')).rejects.toMatchObject({
      code: ALREADY_EXISTS,
    })

    const labels = { team: 'a' }
    await subscriber.updateSnapshot({
      snapshot: { name, labels },
      updateMask: { paths: ['labels'] },
    })
    const [found] = await subscriber.getSnapshot({ snapshot: name })
    expect(found).toMatchObject({ topic: topic.name, labels, expireTime })
    const [unnamed] = await subscriber.createSnapshot({ subscription: subscription.name })
    const listed = async () =>
      (await subscriber.listSnapshots({ project: 'projects/default' }))[0].map((each) => each.name)
    expect(await listed()).toEqual(expect.arrayContaining([name, unnamed.name]))
    await subscriber.deleteSnapshot({ snapshot: unnamed.name })
    expect(await listed()).not.toContain(unnamed.name)

    await broker.clock.advance((5 * DAY_SECONDS - 1_800) * 1_000)
    const tooOld = takeSnapshot(subscription, 'too-old')
    await expect(tooOld).rejects.toMatchObject({ code: FAILED_PRECONDITION })
    await broker.clock.advance('1h')
    expect(await listed()).not.toContain(name)
  })
})

describe('push', () => {
  const dataOf = ({ body }: { body: Buffer }) => atob(JSON.parse(`${body}`).message.data)

  it('sends the envelope, retries after the backoff, and makes a dead letter', async () => {
    const hook = receiver.hook(() => 203)
    const graveyard = await clients.topic()
    const letters = await graveyard.subscribe()
    const topic = await clients.topic()
    const subscription = await topic.subscribe({
      pushConfig: { pushEndpoint: hook.url },
      deadLetterPolicy: { deadLetterTopic: graveyard.name },
      retryPolicy: { minimumBackoff: { seconds: 600 } },
    })
    await topic.publish({ data: 'hello', attributes: { a: 'b' } })
    const [first] = await hook.received(1)
    const { messageId, publishTime } = JSON.parse(`${first?.body}`).message
    expect(JSON.parse(`${first?.body}`)).toEqual({
      deliveryAttempt: 1,
      message: {
        attributes: { a: 'b' },
        data: btoa('hello'),
        messageId: expect.stringMatching(/^\d+$/),
        message_id: messageId,
        publishTime: expect.stringMatching(/^\d{4}-.*Z$/),
        publish_time: publishTime,
      },
      subscription: subscription.name,
    })
    for (let count = 2; count <= 5; count++) {
      await broker.clock.advance('11m')
      await hook.received(count)
    }
    expect(await letters.pull(1, false)).toHaveLength(1)
    expect(hook.requests).toHaveLength(5)
  })

  it('without a wrapper sends the data, and the attributes that can be headers', async () => {
    const hook = receiver.hook()
    const topic = await clients.topic()
    const pushConfig = { pushEndpoint: hook.url, noWrapper: { writeMetadata: true } }
    const { name } = await topic.subscribe({ pushConfig })
    const attributes = { 'Content-Type': 'text/plain', Host: 'other', 'a b': 'c', broken: 'a\nb' }
    await topic.publish({ data: 'raw', attributes })
    const [{ body, headers } = { body: '', headers: {} }] = await hook.received(1)
    expect(`${body}`).toBe('raw')
    expect(headers).toMatchObject({
      'content-type': 'text/plain',
      host: `127.0.0.1:${receiver.port}`,
      'x-goog-pubsub-subscription-name': name,
    })
    expect(headers).not.toHaveProperty('broken')
  })

  it('takes the status 102 as an acknowledgement', async () => {
    const hook = receiver.hook((_request, response) => void response.writeProcessing())
    const topic = await clients.topic()
    await topic.subscribe({ enableMessageOrdering: true, pushConfig: { pushEndpoint: hook.url } })
    await topic.publish(counted(2).map((data) => ({ data, orderingKey: 'k' })))
    expect((await hook.received(2)).map(dataOf)).toEqual(counted(2))
  })

  it('keeps the order of a key through a failure, and gives way to pull', async () => {
    const hook = receiver.hook(() => (hook.requests.length === 3 ? 500 : 200))
    const topic = await clients.topic()
    const subscription = await topic.subscribe({ enableMessageOrdering: true })
    const stream = subscription.stream()
    await stream.ping()
    const configure = (pushConfig: object) =>
      clients.subscriber.modifyPushConfig({ subscription: subscription.name, pushConfig })
    await configure({ pushEndpoint: hook.url })
    expect((await stream.failure).code).toBe(FAILED_PRECONDITION)
    await expect(subscription.pull()).rejects.toMatchObject({ code: FAILED_PRECONDITION })
    await topic.publish(counted(20).map((data) => ({ data, orderingKey: 'k' })))
    expect((await hook.received(21)).map(dataOf)).toEqual(['0', '1', '2', ...counted(20).slice(2)])

    await configure({})
    await topic.publish('pulled')
    expect((await subscription.pull(5, false)).map(({ message }) => `${message?.data}`)).toEqual([
      'pulled',
    ])
    await expect(configure({ pushEndpoint: 'file:///a' })).rejects.toMatchObject({
      code: INVALID_ARGUMENT,
    })
  })
})

it('a restored broker has the acknowledgements of then, and ends its streams', async () => {
  const topic = await clients.topic()
  const subscription = await topic.subscribe()
  await topic.publish('acked', 'open')
  await subscription.ack(await subscription.pull(1))
  const saved = broker.snapshot()
  await subscription.drain()
  const stream = subscription.stream()
  await stream.ping()
  await broker.restore(saved)
  expect((await stream.failure).code).toBe(UNAVAILABLE)
  expect(await subscription.drain()).toEqual(['open'])
})
