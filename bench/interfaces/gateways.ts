// HTTP, server-sent events and the gateways for the SDKs of clouds. Only the server's time counts.
import { equal } from 'node:assert/strict'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { EventSource } from 'eventsource'
import { kinesisEmulators } from '../../compat-tests/kinesis/toolchain.ts'
import { within } from '../../compat-tests/servers/until.ts'
import { inChunks } from '../../src/base/in-chunks.ts'
import { onLoopback, pubsubOptions } from '../../test/cloud-sdks.ts'
import { KINESIS_HEADERS } from '../kinesis-headers.ts'
import { startNodeServer } from '../node-server.ts'
import { serverMs } from './cpu.ts'
import {
  BARE_NODE,
  bareNode,
  batchPosts,
  call,
  JSON_FLOOR,
  jsonFloor,
  type Posts,
  postMs,
  singlePosts,
} from './floors.ts'
import { orderLines, orders } from './inputs.ts'
import { type Input, inputOf, type Row, type Turn } from './row.ts'
import { onceEach, polled, type Stage } from './stage.ts'

const ON_LOOPBACK = fileURLToPath(new URL('../baselines/on-loopback.cjs', import.meta.url))

/** Resolves when `listen` has reported so many different records. */
function received(
  count: number,
  listen: (see: (id: string) => void, fail: (error: unknown) => void) => void,
) {
  const ids = new Set<string>()
  const all = new Promise<void>((resolve, reject) =>
    listen((id) => ids.add(id).size === count && resolve(), reject),
  )
  return within(`${count} records arrive`, all)
}

const httpPublish = (postsOf: (input: Input) => Posts) => async (stage: Stage) => {
  const node = await stage.node(['http'])
  const own: Turn = async (input) => {
    const topic = await node.newTopic()
    const url = `http://${node.hostOf('http')}/v1/topics/${topic}/records`
    const ms = await postMs(node, url, postsOf(input))
    await node.expectRecords(topic, input.count)
    return ms
  }
  return { own, peer: await bareNode(stage, postsOf) }
}

async function openEvents(stage: Stage) {
  const node = await stage.node(['http'])
  const own: Turn = async ({ count }) => {
    // A new topic, since the gateway keeps the events of one that it has read.
    const topic = await node.topicWith(stage.file(count))
    return serverMs([node], async () => {
      const events = new EventSource(
        `http://${node.hostOf('http')}/v1/topics/${topic}/events?from=start`,
      )
      await received(count, (see, fail) => {
        events.onmessage = ({ data }) => see(JSON.parse(data).value.id)
        events.onerror = fail
      }).finally(() => events.close())
    })
  }
  return { own, peer: jsonFloor(stage) }
}

/** Uses HTTP/1.1, since kinesalite lacks the HTTP/2 of the SDK for JavaScript. */
function kinesisTurn(stage: Stage, server: { pid: number }, url: string): Turn {
  const ask = async (operation: string, input: object) => {
    const headers = { 'x-amz-target': `Kinesis_20131202.${operation}`, ...KINESIS_HEADERS }
    return JSON.parse((await call('POST', url, JSON.stringify(input), headers)) || '{}')
  }
  const recordsOf = onceEach((count) =>
    orderLines(count).map((line, at) => ({
      PartitionKey: `${at}`,
      Data: Buffer.from(line).toBase64(),
    })),
  )
  return async ({ count, atOnce }) => {
    const [stream, records] = [{ StreamName: stage.newName() }, recordsOf(count)]
    await ask('CreateStream', { ...stream, ShardCount: 1 })
    const status = async () => (await ask('DescribeStream', stream)).StreamDescription.StreamStatus
    await polled('the stream is active', async () => (await status()) === 'ACTIVE')
    const from = { ...stream, ShardId: 'shardId-000000000000', ShardIteratorType: 'TRIM_HORIZON' }
    return serverMs([server], async () => {
      let { ShardIterator } = await ask('GetShardIterator', from)
      for (const Records of inChunks(records, atOnce)) {
        equal((await ask('PutRecords', { ...stream, Records })).FailedRecordCount, 0)
        const page = await ask('GetRecords', { ShardIterator })
        equal(page.Records.length, Records.length)
        equal(page.Records.at(-1).Data, Records.at(-1)?.Data)
        ShardIterator = page.NextShardIterator
      }
    })
  }
}

async function openKinesis(stage: Stage) {
  const program = ['--require', ON_LOOPBACK, join(kinesisEmulators(), 'kinesalite/cli.js')]
  const words = [...program, '--createStreamMs=0', '--shardLimit=1000']
  const peer = stage.running(await startNodeServer('kinesalite', words, /^port 4567 is (.*)/))
  const node = await stage.node(['kinesis'])
  return {
    own: kinesisTurn(stage, node, `http://${node.hostOf('kinesis')}`),
    peer: kinesisTurn(stage, peer, peer.url.href),
  }
}

async function openPubSub(stage: Stage) {
  const { PubSub } = await import('@google-cloud/pubsub')
  const node = await stage.node(['pubsub'])
  const client = new PubSub(pubsubOptions(`http://${node.hostOf('pubsub')}`))
  stage.defer(() => client.close())
  const own: Turn = async ({ count, atOnce }) => {
    const [topic] = await client.createTopic(stage.newName())
    const [subscription] = await topic.createSubscription(stage.newName())
    topic.setPublishOptions({ batching: { maxMessages: atOnce } })
    const batches = inChunks(orders(count), atOnce)
    const ms = await serverMs([node], async () => {
      for (const batch of batches)
        await Promise.all(batch.map((json) => topic.publishMessage({ json })))
      await received(count, (see, fail) =>
        subscription.on('error', fail).on('message', (message) => {
          message.ack()
          see(JSON.parse(`${message.data}`).id)
        }),
      ).finally(() => subscription.close())
    })
    await subscription.delete()
    return ms
  }
  return { own, peer: await bareNode(stage, batchPosts) }
}

async function openEventHubs(stage: Stage) {
  const hubs = await import('@azure/event-hubs')
  const node = await stage.node(['eventhubs'])
  const endpoint = onLoopback(`sb://${node.hostOf('eventhubs')}/`)
  const key = 'SharedAccessKeyName=RootManageSharedAccessKey;SharedAccessKey=SAS_KEY_VALUE'
  const connection = `Endpoint=${endpoint};${key};UseDevelopmentEmulator=true;`
  const own: Turn = async ({ count, atOnce }) => {
    const hub = await node.newTopic()
    const batches = inChunks(
      orders(count).map((body) => ({ body })),
      atOnce,
    )
    const producer = new hubs.EventHubProducerClient(connection, hub)
    const consumer = new hubs.EventHubConsumerClient('$Default', connection, hub)
    return serverMs([node], async () => {
      for (const batch of batches) await producer.sendBatch(batch)
      await received(count, (see, fail) =>
        consumer.subscribe(
          '0',
          {
            processEvents: async (events) => {
              for (const { body } of events) see(body.id)
            },
            processError: async (error) => fail(error),
          },
          { startPosition: hubs.earliestEventPosition, maxBatchSize: atOnce },
        ),
      )
    }).finally(() => Promise.all([producer.close(), consumer.close()]))
  }
  return { own, peer: await bareNode(stage, batchPosts) }
}

const CLOUD_SIZES = { small: inputOf(300, 10), large: inputOf(5_000, 100) }

export const GATEWAY_ROWS: readonly Row[] = [
  {
    name: 'http-single',
    what: 'HTTP publish, one record in each request',
    peer: BARE_NODE,
    aim: 2,
    small: inputOf(300),
    large: inputOf(5_000, 16),
    open: httpPublish(singlePosts),
  },
  {
    name: 'http-batches',
    what: 'HTTP publish in batches, a record',
    peer: BARE_NODE,
    aim: 3,
    small: inputOf(2_000, 10),
    large: inputOf(60_000, 100),
    open: httpPublish(batchPosts),
  },
  {
    name: 'sse',
    what: 'server-sent events, a record',
    peer: JSON_FLOOR,
    small: inputOf(1_000),
    large: inputOf(30_000),
    open: openEvents,
  },
  {
    name: 'kinesis',
    what: 'Kinesis: put and get, a record',
    peer: 'kinesalite',
    aim: 1,
    ...CLOUD_SIZES,
    open: openKinesis,
  },
  {
    name: 'pubsub',
    what: 'Pub/Sub: publish, receive and acknowledge, a message',
    peer: BARE_NODE,
    ...CLOUD_SIZES,
    open: openPubSub,
  },
  {
    name: 'event-hubs',
    what: 'Event Hubs: send and receive, an event',
    peer: BARE_NODE,
    ...CLOUD_SIZES,
    open: openEventHubs,
  },
]
