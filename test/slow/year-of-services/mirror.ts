import { expect } from 'vitest'
import { eventually, Side } from '../../unit/mirror/side.ts'
import type { Part } from './year.ts'

const TOPICS = ['trades', 'symbols']

export const mirror: Part = async (year, oneIn) => {
  const { source, side } = year
  const atSource = await Side.at(source.bootstrapServers)
  // Nobody writes to `symbols` again, and its group has nothing more to commit.
  await source.createTopics(['trades', { name: 'symbols', configs: { 'retention.ms': -1 } }])
  await source.produce('symbols', ['tea', 'rice'])
  await atSource.commit('quotes', 'symbols', 1)
  await side.must(`mirror create old ${TOPICS.join(' ')} --source ${source.bootstrapServers}`)
  const contentOf = async (one: Side) =>
    Promise.all(TOPICS.map(async (name) => [await one.range(name), (await one.read(name)).values]))
  const copied = new Set<string>()

  return async () => {
    source.faults.clear()
    // The mirror gets no records while this rule holds, which may be longer than they are kept.
    const isCutOff = year.step > 0 && !year.isLast && !oneIn(3)
    if (isCutOff) {
      const rule = source.faults.add({ api: 'Fetch', action: { error: 'NOT_LEADER_OR_FOLLOWER' } })
      await eventually(() => rule.fired).toBeGreaterThan(0)
    }
    await source.produce('trades', [`trade ${year.step}`])
    await atSource.commit('traders', 'trades', year.step + 1)
    await eventually(() => side.committed('quotes', 'symbols')).toBe(1)
    if (isCutOff) return
    await eventually(() => contentOf(side).catch(String)).toEqual(await contentOf(atSource))
    await eventually(() => side.committed('traders', 'trades')).toBe(year.step + 1)
    for (const value of (await side.read('trades')).values) copied.add(value)
    const { topics, problems } = await side.mirror('old')
    const missed = topics.find(({ topic }) => topic === 'trades')?.missedRecords
    expect([problems, missed]).toEqual([[], year.step + 1 - copied.size])
  }
}
