// One account for all that accumulates in a node. Its use is estimated from counts, so that a deletion
// makes room at once, and is corrected by measurements where the node has its process to itself.
import {
  type Accumulating,
  type Amounts,
  accountBytesOf,
  errorOf,
  isShort,
  kernelBytesOf,
  type Load,
  mustDropIdle,
  neededBytesOf,
  roomOf,
  type Use,
  type Uses,
  usesOf,
} from './account-rules.ts'

const MIN_SHARE_OF_BUFFERS = 1 / 4
/** The least of so many measurements counts, so that a burst of requests refuses nothing. */
const MEASUREMENTS = 30

export interface Measurement {
  /** The memory of the process, without its program and without what its heap can use again. */
  readonly heldBytes: number
  readonly heapBytes: number
  /** False if much of it may be garbage. It then corrects the estimate only downwards. */
  readonly isCollected: boolean
}

export interface AccountOptions {
  readonly boundBytes: number
  readonly heapBytes: () => number
  /** What buffers and caches take at most while the account is empty. */
  readonly buffersBytes: number
  readonly isOnDisk: boolean
  readonly isSet: (kind: Accumulating) => boolean
}

interface Meter {
  readonly count: () => number
  readonly dropIdle: (() => void) | undefined
}

/** Its questions change nothing. Only `reclaim` and `makeRoomFor` drop what is idle. */
export class MemoryAccount {
  /** Returns by how much the coordinators of this node would grow if another node failed. */
  takeoverFactor: () => number = () => 1
  /** The memory of a connection to the listener whose connections take most. */
  connectionBytes = 0
  readonly #options: AccountOptions
  readonly #maxBytes: number
  readonly #meters = new Map<Accumulating, Meter>()
  /** By how much the latest measurements have exceeded the estimate. */
  readonly #errors: Amounts[] = []
  #correction: Amounts = { bytes: 0, heapBytes: 0 }
  #freeBytes: number
  /** What the services took when `#freeBytes` was computed. */
  #servicesBytes = 0

  constructor(options: AccountOptions) {
    this.#options = options
    this.#maxBytes = accountBytesOf(options.boundBytes)
    this.#freeBytes = this.#maxBytes
  }

  /** Names the function that counts one kind, and one that frees some of it when memory is short. */
  meter(kind: Accumulating, count: () => number, dropIdle?: () => void): void {
    this.#meters.set(kind, { count, dropIdle })
  }

  countOf(kind: Accumulating): number {
    return this.#meters.get(kind)?.count() ?? 0
  }

  /** What the node takes of its bound beside its own process: the services, and files in the kernel. */
  get outsideBytes(): number {
    const kind = 'ottla.partitions.per.broker.max'
    return (
      this.countOf('services') + this.countOf(kind) * kernelBytesOf(kind, this.#options.isOnDisk)
    )
  }

  /** What the account left at the last admission, sweep or measurement. It may be negative. */
  get freeBytes(): number {
    return this.#freeBytes
  }

  /** The most that the services may use: `freeBytes`, and their own memory when that was counted. */
  get roomForServices(): number {
    return this.#freeBytes + this.#servicesBytes
  }

  /** The share of their budgets that buffers and caches may use. They get what the account leaves. */
  get shareOfBuffers(): number {
    if (this.#freeBytes >= this.#options.buffersBytes) return 1
    return Math.max(MIN_SHARE_OF_BUFFERS, this.#freeBytes / this.#options.buffersBytes)
  }

  /** Returns the units that a kind may add, for a holder that has `held` of them. It may be negative. */
  roomFor(kind: Accumulating, held = 0): number {
    return roomOf(this.#load(), kind, held).units
  }

  /** Returns the key or option that makes room for a kind if it is raised. */
  limitingKey(kind: Accumulating): string {
    return roomOf(this.#load(), kind).key
  }

  /** Returns the use of the bound and of the heap, as far as they limit anything. */
  limits(): Use[] {
    const { bound, heap } = usesOf(this.#load())
    return [bound, heap]
      .filter(({ max }) => max < Infinity)
      .map(({ key, used, max }) => ({
        key,
        used: Math.max(0, Math.round(used)),
        max: Math.round(max),
      }))
  }

  /** Returns the bound that the node needs, if it holds more than its own allows. */
  get neededBytes(): number | undefined {
    return neededBytesOf(this.#load())
  }

  /** Drops what is idle if memory is short, and gives the buffers what is left. */
  reclaim(): void {
    this.#reclaimed()
  }

  /** For an admission: reclaims memory, and then answers like `roomFor`. */
  makeRoomFor(kind: Accumulating, held = 0): number {
    const { load, uses } = this.#reclaimed()
    return roomOf(load, kind, held, uses).units
  }

  /** Takes a measurement. Returns true if the node has more than its counts and buffers explain. */
  correct({ heldBytes, heapBytes, isCollected }: Measurement): boolean {
    // Buffers shrink before anything is refused. They are never all full at once.
    const buffersBytes = (this.shareOfBuffers * this.#options.buffersBytes) / 2
    const error = errorOf(this.#load(), { bytes: heldBytes, heapBytes }, buffersBytes)
    if (this.#errors.push(error) > MEASUREMENTS) this.#errors.shift()
    const least = (field: keyof Amounts) =>
      Math.min(isCollected ? Infinity : 0, ...this.#errors.map((it) => it[field]))
    this.#correction = { bytes: least('bytes'), heapBytes: least('heapBytes') }
    const { bound, heap, freeBytes } = usesOf(this.#load())
    this.#noteFree(freeBytes)
    const isRaised = (by: number, use: Use) => by > 0 && isShort(use)
    return isRaised(this.#correction.bytes, bound) || isRaised(this.#correction.heapBytes, heap)
  }

  #reclaimed(): { readonly load: Load; readonly uses: Uses } {
    let load = this.#load()
    let uses = usesOf(load)
    for (const [kind, { dropIdle }] of this.#meters) {
      if (dropIdle === undefined || !mustDropIdle(load, kind, uses)) continue
      dropIdle()
      load = this.#load()
      uses = usesOf(load)
    }
    this.#noteFree(uses.freeBytes)
    return { load, uses }
  }

  #noteFree(bytes: number): void {
    this.#freeBytes = bytes
    this.#servicesBytes = this.countOf('services')
  }

  #load(): Load {
    const counts = new Map<Accumulating, number>()
    for (const [kind, { count }] of this.#meters) counts.set(kind, count())
    return {
      maxBytes: this.#maxBytes,
      heapLimitBytes: this.#options.heapBytes(),
      isOnDisk: this.#options.isOnDisk,
      isSet: this.#options.isSet,
      counts,
      connectionBytes: this.connectionBytes,
      takeoverFactor: this.#maxBytes < Infinity ? this.takeoverFactor() : 1,
      correction: this.#correction,
    }
  }
}
