import type { Clock } from '../../../env/env.ts'
import { partsOfFilter } from '../model/filters.ts'
import { Cursor, type CursorListener } from '../routing/cursor.ts'
import type { Feed } from '../routing/feed.ts'
import type { Partition } from '../routing/partitions.ts'
import { type LogPosition, laterOf, offsetIn, type Positions } from '../routing/positions.ts'
import type { RecordMessage } from '../routing/records.ts'
import type { LogMessage } from '../routing/subscriptions.ts'
import { LANES, type Pending, placeKey } from './lanes.ts'
import type { Taken } from './session-record.ts'

export interface Member {
  mayReceive(message: RecordMessage): boolean
  /** Returns false if the member has no room for the message. */
  takeShared(message: LogMessage, filter: string, share: SharedMessage): boolean
}

interface MemberLoad {
  count: number
}

/** The shared subscription for which a dispatcher works. */
export interface DispatcherOwner {
  readonly filter: string
  touch(): void
  /** Reports that `count` records from this place on were removed before their delivery. */
  lose(count: number, place: LogPosition): void
  save(done: () => void): void
  /** Whether a message that was promised to this session must not go to another. */
  staysWith(place: LogPosition, to: NonNullable<Pending['to']>): boolean
}

/** So many messages may be unsettled on a node. Each member may have an equal part of them. */
const MAX_PENDING = 2_000

/** A message of a shared subscription that a member has, or should get. */
export class SharedMessage {
  readonly place: LogPosition
  to: Pending['to']
  /** The load of the member that has the message. */
  load: MemberLoad | undefined
  readonly #dispatcher: SharedDispatcher

  constructor(dispatcher: SharedDispatcher, place: LogPosition) {
    this.#dispatcher = dispatcher
    this.place = place
  }

  get taken(): Taken {
    return [this.#dispatcher.owner.filter, this.place]
  }

  /** Stores which session gets the message. Calls back with false if another node has it. */
  assignTo(
    { name, id }: { readonly name: string; readonly id: string },
    then: (isAssigned: boolean) => void,
  ): void {
    this.to = [name, id]
    this.#dispatcher.owner.save(() => then(this.#dispatcher.pending.has(this)))
  }

  /** Marks the message as done, so that no other member gets it. */
  settled(): void {
    this.#dispatcher.forget(this)
  }

  /** Gives the message back, so that it goes to another member. */
  returned(): void {
    this.to = undefined
    this.#dispatcher.dispatchAgain(this)
  }

  /** Called when the member is gone. Its stored session decides whether it keeps the message. */
  abandoned(): void {
    if (this.to !== undefined && this.#dispatcher.owner.staysWith(this.place, this.to))
      this.settled()
    else this.returned()
  }
}

/** Hands this node's part of a shared subscription to the members on this node, in turn. */
export class SharedDispatcher implements CursorListener {
  readonly owner: DispatcherOwner
  /** The members, in the order in which they get their next message. */
  readonly members = new Map<Member, MemberLoad>()
  readonly pending = new Set<SharedMessage>()
  /** Messages of QoS 0 before these positions came while this node had no member. */
  since: Positions = []
  readonly #feed: Feed
  readonly #clock: Clock
  /** Where each lane begins for this node; undefined for a lane that it does not serve. */
  readonly #from = new Array<Positions | undefined>(LANES).fill(undefined)
  readonly #returned = new Set<SharedMessage>()
  #cursor: Cursor | undefined

  constructor(owner: DispatcherOwner, feed: Feed, clock: Clock) {
    this.owner = owner
    this.#feed = feed
    this.#clock = clock
  }

  /** How far each lane has got, or undefined for a lane that this node does not serve. */
  get positions(): (Positions | undefined)[] {
    const now = this.#cursor?.positions ?? []
    return this.#from.map((from) => from && laterOf(from, now))
  }

  /** Sets which lanes this node serves, and from where. */
  serve(lanes: readonly (Positions | undefined)[]): void {
    this.#from.splice(0, LANES, ...lanes)
    const served = lanes.filter((from) => from !== undefined)
    const { filter } = partsOfFilter(this.owner.filter)
    if (served.length === 0) {
      this.#cursor?.delete(filter)
      this.#cursor?.close()
      this.#cursor = undefined
      return
    }
    this.#cursor ??= new Cursor(this.#feed, this)
    const options = { qos: 2, noLocal: false, retainAsPublished: true, retainHandling: 2 } as const
    this.#cursor.set(filter, { subscription: { filter, ...options }, from: undefined })
    this.#cursor.seek(
      this.#feed.partitions.positions((each) =>
        Math.min(...served.map((from) => offsetIn(from, each))),
      ),
    )
  }

  /** Gives up all lanes, and forgets the unsettled messages. */
  reset(): void {
    this.serve(this.#from.map(() => undefined))
    this.pending.clear()
    this.#returned.clear()
  }

  /** Takes over messages from another node. */
  adopt(entries: readonly Pending[]): void {
    const known = new Set([...this.pending].map(({ place }) => placeKey(place)))
    for (const { place, to } of entries) {
      if (known.has(placeKey(place))) continue
      const share = new SharedMessage(this, place)
      share.to = to
      this.pending.add(share)
      share.abandoned()
    }
  }

  forget(share: SharedMessage): void {
    unassign(share)
    if (this.pending.delete(share)) this.owner.touch()
  }

  dispatchAgain(share: SharedMessage): void {
    unassign(share)
    if (!this.pending.has(share)) return
    this.#returned.add(share)
    this.owner.touch()
    this.wake()
  }

  /** Goes on handing out messages. Call it when a member may have room again. */
  readonly wake = (): void => {
    if (this.#returned.size > 0) this.#feed.turns.add(this.#dispatchReturned)
    else this.#cursor?.wake()
  }

  take(message: LogMessage): boolean {
    const { source, record, qos } = message
    const from = this.#from[record.offset % LANES]
    if (from === undefined || record.offset < offsetIn(from, source)) return true
    if (qos === 0 && record.offset < offsetIn(this.since, source)) return true
    if (this.#returned.size > 0) return false
    const share = new SharedMessage(this, message.place)
    this.pending.add(share)
    const isDone = this.#dispatch(message, share)
    if (isDone) this.owner.touch()
    else this.pending.delete(share)
    return isDone
  }

  moved(): void {
    this.owner.touch()
  }

  /** Reports removed offsets. Each node counts only those that it would have delivered. */
  lost(source: Partition, offset: number, to: number): void {
    let count = 0
    for (const [lane, from] of this.#from.entries()) {
      if (from === undefined) continue
      const before = (end: number) => Math.ceil((end - lane) / LANES)
      count += Math.max(0, before(to) - before(Math.max(offset, offsetIn(from, source))))
    }
    this.owner.lose(count, [source.topicId, source.partition, offset])
  }

  /** Gives a message to a member, or drops it if none may get it. False means that it must wait. */
  #dispatch(message: LogMessage | null, share: SharedMessage): boolean {
    let isWanted = this.members.size === 0
    if (message !== null && !message.isExpired(this.#clock)) {
      for (const [member, load] of this.members) {
        if (!member.mayReceive(message)) continue
        isWanted = true
        if (load.count >= MAX_PENDING / this.members.size) continue
        load.count++
        share.load = load
        if (!member.takeShared(message, this.owner.filter, share)) {
          unassign(share)
          continue
        }
        this.members.delete(member)
        this.members.set(member, load)
        return true
      }
    }
    if (!isWanted) share.settled()
    return !isWanted
  }

  readonly #dispatchReturned = (): void => {
    for (const share of this.#returned) {
      const message = this.#feed.messageAt(share.place, this.wake)
      if (message === undefined || !this.#dispatch(message, share)) return
      if (message === null) this.owner.lose(1, share.place)
      this.#returned.delete(share)
    }
    this.#cursor?.wake()
  }
}

function unassign(share: SharedMessage): void {
  if (share.load !== undefined) share.load.count--
  share.load = undefined
}
