import { expect, onTestFinished } from 'vitest'
import { ErrorCode, type MirrorDescription, type StopProgress } from '#protocol'
import { errorOfLeader, throwIfError } from '../../../src/client/broker-error.ts'
import { commitOffsets, committedOffsets } from '../../../src/client/committed-offsets.ts'
import { ConfigSource, describeConfigs, ResourceType } from '../../../src/client/configs.ts'
import type { KafkaClient } from '../../../src/client/kafka-client.ts'
import { connectToLeader, Leaders } from '../../../src/client/leaders.ts'
import { mirrorAction } from '../../../src/client/mirrors.ts'
import { listOffsets, OffsetTime } from '../../../src/client/offsets.ts'
import { recordsFrom } from '../../../src/client/received-records.ts'
import { createTopic } from '../../../src/client/topics.ts'
import { TransactionalProducer } from '../../../src/client/transactional-producer.ts'
import type { Logger } from '../../../src/env/env.ts'
import { MemoryDisk } from '../../../src/env/memory/memory-disk.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { sizeOf } from '../../../src/records/batch.ts'
import { type BatchToBuild, buildBatch } from '../../../src/records/build.ts'
import { clusterClient } from '../../cluster-client.ts'
import { startTestBroker, type TestBroker } from '../../start-broker.ts'
import { freePort } from '../../start-node.ts'
import { type ToolEnded, tool } from '../cli/tools/tool-run.ts'

export const QUICK = {
  'ottla.mirror.sync.interval.ms': '20',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'group.initial.rebalance.delay.ms': '0',
}

export const eventually = <Value>(probe: () => Value | Promise<Value>) =>
  expect.poll(probe, { interval: 10 })

type Settings = Readonly<Record<string, string>>

/** The source of a mirror, or the cluster with the copy, as a client sees it. */
export class Side {
  readonly address: string
  readonly client: KafkaClient
  readonly #login: readonly string[]

  constructor(address: string, client: KafkaClient, login: Settings = {}) {
    this.address = address
    this.client = client
    this.#login = Object.entries(login).flatMap(([key, value]) => ['-X', `${key}=${value}`])
    onTestFinished(() => client.close())
  }

  static async at(address: string, login: Settings = {}): Promise<Side> {
    return new Side(address, await clusterClient(address, { timeoutMs: 30_000, login }), login)
  }

  /** Runs `ottla LINE` against this cluster. */
  ottla(line: string, ...more: string[]): Promise<ToolEnded> {
    const patient = ['-X', 'default.api.timeout.ms=30000']
    return tool([...line.split(' '), ...more, '-b', this.address, ...patient, ...this.#login])
  }

  async must(line: string, ...more: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.ottla(line, ...more)
    expect(code, stdout + stderr).toBe(0)
    return stdout
  }

  async mirror(name = 'm'): Promise<MirrorDescription> {
    return JSON.parse(await this.must(`mirror describe ${name} -o json`))
  }

  /** One attempt at a planned stop, without the quiet time that the command waits for. */
  async tryToStop(topics: readonly string[] = []): Promise<StopProgress> {
    const connection = await this.client.anyBroker()
    const attempt = (expectedSourceEnd: number | null) =>
      mirrorAction(connection, 'stop', 'm', { topics, isForced: false, expectedSourceEnd })
    return attempt((await attempt(null)).sourceEnd)
  }

  create(name: string, partitionCount = 1, configs: Settings = {}): Promise<void> {
    const topic = { name, partitionCount, configs: new Map(Object.entries(configs)) }
    return createTopic(this.client, topic)
  }

  /** Sends one batch of `KEY=VALUE` or `VALUE`, and resolves to its offset. */
  async write(
    topic: string,
    texts: readonly string[],
    { partition = 0, ...header }: Partial<BatchToBuild> & { partition?: number } = {},
  ): Promise<number> {
    const records = texts.map((text) => {
      const [value = '', key] = text.split('=').reverse()
      return { key: key === undefined ? null : Buffer.from(key), value: Buffer.from(value) }
    })
    const batch = buildBatch({ records, timestampMs: Date.now(), ...header })
    const topicData = [{ name: topic, partitionData: [{ index: partition, records: batch }] }]
    return this.client.withRetries(async () => {
      const leader = await this.#leader(topic, partition)
      const request = { acks: -1, timeoutMs: 5_000, topicData }
      const { responses } = await leader.request('Produce', request)
      const { errorCode, errorMessage, baseOffset } = responses[0]!.partitionResponses[0]!
      if (errorCode !== ErrorCode.NONE) throw errorOfLeader(errorCode, errorMessage)
      return baseOffset
    })
  }

  /** Resolves when the values are written, in a transaction that is still open. */
  async begin(transactionalId: string, topic: string, ...values: string[]) {
    const producer = new TransactionalProducer(this.client, { transactionalId })
    await producer.init()
    await producer.begin()
    for (const value of values) {
      const sent = await producer.send({
        topic,
        partition: 0,
        key: null,
        value: Buffer.from(value),
      })
      await sent.delivery
    }
    return producer
  }

  async #leader(topic: string, partition: number) {
    const leaders = await Leaders.of(this.client, [topic])
    return connectToLeader(this.client, leaders.of({ topic, partition }))
  }

  /** Returns the start and the end of a log. */
  async range(topic: string, partition = 0): Promise<number[]> {
    const at = (time: number) => listOffsets(this.client, [{ topic, partition, time }])
    return [...(await at(OffsetTime.earliest)), ...(await at(OffsetTime.latest))].map(
      ({ offset }) => offset,
    )
  }

  /** Reads a log from its start: its bytes, and `OFFSET:VALUE` of the records. */
  async read(topic: string, { partition = 0, committed = false } = {}) {
    const bytes: Buffer[] = []
    const values: string[] = []
    let [fetchOffset = 0] = await this.range(topic, partition)
    for (;;) {
      const fetched = await this.client.withRetries(async () => {
        const response = await (await this.#leader(topic, partition)).request('Fetch', {
          maxWaitMs: 0,
          minBytes: 0,
          isolationLevel: committed ? 1 : 0,
          topics: [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: 1 << 20 }] }],
          forgottenTopicsData: [],
        })
        throwIfError(response.responses[0]!.partitions[0]!)
        return response.responses[0]!.partitions[0]!
      })
      const { records, nextOffset } = recordsFrom(topic, fetched, fetchOffset)
      bytes.push(...(fetched.records ?? []))
      for (const { offset, value } of records) values.push(`${offset}:${value}`)
      fetchOffset = nextOffset
      if (fetchOffset >= (committed ? fetched.lastStableOffset : fetched.highWatermark)) break
    }
    return { bytes: Buffer.concat(bytes).toString('base64'), values }
  }

  async configs(name: string): Promise<Settings> {
    const [entries = []] = await describeConfigs(this.client, [{ type: ResourceType.topic, name }])
    const own = entries.filter(({ configSource }) => configSource === ConfigSource.dynamicTopic)
    return Object.fromEntries(own.map(({ name: key, value }) => [key, value ?? '']))
  }

  commit(groupId: string, topic: string, offset: number, metadata = ''): Promise<void> {
    return commitOffsets(this.client, { groupId }, [{ topic, partition: 0, offset, metadata }])
  }

  async committed(groupId: string, topic: string): Promise<number | undefined> {
    return (await committedOffsets(this.client, groupId, [{ topic, partition: 0 }]))[0]?.offset
  }

  /** Resolves after a round of the mirror that has begun after this call. */
  async synced(name = 'm'): Promise<void> {
    for (let round = 0; round < 2; round++) {
      const nowMs = Date.now()
      await eventually(async () => (await this.mirror(name)).syncedAtMs ?? 0).toBeGreaterThan(nowMs)
    }
  }
}

export interface OneBroker extends Side {
  readonly broker: () => TestBroker
  readonly disk: MemoryDisk
  close(): Promise<void>
  /** Starts it again after `close`, with the same port and data. */
  start(): Promise<void>
}

export async function oneBroker(
  settings: Settings = {},
  { login = {}, logger = quietLogger }: { login?: Settings; logger?: Logger } = {},
): Promise<OneBroker> {
  const address = `127.0.0.1:${await freePort('127.0.0.1')}`
  const listeners = `${login['security.protocol'] ?? 'PLAINTEXT'}://${address}`
  const disk = new MemoryDisk()
  const start = () => startTestBroker({ ...QUICK, listeners, ...settings }, logger, undefined, disk)
  let broker = await start()
  onTestFinished(() => broker.close())
  return Object.assign(await Side.at(address, login), {
    broker: () => broker,
    disk,
    close: () => broker.close(),
    start: async () => {
      broker = await start()
    },
  })
}

/**
 * Restarts the broker without the last batch of a partition that ends at `endOffset`, as Kafka's
 * cleaner leaves it without KAFKA-17076.
 */
export async function cleanTail(side: OneBroker, topic: string, endOffset: number): Promise<void> {
  await side.close()
  const path = (offset: number, suffix: string) =>
    `/data/${topic}-0/${String(offset).padStart(20, '0')}${suffix}`
  const bytes = side.disk.readWhole(path(0, '.log'))!
  let last = 0
  while (last + sizeOf(bytes, last) < bytes.length) last += sizeOf(bytes, last)
  await side.disk.replaceWhole(path(0, '.log'), bytes.subarray(0, last))
  for (const suffix of ['.index', '.timeindex']) await side.disk.remove(path(0, suffix))
  await side.disk.replaceWhole(path(endOffset, '.log'), Buffer.alloc(0))
  await side.start()
}

/** Waits until the copy of a partition has the range and the bytes of the source. */
export async function untilSame(source: Side, copy: Side, topic: string, partition = 0) {
  const stateOf = async (side: Side) => [
    await side.range(topic, partition),
    (await side.read(topic, { partition })).bytes,
  ]
  const isSame = async () => String(await stateOf(source)) === String(await stateOf(copy))
  await eventually(isSame).toBe(true)
}
