import { once } from 'node:events'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { WebSocket } from 'ws'
import { commitOffsets } from '../../../src/client/committed-offsets.ts'
import { tool } from '../../unit/cli/tools/tool-run.ts'
import { startGateway, type TestGateway } from '../../unit/gateways/gateway.ts'
import { visitorOf } from '../../unit/services/console/visitor.ts'

// What topics ask of their producers, as the users of the gateway and the command line meet it.

const INDEXED = { 'ottla.key.index': 'true' }

let gateway: TestGateway
beforeAll(async () => {
  gateway = await startGateway({ console: true })
})
afterAll(() => gateway.close())

const post = (topic: string, body: unknown, query = '') =>
  gateway.call('POST', `/v1/topics/${topic}/records${query}`, { body })
const ottla = (line: string, input = '') =>
  tool([...line.split(' '), '-b', gateway.broker.bootstrapServers], { input })

/** Returns a topic whose group has more left to read than it may, and a function that mends that. */
async function heldTopic(policy: string) {
  const topic = await gateway.topic(1, {
    'ottla.backlog.groups': 'slow',
    'ottla.backlog.max.bytes': 1_000,
    'ottla.backlog.policy': policy,
  })
  const commit = (offset: number) =>
    commitOffsets(gateway.client, { groupId: 'slow' }, [{ topic, partition: 0, offset }])
  await commit(0)
  await post(topic, ['x'.repeat(5_000)])
  return { topic, catchUp: async () => commit((await gateway.broker.records(topic)).length) }
}

it('answers 503 while a backlog is full, and stores nothing', async () => {
  const { topic, catchUp } = await heldTopic('refuse')
  const refused = await post(topic, [1])
  expect([refused.status, refused.headers.get('retry-after')]).toEqual([503, '1'])
  expect(refused.text).toContain('the group slow has')
  await expect(gateway.broker.produce(topic, ['x'])).rejects.toThrow('ottla.backlog.max.bytes')
  await catchUp()
  await expect.poll(async () => (await post(topic, [2])).status).toBe(200)
  expect(await gateway.broker.records(topic)).toHaveLength(2)
})

it('lets `ottla produce` wait for the group, longer than for other errors', async () => {
  const { topic, catchUp } = await heldTopic('refuse')
  const impatient = await ottla(`produce ${topic} -v never -X default.api.timeout.ms=1000`)
  expect(impatient).toMatchObject({ code: 1, stderr: expect.stringContaining('the group slow') })
  const { recorder } = gateway.broker
  recorder.clear()
  const producing = ottla(`produce ${topic}`, 'a\nb\n')
  // With 100 ms between them, these outlast the 5 s of the command.
  const attempts = () => recorder.requests.filter(({ api }) => api === 'Produce').length
  await expect.poll(attempts, { timeout: 30_000 }).toBeGreaterThan(52)
  await catchUp()
  const { code, stderr } = await producing
  expect([code, stderr.match(/waiting for consumers: the group slow/g)?.length]).toEqual([0, 1])
  expect((await gateway.broker.records(topic)).slice(1).map((it) => it.text())).toEqual(['a', 'b'])
})

it('sends nothing over a connection that another topic has had throttled', async () => {
  const [{ topic, catchUp }, free] = [await heldTopic('throttle'), await gateway.topic()]
  const { recorder } = gateway.broker
  recorder.clear()
  const produced = () => recorder.requests.filter(({ api }) => api === 'Produce')
  const throttleOf = (response: unknown) => Number(Reflect.get(Object(response), 'throttleTimeMs'))
  const statuses = new Set<number>()
  let heldCount = 0
  const holding = (async () => {
    for (; heldCount < 3; heldCount++) statuses.add((await post(topic, [heldCount])).status)
  })()
  let freeCount = 0
  for (; heldCount < 3; freeCount++) statuses.add((await post(free, [freeCount])).status)
  await holding
  expect([...statuses]).toEqual([200])
  expect(freeCount).toBeGreaterThan(heldCount)
  const throttled = produced().filter(({ response }) => throttleOf(response) > 0)
  expect(throttled).toHaveLength(3)
  for (const request of throttled) {
    expect(produced().findLast((each) => each.connectionId === request.connectionId)).toEqual(
      request,
    )
  }
  await catchUp()
})

it('gives each record its own refusal by a schema', async () => {
  const topic = await gateway.topic(1, {
    'confluent.value.schema.validation': 'true',
    'ottla.schema.validation': 'content',
  })
  const properties = { id: { type: 'integer' }, name: { type: 'string' } }
  const valueSchema = { type: 'JSON', schema: { type: 'object', properties } } as const
  await gateway.broker.produce(topic, [{ value: { id: 1 } }], { valueSchema })
  const head = (await gateway.broker.records(topic))[0]!.value!.subarray(0, 5)
  const records = [{ id: 'one' }, { id: 2 }, { name: 3 }].map((value) => ({
    valueBase64: Buffer.concat([head, Buffer.from(JSON.stringify(value))]).toString('base64'),
  }))
  const naming = (field: RegExp) => ({ error_code: 422, message: expect.stringMatching(field) })
  expect((await post(topic, records, '?format=records')).json).toMatchObject({
    records: [naming(/\bid\b/), { offset: 1 }, naming(/\bname\b/)],
  })
  const lines = records.slice(1).map((record) => JSON.stringify(record))
  const { stderr } = await ottla(`produce ${topic} -J`, lines.join('\n'))
  expect(stderr).toMatch(/line 2 failed: .*\bname\b.*sent 1 record/)
})

it('tells a WebSocket of a conflict', async () => {
  const topic = await gateway.topic(1, INDEXED)
  const socket = new WebSocket(`${gateway.url.replace('http', 'ws')}/v1/websocket`)
  onTestFinished(() => socket.terminate())
  const answers: unknown[] = []
  socket.on('message', (data) => answers.push(JSON.parse(String(data))))
  await once(socket, 'open')
  const record = { key: 'a', value: 'v', headers: { 'ottla-expected-offset': -1 } }
  for (const ref of [1, 2]) socket.send(JSON.stringify({ type: 'publish', ref, topic, record }))
  await expect
    .poll(() => answers)
    .toMatchObject([
      { ref: 1, type: 'published', offset: 0 },
      { ref: 2, type: 'error', error_code: 409, currentOffset: 0 },
    ])
})

it('finds a key that has a schema in every way', async () => {
  const topic = await gateway.topic(3, INDEXED)
  const schema = { type: 'record', name: 'Id', fields: [{ name: 'id', type: 'long' }] }
  const [key, subject] = [{ id: 7 }, `${topic}-key`]
  await gateway.broker.produce(topic, [{ key, value: 'v' }], { keySchema: { schema } })
  expect((await gateway.broker.get(topic, key, { keySchema: subject }))?.text()).toBe('v')
  const printed = await ottla(`get ${topic} {"id":7} --key-schema ${subject} --decode -f %k=%v`)
  expect(printed.stdout).toBe('{"id":7}=v')
  const path = `/v1/topics/${topic}/keys/{"id":7}?key-schema=${subject}`
  expect((await gateway.call('GET', path)).json).toMatchObject({ value: 'v' })
  const { get } = visitorOf(gateway.broker.consoleUrl ?? '')
  expect((await get(`topics/${topic}/key?key={"id":7}&encoding=schema`)).records).toHaveLength(1)
})
