import type { MirrorStatus, OttlaMirrorRequest, OttlaMirrorResponse } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Clock, Env, Socket } from '../../env/env.ts'
import type { LogManager } from '../log/log-manager.ts'
import type { MetadataView } from '../metadata/image.ts'
import type { Partition } from '../replica/partition.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import { Copy } from './copy.ts'

/** What a broker provides to the code that connects to source clusters. */
export interface MirrorHost {
  readonly env: Env
  readonly config: BrokerConfig
  /** The clock of connections. */
  readonly clock: Clock
  readonly brokerId: number
  readonly metadata: MetadataView
  /** Opens an in-process connection to this broker, as `Broker.connect` does. */
  connect(): Socket
  /** Returns the mirrored partition, or undefined unless this broker leads it and has opened it. */
  copyOf(topicId: string, index: number): Copy | undefined
}

interface NoticesMetric {
  readonly name: string
  readonly type: 'gauge'
  readonly help: string
  readonly samples: readonly { value: number; labels: Record<string, string> }[]
}

export interface Mirroring {
  /** Answers a request about mirrors. Failures become error codes; it rejects only for a bug. */
  handle(request: OttlaMirrorRequest): Promise<OttlaMirrorResponse>
  /** Returns the status of each mirror, by its name. */
  statuses(): ReadonlyMap<string, MirrorStatus>
  /** Returns the metric of the notices that this broker knows of. */
  metrics(): readonly NoticesMetric[]
  stop(): void
}

export type StartMirroring = (host: MirrorHost) => Promise<Mirroring>

export interface MirrorsOptions extends Omit<MirrorHost, 'connect' | 'copyOf'> {
  readonly replicas: ReplicaManager
  readonly logs: LogManager
}

/** Loads and starts the code of mirrors when the cluster has one, or a client asks for one. */
export class Mirrors {
  readonly #startMirroring: StartMirroring
  readonly #options: MirrorsOptions
  readonly #copies = new WeakMap<Partition, Copy>()
  #server: Pick<MirrorHost, 'connect'> | undefined
  #loading: Promise<Mirroring> | undefined
  #running: Mirroring | undefined

  constructor(startMirroring: StartMirroring, options: MirrorsOptions) {
    this.#startMirroring = startMirroring
    this.#options = options
  }

  /** Loads the code of mirrors as soon as one exists. Must be called once clients are served. */
  start(server: Pick<MirrorHost, 'connect'>): void {
    const { metadata, env } = this.#options
    this.#server = server
    const loadIfNeeded = () => {
      if (metadata.current.mirrors.size === 0 || this.#loading !== undefined) return
      this.load()?.catch((err: unknown) => env.logger.error({ err }, 'mirrors cannot be started'))
    }
    metadata.subscribe(loadIfNeeded)
    loadIfNeeded()
  }

  stop(): void {
    this.#server = undefined
    this.#running?.stop()
  }

  /** Loads the code of mirrors once. Returns undefined while the broker starts or stops. */
  load(): Promise<Mirroring> | undefined {
    if (this.#server === undefined) return undefined
    this.#loading ??= this.#load(this.#server)
    return this.#loading
  }

  statuses(): ReadonlyMap<string, MirrorStatus> {
    return this.#running?.statuses() ?? new Map()
  }

  metrics(): readonly NoticesMetric[] {
    return this.#running?.metrics() ?? []
  }

  async #load(server: Pick<MirrorHost, 'connect'>): Promise<Mirroring> {
    const { env, config, clock, brokerId, metadata } = this.#options
    this.#running = await this.#startMirroring({
      env,
      config,
      clock,
      brokerId,
      metadata,
      connect: () => server.connect(),
      copyOf: (topicId, index) => this.#copyOf(topicId, index),
    })
    if (this.#server === undefined) this.#running.stop()
    return this.#running
  }

  #copyOf(topicId: string, index: number): Copy | undefined {
    const { env, clock, replicas, logs } = this.#options
    const partition = replicas.find(topicId, true, index)
    if (!partition?.isLeader) return undefined
    const isFull = () => logs.directoryOf(partition.log)?.refusesProducers ?? false
    const whenDisksKeepUp = () => replicas.whenDisksKeepUp()
    const world = { clock, now: () => env.clock.now(), isFull, whenDisksKeepUp }
    return this.#copies.getOrInsertComputed(partition, () => new Copy(partition, world))
  }
}
