import type { Log } from '../../src/broker/log/log.ts'
import { batchesOf } from '../../src/broker/log/wal/format.ts'
import { baseOffsetOf, isControl, isTransactional, producerIdOf } from '../../src/records/batch.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../src/records/codecs/codec.ts'
import { recordsOf } from '../../src/records/decompress.ts'
import { readMarker } from '../../src/records/transaction-marker.ts'
import type { SimBroker } from './broker.ts'
import { keyOf, type Partition } from './client.ts'

/** The line that a follower logs when it gives up a compacted log and copies it again. */
export const COPIES_AGAIN = /is copied again/

export function copiesAgainOn(nodes: readonly SimBroker[]): string[] {
  return nodes.flatMap(({ logger }) => logger.lines.filter((line) => COPIES_AGAIN.test(line)))
}

interface Written {
  readonly key: string
  readonly offset: number
  readonly value: string | undefined
}

/**
 * Loads a log up to `endOffset` as a coordinator or a consumer with read_committed would. Returns a
 * line for each key that has a value, and for each producer with an open transaction.
 */
export function stateOf(batches: Iterable<Buffer>, endOffset: number): string[] {
  const latest = new Map<string, Written>()
  const open = new Map<number, Written[]>()
  const apply = (records: readonly Written[]) => {
    for (const record of records) {
      if (record.offset > (latest.get(record.key)?.offset ?? -1)) latest.set(record.key, record)
    }
  }
  for (const batch of batches) {
    if (baseOffsetOf(batch, 0) >= endOffset) break
    const producerId = producerIdOf(batch, 0)
    if (isControl(batch, 0)) {
      const marker = readMarker(batch, 0)
      if (marker?.committed) apply(open.get(producerId) ?? [])
      if (marker !== undefined) open.delete(producerId)
    } else if (isTransactional(batch, 0)) {
      open.set(producerId, [...(open.get(producerId) ?? []), ...recordsIn(batch)])
    } else apply(recordsIn(batch))
  }
  const values = [...latest.values()].filter(({ value }) => value !== undefined)
  return [
    ...values.map(({ key, value, offset }) => `${key} = ${value} at ${offset}`),
    ...[...open.keys()].map((producerId) => `an open transaction of producer ${producerId}`),
  ]
}

function recordsIn(batch: Buffer): Written[] {
  const records: Written[] = []
  const text = (bytes: Buffer | null) => bytes?.toString('latin1').replace(/[^ -~]+/g, '.')
  for (const cursor = recordsOf(batch, 0, DEFAULT_DECOMPRESSION_LIMITS); cursor.next();) {
    const offset = baseOffsetOf(batch, 0) + cursor.offsetDelta
    const key = `${text(cursor.key())} (${cursor.key()?.toString('hex')})`
    records.push({ key, offset, value: text(cursor.value()) })
  }
  return records
}

/** Returns undefined while files of the log are being replaced, or lack committed records. */
export function storedStateOf({ disk }: SimBroker, log: Log): string[] | undefined {
  const { highWatermark, writtenOffset, isOpen, damage } = log
  if (!isOpen || damage.length > 0 || writtenOffset < highWatermark) return undefined
  const contents: Buffer[] = []
  for (const segment of log.compaction.segmentsToClean()) {
    const bytes =
      segment.writtenBytes === 0 ? Buffer.alloc(0) : disk.readWhole(segment.path('.log'))
    if (bytes === undefined || bytes.length < segment.writtenBytes) return undefined
    contents.push(bytes.subarray(0, segment.writtenBytes))
  }
  const state = stateOf(
    contents.flatMap((bytes) => [...batchesOf(bytes)]),
    highWatermark,
  )
  return [...state, `the last stable offset ${log.stableOffset}`]
}

/**
 * Throws if a leader and a follower that it counts as in sync give different states at the same high
 * watermark. Returns the number of followers that it has compared.
 */
export function requireSameState(nodes: readonly SimBroker[], partition: Partition): number {
  let count = 0
  for (const [leaderId, leader] of nodes.entries()) {
    const led = leader.replicaOf(partition)
    if (!led?.isLeader) continue
    for (const follower of led.inSyncReplicas.map((id) => nodes[id]!)) {
      const replica = follower.replicaOf(partition)
      const follows = replica?.leaderId === leaderId && replica.leaderEpoch === led.leaderEpoch
      if (follower === leader || !follows || replica.highWatermark !== led.highWatermark) continue
      const ours = storedStateOf(leader, led.log)
      const theirs = storedStateOf(follower, replica.log)
      if (ours === undefined || theirs === undefined) continue
      count++
      const only = (node: SimBroker, one: string[], other: string[]) =>
        one.filter((line) => !other.includes(line)).map((line) => `only ${node.name} has ${line}`)
      const lines = [...only(leader, ours, theirs), ...only(follower, theirs, ours)]
      if (lines.length === 0) continue
      throw new Error(`in-sync-replicas-load-alike: in ${keyOf(partition)}, ${lines.join('; ')}`)
    }
  }
  return count
}
