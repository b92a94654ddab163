import { errorText } from '../../base/error-text.ts'
import { HOUR_MS, MINUTE_MS } from '../../config/keys/row.ts'
import type { Clock } from '../../env/env.ts'
import {
  compareAndSwap,
  isConflict,
  type ObjectStore,
  ObjectStoreError,
} from '../../env/object-store.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import { requireOwn, setAside } from '../tiered/foreign-objects.ts'
import { UnreadableObject } from '../tiered/owner.ts'
import {
  addDigest,
  type Content,
  decodeContent,
  encodeContent,
  type StoredContent,
} from './format.ts'
import type { Part } from './part.ts'

/**
 * A broker that finds a later version than its own has been replaced, and learns that within
 * seconds. If it is still in charge after this long, the cluster itself has gone back in time.
 */
const YIELD_MS = 5 * MINUTE_MS
/** An object is read again after this long, and written again if it is missing, damaged or old. */
const CHECK_MS = HOUR_MS
/** The pause after a change of an urgent part. It doubles for as long as changes keep coming. */
const FIRST_PAUSE_MS = 1_000

/** The object of a part as the bucket has it. */
interface Stored {
  /** The object's ETag, or undefined if it does not exist. */
  readonly etag: string | undefined
  /** The object's header, or undefined if the object is missing or cannot be read. */
  readonly content: Omit<StoredContent, 'batches'> | undefined
}

/**
 * Another broker has written the object since this one read it. That is ordinary when a part is
 * handed over, since the former writer uploads once more. A second conflict in a row is not.
 */
export class FirstConflict extends ObjectStoreError {}

/** Keeps the object of one part up to date. */
export class Upload<Of extends Part = Part> {
  readonly part: Of
  /** Set at a stop, when several brokers may write: reports whether the object needs no upload. */
  isCoveredBy: ((stored: Pick<Content, 'epoch' | 'offset'>) => boolean) | undefined
  readonly #clock: Clock
  #stored: Stored | undefined
  #uploadedVersion: number | undefined
  #readMs = 0
  #yieldsSinceMs: number | undefined
  /** The tag of the object that was found to be newer than this broker's own content. */
  #newerEtag: string | undefined
  #hadConflict = false
  #pauseMs = 0
  #notBeforeMs = 0

  constructor(part: Of, clock: Clock) {
    this.part = part
    this.#clock = clock
  }

  get isBehind(): boolean {
    const version = this.part.version()
    return version !== undefined && (version !== this.#uploadedVersion || this.#isDueToCheck)
  }

  get #isDueToCheck(): boolean {
    return this.#clock.monotonicMs() - this.#readMs >= CHECK_MS
  }

  /** Reports whether a change should be uploaded now, without waiting for the interval. */
  isPressing(): boolean {
    if (!this.part.isUrgent || this.#clock.monotonicMs() < this.#notBeforeMs) return false
    if (this.isBehind) return true
    this.#pauseMs = 0
    return false
  }

  /**
   * Uploads the part if it has changed, and resolves to the number of bytes written. Rejects with
   * `ObjectStoreError`, or as `Part.content` does.
   */
  async run(store: ObjectStore, nowMs: number, intervalMs: number): Promise<number> {
    const version = this.part.version()
    if (version === undefined) return 0
    if (this.isCoveredBy !== undefined) {
      this.#stored = await this.#read(store)
      if (this.#stored.content && this.isCoveredBy(this.#stored.content)) return 0
    }
    this.#notBeforeMs = this.#clock.monotonicMs() + this.#pauseMs
    this.#pauseMs = Math.min(intervalMs, Math.max(FIRST_PAUSE_MS, 2 * this.#pauseMs))
    const budget = new TimeBudget(this.#clock)
    const content = await addDigest(await this.part.content(budget), nowMs, budget)
    const stored = (this.#isDueToCheck ? undefined : this.#stored) ?? (await this.#read(store))
    // What the bucket has is unknown from here on: even a write that fails may take effect.
    this.#stored = undefined
    this.#uploadedVersion = undefined
    const isSame =
      stored.content !== undefined && identityOf(stored.content) === identityOf(content)
    if (!isSame) {
      this.#yieldTo(stored, content)
      if (stored.etag === this.#newerEtag) await this.#setAside(store, stored)
    }
    const bytes = isSame ? undefined : await encodeContent(content, budget)
    if (bytes === undefined) this.#stored = stored
    else {
      const etag = await this.#write(store, bytes, stored.etag)
      const { batches: _, ...header } = content
      this.#stored = { etag, content: header }
    }
    this.#uploadedVersion = version
    this.#yieldsSinceMs = undefined
    this.#newerEtag = undefined
    this.#hadConflict = false
    return bytes?.length ?? 0
  }

  async #write(store: ObjectStore, bytes: Buffer, etag: string | undefined): Promise<string> {
    try {
      return await compareAndSwap(store, this.part.key, bytes, etag)
    } catch (error) {
      if (!isConflict(error) || this.#hadConflict) throw error
      this.#hadConflict = true
      throw new FirstConflict('condition', errorText(error))
    }
  }

  async #read(store: ObjectStore): Promise<Stored> {
    const { key } = this.part
    const object = await store.read(key)
    this.#readMs = this.#clock.monotonicMs()
    if (object === undefined) return { etag: undefined, content: undefined }
    const { body, etag } = object
    try {
      const { batches: _, ...content } = await decodeContent(key, body, new TimeBudget(this.#clock))
      return { etag, content }
    } catch (error) {
      if (!(error instanceof UnreadableObject)) throw error
      requireOwn(store, key, 'backup', body)
      return { etag, content: undefined }
    }
  }

  #yieldTo({ etag, content: stored }: Stored, own: Content): void {
    if (stored === undefined || (stored.epoch - own.epoch || stored.offset - own.offset) <= 0)
      return
    const nowMs = this.#clock.monotonicMs()
    this.#newerEtag = etag
    this.#yieldsSinceMs ??= nowMs
    if (nowMs - this.#yieldsSinceMs >= YIELD_MS) return
    throw new ObjectStoreError(
      'condition',
      `${this.part.key} is newer than what this broker has. If it is replaced, it stays as ${this.#strayKeyOf(stored)}`,
    )
  }

  /**
   * Keeps a copy of a newer backup before it is replaced: a start from an older disk is no decision
   * to give that backup up.
   */
  async #setAside(store: ObjectStore, { content }: Stored): Promise<void> {
    const object = content && (await store.read(this.part.key))
    if (content && object) await setAside(store, this.#strayKeyOf(content), object.body)
  }

  #strayKeyOf({ epoch, offset }: Pick<Content, 'epoch' | 'offset'>): string {
    return `${this.part.key}-stray-${epoch}-${offset}`
  }
}

/** Returns a text by which contents are compared. It omits times, epochs and offsets. */
function identityOf({ sha256, settings, mirrors, topic }: Omit<StoredContent, 'batches'>): string {
  return JSON.stringify([sha256, settings, mirrors, topic && { ...topic, metadataOffset: 0 }])
}
