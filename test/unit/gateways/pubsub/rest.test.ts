import { readFileSync } from 'node:fs'
import { gzipSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { StatusError } from '../../../../src/gateways/pubsub/status.ts'
import { scriptedPort, WRONG_LOGIN } from './scripted-port.ts'

const { url, unary } = await scriptedPort()

async function send(line: string, body?: object | string, headers: Record<string, string> = {}) {
  const [method = '', path] = line.split(' ')
  const isRaw = typeof body === 'string' || Buffer.isBuffer(body)
  const init = { method, headers, body: isRaw ? body : (JSON.stringify(body) ?? null) }
  const response = await fetch(`${url}/v1/projects/p/${path}`, init)
  return { status: response.status, json: JSON.parse(await response.text()), response }
}

/** Resolves to the request as its handler gets it. */
async function requestOf(...parts: Parameters<typeof send>) {
  expect((await send(...parts)).json).toEqual({})
  return unary.mock.lastCall?.[1]
}

describe('a request by REST', () => {
  it('reaches its method by each rule in the definitions of the stock client', async () => {
    type Rule = Record<string, string>
    type Service = { methods?: Record<string, { parsedOptions?: Record<string, Rule>[] }> }
    const file = 'node_modules/@google-cloud/pubsub/build/protos/protos.json'
    const { pubsub } = JSON.parse(readFileSync(file, 'utf8')).nested.google.nested
    const services: Service[] = Object.values(pubsub.nested.v1.nested)
    for (const [name, method] of services.flatMap(({ methods }) => Object.entries(methods ?? {}))) {
      const [verb, template] =
        Object.entries(method.parsedOptions?.[0]?.['(google.api.http)'] ?? {})[0] ?? []
      const [, field = '', pattern, end] = /\{(.+)=(.+)\}(.*)/.exec(template ?? '') ?? []
      if (verb === undefined || pattern === undefined) continue
      const resource = pattern.replace('*', 'p').replace('*', 'a%2Bb')
      await fetch(`${url}/v1/${resource}${end}`, { method: verb.toUpperCase() })
      expect(unary.mock.lastCall?.[0]).toBe(name)
      expect(unary.mock.lastCall?.[1]).toHaveProperty(field, resource.replace('%2B', '+'))
    }
    expect(unary).toHaveBeenCalledTimes(34)
  })

  it('has fields in either case, and values in each of their forms', async () => {
    const subscription = {
      name: 'ignored',
      ack_deadline_seconds: '20',
      retainAckedMessages: 'true',
      retryPolicy: { minimum_backoff: '0.25s', maximumBackoff: null },
      labels: { team: 'a' },
      state: 1,
      bigqueryConfig: { table: 't' },
      messageTransforms: [],
    }
    expect(await requestOf('PUT subscriptions/s', subscription)).toMatchObject({
      name: 'projects/p/subscriptions/s',
      ackDeadlineSeconds: 20,
      retainAckedMessages: true,
      retryPolicy: { minimumBackoff: { seconds: 0, nanos: 250e6 }, maximumBackoff: undefined },
      labels: new Map([['team', 'a']]),
      state: 'ACTIVE',
      bigqueryConfig: true,
      messageTransforms: false,
      filter: '',
    })
    const messages = ['+/8=', '-_8', '+/\n8=\n'].map((data) => ({ data }))
    expect(await requestOf('POST topics/t:publish', { messages })).toMatchObject({
      messages: messages.map(() => ({ data: Buffer.of(0xfb, 0xff) })),
    })
    const seek = { time: '1970-01-01T01:00:07.000000001+01:00' }
    expect(await requestOf('POST subscriptions/s:seek', seek)).toMatchObject({
      time: { seconds: 7, nanos: 1 },
    })
  })

  it('has its mask in the body or, from Terraform, in the query', async () => {
    const mask = 'labels,schemaSettings.firstRevisionId'
    const expected = {
      topic: { name: 'projects/p/topics/t', kmsKeyName: 'k' },
      updateMask: { paths: ['labels', 'schema_settings.first_revision_id'] },
    }
    const topic = { kmsKeyName: 'k' }
    const patch = { 'x-http-method-override': 'PATCH' }
    expect(await requestOf('POST topics/t', { topic, updateMask: mask }, patch)).toMatchObject(
      expected,
    )
    const line = `PATCH topics/t?alt=json&updateMask=${mask}`
    expect(await requestOf(line, { topic })).toMatchObject(expected)
  })

  it('has a body for one field, and parameters for the others', async () => {
    expect(await requestOf('POST schemas?schema_id=s', { type: 'AVRO' })).toMatchObject({
      schemaId: 's',
      schema: { type: 'AVRO' },
    })
    expect(await requestOf('GET schemas?pageSize=2&view=FULL&key=k&$.xgafv=2')).toMatchObject({
      pageSize: 2,
      view: 'FULL',
    })
  })

  it.each<[string, string | Buffer, Record<string, string>?]>([
    ['typed loosely', `{ack_ids: ['it\\'s "a": b,]',], }`],
    ['with one value for a list', `{"ackIds": "it's \\"a\\": b,]"}`],
    ['with a byte order mark', `\ufeff{"ackIds": ["it's \\"a\\": b,]"]}\r\n`],
    ['in UTF-16', Buffer.from(`\ufeff{"ackIds": ["it's \\"a\\": b,]"]}`, 'utf16le')],
    ['in gzip', gzipSync(`{"ackIds": ["it's \\"a\\": b,]"]}`), { 'content-encoding': 'gzip' }],
  ])('may be %s', async (_, body, headers) => {
    expect(await requestOf('POST subscriptions/s:acknowledge', body, headers)).toMatchObject({
      ackIds: [`it's "a": b,]`],
    })
  })

  const PUBLISH = 'POST topics/t:publish'
  const SEEK = 'POST subscriptions/s:seek'
  it.each([
    [PUBLISH, '{"messages": [', 'Invalid JSON payload received.'],
    [PUBLISH, [], 'Root element must be a message'],
    [PUBLISH, { messages: [{ body: '' }] }, `Unknown name "body" at 'messages[0]': Cannot find`],
    [PUBLISH, '{"__proto__": {}}', 'Unknown name "__proto__"'],
    [PUBLISH, { messages: [{ data: 'Hello, you' }] }, `'messages[0].data' (TYPE_BYTES), Base64`],
    [PUBLISH, { messages: [{ attributes: { a: 1 } }] }, 'a map of strings'],
    [PUBLISH, { messages: [null] }, `Invalid value at 'messages[0]'`],
    [PUBLISH, '{"messages": [{"orderingKey": "\\ud800"}]}', 'ordering_key'],
    [SEEK, { time: '2026-02-30T00:00:00Z' }, `'time' (Timestamp)`],
    [SEEK, { time: '2026-02-01T00:00:00Z', snapshot: 's' }, `oneof field 'target' is already set`],
    ['PUT topics/t', { messageRetentionDuration: '10m' }, '(Duration), "10m"'],
    ['POST subscriptions/s:pull', { maxMessages: 2 ** 31 }, 'TYPE_INT32'],
    ['GET schemas?view=ALL', undefined, 'TYPE_ENUM'],
    ['GET topics?size=1', undefined, `Field 'size' could not be found`],
    ['GET topics?alt=proto', undefined, 'only json'],
  ])('is refused: %s with %j', async (line, body, text) => {
    const error = { code: 400, status: 'INVALID_ARGUMENT', message: expect.stringContaining(text) }
    expect(await send(line, body)).toMatchObject({ status: 400, json: { error } })
    expect(unary).not.toHaveBeenCalled()
  })

  it('is refused with too many values, before they are parsed', async () => {
    const { json } = await send(PUBLISH, `{"messages": [${'{},'.repeat(600_000)}{}]}`)
    expect(json.error.message).toContain('more than 150000 JSON values')
  })

  it('is refused for IAM, for an unknown path, and without a login', async () => {
    expect((await send('GET topics/t:getIamPolicy')).json.error).toMatchObject({
      code: 501,
      message: expect.stringContaining('GetIamPolicy'),
    })
    expect((await send('POST topics/t:pull')).json.error.status).toBe('NOT_FOUND')
    const { status, response } = await send('GET topics', undefined, WRONG_LOGIN)
    expect([status, response.headers.get('www-authenticate')]).toEqual([
      401,
      'Basic realm="pubsub"',
    ])
  })
})

describe('a response by REST', () => {
  it('leaves defaults out, and has enums by name or on request by number', async () => {
    unary.mockResolvedValue({
      name: 's',
      filter: '',
      detached: false,
      labels: new Map(),
      pushConfig: {},
      retryPolicy: { minimumBackoff: { seconds: 1, nanos: 500e6 }, maximumBackoff: { seconds: 9 } },
      state: 'ACTIVE',
    })
    expect((await send('GET subscriptions/s')).json).toEqual({
      name: 's',
      pushConfig: {},
      retryPolicy: { minimumBackoff: '1.500s', maximumBackoff: '9s' },
      state: 'ACTIVE',
    })
    expect((await send('GET subscriptions/s?$alt=json%3Benum-encoding=int')).json.state).toBe(1)
  })

  it('has bytes in Base64, and times in UTC', async () => {
    const attributes = new Map([['__proto__', 'a']])
    const message = {
      data: Buffer.of(0xfb, 0xff),
      attributes,
      publishTime: { seconds: 1, nanos: 2e3 },
    }
    unary.mockResolvedValue({ receivedMessages: [{ message }] })
    const [received] = (await send('POST subscriptions/s:pull')).json.receivedMessages
    expect(JSON.stringify(received.message)).toBe(
      '{"data":"+/8=","attributes":{"__proto__":"a"},"publishTime":"1970-01-01T00:00:01.000002Z"}',
    )
  })

  it('has the details of an error', async () => {
    const info = { reason: 'LATE', domain: 'd', metadata: new Map([['id', 'INVALID']]) }
    unary.mockRejectedValue(new StatusError('ALREADY_EXISTS', 'No.', [info]))
    const type = 'type.googleapis.com/google.rpc.ErrorInfo'
    const details = [{ '@type': type, ...info, metadata: { id: 'INVALID' } }]
    expect((await send('PUT topics/t')).json).toEqual({
      error: { code: 409, message: 'No.', status: 'ALREADY_EXISTS', details },
    })
  })
})
