import { type ListedObject, type ObjectStore, pagesOf } from '../../env/object-store.ts'
import type { RemoteSegment, RestoreAbort } from './manifest.ts'
import {
  type ObjectName,
  objectKey,
  type PartitionPlace,
  parseObjectKey,
  partitionPrefix,
} from './object-keys.ts'
import { UnreadableObject } from './owner.ts'
import { type CheckedSegment, checkSegment, orDamage } from './segment-check.ts'

/** A segment of which the bucket has both objects. */
export interface ListedSegment extends ObjectName {
  /** The leader epoch of the broker that uploaded the segment. */
  readonly leaderEpoch: number
  readonly logObjectBytes: number
  readonly indexObjectBytes: number
  readonly modifiedMs: number
}

export interface FoundSegment extends Pick<CheckedSegment, 'aborted' | 'lastBatch'> {
  readonly segment: RemoteSegment
  readonly leaderEpoch: number
}

export interface Search {
  readonly from: number
  readonly to: number
  /** The log start offset. Only the first segment may begin below the offset that is searched. */
  readonly logStartOffset: number
  readonly accepts: (found: FoundSegment, previous?: FoundSegment) => boolean | Promise<boolean>
}

async function* objectsOf(store: ObjectStore, place: PartitionPlace): AsyncGenerator<ListedObject> {
  for await (const { objects } of pagesOf(store, partitionPrefix(place))) yield* objects
}

/**
 * Finds the segments of a partition without a manifest. It goes through a listing once, so the
 * offsets that it is asked for must not decrease. Calls reject with `ObjectStoreError`, or with
 * `UnreadableObject` for an object of a later release.
 */
export class SegmentListing {
  readonly #store: ObjectStore
  readonly #place: PartitionPlace
  readonly #segments: AsyncGenerator<ListedSegment, undefined>
  readonly #checked: Map<string, FoundSegment>
  #current: ListedSegment[] = []
  #next: ListedSegment | undefined

  /** `checked` caches the segments that were verified, by id, for the next attempt. */
  constructor(
    store: ObjectStore,
    place: PartitionPlace,
    objects: Iterable<ListedObject> | AsyncIterable<ListedObject> = objectsOf(store, place),
    checked = new Map<string, FoundSegment>(),
  ) {
    this.#store = store
    this.#place = place
    this.#segments = segmentsIn(place, objects)
    this.#checked = checked
  }

  /** Returns the segments with the last base offset up to `offset`, the latest upload first. */
  async at(offset: number): Promise<readonly ListedSegment[]> {
    for (
      let next = await this.next();
      next && next.baseOffset <= offset;
      next = await this.next()
    ) {
      if (next.baseOffset !== this.#current[0]?.baseOffset) this.#current = []
      this.#current.push(next)
      this.#next = undefined
    }
    return this.#current.sort(
      (a, b) => b.leaderEpoch - a.leaderEpoch || b.modifiedMs - a.modifiedMs,
    )
  }

  /** Returns the first segment that begins above the offsets that were asked for. */
  async next(): Promise<ListedSegment | undefined> {
    this.#next ??= (await this.#segments.next()).value
    return this.#next
  }

  /** Returns the highest epoch of a writer of the segments from `offset` on, or -1. */
  async lastEpochFrom(offset: number): Promise<number> {
    const [first] = await this.at(offset)
    let last = first?.baseOffset === offset ? first.leaderEpoch : -1
    for (let next = await this.next(); next !== undefined; next = await this.next()) {
      last = Math.max(last, (await this.at(next.baseOffset))[0]?.leaderEpoch ?? -1)
    }
    return last
  }

  /** Returns intact segments that follow each other, up to `to` or to the first gap. */
  async find(search: Search): Promise<FoundSegment[]> {
    const found: FoundSegment[] = []
    for (let offset = search.from; offset < search.to;) {
      const next = await this.#continuing(offset, search, found.at(-1))
      if (next === undefined) break
      found.push(next)
      offset = next.segment.endOffset
    }
    return found
  }

  async #continuing(offset: number, search: Search, previous: FoundSegment | undefined) {
    for (const listed of await this.at(offset)) {
      if (listed.baseOffset < offset && offset > search.logStartOffset) break
      const found = this.#checked.get(listed.id) ?? (await this.#check(listed))
      const { endOffset = offset } = found?.segment ?? {}
      if (found === undefined || endOffset <= offset || endOffset > search.to) continue
      if (await search.accepts(found, previous)) return found
    }
    return undefined
  }

  async #check(listed: ListedSegment): Promise<FoundSegment | undefined> {
    const checked = await orDamage(checkSegment(this.#store, this.#place, listed))
    if (checked instanceof UnreadableObject) return undefined
    const { aborted, lastBatch, ...entry } = checked
    const newestMs = entry.maxTimestampMs >= 0 ? entry.maxTimestampMs : listed.modifiedMs
    const { leaderEpoch } = listed
    const found = { segment: { newestMs, ...entry }, aborted, lastBatch, leaderEpoch }
    this.#checked.set(listed.id, found)
    return found
  }
}

/** Yields the segments that have both objects. A listing has the index right before the batches. */
async function* segmentsIn(
  place: PartitionPlace,
  objects: Iterable<ListedObject> | AsyncIterable<ListedObject>,
): AsyncGenerator<ListedSegment, undefined> {
  let index: ListedObject | undefined
  for await (const object of objects) {
    const { key, sizeBytes, modifiedMs } = object
    const name = key.endsWith('.log') ? parseObjectKey(place, key) : undefined
    if (name !== undefined && index?.key === objectKey(place, name, '.index')) {
      yield { logObjectBytes: sizeBytes, indexObjectBytes: index.sizeBytes, modifiedMs, ...name }
    }
    if (key.endsWith('.index')) index = object
  }
}

/**
 * Returns the aborted transactions that a segment knows and the one before it does not, although it
 * has records of them. A restore has aborted those, and a manifest must list them.
 */
export function restoreAbortsIn(found: readonly FoundSegment[]): RestoreAbort[] {
  return found.flatMap(({ segment, aborted }, at) => {
    const known = new Set(found[at - 1]?.aborted.map(({ firstOffset }) => firstOffset))
    return aborted.filter(
      ({ firstOffset }) => firstOffset < segment.baseOffset && !known.has(firstOffset),
    )
  })
}
