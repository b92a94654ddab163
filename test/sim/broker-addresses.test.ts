import { expect, it } from 'vitest'
import { isPlatformatic } from '../../src/broker/api/platformatic.ts'
import { Client } from './client.ts'
import { controllerOf, Machines, threeNodes } from './machines.ts'

const IDS = [0, 1, 2]
const ALL_TOPICS = { topics: null, allowAutoTopicCreation: false }

const clientAt = (run: Machines, id: number) =>
  new Client({ ...run.clientOptions('client'), addressOf: () => run.node(id).address })

it.each([
  ['127.0.0.1', undefined, '127.0.0.1'],
  ['localhost', undefined, 'localhost'],
  ['', undefined, 'localhost'],
  ['0.0.0.0', undefined, 'localhost'],
  ['[::]', undefined, 'localhost'],
  ['0.0.0.0', '127.0.0.1', '127.0.0.1'],
  ['0.0.0.0', '', 'localhost'],
  ['127.0.0.1', 'localhost', 'localhost'],
])('all nodes that listen on %j and advertise %j name %s', async (bound, told, host) => {
  const run = new Machines()
  for (const id of IDS) {
    run.add({
      'process.roles': 'broker,controller',
      'controller.quorum.voters': IDS.map((each) => `${each}@${controllerOf(each)}`).join(),
      listeners: `PLAINTEXT://${bound}:${9092 + id},CONTROLLER://${controllerOf(id)}`,
      ...(told === undefined ? {} : { 'advertised.listeners': `PLAINTEXT://${told}:${9092 + id}` }),
    })
  }
  await run.start(...IDS)
  await run.pass(500)
  const expected = IDS.map((id) => `${id} ${host}:${9092 + id}`)
  const coordinators = new Set<string>()
  for (const id of IDS) {
    const client = clientAt(run, id)
    const { brokers } = await run.finish(client.send('Metadata', 9, ALL_TOPICS))
    const described = await run.finish(client.send('DescribeCluster', 0, {}))
    for (const list of [brokers, described.brokers]) {
      const named = list.map((each) => `${each.nodeId ?? each.brokerId} ${each.host}:${each.port}`)
      expect(named.sort()).toEqual(expected)
    }
    const found = await run.finish(client.send('FindCoordinator', 3, { key: 'g', keyType: 0 }))
    coordinators.add(`${found.nodeId} ${found.host}:${found.port}`)
  }
  expect([...coordinators]).toEqual([expect.toBeOneOf(expected)])
})

it('lists a dead node to Platformatic for as long as Kafka would, and to nobody else', async () => {
  const run = await threeNodes({ voters: 3, replicas: [0, 1, 2] })
  const listedIn = async (version: number) => {
    const { brokers } = await run.finish(clientAt(run, 0).send('Metadata', version, ALL_TOPICS))
    return brokers.length
  }
  run.node(2).crash('process')
  await run.until(() => run.node(0).image?.brokers.get(2)?.fenced === true)
  await run.pass(8_000)
  // Platformatic announces itself only on its first connection, like kafkajs with version 6.
  expect([await listedIn(12), await listedIn(6)]).toEqual([3, 2])
  await run.pass(1_000)
  expect(await listedIn(12)).toBe(2)
  await run.start(2)
  await run.whole()
  await run.stop(2)
  await run.pass(100)
  expect(await listedIn(12)).toBe(2)
  const needs = (name: string) => isPlatformatic({ apiVersionsVersion: 3, software: { name } }, 12)
  expect(['platformatic-kafka', 'apache-kafka-java'].map(needs)).toEqual([true, false])
})
