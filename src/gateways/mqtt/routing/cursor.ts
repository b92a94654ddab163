import type { Subscription } from '../model/sessions.ts'
import { marksOf, signatureOf } from './digests.ts'
import type { Feed, Reader } from './feed.ts'
import { firstWhere } from './first-where.ts'
import type { Page } from './pages.ts'
import type { Partition } from './partitions.ts'
import { offsetIn, type Positions } from './positions.ts'
import type { LogMessage, Subscribers } from './subscriptions.ts'

export interface CursorSubscription {
  readonly subscription: Subscription
  /** The subscription does not apply to messages before these positions. */
  readonly from: Positions | undefined
}

export interface CursorListener {
  /** Offers a message. Returns false if there is no room; it comes again after `Cursor.wake`. */
  take(message: LogMessage, entries: readonly CursorSubscription[]): boolean
  /** Called when the cursor has fallen behind the feed, or has advanced while it is behind. */
  moved(): void
  /** Called for offsets that were removed unread. Nobody knows how many of them matched. */
  lost(partition: Partition, from: number, to: number): void
}

/** In one turn, a cursor skips at most so many ranges of a partition, and reads one page. */
const TURN_SKIPS = 256
const MAX_MARKED_FILTERS = 64

interface Progress {
  readonly next: number
  readonly state: 'done' | 'more' | 'loading' | 'blocked'
}

/**
 * A subscriber's position in the log. While it keeps up, it shares the position of the node's live
 * feed at no cost. Else it has an offset for each partition, and messages wait in the log.
 */
export class Cursor implements Reader {
  readonly #feed: Feed
  readonly #listener: CursorListener
  /** Each entry is kept in a list, so that a single match needs no new list for the listener. */
  readonly #entries = new Map<Subscribers<Reader>, readonly [CursorSubscription]>()
  /** The next offset to read in each partition in which the cursor is behind the feed. */
  #behind: Map<Partition, number> | undefined
  /** The cursor's start if that is ahead of the feed, as another node may have read further. */
  #floor: Positions | undefined
  /** The tree version that has all of the cursor's filters. Older matches are made again. */
  #version = 0
  #marks: readonly (readonly number[])[] | undefined
  #offered: LogMessage | undefined

  /** The feed must be open. */
  constructor(feed: Feed, listener: CursorListener) {
    this.#feed = feed
    this.#listener = listener
    feed.add(this)
  }

  get isBehind(): boolean {
    return this.#behind !== undefined
  }

  /** Every message before these positions was taken by the listener, or did not match. */
  get positions(): Positions {
    return this.#feed.partitions.positions((partition) => this.#offsetIn(partition))
  }

  seek(positions: Positions): void {
    this.#behind = undefined
    this.#floor = undefined
    for (const partition of this.#feed.partitions.all) {
      const offset = offsetIn(positions, partition)
      if (offset < partition.position) this.#fallBehind(partition, offset)
      else if (offset > partition.position) this.#floor = positions
    }
    this.wake()
  }

  set(filter: string, entry: CursorSubscription): void {
    const subscribers = this.#feed.subscriptions.add(filter, this)
    this.#entries.set(subscribers, [entry])
    this.#marks = undefined
    this.#version = Math.max(this.#version, subscribers.version)
  }

  delete(filter: string): void {
    const subscribers = this.#feed.subscriptions.delete(filter, this)
    if (subscribers !== undefined) this.#entries.delete(subscribers)
  }

  /** Removes the cursor from the feed. Call it after all of its filters are deleted. */
  close(): void {
    this.#behind = undefined
    this.#feed.cursors.delete(this)
    this.#feed.stopIfIdle()
  }

  /** The feed calls this once for each of the cursor's filters that matches a new message. */
  offer(message: LogMessage<Reader>): void {
    const { source, matches, record } = message
    if (matches.length > 1) {
      if (this.#offered === message) return
      this.#offered = message
      // The message is forgotten soon, so that an idle subscriber does not pin fetched bytes.
      this.#feed.turns.add(this.#forget)
    }
    if (this.#floor !== undefined && record.offset < offsetIn(this.#floor, source)) return
    if (this.#behind === undefined) {
      if (this.#take(message, matches)) return
    } else if (this.#behind.has(source)) return
    else this.wake()
    this.#fallBehind(source, record.offset)
    this.#listener.moved()
  }

  stay(partition: Partition): void {
    const offset = this.#offsetIn(partition)
    if (offset >= partition.startOffset) return
    this.#fallBehind(partition, offset)
    this.wake()
  }

  /** Goes on catching up. Call it when the listener may have room again. */
  readonly wake = (): void => {
    if (this.#behind !== undefined) this.#feed.turns.add(this.#catchUp)
  }

  readonly #forget = (): void => {
    this.#offered = undefined
  }

  #offsetIn(partition: Partition): number {
    const floor = this.#floor ? offsetIn(this.#floor, partition) : 0
    return this.#behind?.get(partition) ?? Math.max(partition.position, floor)
  }

  #fallBehind(partition: Partition, offset: number): void {
    this.#behind ??= new Map()
    this.#behind.set(partition, offset)
    this.#feed.keepNext()
  }

  #take(message: LogMessage, matches: readonly Subscribers<Reader>[]): boolean {
    let entries: readonly CursorSubscription[] | undefined
    for (const subscribers of matches) {
      const own = this.#entries.get(subscribers)
      if (own !== undefined) entries = entries === undefined ? own : entries.concat(own)
    }
    return entries === undefined || this.#listener.take(message, entries)
  }

  readonly #catchUp = (): void => {
    const behind = this.#behind
    if (behind === undefined) return
    for (const [partition, offset] of [...behind]) {
      const { next, state } = this.#advance(partition, offset)
      if (next > offset || state === 'done') {
        // The partition moves to the end of the map, so that the partitions take turns.
        behind.delete(partition)
        if (state !== 'done') behind.set(partition, next)
        this.#feed.keepNext()
        this.#listener.moved()
      }
      if (state === 'blocked') return
      if (state === 'more') this.wake()
    }
    if (behind.size === 0) this.#behind = undefined
  }

  /** Returns each filter's hashes, or undefined if they are too many for skipping to pay. */
  #marksOfFilters(): readonly (readonly number[])[] | undefined {
    if (this.#entries.size > MAX_MARKED_FILTERS) return undefined
    this.#marks ??= [...this.#entries.values()].map(([each]) => marksOf(each.subscription.filter))
    return this.#marks
  }

  /** Skips the ranges without a match, and reads the first page that may have one. */
  #advance(partition: Partition, offset: number): Progress {
    const { pages } = this.#feed
    const marks = this.#marksOfFilters()
    for (let next = offset, skipped = 0; ; skipped++) {
      const { isGone, position, startOffset } = partition
      if (next >= position) return { next, state: 'done' }
      if (skipped === TURN_SKIPS) return { next, state: 'more' }
      const after = marks === undefined ? next : pages.digests.skip(partition, next, marks)
      if (after === next) {
        const first = isGone ? position : Math.min(startOffset, position)
        if (next < first) {
          this.#listener.lost(partition, next, first)
          return { next: first, state: 'more' }
        }
        const page = pages.get(partition, next, this.wake)
        return page === undefined
          ? { next, state: 'loading' }
          : this.#read(page, next, marks?.map(signatureOf))
      }
      next = Math.min(after, position)
    }
  }

  /** Delivers from a page. The filters' Bloom bits in `wanted` rule most messages out quickly. */
  #read(page: Page<Reader>, from: number, wanted: readonly number[] | undefined): Progress {
    const { messages, signatures, partition, end: pageEnd } = page
    const first = firstWhere(messages, ({ record }) => record.offset >= from)
    const end = Math.min(pageEnd, partition.position)
    for (let at = first; ; at++) {
      const signature = signatures[at]
      if (wanted && signature !== undefined && !hasAny(signature, wanted)) continue
      const message = messages[at]
      const next = Math.min(end, message?.record.offset ?? end)
      if (message === undefined || next === end) {
        return { next, state: next < partition.position ? 'more' : 'done' }
      }
      const matches = this.#feed.subscriptions.match(message, this.#version)
      if (!this.#take(message, matches)) return { next, state: 'blocked' }
    }
  }
}

function hasAny(signature: number, wanted: readonly number[]): boolean {
  for (const bits of wanted) if ((signature & bits) === bits) return true
  return false
}
