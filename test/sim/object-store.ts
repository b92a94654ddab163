import { crc32 } from 'node:zlib'
import type { Clock } from '../../src/env/env.ts'
import {
  type ListOptions,
  type ObjectPage,
  type ObjectSource,
  type ObjectStore,
  ObjectStoreError,
  type OpenObjectStore,
  type StoredObject,
  type WriteCondition,
} from '../../src/env/object-store.ts'
import type { SeededRandom } from './seeded-random.ts'

export interface StoreCall {
  readonly operation: 'read' | 'readRange' | 'write' | 'upload' | 'list' | 'delete'
  /** Of a listing, the prefix; of a deletion, the first key. */
  readonly key: string
}

/**
 * - `fail`: no effect, and the error `unavailable`.
 * - `refuse`: no effect, and the error `settings`.
 * - `hang`: waits until `release`, and then goes on.
 * - `lose answer`: takes effect, and the caller gets `unavailable`.
 * - `late`: the caller gets `unavailable`, and it takes effect after `lateMs`.
 * - `repeat`: is carried out twice, as after a retry of the SDK, so a condition fails on itself.
 */
export type StoreFault = 'fail' | 'refuse' | 'hang' | 'lose answer' | 'late' | 'repeat'

const PASSING_FAULTS: readonly StoreFault[] = ['fail', 'lose answer', 'late', 'repeat']

interface BucketObject extends StoredObject {
  readonly modifiedMs: number
}

/**
 * A bucket in memory. It outlives the processes that `connect` to it. Without delays and faults it
 * needs no timer, so its calls also complete under a stopped clock.
 */
export class SimulatedBucket {
  /** A call takes up to this long on its way there, and again on its way back. */
  maxDelayMs = 0
  /** One call in this many has a fault that passes; none if 0. */
  faultOneIn = 0
  /** The fault of all calls: `fail` while the bucket is away, `hang`, or `refuse`. */
  outage: StoreFault | undefined
  /** Chooses the fault of single calls. */
  faultOf: (call: StoreCall) => StoreFault | undefined = () => undefined
  lateMs = 2_000
  ignoresConditions = false
  pageSize = 1_000
  /** Whether the first page of each listing is empty, as S3 allows. */
  hasEmptyPages = false
  /** The bytes that an upload takes from its source at a time. */
  partBytes = 8 * 1024 * 1024
  /** Called after each write, upload and deletion that took effect. */
  onChange: (call: StoreCall) => void = () => {}
  /** All calls so far. */
  readonly calls: StoreCall[] = []
  /** Ranges read for a fetch, which brings its own buffer, unlike a check of an object. */
  fetchedRanges = 0
  readonly #objects = new Map<string, BucketObject>()
  readonly #clock: Clock
  readonly #random: SeededRandom
  #hanging: (() => void)[] = []

  constructor(clock: Clock, random: SeededRandom) {
    this.#clock = clock
    this.#random = random
  }

  /** For the option `openObjectStore` of a broker. */
  readonly open: OpenObjectStore = async () => this.connect()

  /**
   * Delayed answers come by `clock`: if that stops with its process, none arrives, while calls
   * that are on their way still take effect.
   */
  connect(clock: Clock = this.#clock): ObjectStore {
    return new SimulatedStore(this, clock)
  }

  get hangingCalls(): number {
    return this.#hanging.length
  }

  /** Ends the outage, and lets the calls that hang go on. */
  release(): void {
    this.outage = undefined
    const hanging = this.#hanging
    this.#hanging = []
    for (const resume of hanging) resume()
  }

  keys(prefix = ''): string[] {
    return [...this.#objects.keys()].filter((key) => key.startsWith(prefix)).sort()
  }

  get(key: string): BucketObject | undefined {
    return this.#objects.get(key)
  }

  /** Returns the new tag. As in S3, equal contents have equal tags. */
  set(key: string, body: Buffer, condition?: WriteCondition): string {
    if (condition !== undefined && !this.ignoresConditions) {
      const expected = 'ifMatch' in condition ? condition.ifMatch : undefined
      if (this.get(key)?.etag !== expected) {
        throw new ObjectStoreError('condition', `${key} was changed by another writer`)
      }
    }
    const etag = `"${body.length}-${crc32(body)}"`
    this.#objects.set(key, { body, etag, modifiedMs: this.#clock.now() })
    return etag
  }

  remove(key: string): void {
    this.#objects.delete(key)
  }

  /** Flips a bit, by default in the middle. Doing it again mends the object. */
  damage(key: string, position?: number): void {
    const stored = this.get(key)
    if (stored === undefined) throw new Error(`the bucket has no ${key}`)
    const body = Buffer.from(stored.body)
    body[position ?? body.length >> 1]! ^= 0x10
    this.set(key, body)
  }

  /** Carries out one call, with its delays and its fault. */
  async serve<T>(call: StoreCall, effect: () => T, answerClock: Clock): Promise<T> {
    this.calls.push(call)
    const fault = this.outage ?? this.faultOf(call) ?? this.#randomFault()
    const apply = (): T => {
      const result = effect()
      if (['write', 'upload', 'delete'].includes(call.operation)) this.onChange(call)
      return result
    }
    if (fault === 'hang') await new Promise<void>((resume) => this.#hanging.push(resume))
    await this.#travel(this.#clock)
    try {
      if (fault === 'refuse') throw new ObjectStoreError('settings', 'the bucket denies access')
      if (fault === 'late') this.#clock.after(this.lateMs, () => unheard(apply))
      if (fault === 'lose answer' || fault === 'repeat') unheard(apply)
      if (fault === 'fail' || fault === 'late' || fault === 'lose answer') {
        throw new ObjectStoreError('unavailable', 'the bucket does not answer')
      }
      return apply()
    } finally {
      await this.#travel(answerClock)
    }
  }

  #randomFault(): StoreFault | undefined {
    const isHit = this.faultOneIn > 0 && this.#random.oneIn(this.faultOneIn)
    return isHit ? this.#random.pick(PASSING_FAULTS) : undefined
  }

  async #travel(clock: Clock): Promise<void> {
    if (this.maxDelayMs === 0) return
    const delayMs = (this.#random.below(1000) / 1000) * this.maxDelayMs
    await new Promise<void>((resolve) => clock.after(delayMs, resolve))
  }
}

/** Carries out a call whose answer nobody gets. */
function unheard(apply: () => unknown): void {
  try {
    apply()
  } catch (error) {
    if (!(error instanceof ObjectStoreError)) throw error
  }
}

/** One process's connection to a `SimulatedBucket`. */
class SimulatedStore implements ObjectStore {
  readonly url = 's3://simulated'
  readonly #bucket: SimulatedBucket
  readonly #clock: Clock
  readonly #inProgress = new Set<(error: Error) => void>()
  #isClosed = false

  constructor(bucket: SimulatedBucket, clock: Clock) {
    this.#bucket = bucket
    this.#clock = clock
  }

  read(key: string): Promise<StoredObject | undefined> {
    return this.#call({ operation: 'read', key }, () => {
      const stored = this.#bucket.get(key)
      return stored && { body: Buffer.from(stored.body), etag: stored.etag }
    })
  }

  readRange(
    key: string,
    position: number,
    length: number,
    target?: Buffer,
  ): Promise<Buffer | undefined> {
    return this.#call({ operation: 'readRange', key }, () => {
      const range = this.#bucket.get(key)?.body.subarray(position, position + length)
      if (range === undefined) return undefined
      if (target !== undefined) this.#bucket.fetchedRanges++
      return target?.subarray(0, range.copy(target)) ?? Buffer.from(range)
    })
  }

  write(key: string, body: Buffer, condition?: WriteCondition): Promise<string> {
    const copy = Buffer.from(body)
    return this.#call({ operation: 'write', key }, () => this.#bucket.set(key, copy, condition))
  }

  async upload(key: string, source: ObjectSource): Promise<void> {
    const { partBytes } = this.#bucket
    const parts: Buffer[] = []
    for (let at = 0; at < source.sizeBytes; at += partBytes) {
      parts.push(await source.read(at, Math.min(partBytes, source.sizeBytes - at)))
    }
    const body = Buffer.concat(parts)
    await this.#call({ operation: 'upload', key }, () => this.#bucket.set(key, body))
  }

  list(prefix: string, { page = '', isShallow = false }: ListOptions = {}): Promise<ObjectPage> {
    const bucket = this.#bucket
    const entryOf = (key: string) => {
      const slash = isShallow ? key.indexOf('/', prefix.length) : -1
      return slash === -1 ? key : key.slice(0, slash + 1)
    }
    return this.#call({ operation: 'list', key: prefix }, () => {
      if (bucket.hasEmptyPages && page === '') return { objects: [], folders: [], next: '\0' }
      const left = [...new Set(bucket.keys(prefix).map(entryOf))].filter((entry) => entry > page)
      const entries = left.slice(0, bucket.pageSize)
      return {
        objects: entries.flatMap((key) => {
          const stored = bucket.get(key)
          return stored ? { key, sizeBytes: stored.body.length, modifiedMs: stored.modifiedMs } : []
        }),
        folders: entries.filter((entry) => bucket.get(entry) === undefined),
        next: left.length > entries.length ? entries.at(-1) : undefined,
      }
    })
  }

  delete(keys: readonly string[]): Promise<void> {
    return this.#call({ operation: 'delete', key: keys[0] ?? '' }, () => {
      for (const key of keys) this.#bucket.remove(key)
    })
  }

  close(): void {
    this.#isClosed = true
    for (const reject of this.#inProgress) reject(closedError())
  }

  #call<T>(call: StoreCall, effect: () => T): Promise<T> {
    if (this.#isClosed) return Promise.reject(closedError())
    return new Promise((resolve, reject) => {
      this.#inProgress.add(reject)
      this.#bucket
        .serve(call, effect, this.#clock)
        .then(resolve, reject)
        .finally(() => this.#inProgress.delete(reject))
    })
  }
}

function closedError(): ObjectStoreError {
  return new ObjectStoreError('unavailable', 'the store is closed')
}
