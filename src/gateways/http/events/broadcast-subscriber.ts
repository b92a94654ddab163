import type { Caller } from './caller.ts'
import { Cursor } from './cursor.ts'
import { type Event, Events, notice } from './events.ts'
import type { Feed } from './feed.ts'
import type { History, Lag } from './history.ts'
import type { BroadcastOptions } from './options.ts'
import { PAGE_BYTES, type Page } from './pages.ts'
import type { Start, StartFinder } from './start-finder.ts'
import { type Step, sharedAdvanceOver } from './step.ts'
import { type Destination, Subscriber, type SubscriberContext } from './subscriber.ts'

/** A feed adds one step in a turn. A subscriber may take more, to catch up after a stall. */
const STEPS_PER_TURN = 4
const NOWHERE = new Cursor('', [])

export interface BroadcastContext extends SubscriberContext {
  readonly startFinder: StartFinder
  readonly history: History
  /** Throws `HttpError`. */
  joinFeed(subscriber: Subscriber, caller: Caller, start: Start): Feed
  leaveFeed(subscriber: Subscriber, feed: Feed): void
}

/**
 * A subscriber without a group, which gets all records. It holds only a cursor, and reads from its
 * topic's shared `Feed`, or from the `History` when it has fallen behind.
 */
export class BroadcastSubscriber extends Subscriber<BroadcastOptions> {
  readonly #context: BroadcastContext
  readonly #sinceMs: number
  #feed: Feed | undefined
  #cursor = NOWHERE
  /** The id of the last event that was sent. */
  #lastId: string | undefined
  #stepNumber = -1
  /** The partition that was last read from the history. */
  #partition = 0

  constructor(context: BroadcastContext, options: BroadcastOptions, to: Destination) {
    super(context, options, to)
    this.#context = context
    this.#sinceMs = context.clock.monotonicMs()
  }

  /** Sends the position if a filter has skipped records, so that the client resumes from there. */
  override tick(): void {
    super.tick()
    if (this.isClosed || !this.isGreeted || this.destination.writer.isBusy) return
    const { id } = this.#cursor
    if (id !== this.#lastId) this.write(new Events([notice('position', id, {})]))
  }

  protected async join(more: object): Promise<readonly Event[]> {
    const start = await this.#context.startFinder.of(this.options)
    if (this.isClosed) return []
    const { cursor, gaps, layout } = start
    this.#feed = this.#context.joinFeed(this, this.destination.caller, start)
    this.#cursor = cursor
    const { topic } = this.options
    const fields = { topic, partitions: layout.leaders.length, ...more }
    // Only the last of these events has the id, so a client that resumes has seen all gaps.
    const idIf = (isLast: boolean) => (isLast ? cursor.id : undefined)
    return [
      notice('subscribed', idIf(gaps.length === 0), fields),
      ...gaps.map((gap, at) => notice('gap', idIf(at === gaps.length - 1), gap)),
    ]
  }

  protected leave(): void {
    this.#context.history.forget(this)
    if (this.#feed !== undefined) this.#context.leaveFeed(this, this.#feed)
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
    this.#context.scheduler.add(this)
  }

  #isWithFeed(feed: Feed): boolean {
    if (this.#stepNumber >= feed.first) return true
    const number = feed.firstSince(this.#sinceMs)
    if (!this.#cursor.covers(feed.step(number)?.before ?? feed.head)) return false
    this.#stepNumber = number
    this.isBehind = false
    return true
  }

  /** Sends the events of a step. Returns false if the subscriber has to wait. */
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
    const { history, scheduler } = this.#context
    if (!this.isBehind) {
      this.isBehind = true
      scheduler.add(this)
      return
    }
    // The feed also wakes subscribers whose read from the history is still under way.
    if (history.isReading(this, feed, this.#partition)) return
    const lag = { feed, cursor: this.#cursor, sinceMs: this.#sinceMs }
    const pages = this.#cachedPages(lag)
    if (pages.length > 0) {
      if (this.#sendOwn(pages)) scheduler.add(this)
      return
    }
    // Partitions take turns. One without a leader is skipped until the feed wakes the subscriber.
    const { leaders } = feed.layout
    for (let step = 1; step <= leaders.length; step++) {
      const partition = (this.#partition + step) % leaders.length
      if (!isBehindIn(lag, partition) || (leaders[partition] ?? -1) < 0) continue
      this.#partition = partition
      if (history.find(lag, partition) === undefined) history.read(this, lag, partition)
      else scheduler.add(this)
      return
    }
  }

  /** Returns the next page of the current partition, and of following ones while they are small. */
  #cachedPages(lag: Lag): Page[] {
    const pages: Page[] = []
    const count = lag.feed.layout.leaders.length
    for (let partition = this.#partition, bytes = 0; partition < count; partition++) {
      if (!isBehindIn(lag, partition)) continue
      const page = this.#context.history.find(lag, partition)
      if (page === undefined) break
      if (pages.length === 0) this.#partition = partition
      pages.push(page)
      bytes += page.bytes
      if (bytes >= PAGE_BYTES / 2) break
    }
    return pages
  }

  #sendOwn(pages: readonly Page[]): boolean {
    if (!this.#context.backlog.hasRoomFor(this)) return false
    const { selection } = this.options
    const { events, cursor } = sharedAdvanceOver(this.#cursor, pages, selection, this.credit)
    if (!this.send(events)) return false
    this.#cursor = cursor
    return true
  }
}

function isBehindIn({ feed, cursor }: Lag, partition: number): boolean {
  return cursor.at(partition) < feed.head.at(partition)
}
