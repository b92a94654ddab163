import { type Assignment, NOTHING_ASSIGNED } from './assignment.ts'
import type { GroupCount } from './group-count.ts'
import { KeptMemory } from './kept-memory.ts'
import type { MemberDeadlines } from './member-deadlines.ts'

/** A member of a consumer, share or streams group. */
export abstract class EpochMember<Facts, Current> {
  readonly memberId: string
  /** The metadata that the member has reported, such as its subscription. */
  facts: Facts
  abstract current: Current
  readonly deadlines: MemberDeadlines

  constructor(memberId: string, facts: Facts, deadlines: MemberDeadlines) {
    this.memberId = memberId
    this.facts = facts
    this.deadlines = deadlines
  }
}

/**
 * Common state of consumer, share and streams groups: epochs, and the metadata, target and current
 * assignment of each member.
 */
export abstract class EpochGroup<Facts, Current, Member extends EpochMember<Facts, Current>> {
  readonly groupId: string
  /**
   * The group epoch, which rises when anything changes that the targets depend on. It starts at 0.
   */
  epoch = 0
  /**
   * Wall-clock time of the latest epoch, -1 while the epoch is 0. For an empty group, this is when
   * the last member left.
   */
  epochTimestampMs = -1
  /** The group epoch for which the targets were computed. */
  assignmentEpoch = 0
  readonly members = new Map<string, Member>()
  readonly kept: KeptMemory
  readonly #newcomer: Current
  readonly #targets = new Map<string, Assignment>()
  /**
   * Current assignments replayed before the member's metadata: compaction keeps
   * the latest record per key, so their order may change. Used only while loading.
   */
  readonly #early = new Map<string, Current>()

  constructor(groupId: string, newcomer: Current, count: GroupCount) {
    this.groupId = groupId
    this.kept = new KeptMemory(count)
    this.#newcomer = newcomer
  }

  /** Reports whether nothing is stored of the group, and it can be removed. */
  get isGone(): boolean {
    return this.epoch === 0 && this.members.size === 0
  }

  target(memberId: string): Assignment {
    return this.#targets.get(memberId) ?? NOTHING_ASSIGNED
  }

  /** Called when all records have been replayed. */
  loaded(): void {
    this.#early.clear()
    for (const memberId of this.#targets.keys()) {
      if (!this.members.has(memberId)) this.#targets.delete(memberId)
    }
  }

  protected setTarget(memberId: string, target: Assignment | null): void {
    if (target === null) this.#targets.delete(memberId)
    else this.#targets.set(memberId, target)
  }

  /** Sets or removes a member's metadata. `newMember` creates members that do not exist yet. */
  protected setFacts(
    memberId: string,
    facts: Facts | null,
    newMember: (memberId: string, facts: Facts) => Member,
  ): void {
    const existing = this.members.get(memberId)
    if (facts === null) {
      existing?.deadlines.clear()
      this.members.delete(memberId)
      return
    }
    if (existing !== undefined) {
      existing.facts = facts
      return
    }
    this.members.set(memberId, newMember(memberId, facts))
    const early = this.#early.get(memberId)
    this.#early.delete(memberId)
    if (early !== undefined) this.setCurrent(memberId, early)
  }

  protected setCurrent(memberId: string, current: Current | null): void {
    const member = this.members.get(memberId)
    if (member !== undefined) member.current = current ?? this.#newcomer
    else if (current === null) this.#early.delete(memberId)
    else this.#early.set(memberId, current)
  }
}
