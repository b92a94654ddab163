import { NameMap } from '../../../base/name-map.ts'
import type { Positions } from '../routing/positions.ts'
import { Group, type GroupContext } from './group.ts'
import { type GroupRecord, placeKey } from './lanes.ts'
import type { Taken } from './session-record.ts'
import type { Member } from './shared-dispatcher.ts'
import { NOT_STORED, type Stored } from './state-log.ts'
import { decode, Kind } from './topic.ts'

/** A group without messages stores its positions at one of so many checkpoints. */
const IDLE_ROUNDS = 10

interface Row extends Stored {
  /** The places of the QoS 2 messages that are promised to a session, computed on first use. */
  promised?: ReadonlySet<string>
}

/** The shared subscriptions of the cluster, by their filter with `$share/GROUP/`. */
export class Groups {
  readonly #context: GroupContext
  readonly #rows = new NameMap<Row>()
  /** The groups that have members on this node, or that it is cleaning up. */
  readonly #local = new NameMap<Group>()
  #rounds = 0
  #isRunning = false

  constructor(context: GroupContext) {
    this.#context = context
    context.log.on(Kind.group, (filter, { offset, value }) => {
      if (value === null) this.#rows.delete(filter)
      else this.#rows.set(filter, { offset, text: value.toString() })
      this.#local.get(filter)?.changed()
    })
    context.table.onUnused = (filter) => this.#clearUp(filter)
  }

  /** Begins to serve shared subscriptions. Call it when the state topic has been read. */
  start(): void {
    this.#isRunning = true
    this.nodesChanged()
  }

  /** Adds a member to a shared subscription. The feed must be open. */
  join(filter: string, member: Member, ends: Positions): void {
    if (this.#isRunning) this.#groupOf(filter).join(member, ends)
  }

  leave(filter: string, member: Member): void {
    this.#local.get(filter)?.leave(member)
  }

  /** Resolves when the changes to the members of a shared subscription are stored. */
  stored(filter: string): Promise<void> {
    const group = this.#local.get(filter)
    return new Promise((resolve) => (group === undefined ? resolve() : group.save(resolve)))
  }

  wake(filter: string): void {
    this.#local.get(filter)?.dispatcher.wake()
  }

  /** Whether the stored group still lists this message as promised to a session. */
  isAssigned([filter, place]: Taken): boolean {
    const row = this.#rows.get(filter)
    if (row === undefined) return false
    row.promised ??= new Set(
      decode<GroupRecord>(row.text)?.pending.flatMap((each) =>
        each.to ? placeKey(each.place) : [],
      ),
    )
    return row.promised.has(placeKey(place))
  }

  nodesChanged(): void {
    for (const filter of this.#rows.keys()) this.#clearUp(filter)
  }

  tick(): void {
    if (++this.#rounds % IDLE_ROUNDS === 0) for (const group of this.#local.values()) group.touch()
  }

  async idle(): Promise<void> {
    await Promise.all([...this.#local.keys()].map((filter) => this.stored(filter)))
  }

  close(): void {
    this.#isRunning = false
    for (const group of this.#local.values()) group.close()
    this.#local.clear()
  }

  /** Frees the share of nodes that are gone, and deletes a group that no session subscribes to. */
  #clearUp(filter: string): void {
    const { nodes, table } = this.#context
    const record = this.#isRunning ? decode<GroupRecord>(this.#rows.get(filter)?.text) : undefined
    if (record === undefined) return
    const runs = Object.keys(record.members)
    const isUnused = runs.length === 0 && !table.uses(filter)
    if (isUnused || runs.some((run) => nodes.isGone(run))) this.#groupOf(filter).save()
  }

  #groupOf(filter: string): Group {
    return this.#local.getOrInsertComputed(filter, () => {
      const stored = () => this.#rows.get(filter) ?? NOT_STORED
      const group: Group = new Group(filter, this.#context, stored, () => {
        if (!group.isIdle || this.#local.get(filter) !== group) return
        group.close()
        this.#local.delete(filter)
      })
      return group
    })
  }
}
