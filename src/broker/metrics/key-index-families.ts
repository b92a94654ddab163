import { TimeBudget } from '../../env/time-budget.ts'
import type { BrokerContext } from '../api/request-context.ts'
import { counter, type Family, gauge, type Sample } from './exposition.ts'

/** Metrics of the key indexes of this broker's replicas. None if no topic has one. */
export async function keyIndexFamilies(broker: BrokerContext): Promise<readonly Family[]> {
  const indexes = [...broker.replicas.partitions()].flatMap(({ topic, index, log }) => {
    const { keyIndex } = log
    return keyIndex === undefined ? [] : [{ keyIndex, labels: { topic, partition: `${index}` } }]
  })
  if (indexes.length === 0) return []
  const keys: Sample[] = []
  const budget = new TimeBudget(broker.clock)
  for (const { keyIndex, labels } of indexes) {
    if (budget.isOver(true)) await budget.pause()
    const value = keyIndex.countKeys()
    if (value !== undefined) keys.push({ value, labels })
  }
  const each = (figure: 'isReady' | 'sizeBytes' | 'memoryBytes' | 'conflictCount') =>
    indexes.map(({ keyIndex, labels }) => ({ value: Number(keyIndex[figure]), labels }))
  return [
    gauge('ottla_key_index_ready', '0 while the key index is being built.', each('isReady')),
    gauge('ottla_key_index_keys', 'Keys whose last record is no tombstone.', keys),
    gauge('ottla_key_index_size_bytes', 'Bytes of the key index on disk.', each('sizeBytes')),
    gauge('ottla_key_index_memory_bytes', 'Bytes of it in memory.', each('memoryBytes')),
    counter(
      'ottla_key_index_conflicts_total',
      'Records that were refused because they expected another offset.',
      each('conflictCount'),
    ),
  ]
}
