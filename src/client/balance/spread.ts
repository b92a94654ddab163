/** A replica or a leadership of a partition, which `Spread` moves between nodes. */
export interface Item {
  readonly topic: string
  readonly sizeBytes: number
}

export interface SpreadRules<Each> {
  /** Whether the item may move from the node `from` to the node `to`. */
  readonly allows: (item: Each, from: number, to: number) => boolean
  readonly moved: (item: Each, from: number, to: number) => void
}

/**
 * The number of candidate items that are compared for one move. Comparing all would make the cost
 * of a plan grow with the square of the partitions.
 */
const COMPARED = 32

/** The items (replicas or leaderships) that one node holds. */
export class Load<Each extends Item> {
  readonly id: number
  readonly items: Each[] = []
  sizeBytes = 0
  readonly #places = new Map<Each, number>()
  readonly #perTopic = new Map<string, { count: number }>()
  #cursor = 0
  #sorted: readonly Each[] | undefined

  constructor(id: number) {
    this.id = id
  }

  get count(): number {
    return this.items.length
  }

  /** A sorted copy of the items, which later moves do not change. */
  get largestFirst(): readonly Each[] {
    this.#sorted ??= this.items.toSorted((left, right) => right.sizeBytes - left.sizeBytes)
    return this.#sorted
  }

  countOf(topic: string): number {
    return this.#perTopic.get(topic)?.count ?? 0
  }

  add(item: Each): void {
    this.#places.set(item, this.items.push(item) - 1)
    this.#account(item, 1)
  }

  remove(item: Each): void {
    const place = this.#places.get(item)!
    const last = this.items.pop()!
    this.#places.set(last, place)
    this.#places.delete(item)
    if (last !== item) this.items[place] = last
    this.#account(item, -1)
  }

  /** Returns up to `limit` items that fit. Each call goes on where the last has ended. */
  some(fits: (item: Each) => boolean, limit: number): Each[] {
    const found: Each[] = []
    for (let left = this.count; left > 0 && found.length < limit; left--) {
      this.#cursor = (this.#cursor + 1) % this.count
      const item = this.items[this.#cursor]!
      if (fits(item)) found.push(item)
    }
    return found
  }

  #account({ topic, sizeBytes }: Each, sign: number): void {
    this.#perTopic.getOrInsertComputed(topic, () => ({ count: 0 })).count += sign
    this.sizeBytes += sign * sizeBytes
    this.#sorted = undefined
  }
}

/** Spreads the replicas of partitions, or their leaderships, evenly over nodes. */
export class Spread<Each extends Item> {
  readonly loads: readonly Load<Each>[]
  readonly #rules: SpreadRules<Each>
  /** For each node, the nodes to which none of its items could move at the last attempt. */
  readonly #blocked = new Map<Load<Each>, Set<Load<Each>>>()

  constructor(loads: readonly Load<Each>[], rules: SpreadRules<Each>) {
    this.loads = loads
    this.#rules = rules
  }

  allows(item: Each, from: Load<Each>, to: Load<Each>): boolean {
    return this.#rules.allows(item, from.id, to.id)
  }

  move(item: Each, from: Load<Each>, to: Load<Each>): void {
    from.remove(item)
    to.add(item)
    this.#rules.moved(item, from.id, to.id)
  }

  /** Moves items until the counts of the nodes are as close as the rules allow. */
  evenOut(): void {
    // A move may unblock a pair of nodes, so each round forgets which pairs were blocked.
    for (let hasMoved = true; hasMoved;) {
      this.#blocked.clear()
      hasMoved = false
      while (this.#moveDirectly()) hasMoved = true
      while (this.#moveThroughOthers()) hasMoved = true
    }
  }

  #fullestFirst(): Load<Each>[] {
    return this.loads.toSorted(
      (left, right) => right.count - left.count || right.sizeBytes - left.sizeBytes,
    )
  }

  #moveDirectly(): boolean {
    const loads = this.#fullestFirst()
    for (const to of loads.toReversed()) {
      for (const from of loads) {
        if (from.count - to.count < 2) break
        if (this.#moveBest(from, to) !== undefined) return true
      }
    }
    return false
  }

  /** Moves an item along a chain of nodes, each of which gives one item and gets another. */
  #moveThroughOthers(): boolean {
    const loads = this.#fullestFirst()
    const least = loads.at(-1)?.count ?? 0
    // Nodes that the search from a fuller node has visited in vain need no second visit.
    const reached = new Set<Load<Each>>()
    for (const start of loads) {
      if (start.count - least < 2) break
      const way = reached.has(start) ? undefined : this.#wayFrom(start, loads, reached)
      if (way !== undefined && this.#moveAlong(way)) return true
    }
    return false
  }

  /** Finds the shortest chain of possible moves to a node that has at least two items fewer. */
  #wayFrom(start: Load<Each>, loads: readonly Load<Each>[], reached: Set<Load<Each>>) {
    const ways = [[start]]
    reached.add(start)
    for (const way of ways) {
      for (const next of loads.toReversed()) {
        if (reached.has(next) || this.#movable(way.at(-1)!, next, 1).length === 0) continue
        if (start.count - next.count >= 2) return [...way, next]
        reached.add(next)
        ways.push([...way, next])
      }
    }
    return undefined
  }

  #moveAlong([from, to, ...rest]: readonly Load<Each>[]): boolean {
    if (from === undefined || to === undefined) return true
    const item = this.#moveBest(from, to)
    if (item === undefined) return false
    if (this.#moveAlong([to, ...rest])) return true
    this.move(item, to, from)
    return false
  }

  #movable(from: Load<Each>, to: Load<Each>, limit: number): Each[] {
    const blocked = this.#blocked.getOrInsertComputed(from, () => new Set())
    if (blocked.has(to)) return []
    const found = from.some((item) => this.allows(item, from, to), limit)
    if (found.length === 0) blocked.add(to)
    return found
  }

  /**
   * Moves the best item from `from` to `to`. It prefers a topic of which `to` has less, so that
   * each topic is spread too, and then the size that evens out the bytes along with the counts.
   */
  #moveBest(from: Load<Each>, to: Load<Each>): Each | undefined {
    const wantedBytes = (from.sizeBytes - to.sizeBytes) / Math.max(1, from.count - to.count)
    let best: { item: Each; surplus: number; miss: number } | undefined
    for (const item of this.#movable(from, to, COMPARED)) {
      const surplus = Math.min(2, from.countOf(item.topic) - to.countOf(item.topic))
      const miss = Math.abs(item.sizeBytes - wantedBytes)
      if (best === undefined || (surplus - best.surplus || best.miss - miss) > 0) {
        best = { item, surplus, miss }
      }
    }
    if (best !== undefined) this.move(best.item, from, to)
    return best?.item
  }
}
