import {
  equalRanges,
  type Hash,
  type HashRange,
  hashOf,
  numberOf,
  rangeWith,
  widthOf,
} from './hash-keys.ts'
import {
  isOpen,
  openShardsOf,
  type PlannedShard,
  partitionCountOf,
  type Shard,
  type SparePartition,
  type StoredStream,
} from './stream.ts'

/** Plans a resharding as splits and merges of a stream's open shards and of their children. */
export class Plan {
  readonly #stream: StoredStream
  /** The planned shards, each with its preferred partition. `children` resolves conflicts. */
  readonly #children: PlannedShard[] = []
  #nextId: number

  constructor(stream: StoredStream) {
    this.#stream = stream
    this.#nextId = (stream.shards.at(-1)?.id ?? -1) + 1
  }

  /** Splits a shard in two. The second child begins at `hash`. */
  split(
    { id, firstHash, lastHash, partition }: PlannedShard,
    hash: Hash,
    secondPartition = partition,
  ): [PlannedShard, PlannedShard] {
    return [
      this.#add([id], { firstHash, lastHash: hashOf(numberOf(hash) - 1n) }, partition),
      this.#add([id], { firstHash: hash, lastHash }, secondPartition),
    ]
  }

  merge({ id, firstHash, partition }: PlannedShard, next: PlannedShard): PlannedShard {
    return this.#add([id, next.id], { firstHash, lastHash: next.lastHash }, partition)
  }

  /** Plans `count` equal shards: splits at each new boundary, and merges the pieces between. */
  scaleTo(count: number): void {
    const ahead: PlannedShard[] = openShardsOf(this.#stream).reverse()
    const pieces = equalRanges(count).map(({ lastHash }) => {
      const own: PlannedShard[] = []
      for (let shard = ahead.pop(); shard !== undefined; shard = ahead.pop()) {
        const beyond = numberOf(shard.lastHash) - numberOf(lastHash)
        if (beyond > ROUNDING) {
          const [first, second] = this.split(shard, hashOf(numberOf(lastHash) + 1n))
          ahead.push(second)
          return [...own, first]
        }
        own.push(shard)
        if (beyond >= -ROUNDING && (lastHash < LAST_HASH || ahead.length === 0)) break
      }
      return own
    })
    for (const own of pieces) own.reduce((merged, next) => this.merge(merged, next))
  }

  /**
   * Gives each of the partitions an open shard by halving another shard. That is a descendant of
   * the partition's last shard, so that its records stay in order, or else the widest shard.
   */
  serve(partitions: readonly number[]): void {
    const open: PlannedShard[] = openShardsOf(this.#stream)
    const hashes = new Map(this.#stream.spare.map(({ partition, hash }) => [partition, hash]))
    const others: number[] = []
    for (const partition of partitions) {
      const hash = hashes.get(partition)
      const descendant = hash === undefined ? undefined : rangeWith(open, hash)
      if (descendant === undefined || widthOf(descendant) < 2n) others.push(partition)
      else open.splice(open.indexOf(descendant), 1, ...this.#halve(descendant, partition))
    }
    while (others.length > 0) {
      const byWidth = open.splice(0).map((shard) => ({ shard, width: Number(widthOf(shard)) }))
      byWidth.sort((left, right) => right.width - left.width)
      const half = (byWidth[0]?.width ?? 0) / 2
      for (const { shard, width } of byWidth) {
        const partition = width > half ? others.shift() : undefined
        open.push(...(partition === undefined ? [shard] : this.#halve(shard, partition)))
      }
    }
  }

  /**
   * Returns the new shards. Each that stays open gets a partition of its own: its preferred one,
   * else a free one, else a new one.
   */
  children(): readonly PlannedShard[] {
    const closing = closedBy(this.#children)
    const lasting = this.#children.filter(({ id }) => !closing.has(id))
    const owners = new Map(lasting.toReversed().map(({ id, partition }) => [partition, id]))
    const free = [...this.#stream.shards.filter(({ id }) => closing.has(id)), ...this.#stream.spare]
      .map(({ partition }) => partition)
      .filter((partition) => !owners.has(partition))
      .sort((left, right) => right - left)
    let nextPartition = partitionCountOf(this.#stream)
    return this.#children.map((child) => {
      if (closing.has(child.id) || owners.get(child.partition) === child.id) return child
      return { ...child, partition: free.pop() ?? nextPartition++ }
    })
  }

  #halve(shard: PlannedShard, secondPartition: number): readonly PlannedShard[] {
    const middle = numberOf(shard.firstHash) + widthOf(shard) / 2n
    return this.split(shard, hashOf(middle), secondPartition)
  }

  #add(parents: readonly number[], range: HashRange, partition: number): PlannedShard {
    const child = { id: this.#nextId++, parents, partition, ...range }
    this.#children.push(child)
    return child
  }
}

/** Boundaries this close count as equal, since each number of shards rounds them differently. */
const ROUNDING = 100_000n
const LAST_HASH = 'f'.repeat(32)

/** Returns the ids of the shards that have these children. */
export function closedBy(children: readonly PlannedShard[]): ReadonlySet<number> {
  return new Set(children.flatMap(({ parents }) => parents))
}

/**
 * Returns the stream after a resharding. `ends` has the end of each partition whose shard closes.
 * Shards that were closed before `horizonMs` are dropped.
 */
export function applyResharding(
  stream: StoredStream,
  children: readonly PlannedShard[],
  ends: ReadonlyMap<number, number>,
  { nowMs, horizonMs }: { readonly nowMs: number; readonly horizonMs: number },
): StoredStream {
  const closing = closedBy(children)
  const spare = new Map<number, SparePartition>(stream.spare.map((each) => [each.partition, each]))
  const earlier = stream.shards
    .filter(({ closedMs = Infinity }) => closedMs >= horizonMs)
    .map((shard): Shard => {
      const { id, partition, startOffset, firstHash } = shard
      if (!closing.has(id)) return shard
      const endOffset = Math.max(startOffset, ends.get(partition) ?? 0)
      spare.set(partition, { partition, offset: endOffset, hash: firstHash })
      return { endOffset, closedMs: nowMs, ...shard }
    })
  const added = children.map((child): Shard => {
    const startOffset = spare.get(child.partition)?.offset ?? 0
    const end = closing.has(child.id) && { endOffset: startOffset, closedMs: nowMs }
    return { startOffset, openedMs: nowMs, ...end, ...child }
  })
  for (const { partition } of added.filter(isOpen)) spare.delete(partition)
  const shards = [...earlier, ...added]
  return { ...stream, shards, spare: [...spare.values()], resharding: undefined }
}
