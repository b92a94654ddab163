import type { ConsumerRecord } from './consumer/consumer-records.ts'
import type { GroupCount } from './group-count.ts'
import { MIN_MEMBER_BYTES } from './member.ts'
import type { ShareRecord } from './share/share-records.ts'
import type { StreamsRecord } from './streams/streams-records.ts'

/** A record of a consumer, share or streams group. */
export type EpochRecord = ConsumerRecord | ShareRecord | StreamsRecord

/**
 * The types of record whose size clients control. Only they and `ASSIGNMENTS` are counted, since
 * all others are small.
 */
const CLIENT_SIZED: ReadonlySet<string> = new Set<EpochRecord['type']>([
  'member',
  'pattern',
  'share member',
  'streams member',
  'streams topology',
])
const ASSIGNMENTS: ReadonlySet<string> = new Set<EpochRecord['type']>([
  'target',
  'share target',
  'share partitions',
  'streams target',
])

interface Entry {
  readonly clientHost: string
  readonly bytes: number
}

/**
 * Tracks the memory that one group uses, per entry. Each entry is charged to the host of the client
 * that caused it.
 */
export class KeptMemory {
  readonly #count: GroupCount
  /** The memory by entry. An empty group has no map, since a broker may have very many. */
  #entries: Map<string, Entry> | undefined
  /** Host of the member stored last. Records that follow from it are charged to the same host. */
  #clientHost = ''

  constructor(count: GroupCount) {
    this.#count = count
  }

  bytesOf(key: string): number {
    return this.#entries?.get(key)?.bytes ?? 0
  }

  set(key: string, entry: Entry): void {
    this.delete(key)
    this.#entries ??= new Map()
    this.#entries.set(key, entry)
    this.#count.keep(entry.clientHost, entry.bytes)
  }

  delete(key: string): void {
    const entry = this.#entries?.get(key)
    if (entry === undefined) return
    this.#entries?.delete(key)
    if (this.#entries?.size === 0) this.#entries = undefined
    this.#count.keep(entry.clientHost, -entry.bytes)
  }

  clear(): void {
    for (const { clientHost, bytes } of this.#entries?.values() ?? []) {
      this.#count.keep(clientHost, -bytes)
    }
    this.#entries = undefined
  }

  /** Updates the memory usage after a record has been replayed. */
  replay(record: EpochRecord): void {
    if (!CLIENT_SIZED.has(record.type) && !ASSIGNMENTS.has(record.type)) return
    if (record.value === null) {
      this.delete(keyOf(record))
      return
    }
    if (typeof record.value === 'object' && 'clientHost' in record.value) {
      this.#clientHost = record.value.clientHost
    }
    this.set(keyOf(record), { clientHost: this.#clientHost, bytes: weightOf(record) })
  }

  /**
   * Throws if clients on that host may not use as much memory as the
   * records add. Assignments are counted, but never cause a refusal.
   */
  requireRoom(clientHost: string, records: readonly EpochRecord[]): void {
    let growthBytes = 0
    let isMember = true
    for (const record of records) {
      if (!CLIENT_SIZED.has(record.type)) continue
      const bytesBefore = this.bytesOf(keyOf(record))
      growthBytes += weightOf(record) - bytesBefore
      if ('memberId' in record && bytesBefore === 0) isMember = false
    }
    this.#count.requireMemory(clientHost, growthBytes, isMember)
  }
}

function keyOf(record: EpochRecord): string {
  if ('memberId' in record) return `${record.type}/${record.memberId}`
  return 'regex' in record ? `${record.type}/${record.regex}` : record.type
}

function weightOf(record: EpochRecord): number {
  if (record.value === null) return 0
  const bytes = bytesIn(record.value)
  return 'memberId' in record && CLIENT_SIZED.has(record.type)
    ? Math.max(MIN_MEMBER_BYTES, bytes)
    : bytes
}

/**
 * Estimates the memory of a value including derived data: subscriptions are also map keys, and
 * partitions appear in three lists.
 */
function bytesIn(value: unknown): number {
  if (typeof value === 'string') return 32 + 2 * value.length
  if (typeof value !== 'object' || value === null) return 48
  if (Buffer.isBuffer(value)) return 256 + value.length
  let bytes = 64
  for (const part of value instanceof Map ? value.entries() : Object.values(value)) {
    bytes += bytesIn(part)
  }
  return bytes
}
