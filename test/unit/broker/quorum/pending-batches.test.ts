import { expect, it } from 'vitest'
import type { MetadataRecord } from '#protocol'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { PendingBatches } from '../../../../src/broker/quorum/pending-batches.ts'

const BATCHES = 1_000

/** Returns how many elements the work has moved by taking others out of their arrays. */
function elementsMovedBy(work: () => void): number {
  let moved = 0
  const { shift, splice } = Array.prototype
  // Not with Vitest's spies, which call `shift` themselves.
  const counting = (method: (...rest: never[]) => unknown) =>
    function (this: unknown[], ...rest: never[]) {
      moved += this.length
      return method.apply(this, rest)
    }
  Object.assign(Array.prototype, { shift: counting(shift), splice: counting(splice) })
  try {
    work()
  } finally {
    Object.assign(Array.prototype, { shift, splice })
  }
  return moved
}

it('applies a long log without moving the later batches for each one', () => {
  const pending = new PendingBatches()
  for (let offset = 0; offset < BATCHES; offset++) {
    const record: MetadataRecord = {
      type: 'ProducerIdsRecord',
      brokerId: 1,
      brokerEpoch: 1,
      nextProducerId: offset,
    }
    const records = () => [record]
    pending.add({ baseOffset: offset, endOffset: offset + 1, sizeBytes: 100, records })
  }
  const store = new MetadataStore('a cluster')
  let appliedBytes = 0
  const moved = elementsMovedBy(() => {
    appliedBytes = pending.apply(BATCHES - 1, store)
  })
  expect(moved).toBeLessThan(10 * BATCHES)
  expect(appliedBytes).toBe(100 * (BATCHES - 1))
  expect(store.current.offset).toBe(BATCHES - 1)
  expect(pending.apply(BATCHES, store)).toBe(100)
})
