import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { Subtopology, Topology } from '../../../../src/broker/group/streams/streams-records.ts'
import { planTopics } from '../../../../src/broker/group/streams/streams-topics.ts'
import { GroupWorld } from './group-world.ts'
import { ownTopic } from './streams-client.ts'

function topologyOf(...subtopologies: readonly Partial<Subtopology>[]): Topology {
  return {
    epoch: 0,
    subtopologies: subtopologies.map((subtopology, index) => ({
      subtopologyId: String(index),
      sourceTopics: [],
      sourceTopicRegex: [],
      stateChangelogTopics: [],
      repartitionSinkTopics: [],
      repartitionSourceTopics: [],
      copartitionGroups: [],
      ...subtopology,
    })),
  }
}

function plan(topology: Topology, existing: Readonly<Record<string, number>>) {
  const world = new GroupWorld()
  for (const [name, count] of Object.entries(existing)) world.createTopic(name, count)
  const { problem, missing, taskCounts } = planTopics(topology, world.metadata.current.topicsByName)
  return {
    status: problem?.statusCode,
    detail: problem?.statusDetail,
    missing: Object.fromEntries(missing.map(({ name, partitionCount }) => [name, partitionCount])),
    taskCounts: Object.fromEntries(taskCounts),
  }
}

const joined = { sourceTopicRegex: [], sourceTopics: [0], repartitionSourceTopics: [0] }

describe('planTopics', () => {
  it('gives repartition topics as many partitions as their largest source, over several steps', () => {
    const topology = topologyOf(
      { repartitionSourceTopics: [ownTopic('first')], repartitionSinkTopics: ['second'] },
      { sourceTopics: ['a', 'b'], repartitionSinkTopics: ['first'] },
      { repartitionSourceTopics: [ownTopic('second')], stateChangelogTopics: [ownTopic('state')] },
    )
    const missing = { first: 6, second: 6, state: 6 }
    expect(plan(topology, { a: 2, b: 6 })).toMatchObject({ status: 3, missing })
    const taskCounts = { 0: 6, 1: 6, 2: 6 }
    expect(plan(topology, { a: 2, b: 6, ...missing })).toMatchObject({ missing: {}, taskCounts })
  })

  it('gives a repartition topic as many partitions as the topic it is joined with', () => {
    const topology = topologyOf(
      { sourceTopics: ['wide'], repartitionSinkTopics: ['own'] },
      {
        sourceTopics: ['narrow'],
        repartitionSourceTopics: [ownTopic('own')],
        copartitionGroups: [joined],
      },
    )
    expect(plan(topology, { wide: 8, narrow: 2 }).missing).toEqual({ own: 2 })
  })

  it('reports joined topics with different numbers of partitions', () => {
    const both = topologyOf({
      sourceTopics: ['a', 'b'],
      copartitionGroups: [{ ...joined, sourceTopics: [0, 1], repartitionSourceTopics: [] }],
    })
    expect(plan(both, { a: 2, b: 3 })).toMatchObject({
      status: 2,
      detail: 'Following topics do not have the same number of partitions: [{a=2, b=3}]',
    })
    const fixed = topologyOf(
      { sourceTopics: ['a'], repartitionSinkTopics: ['own'] },
      {
        sourceTopics: ['a'],
        repartitionSourceTopics: [ownTopic('own', {}, 5)],
        copartitionGroups: [joined],
      },
    )
    expect(plan(fixed, { a: 2 }).status).toBe(2)
  })

  it('reports an existing internal topic with too few partitions', () => {
    const topology = topologyOf({ sourceTopics: ['a'], stateChangelogTopics: [ownTopic('state')] })
    expect(plan(topology, { a: 2, state: 1 })).toMatchObject({ status: 2, taskCounts: {} })
  })

  it.each([
    ['a loop', { repartitionSourceTopics: [ownTopic('own')], repartitionSinkTopics: ['own'] }],
    ['a topic nobody writes to', { repartitionSourceTopics: [ownTopic('own')] }],
    ['a join with nothing', { sourceTopics: ['a'], copartitionGroups: [joined] }],
  ])('refuses %s', (_, subtopology) => {
    expect(() => plan(topologyOf(subtopology), { a: 1 })).toThrow(
      expect.objectContaining({ code: ErrorCode.STREAMS_INVALID_TOPOLOGY }),
    )
  })
})
