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

/** The size of one write, unless a single record is larger. */
const WRITE_BYTES = 128 * 1024
/** The first pause between checks for leases that expired or were settled on other nodes. */
const FIRST_LOOK_MS = 20
const MAX_LOOK_MS = 1_000
/** A group keeps its own position. An id only marks the requests of a client that reconnects. */
const EVENT_ID = 'group'

export interface GroupContext extends SubscriberContext {
  readonly client: KafkaClient
  readonly leases: Leases
  joinGroup(member: Member, caller: Caller, options: GroupOptions): Group
  leaveGroup(member: Member, options: GroupOptions): void
}

/** A subscriber in a group. It gets a share of the records, each with a lease. */
export class GroupSubscriber extends Subscriber<GroupOptions> implements Member {
  readonly #context: GroupContext
  /** The ids of the leases that the client was sent and has not settled. */
  readonly #unsettled = new Set<string>()
  #group: Group | undefined
  #given: LeasedRecord[] = []
  /** With automatic acknowledgement: the records of a write that the socket has not taken yet. */
  #written: readonly LeasedRecord[] = []
  /** How many records fit in a write, judged by the last ones. No more are leased at once. */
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

  /** Leaves the group. Sent leases stay, since they may be acknowledged on other connections. */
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

  /** Returns the unsent records to the group, so that other subscribers can have them. */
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

  /** Makes the callback that frees a lease. Made here, the closure does not keep the record. */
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
    // If the check fails, the lease counts as running until the next check.
    const isRunning = await checked.catch(() => true)
    if (!isRunning) group.unsettled.get(id)?.()
    return !isRunning
  }
}
