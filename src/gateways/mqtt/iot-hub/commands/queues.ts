import type { KafkaClient } from '../../../../client/kafka-client.ts'
import type { ReceivedRecord } from '../../../../client/received-records.ts'
import { DAY_MS, MINUTE_MS } from '../../../../config/keys/row.ts'
import type { Timer } from '../../../../env/env.ts'
import { logLimit } from '../../../../env/log-limit.ts'
import { parseDate } from '../../../../env/node/date-at.ts'
import type { ServiceContext } from '../../../../services/service.ts'
import { type Cursor, Follower } from '../../../../services/state/follower.ts'
import { isDeviceId } from '../devices/device-id.ts'
import { EXPIRY_HEADER } from '../devices/properties.ts'
import type { Store } from '../state/store.ts'
import { type Command, CommandCache } from './cache.ts'

/** The position in the log of a command that waits for its device. */
export interface Waiting {
  readonly topicId: string
  readonly partition: number
  readonly offset: number
  readonly expiresAtMs: number
}

/** A device's commands in one partition, up to `offset`, whose positions are not in memory. */
export interface Backlog extends Waiting {
  offset: number
  /** The latest expiry among the commands of the backlog. */
  expiresAtMs: number
  fromOffset: number
  /** How many commands are yet to be found. Undefined once another node has delivered some. */
  unread: number | undefined
  count: number
}

export function isBacklog(waiting: Waiting): waiting is Backlog {
  return 'fromOffset' in waiting
}

/** IoT Hub's longest time to live. */
const MAX_TTL_MS = 2 * DAY_MS
/** Limits on the positions in memory. Producers cannot be refused, so the rest is a `Backlog`. */
const MAX_OF_DEVICE = 10_000
const MAX_OF_ALL = 1_000_000
const CONFIGS = new Map([
  // Compaction would keep only the last command of each device.
  ['cleanup.policy', 'delete'],
  ['retention.ms', String(MAX_TTL_MS)],
  // The time to live begins when a command is stored, whatever the clock of its producer says.
  ['message.timestamp.type', 'LogAppendTime'],
])

/** The waiting commands by device. Every node follows the topic, and keeps only positions. */
export class CommandQueues {
  readonly topic: string
  /** How many commands were too large for their device, or were removed from the log. */
  dropped = 0
  readonly #context: ServiceContext
  readonly #store: Store
  readonly #arrived: (deviceId: string) => void
  readonly #follower: Follower
  readonly #cache: CommandCache
  readonly #mayLog: () => boolean
  readonly #queues = new Map<string, Waiting[]>()
  #count = 0
  #places = 0
  #sweeper: Timer | undefined

  constructor(
    context: ServiceContext,
    client: KafkaClient,
    store: Store,
    arrived: (deviceId: string) => void,
  ) {
    this.topic = context.config.get('ottla.iot.hub.command.topic')
    this.#context = context
    this.#store = store
    this.#mayLog = logLimit(client.world.clock)
    this.#arrived = arrived
    this.#cache = new CommandCache(client, this.topic)
    this.#follower = new Follower(client, context.env.logger, {
      topic: { name: this.topic, configs: CONFIGS },
      begin: () => {
        this.#queues.clear()
        this.#cache.clear()
        this.#count = 0
        this.#places = 0
      },
      apply: (records) => this.#apply(records),
      onRemoved: (partition, count) => this.drop(count, { partition, reason: 'removed' }),
    })
  }

  get count(): number {
    return this.#count
  }

  catchUp(): Promise<void> {
    return this.#follower.catchUp()
  }

  end(): Promise<Cursor> {
    return this.#follower.end()
  }

  countOf(deviceId: string): number {
    return countIn(this.#queues.get(deviceId)?.filter((each) => this.#isDue(deviceId, each)) ?? [])
  }

  /** Returns the next command of a device, and forgets those before it that no longer wait. */
  first(deviceId: string): Waiting | undefined {
    const queue = this.#queues.get(deviceId) ?? []
    const at = queue.findIndex((each) => this.#isDue(deviceId, each))
    this.#remove(deviceId, at < 0 ? queue.length : at)
    return queue[0]
  }

  /** Removes a completed command. Other nodes learn of that from the stored session. */
  complete(deviceId: string, command: Waiting): void {
    if (this.#queues.get(deviceId)?.[0] === command) this.#remove(deviceId, 1)
  }

  /** Reports commands that cannot be delivered. */
  drop(count: number, fields: object): void {
    this.dropped += count
    const level = this.#mayLog() ? 'warn' : 'debug'
    this.#context.env.logger[level]({ count, ...fields }, 'IoT Hub has dropped commands')
  }

  /** Resolves to undefined if the record was removed. */
  contentOf(command: Waiting): Promise<Command | undefined> {
    return this.#cache.read(command)
  }

  /**
   * Reads more of a backlog from the log, and queues the commands found in front of it. When the
   * backlog ends, resolves to the number of its commands that the log no longer had.
   */
  async refill(deviceId: string, backlog: Backlog): Promise<number> {
    const { topicId, partition, fromOffset } = backlog
    const offset = Math.max(fromOffset, this.#firstDue(deviceId, backlog))
    const part = await this.#cache.scan({ partition, offset }, backlog.offset + 1)
    const queue = this.#queues.get(deviceId)
    if (queue?.[0] !== backlog || backlog.fromOffset !== fromOffset) return 0
    const own = part.records.filter((record) => deviceIdOf(record) === deviceId)
    for (const record of own) this.#cache.keep(record)
    backlog.fromOffset = part.nextOffset
    if (offset > fromOffset) backlog.unread = undefined
    if (backlog.unread !== undefined) backlog.unread -= own.length
    // Another node may have delivered some, so the count is only right in the end.
    const count = part.nextOffset > backlog.offset ? 0 : Math.max(1, backlog.count - own.length)
    this.#count += own.length + count - backlog.count
    this.#places += own.length
    backlog.count = count
    const found = own.map((record) => this.#placeOf(record, topicId))
    queue.splice(0, count === 0 ? 1 : 0, ...found)
    if (count > 0) return 0
    this.#places--
    return backlog.unread ?? 0
  }

  close(): void {
    this.#follower.close()
    this.#sweeper?.cancel()
  }

  async #apply(records: readonly ReceivedRecord[]): Promise<void> {
    const { topicId } = this.#follower
    const keyed = records.map((record) => ({ record, id: deviceIdOf(record) }))
    // Another node may just have created the device.
    if (keyed.some(({ id }) => this.#store.device(id) === undefined && isDeviceId(id))) {
      await this.#store.catchUp()
      if (topicId !== this.#follower.topicId) return
    }
    const ids = new Set<string>()
    for (const { record, id } of keyed) {
      const command = this.#placeOf(record, topicId)
      if (!this.#isDue(id, command) || !this.#add(id, command)) continue
      this.#cache.keep(record)
      ids.add(id)
    }
    for (const id of ids) this.#arrived(id)
    this.#sweepLater()
  }

  #add(deviceId: string, command: Waiting): boolean {
    const queue = this.#queues.getOrInsertComputed(deviceId, () => [])
    // Records come again if the reading was interrupted.
    const last = queue.findLast(({ partition }) => partition === command.partition)
    if (last !== undefined && last.offset >= command.offset) return false
    this.#count++
    if (last !== undefined && isBacklog(last)) {
      last.offset = command.offset
      last.expiresAtMs = Math.max(last.expiresAtMs, command.expiresAtMs)
      last.count++
      if (last.unread !== undefined) last.unread++
      return true
    }
    const hasRoom = queue.length < MAX_OF_DEVICE && this.#places < MAX_OF_ALL
    queue.push(hasRoom ? command : backlogFrom(command))
    this.#places++
    return true
  }

  #remove(deviceId: string, count: number): void {
    const queue = this.#queues.get(deviceId)
    const removed = queue?.splice(0, count) ?? []
    this.#count -= countIn(removed)
    this.#places -= removed.length
    if (queue?.length === 0) this.#queues.delete(deviceId)
  }

  #placeOf(record: ReceivedRecord, topicId: string): Waiting {
    const { partition, offset } = record
    return { topicId, partition, offset, expiresAtMs: this.#expiryOf(record) }
  }

  #expiryOf({ headers, timestampMs }: ReceivedRecord): number {
    const own = parseDate(
      headers.findLast(({ key }) => key === EXPIRY_HEADER)?.value?.toString() ?? '',
    )
    const usual = timestampMs + this.#context.config.get('ottla.iot.hub.command.ttl.ms')
    return Number.isNaN(own) ? usual : Math.min(own, timestampMs + MAX_TTL_MS)
  }

  #isDue(deviceId: string, command: Waiting): boolean {
    const isAlive = command.expiresAtMs > this.#context.env.clock.now()
    return isAlive && command.offset >= this.#firstDue(deviceId, command)
  }

  /** Returns the offset before which nothing in this partition waits for the device. */
  #firstDue(deviceId: string, { topicId, partition }: Waiting): number {
    const device = this.#store.device(deviceId)
    if (device === undefined) return Number.POSITIVE_INFINITY
    const offsetIn = (cursor: Cursor | null | undefined) =>
      cursor?.topicId === topicId ? (cursor.offsets[partition] ?? 0) : 0
    const completed = this.#store.session(deviceId)?.completed
    return Math.max(offsetIn(device.commandsFrom), offsetIn(completed))
  }

  #sweepLater(): void {
    if (this.#queues.size === 0) return
    this.#sweeper ??= this.#context.env.clock.after(MINUTE_MS, () => {
      this.#sweeper = undefined
      for (const deviceId of this.#queues.keys()) this.first(deviceId)
      this.#sweepLater()
    })
  }
}

function deviceIdOf({ key }: ReceivedRecord): string {
  return key?.toString('latin1') ?? ''
}

function backlogFrom(command: Waiting): Backlog {
  return { ...command, fromOffset: command.offset, count: 1, unread: 1 }
}

function countIn(queue: readonly Waiting[]): number {
  return queue.reduce((sum, each) => sum + (isBacklog(each) ? each.count : 1), 0)
}
