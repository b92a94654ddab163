import { afterAll, expect, it, onTestFinished } from 'vitest'
import { committedOffsets } from '../../../../src/client/committed-offsets.ts'
import { startGuardedGateway } from '../gateway.ts'
import { instanceAt, produce, refusal } from './proxy.ts'

const properties = { 'ottla.http.max.consumer.instances': 2 }
const gateway = await startGuardedGateway({ properties })
afterAll(() => gateway.close())
const { url, call, allow } = gateway
const [open, secret] = [await gateway.topic(), await gateway.topic()]
for (const topic of [open, secret]) {
  await produce(url, topic, 'json', { records: [{ value: topic }] }, 'admin')
}
await allow('ann', 'READ', 'TOPIC', open)
await allow('ann', 'WRITE', 'TOPIC', open)
for (const user of ['ann', 'bob']) await allow(user, 'READ', 'GROUP', 'shared')

it('shows and changes only what the user may', async () => {
  const as = (method: string, path: string, body?: object) =>
    call(method, path, { user: 'ann', body })
  expect((await call('GET', '/topics')).status).toBe(401)
  expect((await as('GET', '/topics')).json).toEqual([open])
  expect((await as('GET', `/topics/${open}`)).json).toMatchObject({ configs: {} })
  const cluster = `/v3/clusters/${(await gateway.client.metadata([])).clusterId}`
  expect((await as('GET', `${cluster}/topics`)).json).toMatchObject({
    data: [{ topic_name: open }],
  })
  for (const [method, path, body] of [
    ['GET', `/topics/${secret}`],
    ['GET', '/topics/none'],
    ['GET', `/topics/${secret}/partitions/0/records?offset=0`],
    ['POST', `/topics/${secret}`, {}],
    ['POST', '/consumers/other', {}],
    ['POST', `${cluster}/topics`, { topic_name: 'new' }],
    ['PATCH', `${cluster}/topics/${open}`, { partitions_count: 2 }],
    ['DELETE', `${cluster}/topics/${open}`],
    ['GET', `${cluster}/topics/${open}/configs`],
    ['PUT', `${cluster}/broker-configs/num.io.threads`, { value: 9 }],
    ['GET', `${cluster}/consumer-groups/other/lags`],
    ['POST', `${cluster}/topics/${secret}/records`, {}],
    ['POST', `${cluster}/topics/${secret}/records:batch`, {}],
  ] as const) {
    expect(refusal(await as(method, path, body)), path).toMatch(/^40301/)
  }
})

it('asks for the rights that the registry asks for', async () => {
  const topic = await gateway.topic()
  await allow('ann', 'WRITE', 'TOPIC', topic)
  const avro = (user: string, schema: string) =>
    produce(url, topic, 'avro', { value_schema: schema, records: [{ value: 1 }] }, user)
  await avro('admin', '"int"')
  expect(refusal(await avro('ann', '"int"'))).toMatch(/^40301 you may not read schemas/)
  await allow('ann', 'READ', 'TOPIC', '_schemas')
  expect((await avro('ann', '"int"')).status).toBe(200)
  expect(refusal(await avro('ann', '"long"'))).toMatch(/^40301 you may not register schemas/)
})

it('a tenant registers a schema only with WRITE on its subject', async () => {
  const tenants = await startGuardedGateway({
    properties: { 'ottla.schema.registry.acls.enable': true },
  })
  onTestFinished(() => tenants.close())
  const topic = await tenants.topic()
  await tenants.allow('ann', 'WRITE', 'TOPIC', topic)
  await tenants.allow('ann', 'READ', 'TOPIC', `${topic}-value`)
  const avro = (user: string, schema: string) =>
    produce(tenants.url, topic, 'avro', { value_schema: schema, records: [{ value: 1 }] }, user)
  await avro('admin', '"int"')
  expect((await avro('ann', '"int"')).status).toBe(200)
  // The second attempt would find a schema that the first has registered.
  for (let attempt = 0; attempt < 2; attempt++) {
    expect(refusal(await avro('ann', '"long"'))).toMatch(/^40301 User is denied operation WRITE/)
  }
  await tenants.allow('ann', 'WRITE', 'TOPIC', `${topic}-value`)
  expect((await avro('ann', '"long"')).status).toBe(200)
})

it('an instance reads what its user may, within the quota, until it expires', async () => {
  const instance = await instanceAt(url, {}, { group: 'shared', user: 'ann' })
  expect(refusal(await instance.call('DELETE', '', { user: 'bob' }))).toMatch(/^40403/)
  const offsets = [{ topic: secret, partition: 0, offset: 0 }]
  for (const [path, body] of [
    ['/subscription', { topics: [secret] }],
    ['/assignments', { partitions: offsets }],
    ['/offsets', { offsets }],
  ] as const) {
    expect(refusal(await instance.call('POST', path, { body }))).toMatch(/^40301/)
  }
  await instance.post('/subscription', { topic_pattern: 'topic-.*' })
  expect(await instance.values()).toEqual([open])

  await gateway.limit('ann', 'consumer_byte_rate', 10)
  const large = { value: 'x'.repeat(5_000) }
  await produce(url, open, 'json', { records: [large, large] }, 'ann')
  expect(await instance.poll('max_bytes=1')).toHaveLength(1)
  expect(refusal(await instance.call('GET', '/records'))).toMatch(/^429 your quota/)

  await instanceAt(url, {}, { group: 'shared', user: 'bob' })
  const third = () => call('POST', '/consumers/shared', { user: 'bob' })
  expect(refusal(await third())).toMatch(/^503 .* ottla.http.max.consumer.instances/)
  await gateway.broker.clock.advance(300_000)
  expect(refusal(await instance.call('GET', '/records'))).toMatch(/^40403 .* expired/)
  expect((await third()).status).toBe(200)
  expect(await committedOffsets(gateway.client, 'shared')).toMatchObject([
    { topic: open, offset: 2 },
  ])
})
