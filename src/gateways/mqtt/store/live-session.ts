import { errorText } from '../../../base/error-text.ts'
import { loggable } from '../../../base/loggable.ts'
import { isShared } from '../model/filters.ts'
import { Reason } from '../model/reasons.ts'
import type {
  Access,
  Done,
  Link,
  Message,
  OpenRequest,
  Session,
  Subscription,
} from '../model/sessions.ts'
import type { Positions } from '../routing/positions.ts'
import { type Origin, originOf } from '../routing/records.ts'
import type { ConnectedSession, StoreContext } from './context.ts'
import { Inbound } from './inbound.ts'
import { KeyWriter } from './key-writer.ts'
import type { LossReason } from './losses.ts'
import { Outbound } from './outbound.ts'
import { clientIdOf, type SessionRecord } from './session-record.ts'
import { isTooLarge } from './state-log.ts'

/** How long a subscription waits for the feed, which an open transaction may hold up. */
const FEED_WAIT_MS = 250
/** An UNSUBSCRIBE waits at most this long for the log, so that it also works in an outage. */
const UNSUBSCRIBE_WAIT_MS = 2_000

/** A stored session that a connection of this node has just taken over. */
export interface Claim {
  readonly name: string
  readonly record: SessionRecord
  readonly offset: number
  readonly isPresent: boolean
  /** The ends of the log, if the session has subscriptions or messages in flight. */
  readonly ends: Positions | undefined
}

export interface SessionOwner {
  /** Calls the session's `tick` at each checkpoint, until that returns false. */
  watch(session: LiveSession): void
  /** Called when the connection is gone. `finish` stores the session with `storeDisconnected`. */
  ended(session: LiveSession, finish: () => Promise<void>): void
  storeDisconnected(name: string, offset: number, record: SessionRecord): Promise<void>
}

/** A session while a connection of this node has it. */
export class LiveSession implements Session, ConnectedSession {
  readonly context: StoreContext
  readonly name: string
  readonly id: string
  readonly connection: number
  readonly origin: Origin
  readonly link: Link
  readonly access: Access
  readonly expirySeconds: number
  readonly isPresent: boolean
  readonly isPersistent: boolean
  isOpen = true
  readonly #owner: SessionOwner
  readonly #base: SessionRecord
  readonly #inbound: Inbound
  readonly #outbound: Outbound
  readonly #keyWriter: KeyWriter
  /** The offset of the session's last record. Undefined once another connection has taken it. */
  #offset: number | undefined
  /** The calls that wait for an earlier one to end. Undefined if no call is in progress. */
  #waiting: (() => void)[] | undefined
  #whenQuiet: (() => void) | undefined
  /** The subscriptions and the messages in flight, as they were when the connection ended. */
  #frozen: SessionRecord['outbound']

  constructor(
    context: StoreContext,
    owner: SessionOwner,
    request: OpenRequest,
    link: Link,
    claim: Claim,
  ) {
    const { inbound, outbound, ...base } = claim.record
    this.context = context
    this.name = claim.name
    this.id = base.id
    this.connection = base.holder?.connection ?? 0
    this.origin = originOf(request.clientId)
    this.link = link
    this.access = request.access
    this.expirySeconds = base.expirySeconds
    this.isPresent = claim.isPresent
    this.isPersistent = base.expirySeconds > 0
    this.#owner = owner
    this.#base = base
    this.#offset = claim.offset
    this.#keyWriter = new KeyWriter(context.checkpoints, () => this.#write())
    this.#inbound = new Inbound(this, inbound)
    const window = Math.min(request.receiveMaximum, context.limits.maxInFlight)
    this.#outbound = new Outbound(this, window, outbound)
    if (outbound === undefined || claim.ends === undefined) return
    for (const { topic, id } of outbound.positions ?? []) {
      if (claim.ends.some((end) => end.id === id)) continue
      context.losses.topicIsGone({ clientId: loggable(request.clientId), topic })
    }
    this.#outbound.resume(outbound, claim.ends)
    this.touch()
  }

  get filters(): string[] {
    return this.#outbound.filters
  }

  start(): void {
    if (this.isOpen) this.#outbound.outbox.start()
  }

  publish(message: Message, packetId: number, done: Done): void {
    if (this.isOpen) this.#publish(message, packetId, done)
  }

  release(packetId: number, done: Done): void {
    if (this.isOpen) this.#inTurn(() => this.#inbound.release(packetId, done))
  }

  subscribe(subscriptions: readonly Subscription[], done: (reasons: number[]) => void): void {
    if (this.isOpen) this.#inTurn(() => this.#holdUp(this.#subscribe(subscriptions, done)))
  }

  unsubscribe(filters: readonly string[], done: (reasons: number[]) => void): void {
    if (this.isOpen) this.#inTurn(() => this.#holdUp(this.#unsubscribe(filters, done)))
  }

  acknowledged(packetId: number): void {
    if (this.isOpen) this.#outbound.outbox.acknowledged(packetId)
  }

  received(packetId: number, reason: number): void {
    if (this.isOpen) this.#outbound.outbox.received(packetId, reason)
  }

  completed(packetId: number): void {
    if (this.isOpen) this.#outbound.outbox.completed(packetId)
  }

  drained(): void {
    this.#outbound.outbox.flush()
  }

  end({ withWill, expirySeconds }: Parameters<Session['end']>[0]): void {
    if (!this.isOpen) return
    this.isOpen = false
    const { clock, limits } = this.context
    const endedMs = clock.now()
    const wanted = this.isPersistent ? (expirySeconds ?? this.expirySeconds) : 0
    const will = withWill ? this.#base.will : undefined
    const ending = { endedMs, will, expirySeconds: Math.min(wanted, limits.maxExpirySeconds) }
    this.#owner.ended(this, async () => {
      // Waiting calls finish first, because a client need not wait for SUBACK before it leaves.
      if (this.#waiting !== undefined) await new Promise<void>((then) => (this.#whenQuiet = then))
      if (this.isPersistent) this.#frozen = { ...this.#outbound.record(), keepsUp: false }
      this.touch()
      const afterwards = this.#outbound.close()
      await new Promise<void>((then) => this.#inbound.whenIdle(then))
      const storeDisconnected = async () => {
        if (this.#offset === undefined) return
        await this.#owner.storeDisconnected(this.name, this.#offset, {
          ...this.#record(true),
          ...ending,
        })
      }
      await (this.isPersistent ? this.#keyWriter.finish(storeDisconnected) : storeDisconnected())
      afterwards()
    })
  }

  /** Ends the connection, because of a takeover or because the gateway cannot go on. */
  disconnect(reason: number, text: string): void {
    if (!this.isOpen) return
    this.end({ withWill: true })
    this.link.disconnect(reason, text)
  }

  /** Disconnects without storing, because another node has taken the session with its will. */
  fence(reason: number = Reason.sessionTakenOver, text = TAKEN_OVER): void {
    this.#offset = undefined
    this.disconnect(reason, text)
  }

  fail(error: unknown): void {
    this.disconnect(Reason.serverBusy, errorText(error))
  }

  lose(reason: LossReason, count: number, fields: object): void {
    this.context.losses.add(reason, count, { clientId: loggable(clientIdOf(this.name)), ...fields })
  }

  touch(): void {
    if (this.isPersistent) this.#keyWriter.touch()
  }

  save(done: () => void): void {
    if (this.isPersistent) this.#keyWriter.save(done)
    else done()
  }

  tick(): boolean {
    return this.isOpen && (this.#waiting !== undefined || this.#inbound.tick())
  }

  /** True while a change of the session's subscriptions can still matter. */
  get #lasts(): boolean {
    return this.isOpen || (this.isPersistent && this.#offset !== undefined)
  }

  #record(isLast: boolean, filters?: readonly string[]): SessionRecord {
    if (!this.isPersistent) return this.#base
    const outbound = this.#frozen ?? this.#outbound.record(filters)
    return { inbound: this.#inbound.record(isLast), outbound, ...this.#base }
  }

  async #write(): Promise<void> {
    if (this.#offset === undefined) return
    const { table, log } = this.context
    const changed = this.#outbound.takeChanged()
    const filters = table.rows.get(this.name)?.hasParts && !this.#frozen ? changed : undefined
    const offset = await table
      .replace(this.name, this.#offset, this.#record(false, filters), true, filters)
      .catch((error: unknown) => {
        if (isTooLarge(error)) this.fence(Reason.quotaExceeded, 'the session is too large to store')
        return log.logFailure(error)
      })
    if (offset === undefined) this.fence()
    else if (this.#offset !== undefined) this.#offset = offset
  }

  #publish(message: Message, packetId: number, done: Done): void {
    const inbound = this.#inbound
    if (this.#waiting !== undefined)
      this.#waiting.push(() => this.#publish(message, packetId, done))
    else if (!inbound.needsPreparation(message)) inbound.publish(message, packetId, done)
    else {
      const publish = () => {
        this.#owner.watch(this)
        if (this.#offset !== undefined) inbound.publish(message, packetId, done)
        // Waiting calls are dropped: they would overtake this one, and no node would find their
        // records.
        else this.#waiting?.splice(0)
      }
      this.#holdUp(inbound.prepare().then(publish))
    }
  }

  #inTurn(call: () => void): void {
    if (this.#waiting === undefined) call()
    else this.#waiting.push(call)
  }

  /** Makes later calls of the session wait until the work is done. */
  #holdUp(work: Promise<void>): void {
    const waiting: (() => void)[] = []
    this.#waiting = waiting
    const goOn = () => {
      this.#waiting = undefined
      for (const call of waiting) this.#inTurn(call)
      if (this.#waiting === undefined) this.#whenQuiet?.()
    }
    work.then(goOn, (error: unknown) => {
      waiting.length = 0
      this.fail(error)
      goOn()
    })
  }

  async #subscribe(
    subscriptions: readonly Subscription[],
    done: (reasons: number[]) => void,
  ): Promise<void> {
    const { writer, groups } = this.context
    if (!this.#lasts) return
    if (!this.#inbound.isIdle) await new Promise<void>((then) => this.#inbound.whenIdle(then))
    const reasons = await writer.yieldTo(this.#begin(subscriptions))
    const shared = subscriptions.map(({ filter }) => filter).filter(isShared)
    if (shared.length > 0) await Promise.all(shared.map((filter) => groups.stored(filter)))
    if (this.isPersistent) await new Promise<void>((then) => this.save(then))
    if (!this.isOpen) return
    done(reasons)
    this.#outbound.release()
  }

  /** The subscriptions first get what the log has, as far as the client has room for it. */
  async #unsubscribe(filters: readonly string[], done: (reasons: number[]) => void): Promise<void> {
    if (this.isOpen && filters.some((filter) => this.#outbound.has(filter))) {
      const stored = new Promise<void>((then) => this.#inbound.whenIdle(then))
      await this.context.feed.reachEndsAfter(stored, UNSUBSCRIBE_WAIT_MS)
    }
    const reasons = filters.map((filter) => this.#outbound.unsubscribe(filter))
    this.save(() => this.isOpen && done(reasons))
  }

  async #begin(subscriptions: readonly Subscription[]): Promise<number[]> {
    const { feed, log, routes, writer, retainedSearch } = this.context
    const topics = new Set(subscriptions.flatMap(({ filter }) => routes.kafkaTopicsOf(filter)))
    await Promise.all([...topics].map((topic) => writer.create(topic)))
    const ends = await feed.open()
    // The retained messages must be up to date before the subscriptions begin.
    await Promise.all([log.catchUp(), retainedSearch.catchUp(ends), feed.reach(ends, FEED_WAIT_MS)])
    if (!this.#lasts) return []
    this.#outbound.hold()
    return subscriptions.map((each) => this.#outbound.subscribe(each, ends))
  }
}

export const TAKEN_OVER = 'another connection has the client id now'
