import { createHash } from 'node:crypto'
import type { ReceivedRecord } from '../../client/received-records.ts'
import { type CompactionData, type KeysData, shareOf } from './report.ts'
import { bytesOf } from './stratum-reader.ts'

/**
 * A key longer than `KEPT_BYTES` is kept as its start, its end and a digest. The end matters
 * because Kafka Connect's keys differ only there.
 */
const [START_BYTES, KEPT_BYTES] = [16, 48]
const MOST_FREQUENT = 5

/** A key in one partition, which is what compaction sees. */
export interface KeyState {
  /** The size of the key's latest record, or 0 for a tombstone. */
  keptBytes: number
  strata: number
  lastStratum: number
  /** The digests of the fields of the key's previous record, which `FieldShares` maintains. */
  digests?: number[]
}

/** How records are spread over keys, and what compaction would leave of them. */
export class KeyCounts {
  readonly #records = new Map<string, number>()
  readonly #states = new Map<string, KeyState>()
  #withKey = 0
  #withoutKey = 0
  #bytes = 0

  /** Counts a record, and returns its key's state. A partition's records must come in order. */
  add(record: ReceivedRecord, stratum: number): KeyState | undefined {
    if (record.key === null) {
      this.#withoutKey++
      return undefined
    }
    const id = idOf(record.key)
    this.#withKey++
    this.#bytes += bytesOf(record)
    this.#records.set(id, (this.#records.get(id) ?? 0) + 1)
    const state = this.#states.getOrInsertComputed(`${record.partition}:${id}`, () => ({
      keptBytes: 0,
      strata: 0,
      lastStratum: -1,
    }))
    state.keptBytes = record.value === null ? 0 : bytesOf(record)
    if (state.lastStratum !== stratum) state.strata++
    state.lastStratum = stratum
    return state
  }

  keys(): KeysData {
    let top: (readonly [id: string, records: number])[] = []
    for (const entry of this.#records) {
      if (entry[1] <= (top[MOST_FREQUENT - 1]?.[1] ?? 1)) continue
      top = [...top, entry].sort((left, right) => right[1] - left[1]).slice(0, MOST_FREQUENT)
    }
    const all = this.#withKey + this.#withoutKey
    return {
      distinct: this.#records.size,
      recordsWithoutKey: this.#withoutKey,
      mostFrequent: top.map(([id, records]) => ({
        key: textOf(id),
        records,
        share: shareOf(records, all),
      })),
    }
  }

  /**
   * Estimates what compaction would save. `sampled` is the share of the sampled partitions' records
   * that is in the sample. Missed keys are estimated from those seen in one and in two sampled
   * slices (Chao and Lin, 2012). Counting records instead would fail where a key's records are
   * adjacent.
   */
  compaction(sampled: number): CompactionData | null {
    if (this.#withKey === 0) return null
    let [kept, once, twice] = [0, 0, 0]
    for (const { keptBytes, strata } of this.#states.values()) {
      kept += keptBytes
      if (strata === 1) once++
      if (strata === 2) twice++
    }
    const isOpen = sampled < 1 && once > 0
    const missed = isOpen ? once ** 2 / (2 * twice + (once * sampled) / (1 - sampled)) : 0
    const keptOfTopic = kept * (1 + missed / this.#states.size)
    return {
      measuredSaving: shareOf(this.#bytes - kept, this.#bytes),
      estimatedSaving: shareOf(this.#bytes - Math.min(kept, keptOfTopic * sampled), this.#bytes),
    }
  }
}

function idOf(key: Buffer): string {
  if (key.length <= KEPT_BYTES) return key.toString('latin1')
  const end = key.toString('latin1', key.length - (KEPT_BYTES - START_BYTES))
  const digest = createHash('sha256').update(key).digest('base64')
  return key.toString('latin1', 0, START_BYTES) + end + digest
}

function textOf(id: string): string {
  const bytes = Buffer.from(id.slice(0, KEPT_BYTES), 'latin1')
  const isCut = id.length > KEPT_BYTES
  const parts = isCut ? [bytes.subarray(0, START_BYTES), bytes.subarray(START_BYTES)] : [bytes]
  // Drop the remains of characters that were split where the key was shortened.
  const text = parts.join('…').replace(/\ufffd?\u2026\ufffd{0,3}/, '…')
  if (!/[\p{Cc}\ufffd]/u.test(text)) return text
  return `0x${parts.map((part) => part.toString('hex')).join('…')}`
}
