import { getHeapStatistics } from 'node:v8'
import { QueryError } from '../contract.ts'
import { mayForget } from '../plan/time-to-live.ts'
import { GROWTH, type Stage } from './stage.ts'

const MIB = 1024 * 1024
/** Below this size of state, no `Map` reaches V8's limit on the number of entries. */
const MAX_BYTES = 2048 * MIB

/**
 * Throws `QueryError` if the operators of a query take too much memory. Measuring walks over all
 * state, so it is done only when that may have grown by a large share.
 */
export function checkStateLimit(stages: readonly Stage[], memoryBytes: number): void {
  const limit = Math.min(memoryBytes, MAX_BYTES, getHeapStatistics().heap_size_limit / 2)
  const total = (of: 'sizeBytes' | 'growthBytes') =>
    stages.reduce((sum, stage) => sum + stage[of], 0)
  const size = total('sizeBytes')
  if (total('growthBytes') <= Math.min(GROWTH * size, 1.25 * limit - size)) return
  for (const stage of stages) if (stage.growthBytes > 0) stage.measure()
  if (total('sizeBytes') <= limit) return
  const reason = `the keys and rows that the query remembers need more than its ${Math.round(limit / MIB)} MiB of memory`
  const largest = stages.reduce((most, stage) => (stage.sizeBytes > most.sizeBytes ? stage : most))
  const ttl = mayForget(largest.plan) && largest.operator.expires
  const forget = ttl ? " forget idle keys with SET 'table.exec.state.ttl' = '1 d'," : ''
  const advice = `Raise the limit,${forget} or move to Flink (ottla sql --for flink)`
  throw new QueryError(`${reason}. ${advice}`)
}
