import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  addedBy,
  type PlannedNode,
  plan,
  type SizedPartition,
} from '../../../src/client/balance/planner.ts'
import { partitionKey } from '../../../src/client/topic-partition.ts'

const MB = 1_000_000

interface Cluster {
  readonly nodes: readonly PlannedNode[]
  readonly partitions: readonly SizedPartition[]
}

const nodesIn = (racks: readonly (string | null)[]): PlannedNode[] =>
  racks.map((rack, id) => ({ id, rack, isCordoned: false }))

function clusters(racks: readonly (string | null)[], maxBytes = 0): fc.Arbitrary<Cluster> {
  return fc.array(fc.constantFrom(...racks), { minLength: 2, maxLength: 7 }).chain((chosen) => {
    const nodes = nodesIn(chosen)
    const ids = nodes.map(({ id }) => id)
    const partition = fc.record({
      topic: fc.constantFrom('a', 'b', 'c'),
      sizeBytes: fc.nat(maxBytes),
      replicas: fc.shuffledSubarray(ids, { minLength: 1, maxLength: Math.min(4, ids.length - 1) }),
    })
    return fc.array(partition, { maxLength: 40, size: 'max' }).map((all) => ({
      nodes,
      partitions: all.map((each, at) => ({ ...each, partition: at })),
    }))
  })
}

function planned({ nodes, partitions }: Cluster, drained: readonly number[] = []): Cluster {
  const targets = new Map(
    plan(nodes, partitions, drained).map((it) => [partitionKey(it), it.target]),
  )
  const moved = partitions.map((it) => ({
    ...it,
    replicas: targets.get(partitionKey(it)) ?? it.replicas,
  }))
  return { nodes, partitions: moved }
}

const perNode = (
  { nodes, partitions }: Cluster,
  amount: (each: SizedPartition, id: number) => number,
) => nodes.map(({ id }) => partitions.reduce((sum, each) => sum + amount(each, id), 0))
const replicasOf = (cluster: Cluster) =>
  perNode(cluster, (it, id) => Number(it.replicas.includes(id)))
const leadersOf = (cluster: Cluster) => perNode(cluster, (it, id) => Number(it.replicas[0] === id))
const bytesOf = (cluster: Cluster) =>
  perNode(cluster, (it, id) => (it.replicas.includes(id) ? it.sizeBytes : 0))
const spreadOf = (amounts: readonly number[]) => Math.max(...amounts) - Math.min(...amounts)
const racksOf = ({ nodes }: Cluster, ids: readonly number[]) =>
  new Set(ids.map((id) => nodes[id]?.rack)).size
const copiesOf = ({ nodes, partitions }: Cluster) => plan(nodes, partitions).flatMap(addedBy).length

/** As a controller places them, on the first `width` nodes. */
function striped(count: number, width: number, factor: number, sizeOf = (_: number) => 0) {
  return Array.from({ length: count }, (_, at) => ({
    topic: `topic-${Math.floor(at / 12)}`,
    partition: at % 12,
    sizeBytes: sizeOf(at),
    replicas: Array.from({ length: factor }, (_, step) => (at + step) % width),
  }))
}

const anyCluster = fc.oneof(clusters([null], 500 * MB), clusters(['x', 'y', 'z'], 500 * MB))

describe('a rebalance', () => {
  it('evens out replicas with the least number of copies', async () => {
    await fc.assert(
      fc.property(clusters([null]), (cluster) => {
        const counts = replicasOf(cluster).sort((left, right) => right - left)
        const total = counts.reduce((sum, count) => sum + count, 0)
        const share = (at: number) => Math.ceil((total - at) / counts.length)
        const least = counts.reduce((sum, count, at) => sum + Math.max(0, count - share(at)), 0)
        expect(spreadOf(replicasOf(planned(cluster)))).toBeLessThanOrEqual(1)
        expect(copiesOf(cluster)).toBe(least)
      }),
    )
  })

  it('keeps the number of replicas, in as many racks as there can be, and evens out each rack', async () => {
    await fc.assert(
      fc.property(anyCluster, (cluster) => {
        const result = planned(cluster)
        const rackCount = racksOf(
          cluster,
          cluster.nodes.map(({ id }) => id),
        )
        for (const [at, { replicas }] of result.partitions.entries()) {
          expect(new Set(replicas).size).toBe(cluster.partitions[at]?.replicas.length)
          expect(racksOf(cluster, replicas)).toBe(Math.min(rackCount, replicas.length))
        }
        for (const { rack } of cluster.nodes) {
          const own = replicasOf(result).filter((_, id) => cluster.nodes[id]?.rack === rack)
          expect(spreadOf(own)).toBeLessThanOrEqual(1)
        }
      }),
    )
  })

  it('leaves nothing for a second one, and does not depend on the order of its input', async () => {
    await fc.assert(
      fc.property(anyCluster, (cluster) => {
        const { nodes, partitions } = cluster
        expect(plan(nodes, planned(cluster).partitions)).toEqual([])
        expect(plan(nodes.toReversed(), partitions.toReversed())).toEqual(plan(nodes, partitions))
      }),
    )
  })

  it('evens out the leaders of partitions with the same number of replicas', async () => {
    const sizes = fc.tuple(fc.nat(80), fc.integer({ min: 1, max: 3 }), fc.nat(3), fc.nat(3))
    await fc.assert(
      fc.property(sizes, ([count, factor, more, added]) => {
        const nodes = nodesIn(Array(factor + more + added).fill(null))
        const partitions = striped(count, factor + more, factor).map((each) => ({
          ...each,
          replicas: each.replicas.toSorted(),
        }))
        expect(spreadOf(leadersOf(planned({ nodes, partitions })))).toBeLessThanOrEqual(1)
      }),
    )
  })

  it('gives a new node its share of each topic and of the bytes, without further copies', () => {
    const partitions = striped(120, 3, 3, (at) => (at < 24 ? 1_000 * MB : MB))
    const cluster = { nodes: nodesIn([null, null, null, null]), partitions }
    const result = planned(cluster)
    expect(copiesOf(cluster)).toBe(90)
    expect(spreadOf(bytesOf(result))).toBeLessThan(3_700 * MB)
    for (let from = 0; from < 120; from += 12) {
      const topic = { ...result, partitions: result.partitions.slice(from, from + 12) }
      expect(spreadOf(replicasOf(topic))).toBeLessThanOrEqual(4)
    }
  })

  it('exchanges large replicas for small ones, if that helps', () => {
    const sized = (sizeOf: (at: number) => number) => ({
      nodes: nodesIn([null, null]),
      partitions: striped(40, 2, 1, sizeOf),
    })
    const skewed = sized((at) => (at % 2 === 0 && at < 8 ? 1_000 * MB : 0))
    expect(bytesOf(planned(skewed))).toEqual([2_000 * MB, 2_000 * MB])
    expect(copiesOf(skewed)).toBe(4)
    expect(copiesOf(sized((at) => (at === 0 ? 1_000 * MB : at)))).toBe(0)
  })

  it('neither fills nor empties a cordoned node', () => {
    const nodes = nodesIn(Array(5).fill(null)).map((it) => ({ ...it, isCordoned: it.id % 4 === 0 }))
    expect(replicasOf(planned({ nodes, partitions: striped(12, 2, 2) }))).toEqual([12, 4, 4, 4, 0])
  })

  it('plans 10,000 partitions', { tags: 'system' }, () => {
    const nodes = nodesIn([...'xyzxyzxyz'])
    const result = planned({ nodes, partitions: striped(10_000, 6, 3, (at) => (at % 97) * MB) })
    expect(spreadOf(replicasOf(result))).toBe(1)
    expect(spreadOf(leadersOf(result))).toBe(1)
  })
})

describe('a drain', () => {
  it('replaces the replicas of the node and no others, in new racks where there are any', async () => {
    await fc.assert(
      fc.property(anyCluster, (cluster) => {
        const left = cluster.nodes.slice(1).map(({ id }) => id)
        for (const [at, { replicas }] of planned(cluster, [0]).partitions.entries()) {
          const before = cluster.partitions[at]!.replicas
          const kept = before.filter((id) => id !== 0)
          if (kept.length === before.length) expect(replicas).toEqual(before)
          expect(replicas).toEqual(expect.arrayContaining(kept))
          expect(new Set(replicas.filter((id) => id !== 0)).size).toBe(before.length)
          const wanted = racksOf(cluster, kept) + before.length - kept.length
          expect(racksOf(cluster, replicas)).toBe(Math.min(wanted, racksOf(cluster, left)))
        }
      }),
    )
  })

  it('leaves the other nodes even', () => {
    const result = planned(
      { nodes: nodesIn(Array(6).fill(null)), partitions: striped(60, 6, 2) },
      [1, 2],
    )
    expect(replicasOf(result)).toEqual([30, 0, 0, 30, 30, 30])
    expect(leadersOf(result)).toEqual([15, 0, 0, 15, 15, 15])
  })

  it('is refused if too few nodes are left', () => {
    expect(() => plan(nodesIn([null, null, null]), striped(1, 3, 3), [1])).toThrow(
      'topic-0 has 3 replicas, and only 2 of the nodes that are left can hold one',
    )
  })
})
