import { RE2JS } from 're2js'
import { afterEach, expect, it, vi } from 'vitest'
import type { TopicFilter } from '../../../../src/broker/group/consumer/consumer-requests.ts'
import { TopicPatterns } from '../../../../src/broker/group/consumer/topic-patterns.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { ManualClock } from '../../manual-clock.ts'

const ORDINARY = '.*\\.(orders|payments)\\..*'
const COSTLY = '(?:.?){1000}x'
const { matches } = RE2JS.prototype

afterEach(() => vi.restoreAllMocks())

/** A cluster in which every tenth topic has orders, and in which each name takes time to match. */
function clusterWith(topicCount: number, msOfName: (name: string) => number = () => 0) {
  const [clock, store] = [new ManualClock(), new MetadataStore('c')]
  const matched = vi.spyOn(RE2JS.prototype, 'matches').mockImplementation(function (
    this: RE2JS,
    name,
  ) {
    clock.advance(msOfName(`${name}`))
    return this.pattern() !== COSTLY && matches.call(this, name)
  })
  const create = (...names: string[]) =>
    store.committed(
      names.map((name) => ({ type: 'TopicRecord', name, topicId: name })),
      store.current.offset,
    )
  const nameOf = (_: unknown, index: number) => `team.${index % 10 ? 'logs' : 'orders'}.${index}`
  create(...Array.from({ length: topicCount }, nameOf))
  const patterns = new TopicPatterns(clock, store)
  const topicsOf = (regex: string, maySee: TopicFilter = () => true) =>
    patterns.resolve(regex, maySee, ({ topics }) => topics)
  return { clock, store, patterns, matched, create, topicsOf }
}

it('keeps compiled patterns, but not one that takes megabytes', async () => {
  const compile = vi.spyOn(RE2JS, 'compile')
  const { create, topicsOf } = clusterWith(1)
  for (const regex of ['team-[a-z]+\\..*', 'a{1000}b{1000}']) {
    await topicsOf(regex)
    create(`after-${regex.length}`)
    await topicsOf(regex)
  }
  expect(compile.mock.calls.map(([regex]) => regex)).toEqual([
    'team-[a-z]+\\..*',
    'a{1000}b{1000}',
    'a{1000}b{1000}',
  ])
})

it.each([60, 600])('matches each topic once for %i members with one pattern', async (count) => {
  const { matched, topicsOf } = clusterWith(200)
  const together = await Promise.all(Array.from({ length: count }, () => topicsOf(ORDINARY)))
  const later = await topicsOf(ORDINARY)
  expect(later).toHaveLength(20)
  expect(later).toEqual(later.toSorted())
  expect(together).toEqual(Array(count).fill(later))
  expect(matched).toHaveBeenCalledTimes(200)
})

it('gives each member of a shared match only the topics that it may see', async () => {
  const { topicsOf } = clusterWith(20)
  const seen = [(name: string) => name.endsWith('.0'), () => true, () => false]
  expect(await Promise.all(seen.map((maySee) => topicsOf(ORDINARY, maySee)))).toEqual([
    ['team.orders.0'],
    ['team.orders.0', 'team.orders.10'],
    [],
  ])
})

it('matches again when the names of the topics have changed, and only then', async () => {
  const { store, matched, create, topicsOf } = clusterWith(5)
  await topicsOf(ORDINARY)
  const change = { resourceType: 2, resourceName: 'team.logs.1', key: 'retention.ms', value: '1' }
  store.committed([{ type: 'ConfigRecord', ...change }], store.current.offset)
  expect(await topicsOf(ORDINARY)).toEqual(['team.orders.0'])
  expect(matched).toHaveBeenCalledTimes(5)
  store.committed([{ type: 'RemoveTopicRecord', topicId: 'team.orders.0' }], store.current.offset)
  create('team.payments.0')
  expect(await topicsOf(ORDINARY)).toEqual(['team.payments.0'])
})

it('lets the members that have waited for a match take turns with other requests', async () => {
  const { clock, patterns } = clusterWith(10)
  let [joined, mostInTurn] = [0, 0]
  const join = () => {
    clock.advance(4)
    joined++
  }
  const members = Array.from({ length: 30 }, () => patterns.resolve(ORDINARY, () => true, join))
  while (joined < members.length) {
    const before = joined
    await new Promise((resolve) => setImmediate(resolve))
    mostInTurn = Math.max(mostInTurn, joined - before)
  }
  expect(mostInTurn).toBe(3)
})

it('gives up on a pattern that takes seconds to match, and lets others have their turn meanwhile', async () => {
  const { clock, topicsOf } = clusterWith(1_000, () => 3)
  const turns = vi.spyOn(clock, 'endOfTick')
  await expect(topicsOf(COSTLY)).rejects.toThrow('it takes too long to match')
  expect(turns.mock.calls.length).toBeGreaterThan(100)
})

it('does not charge a pattern for others that are matched beside it', async () => {
  // Each takes 1.5 s.
  const { topicsOf } = clusterWith(1_000, () => 1.5)
  const all = ['a', 'b', 'c'].map((letter) => topicsOf(`${letter}{1000}|team.logs.1`))
  expect(await Promise.all(all)).toEqual(Array(3).fill(['team.logs.1']))
})

it('does not charge a pattern for a time in which the process stood still', async () => {
  const { topicsOf } = clusterWith(100, (name) => (name === 'team.logs.1' ? 5_000 : 0))
  expect(await topicsOf(ORDINARY)).toHaveLength(10)
})
