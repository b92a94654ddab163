import '../../../cloud-sdks.ts'
import { PubSub, type protos } from '@google-cloud/pubsub'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { describeConfigs, ResourceType } from '../../../../src/client/configs.ts'
import { deleteTopics, listTopics } from '../../../../src/client/topics.ts'
import type { Code } from '../../../../src/gateways/pubsub/status.ts'
import { pubsubOptions } from '../../../cloud-sdks.ts'
import { startReceiver } from '../../../receiver.ts'
import { basic, startGuardedGateway } from '../gateway.ts'
import {
  data,
  fresh,
  idOf,
  PROJECT,
  refused,
  type Subscription,
  startWithClients,
} from './admin-calls.ts'

const DAY = 86_400

const {
  gateway,
  log,
  pubsub,
  publisher,
  subscriber,
  schemas,
  newTopic,
  subscribe,
  publish,
  close,
} = await startWithClients()

afterAll(close)

const seconds = (count: number) => ({ seconds: String(count), nanos: 0 })

async function retentionOf(topic: string): Promise<number> {
  const resource = { type: ResourceType.topic, name: idOf(topic) }
  const [entries] = await describeConfigs(gateway.client, [resource])
  return Number(entries?.find(({ name }) => name === 'retention.ms')?.value) / 1_000
}

describe('a topic', () => {
  it('is created, updated by a mask, and deleted', async () => {
    const name = await newTopic({ labels: { team: 'a' }, messageRetentionDuration: seconds(600) })
    await refused(publisher.createTopic({ name }), 'ALREADY_EXISTS', `(resource=${idOf(name)})`)
    await pubsub.topic(name).setMetadata({ messageRetentionDuration: seconds(9 * DAY) })
    const [topic] = await publisher.getTopic({ topic: name })
    expect(topic).toMatchObject({
      labels: { team: 'a' },
      messageRetentionDuration: seconds(9 * DAY),
    })
    expect(await retentionOf(name)).toBe(9 * DAY)

    const update = (...paths: string[]) =>
      publisher.updateTopic({ topic: { name }, updateMask: { paths } })
    expect((await update('labels'))[0].labels).toEqual({})
    await refused(update(), 'INVALID_ARGUMENT', 'update_mask')
    await refused(update('name'), 'INVALID_ARGUMENT', 'not mutable')
    await refused(update('colour'), 'INVALID_ARGUMENT', 'not a known Topic field')

    await publish(name, { data })
    await publisher.deleteTopic({ topic: name })
    await refused(publish(name, { data }), 'NOT_FOUND', `(resource=${idOf(name)})`)
    await refused(publisher.deleteTopic({ topic: name }), 'NOT_FOUND')
    expect(await pubsub.topic(name).exists()).toEqual([false])
  })

  it('may have any legal name in any project, and is listed in pages', async () => {
    const ids = ['a.b', 'a_b', 'a~b', 'a+b', 'a%b', 'a-b', 'x'.repeat(255), `${'x'.repeat(254)}y`]
    const of = (project: string) => ids.map((id) => `projects/${project}/topics/${id}`).sort()
    const all = ['default', 'other', 'example.com:other'].flatMap(of)
    await Promise.all(all.map((name) => newTopic({ name })))
    // A second message in a topic would have another id.
    const firstIds = await Promise.all(all.map((name) => publish(name, { data })))
    expect(new Set(firstIds.flat()).size).toBe(1)

    const project = 'projects/other'
    const [page, next] = await publisher.listTopics(
      { project, pageSize: 3 },
      { autoPaginate: false },
    )
    const [rest] = await publisher.listTopics({ project, pageToken: next?.pageToken ?? '' })
    expect(page).toHaveLength(3)
    expect([...page, ...rest].map(({ name }) => name)).toEqual(of('other'))
    await refused(publisher.listTopics({ project, pageToken: 'x' }), 'INVALID_ARGUMENT')
    const inKafka = (await listTopics(gateway.client)).map(({ name }) => name)
    expect(inKafka).toEqual(expect.arrayContaining(['a-b', 'goog.other.a-b']))
    const [ofDefault] = await pubsub.getTopics()
    expect(ofDefault.map(({ name }) => name).filter((name) => !/name-/.test(name))).toEqual(
      of('default'),
    )
  })

  it('is any Kafka topic, and loses its settings with that', async () => {
    const name = `${PROJECT}/topics/${await gateway.topic(3, { 'retention.ms': 60_000 })}`
    await pubsub.topic(name).setMetadata({ labels: { from: 'kafka' } })
    const subscription = await subscribe(name)
    expect(await retentionOf(name)).toBe(7 * DAY)
    await refused(
      publish(name, { data: Buffer.alloc(2e6) }),
      'INVALID_ARGUMENT',
      'max.message.bytes',
    )

    await deleteTopics(gateway.client, [idOf(name)])
    await gateway.broker.createTopics([{ name: idOf(name) }])
    expect((await publisher.getTopic({ topic: name }))[0].labels).toEqual({})
    const [after] = await subscriber.getSubscription({ subscription: subscription.name })
    expect(after.topic).toBe('_deleted-topic_')
    expect((await publisher.listTopicSubscriptions({ topic: name }))[0]).toEqual([])
  })

  it('is refused with what is invalid, or not served', async () => {
    for (const id of ['ab', '1abc', 'google', 'a b', 'x'.repeat(256), '_ottla_pubsub', 'abc/def']) {
      await refused(
        newTopic({ name: `${PROJECT}/topics/${id}` }),
        'INVALID_ARGUMENT',
        'resource name',
      )
    }
    await refused(newTopic({ labels: { Upper: 'a' } }), 'INVALID_ARGUMENT', 'labels')
    await refused(newTopic({ messageRetentionDuration: seconds(599) }), 'INVALID_ARGUMENT')
    await refused(newTopic({ kmsKeyName: 'key' }), 'UNIMPLEMENTED', 'kms_key_name')
    const ingestionDataSourceSettings = { awsKinesis: {} }
    await refused(newTopic({ ingestionDataSourceSettings }), 'UNIMPLEMENTED', 'ingestion')
    await refused(
      newTopic({ messageTransforms: [{ javascriptUdf: {} }] }),
      'UNIMPLEMENTED',
      'transforms',
    )
    await refused(pubsub.topic('abc').iam.getPolicy(), 'UNIMPLEMENTED', 'GetIamPolicy')
  })
})

describe('a published message', () => {
  it('is a record with the time of the test clock, and keeps its id', async () => {
    const { clock } = gateway.broker
    const topic = `${PROJECT}/topics/${await gateway.topic(4)}`
    const subscription = await subscribe(topic)
    await clock.advance('1h')
    const beforeMs = clock.now()
    const attributes = { type: 'ü', googclient_traceparent: '00' }
    const messageId = await pubsub
      .topic(topic)
      .publishMessage({ data, attributes, orderingKey: 'k' })
    const [record] = await gateway.broker.records(idOf(topic))
    expect([
      `${record?.key}`,
      `${record?.value}`,
      `${record?.headers.find(({ key }) => key === 'type')?.value}`,
    ]).toEqual(['k', 'data', 'ü'])

    const [{ receivedMessages }] = await subscriber.pull({
      subscription: subscription.name,
      maxMessages: 1,
    })
    const message = receivedMessages?.[0]?.message
    expect(message).toMatchObject({ messageId, data, attributes, orderingKey: 'k' })
    expect(Number(message?.publishTime?.seconds)).toBeGreaterThanOrEqual(
      Math.floor(beforeMs / 1_000),
    )
  })

  it('keeps its place among those of its key', async () => {
    const name = await gateway.topic(4)
    const topic = pubsub.topic(name, { messageOrdering: true, batching: { maxMessages: 7 } })
    const numbers = Array.from({ length: 300 }, (_, number) => number)
    const ids = await Promise.all(
      numbers.map((json) =>
        topic.publishMessage({ json: [json], orderingKey: `key-${json % 10}` }),
      ),
    )
    expect(new Set(ids).size).toBe(300)
    const records = await gateway.broker.records(name)
    for (let key = 0; key < 10; key++) {
      const own = records.filter((record) => `${record.key}` === `key-${key}`)
      expect(own.map(({ value }) => JSON.parse(`${value}`)[0])).toEqual(
        numbers.filter((each) => each % 10 === key),
      )
    }
  })
})

describe('a subscription', () => {
  it('has the defaults of the service', async () => {
    const topic = await newTopic({ messageRetentionDuration: seconds(DAY) })
    expect(await subscribe(topic, { name: '' })).toMatchObject({
      name: expect.stringMatching(/^projects\/default\/subscriptions\/[a-z]/),
      topic,
      state: 'ACTIVE',
      ackDeadlineSeconds: 10,
      pushConfig: { pushEndpoint: '' },
      messageRetentionDuration: seconds(7 * DAY),
      topicMessageRetentionDuration: seconds(DAY),
      expirationPolicy: { ttl: seconds(31 * DAY) },
      retryPolicy: null,
    })
    const policies = {
      retryPolicy: {},
      expirationPolicy: {},
      deadLetterPolicy: { deadLetterTopic: topic },
    }
    expect(await subscribe(topic, { enableExactlyOnceDelivery: true, ...policies })).toMatchObject({
      ackDeadlineSeconds: 60,
      retryPolicy: { minimumBackoff: seconds(10), maximumBackoff: seconds(600) },
      expirationPolicy: { ttl: null },
      deadLetterPolicy: { maxDeliveryAttempts: 5 },
    })
  })

  it('is updated, detached and deleted', async () => {
    const topic = await newTopic()
    const { name } = await subscribe(topic, { labels: { a: 'b' }, retryPolicy: {} })
    await refused(subscribe(topic, { name }), 'ALREADY_EXISTS')
    const update = async (fields: Subscription, ...paths: string[]) =>
      (
        await subscriber.updateSubscription({
          subscription: { name, ...fields },
          updateMask: { paths },
        })
      )[0]
    await pubsub
      .subscription(name)
      .setMetadata({ ackDeadlineSeconds: 30, messageRetentionDuration: 20 * DAY })
    expect(await retentionOf(topic)).toBe(20 * DAY)
    const retryPolicy = { minimumBackoff: seconds(1), maximumBackoff: seconds(2) }
    expect(await update({ retryPolicy }, 'retry_policy.minimum_backoff')).toMatchObject({
      ackDeadlineSeconds: 30,
      labels: { a: 'b' },
      retryPolicy: { minimumBackoff: seconds(1), maximumBackoff: seconds(600) },
    })
    expect((await update({}, 'retry_policy', 'bigquery_config')).retryPolicy).toBeNull()
    for (const path of ['topic', 'filter', 'enable_message_ordering']) {
      await refused(update({}, path), 'INVALID_ARGUMENT', 'not mutable')
    }

    await pubsub.detachSubscription(name)
    expect(await pubsub.subscription(name).detached()).toEqual([true])
    expect((await publisher.listTopicSubscriptions({ topic }))[0]).toEqual([])
    await subscriber.deleteSubscription({ subscription: name })
    await refused(subscriber.getSubscription({ subscription: name }), 'NOT_FOUND')
    await refused(subscriber.deleteSubscription({ subscription: name }), 'NOT_FOUND')
  })

  it('is listed in its project and on its topic', async () => {
    const topic = await newTopic()
    const name = 'projects/elsewhere/subscriptions/a~b'
    await subscribe(topic, { name })
    const [listed] = await subscriber.listSubscriptions({ project: 'projects/elsewhere' })
    expect(listed).toMatchObject([{ name, topic }])
    expect((await publisher.listTopicSubscriptions({ topic }))[0]).toEqual([name])
    await subscriber.createSnapshot({ name: `${PROJECT}/snapshots/snap`, subscription: name })
    expect((await publisher.listTopicSnapshots({ topic }))[0]).toEqual([
      `${PROJECT}/snapshots/snap`,
    ])
  })

  it('changes between push and pull, and keeps the version of its format', async () => {
    const receiver = await startReceiver()
    onTestFinished(() => receiver.close())
    const pushEndpoint = receiver.hook().url
    const attributes = { 'x-goog-version': 'v1beta2' }
    const { name: subscription } = await subscribe(await newTopic(), {
      pushConfig: { pushEndpoint, attributes },
    })
    const modified = async (pushConfig: protos.google.pubsub.v1.IPushConfig) => {
      await subscriber.modifyPushConfig({ subscription, pushConfig })
      return (await subscriber.getSubscription({ subscription }))[0].pushConfig
    }
    const noWrapper = { writeMetadata: true }
    expect(await modified({ pushEndpoint, noWrapper })).toMatchObject({
      pushEndpoint,
      attributes,
      noWrapper,
    })
    await refused(modified({ pushEndpoint, attributes: { a: 'b' } }), 'INVALID_ARGUMENT')
    expect(await modified({})).toMatchObject({ pushEndpoint: '' })
    const exactlyOnce = { enableExactlyOnceDelivery: true, pushConfig: { pushEndpoint } }
    await refused(subscribe(await newTopic(), exactlyOnce), 'INVALID_ARGUMENT', 'Exactly-once')
  })

  it('is refused with what is invalid, or not served', async () => {
    const topic = await newTopic()
    const cases: [Subscription, Code, string][] = [
      [{ topic: fresh('topics') }, 'NOT_FOUND', 'name-'],
      [{ deadLetterPolicy: { deadLetterTopic: fresh('topics') } }, 'NOT_FOUND', 'name-'],
      [
        { deadLetterPolicy: { deadLetterTopic: topic, maxDeliveryAttempts: 4 } },
        'INVALID_ARGUMENT',
        'attempts',
      ],
      [{ ackDeadlineSeconds: 9 }, 'INVALID_ARGUMENT', 'ack_deadline_seconds'],
      [{ ackDeadlineSeconds: 601 }, 'INVALID_ARGUMENT', 'ack_deadline_seconds'],
      [{ messageRetentionDuration: seconds(32 * DAY) }, 'INVALID_ARGUMENT', 'retention'],
      [{ expirationPolicy: { ttl: seconds(DAY - 1) } }, 'INVALID_ARGUMENT', 'ttl'],
      [
        { expirationPolicy: { ttl: seconds(DAY) }, messageRetentionDuration: seconds(2 * DAY) },
        'INVALID_ARGUMENT',
        'greater',
      ],
      [
        { retryPolicy: { minimumBackoff: seconds(3), maximumBackoff: seconds(2) } },
        'INVALID_ARGUMENT',
        'backoff',
      ],
      [{ filter: 'attributes.a =' }, 'INVALID_ARGUMENT', 'filter'],
      [{ filter: `attributes:${'a'.repeat(246)}` }, 'INVALID_ARGUMENT', 'filter'],
      [{ pushConfig: { pushEndpoint: 'no url' } }, 'INVALID_ARGUMENT', 'endpoint'],
      [{ bigqueryConfig: { table: 't' } }, 'UNIMPLEMENTED', 'BigQuery'],
      [{ cloudStorageConfig: { bucket: 'b' } }, 'UNIMPLEMENTED', 'Cloud Storage'],
    ]
    for (const [fields, code, text] of cases) await refused(subscribe(topic, fields), code, text)
    expect((await publisher.listTopicSubscriptions({ topic }))[0]).toEqual([])
  })
})

it('detached and the tags of a snapshot have no effect, and each is warned of once', async () => {
  const topic = await newTopic()
  for (const name of [fresh('snapshots'), fresh('snapshots')]) {
    const { name: subscription, detached } = await subscribe(topic, { detached: true })
    expect(detached).toBe(false)
    await subscriber.createSnapshot({ name, subscription, tags: { a: 'b' } })
    expect((await subscriber.getSnapshot({ snapshot: name }))[0].topic).toBe(topic)
  }
  await expect
    .poll(() => log.map(({ message }) => message).filter((text) => text.includes('no effect')))
    .toEqual([expect.stringContaining('detached'), expect.stringContaining('tags')])
})

it('the pages of revisions neither repeat nor skip one when others come and go', async () => {
  const name = fresh('schemas')
  const schema = { type: 'AVRO', definition: '"int"' } as const
  const [oldest] = await schemas.createSchema({ parent: PROJECT, schemaId: idOf(name), schema })
  const commit = async () => (await schemas.commitSchema({ name, schema }))[0].revisionId
  const ids = [await commit(), await commit(), await commit()]
  const page = async (pageToken?: string | null) => {
    const request = { name, pageSize: 2, pageToken }
    const [items, next] = await schemas.listSchemaRevisions(request, { autoPaginate: false })
    return { ids: items.map(({ revisionId }) => revisionId), token: next?.pageToken }
  }
  const first = await page()
  expect(first.ids).toEqual([ids[2], ids[1]])
  await schemas.deleteSchemaRevision({ name: `${name}@${oldest.revisionId}` })
  await commit()
  expect(await page(first.token)).toEqual({ ids: [ids[0]], token: undefined })
})

describe('the Node client', () => {
  it('logs in as the guide says', async () => {
    const guarded = await startGuardedGateway({ http: false, pubsub: true })
    const options = pubsubOptions(guarded.broker.pubsubUrl)
    const login = {
      'grpc.callInvocationTransformer': (call: { metadata: Map<string, string> }) => {
        call.metadata.set('authorization', basic('admin'))
        return call
      },
    }
    const [anonymous, admin] = [new PubSub(options), new PubSub({ ...options, ...login })]
    onTestFinished(async () => {
      await Promise.all([anonymous.close(), admin.close()])
      await guarded.close()
    })
    await refused(anonymous.createTopic('orders'), 'UNAUTHENTICATED')
    const [topic] = await admin.createTopic('orders')
    expect(await topic.publishMessage({ data })).toMatch(/^\d+$/)
  })
})
