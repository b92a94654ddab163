import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { createInterface } from 'node:readline'
import { afterAll, describe, expect, it } from 'vitest'
import { JsonStream } from '../../../../src/gateways/http/rest-proxy/v3/json-stream.ts'
import { callAt, startGateway } from '../gateway.ts'
import { instanceAt, kafkaOf, produce, refusal } from './proxy.ts'

interface Resource {
  readonly metadata: { readonly self: string }
  readonly data: readonly Resource[]
}

const gateway = await startGateway({ properties: { 'auto.create.topics.enable': false } })
afterAll(() => gateway.close())
const { url } = gateway
const cluster =
  ((await gateway.call('GET', '/v3/clusters')).json as Resource).data[0]?.metadata.self ?? ''
const call = (method: string, path: string, body?: unknown) =>
  callAt(cluster, method, path, { body })
const get = async (path: string) => (await call('GET', path)).json

it('creates, describes, configures and deletes a topic', async () => {
  const configs = [{ name: 'retention.ms', value: '5000000' }]
  const topic = { topic_name: 'made', partitions_count: 2, configs }
  expect((await call('POST', '/topics', { ...topic, validate_only: true })).status).toBe(200)
  const created = await call('POST', '/topics', topic)
  expect([created.status, created.headers.get('location')]).toEqual([201, `${cluster}/topics/made`])
  expect(created.json).toMatchObject({
    kind: 'KafkaTopic',
    partitions_count: 2,
    replication_factor: 1,
  })
  expect(await get('/topics/made')).toEqual(created.json)
  expect(refusal(await call('POST', '/topics', topic))).toMatch(/^40002 .* already exists/)
  await call('PATCH', '/topics/made', { partitions_count: 3 })
  expect(await get('/topics/made/partitions/2')).toMatchObject({ partition_id: 2 })

  const retention = '/topics/made/configs/retention.ms'
  expect(await get(retention)).toMatchObject({ value: '5000000', source: 'DYNAMIC_TOPIC_CONFIG' })
  await call('PUT', retention, { value: 6_000_000 })
  const data = [{ name: 'retention.ms', operation: 'DELETE' }]
  await call('POST', '/topics/made/configs:alter', { data, validate_only: true })
  expect(await get(retention)).toMatchObject({ value: '6000000' })
  expect(refusal(await call('PUT', retention, { value: 'long' }))).toMatch(/^40002 .*retention.ms/)
  await call('POST', '/topics/made/configs:alter', { data })
  expect(await get(retention)).toMatchObject({ is_default: true })

  expect((await call('DELETE', '/topics/made')).status).toBe(204)
  expect(refusal(await call('GET', '/topics/made'))).toMatch(/^40403/)
})

it('shows lag, and every link leads to its resource or says that it is not served', async () => {
  const topic = await gateway.topic()
  await produce(url, topic, 'json', { records: [{}, {}, {}] })
  const instance = await instanceAt(url)
  await instance.subscribe(topic)
  await instance.post('/offsets', { offsets: [{ topic, partition: 0, offset: 0 }] })
  const group = `/consumer-groups/${instance.group}`
  expect(await get(group)).toMatchObject({ state: 'STABLE', type: 'CLASSIC' })
  expect(await get(`${group}/lags`)).toMatchObject({
    data: [{ topic_name: topic, current_offset: 1, log_end_offset: 3, lag: 2 }],
  })
  expect(await get(`${group}/lag-summary`)).toMatchObject({ max_lag: 2, total_lag: 2 })
  const links = new Set([cluster])
  for (const link of links) {
    const { status, text, json } = await callAt(link, 'GET', '')
    if (status === 501) expect(link).toMatch(/(acls|reassignment|partition-replicas)$/)
    else expect((json as Resource).metadata?.self, text).toBe(link)
    for (const [found] of text.matchAll(/(?<=")http:[^"]+/g)) {
      if (!found.includes('configs/')) links.add(found)
    }
  }
  expect(links).toContain(`${cluster}${group}/lags/${topic}/partitions/0`)
  expect(refusal(await call('GET', '/consumer-groups/none'))).toMatch(/^404 /)
  expect(refusal(await gateway.call('GET', '/v3/clusters/other/topics'))).toMatch(
    /^404 .* this one is/,
  )
})

it('stores a batch, and reports by id', async () => {
  const path = `/topics/${await gateway.topic()}/records:batch`
  const entry = (id: string, data: string) => ({ id, value: { type: 'BINARY', data } })
  const entries = [entry('a', 'AP8='), entry('b', '$'), entry('c', '')]
  for (const [body, cause] of [
    [{ entries: [] }, /^400 entries must be a list of at least one/],
    [{ entries: [{}] }, /^400 entries\[0\].id is missing/],
    [{ entries: [...entries, entry('a', '')] }, /^400 entries\[3\].id is that of an earlier/],
  ] as const) {
    expect(refusal(await call('POST', path, body))).toMatch(cause)
  }
  const { status, json } = await call('POST', path, { entries })
  expect(status).toBe(207)
  expect(json).toMatchObject({
    successes: [
      { id: 'a', offset: 0, value: { type: 'BINARY', size: 2 } },
      { id: 'c', offset: 1 },
    ],
    failures: [{ id: 'b', error_code: 400 }],
  })
})

describe('a stream of records', () => {
  const reportsOf = async (topic: string, body: string) => {
    const response = await fetch(`${cluster}/topics/${topic}/records`, { method: 'POST', body })
    return (await response.text())
      .trim()
      .split('\r\n')
      .map((line) => JSON.parse(line))
  }

  it('gets each report while it is still open', async () => {
    const topic = await gateway.topic()
    const stream = request(`${cluster}/topics/${topic}/records`, { method: 'POST' })
    stream.write('{"key":{"type":"STRING","data":"ä}"},"value":{"type":"JSON","data":{"n": 1.10}},')
    stream.write(
      '"timestamp":"2020-01-31T12:00:00Z","headers":[{"name":"h","value":"/w=="}]}{"value":',
    )
    const [response] = (await once(stream, 'response')) as [IncomingMessage]
    const lines = createInterface(response)[Symbol.asyncIterator]()
    const report = async () => JSON.parse((await lines.next()).value)
    expect(await report()).toMatchObject({
      error_code: 200,
      topic_name: topic,
      offset: 0,
      timestamp: '2020-01-31T12:00:00.000Z',
      key: { type: 'STRING', size: 3 },
    })
    stream.end('{"type":"BINARY","data":"AP8="}}')
    expect(await report()).toMatchObject({ offset: 1, value: { type: 'BINARY', size: 2 } })
    const [first, second] = await kafkaOf(gateway.broker.brokers).read(topic, 2)
    expect([`${first?.key}`, `${first?.value}`, first?.headers]).toEqual([
      'ä}',
      '{"n":1.10}',
      { h: Buffer.of(255) },
    ])
    expect([second?.key, second?.value]).toEqual([null, Buffer.of(0, 255)])
  })

  it('reports in order, and goes on after a bad record', async () => {
    const topic = await gateway.topic()
    const body = [
      '{"value":{"type":"AVRO","schema":"\\"int\\"","data":1}}',
      '{"value":{"data":"one"}}',
      '{"value":{"type":"BINARY","data":1}}',
      '{"value":}',
      '{"partition_id":7}',
      '{"value":{"schema_version":1,"data":2}}',
      '{"value":{',
    ]
    const avro = { type: 'AVRO', subject: `${topic}-value`, schema_version: 1, size: 6 }
    expect(await reportsOf(topic, body.join('\r\n'))).toMatchObject([
      { offset: 0, value: avro },
      ...[42203, 400, 400, 40402].map((code) => ({ error_code: code })),
      { offset: 1, value: avro },
      { error_code: 400, message: 'the request ends inside a record' },
    ])
    expect(await reportsOf('none', '{} [{}]')).toMatchObject([
      { error_code: 40403 },
      { error_code: 400 },
    ])
    expect(refusal(await call('POST', `/topics/${topic}/records`))).toMatch(/^42206/)
  })

  it('is cut in the same places however its bytes arrive', () => {
    const texts = ['{"a":"\\\\"}', '{"b":"\\"}{ü","c":[{}]}', `{"d":"${'x'.repeat(40)}"}`, '{}']
    const [first, second, , last] = texts.map((text) => Buffer.from(text))
    const bytes = Buffer.from(`\ufeff${texts.join(' \r\n')}`)
    for (let size = 1; size <= bytes.length; size++) {
      const stream = new JsonStream(40)
      const pieces = []
      for (let at = 0; at < bytes.length; at += size)
        pieces.push(...stream.push(bytes.subarray(at, at + size)))
      expect([...pieces, ...stream.end()]).toMatchObject([first, second, { status: 413 }, last])
    }
  })
})
