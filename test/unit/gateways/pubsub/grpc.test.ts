import { once } from 'node:events'
import http2 from 'node:http2'
import { buffer } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { afterAll, describe, expect, it } from 'vitest'
import { ControllableClock } from '../../../../src/env/controllable/clock.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { frameOf, MAX_MESSAGE_BYTES } from '../../../../src/gateways/pubsub/grpc/frames.ts'
import { RequestMemory } from '../../../../src/gateways/pubsub/grpc/request-memory.ts'
import { decode } from '../../../../src/gateways/pubsub/messages/decode.ts'
import { encode } from '../../../../src/gateways/pubsub/messages/encode.ts'
import { StatusError } from '../../../../src/gateways/pubsub/status.ts'
import { scriptedPort, WRONG_LOGIN } from './scripted-port.ts'

const { url, unary, streaming, logged } = await scriptedPort()
const session = http2.connect(url)
afterAll(() => session.destroy())

const GET_TOPIC = '/google.pubsub.v1.Publisher/GetTopic'
const STREAMING_PULL = '/google.pubsub.v1.Subscriber/StreamingPull'
const REQUEST = frameOf('GetTopicRequest', { topic: 'orders' })
const GZIP = { 'grpc-encoding': 'gzip' }

function prefix(flag: number, length: number): Buffer {
  const bytes = Buffer.alloc(5, flag)
  bytes.writeUInt32BE(length, 1)
  return bytes
}
const packed = (bytes: Buffer) => Buffer.concat([prefix(1, bytes.length), bytes])

function open(headers: Record<string, string> = {}) {
  const stream = session.request({
    ':method': 'POST',
    ':path': GET_TOPIC,
    'content-type': 'application/grpc',
    ...headers,
  })
  const metadata: Record<string, string> = {}
  for (const event of ['response', 'trailers']) {
    stream.on(event, (more) => Object.assign(metadata, more))
  }
  const result = async () => {
    const body = await buffer(stream)
    const message = decodeURIComponent(metadata['grpc-message'] ?? '')
    return { body, code: Number(metadata['grpc-status']), message, metadata }
  }
  return { stream: stream.on('error', () => undefined), result }
}

function call(body: Buffer, headers?: Record<string, string>) {
  const { stream, result } = open(headers)
  stream.end(body)
  return result()
}

describe('a unary call', () => {
  it('takes a request in any pieces, also packed', async () => {
    unary.mockImplementation(async (_, { topic }) => ({ name: topic }))
    const { stream, result } = open()
    for (const byte of REQUEST) await new Promise((done) => stream.write(Buffer.of(byte), done))
    stream.end()
    expect(await result()).toMatchObject({ code: 0, body: frameOf('Topic', { name: 'orders' }) })
    const topic = 'x'.repeat(3_000_000)
    const large = encode('GetTopicRequest', { topic })
    for (const body of [packed(gzipSync(large)), frameOf('GetTopicRequest', { topic })]) {
      const answer = await call(body, GZIP)
      expect(decode('Topic', answer.body.subarray(5)).name === topic).toBe(true)
    }
  })

  it.each([
    ['another service', REQUEST, { ':path': '/a.B/C' }, 12, 'Method not found: a.B/C'],
    ['IAM', REQUEST, { ':path': '/google.iam.v1.IAMPolicy/GetIamPolicy' }, 12, 'GetIamPolicy'],
    ['a wrong login', REQUEST, WRONG_LOGIN, 16, 'invalid authentication'],
    ['a foreign host', REQUEST, { ':authority': 'site.example' }, 7, 'allowed.hosts'],
    ['no request', Buffer.alloc(0), {}, 12, 'no request'],
    ['two requests', Buffer.concat([REQUEST, REQUEST]), {}, 12, 'one request'],
    ['half a request', REQUEST.subarray(0, 8), {}, 13, 'within a message'],
    ['a huge request', prefix(0, 2 ** 31), {}, 3, 'exceeds the limit'],
    ['no Protobuf', Buffer.of(0, 0, 0, 0, 1, 255), {}, 3, 'not valid Protobuf'],
    ['no gzip', packed(REQUEST), GZIP, 13, 'not valid gzip'],
    ['a huge gzip', packed(gzipSync(Buffer.alloc(MAX_MESSAGE_BYTES + 1))), GZIP, 3, 'exceeds'],
    ['another encoding', packed(REQUEST), { 'grpc-encoding': 'zstd' }, 12, 'only gzip'],
    ['no encoding', packed(REQUEST), {}, 13, 'without grpc-encoding'],
    ['a bad timeout', REQUEST, { 'grpc-timeout': 'soon' }, 13, 'grpc-timeout'],
  ])('is refused for %s', async (_, body, headers, code, text) => {
    expect(await call(body, headers)).toMatchObject({
      code,
      message: expect.stringContaining(text),
    })
    expect(unary).not.toHaveBeenCalled()
  })

  it('fails with any text, and with as many details as the client can take', async () => {
    const message = ' 100% größer\n😀 '
    const failWith = (count: number) => {
      const metadata = new Map(Array.from({ length: count }, (_, id) => [`ack-${id}`, 'INVALID']))
      const info = { reason: 'LATE', domain: 'pubsub.googleapis.com', metadata }
      unary.mockRejectedValue(new StatusError('INVALID_ARGUMENT', message, [info]))
      return info
    }
    const info = failWith(1_500)
    const { metadata, ...status } = await call(REQUEST)
    expect(status).toMatchObject({ code: 3, message })
    const infosIn = (trailers: typeof metadata) => {
      const bytes = Buffer.from(trailers['grpc-status-details-bin'] ?? '', 'base64')
      return decode('Status', bytes).details.map(({ value }) => decode('ErrorInfo', value))
    }
    expect(infosIn(metadata)).toEqual([info])
    const all = failWith(5_000)
    const [part] = infosIn((await call(REQUEST)).metadata)
    expect(part?.metadata.size).toBeGreaterThan(2_000)
    expect([...all.metadata].slice(0, part?.metadata.size)).toEqual([...(part?.metadata ?? [])])
  })

  it('logs a bug, and keeps it from the caller', async () => {
    unary.mockRejectedValue(new Error('a secret'))
    expect(await call(REQUEST)).toMatchObject({ code: 13, message: expect.stringMatching(/log/) })
    expect(logged).toHaveBeenCalledOnce()
  })

  it('ends at its deadline, and when the caller leaves', async () => {
    unary.mockImplementation((_, __, begun) => new Promise((end) => begun.onAbort(() => end({}))))
    const { stream } = open()
    stream.end(REQUEST)
    await expect.poll(() => unary).toHaveBeenCalled()
    expect((await call(REQUEST, { 'grpc-timeout': '20000u' })).code).toBe(4)
    const begun = unary.mock.calls[0]?.[2]
    expect(begun?.isAborted).toBe(false)
    stream.close(http2.constants.NGHTTP2_CANCEL)
    await expect.poll(() => begun?.isAborted).toBe(true)
  })

  it('waits, or if packed is refused, while the requests of its client fill their share', {
    tags: 'system',
  }, async () => {
    const { promise, resolve } = withResolver()
    unary.mockImplementation(async (name) => (name === 'Publish' ? promise.then(() => ({})) : {}))
    const large = encode('PublishRequest', { messages: [{ data: Buffer.alloc(11_000_000) }] })
    const body = packed(gzipSync(large))
    const publish = () => call(body, { ':path': '/google.pubsub.v1.Publisher/Publish', ...GZIP })
    const calls = Array.from({ length: 13 }, publish)
    expect((await Promise.race(calls)).code).toBe(14)
    const waiting = call(frameOf('GetTopicRequest', { topic: 'x'.repeat(3_000_000) }))
    const late = frameOf('GetTopicRequest', { topic: 'y'.repeat(3_000_000) })
    expect((await call(late, { 'grpc-timeout': '50m' })).code).toBe(4)
    expect((await call(REQUEST)).code).toBe(0)
    expect(unary.mock.calls.filter(([name]) => name === 'GetTopic')).toHaveLength(1)
    resolve()
    expect((await waiting).code).toBe(0)
    await Promise.all(calls)
    expect((await publish()).code).toBe(0)
  })
})

it('refuses a request that has waited half a minute for memory', async () => {
  const clock = new ControllableClock(new NodeClock())
  const memory = new RequestMemory(clock)
  memory.take('ann', 2 ** 27)
  const refusal = memory.takeInTurn('ann', 1, { onClose() {} }).catch((error: unknown) => error)
  await clock.advance(30_000)
  expect(await refusal).toMatchObject({ code: 'UNAVAILABLE' })
  memory.release('ann', 2 ** 27)
  expect(() => memory.take('ann', 2 ** 27)).not.toThrow()
})

function withResolver() {
  let resolve = () => {}
  const promise = new Promise<void>((settle) => {
    resolve = settle
  })
  return { promise, resolve }
}

describe('a streaming call', () => {
  const pull = () => open({ ':path': STREAMING_PULL })
  const acks = (...ackIds: string[]) => frameOf('StreamingPullRequest', { ackIds })
  const confirmed = (...ackIds: string[]) =>
    frameOf('StreamingPullResponse', { acknowledgeConfirmation: { ackIds } })
  const confirm = () =>
    streaming.mockImplementation(async (requests, send) => {
      for await (const { ackIds } of requests) await send({ acknowledgeConfirmation: { ackIds } })
    })

  it('answers while it reads, and ends with its handler', async () => {
    confirm()
    const { stream, result } = pull()
    stream.write(acks('a'))
    expect(await once(stream, 'data')).toEqual([confirmed('a')])
    stream.pause().end(Buffer.concat([acks('b'), acks(), acks('c')]))
    const body = Buffer.concat([confirmed('b'), confirmed(), confirmed('c')])
    expect(await result()).toMatchObject({ code: 0, body })
  })

  it('ends with a malformed request', async () => {
    confirm()
    const { stream, result } = pull()
    stream.end(Buffer.concat([acks('a'), Buffer.of(0, 0, 0, 0, 1, 255)]))
    expect(await result()).toMatchObject({ code: 3, body: confirmed('a') })
    expect(streaming.mock.calls[0]?.[2].isAborted).toBe(true)
  })

  it('holds its handler back for a caller that does not read, until that leaves', async () => {
    let sent = 0
    streaming.mockImplementation(async (_, send, begun) => {
      const receivedMessages = [{ message: { data: Buffer.alloc(50_000) } }]
      for (; !begun.isAborted && sent < 1_000; sent++) await send({ receivedMessages })
    })
    const { stream } = pull()
    await once(stream, 'readable')
    await call(REQUEST)
    stream.destroy()
    await expect.poll(() => streaming).toHaveResolved()
    expect(sent).toBeLessThan(10)
  })
})
