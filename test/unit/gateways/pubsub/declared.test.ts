import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { deleteTopics } from '../../../../src/client/topics.ts'
import type { StartBrokerOptions } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { Store } from '../../../../src/gateways/pubsub/store.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { ONE_MESSAGE, restAt } from './rest-calls.ts'

const KEY = 'ottla.pubsub.subscriptions'

async function start(properties: Record<string, string | number>, options?: StartBrokerOptions) {
  const broker = await startBroker({ pubsub: true, properties, ...options })
  onTestFinished(() => broker.close())
  return { broker, rest: restAt(broker.pubsubUrl) }
}

describe('declared resources of Pub/Sub', () => {
  it('exist for the first call, also after a reset, and miss no record', async () => {
    const { broker, rest } = await start({
      'ottla.pubsub.topics': 'plain, projects/other/topics/far',
      [KEY]: 'billing:orders, near : projects/other/topics/far,',
    })
    expect(await broker.records('plain')).toEqual([])
    for (const value of ['first', 'second']) {
      await broker.produce('orders', [value])
      const { json } = await rest('POST subscriptions/billing:pull', { maxMessages: 9 })
      expect(json).toMatchObject({ receivedMessages: [{ message: { data: btoa(value) } }] })
      expect((await rest('GET topics/plain')).status).toBe(200)
      expect((await restAt(broker.pubsubUrl, 'other')('GET subscriptions/near')).status).toBe(200)
      expect((await rest('PUT topics/later', {})).status).toBe(200)
      await broker.reset()
    }
    expect((await rest('POST topics/later:publish', ONE_MESSAGE)).status).toBe(404)
  })

  it('leave the partitions to the topics of the options', async () => {
    const topics = [{ name: 'orders', partitions: 3 }]
    const { broker } = await start({ [KEY]: 'billing:orders' }, { topics })
    const [position] = await broker.produce('orders', [{ value: 'v', partition: 2 }])
    expect(position?.partition).toBe(2)
  })

  it('are read from a file, and brought up to date', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-pubsub-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const declared = {
      name: 'billing',
      topic: 'orders',
      deadLetterPolicy: { deadLetterTopic: 'dead' },
    }
    const first = await start({ [KEY]: JSON.stringify([declared]) })
    await first.rest('POST topics/orders:publish', ONE_MESSAGE)
    const file = join(folder, 'subscriptions.json')
    writeFileSync(
      file,
      `\ufeff${JSON.stringify([{ ack_deadline_seconds: 20, ...declared }])}\r\n`,
      'utf16le',
    )
    const { rest } = await start({ [KEY]: file }, { snapshot: first.broker.snapshot() })
    expect((await rest('GET subscriptions/billing')).json).toMatchObject({
      ackDeadlineSeconds: 20,
      deadLetterPolicy: { deadLetterTopic: 'projects/default/topics/dead' },
    })
    const { json } = await rest('POST subscriptions/billing:pull', { maxMessages: 1 })
    expect(json).toMatchObject({ receivedMessages: [{ deliveryAttempt: 1 }] })
  })

  it.each([
    ['ottla.pubsub.topics', 'ab\u001bc', 'name=projects/default/topics/ab\\u001bc'],
    [KEY, 'billing:orders,audit', 'subscription 2 is not NAME:TOPIC'],
    [KEY, 'billing:orders,billing:other', 'twice'],
    [KEY, '[{"name":"abc","topic":"def","ackDeadline":20}]', 'ackDeadline'],
    [KEY, '[{"name":"abc","topic":"def","filter":"a ="}]', 'filter'],
    [KEY, 'missing.json', 'nor a file'],
  ])('stop the start if %s is %s', async (key, value, reason) => {
    await expect(start({ [key]: value })).rejects.toThrow(reason)
  })
})

describe('the number of resources', () => {
  it('has a limit, for which topics that Kafka has deleted do not count', async () => {
    const limits = { 'ottla.pubsub.max.topics': 1, 'ottla.pubsub.max.subscriptions': 1 }
    const { broker, rest } = await start(limits)
    const subscription = { topic: 'projects/default/topics/one' }
    expect((await rest('PUT topics/one', {})).status).toBe(200)
    expect((await rest('PUT subscriptions/one', subscription)).status).toBe(200)
    expect((await rest('PUT topics/two', {})).text).toContain('ottla.pubsub.max.topics')
    expect((await rest('PUT subscriptions/two', subscription)).status).toBe(429)
    const client = await clusterClient(broker.bootstrapServers)
    onTestFinished(() => client.close())
    await deleteTopics(client, ['one'])
    expect((await rest('PUT topics/two', {})).status).toBe(200)
  })
})

describe('the store of Pub/Sub', () => {
  it('does not decide again when it finds the records of its decision', async () => {
    const { broker } = await start({})
    const client = await clusterClient(broker.bootstrapServers)
    onTestFinished(() => client.close())
    const [store, other] = [new Store(client, quietLogger), new Store(client, quietLogger)]
    const records = [store.revisions.put({ name: 'name', definition: '"int"', createdMs: 1 })]
    const result = await store.change(async () => {
      if (store.revisions.size > 0) throw new Error('it exists')
      await other.write(() => records)
      return { records, result: 'created' }
    })
    expect(result).toBe('created')
  })
})
