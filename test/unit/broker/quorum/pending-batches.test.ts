import { expect, it } from 'vitest'
import type { MetadataRecord } from '#protocol'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { PendingBatches } from '../../../../src/broker/quorum/pending-batches.ts'

// So many fit between two snapshots.
const BATCHES = 200_000

it('applies a long log in time proportional to its length', () => {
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
  const startMs = performance.now()
  expect(pending.apply(BATCHES - 1, store)).toBe(100 * (BATCHES - 1))
  // Takes a fraction of a second. If each batch moved all later ones, it would be a minute.
  expect(performance.now() - startMs).toBeLessThan(10_000)
  expect(store.current.offset).toBe(BATCHES - 1)
  expect(pending.apply(BATCHES, store)).toBe(100)
})
