import { keepNewest } from '../../base/keep-newest.ts'
import type { ObjectStore } from '../../env/object-store.ts'
import { decodePage, type ManifestEntry, type RemoteSegment } from './manifest.ts'
import { objectKey, type PartitionPlace } from './object-keys.ts'
import { UnreadableObject } from './owner.ts'

/** The most pages that are cached. Each takes about 10 KB. */
const MAX_CACHED_PAGES = 128

/**
 * Reads the pages of manifests, and keeps the ones used last. All calls reject with
 * `ObjectStoreError` or `UnreadableObject`.
 */
export class Pages {
  readonly #store: ObjectStore
  readonly #cached = new Map<string, Promise<readonly ManifestEntry[]>>()

  constructor(store: ObjectStore) {
    this.#store = store
  }

  entriesOf(place: PartitionPlace, page: ManifestEntry): Promise<readonly ManifestEntry[]> {
    const key = objectKey(place, page, '.page')
    const entries = this.#cached.get(key) ?? this.#read(key, page)
    this.#cached.delete(key)
    this.#cached.set(key, entries)
    keepNewest(this.#cached, MAX_CACHED_PAGES)
    return entries
  }

  async #read(key: string, page: ManifestEntry): Promise<readonly ManifestEntry[]> {
    try {
      const stored = await this.#store.read(key)
      if (stored === undefined) throw new UnreadableObject(key, 'it is missing')
      return decodePage(key, stored.body, page)
    } catch (error) {
      this.#cached.delete(key)
      throw error
    }
  }

  /**
   * Yields the segments in order. `isWanted` is asked about pages too, which are only read if it
   * agrees.
   */
  async *segments(
    place: PartitionPlace,
    entries: readonly ManifestEntry[],
    isWanted: (entry: ManifestEntry) => boolean = () => true,
  ): AsyncGenerator<RemoteSegment> {
    for (const entry of entries) {
      if (!isWanted(entry)) continue
      if (entry.level === 0) yield entry
      else yield* this.segments(place, await this.entriesOf(place, entry), isWanted)
    }
  }

  /** Returns the first segment that `isWanted` accepts; see `segments`. */
  async first(
    place: PartitionPlace,
    entries: readonly ManifestEntry[],
    isWanted: (entry: ManifestEntry) => boolean,
  ): Promise<RemoteSegment | undefined> {
    for await (const segment of this.segments(place, entries, isWanted)) return segment
    return undefined
  }
}
