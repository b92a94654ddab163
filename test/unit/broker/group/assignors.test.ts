import { describe, expect, it } from 'vitest'
import {
  type Assignment,
  countOf,
  NOTHING_ASSIGNED,
} from '../../../../src/broker/group/assignment.ts'
import type { AssignorMember, Targets } from '../../../../src/broker/group/assignor.ts'
import { assignors } from '../../../../src/broker/group/consumer/assignors.ts'

type Topics = Readonly<Record<string, number>>

function topics(counts: Topics): ReadonlyMap<string, number> {
  return new Map(Object.entries(counts))
}

/** Members by name, each with the topics that it subscribes to. */
function membersOf(
  subscriptions: Readonly<Record<string, readonly string[]>>,
  before: Targets = new Map(),
): AssignorMember[] {
  const kinds = new Map<string, ReadonlySet<string>>()
  return Object.entries(subscriptions).map(([memberId, names]) => {
    const key = names.join()
    const topicIds = kinds.get(key) ?? new Set(names)
    kinds.set(key, topicIds)
    return {
      memberId,
      instanceId: null,
      topicIds,
      assigned: before.get(memberId) ?? NOTHING_ASSIGNED,
    }
  })
}

function same(names: readonly string[], memberIds: readonly string[]) {
  return Object.fromEntries(memberIds.map((memberId) => [memberId, names]))
}

function sizes(targets: Targets): number[] {
  return [...targets.values()].map(countOf).sort((left, right) => left - right)
}

/** Counts the partitions that have changed their owner. */
function moved(before: Targets, after: Targets): number {
  const owners = ownersOf(before)
  let count = 0
  for (const [partition, memberId] of ownersOf(after)) {
    const owner = owners.get(partition)
    if (owner !== undefined && owner !== memberId) count++
  }
  return count
}

function ownersOf(targets: Targets): Map<string, string> {
  const owners = new Map<string, string>()
  for (const [memberId, assignment] of targets) {
    for (const place of placesOf(assignment)) {
      if (owners.has(place)) throw new Error(`${place} has two owners`)
      owners.set(place, memberId)
    }
  }
  return owners
}

function placesOf(assignment: Assignment): string[] {
  return [...assignment].flatMap(([topic, partitions]) =>
    partitions.map((partition) => `${topic}-${partition}`),
  )
}

describe('uniform', () => {
  const { uniform } = assignors

  it('assigns every partition once, and the same number to each member', () => {
    const targets = uniform(membersOf(same(['t', 'u'], ['a', 'b', 'c'])), topics({ t: 5, u: 3 }))
    expect(sizes(targets)).toEqual([2, 3, 3])
    expect(ownersOf(targets).size).toBe(8)
  })

  it('moves only what a new member needs, and only what a leaving one had', () => {
    const counts = topics({ t: 12 })
    const three = uniform(membersOf(same(['t'], ['a', 'b', 'c'])), counts)
    const four = uniform(membersOf(same(['t'], ['a', 'b', 'c', 'd']), three), counts)
    expect(sizes(four)).toEqual([3, 3, 3, 3])
    expect(moved(three, four)).toBe(3)
    const again = uniform(membersOf(same(['t'], ['a', 'b', 'c']), four), counts)
    expect(sizes(again)).toEqual([4, 4, 4])
    expect(moved(four, again)).toBe(3)
  })

  it('returns the same object for members whose assignment has not changed', () => {
    const counts = topics({ t: 4 })
    const before = uniform(membersOf(same(['t'], ['a', 'b'])), counts)
    const after = uniform(membersOf(same(['t'], ['a', 'b']), before), counts)
    expect(after.get('a')).toBe(before.get('a'))
    expect(after.get('b')).toBe(before.get('b'))
  })

  it('respects subscriptions, and balances as far as they allow', () => {
    const counts = topics({ t: 4, u: 4 })
    const targets = uniform(membersOf({ a: ['t'], b: ['t', 'u'], c: ['u'] }), counts)
    expect(sizes(targets)).toEqual([2, 3, 3])
    expect(ownersOf(targets).size).toBe(8)
    expect([...targets.get('a')!.keys()]).toEqual(['t'])
    expect([...targets.get('c')!.keys()]).toEqual(['u'])
  })

  it('revokes partitions of topics that are no longer subscribed to, or do not exist', () => {
    const before: Targets = new Map([
      [
        'a',
        new Map([
          ['gone', [0]],
          ['t', [0, 9]],
        ]),
      ],
    ])
    const targets = uniform(membersOf({ a: ['t'] }, before), topics({ t: 1 }))
    expect(targets.get('a')).toEqual(new Map([['t', [0]]]))
  })

  it('leaves members without partitions if there are too few', () => {
    const targets = uniform(membersOf(same(['t'], ['a', 'b', 'c'])), topics({ t: 1 }))
    expect(sizes(targets)).toEqual([0, 0, 1])
  })

  it('handles a thousand members that join one by one, without needless moves', {
    tags: 'system',
  }, () => {
    const counts = topics({ t: 1_000 })
    const names: string[] = []
    let targets: Targets = new Map()
    let moves = 0
    for (let index = 0; index < 1_000; index++) {
      names.push(`member-${index}`)
      const before = targets
      targets = uniform(membersOf(same(['t'], names), before), counts)
      if (index % 50 === 0) moves += moved(before, targets)
    }
    expect(Math.max(...sizes(targets)) - Math.min(...sizes(targets))).toBeLessThanOrEqual(1)
    // Each new member that was checked took its share: 1,000 divided by 51, by 101, and so on.
    expect(moves).toBeLessThanOrEqual(75)
  })
})

describe('range', () => {
  const { range } = assignors

  it('assigns consecutive partitions to one member, and the same numbers of two topics', () => {
    const targets = range(membersOf(same(['t', 'u'], ['b', 'a'])), topics({ t: 3, u: 3 }))
    expect(targets.get('a')).toEqual(
      new Map([
        ['t', [0, 1]],
        ['u', [0, 1]],
      ]),
    )
    expect(targets.get('b')).toEqual(
      new Map([
        ['t', [2]],
        ['u', [2]],
      ]),
    )
  })

  it('sorts static members first, by instance id', () => {
    const [a, b] = membersOf(same(['t'], ['a', 'b']))
    const targets = range([a!, { ...b!, instanceId: 'one' }], topics({ t: 2 }))
    expect(targets.get('b')).toEqual(new Map([['t', [0]]]))
  })

  it('handles each topic separately when subscriptions differ', () => {
    const targets = range(membersOf({ a: ['t'], b: ['t', 'u'] }), topics({ t: 2, u: 2 }))
    expect(targets.get('a')).toEqual(new Map([['t', [0]]]))
    expect(targets.get('b')).toEqual(
      new Map([
        ['t', [1]],
        ['u', [0, 1]],
      ]),
    )
  })

  it('returns the same object for members whose assignment has not changed', () => {
    const counts = topics({ t: 4 })
    const before = range(membersOf(same(['t'], ['a', 'b'])), counts)
    expect(range(membersOf(same(['t'], ['a', 'b']), before), counts)).toEqual(before)
    expect(range(membersOf(same(['t'], ['a', 'b']), before), counts).get('a')).toBe(before.get('a'))
  })
})
