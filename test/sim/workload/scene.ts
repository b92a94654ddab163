import {
  type Address,
  Client,
  type ClientOptions,
  type Generation,
  type Partition,
  ResponseLost,
} from '../client.ts'
import { EPOCH_MS, SimClock } from '../clock.ts'
import { GroupClient } from '../group-client.ts'
import type { History } from '../history.ts'
import type { SimInternet } from '../network.ts'
import { Recorder } from '../recorder.ts'
import type { SeededRandom } from '../seeded-random.ts'
import { TransactionClient } from '../transaction-client.ts'
import type { World } from '../world.ts'

const GENERATIONS: readonly Generation[] = ['old', 'middle', 'new']

export interface SceneOptions {
  readonly world: World
  readonly internet: SimInternet
  readonly history: History
  readonly addressOf: ClientOptions['addressOf']
  /** Topics that exist during the whole run. */
  readonly partitions: readonly Partition[]
  /** Partitions in which records are deleted. */
  readonly trimmed: readonly Partition[]
  /** Simulates a broken coordinator: OffsetFetch sometimes returns an earlier answer. */
  readonly readersAreStale: boolean
  /** Simulates a broken last stable offset: read_committed returns uncommitted records. */
  readonly committedIsIgnored: boolean
  readonly topicConfigs?: ClientOptions['topicConfigs']
  readonly release?: ClientOptions['release']
}

/** The environment of all clients in a run. */
export class Scene {
  readonly world: World
  readonly recorder: Recorder
  readonly history: History
  readonly partitions: readonly Partition[]
  readonly trimmed: readonly Partition[]
  /** Tells clients to finish their current work and end. */
  isEnding = false
  /** The lowest `min.insync.replicas` that clients may set. With 1, a bad disk may have the only copy. */
  leastInSync = 1
  /** The lowest `min.insync.replicas` that may be in force. */
  tunedInSync = 2
  readonly #options: SceneOptions
  readonly #clients: Client[] = []

  constructor(options: SceneOptions) {
    this.#options = options
    this.world = options.world
    this.history = options.history
    this.recorder = new Recorder(options.world, options.history)
    this.partitions = options.partitions
    this.trimmed = options.trimmed
  }

  /** With `address`, the client talks only to that broker. */
  client(name: string, random: SeededRandom, address?: Address): Client {
    const options = this.#clientOptions(name, random)
    return this.#track(new Client(address ? { ...options, addressOf: () => address } : options))
  }

  transactionClient(name: string, random: SeededRandom): TransactionClient {
    return this.#track(new TransactionClient(this.#clientOptions(name, random)))
  }

  groupClient(name: string, random: SeededRandom): GroupClient {
    return this.#track(new GroupClient(this.#clientOptions(name, random)))
  }

  #track<C extends Client>(client: C): C {
    this.#clients.push(client)
    return client
  }

  #clientOptions(name: string, random: SeededRandom): ClientOptions {
    const { world, internet, addressOf } = this.#options
    return {
      network: internet.networkOf(name),
      clock: new SimClock(world, name),
      addressOf,
      name,
      timeoutMs: 12_000,
      generation: random.pick(GENERATIONS),
      isStale: this.#options.readersAreStale,
      seesUncommitted: this.#options.committedIsIgnored,
      topicConfigs: this.#options.topicConfigs,
      release: this.#options.release,
    }
  }

  closeClients(): void {
    for (const client of this.#clients) client.close()
  }

  /** The wall clock of the clients, which is never stepped. */
  get wallMs(): number {
    return EPOCH_MS + Math.floor(this.world.nowMs)
  }

  /** Returns undefined if the outcome is unknown. */
  async attempt<T>(work: () => Promise<T>): Promise<T | undefined> {
    try {
      return await work()
    } catch (error) {
      if (error instanceof ResponseLost) return undefined
      throw error
    }
  }

  pause(random: SeededRandom, maxMs: number): Promise<void> {
    return this.world.sleep(random.between(1, maxMs))
  }
}
