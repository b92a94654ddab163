import type { Assigned } from '../reassignments.ts'
import { inOrder } from '../topic-partition.ts'
import { evenOutSizes } from './even-sizes.ts'
import { Load, Spread, type SpreadRules } from './spread.ts'

export interface PlannedNode {
  readonly id: number
  /** The rack is null on all nodes if the plan ignores racks. */
  readonly rack: string | null
  /** A cordoned node gets no new replicas, and keeps its own unless it is drained. */
  readonly isCordoned: boolean
}

export interface SizedPartition extends Assigned {
  readonly sizeBytes: number
}

/** A partition with its planned replicas, `target`, of which the first is the preferred leader. */
export type Change<Each extends Assigned = SizedPartition> = Each & {
  readonly target: readonly number[]
}

interface Draft extends SizedPartition {
  readonly target: number[]
}

/**
 * Returns the partitions that get other replicas or another preferred leader, in order. If
 * `drained` is empty, the plan spreads partitions over racks, and evens out the nodes' replicas,
 * bytes and leaders. Otherwise it moves only the drained nodes' replicas, with the same goals. The
 * result does not depend on the order of the input. Throws `RangeError` if too few nodes are left.
 */
export function plan<Each extends SizedPartition>(
  nodes: readonly PlannedNode[],
  partitions: readonly Each[],
  drained: readonly number[] = [],
): Change<Each>[] {
  const ordered = inOrder(partitions)
  const drafts = ordered.map(({ topic, partition, replicas, sizeBytes }): Draft => {
    return { topic, partition, replicas, sizeBytes, target: [...replicas] }
  })
  new Planner(nodes, shuffled(drafts), new Set(drained)).run()
  return ordered.flatMap((each, at) => {
    const { target } = drafts[at]!
    return isSameList(target, each.replicas) ? [] : [{ ...each, target }]
  })
}

export function isSameList(left: readonly number[], right: readonly number[]): boolean {
  return left.length === right.length && left.every((id, at) => id === right[at])
}

/** Returns the nodes that have to copy the partition. */
export function addedBy({ replicas, target }: Change<Assigned>): number[] {
  return target.filter((id) => !replicas.includes(id))
}

/** Shuffles deterministically, so that neighbours are a fair sample of topics and sizes. */
function shuffled(drafts: readonly Draft[]): Draft[] {
  const GOLDEN_RATIO = 0.618033988749895
  return drafts
    .map((draft, at) => ({ draft, rank: (at * GOLDEN_RATIO) % 1 }))
    .sort((left, right) => left.rank - right.rank)
    .map(({ draft }) => draft)
}

class Planner {
  readonly #drafts: readonly Draft[]
  readonly #drained: ReadonlySet<number>
  /** The racks of the nodes that are not drained, by node id. */
  readonly #racks: ReadonlyMap<number, string | null>
  /** The nodes that may get replicas. */
  readonly #open: readonly number[]
  readonly #replicas: ReadonlyMap<number, Load<Draft>>

  constructor(
    nodes: readonly PlannedNode[],
    drafts: readonly Draft[],
    drained: ReadonlySet<number>,
  ) {
    this.#drafts = drafts
    this.#drained = drained
    this.#racks = new Map(nodes.flatMap(({ id, rack }) => (drained.has(id) ? [] : [[id, rack]])))
    this.#open = nodes
      .filter(({ id, isCordoned }) => !isCordoned && !drained.has(id))
      .map(({ id }) => id)
      .sort((left, right) => left - right)
    this.#replicas = this.#loadsOf(({ target }) => target)
  }

  run(): void {
    const isDrain = this.#drained.size > 0
    const largestFirst = this.#drafts.toSorted((left, right) => right.sizeBytes - left.sizeBytes)
    for (const draft of largestFirst) {
      if (isDrain) this.#leaveDrained(draft)
      else this.#spreadOverRacks(draft)
    }
    // Replicas that move anyway are evened out first, since redirecting them costs nothing.
    const moving = this.#replicaSpread((draft, from) => !draft.replicas.includes(from))
    const spread = isDrain ? moving : this.#replicaSpread(() => true)
    moving.evenOut()
    spread.evenOut()
    evenOutSizes(spread, (draft, to) => draft.replicas.includes(to))
    evenOutSizes(spread, () => true)
    for (const draft of this.#drafts) keepPlaces(draft)
    this.#evenOutLeaders((draft) => !draft.target.includes(draft.replicas[0]!))
    this.#evenOutLeaders((draft) => !isDrain || addedBy(draft).length > 0)
  }

  #loadsOf(nodesOf: (draft: Draft) => readonly number[]): Map<number, Load<Draft>> {
    const loads = new Map(this.#open.map((id) => [id, new Load<Draft>(id)]))
    for (const draft of this.#drafts) {
      for (const id of nodesOf(draft)) loads.get(id)?.add(draft)
    }
    return loads
  }

  #leaveDrained(draft: Draft): void {
    for (const from of draft.replicas.filter((id) => this.#drained.has(id))) {
      const to = this.#emptiestFor(draft, true) ?? this.#emptiestFor(draft, false)
      if (to === undefined) {
        const left = draft.target.filter((id) => !this.#drained.has(id)).length
        throw new RangeError(
          `${draft.topic} has ${draft.replicas.length} replicas, and only ${left} of the nodes that are left can hold one`,
        )
      }
      this.#replace(draft, from, to)
    }
  }

  #spreadOverRacks(draft: Draft): void {
    for (;;) {
      const [from] = draft.target
        .filter((id) => this.#othersInRack(draft, id, id))
        .flatMap((id) => this.#replicas.get(id) ?? [])
        .sort((left, right) => right.count - left.count)
      const to = from && this.#emptiestFor(draft, true)
      if (from === undefined || to === undefined) return
      this.#replace(draft, from.id, to)
    }
  }

  #emptiestFor(draft: Draft, needsNewRack: boolean): Load<Draft> | undefined {
    let best: Load<Draft> | undefined
    for (const load of this.#replicas.values()) {
      const isEmptier = !best || (load.count - best.count || load.sizeBytes - best.sizeBytes) < 0
      if (!isEmptier || draft.target.includes(load.id)) continue
      if (!needsNewRack || !this.#othersInRack(draft, load.id, load.id)) best = load
    }
    return best
  }

  #replace(draft: Draft, from: number, to: Load<Draft>): void {
    this.#replicas.get(from)?.remove(draft)
    to.add(draft)
    replaceReplica(draft, from, to.id)
  }

  /** Whether the node's rack has a replica besides that on `except` and those on drained nodes. */
  #othersInRack({ target }: Draft, node: number, except: number): boolean {
    const rack = this.#racks.get(node)
    for (const id of target) {
      if (id !== except && this.#racks.get(id) === rack) return true
    }
    return false
  }

  /** Returns a `Spread` of the replicas in which no move leaves a partition in fewer racks. */
  #replicaSpread(mayLeave: (draft: Draft, from: number) => boolean): Spread<Draft> {
    return new Spread([...this.#replicas.values()], {
      allows: (draft, from, to) =>
        mayLeave(draft, from) &&
        !draft.target.includes(to) &&
        (this.#othersInRack(draft, from, from) || !this.#othersInRack(draft, to, from)),
      moved: replaceReplica,
    })
  }

  #evenOutLeaders(mayChange: (draft: Draft) => boolean): void {
    const rules: SpreadRules<Draft> = {
      allows: (draft, _, to) => draft.target.includes(to) && mayChange(draft),
      moved: ({ target }, from, to) => {
        target[target.indexOf(to)] = from
        target[0] = to
      },
    }
    const loads = this.#loadsOf(({ target }) => target.slice(0, 1))
    new Spread([...loads.values()], rules).evenOut()
  }
}

function replaceReplica({ target }: Draft, from: number, to: number): void {
  target[target.indexOf(from)] = to
}

/** Orders `target` so that each replica that stays has its original position in the list. */
function keepPlaces(draft: Draft): void {
  const { replicas, target } = draft
  const added = addedBy(draft)
  target.splice(0, Infinity, ...replicas.map((id) => (target.includes(id) ? id : added.shift()!)))
}
