import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { startGateway, startGuardedGateway, type TestGateway } from './gateway.ts'
import { expectDescribed } from './openapi.ts'

const INDEXED = { 'ottla.key.index': 'true' }
const KEY_PATH = '/v1/topics/{topic}/keys/{key}'

let gateway: TestGateway
beforeAll(async () => {
  gateway = await startGateway()
})
afterAll(() => gateway.close())

const get = (topic: string, rest: string) => gateway.call('GET', `/v1/topics/${topic}/keys${rest}`)
const post = (topic: string, query: string, body: unknown, headers = {}) =>
  gateway.call('POST', `/v1/topics/${topic}/records?${query}`, { body, headers })
const valuesOf = async (topic: string, key: string) =>
  (await gateway.broker.history(topic, key)).map((record) => record.json())

describe('reading by key', () => {
  it('returns the latest record, also as of a time, with the offset to expect', async () => {
    const topic = await gateway.topic(1, { 'retention.ms': -1, ...INDEXED })
    await gateway.broker.produce(topic, [
      { key: 'a', value: { n: 1 }, timestamp: 1_000 },
      { key: 'b', value: 'other', timestamp: 1_500 },
      { key: 'a', value: { n: 2 }, timestamp: 2_000, headers: { by: 'ann' } },
    ])
    const latest = await get(topic, '/a')
    expectDescribed('GET', KEY_PATH, latest)
    expect(latest.json).toMatchObject({ offset: 2, value: { n: 2 }, headers: { by: 'ann' } })
    expect(latest.headers.get('etag')).toBe('"2"')
    const earlier = { offset: 0, value: { n: 1 }, expectedOffset: 2 }
    expect((await get(topic, '/a?as-of=1999')).json).toMatchObject(earlier)
    expect((await get(topic, '/a?as-of=1970-01-01T00:00:01Z')).json).toMatchObject(earlier)
    expect((await get(topic, '/a?as-of=0')).json).toMatchObject({ error_code: 40410 })
  })

  it('answers 404 for an unknown or deleted key, and keeps its history', async () => {
    const topic = await gateway.topic(1, INDEXED)
    await gateway.broker.produce(topic, [{ key: 'a', value: 1 }, { key: 'a' }])
    for (const rest of ['/a', '/b', '/b?history']) {
      const answer = await get(topic, rest)
      expectDescribed('GET', KEY_PATH, answer)
      expect(answer.json).toMatchObject({ error_code: 40410, expectedOffset: -1 })
    }
    expect((await get(topic, '/a?history')).json).toMatchObject({
      records: [{ value: 1 }, { valueType: 'null' }],
    })
    expect((await get('missing', '/a')).json).toMatchObject({ error_code: 40401 })
    const plain = await get(await gateway.topic(), '/a')
    expect([plain.status, plain.text]).toEqual([400, expect.stringContaining('key.index=true')])
  })

  it.each([
    ['', [0, 1, 2, 3, 4]],
    ['&order=newest', [4, 3, 2, 1, 0]],
    ['&from=1&before=4', [1, 2, 3]],
    ['&from=9', []],
  ])('pages through a history%s', async (query, expected) => {
    const topic = await gateway.topic(3, INDEXED)
    const records = [0, 1, 2, 3, 4].map((value) => ({ key: 'a/b', value }))
    await gateway.broker.produce(topic, records)
    const values: unknown[] = []
    for (let next = `/v1/topics/${topic}/keys/a%2Fb?history&limit=2${query}`; next !== null;) {
      const answer = await gateway.call('GET', next)
      expectDescribed('GET', KEY_PATH, answer)
      const page = JSON.parse(answer.text)
      expect(page.records.length).toBeLessThanOrEqual(2)
      values.push(...page.records.map(({ value }: { value: number }) => value))
      next = page.next
    }
    expect(values).toEqual(expected)
  })

  it('finds any key', async () => {
    const topic = await gateway.topic(5, INDEXED)
    const cases: [string | Buffer, string][] = [
      ['a', '/a'],
      ['a/', '/a/'],
      ['a/b//c', '/a/b//c'],
      ['x/../y', '/x%2F..%2Fy'],
      ['v1.2', '/v1.2'],
      ['50% + ?#', '/50%25%20+%20%3F%23'],
      ['%41', '/%2541'],
      ['Zoë 🙂', '/Zoë 🙂'],
      ['..', '?key=..'],
      ['', '?key='],
      [Buffer.of(0, 0xff), '/%00%ff'],
      [Buffer.of(0xfe), '/FE?key-encoding=hex'],
      [Buffer.of(0xfb, 0xff), '?key=+/8=&key-encoding=base64'],
    ]
    await gateway.broker.produce(
      topic,
      cases.map(([key, value]) => ({ key, value })),
    )
    for (const [, rest] of cases)
      expect((await get(topic, rest)).json).toMatchObject({ value: rest })
  })

  it.each([
    ['', '"key" is missing'],
    ['/50%', '%25'],
    ['/a?key=b', 'in the path already'],
    ['/abc?key-encoding=hex', 'is not hex'],
    ['?key=%FF', 'base64'],
    ['/a?limit=5', 'needs the option history'],
    ['/a?history&limit=0', 'from 1 to 10000'],
    ['/a?history&from=', 'whole number'],
    ['/a?as-of=yesterday', 'a time such as'],
    ['/a?histroy', 'history'],
  ])('refuses keys%s', async (rest, reason) => {
    const { status, json } = await get('any', rest)
    expect([status, json]).toMatchObject([400, { message: expect.stringContaining(reason) }])
  })

  it('needs READ, and counts towards the quota', async () => {
    const guarded = await startGuardedGateway()
    onTestFinished(() => guarded.close())
    const topic = await guarded.topic(1, INDEXED)
    await guarded.broker.produce(topic, [{ key: 'a', value: 'x'.repeat(100_000) }])
    const status = async () =>
      (await guarded.call('GET', `/v1/topics/${topic}/keys/a`, { user: 'ann' })).status
    expect(await status()).toBe(403)
    await guarded.allow('ann', 'READ', 'TOPIC', topic)
    await expect.poll(status).toBe(200)
    await guarded.limit('ann', 'consumer_byte_rate', 1_000)
    await expect.poll(status, { interval: 1 }).toBe(429)
  })
})

describe('conditional append', () => {
  it.each([
    ['expected-offset=N', {}],
    ['header=ottla-expected-offset=N', {}],
    ['', { 'if-match': '"N"' }],
    ['', { 'ottla-expected-offset': 'N' }],
  ])('answers 409 with the current offset: %s %j', async (query, headers) => {
    const topic = await gateway.topic(1, INDEXED)
    const expecting = (offset: string) => {
      const given = JSON.parse(JSON.stringify(headers).replace('N', offset))
      return post(topic, `key=a&${query.replace('N', offset)}`, { offset }, given)
    }
    expect((await expecting('-1')).status).toBe(200)
    const refused = await expecting('-1')
    expectDescribed('POST', '/v1/topics/{topic}/records', refused)
    expect([refused.status, refused.headers.get('etag')]).toEqual([409, '"0"'])
    expect(refused.json).toMatchObject({ currentOffset: 0, stored: 0 })
    expect((await expecting('0')).status).toBe(200)
    expect(await valuesOf(topic, 'a')).toEqual([{ offset: '-1' }, { offset: '0' }])
  })

  it('stores the events of a key all or none, whatever becomes of other keys', async () => {
    const topic = await gateway.topic(1, INDEXED)
    await gateway.broker.produce(topic, [{ key: 'b', value: 0 }])
    const events = ['a', 'b', 'a', 'b'].map((id) => ({ id }))
    const { json } = await post(topic, 'key-field=id', events, { 'if-none-match': '*' })
    const conflict = { error_code: 409, currentOffset: 0 }
    expect(json).toMatchObject({ records: [{ offset: 1 }, conflict, { offset: 2 }, conflict] })
  })

  it('explains a header on each of several events, and stores none', async () => {
    const topic = await gateway.topic(1, INDEXED)
    const { status, text } = await post(topic, 'key=a&header=ottla-expected-offset=-1', [1, 2])
    expect([status, text]).toEqual([409, expect.stringContaining('to the first only')])
    expect(await valuesOf(topic, 'a')).toEqual([])
  })

  it('refuses an If-None-Match that it cannot check, and stores nothing', async () => {
    const topic = await gateway.topic(1, INDEXED)
    expect((await post(topic, 'key=a', [1], { 'if-none-match': '"7"' })).status).toBe(400)
    expect(await valuesOf(topic, 'a')).toEqual([])
  })

  it('refuses what cannot be checked', async () => {
    const [topic, plain] = [await gateway.topic(1, INDEXED), await gateway.topic()]
    const answers = await Promise.all([
      post(plain, 'key=a&expected-offset=-1', [1]),
      post('missing', 'key=a&expected-offset=-1', [1]),
      post(topic, 'key=a&expected-offset=one', [1]),
      post(topic, 'key=a&expected-offset=1', [1], { 'if-match': '"2"' }),
      post(topic, 'expected-offset=-1', [1]),
      post(topic, 'key=a&header=ottla-expected-offset=one', [1]),
    ])
    expect(answers.map(({ status }) => status)).toEqual([400, 404, 400, 400, 422, 422])
    expect([await gateway.broker.records(topic), await gateway.broker.records(plain)]).toEqual([
      [],
      [],
    ])
  })

  it('reports a conflict in the terms of the REST Proxy', async () => {
    const topic = await gateway.topic(1, INDEXED)
    const value = Buffer.from('7').toString('base64')
    const v2 = await gateway.call('POST', `/topics/${topic}`, {
      headers: { 'content-type': 'application/vnd.kafka.json.v2+json' },
      body: {
        records: [
          { key: 1, headers: [{ key: 'ottla-expected-offset', value }] },
          { key: 2, value: 0 },
        ],
      },
    })
    const error = expect.stringContaining('current offset of the key is -1')
    expect(v2.json).toMatchObject({ offsets: [{ error_code: 409, error }, { offset: 0 }] })
    const path = `/v3/clusters/${gateway.broker.clusterId}/topics/${topic}/records`
    const v3 = await gateway.call('POST', path, {
      body: { key: { type: 'JSON', data: 2 }, headers: [{ name: 'ottla-expected-offset', value }] },
    })
    expect(v3.json).toMatchObject({ error_code: 409, currentOffset: 0 })
  })
})
