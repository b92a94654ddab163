import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { commitOffsets } from '../../../../src/client/committed-offsets.ts'
import type { KafkaClient } from '../../../../src/client/kafka-client.ts'
import { deleteTopics } from '../../../../src/client/topics.ts'
import { type EmbeddedBroker, startBroker } from '../../../../src/embed/index.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { visitorOf } from './visitor.ts'

let broker: EmbeddedBroker
let cluster: KafkaClient
let web: ReturnType<typeof visitorOf>

beforeAll(async () => {
  broker = await startBroker({ console: true, properties: { 'ottla.console.write': true } })
  cluster = await clusterClient(broker.bootstrapServers)
  web = visitorOf(`${broker.consoleUrl}`)
})

afterAll(async () => {
  cluster.close()
  await broker.close()
})

async function create(name: string, value: string): Promise<void> {
  await broker.createTopics([{ name, partitions: 1, configs: { 'ottla.key.index': true } }])
  await broker.produce(name, [{ key: 'k', value }])
}

async function createAgain(name: string): Promise<void> {
  await deleteTopics(cluster, [name])
  await create(name, 'new')
}

it('views of records name their topic, and refuse a later one of its name', async () => {
  await create('t', 'old')
  const { topicId } = await web.get('topics/t')
  const views = ['records?', 'records/0/0?', 'key?key=k&']
  for (const view of views) expect(await web.get(`topics/t/${view}`)).toMatchObject({ topicId })
  await createAgain('t')
  for (const view of [...views, 'records/0/0/copy?', 'export?', 'export-size?']) {
    expect(await web.get(`topics/t/${view}topicId=${topicId}`), view).toMatch(/^409 .* again/)
  }
  expect(await web.post(`topics/t/records/0/0/resend?topicId=${topicId}`)).toMatch(/^409 /)
  expect(await broker.records('t')).toHaveLength(1)
})

it.each(['records', 'export'])('%s: fails if the topic is replaced meanwhile', async (view) => {
  await create(view, 'old')
  broker.faults.add({ api: 'Fetch', topic: view, times: 1, action: { hang: true } })
  const outcome = web.get(`topics/${view}/${view}`)
  await vi.waitFor(() => expect(broker.faults.log).toHaveLength(1))
  await createAgain(view)
  broker.faults.clear()
  expect(await outcome).toMatch(/ was deleted and created again/)
})

it.each(['groups', 'topics/read/groups'])('%s opens while a group is deleted', async (view) => {
  await broker.createTopics(['read'])
  for (const groupId of ['stays', 'goes']) {
    await commitOffsets(cluster, { groupId }, [{ topic: 'read', partition: 0, offset: 0 }])
  }
  const held = broker.faults.add({ api: 'ConsumerGroupDescribe', action: { hang: true } })
  const opening = web.get(view)
  await broker.waitForFault(held)
  await cluster.send('DeleteGroups', { groupsNames: ['goes'] })
  broker.faults.clear()
  expect(await opening).toContainEqual(expect.objectContaining({ groupId: 'stays', lag: 0 }))
})
