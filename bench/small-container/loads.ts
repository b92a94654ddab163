// Clients with the default sizes of librdkafka. They only count what they get, so that hundreds fit
// into one process.
import { ok } from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import net from 'node:net'
import tls from 'node:tls'
import { HEADER_BYTES } from '../../src/records/batch.ts'
import { buildBatch } from '../../src/records/build.ts'
import { compressedAs } from '../../src/records/decompress.ts'
import { BrokerClient } from '../../test/broker-client.ts'
import { requestFrame } from '../../test/raw-client.ts'
import { errorOfProduceResponse, produceFrame, recordBatch } from '../frames.ts'
import { pause } from '../measuring.ts'
import type { WatchedNode } from './nodes.ts'

const MIB = 2 ** 20
const PARTITIONS = 48
const GZIP = 1
export const BATCH = recordBatch(1_000, 990)
export const range = (length: number) => Array.from({ length }, (_, index) => index)

/** Repeats an attempt until it succeeds. */
export async function eventually(what: string, attempt: () => Promise<unknown>): Promise<void> {
  const endMs = performance.now() + 600_000
  while (!(await attempt())) {
    ok(performance.now() < endMs, `timed out: ${what}`)
    await pause(200)
  }
}

/** The loads on one node, in topics that it leads. */
export class Loads {
  readonly topic: string
  readonly node: WatchedNode
  readonly #replicas: number[]
  readonly #folder: string

  constructor(node: WatchedNode, nodeCount: number, folder: string) {
    this.node = node
    this.topic = `events-${node.id}`
    this.#replicas = range(nodeCount).map((step) => (node.id + step) % nodeCount)
    this.#folder = folder
  }

  async with<Result>(use: (client: BrokerClient) => Promise<Result>): Promise<Result> {
    const client = await BrokerClient.connect(this.node.port)
    return use(client).finally(() => client.close())
  }

  /** Resolves to false if the topic is refused. Otherwise each partition gets these records. */
  async create(client: BrokerClient, name: string, count: number, records: Buffer, configs = {}) {
    const topic = {
      name,
      numPartitions: -1,
      replicationFactor: -1,
      assignments: range(count).map((partitionIndex) => ({
        partitionIndex,
        brokerIds: this.#replicas,
      })),
      configs: Object.entries(configs).map(([key, value]) => ({ name: key, value: `${value}` })),
    }
    const { topics } = await client.send('CreateTopics', 5, { topics: [topic], timeoutMs: 60_000 })
    if (topics[0]?.errorCode !== 0) return false
    await eventually(`writing to ${name}`, () => this.write(client, name, range(count), records))
    return true
  }

  async write(client: BrokerClient, name: string, partitions: number[], records: Buffer) {
    const topicData = [{ name, partitionData: partitions.map((index) => ({ index, records })) }]
    const { responses } = await client.send('Produce', 7, { acks: 1, timeoutMs: 60_000, topicData })
    return responses[0]!.partitionResponses.every(({ errorCode }) => errorCode === 0)
  }

  /** Creates the topic of the node, with a batch of 1 MB in each of its first partitions. */
  prepare(filled = PARTITIONS): Promise<void> {
    return this.with(async (client) => {
      const small = recordBatch(1, 10)
      await eventually('the topic', () => this.create(client, this.topic, PARTITIONS, small))
      for (const index of range(filled)) ok(await this.write(client, this.topic, [index], BATCH))
    })
  }

  connect(isTls: boolean): net.Socket {
    const { port, tlsPort } = this.node
    const ca = isTls ? readFileSync(`${this.#folder}/key.pem`) : undefined
    const socket = ca
      ? tls.connect({ host: '127.0.0.1', port: tlsPort, ca })
      : net.connect(port, '127.0.0.1')
    return socket.on('error', () => undefined)
  }

  /** Keeps requests in flight on a connection, which is opened again when the node closes it. */
  #exchange(isTls: boolean, begin: (socket: net.Socket) => void, heard?: Heard): () => void {
    let socket: net.Socket
    let isOver = false
    const open = () => {
      if (isOver) return
      socket = this.connect(isTls).on('close', () => setTimeout(open, 100))
      if (heard !== undefined) readResponses(socket, heard)
      begin(socket)
    }
    open()
    return () => {
      isOver = true
      socket.destroy()
    }
  }

  #fetchFrame(): Buffer {
    const partitions = range(PARTITIONS).map((partition) => ({
      partition,
      fetchOffset: 1,
      partitionMaxBytes: MIB,
    }))
    const sizes = { maxWaitMs: 500, minBytes: 1, maxBytes: 50 * MIB }
    return requestFrame('Fetch', 11, 0, { ...sizes, topics: [{ topic: this.topic, partitions }] })
  }

  /** Reads the backlog again and again, until each consumer has got records. Returns the MB. */
  async consume(count: number, isTls: boolean, seconds: number): Promise<number> {
    const [frame, bytes] = [this.#fetchFrame(), range(count).map(() => 0)]
    const stops = range(count).map((index) =>
      this.#exchange(
        isTls,
        (socket) => socket.write(frame),
        (socket, _, sizeBytes) => {
          if (sizeBytes > BATCH.length) bytes[index]! += sizeBytes
          socket.write(frame)
        },
      ),
    )
    await this.#run(seconds, stops, () => bytes.every((each) => each > 0))
    return Math.round(bytes.reduce((sum, each) => sum + each) / 1e6)
  }

  /** Sends fetches and reads nothing, beside one consumer that does. Returns its MB. */
  async stall(count: number, isTls: boolean, seconds: number): Promise<number> {
    const frames = Buffer.concat(range(8).map(() => this.#fetchFrame()))
    const consumed = this.consume(1, isTls, 2 + seconds)
    await pause(2_000)
    const stops = range(count).map(() => this.#exchange(isTls, (socket) => socket.write(frames)))
    return consumed.finally(() => stops.map((stop) => stop()))
  }

  /** Keeps five batches of 1 MB in flight for each producer. Returns the acknowledged MB. */
  async produce(count: number, seconds: number, leastMb = 1): Promise<number> {
    const frames = range(8).map((index) => produceFrame(this.topic, index, BATCH, -1))
    let batches = 0
    const stops = range(count).map((index) => {
      const send = (socket: net.Socket) => socket.write(frames[index % frames.length]!)
      return this.#exchange(
        false,
        (socket) => range(5).map(() => send(socket)),
        (socket, head) => {
          if (errorOfProduceResponse(head, this.topic.length) === 0) batches++
          send(socket)
        },
      )
    })
    await this.#run(seconds, stops, () => batches >= leastMb)
    return batches
  }

  async #run(seconds: number, stops: (() => void)[], isDone: () => boolean): Promise<void> {
    await pause(1_000 * seconds)
    await eventually('clients', async () => isDone() || this.node.hasDied).finally(() =>
      stops.map((stop) => stop()),
    )
  }

  /** Sends batches of gzip that decompress to 15 MB. Returns how many were taken. */
  async decompress(connections: number): Promise<number> {
    const records = range(15_000).map((index) => ({
      key: Buffer.from(randomUUID().slice(0, 8)),
      value: Buffer.alloc(990, `${index}`),
    }))
    const plain = buildBatch({ records, timestampMs: Date.now() })
    const batch = compressedAs(GZIP, plain.subarray(HEADER_BYTES), plain, 6)
    const send = async (client: BrokerClient) => {
      for (const index of range(4)) ok(await this.write(client, this.topic, [index], batch))
    }
    await Promise.all(range(connections).map(() => this.with(send)))
    return 4 * connections
  }

  /** Asks for fetch sessions of 1,000 partitions, which the node may deny. Returns those it keeps. */
  openSessions(count: number): Promise<number> {
    const [topic, partitionCount] = [`wide-${this.node.id}`, 1_000]
    const partitions = range(partitionCount).map((partition) => ({
      partition,
      fetchOffset: 1,
      partitionMaxBytes: MIB,
    }))
    const request = { maxWaitMs: 0, minBytes: 0, sessionEpoch: 0, topics: [{ topic, partitions }] }
    return this.with(async (client) => {
      ok(await this.create(client, topic, partitionCount, recordBatch(1, 10)))
      const ids = new Set([0])
      for (const _ of range(count)) {
        const { errorCode, responses, sessionId } = await client.send('Fetch', 11, request)
        ok(errorCode === 0 && responses[0]?.partitions.length === partitionCount)
        ids.add(sessionId)
      }
      return ids.size - 1
    })
  }

  /** Writes each key once to a compacted topic, and waits for the log of a whole compaction. */
  compact(keyCount: number): Promise<number> {
    const name = `keys-${this.node.id}`
    const configs = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': 1 }
    const keyed = (keys: number[]) =>
      buildBatch({
        timestampMs: Date.now(),
        records: keys.map((key) => ({ key: Buffer.from(`${key}`), value: Buffer.from('v') })),
      })
    return this.with(async (client) => {
      ok(await this.create(client, name, 1, keyed([0]), configs))
      for (let from = 0; from < keyCount; from += 25_000) {
        const batch = keyed(range(25_000).map((index) => from + index))
        await eventually('keys', () => this.write(client, name, [0], batch))
      }
      const changes = Object.entries({ 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' })
      const changed = changes.map(([key, value]) => ({ name: key, value, configOperation: 0 }))
      const resources = [{ resourceType: 2, resourceName: name, configs: changed }]
      await client.send('IncrementalAlterConfigs', 1, { resources })
      await pause(500)
      await eventually('a new segment', () => this.write(client, name, [0], keyed([0])))
      const file = `${this.#folder}/data/${this.node.id}/cleaner-offset-checkpoint`
      await eventually(
        'the compaction',
        async () => this.node.hasDied || cleanedIn(file, name) >= keyCount,
      )
      return keyCount
    })
  }

  /** Returns the partitions of the node's topic. */
  async partitions() {
    const request = { topics: [{ name: this.topic }] }
    return (await this.with((client) => client.send('Metadata', 8, request))).topics[0]!.partitions
  }
}

type Heard = (socket: net.Socket, head: Buffer, sizeBytes: number) => void

function cleanedIn(file: string, topic: string): number {
  try {
    return Number.parseInt(readFileSync(file, 'utf8').split(`${topic} 0 `)[1] ?? '0', 10)
  } catch {
    return 0
  }
}

/** Calls `heard` with the first bytes and the size of each response. */
function readResponses(socket: net.Socket, heard: Heard): void {
  const head = Buffer.alloc(64)
  let received = 0
  socket.on('data', (chunk: Buffer) => {
    for (let at = 0; at < chunk.length;) {
      const wanted = received < 4 ? 4 : 4 + head.readInt32BE(0)
      const count = Math.min(wanted - received, chunk.length - at)
      if (received < head.length) chunk.copy(head, received, at, at + count)
      at += count
      received += count
      if (received === 4 || received < wanted) continue
      received = 0
      heard(socket, head, wanted)
    }
  })
}
