import type { Log } from '../../../../src/broker/log/log.ts'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import type { Disk } from '../../../../src/env/env.ts'
import { baseOffsetOf, baseTimestampOf, isControl } from '../../../../src/records/batch.ts'
import { type BatchToBuild, buildBatch } from '../../../../src/records/build.ts'
import { recompress, recordsOf } from '../../../../src/records/decompress.ts'
import type { SeededRandom } from '../../../sim/seeded-random.ts'
import { readAll, type TestEnv, TOPIC_ID, topicConfig } from './harness.ts'

const limits = { maxBytes: 1 << 27, maxRatio: 1000 }
const MAX_RECORDS = 40
const MAX_VALUE_BYTES = 60
const DELETE_SHARE = 5

export interface StoredRecord {
  readonly offset: number
  readonly key: string | undefined
  readonly value: string | undefined
  readonly timestampMs: number
}

export async function recordsIn(log: Log): Promise<StoredRecord[]> {
  const records: StoredRecord[] = []
  for (const { bytes } of await readAll(log)) {
    if (isControl(bytes, 0)) continue
    const cursor = recordsOf(bytes, 0, limits)
    while (cursor.next()) {
      records.push({
        offset: baseOffsetOf(bytes, 0) + cursor.offsetDelta,
        key: cursor.key()?.toString(),
        value: cursor.value()?.toString(),
        timestampMs: baseTimestampOf(bytes, 0) + cursor.timestampDelta,
      })
    }
  }
  return records
}

export function keyed(
  records: readonly (readonly [string, string | null])[],
): BatchToBuild['records'] {
  return records.map(([key, value]) => ({
    key: Buffer.from(key),
    value: value === null ? null : Buffer.from(value),
  }))
}

/** The logs of a broker with one compacted partition, and the records it should contain. */
export class CompactedLog<D extends Disk> {
  readonly env: TestEnv<D>
  readonly #brokerConfig: BrokerConfig
  readonly #overrides: Record<string, string>
  logs!: LogManager
  log!: Log
  /** The latest record of each key. */
  readonly newest = new Map<string, StoredRecord>()
  /** All records ever appended, by offset. */
  readonly appended = new Map<number, StoredRecord>()

  constructor(
    env: TestEnv<D>,
    overrides: Record<string, string> = {},
    broker: Record<string, string> = {},
  ) {
    this.env = env
    this.#brokerConfig = BrokerConfig.of(broker)
    this.#overrides = { 'cleanup.policy': 'compact', ...overrides }
  }

  async start(): Promise<void> {
    const { env } = this
    const config = this.#brokerConfig
    this.logs = await LogManager.open({ env, config, directories: ['/data'], nodeId: 1 })
    const settings = topicConfig(this.#overrides)
    this.log = await this.logs.create('t', 0, TOPIC_ID, {
      config: () => settings,
      flushPolicy: () => 'os',
      onProgress: () => undefined,
      highWatermark: () => Number.POSITIVE_INFINITY,
    })
  }

  append(batch: BatchToBuild, codecId = 0): number {
    const built = buildBatch(batch)
    const bytes = codecId === 0 ? built : recompress(built, codecId, -1, limits)
    const result = this.log.append(bytes, 'client', 0)
    if (result.errorCode !== 0) throw new Error(`append answers ${result.errorCode}`)
    for (const [index, { key, value, timestampMs }] of batch.records.entries()) {
      const record = {
        offset: result.baseOffset + index,
        key: key?.toString(),
        value: value?.toString(),
        timestampMs: timestampMs ?? batch.timestampMs,
      }
      this.appended.set(record.offset, record)
      if (record.key !== undefined) this.newest.set(record.key, record)
    }
    return result.baseOffset
  }

  /** Appends a random batch, and returns the number of its records. */
  appendRandom(random: SeededRandom, keys: number): number {
    const nowMs = this.env.clock.now()
    const records = Array.from({ length: 1 + random.below(MAX_RECORDS) }, () => ({
      key: Buffer.from(`key-${random.below(keys)}`),
      value: random.below(DELETE_SHARE) === 0 ? null : random.bytes(random.below(MAX_VALUE_BYTES)),
      timestampMs: nowMs - random.below(10_000),
      headers: random.below(4) === 0 ? [{ key: 'h', value: random.bytes(3) }] : [],
    }))
    this.append({ records, timestampMs: nowMs }, random.below(3) === 0 ? 1 + random.below(4) : 0)
    return records.length
  }

  async cleanAll(): Promise<void> {
    while (await this.logs.cleanOne());
  }

  /** Compares the log with the expected records, and returns the differences. */
  async defects(): Promise<string[]> {
    const defects: string[] = []
    const left = new Map<string, StoredRecord>()
    let offset = -1
    for (const record of await recordsIn(this.log)) {
      if (record.offset <= offset) defects.push(`${record.offset} behind ${offset}`)
      offset = record.offset
      const original = this.appended.get(record.offset)
      if (JSON.stringify(original) !== JSON.stringify(record)) {
        defects.push(`${JSON.stringify(record)} was ${JSON.stringify(original)}`)
      }
      left.set(record.key ?? '', record)
    }
    for (const [key, record] of this.newest) {
      const found = left.get(key)
      if (found?.offset === record.offset) continue
      // If the latest record is a tombstone, the key may be missing altogether.
      if (found === undefined && record.value === undefined) continue
      defects.push(`${key}: ${JSON.stringify(found)} instead of ${JSON.stringify(record)}`)
    }
    return defects
  }
}
