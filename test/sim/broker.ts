import { Broker } from '../../src/broker/broker.ts'
import type { ClusterImage } from '../../src/broker/metadata/image.ts'
import type { Partition as Replica } from '../../src/broker/replica/partition.ts'
import { BrokerConfig, type BrokerKey } from '../../src/config/broker-config.ts'
import type { Clock, Disk } from '../../src/env/env.ts'
import type { ObjectStore } from '../../src/env/object-store.ts'
import { noHttp } from '../no-http.ts'
import type { Address, Partition } from './client.ts'
import { SimClock } from './clock.ts'
import type { SimulatedDisk } from './disk.ts'
import { SimLogger } from './logger.ts'
import type { SimInternet } from './network.ts'
import { NORMAL_PACE, pacedDisk } from './paced-disk.ts'
import { Replays } from './replays.ts'
import type { SeededRandom } from './seeded-random.ts'
import type { World } from './world.ts'

export type Settings = Partial<Record<BrokerKey, string>>

export type CrashKind = 'process' | 'power'

export interface SimBrokerOptions {
  readonly world: World
  readonly internet: SimInternet
  readonly name: string
  readonly settings: Settings
  /** Listener address for clients. */
  readonly address?: Address
  /** Default: one log directory. */
  readonly dataDirs?: readonly string[]
  readonly disk?: SimulatedDisk
  /** Wraps the broker's disk to inject a breakage. */
  readonly diskSeenBy?: (disk: SimulatedDisk) => Disk
  /** Connects a process to the bucket. */
  readonly storeFor?: ((clock: Clock) => ObjectStore) | undefined
}

/** Delay before a process that exited with an error is restarted. */
const RESTART_AFTER_EXIT_MS = 500
const ADDRESS: Address = { host: '127.0.0.1', port: 9092 }

/** The machine of one broker. Its disk survives crashes and restarts of the process. */
export class SimBroker {
  readonly address: Address
  readonly disk: SimulatedDisk
  readonly logger: SimLogger
  readonly replays: Replays
  pace = NORMAL_PACE
  /** Number of times the process exited by itself. */
  exits = 0
  /** Called whenever the process has started. */
  onUp: (broker: Broker, config: BrokerConfig) => void = () => undefined
  /** Called whenever the process ends unplanned. */
  onEnd: (kind: CrashKind) => void = () => undefined
  readonly #options: SimBrokerOptions
  readonly #random: SeededRandom
  #clock: SimClock
  #broker: Broker | undefined
  /** Number of the current process; callbacks of earlier ones are ignored. */
  #life = 0

  constructor(options: SimBrokerOptions) {
    const { world, name } = options
    this.#options = options
    this.address = options.address ?? ADDRESS
    this.#random = world.random.fork()
    this.#clock = new SimClock(world, name)
    this.logger = new SimLogger(() => world.nowMs)
    this.replays = new Replays(this.logger)
    this.disk = options.disk ?? pacedDisk(world, name, () => this.pace)
  }

  /** The machine's name in the network. */
  get name(): string {
    return this.#options.name
  }

  get isUp(): boolean {
    return this.#broker !== undefined
  }

  /** The cluster metadata as this broker has it, or undefined while no process runs. */
  get image(): ClusterImage | undefined {
    return this.#broker?.context.metadata.current
  }

  get context(): Broker['context'] | undefined {
    return this.#broker?.context
  }

  get blockedCount(): number {
    return this.#broker?.blockedCount ?? 0
  }

  get isController(): boolean {
    return this.#broker?.context.controller.isActive ?? false
  }

  replicaOf({ topic, index }: Partition): Replica | undefined {
    return this.#broker?.context.replicas.find(topic, false, index)
  }

  get pendingTimers(): number {
    return this.#clock.pendingTimers
  }

  /** Bytes that count as read for fetches and not sent yet. */
  get fetchedBytes(): number {
    return this.#broker?.context.replicas.fetchMemory.usedBytes ?? 0
  }

  get flushPolicy(): 'sync' | 'os' {
    return this.#options.settings['ottla.flush.policy'] === 'os' ? 'os' : 'sync'
  }

  /** Starts the process. `isUp` turns true when it has started. */
  start(): void {
    const { world, internet, name, settings, diskSeenBy, dataDirs = ['/data'] } = this.#options
    const life = ++this.#life
    this.#clock = new SimClock(world, name, this.#clock.wallOffsetMs)
    const env = {
      clock: this.#clock,
      random: this.#random.fork(),
      disk: diskSeenBy?.(this.disk) ?? this.disk,
      http: noHttp,
      network: internet.networkOf(name),
      logger: this.logger,
    }
    const config = BrokerConfig.of({
      listeners: `PLAINTEXT://${this.address.host}:${this.address.port}`,
      ...settings,
    })
    world.note(`${name} starts`)
    const { storeFor } = this.#options
    const ofStore = storeFor && { openObjectStore: async () => storeFor(env.clock) }
    Broker.start({ env, config, dataDirs, ...ofStore }).then(
      (broker) => {
        if (life !== this.#life) return
        this.#broker = broker
        world.note(`${name} is up`)
        this.onUp(broker, config)
        void broker.failed.then((error) => this.#exit(life, error))
      },
      (error: unknown) => this.#exit(life, error),
    )
  }

  /** Ends the process as main.ts does after a fatal error, and schedules its restart. */
  #exit(life: number, error: unknown): void {
    if (life !== this.#life) return
    this.exits++
    this.logger.error({ err: error }, 'the process exits')
    this.crash('process')
    this.#options.world.schedule(RESTART_AFTER_EXIT_MS, 'started again', () => {
      if (life === this.#life - 1) this.start()
    })
  }

  /**
   * Ends the process without a shutdown. `power` also loses data that was not synced. What the
   * process had sent arrives `lateMs` later, perhaps after its successor has started.
   */
  crash(kind: CrashKind, lateMs = 0): void {
    this.#options.world.note(`${this.#options.name} crashes: ${kind}`)
    this.#endProcess(lateMs)
    if (kind === 'power') this.disk.cutPower()
    else this.disk.killProcess()
    this.replays.crashed(kind === 'power')
    this.onEnd(kind)
  }

  async stop(): Promise<void> {
    await this.#broker?.stop()
    this.#endProcess()
    this.disk.killProcess()
  }

  /** Stops the monotonic clock, as the sleep of a machine does, until the result is called. */
  stopClock(): () => void {
    return this.#clock.sleep()
  }

  get wallMs(): number {
    return this.#clock.now()
  }

  stepClock(stepMs: number): void {
    this.#clock.wallOffsetMs += stepMs
  }

  correctClock(): void {
    this.#clock.wallOffsetMs = 0
  }

  #endProcess(lateMs = 0): void {
    this.#life++
    this.#clock.stop()
    this.#broker = undefined
    this.#options.internet.kill(this.#options.name, lateMs)
  }
}

/** Starts a broker and waits until it is up. */
export function startSimBroker(
  world: World,
  internet: SimInternet,
  name: string,
  settings: Settings,
): Promise<SimBroker> {
  const broker = new SimBroker({ world, internet, name, settings })
  broker.start()
  return world.runUntil(() => broker.isUp, 10_000, `the start of ${name}`).then(() => broker)
}
