import { dirname } from 'node:path'
import { ErrorCode } from '#protocol'
import { directoryFamilies } from '../../src/broker/metrics/log-families.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../src/config/internal-topics.ts'
import { buildBatch } from '../../src/records/build.ts'
import { type Settings, SimBroker, type SimBrokerOptions } from './broker.ts'
import { Client, type ClientOptions, type Partition, type Wanted } from './client.ts'
import { SimClock } from './clock.ts'
import { SimInternet } from './network.ts'
import { valuesIn } from './replica-contents.ts'
import { Tiering } from './tiering.ts'
import { World } from './world.ts'

export const ORDERS = { topic: 'orders', index: 0 }
export const OFFSETS = { topic: OFFSETS_TOPIC, index: 0 }
export const TRANSACTIONS = { topic: TRANSACTIONS_TOPIC, index: 0 }
const HOST = '127.0.0.1'
const LIMIT_MS = 60_000

export const controllerOf = (id: number) => `${HOST}:${9192 + id}`

/** Nodes with settings of their own, and one partition, for tests that script each fault. */
export class Machines {
  readonly world: World
  readonly internet: SimInternet
  readonly nodes: SimBroker[] = []
  readonly client: Client

  constructor(seed = 1) {
    this.world = new World(seed)
    this.internet = new SimInternet(this.world)
    this.client = this.clientOf(ORDERS)
  }

  /** Returns a client that talks to the leader of a partition, or else to any node. */
  clientOf(partition: Partition): Client {
    return new Client(this.clientOptions('client', () => partition))
  }

  /** By default, each request goes to the leader that it needs. Internal topics have one partition. */
  clientOptions(name: string, placeOf = placeOfRequest): ClientOptions {
    const anybody = () => this.nodes.find(({ isUp }) => isUp) ?? this.node(0)
    return {
      network: this.internet.networkOf('client'),
      clock: new SimClock(this.world, 'client'),
      addressOf: (wanted) => (this.#leaderOf(placeOf(wanted)) ?? anybody()).address,
      name,
      timeoutMs: 5_000,
      generation: 'new',
      isStale: false,
      seesUncommitted: false,
    }
  }

  add(settings: Settings, storeFor?: SimBrokerOptions['storeFor'], dataDirs = ['/data']): void {
    const { world, internet } = this
    const id = this.nodes.length
    const address = { host: HOST, port: 9092 + id }
    const usual: Settings = {
      'node.id': String(id),
      listeners: `PLAINTEXT://${HOST}:${address.port},CONTROLLER://${controllerOf(id)}`,
      'controller.listener.names': 'CONTROLLER',
      'log.retention.ms': '-1',
      // This stands for faults that come within seconds after the last write.
      'replica.high.watermark.checkpoint.interval.ms': '600000',
    }
    const name = `node ${id}`
    this.nodes.push(
      new SimBroker({
        world,
        internet,
        name,
        address,
        storeFor,
        dataDirs,
        settings: { ...usual, ...settings },
      }),
    )
  }

  node(id: number): SimBroker {
    return this.nodes[id]!
  }

  #leaderOf(partition: Partition): SimBroker | undefined {
    return this.nodes.find((node) => node.replicaOf(partition)?.refusal(-1) === ErrorCode.NONE)
  }

  get errors(): string[] {
    return this.nodes.flatMap(({ logger }) => logger.lines.filter((it) => /^\S+ error/.test(it)))
  }

  finish<T>(work: Promise<T>): Promise<T> {
    return this.world.finish(work, LIMIT_MS, 'the work')
  }

  until(isDone: () => boolean): Promise<void> {
    return this.world.runUntil(isDone, LIMIT_MS, String(isDone))
  }

  pass(ms: number): Promise<void> {
    return this.finish(this.world.sleep(ms))
  }

  start(...ids: number[]): Promise<void> {
    for (const id of ids) this.node(id).start()
    return this.until(() => ids.every((id) => this.node(id).isUp))
  }

  stop(id: number): Promise<void> {
    return this.finish(this.node(id).stop())
  }

  cutPower(...ids: number[]): void {
    for (const id of ids) this.node(id).crash('power')
  }

  isolate(id: number): void {
    for (const { name } of this.nodes) this.internet.block(this.node(id).name, name)
  }

  /** Returns a function that puts the disk back as it is now. */
  copyDisk(id: number): () => void {
    const { disk } = this.node(id)
    const copy = disk.copy(0)
    copy.cutPower('kept')
    return () => disk.takeOver(copy)
  }

  /** Resolves when all nodes run, and the partition is in sync on `replicas`, or on those it has. */
  whole(replicas?: readonly number[]): Promise<void> {
    return this.until(() =>
      this.nodes.every(({ image }) => {
        const state = image?.topicsByName.get(ORDERS.topic)?.partitions[0]
        if (state === undefined || String(replicas ?? state.replicas) !== String(state.replicas))
          return false
        return state.inSyncReplicas.length === state.replicas.length
      }),
    )
  }

  async createTopic(name: string, configs: Record<string, string> = {}): Promise<void> {
    const entries = Object.entries(configs).map(([name, value]) => ({ name, value }))
    await this.#retried(() => this.client.createTopic(name, 1, entries))
  }

  async createTopicOn(topic: string, brokerIds: readonly number[]): Promise<Partition> {
    const assignments = [{ partitionIndex: 0, brokerIds }]
    const topics = [
      { name: topic, numPartitions: -1, replicationFactor: -1, assignments, configs: [] },
    ]
    await this.finish(this.client.send('CreateTopics', 5, { topics, timeoutMs: 5_000 }))
    return { topic, index: 0 }
  }

  /** Moves the partition to these nodes, of which the first leads. */
  async place(replicas: readonly number[]): Promise<void> {
    for (const step of [replicas.slice(0, 1), replicas]) {
      await this.finish(this.client.reassign(ORDERS, step))
      await this.whole(step)
    }
  }

  async write(...values: string[]): Promise<void> {
    for (const value of values)
      await this.#retried(() => this.client.produce(ORDERS, -1, batchOf(value)))
  }

  writeToLeaderOnly(value: string): Promise<void> {
    return this.#retried(() => this.client.produce(ORDERS, 1, batchOf(value)))
  }

  async #retried(send: () => Promise<{ errorCode: number }>): Promise<void> {
    const attempts = async () => {
      while ((await send().catch(() => undefined))?.errorCode !== ErrorCode.NONE)
        await this.world.sleep(20)
    }
    await this.finish(attempts())
  }

  get isServed(): boolean {
    return this.#leaderOf(ORDERS) !== undefined
  }

  /** Returns the values of the first leader that serves clients, joined. */
  async read(): Promise<string> {
    await this.until(() => this.isServed)
    const { log } = this.#leaderOf(ORDERS)!.replicaOf(ORDERS)!
    let values = ''
    for (let offset = log.logStartOffset, end = log.writtenOffset; offset < end;) {
      const slice = await this.finish(Promise.resolve(log.read(offset, 1 << 20, end, true)))
      values += valuesIn(Buffer.concat(slice.chunks)).join('')
      offset = Math.max(offset + 1, slice.nextOffset)
    }
    return values
  }

  setAside(id: number): { folder: string; values: string }[] {
    const { disk } = this.node(id)
    const files = disk.files().filter((file) => /\.(truncated|unconfirmed)_/.test(file))
    return files.map((file) => ({
      folder: dirname(file),
      values: valuesIn(disk.readWhole(file)!).join(''),
    }))
  }

  gauge(id: number, name: string): number | undefined {
    const family = directoryFamilies(this.node(id).context!).find((each) => each.name === name)
    return [...(family?.samples ?? [])][0]?.value
  }
}

/** Starts three brokers, of which the first `voters` are controllers too. */
export async function threeNodes(options: {
  readonly seed?: number
  readonly voters: number
  readonly replicas: readonly number[]
  readonly minInSync?: number
  readonly configs?: Record<string, string>
  readonly settings?: Settings
  readonly isTiered?: boolean
}): Promise<Machines> {
  const run = new Machines(options.seed)
  const tiering = options.isTiered ? new Tiering(run.world) : undefined
  const voters = Array.from({ length: options.voters }, (_, id) => `${id}@${controllerOf(id)}`)
  for (const id of [0, 1, 2]) {
    run.add(
      {
        'process.roles': id < voters.length ? 'broker,controller' : 'broker',
        'controller.quorum.voters': voters.join(),
        'min.insync.replicas': String(options.minInSync ?? 2),
        ...tiering?.settings,
        ...options.settings,
      },
      tiering?.storeFor,
    )
  }
  await run.start(0, 1, 2)
  await run.createTopic(ORDERS.topic, options.configs)
  await run.place(options.replicas)
  return run
}

function placeOfRequest(wanted: Wanted | undefined): Partition {
  if (wanted === undefined) return ORDERS
  if ('partition' in wanted) return wanted.partition
  return 'group' in wanted ? OFFSETS : TRANSACTIONS
}

export function batchOf(value: string): Buffer {
  return buildBatch({
    records: [{ key: null, value: Buffer.from(`<<${value}>>`) }],
    timestampMs: 0,
  })
}
