import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { LeasedRecord } from '../../../client/lease-consumer.ts'
import type { Leases } from '../../../client/leases.ts'
import type { Timer } from '../../../env/env.ts'
import type { Caller } from './caller.ts'
import { type Event, Events, notice } from './events.ts'
import type { Group, Member } from './group.ts'
import { layoutOf } from './layout.ts'
import type { GroupOptions } from './options.ts'
import { type Destination, Subscriber, type SubscriberContext } from './subscriber.ts'

/** Of one write, unless a record is larger. */
const WRITE_BYTES = 128 * 1024
/** Between two looks for leases that have expired, or were settled through other nodes. */
const FIRST_LOOK_MS = 20
const MAX_LOOK_MS = 1_000
/** A group keeps its own position. An id only marks the requests of a client that reconnects. */
const EVENT_ID = 'group'

export interface GroupContext extends SubscriberContext {
  readonly client: KafkaClient
  readonly leases: Leases
  /** Throws `HttpError`. */
  joinGroup(member: Member, caller: Caller, options: GroupOptions): Group
  leaveGroup(member: Member, options: GroupOptions): void
}

/** A subscriber that gets a share of the records, each with a lease. */
export class GroupSubscriber extends Subscriber<GroupOptions> implements Member {
  readonly #context: GroupContext
  /** The ids of the leases that it was sent and has not settled. */
  readonly #unsettled = new Set<string>()
  #group: Group | undefined
  #given: LeasedRecord[] = []
  /** With automatic acknowledgement: the records of a write that the socket has not taken yet. */
  #written: readonly LeasedRecord[] = []
  /** How many records fit in a write, by the size of the last ones. It asks for no more. */
  #perWrite = Infinity
  #look: Timer | undefined
  #lookMs = FIRST_LOOK_MS

  constructor(context: GroupContext, options: GroupOptions, to: Destination) {
    super(context, options, to)
    this.#context = context
  }

  get room(): number {
    const free = this.options.prefetch - this.#unsettled.size
    return Math.max(0, Math.min(this.credit, free, this.#perWrite) - this.#given.length)
  }

  give(record: LeasedRecord): void {
    this.#given.push(record)
    this.#context.scheduler.add(this)
  }

  protected async join(more: object): Promise<readonly Event[]> {
    const { client } = this.#context
    const { topic, groupId } = this.options
    const { leaders } = await client.withRetries(() => layoutOf(client, topic))
    if (this.isClosed) return []
    this.#group = this.#context.joinGroup(this, this.destination.caller, this.options)
    await this.#group.ready()
    const fields = { topic, partitions: leaders.length, group: groupId, ...more }
    return [notice('subscribed', EVENT_ID, fields)]
  }

  /** Leases that were sent stay: their acknowledgements may come on other connections. */
  protected leave(): void {
    const group = this.#group
    if (group === undefined) return
    this.#look?.cancel()
    for (const record of this.#written) void group.consumer.settle(record, { type: 'release' })
    for (const id of this.#unsettled) group.unsettled.delete(id)
    this.#withdraw(group)
    this.#context.leaveGroup(this, this.options)
  }

  protected work(): void {
    const { backlog, scheduler } = this.#context
    const group = this.#group
    if (group === undefined) return
    if (this.#written.length > 0 && this.destination.writer.isFreeFor(this)) {
      for (const record of this.#written) void group.consumer.settle(record, { type: 'accept' })
      this.#written = []
    }
    if (!this.maySend() || !backlog.hasRoomFor(this)) this.#withdraw(group)
    else if (this.#given.length > 0) {
      this.#sendGiven(group)
      scheduler.add(this)
    } else if (this.room > 0) group.offer(this)
    else this.#lookLater(group)
  }

  /** Others get what it cannot send now. */
  #withdraw(group: Group): void {
    group.withdraw(this)
    for (const record of this.#given) void group.consumer.settle(record, { type: 'return' })
    this.#given = []
  }

  #sendGiven(group: Group): void {
    const { selection, isAutomatic } = this.options
    const events: Event[] = []
    let length = 0
    for (const record of this.#given) {
      const lease = isAutomatic ? '' : `"lease":"${record.leaseId}",`
      const json = `{${lease}"deliveryCount":${record.deliveryCount},${selection.jsonOf(record).slice(1)}`
      events.push({ type: 'record', id: undefined, json })
      length += json.length
      if (length >= WRITE_BYTES) break
    }
    this.#perWrite = Math.ceil((WRITE_BYTES * events.length) / length)
    if (!this.send(new Events(events))) return
    const sent = this.#given.splice(0, events.length)
    if (isAutomatic) this.#written = sent
    else for (const record of sent) this.#handOver(group, record)
  }

  #handOver(group: Group, record: LeasedRecord): void {
    const { leaseId } = record
    group.consumer.handOver(record, this.options.leaseMs)
    this.#unsettled.add(leaseId)
    group.unsettled.set(leaseId, this.#freeing(group, leaseId))
  }

  /** In a function of its own, so that the closure does not keep the record. */
  #freeing(group: Group, leaseId: string): () => void {
    return () => {
      this.#unsettled.delete(leaseId)
      group.unsettled.delete(leaseId)
      this.#context.scheduler.add(this)
    }
  }

  #lookLater(group: Group): void {
    this.#look ??= this.#context.clock.after(this.#lookMs, async () => {
      const ids = this.room > 0 ? [] : [...this.#unsettled]
      const ended = await Promise.all(ids.map((id) => this.#freeIfEnded(group, id)))
      this.#lookMs = ended.includes(true) ? FIRST_LOOK_MS : Math.min(MAX_LOOK_MS, this.#lookMs * 2)
      this.#look = undefined
      this.#context.scheduler.add(this)
    })
  }

  async #freeIfEnded(group: Group, id: string): Promise<boolean> {
    const { groupId, topic } = this.options
    const checked = this.#context.leases.settle(groupId, topic, id, { type: 'check' })
    // Without a leader it is not known, and the next look may tell.
    const isRunning = await checked.catch(() => true)
    if (!isRunning) group.unsettled.get(id)?.()
    return !isRunning
  }
}
