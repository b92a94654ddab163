import { expect, onTestFinished } from 'vitest'
import { Broker } from '../../../../src/broker/broker.ts'
import { restoreCluster } from '../../../../src/cli/restore/restore-cluster.ts'
import type { RestoreOptions } from '../../../../src/cli/restore/restore-options.ts'
import type { KafkaClient } from '../../../../src/client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../../../src/client/offsets.ts'
import { BrokerConfig, type BrokerKey } from '../../../../src/config/broker-config.ts'
import type { Clock } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import { NodeRandom } from '../../../../src/env/node/random.ts'
import type { ObjectStore } from '../../../../src/env/object-store.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { startMirroring } from '../../../../src/launch/mirroring.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { HOST } from '../../../host.ts'
import { noHttp } from '../../../no-http.ts'
import { SimulatedBucket } from '../../../sim/object-store.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { tool } from '../../cli/tools/tool-run.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'

export const CLUSTER_ID = 'cluster-with-a-backup'
export const TIERED = '-c remote.storage.enable=true -c segment.ms=1'
/** For conditions that hold within milliseconds. */
export const OFTEN = { interval: 5 }

type Settings = Partial<Record<BrokerKey, string>>

interface NodeOptions {
  readonly disk?: MemoryDisk
  readonly directory?: string
  /** Further log directories. */
  readonly others?: readonly string[]
  readonly settings?: Settings
  /** The clock of the backup. */
  readonly clusterClock?: Clock
}

/** A broker in this process, with what a test asks it. */
export class SiteNode {
  readonly broker: Broker
  readonly log: readonly LogLine[]
  readonly client: KafkaClient
  readonly address: string
  /** The keys that it has tried to write or delete. */
  readonly changes: readonly string[]

  constructor(
    broker: Broker,
    log: readonly LogLine[],
    client: KafkaClient,
    address: string,
    changes: readonly string[],
  ) {
    this.changes = changes
    this.broker = broker
    this.log = log
    this.client = client
    this.address = address
  }

  said(level: string): string[] {
    return this.log.filter((line) => line.level === level).map(({ message }) => message)
  }

  /** Runs `ottla LINE`, which must succeed. */
  async ask(line: string, input = ''): Promise<string> {
    const words = [...line.split(' '), '-b', this.address, '-X', 'default.api.timeout.ms=30000']
    const { code, stdout, stderr } = await tool(words, { input })
    expect(code, `${line}: ${stderr}`).toBe(0)
    return stdout
  }

  /** In a topic with `TIERED`, each value gets a segment of partition 0. */
  async write(topic: string, ...values: string[]): Promise<void> {
    for (const value of values) {
      const lastMs = Date.now()
      await expect.poll(() => Date.now(), { interval: 1 }).toBeGreaterThan(lastMs + 1)
      await this.ask(`produce ${topic} --partition 0 -v ${value}`)
    }
  }

  async read(topic: string): Promise<string[]> {
    const printed = await this.ask(`consume ${topic} --from start --exit --committed`)
    return printed.split('\n').slice(0, -1)
  }

  /** Waits until the bucket has partition 0 up to this offset. */
  async tiered(topic: string, endOffset: number): Promise<void> {
    const question = { topic, partition: 0, time: OffsetTime.latestTiered }
    const last = async () => (await listOffsets(this.client, [question]))[0]?.offset
    await expect.poll(last, OFTEN).toBe(endOffset - 1)
  }
}

/** A bucket, and the nodes that use it. */
export class Site {
  readonly bucket = new SimulatedBucket(new NodeClock(), new SeededRandom(1))

  async start(options: NodeOptions = {}): Promise<SiteNode> {
    const {
      disk = new MemoryDisk(),
      directory = '/data',
      others = [],
      settings,
      clusterClock,
    } = options
    const log: LogLine[] = []
    const changes: string[] = []
    const network = new NodeNetwork({ logger: quietLogger })
    const logger = recordingLogger(log, ['info', 'warn', 'error'])
    const broker = await Broker.start({
      env: {
        clock: new NodeClock(),
        random: new NodeRandom(),
        disk,
        http: noHttp,
        network,
        logger,
      },
      clusterClock,
      lifecyclePollMs: 20,
      openObjectStore: async () => this.connect(changes),
      startMirroring,
      dataDirs: [directory, ...others],
      config: BrokerConfig.of({
        listeners: `PLAINTEXT://${HOST}:0`,
        'ottla.cluster.id': CLUSTER_ID,
        'ottla.storage': 'memory',
        // Only the simulated bucket is opened.
        'ottla.remote.storage.url': 'file:simulated',
        'remote.log.manager.task.interval.ms': '10',
        'offsets.topic.num.partitions': '1',
        'transaction.state.log.num.partitions': '1',
        'share.coordinator.state.topic.num.partitions': '1',
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'super.users': 'User:ANONYMOUS',
        ...settings,
      }),
    })
    const address = `${HOST}:${broker.listeners[0]?.port}`
    const client = await clusterClient(address, { timeoutMs: 30_000 })
    onTestFinished(async () => {
      client.close()
      this.bucket.release()
      await broker.stop('alone')
    })
    return new SiteNode(broker, log, client, address, changes)
  }

  /** Returns a store that adds to `changes` the keys that it is asked to write or delete. */
  connect(changes: string[]): ObjectStore {
    const store = this.bucket.connect()
    for (const name of ['write', 'upload', 'delete'] as const) {
      const call = store[name].bind(store) as (...given: unknown[]) => never
      store[name] = (keys: string | readonly string[], ...rest: unknown[]) => {
        changes.push(...[keys].flat())
        return call(keys, ...rest)
      }
    }
    return store
  }

  /** Restores a single node into `/data` of the disk. */
  restore(disk: RestoreOptions['env']['disk'], options: Partial<RestoreOptions> = {}) {
    return restoreCluster({
      env: { disk, clock: new NodeClock(), random: new NodeRandom(), logger: quietLogger },
      store: this.bucket.connect(),
      clusterId: undefined,
      to: '/data',
      layout: { brokerIds: [1], controllerIds: [], isCluster: false },
      storeSettings: [],
      isDryRun: false,
      isRehearsal: false,
      skipsDamaged: false,
      onProgress: () => undefined,
      ...options,
    })
  }

  /** Restores a single node, and starts it. */
  async restored(options: Partial<RestoreOptions> = {}) {
    const disk = new MemoryDisk()
    const outcome = await this.restore(disk, options)
    return { outcome, disk, node: await this.start({ disk }) }
  }

  keys(pattern: RegExp): string[] {
    return this.bucket.keys().filter((key) => pattern.test(key))
  }

  /** The tags of all objects, by key. */
  content(): Record<string, string | undefined> {
    return Object.fromEntries(this.bucket.keys().map((key) => [key, this.bucket.get(key)?.etag]))
  }
}
