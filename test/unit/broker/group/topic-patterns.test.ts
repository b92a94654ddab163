import { RE2JS } from 're2js'
import { expect, it, vi } from 'vitest'
import { TopicPatterns } from '../../../../src/broker/group/consumer/topic-patterns.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { ManualClock } from '../../manual-clock.ts'

it('keeps compiled patterns, but not one that takes megabytes', async () => {
  const compile = vi.spyOn(RE2JS, 'compile')
  const patterns = new TopicPatterns(new ManualClock(), new MetadataStore('c'))
  for (const regex of ['team-[a-z]+\\..*', 'a{1000}b{1000}']) {
    for (let i = 0; i < 2; i++) await patterns.resolve(regex, () => true)
  }
  expect(compile.mock.calls.map(([regex]) => regex)).toEqual([
    'team-[a-z]+\\..*',
    'a{1000}b{1000}',
    'a{1000}b{1000}',
  ])
})

it('gives up on a pattern that takes seconds to match, and lets others have their turn meanwhile', async () => {
  const clock = new ManualClock()
  // Each look at the clock is 10 ms later than the one before.
  let nowMs = 0
  vi.spyOn(clock, 'monotonicMs').mockImplementation(() => (nowMs += 10))
  const turns = vi.spyOn(clock, 'endOfTick')
  const store = new MetadataStore('c')
  const patterns = new TopicPatterns(clock, store)
  const addTopics = (count: number, offset: number) => {
    const ids = Array.from({ length: count }, (_, index) => `${offset}-${index}`)
    store.committed(
      ids.map((id) => ({ type: 'TopicRecord', name: id, topicId: id })),
      offset,
    )
  }
  addTopics(20, 1)
  expect((await patterns.resolve('.*', () => true)).topics).toHaveLength(20)
  expect(turns).toHaveBeenCalled()
  addTopics(1000, 2)
  await expect(patterns.resolve('.*', () => true)).rejects.toThrow('it takes too long to match')
})
