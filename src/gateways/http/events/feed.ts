import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { Clock, Timer } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'
import { HttpError } from '../../../http/http-error.ts'
import { CodedError, isClusterError } from '../errors.ts'
import { Cursor, setOffset } from './cursor.ts'
import { type Layout, layoutOf } from './layout.ts'
import { fetchPages, PAGE_BYTES, type Page } from './pages.ts'
import type { Scheduler, Task } from './scheduler.ts'
import { Step } from './step.ts'
import type { Subscriber } from './subscriber.ts'

const MAX_WAIT_MS = 1_000
const FETCH_BYTES = 1024 * 1024
/** How often the metadata is refreshed, to find new partitions and new leaders. */
const REFRESH_MS = 2_000
export const RETRY_MS = 200
const KEPT_MS = 10_000
const MIN_KEPT_STEPS = 2

export interface FeedContext {
  readonly client: KafkaClient
  readonly clock: Clock
  readonly scheduler: Scheduler
  /** Returns how many bytes of its latest records a feed may keep. */
  maxFeedBytes(): number
}

/**
 * Reads a topic's new records once for all subscribers of this node, and keeps the latest as
 * numbered chunks called steps. It adds a step only after every subscriber has had a turn for the
 * last one, and never waits for a subscriber that cannot write.
 */
export class Feed implements Task {
  readonly queue = 'live'
  readonly subscribers = new Set<Subscriber>()
  readonly #context: FeedContext
  readonly #polls: KafkaClient
  readonly #followed = new Set<number>()
  readonly #arrived: { readonly pages: Iterator<Page, void>; readonly taken: () => void }[] = []
  readonly #steps: Step[] = []
  #layout: Layout
  #head: Cursor
  #first = 0
  #bytes = 0
  #timer: Timer | undefined
  #isClosed = false

  constructor(context: FeedContext, layout: Layout, end: Cursor) {
    this.#context = context
    this.#polls = context.client.fork()
    this.#layout = layout
    this.#head = end
    this.#followAll()
  }

  get layout(): Layout {
    return this.#layout
  }

  /** The cursor after the newest step. */
  get head(): Cursor {
    return this.#head
  }

  /** The number of the oldest step that is kept. */
  get first(): number {
    return this.#first
  }

  step(number: number): Step | undefined {
    return this.#steps[number - this.#first]
  }

  /** Returns the number of the first kept step since `sinceMs`, or else that of the next step. */
  firstSince(sinceMs: number): number {
    return this.#first + this.#steps.findLastIndex(({ atMs }) => atMs < sinceMs) + 1
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#polls.close()
    for (const { taken } of this.#arrived.splice(0)) taken()
  }

  run(): void {
    try {
      this.#addStep()
    } catch (error) {
      this.#fail(error)
    }
  }

  #addStep(): void {
    const { scheduler, clock } = this.#context
    const offsets = [...this.#head.offsets]
    const pages: Page[] = []
    for (let bytes = 0; bytes < PAGE_BYTES / 2;) {
      const page = this.#nextPage()
      if (page === undefined) break
      // This page is stale. After a change of leader, both the old and the new one may answer.
      if (page.from !== (offsets[page.partition] ?? 0)) continue
      setOffset(offsets, page.partition, page.to)
      pages.push(page)
      bytes += page.bytes
    }
    if (pages.length > 0) {
      const step = new Step(
        this.#head,
        new Cursor(this.#head.tag, offsets),
        pages,
        clock.monotonicMs(),
      )
      this.#steps.push(step)
      this.#head = step.after
      this.#bytes += step.bytes
      this.#trim()
      this.#wake()
    }
    if (this.#arrived.length > 0) scheduler.add(this)
  }

  /** Returns the next fetched page. The responses of different leaders take turns. */
  #nextPage(): Page | undefined {
    for (let each = this.#arrived.shift(); each !== undefined; each = this.#arrived.shift()) {
      const { value } = each.pages.next()
      if (value === undefined) each.taken()
      else {
        this.#arrived.push(each)
        return value
      }
    }
    return undefined
  }

  #trim(): void {
    const maxBytes = this.#context.maxFeedBytes()
    const oldestMs = this.#context.clock.monotonicMs() - KEPT_MS
    for (let [step] = this.#steps; step !== undefined; [step] = this.#steps) {
      const isTooMuch = this.#bytes > maxBytes && this.#steps.length > MIN_KEPT_STEPS
      if (!isTooMuch && step.atMs >= oldestMs) return
      this.#steps.shift()
      this.#bytes -= step.bytes
      this.#first++
    }
  }

  #wake(): void {
    for (const subscriber of this.subscribers) this.#context.scheduler.add(subscriber)
  }

  #followAll(): void {
    const { leaders } = this.#layout
    for (const leader of new Set(leaders)) {
      if (leader < 0 || this.#followed.has(leader)) continue
      this.#follow(leader).catch((error: unknown) => this.#fail(error))
    }
    this.#timer?.cancel()
    const delayMs = leaders.some((leader) => leader < 0) ? RETRY_MS : REFRESH_MS
    this.#timer = this.#context.clock.after(delayMs, () => void this.#refresh())
  }

  /** Fetches from one leader, and retries for ever, so that a stream outlasts any failover. */
  async #follow(leader: number): Promise<void> {
    this.#followed.add(leader)
    for (let round = 0; !this.#isClosed && this.#layout.leaders.includes(leader); round++) {
      const isServed = await this.#fetch(leader, round).catch((error: unknown) => {
        if (isClusterError(error)) return false
        throw error
      })
      if (isServed || this.#isClosed) continue
      await pause(this.#context.clock, RETRY_MS)
      await this.#refresh()
    }
    this.#followed.delete(leader)
  }

  async #fetch(leader: number, round: number): Promise<boolean> {
    const layout = this.#layout
    const led = layout.leaders.flatMap((each, partition) => (each === leader ? partition : []))
    // The order of the partitions rotates, so that a busy one cannot starve the others.
    led.push(...led.splice(0, round % led.length))
    const offsets = new Map(led.map((partition) => [partition, this.#head.at(partition)]))
    const fetch = { layout, leader, offsets, maxWaitMs: MAX_WAIT_MS, maxBytes: FETCH_BYTES }
    const { pages, hasErrors, isTruncated } = await fetchPages(this.#polls, fetch)
    if (this.#isClosed) return false
    if (isTruncated) throw new HttpError(503, `the log of ${layout.topic} has been truncated`)
    await new Promise<void>((taken) => {
      this.#arrived.push({ pages, taken })
      this.#context.scheduler.add(this)
    })
    return !hasErrors
  }

  async #refresh(): Promise<void> {
    const known = this.#layout
    try {
      const layout = await layoutOf(this.#context.client, known.topic)
      if (layout.topicId !== known.topicId) {
        throw new CodedError(40401, `the topic ${known.topic} has been deleted`)
      }
      this.#layout = layout
    } catch (error) {
      if (!isClusterError(error)) this.#fail(error)
    }
    if (this.#isClosed) return
    // Subscribers that are behind may be waiting for a partition to get a leader.
    if (this.#layout.leaders.join() !== known.leaders.join()) this.#wake()
    this.#trim()
    this.#followAll()
  }

  /** Fails all subscribers. The feed is closed when the last of them has left. */
  #fail(error: unknown): void {
    for (const subscriber of this.subscribers) subscriber.fail(error)
  }
}
