import { pino } from 'pino'
import { expect, it, onTestFinished } from 'vitest'
import {
  createTopic,
  deleteTopics,
  describeTopics,
  listTopics,
} from '../../../src/client/topics.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { clusterClient } from '../../cluster-client.ts'
import { HOST } from '../../host.ts'
import { tool } from '../cli/tools/tool-run.ts'
import { visitorOf } from './console/visitor.ts'

const OWN = ['_ottla_queries', '_ottla_query_state_a', '_ottla_subscriptions']

/** Starts a broker with `orders`, the topics in `OWN` and one schema. */
async function started(schemas = '_schemas') {
  const warnings: string[] = []
  const write = (line: string) => {
    const { msg, owner } = JSON.parse(line)
    warnings.push(owner === undefined ? msg : `${msg} (${owner})`)
  }
  const broker = await startBroker({
    host: HOST,
    topics: ['orders'],
    schemaRegistry: true,
    console: true,
    http: true,
    logger: pino({ level: 'warn' }, { write }),
    properties: { 'ottla.console.write': true, 'ottla.schema.registry.topic': schemas },
  })
  onTestFinished(() => broker.close())
  const client = await clusterClient(broker.bootstrapServers)
  onTestFinished(() => client.close())
  const configs = new Map([['cleanup.policy', 'compact']])
  for (const name of OWN) await createTopic(client, { name, configs })
  const register = async (schema: string) => {
    const response = await fetch(`${broker.schemaRegistryUrl}/subjects/orders-value/versions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schema }),
    })
    expect(await response.json()).toMatchObject({ id: 1 })
  }
  await register('"string"')
  warnings.length = 0
  const variables = { KAFKA_BROKERS: broker.bootstrapServers }
  const ottla = (line: string) => tool(line.split(' '), { variables })
  const kafkaTopics = (line: string) =>
    ottla(`kafka-topics --bootstrap-server ${broker.bootstrapServers} ${line}`)
  const names = async () =>
    (await listTopics(client)).map(({ name }) => name).filter((name) => !name.startsWith('__'))
  return { broker, client, warnings, register, ottla, kafkaTopics, names }
}

it('clients are told that they are internal, except the one that Kafka has too', async () => {
  const { client, names } = await started()
  for (const topics of [await listTopics(client), await describeTopics(client, await names())]) {
    const ordinary = topics.filter(({ isInternal }) => !isInternal)
    expect(ordinary.map(({ name }) => name)).toEqual(['_schemas', 'orders'])
  }
})

it.each(['_schemas', 'registry'])('lists and patterns leave them out, with %s', async (schemas) => {
  const { broker, ottla, kafkaTopics, names } = await started(schemas)
  const get = async (path: string) => JSON.parse(await (await fetch(broker.httpUrl + path)).text())
  expect(JSON.parse((await ottla('topic list -o json')).stdout)).toMatchObject([{ name: 'orders' }])
  expect((await ottla('topic list --internal')).stdout).toContain(schemas)
  expect((await kafkaTopics('--list --exclude-internal')).stdout).toBe('orders\n')
  expect(await get('/topics')).toEqual(['orders'])
  const [{ cluster_id: cluster }] = (await get('/v3/clusters')).data
  expect((await get(`/v3/clusters/${cluster}/topics`)).data).toMatchObject([
    { topic_name: 'orders' },
  ])

  for (const change of ['--alter --partitions 2', '--delete']) {
    expect(await kafkaTopics(`${change} --topic (?!__).*`)).toMatchObject({
      code: 0,
      stderr: expect.stringContaining([...OWN, schemas].join(', ')),
    })
  }
  expect(await kafkaTopics('--delete --exclude-internal --topic .*')).toMatchObject({ code: 0 })
  expect(await names()).toEqual([...OWN, schemas])
})

it('commands delete those that are named, and the log tells what is lost', async () => {
  const { ottla, kafkaTopics, names, warnings } = await started()
  await kafkaTopics('--delete --topic _ottla_query_.*')
  await kafkaTopics('--delete --exclude-internal --topic _ottla_subscriptions,.*')
  expect(await names()).toEqual(['_ottla_queries', '_schemas'])
  await ottla('topic delete _schemas')
  expect(await names()).toEqual(['_ottla_queries'])
  expect(warnings).toEqual([
    'a topic with the state of a service was deleted (webhooks)',
    expect.stringContaining('ids will be given out again'),
  ])
})

it('the registry warns when it finds its schemas gone, but not after a reset', async () => {
  const { broker, client, register, warnings } = await started()
  await broker.reset()
  await register('"int"')
  expect(warnings).toEqual([])
  await deleteTopics(client, ['_schemas'])
  warnings.length = 0
  await register('"long"')
  expect(warnings).toEqual([expect.stringContaining('ids will be given out again')])
})

it('the console marks them, and neither deletes, trims nor fills them', async () => {
  const { broker, names } = await started()
  const web = visitorOf(`${broker.consoleUrl}`)
  const marked = { name: '_schemas', isInternal: true, owner: 'the Schema Registry' }
  expect(await web.get('topics')).toContainEqual(expect.objectContaining(marked))
  expect(await web.get('topics/_schemas')).toMatchObject(marked)
  for (const name of [...OWN, '_schemas']) {
    const answers = await Promise.all([
      web.delete(`topics/${name}`),
      web.post(`topics/${name}/trim`, { offsets: [{ partition: 0, offset: 1 }] }),
      web.post(`topics/${name}/partitions`, { partitions: 2 }),
      web.post(`topics/${name}/records`, { value: 'x' }),
    ])
    for (const answer of answers) expect(answer).toMatch(/^403 \w+ has the (state|secrets) of /)
  }
  expect(await names()).toEqual([...OWN, '_schemas', 'orders'])
})
