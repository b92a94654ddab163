/**
 * Debezium sends a changed key as a delete and a create, whose unchanged TOAST values are only in
 * the old row. So the sink gives that row the new key, where the order of the records allows it.
 */
import { parseExactJson } from '../../../../base/json/exact-json.ts'
import { partitionKey } from '../../../../client/topic-partition.ts'
import { headerBytes } from '../../converters/java-text.ts'
import type { SinkRecord } from '../../data/record.ts'
import type { Data } from '../../data/schema.ts'

export interface Ordered {
  /** The records of the batch, reordered only across partitions. */
  readonly records: readonly SinkRecord[]
  /** The deletes that move their row, with its new key. */
  readonly newKeys: ReadonlyMap<SinkRecord, Data>
}

const NEW_KEY = '__debezium.newkey'
const OLD_KEY = '__debezium.oldkey'

/**
 * Finds the deletes that move their row. In a topic with several partitions, the records of the new
 * key may be far ahead or behind, so a row moves only if this batch has both the delete and the
 * create.
 */
export function withKeyChanges(
  records: readonly SinkRecord[],
  hasOnePartition: (topic: string) => boolean,
): Ordered {
  const deletes = records.filter(hasNewKey)
  const apart = deletes.filter(({ origin }) => !hasOnePartition(origin.topic))
  const partners = apart.length === 0 ? new Map<SinkRecord, SinkRecord>() : pairs(apart, records)
  const ordered = partners.size === 0 ? records : interleaved(records, partners)
  const newKeys = new Map<SinkRecord, Data>()
  for (const record of deletes) {
    const moves = partners.has(record) || hasOnePartition(record.origin.topic)
    const key = moves ? parsed(headerOf(record, NEW_KEY) ?? '') : undefined
    if (key !== undefined) newKeys.set(record, key)
  }
  return { records: ordered, newKeys }
}

export function hasNewKey(record: SinkRecord): boolean {
  return headerOf(record, NEW_KEY) !== undefined
}

function headerOf({ headers }: SinkRecord, name: string): string | undefined {
  const value = headers.length === 0 ? null : headers.find(({ key }) => key === name)?.data.value
  return Buffer.isBuffer(value) ? value.toString() : undefined
}

function parsed(text: string): Data | undefined {
  try {
    return { schema: null, value: parseExactJson(text) }
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}

/** Pairs the delete and the create of each key change. The result maps each to the other. */
function pairs(deletes: readonly SinkRecord[], records: readonly SinkRecord[]) {
  const own = (record: SinkRecord) => headerBytes(record.key)?.toString()
  const waiting = new Map<string, SinkRecord[]>()
  for (const record of deletes.toReversed()) {
    const change = JSON.stringify([record.origin.topic, own(record), headerOf(record, NEW_KEY)])
    waiting.getOrInsertComputed(change, () => []).push(record)
  }
  const partners = new Map<SinkRecord, SinkRecord>()
  for (const create of records) {
    const oldKey = headerOf(create, OLD_KEY)
    if (oldKey === undefined) continue
    const deleted = waiting.get(JSON.stringify([create.origin.topic, oldKey, own(create)]))?.pop()
    if (deleted !== undefined) partners.set(deleted, create).set(create, deleted)
  }
  return partners
}

/**
 * Merges the partitions so that each delete is directly followed by its create, and each partition
 * keeps its order. A pair for which that is impossible is removed from `partners`.
 */
function interleaved(records: readonly SinkRecord[], partners: Map<SinkRecord, SinkRecord>) {
  const partitionOf = ({ origin }: SinkRecord) => partitionKey(origin)
  const stacks = Map.groupBy(records.toReversed(), partitionOf)
  const ordered: SinkRecord[] = []
  const waiting = new Set<SinkRecord>()
  const ready = [...stacks.values()]
  while (ordered.length < records.length) {
    const stack = ready.pop()
    if (stack === undefined) {
      const [stuck] = waiting
      if (stuck === undefined) break
      partners.delete(partners.get(stuck) ?? stuck)
      partners.delete(stuck)
      waiting.delete(stuck)
      ready.push(stacks.get(partitionOf(stuck)) ?? [])
      continue
    }
    for (let record = stack.at(-1); record !== undefined; record = stack.at(-1)) {
      const partner = partners.get(record)
      const others: SinkRecord[] = (partner && stacks.get(partitionOf(partner))) ?? stack
      if (partner === undefined || others === stack) {
        ordered.push(record)
      } else if (waiting.delete(partner)) {
        const isDelete = headerOf(record, NEW_KEY) !== undefined
        ordered.push(...(isDelete ? [record, partner] : [partner, record]))
        others.pop()
        ready.push(others)
      } else {
        waiting.add(record)
        break
      }
      stack.pop()
    }
  }
  return ordered
}
