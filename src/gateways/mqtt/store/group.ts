import { loggable } from '../../../base/loggable.ts'
import type { Clock } from '../../../env/env.ts'
import type { Feed } from '../routing/feed.ts'
import { type LogPosition, type Positions, withNewRoutes } from '../routing/positions.ts'
import { type Checkpoints, KeyWriter } from './key-writer.ts'
import { type GroupRecord, LANES, type Lane, type Pending, placeKey, spread } from './lanes.ts'
import type { Losses } from './losses.ts'
import type { Nodes } from './nodes.ts'
import type { SessionTable } from './session-table.ts'
import { type DispatcherOwner, type Member, SharedDispatcher } from './shared-dispatcher.ts'
import type { StateLog, Stored } from './state-log.ts'
import { decode, encode, Kind } from './topic.ts'

export interface GroupContext {
  readonly clock: Clock
  readonly log: StateLog
  readonly nodes: Nodes
  readonly table: SessionTable
  readonly losses: Losses
  readonly feed: Feed
  readonly checkpoints: Checkpoints
}

/**
 * A node's part in a shared subscription. Its records are split by offset into lanes. One stored
 * record says which node serves each lane, and how far the lane has got. A node stops serving a
 * lane before it gives it up there, and begins only after the record names it.
 */
export class Group implements DispatcherOwner {
  readonly filter: string
  readonly dispatcher: SharedDispatcher
  readonly #context: GroupContext
  readonly #stored: () => Stored
  readonly #onSaved: () => void
  readonly #keyWriter: KeyWriter
  /** The last positions of the lanes that this node has given up, until they are stored. */
  readonly #givenUp = new Map<number, Positions>()
  /** The unsettled messages of other nodes that the write in progress claims for this node. */
  readonly #claimed = new Set<string>()
  /** The ends of the log when a member last joined. */
  #ends: Positions | undefined
  #isListed = false
  /**
   * How often this node has lost its last member since its last write. The group may have ended
   * then, as it may have before this object was made.
   */
  #emptied = 1
  #written: string | undefined
  #saves = 0
  #isClosed = false

  constructor(filter: string, context: GroupContext, stored: () => Stored, onSaved: () => void) {
    this.filter = filter
    this.#context = context
    this.#stored = stored
    this.#onSaved = onSaved
    this.dispatcher = new SharedDispatcher(this, context.feed, context.clock)
    this.#keyWriter = new KeyWriter(context.checkpoints, () => this.#write())
  }

  get isIdle(): boolean {
    return this.dispatcher.members.size === 0 && this.#saves === 0 && !this.#isListed
  }

  join(member: Member, ends: Positions): void {
    if (this.dispatcher.members.size === 0) {
      this.dispatcher.since = ends
      this.#ends = ends
    }
    if (!this.dispatcher.members.has(member)) this.dispatcher.members.set(member, { count: 0 })
    this.dispatcher.wake()
    this.save()
  }

  leave(member: Member): void {
    this.dispatcher.members.delete(member)
    this.dispatcher.wake()
    if (this.dispatcher.members.size === 0) this.#emptied++
    this.save()
  }

  /** Called when the stored record of the shared subscription has changed. */
  changed(): void {
    const { text } = this.#stored()
    if (text === this.#written || this.dispatcher.members.size === 0) return
    const record = decode<GroupRecord>(text)
    const { run } = this.#context.nodes
    const wanted = spread(record?.members ?? {})
    const isDue = (lane: Lane, at: number) =>
      wanted[at] === run ? lane.run === undefined : lane.run === run
    const needsWrite =
      record?.members[run] === undefined ||
      record.lanes.some(isDue) ||
      record.pending.some((each) => each.run === undefined)
    if (needsWrite) this.save()
  }

  touch(): void {
    this.#keyWriter.touch()
  }

  save(done?: () => void): void {
    this.#saves++
    this.#keyWriter.save(() => {
      this.#saves--
      done?.()
      this.#onSaved()
    })
  }

  lose(count: number, place: LogPosition): void {
    const { losses, feed } = this.#context
    const filter = loggable(this.filter)
    losses.add('removed', count, { filter, ...feed.partitions.describe(place) })
  }

  staysWith(place: LogPosition, [name, id]: NonNullable<Pending['to']>): boolean {
    const session = this.#context.table.ownRecordOf(name)
    // A message may have been sent to an ended session, and is not sent again (MQTT-4.8.2-5).
    if (session?.id !== id || session.expirySeconds === 0) return true
    const key = placeKey(place)
    const taken = session.outbound?.taken ?? []
    return taken.some(([filter, each]) => filter === this.filter && placeKey(each) === key)
  }

  close(): void {
    this.#isClosed = true
    this.dispatcher.reset()
  }

  async #write(): Promise<void> {
    const { log } = this.#context
    while (!this.#isClosed) {
      const { offset: expectedOffset, text: before } = this.#stored()
      const { record, claims } = this.#next(decode<GroupRecord>(before))
      const text = record && encode(record)
      const emptied = this.#emptied
      if (text !== before) {
        this.#written = text
        const change = { kind: Kind.group, name: this.filter, keepsTrying: true }
        const offset = await log.replace({ expectedOffset, text, ...change }).catch(log.logFailure)
        if (offset === undefined) {
          if (this.#stored().offset === expectedOffset) await log.pauseForReplicas()
          continue
        }
      }
      this.#emptied -= emptied
      if (!this.#isClosed) this.#takeUp(record, claims)
      return
    }
  }

  #forgetAll(): void {
    this.dispatcher.reset()
    this.#givenUp.clear()
  }

  /** Returns the next record: with this node's current state, and without nodes that are gone. */
  #next(before: GroupRecord | undefined): { record: GroupRecord | undefined; claims: Pending[] } {
    const { nodes, table } = this.#context
    const { run } = nodes
    const { dispatcher } = this
    // Other nodes have taken this node for dead, and removed it from the record.
    if (before?.members[run] === undefined) this.#forgetAll()
    const members = Object.fromEntries(
      Object.entries(before?.members ?? {}).filter(([each]) => each !== run && !nodes.isGone(each)),
    )
    const count = dispatcher.members.size
    const isAlone = Object.keys(members).length === 0 && !table.uses(this.filter)
    const hasEnded = isAlone && (this.#emptied > 0 || count === 0)
    if (hasEnded) this.#forgetAll()
    const fresh = this.#ends && count > 0 ? { from: this.#ends } : undefined
    const base = hasEnded || before === undefined ? fresh && freshRecord(fresh) : before
    if (base === undefined) return { record: undefined, claims: [] }
    if (count > 0) members[run] = count
    const isOthers = (each: { readonly run?: string | undefined }) =>
      each.run !== undefined && each.run !== run && each.run in members
    const wanted = spread(members)
    const served = dispatcher.positions
    const lanes = base.lanes.map((lane, at): Lane => {
      if (isOthers(lane)) return lane
      const own = served[at]
      if (own !== undefined && wanted[at] !== run) this.#givenUp.set(at, own)
      const from = own ?? (lane.run === run ? this.#givenUp.get(at) : undefined) ?? lane.from
      return { run: wanted[at] === run ? run : undefined, from }
    })
    if (served.some((from, at) => from && lanes[at]?.run !== run)) {
      dispatcher.serve(served.map((from, at) => (lanes[at]?.run === run ? from : undefined)))
    }
    const isFree = (each: Pending) =>
      !isOthers(each) && (each.run !== run || this.#claimed.has(placeKey(each.place)))
    const free = base.pending.filter(isFree)
    if (count > 0) for (const { place } of free) this.#claimed.add(placeKey(place))
    const holder = count > 0 ? run : undefined
    const own = [...dispatcher.pending, ...free].map(({ place, to }) => ({
      place,
      run: holder,
      to,
    }))
    const pending = [...base.pending.filter(isOthers), ...own]
    return { record: { members, lanes, pending }, claims: count > 0 ? free : [] }
  }

  /** Begins to serve the lanes and messages that the stored record gives to this node. */
  #takeUp(record: GroupRecord | undefined, claims: readonly Pending[]): void {
    const { run } = this.#context.nodes
    const { dispatcher } = this
    this.#givenUp.clear()
    this.#claimed.clear()
    this.#isListed = record?.members[run] !== undefined
    if (record === undefined || !this.#isListed) {
      dispatcher.reset()
      return
    }
    const served = dispatcher.positions
    if (record.lanes.some((lane, at) => lane.run === run && served[at] === undefined)) {
      const ownOf = (lane: Lane, at: number) =>
        lane.run === run ? (served[at] ?? withNewRoutes(lane.from, this.#ends ?? [])) : undefined
      dispatcher.serve(record.lanes.map(ownOf))
    }
    if (claims.length > 0) dispatcher.adopt(claims)
    this.changed()
  }
}

function freshRecord(lane: Lane): GroupRecord {
  return { members: {}, lanes: new Array<Lane>(LANES).fill(lane), pending: [] }
}
