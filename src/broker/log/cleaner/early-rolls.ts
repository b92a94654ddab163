import type { BrokerConfig } from '../../../config/broker-config.ts'
import {
  isInternalTopic,
  OFFSETS_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
} from '../../../config/internal-topics.ts'
import { groupKeys } from '../../../config/keys/group.ts'
import { KIB, MINUTE_MS } from '../../../config/keys/row.ts'
import { ownTopic } from '../../../config/own-topics.ts'
import type { Clock } from '../../../env/env.ts'
import type { Log } from '../log.ts'
import type { Segment } from '../segments/segment.ts'
import { hasMaxLag } from './cleanable.ts'

/** A smaller segment is loaded in less time than the syncs of a compaction take. */
const MIN_ROLL_BYTES = 256 * KIB
/**
 * The time for which a service's record replaces no earlier one. Services need recent history:
 * they look for a record whose response was lost, and pass changes on to clients.
 */
const SERVICE_LAG_MS = MINUTE_MS

const SEGMENT_KEYS = new Map([
  [OFFSETS_TOPIC, 'offsets.topic.segment.bytes' as const],
  [TRANSACTIONS_TOPIC, 'transaction.state.log.segment.bytes' as const],
  [SHARE_STATE_TOPIC, 'share.coordinator.state.topic.segment.bytes' as const],
])

/**
 * Rolls the active segment of an internal topic or a state topic once it is larger than the rest of
 * its log, so that it can be compacted. A load then reads about twice what compaction keeps. A log
 * that cannot be compacted gets one further segment each time that its size doubles.
 */
export class EarlyRolls {
  readonly #clock: Clock
  readonly #config: BrokerConfig
  readonly #rolledAtMs = new WeakMap<Log, number>()

  constructor(clock: Clock, config: BrokerConfig) {
    this.#clock = clock
    this.#config = config
  }

  async rollIfDue(log: Log): Promise<void> {
    if (log.sizeBytes < MIN_ROLL_BYTES || !hasDefaultSegments(log)) return
    const active = log.compaction.segmentsToClean().at(-1)
    if (active === undefined || log.damage.length > 0) return
    if (active.sizeBytes <= Math.max(MIN_ROLL_BYTES, log.sizeBytes - active.sizeBytes)) return
    // Without this pause, a busy log would keep the cleaner at work all the time.
    const pauseMs = lagMsOf(log) + this.#config.get('log.cleaner.backoff.ms')
    const atMs = this.#clock.monotonicMs()
    if (atMs < (this.#rolledAtMs.get(log) ?? Number.NEGATIVE_INFINITY) + pauseMs) return
    this.#rolledAtMs.set(log, atMs)
    await log.compaction.seal()
  }

  /** Returns the start of the first segment that is too recent to be compacted, or infinity. */
  firstRecentOffset(log: Log): number {
    if (!hasDefaultSegments(log) || hasMaxLag(log.config)) return Number.POSITIVE_INFINITY
    const nowMs = this.#clock.now()
    // The clock may have been set back.
    const isRecent = ({ appendedMs }: Segment) => Math.abs(nowMs - appendedMs) < lagMsOf(log)
    const segments = log.compaction.segmentsToClean()
    // A start takes a segment's time from its file, which compaction has written.
    const dirty = segments.filter(
      ({ baseOffset }) => baseOffset >= log.compaction.cleanerCheckpoint,
    )
    return dirty.find(isRecent)?.baseOffset ?? Number.POSITIVE_INFINITY
  }
}

function lagMsOf({ topic }: Log): number {
  return isInternalTopic(topic) ? 0 : SERVICE_LAG_MS
}

/** Reports whether the topic is one of Ottla's own, and nobody has changed its segment size. */
function hasDefaultSegments({ topic, config }: Log): boolean {
  const key = SEGMENT_KEYS.get(topic)
  const usual = key ? groupKeys[key].default : ownTopic(topic)?.configs?.['segment.bytes']
  return config['segment.bytes'] === usual
}
