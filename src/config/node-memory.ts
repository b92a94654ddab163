import { once } from '../base/once.ts'
import type { CheckedConfig } from './consistency.ts'
import { MIB } from './keys/row.ts'
import { brokerKeyRows, isBrokerKey } from './keys.ts'
import {
  type Accumulating,
  AMPLE_BYTES,
  type Budgets,
  budgetsOf,
  type Duties,
  MEMORY_KEY,
  PARTS_OF_SHARED,
  UNIT_BYTES,
  UNREAD_PER_FETCH_BYTE,
} from './memory-budgets.ts'

const SHARE_OF_MACHINE = 0.75
const MIN_DEFAULT_BYTES = 128 * MIB
/** What a broker has in its heap before anything accumulates. */
const IDLE_HEAP_BYTES = 24 * MIB
/** The shares of the heap from which `PARTS_OF_SHARED` are refused, and from which all is. */
const [HEAP_FOR_SHARED, HEAP_FOR_ALL] = [0.8, 0.9]
const PARTITIONS = 'ottla.partitions.per.broker.max'
const STORE = 'ottla.storage.memory.max.bytes'

/** Where a node runs. */
export interface Machine extends Omit<Duties, 'storeShare'> {
  readonly totalBytes: number
  readonly containerBytes: number | undefined
  /** The nodes that one command has started on it. */
  readonly nodeCount: number
}

export interface MemoryBound {
  readonly bytes: number
  /** Where the bound comes from, in words that follow its size. */
  readonly origin: string
}

export const mebibytes = (bytes: number): string => `${Math.round(bytes / MIB)} MiB`

/**
 * The memory of a node: its bound, the budgets that follow, and the use of those that several
 * modules share. Use is estimated from counts, so a deletion makes room at once.
 */
export class NodeMemory {
  readonly machine: Machine | undefined
  readonly #config: CheckedConfig
  /** The bound that is set, if one is. */
  readonly #setBytes: number | undefined
  readonly #heapBytes: () => number
  readonly #meters = new Map<Accumulating | typeof STORE, () => number>()
  /** The replicas that other brokers have room for, by their last heartbeats. */
  readonly #partitionsOfOthers = new Map<number, number>()

  constructor(config: CheckedConfig, setBytes?: number, machine?: Machine, heap?: () => number) {
    this.#config = config
    this.#setBytes = setBytes
    this.machine = machine
    this.#heapBytes = once(() => (heap?.() ?? Infinity) - IDLE_HEAP_BYTES)
  }

  /** Undefined if no key is set and the machine is unknown, as in the simulation. */
  get bound(): MemoryBound | undefined {
    if (this.#setBytes !== undefined) return { bytes: this.#setBytes, origin: `from ${MEMORY_KEY}` }
    if (this.machine === undefined) return undefined
    const { totalBytes, containerBytes, nodeCount } = this.machine
    const [allBytes, origin] =
      containerBytes === undefined
        ? [totalBytes * SHARE_OF_MACHINE, 'three quarters of the machine']
        : [containerBytes, 'the limit of the container']
    return {
      bytes: Math.floor(Math.max(allBytes / nodeCount, Math.min(allBytes, MIN_DEFAULT_BYTES))),
      origin: nodeCount === 1 ? origin : `${origin}, shared by ${nodeCount} nodes`,
    }
  }

  readonly #budgets = once(() => this.#budgetsOf(this.bound?.bytes ?? Infinity))

  get budgets(): Budgets {
    return this.#budgets()
  }

  #budgetsOf(boundBytes: number): Budgets {
    const { hasServices = false, isInCluster = false } = this.machine ?? {}
    const isInMemory = this.#config.get('ottla.storage') === 'memory'
    const storeShare = isInMemory ? this.#config.get('ottla.storage.memory.max.percent') / 100 : 0
    return budgetsOf(boundBytes, { hasServices, isInCluster, storeShare })
  }

  /** Returns the default that the bound gives a key, if that is lower than `otherwise`. */
  defaultOf(key: string, otherwise: unknown): number | undefined {
    if (key === MEMORY_KEY) return this.bound?.bytes
    if (!FOLLOWING_KEYS.has(key)) return undefined
    const value = this.budgets.keys.get(key)?.value ?? Infinity
    if (value >= (typeof otherwise === 'number' ? otherwise : Infinity)) return undefined
    return Math.max(value, brokerKeyRows.get(key)?.min ?? 0)
  }

  /** Reports whether the bound, and not a user, has made the key lower than its row says. */
  hasLowered(key: Accumulating): boolean {
    const isLower = this.defaultOf(key, brokerKeyRows.get(key)?.default) !== undefined
    return isLower && isBrokerKey(key) && !this.#config.isSet(key)
  }

  /** The limit on the responses that clients have not read, which include those to fetches. */
  get maxUnreadBytes(): number {
    const key = 'ottla.fetch.memory.max.bytes'
    const usual = Number(brokerKeyRows.get(key)?.default)
    return (
      UNREAD_PER_FETCH_BYTE * Math.max(this.#config.get(key), this.defaultOf(key, usual) ?? usual)
    )
  }

  /** Returns how much more memory than its budget each key takes that is set. */
  #surpluses(): [key: string, bytes: number][] {
    return [...this.budgets.keys].flatMap(([key, { value, unitBytes }]): [string, number][] => {
      if (!isBrokerKey(key) || key === 'max.connections' || !this.#config.isSet(key)) return []
      const set = Number(this.#config.get(key))
      if (value === Infinity) return [[key, set * unitBytes]]
      return [[key, ((set < 0 ? Infinity : set) - value) * unitBytes]]
    })
  }

  /** Returns a warning if the budgets, with the keys that are set, do not fit the bound. */
  whyUnfit(): string | undefined {
    const { bound } = this
    const surpluses = this.#surpluses()
    const overBytes = surpluses.reduce((sum, [, bytes]) => sum + bytes, -this.budgets.spareBytes)
    if (bound === undefined || overBytes <= 0) return undefined
    const keys = surpluses.flatMap(([key, bytes]) => (bytes > 0 ? key : [])).join(', ')
    const need = overBytes === Infinity ? 'any amount' : mebibytes(bound.bytes + overBytes)
    const remedy = keys === '' ? 'give it more memory' : `lower ${keys}, or give it more memory`
    return `under load the node may need ${need}, but ${MEMORY_KEY} is ${mebibytes(bound.bytes)}: ${remedy}`
  }

  /** Names the function that counts one kind of what accumulates. */
  meter(key: Accumulating | typeof STORE, count: () => number): void {
    this.#meters.set(key, count)
  }

  #bytesOf(isCounted: (key: Accumulating) => boolean): number {
    let bytes = 0
    for (const [key, count] of this.#meters) {
      if (key !== STORE && isCounted(key)) bytes += count() * UNIT_BYTES[key]
    }
    return bytes
  }

  get #sharedBytes(): number {
    return this.#bytesOf((key) => PARTS_OF_SHARED.has(key))
  }

  #heapRoomBytes(share: number): number {
    return share * this.#heapBytes() - this.#bytesOf(() => true)
  }

  /** What is left of the budget that partitions, groups, offsets and `--memory` share. */
  get sharedRoomBytes(): number {
    if (this.budgets.sharedBytes === Infinity) return Infinity
    let bytes = this.budgets.sharedBytes - this.#sharedBytes - (this.#meters.get(STORE)?.() ?? 0)
    const sharing: readonly string[] = [STORE, ...PARTS_OF_SHARED.keys()]
    for (const [key, surplus] of this.#surpluses()) {
      if (sharing.includes(key)) bytes += Math.max(0, surplus)
    }
    return bytes
  }

  /** What is left for new partitions, groups and their offsets. */
  get roomBytes(): number {
    return Math.min(this.#boundRoomBytes, this.#heapRoomBytes(HEAP_FOR_SHARED))
  }

  /** Leaves a part of the logs in memory free, so that partitions are refused before records. */
  get #boundRoomBytes(): number {
    const storeBytes = this.budgets.keys.get(STORE)?.value ?? Infinity
    return this.sharedRoomBytes - (storeBytes === Infinity ? 0 : storeBytes / 5)
  }

  /** True if there is no room even for what working clients add: members, offsets and ids. */
  get isHeapFull(): boolean {
    return this.#heapRoomBytes(HEAP_FOR_ALL) <= 0
  }

  /** The key that ends a lack of `roomBytes` if it is raised. */
  get limitingKey(): string {
    const isHeap = this.#heapRoomBytes(HEAP_FOR_SHARED) < this.#boundRoomBytes
    return isHeap ? '--max-old-space-size' : MEMORY_KEY
  }

  /** Returns the use of the bound, or of the heap if that is fuller, by what accumulates. */
  limits(): { key: string; used: number; max: number }[] {
    const used = Math.round(this.#sharedBytes)
    const max = Math.max(1, Math.round(used + this.roomBytes))
    return max === Infinity ? [] : [{ key: this.limitingKey, used, max }]
  }

  /** Returns a warning if the node holds more than its bound allows, as after that was lowered. */
  whyOverfull(): string | undefined {
    const { bound } = this
    // Requests that are admitted at the same time may exceed a limit a little.
    if (bound === undefined || this.#holdsAll(this.budgets, 1.15)) return undefined
    let bytes = Math.ceil(bound.bytes / (32 * MIB)) * 32 * MIB
    while (bytes < AMPLE_BYTES && !this.#holdsAll(this.#budgetsOf(bytes), 0.8)) bytes += 32 * MIB
    return `the node holds more than ${MEMORY_KEY} allows, and takes no more of it: it has ${mebibytes(bound.bytes)}, and needs ${mebibytes(bytes)}`
  }

  /** Reports whether all that has accumulated takes at most this share of its budgets. */
  #holdsAll({ keys, sharedBytes }: Budgets, share: number): boolean {
    let bytes = 0
    for (const [key, count] of this.#meters) {
      if (key === STORE || (isBrokerKey(key) && this.#config.isSet(key))) continue
      if (count() > share * (keys.get(key)?.value ?? Infinity)) return false
      if (PARTS_OF_SHARED.has(key)) bytes += count() * UNIT_BYTES[key]
    }
    return bytes <= share * sharedBytes
  }

  /** The most replicas that the memory of this node holds, or undefined without a limit. */
  get maxPartitions(): number | undefined {
    const count = this.#meters.get(PARTITIONS)?.() ?? 0
    const max = Math.min(
      count + Math.floor(this.roomBytes / UNIT_BYTES[PARTITIONS]),
      this.hasLowered(PARTITIONS) ? this.#config.get(PARTITIONS) : Infinity,
    )
    return max === Infinity ? undefined : Math.max(1, max)
  }

  /** For the active controller: notes the `maxPartitions` of a broker. */
  noteBroker(brokerId: number, maxPartitions: number | undefined): void {
    this.#partitionsOfOthers.set(brokerId, maxPartitions ?? Infinity)
  }

  maxPartitionsOf(brokerId: number): number {
    const isOwn = brokerId === this.#config.get('node.id')
    return (isOwn ? this.maxPartitions : this.#partitionsOfOthers.get(brokerId)) ?? Infinity
  }
}

/** The keys whose defaults follow the bound. */
const FOLLOWING_KEYS: ReadonlySet<string> = new Set(
  budgetsOf(AMPLE_BYTES, { hasServices: true, isInCluster: true, storeShare: 1 }).keys.keys(),
)
