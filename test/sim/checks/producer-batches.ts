import type { History, SeenBatch } from '../history.ts'

/**
 * Batches of idempotent producers in the final reading, in offset order, by partition and producer.
 */
export function batchesByProducer(history: History): Map<string, SeenBatch[]> {
  const seen = new Map<string, SeenBatch & { readonly key: string }>()
  for (const { key, phase, batches } of history.ok('poll')) {
    if (phase !== 'final') continue
    // Records deleted by retention during the reading leave a gap, which is allowed.
    const start = history.logStart(key)
    for (const batch of batches) {
      // Control batches have no sequence.
      if (batch.marker === undefined && batch.producerId >= 0 && batch.baseOffset >= start)
        seen.set(`${key} ${batch.baseOffset}`, { key, ...batch })
    }
  }
  const inOrder = [...seen.values()].sort((a, b) => a.baseOffset - b.baseOffset)
  return Map.groupBy(
    inOrder,
    ({ key, producerId, producerEpoch }) => `${key}, producer ${producerId} epoch ${producerEpoch}`,
  )
}
