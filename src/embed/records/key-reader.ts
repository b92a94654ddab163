import { ErrorCode, isRetriable, KafkaError } from '#protocol'
import { readCommittedKey } from '../../broker/replica/fetch/read-key.ts'
import type { KeyQuery } from '../../broker/replica/partition.ts'
import { NotYet } from '../../env/until.ts'
import { noKeyIndexMessage } from '../../records/expected-offset.ts'
import { partitionOfKey } from '../../records/key-partition.ts'
import type { HistoryOptions } from '../contract/contract.ts'
import { refusal } from '../contract/refusal.ts'
import type { ClusterView } from '../view/cluster-view.ts'
import type { RecordFields } from '../view/record-reader.ts'

const ALL = Number.MAX_SAFE_INTEGER

export function queryOf(call: 'get' | 'history', options: HistoryOptions): Omit<KeyQuery, 'key'> {
  const { asOf, fromOffset, limit = ALL } = options
  const shared = { asOfMs: asOf, maxBytes: ALL }
  if (call === 'get') return { maxRecords: 1, ...shared }
  return { maxRecords: limit, fromOffset, oldestFirst: true, ...shared }
}

/** Reads a key's records directly from its leader's log, so that fault rules do not apply. */
export async function readKey(
  view: ClusterView,
  name: string,
  query: KeyQuery,
): Promise<RecordFields[] | NotYet> {
  const { key } = query
  const topic = view.topic(name)
  const partition = partitionOfKey(key, 0, key.length, topic.partitions.length)
  requireKeyIndex(view, name)
  const leader = view.leader(topic, partition)
  if (leader instanceof NotYet) return leader
  const records: RecordFields[] = []
  const node = view.running.find(({ brokerId }) => brokerId === leader.leaderId)
  if (node === undefined) return new NotYet(`the leader of ${name}-${partition} does not run`)
  try {
    await node.misplacedKeys.requireNoneOf(leader, key)
    for (let { fromOffset } = query; records.length < query.maxRecords;) {
      const maxRecords = query.maxRecords - records.length
      const page = await readCommittedKey(leader, { ...query, maxRecords, fromOffset })
      for (const { offset, timestampMs: timestamp, value, headers } of page.records) {
        records.push({ topic: name, partition, offset, timestamp, key, value, headers })
        fromOffset = offset + 1
      }
      if (!page.hasMore) break
    }
    return records
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    // INVALID_REQUEST is retried, since the leader may not have applied `ottla.key.index` yet.
    const passes = isRetriable(error.code) || error.code === ErrorCode.INVALID_REQUEST
    if (passes) return new NotYet(`${name}-${partition}: ${error.message}`)
    throw refusal(error.code, error.message)
  }
}

/** Throws `KafkaError` unless the topic has `ottla.key.index`. */
export function requireKeyIndex(view: ClusterView, name: string): void {
  if (view.newest.config.topicConfig(view.topic(name).configs)['ottla.key.index']) return
  throw refusal(ErrorCode.INVALID_REQUEST, noKeyIndexMessage(name))
}
