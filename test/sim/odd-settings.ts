import { brokerKeyRows } from '../../src/config/keys.ts'
import type { Settings } from './broker.ts'
import type { SeededRandom } from './seeded-random.ts'

/**
 * Keys whose odd values would, as documented, delete what the checks rely on or stop the workload.
 */
const NOT_DRAWN: ReadonlySet<string> = new Set([
  // Delete records and offsets.
  'log.retention.ms',
  'log.retention.bytes',
  'offsets.retention.minutes',
  // Expire producers.
  'producer.id.expiration.ms',
  'ottla.producer.ids.per.partition.max',
  // Reject requests.
  'message.max.bytes',
  'delete.topic.enable',
  'group.max.size',
  'ottla.partitions.per.broker.max',
])

/** Draws a value for some of the keys; the others keep their defaults. */
export function drawSettings(random: SeededRandom): Settings {
  const settings: Record<string, string> = {}
  for (const [key, { odd }] of brokerKeyRows) {
    if (odd === undefined || NOT_DRAWN.has(key)) continue
    const value = random.pick(odd)
    if (random.oneIn(4)) settings[key] = String(value)
  }
  // Small segments, so that a run has several of them.
  if (random.oneIn(2)) settings['log.segment.bytes'] = String(random.pick([256, 1_000, 4_000]))
  return settings
}
