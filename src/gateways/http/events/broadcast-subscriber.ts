import { Cursor } from './cursor.ts'
import { type Event, Events, notice } from './events.ts'
import type { Feed } from './feed.ts'
import type { History, Lack } from './history.ts'
import type { BroadcastOptions } from './options.ts'
import { PAGE_BYTES, type Page } from './pages.ts'
import type { Caller } from './places.ts'
import type { Start, Starts } from './starts.ts'
import { type Step, sharedAdvanceOver } from './step.ts'
import { type Destination, Subscriber, type SubscriberSurroundings } from './subscriber.ts'

/**
 * More than the one step that a feed adds in a round, so that a subscriber can make up for a stall.
 */
const STEPS_PER_TURN = 4
const NOWHERE = new Cursor('', [])

export interface BroadcastSurroundings extends SubscriberSurroundings {
  readonly starts: Starts
  readonly history: History
  /** Throws `HttpError`. */
  joinFeed(subscriber: Subscriber, caller: Caller, start: Start): Feed
  leaveFeed(subscriber: Subscriber, feed: Feed): void
}

/**
 * A subscriber that gets all records. It holds none of them, only a cursor: with that it takes the
 * steps of its feed, or pages of the history when the feed has left it behind.
 */
export class BroadcastSubscriber extends Subscriber<BroadcastOptions> {
  readonly #surroundings: BroadcastSurroundings
  readonly #sinceMs: number
  #feed: Feed | undefined
  #cursor = NOWHERE
  /** Of the last event that was sent. */
  #lastId: string | undefined
  #stepNumber = -1
  /** Where it last read from the history. */
  #partition = 0

  constructor(surroundings: BroadcastSurroundings, options: BroadcastOptions, to: Destination) {
    super(surroundings, options, to)
    this.#surroundings = surroundings
    this.#sinceMs = surroundings.clock.monotonicMs()
  }

  /** Tells how far a filter has come, so that the client does not resume long before that. */
  override tick(): void {
    super.tick()
    if (this.isClosed || !this.isGreeted || this.destination.outlet.isBusy) return
    const { id } = this.#cursor
    if (id !== this.#lastId) this.write(new Events([notice('position', id, {})]))
  }

  protected async join(more: object): Promise<readonly Event[]> {
    const start = await this.#surroundings.starts.of(this.options)
    if (this.isClosed) return []
    const { cursor, gaps, layout } = start
    this.#feed = this.#surroundings.joinFeed(this, this.destination.caller, start)
    this.#cursor = cursor
    const { topic } = this.options
    const fields = { topic, partitions: layout.leaders.length, ...more }
    // The new id counts only when the client knows all gaps.
    const idIf = (isLast: boolean) => (isLast ? cursor.id : undefined)
    return [
      notice('subscribed', idIf(gaps.length === 0), fields),
      ...gaps.map((gap, at) => notice('gap', idIf(at === gaps.length - 1), gap)),
    ]
  }

  protected leave(): void {
    this.#surroundings.history.forget(this)
    if (this.#feed !== undefined) this.#surroundings.leaveFeed(this, this.#feed)
  }

  protected override write(events: Events): void {
    this.#lastId = events.list.at(-1)?.id
    super.write(events)
  }

  protected work(): void {
    const feed = this.#feed
    if (feed === undefined) return
    for (let count = 0; count < STEPS_PER_TURN; count++) {
      if (!this.maySend()) return
      if (!this.#isWithFeed(feed)) {
        this.#catchUp(feed)
        return
      }
      const step = feed.step(this.#stepNumber)
      if (step === undefined || !this.#take(step)) return
    }
    this.#surroundings.scheduler.add(this)
  }

  #isWithFeed(feed: Feed): boolean {
    if (this.#stepNumber >= feed.first) return true
    const number = feed.firstSince(this.#sinceMs)
    if (!this.#cursor.covers(feed.step(number)?.before ?? feed.head)) return false
    this.#stepNumber = number
    this.isBehind = false
    return true
  }

  /** Returns false if the subscriber has to wait. */
  #take(step: Step): boolean {
    const events = this.#cursor.equals(step.before) && step.eventsFor(this.options.selection)
    if (events && events.recordCount <= this.credit) {
      if (!this.send(events)) return false
      this.#cursor = step.after
    } else if (!this.#sendOwn(step.pages)) return false
    if (this.#cursor.covers(step.after)) this.#stepNumber++
    return true
  }

  #catchUp(feed: Feed): void {
    const { history, scheduler } = this.#surroundings
    if (!this.isBehind) {
      this.isBehind = true
      scheduler.add(this)
      return
    }
    // The feed wakes all its subscribers for each step.
    if (history.isReading(this, feed, this.#partition)) return
    const lack = { feed, cursor: this.#cursor, sinceMs: this.#sinceMs }
    const pages = this.#cachedPages(lack)
    if (pages.length > 0) {
      if (this.#sendOwn(pages)) scheduler.add(this)
      return
    }
    // Partitions take turns. The feed wakes those who lack only partitions without a leader.
    const { leaders } = feed.layout
    for (let step = 1; step <= leaders.length; step++) {
      const partition = (this.#partition + step) % leaders.length
      if (!isBehindIn(lack, partition) || (leaders[partition] ?? -1) < 0) continue
      this.#partition = partition
      if (history.find(lack, partition) === undefined) history.read(this, lack, partition)
      else scheduler.add(this)
      return
    }
  }

  /** Returns the next page of the current partition, and of following ones while they are small. */
  #cachedPages(lack: Lack): Page[] {
    const pages: Page[] = []
    const count = lack.feed.layout.leaders.length
    for (let partition = this.#partition, bytes = 0; partition < count; partition++) {
      if (!isBehindIn(lack, partition)) continue
      const page = this.#surroundings.history.find(lack, partition)
      if (page === undefined) break
      if (pages.length === 0) this.#partition = partition
      pages.push(page)
      bytes += page.bytes
      if (bytes >= PAGE_BYTES / 2) break
    }
    return pages
  }

  #sendOwn(pages: readonly Page[]): boolean {
    if (!this.#surroundings.backlog.hasRoomFor(this)) return false
    const { selection } = this.options
    const { events, cursor } = sharedAdvanceOver(this.#cursor, pages, selection, this.credit)
    if (!this.send(events)) return false
    this.#cursor = cursor
    return true
  }
}

function isBehindIn({ feed, cursor }: Lack, partition: number): boolean {
  return cursor.at(partition) < feed.head.at(partition)
}
