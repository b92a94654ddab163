import type { Subscription } from '../model/sessions.ts'
import { marksOf, signatureOf } from './digests.ts'
import type { Feed, Reader } from './feed.ts'
import { firstWhere } from './first-where.ts'
import type { Page } from './pages.ts'
import type { Partition } from './partitions.ts'
import { offsetIn, type Positions } from './positions.ts'
import type { LogMessage, Subscribers } from './subscriptions.ts'

export interface Entry {
  readonly subscription: Subscription
  /** The subscription does not apply to messages before these positions. */
  readonly from: Positions | undefined
}

/** Gets the messages of a cursor. */
export interface CursorListener {
  /** Returns false if it has no room. It is offered the message again after `Cursor.wake`. */
  take(message: LogMessage, entries: readonly Entry[]): boolean
  /** The cursor has fallen behind, or moved on from there. */
  moved(): void
  /** These offsets were removed before it has read them. Nobody knows which of them matched. */
  lost(partition: Partition, from: number, to: number): void
}

/** In one turn, a cursor skips at most so many digests of a partition, and reads one page. */
const TURN_SKIPS = 256
const MAX_MARKED_FILTERS = 64

interface Progress {
  readonly next: number
  readonly state: 'done' | 'more' | 'loading' | 'blocked'
}

/**
 * A subscriber's place in the log. While it keeps up, that is the place of the feed, and costs
 * nothing. Else it is an offset for each partition: messages wait in the log, not in memory.
 */
export class Cursor implements Reader {
  readonly #feed: Feed
  readonly #listener: CursorListener
  /** Each entry is kept in a list, so that a single match needs no new list for the listener. */
  readonly #entries = new Map<Subscribers<Reader>, readonly [Entry]>()
  /** The next offset in the partitions in which it is behind. */
  #behind: Map<Partition, number> | undefined
  /** Set if the cursor starts ahead of the feed, since another node may have read further. */
  #floor: Positions | undefined
  /** Matches that were found before this version of the tree may lack its filters. */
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

  /** Every message before these positions was taken, or did not match. */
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

  set(filter: string, entry: Entry): void {
    const subscribers = this.#feed.subscriptions.add(filter, this)
    this.#entries.set(subscribers, [entry])
    this.#marks = undefined
    this.#version = Math.max(this.#version, subscribers.version)
  }

  delete(filter: string): void {
    const subscribers = this.#feed.subscriptions.delete(filter, this)
    if (subscribers !== undefined) this.#entries.delete(subscribers)
  }

  /** Call it after all filters are deleted. */
  close(): void {
    this.#behind = undefined
    this.#feed.cursors.delete(this)
    this.#feed.stopIfIdle()
  }

  /** The feed calls it for each of its filters that matches the newest message. */
  offer(message: LogMessage<Reader>): void {
    const { source, matches, record } = message
    if (matches.length > 1) {
      if (this.#offered === message) return
      this.#offered = message
      // So that an idle subscriber does not keep the fetched bytes.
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

  /** Call it when the listener may have room again. */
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
    let entries: readonly Entry[] | undefined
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
        // To the end of the line, so that the partitions take turns.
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

  /** Returns undefined if the cursor has so many filters that reading is quicker than skipping. */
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

  /** `wanted` has the signatures of the filters, which rule out most messages without matching. */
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
