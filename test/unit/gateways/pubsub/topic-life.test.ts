import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { listTopics } from '../../../../src/client/topics.ts'
import { startGateway, type TestGateway } from '../gateway.ts'
import { ONE_MESSAGE, type RestCall, restAt } from './rest-calls.ts'

let gateway: TestGateway
let rest: RestCall

beforeAll(async () => {
  gateway = await startGateway({ http: false, pubsub: true })
  rest = restAt(gateway.broker.pubsubUrl)
})

afterEach(() => gateway.broker.faults.clear())

afterAll(() => gateway.close())

async function done(call: string, body?: object): Promise<string> {
  const { status, text } = await rest(call, body)
  expect(status, text).toBe(200)
  return text
}

const isInKafka = async (id: string) =>
  (await listTopics(gateway.client)).some(({ name }) => name === id)

/** A topic and a subscription with this id, which has one message. */
async function withBacklog(id: string, settings = {}): Promise<void> {
  await done(`PUT topics/${id}`, {})
  await done(`PUT subscriptions/${id}`, { topic: `projects/default/topics/${id}`, ...settings })
  await done(`POST topics/${id}:publish`, ONE_MESSAGE)
}

/** Acknowledges all that there is, and returns how many messages that were. */
async function drain(id: string): Promise<number> {
  const pull = { maxMessages: 9, returnImmediately: true }
  const { receivedMessages = [] } = JSON.parse(await done(`POST subscriptions/${id}:pull`, pull))
  const ackIds = receivedMessages.map(({ ackId }: { ackId: string }) => ackId)
  if (ackIds.length > 0) await done(`POST subscriptions/${id}:acknowledge`, { ackIds })
  return ackIds.length
}

describe('a deleted topic', () => {
  it('leaves its subscriptions their messages, and takes no more', async () => {
    await withBacklog('kept')
    await done('DELETE topics/kept')
    for (const call of ['GET topics/kept', 'DELETE topics/kept']) {
      expect((await rest(call)).status).toBe(404)
    }
    expect((await rest('POST topics/kept:publish', ONE_MESSAGE)).status).toBe(404)
    await expect(gateway.broker.produce('kept', ['late'])).rejects.toThrow('max.message.bytes')
    expect(await done('GET topics')).not.toContain('kept')
    expect(await done('GET subscriptions/kept')).toContain('_deleted-topic_')
    expect(await drain('kept')).toBe(1)
    await done('DELETE subscriptions/kept')
    expect(await isInKafka('kept')).toBe(false)
  })

  it('leaves Kafka at once, unless acknowledged messages are retained', async () => {
    for (const retainAckedMessages of [false, true]) {
      const id = `retains-${retainAckedMessages}`
      await withBacklog(id, { retainAckedMessages })
      expect(await drain(id)).toBe(1)
      await done(`DELETE topics/${id}`)
      expect(await isInKafka(id)).toBe(retainAckedMessages)
    }
    await done('POST subscriptions/retains-true:seek', { time: '2000-01-01T00:00:00Z' })
    expect(await drain('retains-true')).toBe(1)
  })

  it('keeps the messages of its subscriptions however often it is created again', async () => {
    await withBacklog('again')
    for (const id of ['again-2', 'again-3', 'again-4']) {
      await done('DELETE topics/again')
      await done('PUT topics/again', { labels: { id } })
      await done(`PUT subscriptions/${id}`, { topic: 'projects/default/topics/again' })
      await done('POST topics/again:publish', ONE_MESSAGE)
    }
    expect((await done('GET topics')).match(/topics\/again"/g)).toHaveLength(1)
    expect(await done('GET subscriptions/again')).toContain('_deleted-topic_')
    for (const id of ['again', 'again-2', 'again-3', 'again-4']) {
      expect(await drain(id)).toBe(1)
      await done(`DELETE subscriptions/${id}`)
    }
    // A Kafka producer must not get a topic of the usual name, which no subscription reads.
    await expect(gateway.broker.produce('again', [{ value: 'a' }])).rejects.toThrow(
      /max.message.bytes/,
    )
    await done('DELETE topics/again')
    expect(await isInKafka('again')).toBe(false)
  })

  it('gives its name in Kafka to a new one, once its subscriptions have no messages', async () => {
    await withBacklog('drained')
    await done('DELETE topics/drained')
    expect(await drain('drained')).toBe(1)
    await done('PUT topics/drained', {})
    await done('POST topics/drained:publish', ONE_MESSAGE)
    expect(await drain('drained')).toBe(0)
    await done('DELETE subscriptions/drained')
    expect(await gateway.broker.records('drained')).toHaveLength(1)
  })

  it('stays for a snapshot to which a subscription can seek', async () => {
    await withBacklog('sought')
    await done('PUT snapshots/sought', { subscription: 'projects/default/subscriptions/sought' })
    expect(await drain('sought')).toBe(1)
    await done('DELETE topics/sought')
    await done('PUT topics/sought', {})
    await done('POST subscriptions/sought:seek', { snapshot: 'projects/default/snapshots/sought' })
    expect(await drain('sought')).toBe(1)
  })

  it('leaves Kafka when its last subscription expires', async () => {
    await withBacklog('forgotten')
    await done('DELETE topics/forgotten')
    await gateway.broker.clock.advance('32d')
    await expect.poll(() => isInKafka('forgotten')).toBe(false)
  })
})

describe('the settings of a new topic', () => {
  const labelled = { labels: { team: 'a' } }

  it('hold though its creation is cut off', async () => {
    const { faults } = gateway.broker
    faults.add({ api: 'CreateTopics', topic: 'cut', times: 1, action: { drop: 'after' } })
    await rest('PUT topics/cut', labelled)
    expect(faults.log).toHaveLength(1)
    expect((await rest('GET topics/cut')).json).toMatchObject(labelled)
  })

  it('are dropped if Kafka refuses it', async () => {
    const action = { error: 'POLICY_VIOLATION' } as const
    gateway.broker.faults.add({ api: 'CreateTopics', topic: 'refused', action })
    expect((await rest('PUT topics/refused', labelled)).status).toBe(400)
    await gateway.broker.createTopics([{ name: 'refused' }])
    expect(await done('GET topics/refused')).not.toContain('team')
  })
})
