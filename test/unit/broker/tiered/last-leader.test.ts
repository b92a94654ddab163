import { expect, it } from 'vitest'
import { knowsEndWithoutLeader } from '../../../../src/broker/tiered/last-leader.ts'

it.each([
  ['an eligible replica without uncommitted records', {}, true],
  ['a follower of a leader, which may have taken more', { leaderId: 2 }, false],
  ['a replica that has fallen behind', { elr: [2] }, false],
  ['a replica whose last record may be committed', { highWatermark: 4 }, false],
  ['a replica whose disk has failed', { closed: true }, false],
])('the end of a partition, for %s', (_, changes, isKnown) => {
  const usual = { leaderId: -1, elr: [2, 1], highWatermark: 5, closed: false }
  const { leaderId, elr, highWatermark, closed } = { ...usual, ...changes }
  const partition = { topicId: 't', index: 0, closed, log: { highWatermark, logEndOffset: 5 } }
  const image = { topicsById: new Map([['t', { partitions: [{ leaderId, elr }] }]]) }
  expect(knowsEndWithoutLeader(partition, image, 1)).toBe(isKnown)
})
