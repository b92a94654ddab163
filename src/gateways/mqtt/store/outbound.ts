import { NameMap } from '../../../base/name-map.ts'
import { isShared } from '../model/filters.ts'
import { Reason } from '../model/reasons.ts'
import type { QoS, Subscription } from '../model/sessions.ts'
import { Cursor, type CursorListener, type CursorSubscription } from '../routing/cursor.ts'
import type { Partition } from '../routing/partitions.ts'
import {
  hasReached,
  isFrom,
  laterOf,
  offsetIn,
  type Positions,
  withNewRoutes,
} from '../routing/positions.ts'
import type { RecordMessage } from '../routing/records.ts'
import type { LogMessage } from '../routing/subscriptions.ts'
import { isBefore, pathBytes } from '../routing/topic-tree.ts'
import type { ConnectedSession } from './context.ts'
import { type DeliveryOptions, Outbox } from './outbox.ts'
import type { OutboundRecord, StoredSubscription } from './session-record.ts'
import type { Member, SharedMessage } from './shared-dispatcher.ts'

const SUBSCRIPTION_BYTES = 400
/** A shared subscription has a record of its own, which all nodes keep. */
const GROUP_BYTES = 32 * 1024
/** The subscriptions of a persistent session may all have to be stored in one batch. */
const MAX_STORED_BYTES = 1024 * 1024
const STORED_BYTES = 100
/** A session takes so many steps through the tree of retained messages in one turn. */
const TURN_STEPS = 256
const NO_IDS: readonly number[] = []

/** The retained messages that a subscription has yet to get. */
interface RetainedScan {
  readonly subscription: Subscription
  readonly messages: Iterator<RecordMessage | undefined, void>
  /** The next message, if the client had no room for it. */
  held?: RecordMessage | undefined
  /** The topic of the last retained message that the client has taken, on any connection. */
  last: string | undefined
}

/** Holds a client's subscriptions, and passes the messages that match to its outbox. */
export class Outbound implements CursorListener, Member {
  readonly outbox: Outbox
  readonly #session: ConnectedSession
  readonly #entries = new NameMap<CursorSubscription>()
  #cursor: Cursor | undefined
  #shared: NameMap<true> | undefined
  #scans: NameMap<RetainedScan> | undefined
  /** Messages of QoS 0 before these positions came while the client was away. */
  #resumedAt: Positions | undefined
  /** The filters whose stored form may have changed. */
  #changed: NameMap<true> | undefined
  #sizeBytes = 0
  #storedBytes = 0

  constructor(session: ConnectedSession, window: number, stored: OutboundRecord | undefined) {
    this.#session = session
    this.outbox = new Outbox(session, window, stored, this.#wake)
  }

  /** Resumes the stored subscriptions. The feed must be open. */
  resume({ subscriptions, positions }: OutboundRecord, ends: Positions): void {
    this.#resumedAt = ends
    const start = withNewRoutes(positions ?? [], ends)
    for (const { from, owesRetained, lastRetained, ...subscription } of subscriptions) {
      this.#add(subscription, from, ends)
      if (!owesRetained) continue
      const unread = laterOf(start, from ?? [])
      // Retained messages that the log will deliver are left out. It skips missed ones of QoS 0.
      const isInLog = (message: RecordMessage) =>
        isFrom(message, ends) ||
        (subscription.qos > 0 && message.qos > 0 && isFrom(message, unread))
      this.#scan(subscription, -1, isInLog, lastRetained)
    }
    this.#cursor?.seek(start)
  }

  /** Subscribes, and returns the granted QoS or the reason of a refusal. The feed must be open. */
  subscribe(subscription: Subscription, ends: Positions): number {
    const { filter, retainHandling, qos } = subscription
    const known = this.#entries.get(filter)
    if (known === undefined && !this.#hasRoomFor(filter)) return Reason.quotaExceeded
    const now = laterOf(ends, this.#session.context.feed.positions)
    // A subscription that is replaced goes on without a gap (MQTT-3.8.4-4).
    this.#add(subscription, known ? known.from : hasReached(ends, now) ? ends : now, ends)
    const wantsRetained = retainHandling === 0 || (retainHandling === 1 && known === undefined)
    if (wantsRetained && !isShared(filter)) {
      const { version } = this.#session.context.retained
      this.#scan(subscription, version, (message) => isFrom(message, now), undefined)
    }
    return qos
  }

  /** Sends nothing until `release`, so that SUBACK comes before the messages that it brings. */
  hold(): void {
    this.outbox.isHeld = true
  }

  release(): void {
    this.outbox.isHeld = false
    if (this.#scans?.size) this.#sendRetained()
    this.#wake()
  }

  has(filter: string): boolean {
    return this.#entries.has(filter)
  }

  unsubscribe(filter: string): number {
    if (!this.#entries.delete(filter)) return Reason.noSubscriptionExisted
    this.#count(filter, -1)
    this.#change(filter)
    this.#scans?.delete(filter)
    if (this.#shared?.delete(filter)) this.#session.context.groups.leave(filter, this)
    else this.#cursor?.delete(filter)
    if (this.#cursor !== undefined && this.#entries.size === (this.#shared?.size ?? 0)) {
      this.#cursor.close()
      this.#cursor = undefined
      if (this.#session.isPersistent) this.#session.context.checkpoints.followers--
    }
    return Reason.success
  }

  /** Returns the filters whose subscriptions have begun, changed or ended since the last call. */
  takeChanged(): string[] {
    const filters = [...(this.#changed?.keys() ?? [])]
    this.#changed = undefined
    return filters
  }

  get filters(): string[] {
    return [...this.#entries.keys()]
  }

  /** Returns the state to store, with only the subscriptions of these filters. */
  record(filters = this.#entries.keys()): OutboundRecord {
    const positions = this.#cursor?.positions
    const subscriptions: StoredSubscription[] = []
    for (const filter of filters) {
      const { subscription, from } = this.#entries.get(filter) ?? {}
      if (subscription === undefined) continue
      subscriptions.push({
        from: from && positions && !hasReached(positions, from) ? from : undefined,
        owesRetained: this.#scans?.has(filter) || undefined,
        lastRetained: this.#scans?.get(filter)?.last,
        ...subscription,
      })
    }
    const keepsUp = this.#cursor?.isBehind === false
    return { subscriptions, positions, keepsUp, ...this.outbox.record() }
  }

  /** Ends all subscriptions. Returns a function to call when the session has been stored. */
  close(): () => void {
    const afterwards = this.outbox.close()
    const leave = (filters: Iterable<string>) => {
      for (const filter of [...filters]) this.unsubscribe(filter)
    }
    // Shared subscriptions end later, or other nodes would consult an outdated stored session.
    leave([...this.#entries.keys()].filter((filter) => !afterwards || !isShared(filter)))
    return () => {
      afterwards?.()
      leave(this.#entries.keys())
    }
  }

  take(message: LogMessage, entries: readonly CursorSubscription[]): boolean {
    const { source, record } = message
    let qos: QoS | undefined
    let retain = false
    let subscriptionIds = NO_IDS
    for (const { subscription, from } of entries) {
      if (from !== undefined && record.offset < offsetIn(from, source)) continue
      if (subscription.noLocal && message.isFrom(this.#session.origin)) continue
      if (qos === undefined || subscription.qos > qos) qos = subscription.qos
      retain ||= subscription.retainAsPublished && message.retain
      if (subscription.id !== undefined) subscriptionIds = [...subscriptionIds, subscription.id]
    }
    if (qos === undefined) return true
    if (message.qos < qos) qos = message.qos
    if (qos === 0 && this.#resumedAt && record.offset < offsetIn(this.#resumedAt, source))
      return true
    if (message.isExpired(this.#session.context.clock) || !this.mayReceive(message)) return true
    // Retained messages are older, so they go first.
    if (this.#scans?.size) return false
    return this.outbox.add(message, message.place, { qos, retain, subscriptionIds })
  }

  moved(): void {
    this.#session.touch()
  }

  lost({ topic, partition }: Partition, offset: number, to: number): void {
    this.#session.lose('removed', to - offset, { topic, partition, offset })
  }

  mayReceive(message: RecordMessage): boolean {
    const { access, context } = this.#session
    if (context.retained.isStaleWill(message)) return false
    return access.mayReceive(message.topic, message.record.kafkaTopic)
  }

  takeShared(message: LogMessage, filter: string, share: SharedMessage): boolean {
    const subscription = this.#entries.get(filter)?.subscription
    if (subscription === undefined) return false
    const retain = subscription.retainAsPublished && message.retain
    return this.outbox.add(message, message.place, optionsOf(message, subscription, retain), share)
  }

  #hasRoomFor(filter: string): boolean {
    const { isPersistent, context } = this.#session
    const { limits, counts, table } = context
    const sizeBytes = bytesOf(filter)
    const maxBytes = limits.maxBytes('ottla.mqtt.subscriptions.max.bytes')
    if (counts.subscriptionsBytes + sizeBytes > maxBytes) return false
    if (this.#sizeBytes + sizeBytes > maxBytes / 4) return false
    if (!isPersistent) return true
    const fits = this.#storedBytes + STORED_BYTES + filter.length <= MAX_STORED_BYTES
    return fits && table.sizeBytes < limits.maxBytes('ottla.mqtt.sessions.max.bytes')
  }

  #change(filter: string): void {
    if (!this.#session.isPersistent) return
    this.#changed ??= new NameMap()
    this.#changed.set(filter, true)
  }

  #count(filter: string, sign: 1 | -1): void {
    const { counts } = this.#session.context
    const sizeBytes = sign * bytesOf(filter)
    this.#sizeBytes += sizeBytes
    this.#storedBytes += sign * (STORED_BYTES + filter.length)
    counts.subscriptionsBytes += sizeBytes
    counts.subscriptions += sign
  }

  #add(subscription: Subscription, from: Positions | undefined, ends: Positions): void {
    const { isPersistent, context } = this.#session
    const { filter } = subscription
    const entry = { subscription, from }
    if (!this.#entries.has(filter)) this.#count(filter, 1)
    this.#entries.set(filter, entry)
    this.#change(filter)
    if (isShared(filter)) {
      this.#shared ??= new NameMap()
      this.#shared.set(filter, true)
      context.groups.join(filter, this, ends)
      return
    }
    if (this.#cursor === undefined) {
      this.#cursor = new Cursor(context.feed, this)
      if (isPersistent) context.checkpoints.followers++
    }
    this.#cursor.set(filter, entry)
  }

  /** Begins to send the retained messages for a subscription. See `Retained.matching`. */
  #scan(
    subscription: Subscription,
    version: number,
    isInLog: (message: RecordMessage) => boolean,
    last: string | undefined,
  ): void {
    const { retained, feed } = this.#session.context
    if (retained.isEmpty) return
    const messages = retained.matching(subscription.filter, version, isInLog)
    this.#scans ??= new NameMap()
    this.#scans.set(subscription.filter, { subscription, messages, last })
    feed.turns.add(this.#sendRetained)
  }

  readonly #sendRetained = (): void => {
    const session = this.#session
    if (!session.isOpen) return
    let steps = 0
    for (const [filter, scan] of this.#scans ?? []) {
      for (;;) {
        if (++steps > TURN_STEPS) {
          session.context.feed.turns.add(this.#sendRetained)
          return
        }
        const next = scan.held ? { done: false, value: scan.held } : scan.messages.next()
        if (next.done) break
        const message = next.value
        if (!message || message.isExpired(session.context.clock) || !this.mayReceive(message))
          continue
        if (scan.last !== undefined && !isBefore(scan.last, message.topic)) continue
        scan.held = message
        const source = { topic: message.topic, offset: message.record.offset }
        if (!this.outbox.add(message, source, optionsOf(message, scan.subscription, true))) return
        scan.held = undefined
        scan.last = message.topic
        this.#change(filter)
      }
      this.#scans?.delete(filter)
      this.#change(filter)
      session.touch()
    }
    this.#cursor?.wake()
  }

  readonly #wake = (): void => {
    const { feed, groups } = this.#session.context
    if (this.#scans?.size) feed.turns.add(this.#sendRetained)
    else this.#cursor?.wake()
    if (this.#shared !== undefined) for (const filter of this.#shared.keys()) groups.wake(filter)
  }
}

function optionsOf(
  message: RecordMessage,
  { qos, id }: Subscription,
  retain: boolean,
): DeliveryOptions {
  const subscriptionIds = id === undefined ? NO_IDS : [id]
  return { qos: message.qos < qos ? message.qos : qos, retain, subscriptionIds }
}

function bytesOf(filter: string): number {
  return pathBytes(filter) + (isShared(filter) ? GROUP_BYTES : SUBSCRIPTION_BYTES)
}
