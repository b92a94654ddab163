import { expect, it } from 'vitest'
import { LogShape } from '../../../../src/broker/quorum/log-shape.ts'
import { fetchedLog } from '../replica/small-logs.ts'

function shapeOf(log: string): LogShape {
  const shape = new LogShape()
  for (const mark of log) {
    const { lastFetchedEpoch, lastFetchedEpochId } = fetchedLog(mark)
    shape.appended(lastFetchedEpoch, 1, lastFetchedEpochId)
  }
  return shape
}

it.each([
  ['1122', '112', undefined],
  ['1122', '11222', { epoch: 2, endOffset: 4 }],
  ['1122', '111', { epoch: 1, endOffset: 2 }],
  ['1122', '11b', { epoch: 1, endOffset: 2 }],
  ['1133', '1b', { epoch: 1, endOffset: 2 }],
])('a leader with %s answers %s with %o, also from a snapshot', (own, other, end) => {
  const shape = shapeOf(own)
  const { fetchOffset, lastFetchedEpoch, lastFetchedEpochId } = fetchedLog(other)
  const standing = () => shape.standingOf(fetchOffset, lastFetchedEpoch, lastFetchedEpochId)
  expect(standing()).toEqual(end ? { kind: 'diverging', end } : { kind: 'valid' })
  const id = { endOffset: own.length, epoch: shape.lastEpoch }
  shape.replaced(id, shape.history.entries)
  expect(standing()).toEqual(end ? { kind: 'diverging', end } : { kind: 'snapshot', id })
})

it.each([
  ['1122', false],
  ['1123', false],
  ['---3', false],
  ['11bb', true],
  ['11cc', true],
  ['1', true],
])('that %s lacks the committed records 112 is %s', (other, isLacking) => {
  const { recentEpochs, fetchOffset } = fetchedLog(other)
  expect(shapeOf('1122').history.isLackedBy(recentEpochs, fetchOffset, 3)).toBe(isLacking)
})

it('remembers the last thousand epochs', () => {
  const shape = new LogShape()
  for (let epoch = 1; epoch <= 1_005; epoch++) shape.appended(epoch, 1, epoch)
  expect(shape.history.entries[0]).toEqual({ epoch: 6, startOffset: 5, id: 6 })
})
