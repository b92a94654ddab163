import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { request } from 'node:http'
import { text } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { expect, it, onTestFinished } from 'vitest'
import { startBroker } from '../../../src/embed/index.ts'

const KINESIS = {
  'content-type': 'application/x-amz-json-1.1',
  'x-amz-target': 'Kinesis_20131202.PutRecords',
}

async function startSmallNode() {
  const ports = ['http', 'kinesis', 'pubsub'].map((name) => [`ottla.${name}.port`, 0])
  const properties = { 'ottla.memory.bytes': 2 ** 27, ...Object.fromEntries(ports) }
  const broker = await startBroker({ topics: ['t'], properties })
  onTestFinished(() => broker.close())
  return broker
}

/** Resolves to a function for each gateway, which announces a body and sends its first bytes. */
async function startGateways() {
  const broker = await startSmallNode()
  const poster =
    (url: string, headers = {}) =>
    (bytes: number, sentBytes = 0) => {
      const post = request(url, {
        method: 'POST',
        agent: false,
        headers: { ...headers, 'content-length': bytes },
      })
      onTestFinished(() => void post.destroy())
      post.on('error', () => {}).flushHeaders()
      post.write(Buffer.alloc(sentBytes, ' '))
      const answer = async () => {
        const [response] = await once(post, 'response')
        return `${response.statusCode} ${await text(response)}`
      }
      return { post, answer }
    }
  return [
    poster(`${broker.httpUrl}/v1/topics/t/records`),
    poster(`${broker.kinesisUrl}/`, KINESIS),
    poster(`${broker.pubsubUrl}/v1/projects/p/topics/top:publish`),
  ]
}

it.each([9_000_000, 20_000_000])(
  'a body of %d bytes is refused by a small node before it is sent',
  async (bytes) => {
    for (const begin of await startGateways()) {
      const bound = /^4\d\d .*at most 3\d{6} bytes within ottla.memory.bytes of 128 MiB/s
      expect(await begin(bytes).answer()).toMatch(bound)
    }
  },
)

it('a small node reads four bodies of 0.9 MB for each gateway, which come at once', async () => {
  const answers = (await startGateways()).flatMap((begin) =>
    Array.from({ length: 4 }, () => begin(900_000, 900_000).answer()),
  )
  for (const answer of await Promise.all(answers)) expect(answer).toMatch(/^(200|400|404) /)
})

it.each(['gzip', 'chunks'])('a small node stores eight such bodies in %s', async (form) => {
  const broker = await startSmallNode()
  const value = randomBytes(900_000)
  const post = async () => {
    const { status } = await fetch(`${broker.httpUrl}/v1/topics/t/records`, {
      method: 'POST',
      headers: {
        'content-type': 'application/octet-stream',
        'content-encoding': form === 'gzip' ? form : 'identity',
      },
      body: form === 'gzip' ? gzipSync(value, { level: 1 }) : new Blob([value]).stream(),
      duplex: 'half',
    })
    return status
  }
  expect(await Promise.all(Array.from({ length: 8 }, post))).toEqual(Array(8).fill(200))
  expect(await broker.records('t')).toHaveLength(8)
})

it('the gateways share the room for bodies, and get it back when a client leaves', {
  tags: 'system',
}, async () => {
  const gateways = await startGateways()
  for (const [index, begin] of gateways.entries()) {
    const other = gateways[(index + 1) % gateways.length]
    const answerTo = (bytes: number) => other(bytes, bytes).answer().catch(String)
    // One fills the room, and the other exceeds it.
    const stalled = [begin(3_100_000, 3_090_000), begin(3_100_000, 3_090_000)]
    await expect.poll(() => answerTo(2_000_000)).toMatch(/^503 .*ottla.memory.bytes of 128 MiB/s)
    expect(await answerTo(1_000)).not.toMatch(/^503/)
    for (const { post } of stalled) post.destroy()
    await expect.poll(() => answerTo(2_000_000)).toMatch(/^[24]\d\d /)
  }
})
