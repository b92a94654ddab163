import { type Assignment, sortPartitions } from '../assignment.ts'
import type { AssignorMember, Targets } from '../assignor.ts'
import { subscribersByTopic } from '../subscribers.ts'

/**
 * Assigns equal numbers of partitions to all members, give or take one, as far as subscriptions
 * allow, and moves only the partitions that this requires. If all subscriptions are equal, one pass
 * over members and partitions is enough. Otherwise partitions move from members with more to
 * members with fewer, until no single move helps.
 */
export function assignUniformly(
  members: readonly AssignorMember[],
  partitionCounts: ReadonlyMap<string, number>,
): Targets {
  const shares = members.map((member) => new Share(member))
  const free = new FreePartitions(partitionCounts)
  const isOneKind = members.every(({ topicIds }) => topicIds === members[0]?.topicIds)
  if (isOneKind) assignToEquals(shares, free)
  else assignToUnequals(shares, free)
  return new Map(shares.map((share) => [share.member.memberId, share.toAssignment()]))
}

/** The partitions that a member will get. */
class Share {
  readonly member: AssignorMember
  readonly topicIds: ReadonlySet<string>
  size = 0
  readonly #partitions = new Map<string, number[]>()
  #isChanged = false

  constructor(member: AssignorMember) {
    this.member = member
    this.topicIds = member.topicIds
  }

  /** Keeps the member's previous partitions while `limit` returns true for the current size. */
  keep(free: FreePartitions, limit: (size: number) => boolean): void {
    for (const [topicId, partitions] of this.member.assigned) {
      const isSubscribed = this.topicIds.has(topicId)
      for (const partition of partitions) {
        if (isSubscribed && free.has(topicId, partition) && limit(this.size)) {
          free.take(topicId, partition)
          this.#put(topicId, partition)
        } else {
          this.#isChanged = true
        }
      }
    }
  }

  add(topicId: string, partition: number): void {
    this.#isChanged = true
    this.#put(topicId, partition)
  }

  #put(topicId: string, partition: number): void {
    this.#partitions.getOrInsertComputed(topicId, () => []).push(partition)
    this.size++
  }

  /** Removes and returns one partition of the topic. */
  give(topicId: string): number {
    this.#isChanged = true
    this.size--
    const partitions = this.#partitions.get(topicId)!
    const partition = partitions.pop()!
    if (partitions.length === 0) this.#partitions.delete(topicId)
    return partition
  }

  has(topicId: string): boolean {
    return this.#partitions.has(topicId)
  }

  topics(): Iterable<string> {
    return this.#partitions.keys()
  }

  toAssignment(): Assignment {
    if (!this.#isChanged) return this.member.assigned
    return new Map([...this.#partitions].map(([topicId, all]) => [topicId, sortPartitions(all)]))
  }
}

/** Partitions that are not assigned yet. */
class FreePartitions {
  readonly #taken = new Map<string, Uint8Array>()
  readonly total: number

  constructor(partitionCounts: ReadonlyMap<string, number>) {
    let total = 0
    for (const [topicId, count] of partitionCounts) {
      this.#taken.set(topicId, new Uint8Array(count))
      total += count
    }
    this.total = total
  }

  has(topicId: string, partition: number): boolean {
    return this.#taken.get(topicId)?.[partition] === 0
  }

  take(topicId: string, partition: number): void {
    this.#taken.get(topicId)![partition] = 1
  }

  *ofTopic(topicId: string): Generator<number> {
    const taken = this.#taken.get(topicId) ?? []
    for (let partition = 0; partition < taken.length; partition++) {
      if (taken[partition] === 0) yield partition
    }
  }

  topicIds(): Iterable<string> {
    return this.#taken.keys()
  }
}

function assignToEquals(shares: readonly Share[], free: FreePartitions): void {
  if (shares.length === 0) return
  const least = Math.floor(free.total / shares.length)
  let withOneMore = free.total % shares.length
  for (const share of shares) {
    share.keep(free, (size) => {
      if (size < least) return true
      if (size > least || withOneMore === 0) return false
      withOneMore--
      return true
    })
  }
  const hungry = hungryShares(shares, least, withOneMore)
  let turn = 0
  for (const topicId of free.topicIds()) {
    for (const partition of free.ofTopic(topicId)) {
      if (turn >= hungry.length) turn = 0
      const { share, upTo } = hungry[turn]!
      share.add(topicId, partition)
      if (share.size === upTo) hungry.splice(turn, 1)
      else turn++
    }
  }
}

/** Returns the members that get the remaining partitions, with the size that each will have. */
function hungryShares(
  shares: readonly Share[],
  least: number,
  withOneMore: number,
): { readonly share: Share; readonly upTo: number }[] {
  let extras = withOneMore
  const hungry: { readonly share: Share; readonly upTo: number }[] = []
  for (const share of shares) {
    if (share.size > least) continue
    const upTo = extras > 0 ? least + 1 : least
    if (upTo > least) extras--
    if (share.size < upTo) hungry.push({ share, upTo })
  }
  return hungry
}

function assignToUnequals(shares: readonly Share[], free: FreePartitions): void {
  for (const share of shares) share.keep(free, () => true)
  const subscribers = subscribersByTopic(shares)
  // Topics with the fewest subscribers are assigned first, since they leave the least choice.
  const fewestFirst = [...subscribers].sort(([, left], [, right]) => left.length - right.length)
  for (const [topicId, readers] of fewestFirst) {
    fillUp(readers, topicId, [...free.ofTopic(topicId)])
  }
  const owners = ownersByTopic(shares)
  for (let anyMoved = true; anyMoved;) {
    anyMoved = false
    for (const [topicId, readers] of fewestFirst) {
      if (level(readers, owners.get(topicId), topicId)) anyMoved = true
    }
  }
}

/** Assigns each partition to the member that has the fewest. */
function fillUp(readers: readonly Share[], topicId: string, partitions: readonly number[]): void {
  if (partitions.length === 0) return
  const bySize = [...readers].sort((left, right) => left.size - right.size)
  let lowest = bySize[0]!.size
  let next = 0
  for (const partition of partitions) {
    // Once all members of the lowest size have got a partition, the next pass starts at the front,
    // and includes the members that already had the next size.
    if (next === bySize.length || bySize[next]!.size > lowest) {
      next = 0
      lowest = bySize[0]!.size
    }
    bySize[next++]!.add(topicId, partition)
  }
}

function ownersByTopic(shares: readonly Share[]): Map<string, Set<Share>> {
  const owners = new Map<string, Set<Share>>()
  for (const share of shares) {
    for (const topicId of share.topics()) {
      owners.getOrInsertComputed(topicId, () => new Set()).add(share)
    }
  }
  return owners
}

/** Moves a topic's partitions while that evens out two members. Returns true if any moved. */
function level(
  readers: readonly Share[],
  owners: Set<Share> | undefined,
  topicId: string,
): boolean {
  if (owners === undefined || readers.length < 2) return false
  let moved = false
  for (;;) {
    const richest = extreme(owners, (size, best) => size > best)
    const poorest = extreme(readers, (size, best) => size < best)
    if (richest === undefined || poorest === undefined) return moved
    if (richest.size - poorest.size <= 1) return moved
    poorest.add(topicId, richest.give(topicId))
    owners.add(poorest)
    if (!richest.has(topicId)) owners.delete(richest)
    moved = true
  }
}

function extreme(
  shares: Iterable<Share>,
  isBetter: (size: number, best: number) => boolean,
): Share | undefined {
  let best: Share | undefined
  for (const share of shares) {
    if (best === undefined || isBetter(share.size, best.size)) best = share
  }
  return best
}
