import { ErrorCode } from '#protocol'
import type { BrokerKey } from '../../../src/config/broker-config.ts'
import { NetworkError, type OutgoingHttp } from '../../../src/env/env.ts'
import { Client, ResponseLost } from '../client.ts'
import { SimClock } from '../clock.ts'
import type { SimCluster } from '../cluster.ts'
import type { SimInternet } from '../network.ts'
import type { SeededRandom } from '../seeded-random.ts'
import { readBatches } from '../workload/read-batches.ts'
import type { World } from '../world.ts'
import type { Sent } from './checks/messages.ts'
import { httpClient } from './http.ts'

export const HOST = '127.0.0.1'
export const NODES = [0, 1, 2]
/** Longer than services wait for the cluster, and so short that clients give up before. */
const TIMEOUTS_MS = [12_000, 2_000, 2_000]
/** After the faults, everything arrives within this time. */
const ARRIVAL_LIMIT_MS = 60_000

/** The clients of one service. */
export interface Workload {
  readonly portKey: BrokerKey
  /** That of node 0; the other nodes have the next ones. */
  readonly port: number
  begin(scene: ServiceScene): Run
}

export interface Run {
  /** What the clients saw. */
  readonly history: object
  /** Creates topics and subscriptions, before the faults. */
  prepare(): Promise<void>
  /** Works through the faults, waits for what has yet to arrive, and reads the final state. */
  work(): Promise<void>
  /** Returns a line for each promise that the history breaks. */
  broken(): string[]
}

/** The status is 0 if no response has arrived. */
export interface Answer<Json> {
  readonly status: number
  readonly text: string
  /** Only with a status of 2xx. */
  readonly json: Json | undefined
}

export interface Call {
  /** Default: any. */
  readonly node?: number | undefined
  readonly json?: unknown
  /** In place of `json`. */
  readonly text?: string
  readonly headers?: Readonly<Record<string, string>>
}

/** The surroundings of the clients of one service. They reach every node that is up. */
export class ServiceScene {
  readonly world: World
  readonly random: SeededRandom
  readonly clock: SimClock
  readonly network
  readonly port: number
  /** True once the faults have ended, and the cluster is whole. */
  isHealed = false
  /** The requests of services to brokers that the network has held up for seconds. */
  readonly heldUp: string[] = []
  readonly kafka: Client
  readonly #http: OutgoingHttp

  constructor(world: World, internet: SimInternet, cluster: SimCluster, port: number) {
    this.world = world
    this.random = world.random.fork()
    this.clock = new SimClock(world, 'clients')
    this.network = internet.networkOf('clients')
    this.port = port
    this.#http = httpClient(this.network, this.clock)
    this.kafka = new Client({
      network: this.network,
      clock: this.clock,
      addressOf: (wanted) => cluster.addressOf(wanted),
      name: 'clients',
      timeoutMs: 12_000,
      generation: 'new',
      isStale: false,
      seesUncommitted: false,
    })
  }

  get nowMs(): number {
    return this.world.nowMs
  }

  /** Returns the values in a topic, or undefined if they cannot be read. */
  async valuesOf(topic: string, partitionCount: number): Promise<string[] | undefined> {
    const values: string[] = []
    for (let index = 0; index < partitionCount; index++) {
      for (let offset = 0, end = 1; offset < end;) {
        const response = await this.kafka.fetch({ topic, index, offset }, 0).catch((error) => {
          if (!(error instanceof ResponseLost)) throw error
        })
        if (response?.errorCode !== ErrorCode.NONE) return undefined
        const { records, nextPosition } = readBatches(response.records, offset)
        values.push(...records.map(({ value }) => value))
        offset = nextPosition
        end = response.highWatermark
      }
    }
    return values
  }

  /** Sends one request. The answer becomes part of the trace. */
  async call<Json = object>(method: string, path: string, call: Call = {}): Promise<Answer<Json>> {
    const { node = this.random.pick(NODES), json, headers } = call
    try {
      const { status, body } = await this.#http.request({
        method,
        url: new URL(`http://${HOST}:${this.port + node}${path}`),
        headers: { 'content-type': 'application/json', ...headers },
        body: Buffer.from(call.text ?? JSON.stringify(json) ?? ''),
        timeoutMs: this.random.pick(TIMEOUTS_MS),
        maxBytes: Number.POSITIVE_INFINITY,
      })
      const text = String(body)
      this.world.note(`${status} with ${text.length}`)
      return { status, text, json: status < 300 ? JSON.parse(text || '{}') : undefined }
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      return { status: 0, text: error.message, json: undefined }
    }
  }

  /** Repeats a request until it succeeds. For times without faults. */
  async insist<Json = object>(method: string, path: string, call: Call = {}): Promise<Json> {
    for (const untilMs = this.nowMs + 30_000; ; await this.pause(500)) {
      const { status, text, json } = await this.call<Json>(method, path, call)
      if (json !== undefined) return json
      if (this.nowMs > untilMs) throw new Error(`${method} ${path} gets ${status}: ${text}`)
    }
  }

  /** Repeats `attempt` through the faults, and after them until it succeeds. */
  async repeat(maxPauseMs: number, attempt: () => Promise<boolean>): Promise<void> {
    for (;;) {
      await this.pause(maxPauseMs)
      const isLast = this.isHealed
      if ((await attempt()) && isLast) return
    }
  }

  /**
   * Sends the messages of each key one after the other, and none twice. `send` resolves to whether
   * it was acknowledged.
   */
  async write(sent: Sent[], send: (message: Sent) => Promise<boolean>): Promise<void> {
    const writer = (key: string) =>
      this.repeat(800, async () => {
        const message: Sent = { id: `${key}${sent.length}`, key, sentMs: this.nowMs }
        sent.push(message)
        const isAcked = await send(message)
        if (isAcked) message.ackedMs = this.nowMs
        return isAcked
      })
    await Promise.all(['a', 'b', 'c', 'd'].map(writer))
  }

  /** Waits until `missing` is empty, or for too long; the checks then report it. */
  async arrival(missing: () => Promise<readonly string[]> | readonly string[]): Promise<void> {
    const untilMs = this.nowMs + ARRIVAL_LIMIT_MS
    while ((await missing()).length > 0 && this.nowMs < untilMs) await this.world.sleep(500)
  }

  pause(maxMs: number): Promise<void> {
    return this.world.sleep(this.random.between(1, maxMs))
  }
}
