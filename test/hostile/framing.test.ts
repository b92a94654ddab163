import { describe, expect, test } from 'vitest'
import { ApiKey, ErrorCode, type Writer } from '#protocol'
import { responseIn } from '../raw-client.ts'
import { hostileSuite } from './hostile-suite.ts'

const suite = hostileSuite()
const MIB = 1024 * 1024

function length(bytes: number): Buffer {
  const prefix = Buffer.alloc(4)
  prefix.writeInt32BE(bytes)
  return prefix
}

const metadataOfAll = { topics: null, allowAutoTopicCreation: false }
const heartbeat = { groupId: 'nobody', generationId: 1, memberId: 'nobody' }

describe('frames', () => {
  test.each([-1, 0, -2147483648, 104_857_601, 2147483647])(
    'a frame of length %i',
    async (bytes) => {
      const client = await suite.connect()
      await client.mustClose(length(bytes))
    },
  )

  test('a huge length, then silence', async () => {
    const clients = await Promise.all(Array.from({ length: 50 }, () => suite.connect()))
    for (const client of clients) client.raw.send(length(100 * MIB))
    await Promise.all(clients.map((client) => client.closed()))
  })

  test('a connection that closes in the middle of a frame', async () => {
    const client = await suite.connect()
    const frame = client.frame('Metadata', 9, metadataOfAll)
    client.raw.socket.end(frame.subarray(0, frame.length - 3))
    await client.closed()
  })

  test('a frame that arrives too slowly', async () => {
    const client = await suite.connect()
    await client.send('Metadata', 9, metadataOfAll)
    client.raw.send(length(1000))
    const trickle = setInterval(() => client.raw.send(Buffer.alloc(1)), 20)
    await client.closed()
    clearInterval(trickle)
  })

  test.each([
    ['HTTP', Buffer.from('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n')],
    ['TLS', Buffer.from('160301013e0100013a0303', 'hex')],
    ['SSH', Buffer.from('SSH-2.0-OpenSSH_9.6\r\n')],
    ['0xff', Buffer.alloc(4096, 0xff)],
    ['zeros', Buffer.alloc(4096)],
  ])('%s on the port', async (_name, bytes) => {
    const client = await suite.connect()
    await client.mustClose(bytes)
  })
})

describe('headers', () => {
  test.each([-1, 5, 6, 7, 999, 32767])('unknown api key %i', async (apiKey) => {
    const client = await suite.connect()
    const frame = client.frame('Metadata', 9, metadataOfAll)
    frame.writeInt16BE(apiKey, 4)
    await client.mustClose(frame)
  })

  test.each([
    ['Metadata', 14],
    ['Metadata', -1],
    ['Fetch', 3],
    ['Produce', 2],
    ['Heartbeat', 32767],
  ] as const)('unsupported: %s version %i', async (name, version) => {
    const client = await suite.connect()
    const frame = client.frame('Metadata', 9, metadataOfAll)
    frame.writeInt16BE(ApiKey[name], 4)
    frame.writeInt16BE(version, 6)
    await client.mustClose(frame)
  })

  test.each([6, 100, -1])('unsupported: ApiVersions version %i', async (version) => {
    const client = await suite.connect()
    const frame = client.frame('ApiVersions', 3, {
      clientSoftwareName: 'hostile',
      clientSoftwareVersion: '1',
    })
    frame.writeInt16BE(version, 6)
    client.raw.send(frame)
    const reply = await client.nextFrame()
    const response = responseIn('ApiVersions', 0, reply)
    expect(response.errorCode).toBe(ErrorCode.UNSUPPORTED_VERSION)
    expect(response.apiKeys.find(({ apiKey }) => apiKey === ApiKey.ApiVersions)).toBeDefined()
  })

  test('header version 1 in front of a flexible request', async () => {
    const client = await suite.connect()
    const frame = client.frame('Heartbeat', 4, heartbeat)
    const tagSection = 4 + 8 + 2 + 'hostile'.length
    expect(frame[tagSection]).toBe(0)
    const shorter = Buffer.concat([frame.subarray(0, tagSection), frame.subarray(tagSection + 1)])
    shorter.writeInt32BE(shorter.length - 4)
    await client.mustClose(shorter)
  })

  test.each([null, '', '\0\u001b[2J\r\n', 'x'.repeat(32767), '😀'.repeat(100)])(
    'a client id like %j is accepted',
    async (clientId) => {
      const client = await suite.connect()
      const body = (writer: Writer) => {
        writer.compactArrayLength(-1)
        writer.bool(false)
        writer.bool(false)
        writer.bool(false)
        writer.uvarint(0)
      }
      client.raw.send(client.frame('Metadata', 9, body, clientId))
      const response = await client.respond('Metadata', 9)
      expect(response.brokers.length).toBe(1)
    },
  )

  test.each([0, -1, 2147483647, -2147483648])('correlation id %i', async (correlationId) => {
    const client = await suite.connect()
    const frame = client.frame('Metadata', 9, metadataOfAll)
    frame.writeInt32BE(correlationId, 8)
    client.raw.send(frame)
    expect((await client.nextFrame()).readInt32BE(0)).toBe(correlationId)
  })
})

describe('bodies', () => {
  const closing: [
    string,
    'Metadata' | 'Heartbeat' | 'JoinGroup',
    number,
    (writer: Writer) => void,
  ][] = [
    ['2^31-1 topics', 'Metadata', 1, (writer) => writer.int32(2147483647)],
    ['-2 topics', 'Metadata', 1, (writer) => writer.int32(-2)],
    ['2^32-2 topics', 'Metadata', 9, (writer) => writer.uvarint(0xffffffff)],
    ['more topics than bytes', 'Metadata', 1, (writer) => writer.int32(1000)],
    [
      'null where a string must be',
      'Metadata',
      1,
      (writer) => {
        writer.int32(1)
        writer.int16(-1)
      },
    ],
    [
      'a varint of six bytes',
      'Metadata',
      9,
      (writer) => writer.chunk(Buffer.from('ffffffffff01', 'hex')),
    ],
    [
      'a varint above 32 bits',
      'Metadata',
      9,
      (writer) => writer.chunk(Buffer.from('ffffffff7f', 'hex')),
    ],
    ['a string of 4 GiB', 'Heartbeat', 4, (writer) => writer.uvarint(0xfffffffe)],
    [
      'bytes of 2 GiB',
      'JoinGroup',
      5,
      (writer) => {
        writer.string('g')
        writer.int32(10_000)
        writer.int32(10_000)
        writer.string('')
        writer.int16(-1)
        writer.string('consumer')
        writer.int32(1)
        writer.string('range')
        writer.int32(2147483647)
      },
    ],
    ['a body that ends early', 'Heartbeat', 3, (writer) => writer.string('g')],
  ]

  test.each(closing)('%s', async (_name, api, version, body) => {
    const client = await suite.connect()
    await client.mustClose(client.frame(api, version, body))
  })

  const withTags = (tags: string) => (writer: Writer) => {
    writer.compactString('nobody')
    writer.int32(1)
    writer.compactString('nobody')
    writer.uvarint(0)
    writer.chunk(Buffer.from(tags, 'hex'))
  }

  test.each([
    ['out of order', '0205000400'],
    ['twice', '0205000500'],
    ['longer than the body', '0105ff01aa'],
    ['counted but not there', 'ffffff0f'],
  ])('tagged fields %s', async (_name, tags) => {
    const client = await suite.connect()
    await client.mustClose(client.frame('Heartbeat', 4, withTags(tags)))
  })

  test('unknown tagged fields', async () => {
    const client = await suite.connect()
    client.raw.send(client.frame('Heartbeat', 4, withTags('020503aabbcc0900')))
    const response = await client.respond('Heartbeat', 4)
    expect(response.errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })

  test('a topic name of 32,767 bytes', async () => {
    const name = 'x'.repeat(32_767)
    const response = await suite.send('Metadata', 9, { topics: [{ name }] })
    expect(response.topics[0]!.errorCode).toBe(ErrorCode.INVALID_TOPIC_EXCEPTION)
  })

  test('trailing bytes after the body', async () => {
    const client = await suite.connect()
    const frame = Buffer.concat([client.frame('Heartbeat', 4, heartbeat), Buffer.alloc(100, 0xee)])
    frame.writeInt32BE(frame.length - 4)
    client.raw.send(frame)
    const response = await client.respond('Heartbeat', 4)
    expect(response.errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
  })

  test('more elements than a request may have', async () => {
    const client = await suite.connect()
    const count = 50_001
    const frame = client.frame('Metadata', 1, (writer) => {
      writer.int32(count)
      writer.chunk(Buffer.alloc(2 * count))
    })
    client.raw.send(frame)
    await client.closed()
  })

  test('20,000 unknown topics', async () => {
    const topics = Array.from({ length: 20_000 }, (_, index) => ({ name: `unknown-${index}` }))
    const response = await suite.send('Metadata', 9, { topics, allowAutoTopicCreation: false })
    expect(response.topics.length).toBe(20_000)
  })
})

describe('floods', () => {
  test('900 connections at once, then gone', async () => {
    const clients = await Promise.all(Array.from({ length: 900 }, () => suite.connect()))
    for (const client of clients) client.raw.send(client.frame('Metadata', 9, { topics: [] }))
    await Promise.all(clients.map((client) => client.raw.responses(1)))
    expect(clients.filter((client) => client.raw.frames.length !== 1)).toEqual([])
    for (const client of clients) client.raw.socket.resetAndDestroy()
  })

  test('a client that never reads its answers', async () => {
    const topics = Array.from({ length: 1000 }, (_, index) => ({ name: `unknown-${index}` }))
    const client = await suite.connect()
    client.raw.socket.pause()
    const gone = new Promise((resolve) => client.raw.socket.once('error', resolve))
    const frame = client.frame('Metadata', 9, { topics, allowAutoTopicCreation: false })
    for (let sent = 0; sent < 1500; sent++) client.raw.send(frame)
    const other = await suite.connect()
    await other.send('Metadata', 9, metadataOfAll)
    // The client only notices the close when it writes, if the kernel's buffers have taken all its
    // data so far.
    const writing = setInterval(() => client.raw.send(frame), 20)
    await gone
    clearInterval(writing)
  })

  test('20,000 requests in a single write', async () => {
    const client = await suite.connect()
    const count = 20_000
    const frames = Array.from({ length: count }, () => client.frame('Heartbeat', 4, heartbeat))
    client.raw.send(Buffer.concat(frames))
    const other = await suite.connect()
    await other.send('Metadata', 9, metadataOfAll)
    await client.raw.responses(count)
    const correlationIds = client.raw.correlationIds
    expect(correlationIds.every((id, index) => id === correlationIds[0]! + index)).toBe(true)
    expect(correlationIds.length).toBe(count)
  })
})
