import { ErrorCode } from '#protocol'
import { keepNewest } from '../../../base/keep-newest.ts'
import { BrokerError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { NetworkError, type Timer } from '../../../env/env.ts'
import { within } from '../../../env/pause.ts'
import type { Positions } from '../routing/positions.ts'
import type { StateLog } from './state-log.ts'
import { decode, encode, Kind } from './topic.ts'

const LOOK_MS = 1_000
/** A node counts as gone after so many failed checks: one may be chance, and writes take time. */
const MISSES = 2
const KEPT_RUNS = 1_000
/** A gateway of 0.8.0 stores no session in parts while one runs whose record lacks this format. */
const FORMAT = 8

interface NodeRecord {
  readonly run: string
  readonly positions?: Positions
}

/** Tracks the MQTT gateways of the cluster. Each start of one is a run, named `NODE-RANDOM`. */
export class Nodes {
  readonly run: string
  /** Called when another gateway may have ended or become unreachable. */
  onChange: (() => void) | undefined
  readonly #id: number
  readonly #client: KafkaClient
  readonly #log: StateLog
  readonly #runs = new Map<number, string>()
  readonly #progress = new Map<number, NodeRecord>()
  /** The offset of the last record with which each start of a gateway has registered. */
  readonly #offsets = new Map<string, number>()
  readonly #misses = new Map<string, number>()
  #timer: Timer | undefined
  #isClosed = false

  constructor(id: number, client: KafkaClient, log: StateLog) {
    this.run = `${id}-${client.world.random.bytes(6).toString('hex')}`
    this.#id = id
    this.#client = client.fork()
    this.#log = log
    log.on(Kind.node, (name, { offset, value }) => {
      const [node, record] = [Number(name), decode<NodeRecord>(value?.toString())]
      const before = this.#runs.get(node)
      if (record === undefined) this.#runs.delete(node)
      else {
        this.#runs.set(node, record.run)
        keepNewest(this.#offsets.set(record.run, offset), KEPT_RUNS)
      }
      this.#lookLater()
      if (before === undefined || before === record?.run) return
      this.#misses.delete(before)
      this.onChange?.()
    })
    log.on(Kind.progress, (name, { value }) => {
      const record = decode<NodeRecord>(value?.toString())
      if (record !== undefined) this.#progress.set(Number(name), record)
    })
  }

  /** How many running gateways have a lower id. */
  get rank(): number {
    return [...this.#runs].filter(([id, run]) => id < this.#id && !this.isGone(run)).length
  }

  get hasOthers(): boolean {
    return this.#others().length > 0
  }

  /** True if this start of a gateway has ended, or cannot be reached. */
  isGone(run: string): boolean {
    return this.hasEnded(run) || (this.#misses.get(run) ?? 0) >= MISSES
  }

  /** True if this start of a gateway has closed, or its node has started again. */
  hasEnded(run: string): boolean {
    if (run === this.run) return false
    const id = Number.parseInt(run, 10)
    return id === this.#id || this.#runs.get(id) !== run
  }

  /** True for a start of this node's gateway, whether the present one or an earlier one. */
  isOwn(run: string): boolean {
    return Number.parseInt(run, 10) === this.#id
  }

  /** Returns the last offset of the state topic at which the gateway is known to have run. */
  lastOffsetOf(run: string): number {
    return this.#offsets.get(run) ?? 0
  }

  /** Returns how far a gateway had read. Its sessions that kept up had got just as far. */
  progressOf(run: string): Positions | undefined {
    const record = this.#progress.get(Number.parseInt(run, 10))
    return record?.run === run ? record.positions : undefined
  }

  /** Registers this start of the gateway. This must precede any record that names it. */
  async register(): Promise<void> {
    await this.write(Kind.node, { run: this.run, format: FORMAT })
  }

  async unregister(): Promise<void> {
    await this.#log.append(Kind.node, `${this.#id}`, { value: null })
  }

  /** Stores this node's record of a kind. */
  async write(kind: Kind, record: object): Promise<void> {
    await this.#log.append(kind, `${this.#id}`, { value: Buffer.from(encode(record)) })
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #others(): [number, string][] {
    return [...this.#runs].filter(([id]) => id !== this.#id)
  }

  #lookLater(): void {
    if (this.#timer !== undefined || this.#isClosed || !this.hasOthers) return
    this.#timer = this.#client.world.clock.after(LOOK_MS, async () => {
      // If metadata cannot be fetched, no other node is judged.
      await this.#look().catch(this.#log.logFailure)
      this.#timer = undefined
      this.#lookLater()
    })
  }

  async #look(): Promise<void> {
    await this.#client.metadata([])
    const look = async ([id, run]: [number, string]) => {
      const misses = (await this.#isMissing(id)) ? (this.#misses.get(run) ?? 0) + 1 : 0
      this.#misses.set(run, misses)
      if (misses === MISSES && !this.#isClosed) this.onChange?.()
    }
    await Promise.all(this.#others().map(look))
  }

  /** True if the controller has fenced the node, or, much sooner, if it refuses connections. */
  #isMissing(id: number): Promise<boolean> {
    const reaching = this.#client.broker(id).then(
      () => false,
      (error: unknown) =>
        (error instanceof BrokerError && error.code === ErrorCode.BROKER_NOT_AVAILABLE) ||
        (error instanceof NetworkError && error.code === 'ECONNREFUSED'),
    )
    return within(this.#client.world.clock, LOOK_MS, reaching, () => false)
  }
}
