import { once } from '../base/once.ts'
import { SHARE_OF_MACHINE } from '../base/share-of-machine.ts'
import { accountBytesOf, UNIT_BYTES } from './account-rules.ts'
import type { CheckedConfig } from './consistency.ts'
import { GIB, MIB } from './keys/row.ts'
import { brokerKeyRows, isBrokerKey } from './keys.ts'
import { MemoryAccount } from './memory-account.ts'
import {
  AMPLE_BYTES,
  type Budgets,
  type BufferKey,
  budgetsOf,
  IDLE_BYTES,
  MEMORY_KEY,
  STORE_KEY,
  UNREAD_PER_FETCH_BYTE,
} from './memory-budgets.ts'

const MIN_DEFAULT_BYTES = 128 * MIB
/** The most of the account for logs in memory. Their readers need the rest for copies. */
const STORE_SHARE = 0.8
/** They may always have this share of the bound, if the account is that large. */
const MIN_STORE_SHARE = 0.5
const DECOMPRESSED_UNIT_BYTES = 2.5
const PARTITIONS = 'ottla.partitions.per.broker.max'
const REQUEST_KEY = 'socket.request.max.bytes'
const STORE_PERCENT = 'ottla.storage.memory.max.percent'

/** Where a node runs. */
export interface Machine {
  readonly hasServices: boolean
  readonly totalBytes: number
  readonly containerBytes: number | undefined
  readonly isLimitOfParent?: boolean
  /** The nodes that one command has started on it. */
  readonly nodeCount: number
}

export interface MemoryBound {
  readonly bytes: number
  /** Where the bound comes from, in words that follow its size. */
  readonly origin: string
}

export const mebibytes = (bytes: number): string => `${Math.round(bytes / MIB)} MiB`

/** The memory of a node: its bound, the budgets of its buffers, and its account. */
export class NodeMemory {
  readonly machine: Machine | undefined
  readonly #config: CheckedConfig
  /** The bound that is set, if one is. */
  readonly #setBytes: number | undefined
  readonly #heapBytes: () => number
  /** The replicas that other brokers have room for, by their last heartbeats. */
  readonly #partitionsOfOthers = new Map<number, number>()
  #toldRoomBytes: number | undefined

  constructor(config: CheckedConfig, setBytes?: number, machine?: Machine, heap?: () => number) {
    this.#config = config
    this.#setBytes = setBytes
    this.machine = machine
    this.#heapBytes = () => heap?.() ?? Infinity
  }

  /** Undefined if no key is set and the machine is unknown, as in the simulation. */
  get bound(): MemoryBound | undefined {
    if (this.#setBytes !== undefined) return { bytes: this.#setBytes, origin: `from ${MEMORY_KEY}` }
    if (this.machine === undefined) return undefined
    const { totalBytes, containerBytes, isLimitOfParent, nodeCount } = this.machine
    const [allBytes, origin] =
      containerBytes === undefined
        ? [totalBytes * SHARE_OF_MACHINE, 'three quarters of the machine']
        : [containerBytes, `the limit of ${isLimitOfParent ? 'a parent cgroup' : 'the container'}`]
    return {
      bytes: Math.floor(Math.max(allBytes / nodeCount, Math.min(allBytes, MIN_DEFAULT_BYTES))),
      origin: nodeCount === 1 ? origin : `${origin}, shared by ${nodeCount} nodes`,
    }
  }

  readonly #budgets = once(() => {
    const boundBytes = this.bound?.bytes ?? Infinity
    const isInMemory = this.#config.get('ottla.storage') === 'memory'
    const storeBytes = isInMemory ? this.#storeBytesIn(boundBytes) : undefined
    return budgetsOf(
      boundBytes,
      { hasServices: this.machine?.hasServices ?? false, storeBytes },
      accountBytesOf(boundBytes),
    )
  })

  get budgets(): Budgets {
    return this.#budgets()
  }

  /** Ample memory gives the logs half of itself, which is 1 GiB or more. */
  #storeBytesIn(boundBytes: number): number {
    const bytes = (boundBytes * this.#config.get(STORE_PERCENT)) / 100
    // Without a container or a key, other programs share the machine.
    const isOwn = this.#setBytes !== undefined || this.machine?.containerBytes !== undefined
    if (!isOwn) return bytes / SHARE_OF_MACHINE
    if (this.#config.isSet(STORE_PERCENT)) return bytes
    const mostBytes = Math.max(
      STORE_SHARE * accountBytesOf(boundBytes),
      boundBytes * MIN_STORE_SHARE,
    )
    return Math.min(mostBytes, accountBytesOf(boundBytes), GIB)
  }

  readonly #account = once(
    () =>
      new MemoryAccount({
        boundBytes: this.bound?.bytes ?? Infinity,
        heapBytes: this.#heapBytes,
        buffersBytes: this.budgets.buffersBytes,
        isOnDisk: this.#config.get('ottla.storage') !== 'memory',
        isSet: (kind) => this.#isSet(kind),
      }),
  )

  get account(): MemoryAccount {
    return this.#account()
  }

  /** What the broker leaves of the account to the services. Their process is told it. */
  get roomForServices(): number {
    return this.#toldRoomBytes ?? this.account.roomForServices
  }

  set roomForServices(bytes: number) {
    this.#toldRoomBytes = bytes
  }

  #isSet(key: string): boolean {
    if (key === STORE_KEY && this.#config.isSet(STORE_PERCENT)) return true
    return isBrokerKey(key) && this.#config.isSet(key)
  }

  /** Returns the default that the bound gives a key, if that is lower than `otherwise`. */
  defaultOf(key: string, otherwise: unknown): number | undefined {
    if (key === MEMORY_KEY) return this.bound?.bytes
    if (!FOLLOWING_KEYS.has(key)) return undefined
    const value = this.budgets.keys.get(key)?.value ?? Infinity
    if (value >= (typeof otherwise === 'number' ? otherwise : Infinity)) return undefined
    return Math.max(value, brokerKeyRows.get(key)?.min ?? 0)
  }

  /** Returns the share of its key that a buffer may use now. It shrinks as the account fills. */
  shareOf(key: BufferKey): number {
    const share = this.account.shareOfBuffers
    return share === 1 || this.#config.isSet(key) ? 1 : share
  }

  bufferBytes(key: BufferKey): number {
    return Math.floor(this.shareOf(key) * this.#config.get(key))
  }

  /**
   * The limit on the memory for requests, or a negative number without one. A slow upload holds its
   * memory for long, so requests also get what is free beyond the buffers, which are never all full.
   */
  get requestBytes(): number {
    const key = 'queued.max.request.bytes'
    const bytes = this.bufferBytes(key)
    const { buffersBytes, keys } = this.budgets
    const spareBytes = this.account.freeBytes - buffersBytes / 2
    if (!(spareBytes > 0) || bytes < 0 || this.#config.isSet(key)) return bytes
    const usual = Number(brokerKeyRows.get(key)?.default)
    return Math.min(usual, bytes + Math.floor(spareBytes / keys.get(key)!.unitBytes))
  }

  /** The largest request. It is read whole, and is copied as its buffer grows. */
  get maxRequestBytes(): number {
    const fittingBytes = Math.floor(accountBytesOf(this.bound?.bytes ?? Infinity) / 2)
    return Math.min(
      this.#config.get(REQUEST_KEY),
      this.#isRequestKeyChosen ? Infinity : fittingBytes,
    )
  }

  /** Kafka's sample configuration has the default, so that value counts as unset. */
  get #isRequestKeyChosen(): boolean {
    return this.#config.get(REQUEST_KEY) !== brokerKeyRows.get(REQUEST_KEY)?.default
  }

  /** Returns a message if only the bound forbids a request of this size. */
  whyRequestUnfit(bytes: number): string | undefined {
    const { bound, maxRequestBytes } = this
    if (bound === undefined || bytes <= maxRequestBytes || bytes > this.#config.get(REQUEST_KEY))
      return undefined
    return `the request has ${bytes} bytes, and ${MEMORY_KEY} of ${mebibytes(bound.bytes)} allows ${maxRequestBytes}: send smaller requests, or give the node more memory`
  }

  /** The most that a producer's batch may decompress to. Each thread that checks one copies it. */
  get decompressedBytes(): number {
    const { decompressedBytes, checkThreads } = this.budgets
    if (decompressedBytes === Infinity) return Infinity
    const inFree = this.account.freeBytes / DECOMPRESSED_UNIT_BYTES / Math.max(1, checkThreads)
    return Math.max(decompressedBytes, Math.floor(inFree))
  }

  /** The limit on the responses that clients have not read, which include those to fetches. */
  get maxUnreadBytes(): number {
    const key = 'ottla.fetch.memory.max.bytes'
    const usual = Number(brokerKeyRows.get(key)?.default)
    return (
      UNREAD_PER_FETCH_BYTE * Math.max(this.#config.get(key), this.defaultOf(key, usual) ?? usual)
    )
  }

  /** Returns a warning if the keys that are set do not fit the bound. */
  whyUnfit(): string | undefined {
    const { bound } = this
    const units = new Map<string, number>(Object.entries(UNIT_BYTES))
    units.delete('max.connections')
    for (const [key, { unitBytes }] of this.budgets.keys) units.set(key, unitBytes)
    const sizes = [...units].flatMap(([key, unitBytes]) => {
      if (!isBrokerKey(key) || !this.#config.isSet(key)) return []
      const set = Number(this.#config.get(key))
      return { key, bytes: set < 0 ? Infinity : set * unitBytes }
    })
    const neededBytes = sizes.reduce((sum, { bytes }) => sum + bytes, IDLE_BYTES)
    if (bound === undefined || neededBytes <= bound.bytes) return undefined
    const keys = sizes.map(({ key }) => key).join(', ')
    const need = neededBytes === Infinity ? 'any amount' : mebibytes(neededBytes)
    const remedy = keys === '' ? 'give it more memory' : `lower ${keys}, or give it more memory`
    return `under load the node may need ${need}, but ${MEMORY_KEY} is ${mebibytes(bound.bytes)}: ${remedy}`
  }

  /** Returns a warning if the node holds more than its bound allows, as after that was lowered. */
  whyOverfull(): string | undefined {
    const [{ bound }, { neededBytes }] = [this, this.account]
    if (bound === undefined || neededBytes === undefined) return undefined
    return `the node holds more than ${MEMORY_KEY} allows, and takes no more of it: it has ${mebibytes(bound.bytes)}, and needs ${mebibytes(neededBytes)}`
  }

  /** The most replicas that the memory of this node holds, or undefined without a limit. */
  get maxPartitions(): number | undefined {
    const max = this.account.countOf(PARTITIONS) + Math.floor(this.account.roomFor(PARTITIONS))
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
  budgetsOf(AMPLE_BYTES, { hasServices: true, storeBytes: 0 }).keys.keys(),
)
