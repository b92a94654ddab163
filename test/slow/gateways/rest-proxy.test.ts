import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { json } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { committedOffsets } from '../../../src/client/committed-offsets.ts'
import { createPartitions } from '../../../src/client/topics.ts'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { clusterClient } from '../../cluster-client.ts'
import { callAt, startGateway } from '../../unit/gateways/gateway.ts'
import {
  instanceAt,
  kafkaOf,
  type ProxyRecord,
  produce,
} from '../../unit/gateways/rest-proxy/proxy.ts'

const PATIENCE = { timeout: 30_000, interval: 20 }
const numbers = (from: number, count: number) => Array.from({ length: count }, (_, at) => from + at)
const spread = (values: readonly number[]) => ({
  records: values.map((value) => ({ value, partition: value % 4 })),
})
const sorted = (values: Iterable<unknown>) => [...values].map(Number).sort((a, b) => a - b)

it.each(['the instance', 'kafkajs'])('shares a group with kafkajs, led by %s', async (leader) => {
  const gateway = await startGateway()
  onTestFinished(() => gateway.close())
  const topic = await gateway.topic(4)
  const instance = await instanceAt(gateway.url)
  const { kafka } = kafkaOf(gateway.broker.brokers)
  const consumer = kafka.consumer({
    groupId: instance.group,
    maxWaitTimeInMs: 20,
    heartbeatInterval: 50,
  })
  const seen: unknown[] = []
  const joins = [
    () => instance.subscribe(topic),
    async () => {
      await consumer.subscribe({ topic, fromBeginning: true })
      await consumer.run({ eachMessage: async ({ message }) => void seen.push(`${message.value}`) })
    },
  ]
  for (const join of leader === 'kafkajs' ? joins.reverse() : joins) await join()
  await expect.poll(instance.assigned, PATIENCE).toHaveLength(2)
  await produce(gateway.url, topic, 'json', spread(numbers(0, 8)))
  const own = await instance.values()
  await expect.poll(() => seen, PATIENCE).toHaveLength(4)
  await instance.call('DELETE')
  await produce(gateway.url, topic, 'json', spread(numbers(8, 4)))
  await expect.poll(() => sorted([...own, ...seen]), PATIENCE).toEqual(numbers(0, 12))
  await consumer.disconnect()
})

it('an instance reads and commits all when its coordinator and a leader die', async () => {
  const cluster = await startCluster({ brokers: 3, http: true })
  onTestFinished(() => cluster.close())
  await cluster.createTopics([{ name: 'orders', partitions: 4, replicationFactor: 3 }])
  const client = await clusterClient(cluster.bootstrapServers, { timeoutMs: 30_000 })
  onTestFinished(() => client.close())
  const group = 'billing'
  await committedOffsets(client, group)
  const found = await client.send('FindCoordinator', { keyType: 0, coordinatorKeys: [group] })
  const victim = cluster.nodes.find(({ id }) => id === found.coordinators[0]?.nodeId)!
  const [first = '', second = ''] = cluster.nodes.flatMap((node) =>
    node === victim ? [] : node.httpUrl,
  )
  await produce(second, 'orders', 'json', spread(numbers(0, 2_000)))
  const instance = await instanceAt(first, {}, { group })
  await instance.subscribe('orders')
  expect((await callAt(instance.uri.replace(first, second), 'GET', '/records')).status).toBe(404)
  const seen = new Set(await instance.values('timeout=30000&max_bytes=1000'))
  await victim.kill()
  const committedAfterPoll = async () => {
    const { status, json: records } = await instance.call('GET', '/records?timeout=200')
    if (status === 200) for (const { value } of records as ProxyRecord[]) seen.add(value)
    return (await committedOffsets(client, group)).map(({ offset }) => offset)
  }
  await expect.poll(committedAfterPoll, PATIENCE).toEqual([500, 500, 500, 500])
  expect(sorted(seen)).toEqual(numbers(0, 2_000))
})

it('an instance follows a pattern to new topics and partitions', async () => {
  const { url, topic: create, client, close } = await startGateway()
  onTestFinished(close)
  const instance = await instanceAt(url, { 'auto.offset.reset': 'latest' })
  await instance.post('/subscription', { topic_pattern: 'topic-.*' })
  const topic = await create()
  await produce(url, topic, 'json', spread([0]))
  expect(await instance.values()).toEqual([0])
  expect((await instance.call('GET', '/subscription')).json).toEqual({ topics: [topic] })
  await createPartitions(client, [{ name: topic, partitionCount: 2 }])
  await produce(url, topic, 'json', spread([1]))
  expect(await instance.values()).toEqual([1])
})

it('base_uri has the scheme of the port', async () => {
  const broker = await startBroker({ http: true, tls: true })
  onTestFinished(() => broker.close())
  const { httpUrl, ca } = broker
  const sent = request(`${httpUrl}/consumers/g`, { method: 'POST', ca }).end('{"name":"i"}')
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  expect(httpUrl).toMatch(/^https:/)
  expect(await json(response)).toMatchObject({ base_uri: `${httpUrl}/consumers/g/instances/i` })
})

it('base_uri can name another address', async () => {
  const properties = { 'ottla.http.advertised.url': 'https://node-1.example.com/kafka/' }
  const gateway = await startGateway({ properties })
  onTestFinished(() => gateway.close())
  const { uri } = await instanceAt(gateway.url, { name: 'i' }, { group: 'g' })
  expect(uri).toBe('https://node-1.example.com/kafka/consumers/g/instances/i')
})
