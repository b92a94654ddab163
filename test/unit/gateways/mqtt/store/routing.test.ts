import { describe, expect, it } from 'vitest'
import { mqttStoreKeys } from '../../../../../src/config/keys/mqtt-store.ts'
import { covers, overlap } from '../../../../../src/gateways/mqtt/model/filters.ts'
import { marksOf } from '../../../../../src/gateways/mqtt/routing/digests.ts'
import { Routes } from '../../../../../src/gateways/mqtt/routing/routes.ts'
import { isBefore, TopicTree } from '../../../../../src/gateways/mqtt/routing/topic-tree.ts'
import { LANES, spread } from '../../../../../src/gateways/mqtt/store/lanes.ts'

function paths(levels: readonly string[], depth: number): string[] {
  if (depth === 1) return [...levels]
  const shorter = paths(levels, depth - 1)
  return [...levels, ...levels.flatMap((first) => shorter.map((rest) => `${first}/${rest}`))]
}

const TOPICS = paths(['a', 'b', '', '$s'], 4).filter((topic) => topic !== '')
const PLAIN = paths(['a', '', '$s', '+'], 3)
const FILTERS = ['#', ...PLAIN.filter((each) => each !== ''), ...PLAIN.map((each) => `${each}/#`)]

/** Section 4.7 of the specification, as a regular expression. */
function matches(filter: string, topic: string): boolean {
  if (/^[+#]/.test(filter) && topic.startsWith('$')) return false
  const source = filter.replaceAll('$', '\\$').replaceAll('+', '[^/]*')
  return new RegExp(`^${source.replace('/#', '(/.*)?').replace('#', '.*')}$`).test(topic)
}

const MATCHED = new Map(FILTERS.map((each) => [each, TOPICS.filter((it) => matches(each, it))]))

function treeOf(keys: readonly string[]): TopicTree<string> {
  const tree = new TopicTree<string>()
  // Deleting must leave the others as they were.
  for (const key of keys) for (const each of [key, `${key}/x/y`]) tree.set(each, each)
  for (const key of keys) tree.delete(`${key}/x/y`)
  return tree
}

describe('matching', () => {
  it('finds the filters of each topic', () => {
    const tree = treeOf(FILTERS)
    for (const topic of TOPICS) {
      const expected = FILTERS.filter((filter) => MATCHED.get(filter)?.includes(topic))
      expect(tree.matching(topic).sort(), topic).toEqual(expected.sort())
    }
  })

  it('finds the topics of each filter', () => {
    const tree = treeOf(TOPICS)
    for (const [filter, topics] of MATCHED) {
      const found = [...tree.within(filter)].filter((topic) => topic !== undefined)
      expect(found, filter).toEqual(topics.toSorted((a, b) => (isBefore(a, b) ? -1 : 1)))
      const covered = TOPICS.filter((topic) => covers(filter.split('/'), topic.split('/')))
      expect(covered, filter).toEqual(topics)
    }
  })

  it('keeps its order while topics come and go', () => {
    const tree = treeOf(['d', 'b', 'f', 'a'])
    const found: string[] = []
    for (const topic of tree.within('+')) {
      if (topic !== undefined) found.push(topic)
      if (topic !== 'b') continue
      for (const gone of ['a', 'b', 'd']) tree.delete(gone)
      for (const added of ['e', 'aa', 'c']) tree.set(added, added)
    }
    expect(found).toEqual(['a', 'b', 'c', 'e', 'f'])
  })

  it('knows which filters have a topic in common', () => {
    const wrong = [...MATCHED].flatMap(([left, topics]) => {
      const own = new Set(topics)
      return FILTERS.filter(
        (right) =>
          overlap(left.split('/'), right.split('/')) !==
          MATCHED.get(right)?.some((topic) => own.has(topic)),
      ).map((right) => `${left} ${right}`)
    })
    // Only the empty topic, which is none, matches both.
    expect(wrong.sort()).toEqual(['+ /#', '/# +'])
  })

  it('gives a filter only marks that its topics have, and others to other topics', () => {
    const has = (topic: string, filter: string) =>
      marksOf(filter).every((mark) => marksOf(topic).includes(mark))
    const missed = [...MATCHED].filter(([filter, topics]) => !topics.every((it) => has(it, filter)))
    expect(missed).toEqual([])
    expect([has('a/1/x', 'a/2/#'), has('a/1/x', '+/+/y')]).toEqual([false, false])
  })

  it('takes the deepest topic there is', () => {
    const deep = '/'.repeat(65_535)
    const tree = treeOf([deep])
    expect([tree.matching(deep), [...tree.within('#')].filter(Boolean)]).toEqual([[deep], [deep]])
  })

  it('tells apart levels that are too long to be hashed', () => {
    const [kept, deleted] = ['a'.padStart(20_000, '$'), 'b'.padStart(20_000, '$')]
    const tree = treeOf([kept, deleted, '+'])
    tree.delete(deleted)
    expect([tree.matching(kept), tree.matching(deleted)]).toEqual([[kept], []])
    expect([tree.get(kept), ...[...tree.within(kept)].filter(Boolean)]).toEqual([kept, kept])
  })
})

describe('routes', () => {
  const routes = new Routes(
    [
      { filter: 'cars/+/speed', kafkaTopic: 'speeds' },
      { filter: 'cars/#', kafkaTopic: 'cars' },
    ],
    'mqtt',
  )

  it('give a topic to the first that matches, and a filter to all that may', () => {
    const topics = ['cars/1/speed', 'cars', 'bikes'].map((topic) => routes.kafkaTopicOf(topic))
    expect(topics).toEqual(['speeds', 'cars', 'mqtt'])
    const filters = ['cars/1/speed', '$share/g/cars/1/+', '+/1/fuel', '$SYS/#']
    expect(filters.map((filter) => routes.kafkaTopicsOf(filter).join())).toEqual([
      'speeds',
      'speeds,cars',
      'cars,mqtt',
      'mqtt',
    ])
  })

  it('are checked at the start', () => {
    const { check } = mqttStoreKeys['ottla.mqtt.routes']
    expect(check('a=b/+/#=x, #=y')).toBeUndefined()
    for (const bad of ['a', 'a#=x', 'a=', 'a=_ottla_mqtt', 'a=__consumer_offsets', 'a=b c']) {
      expect(check(bad), bad).toBeDefined()
    }
  })
})

it('spreads the lanes of a shared subscription by members, and gives each node one', () => {
  const shares = (members: Record<string, number>) =>
    Object.keys(members).map((run) => spread(members).filter((each) => each === run).length)
  expect(shares({ a: 1, b: 3 })).toEqual([3, LANES - 3])
  expect(shares({ a: 100, b: 1 })).toEqual([LANES - 1, 1])
})
