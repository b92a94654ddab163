import type { BrokerConfig } from '../../config/broker-config.ts'
import { type BrokerKey, brokerKeyRows } from '../../config/keys.ts'
import { formatValue } from '../../config/value.ts'
import type { TimeBudget } from '../../env/time-budget.ts'
import type { MetadataView } from '../metadata/image.ts'
import type { Partition } from '../replica/partition.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import { keyedRecords, packBatches } from './batches.ts'
import type { Content, Pairs } from './format.ts'
import type { Part } from './part.ts'

/** High watermarks, by topic id. */
export type Ends = Map<string, [partition: number, endOffset: number][]>

export interface BrokerSources {
  readonly brokerId: number
  readonly config: BrokerConfig
  readonly metadata: MetadataView
  readonly replicas: ReplicaManager
}

/** Matches the settings, besides topic defaults, that decide what data a broker keeps where. */
const KEEPING = /^(offsets\.retention\.minutes|ottla\.schema\.registry\.topic|remote\.log\..*)$/

/**
 * Returns a broker's part of the backup: the ends of partitions, as far as it knows them, which
 * show a restore what it lacks, and the settings that keep a restored cluster from deleting data.
 */
export function brokerPart(
  key: string,
  sources: BrokerSources,
  knowsEnd: (partition: Partition) => boolean,
): Part {
  const { brokerId, config, metadata, replicas } = sources
  const settings = keepingSettings(config.withoutDynamic())
  let looks = 0
  return {
    key,
    isUrgent: false,
    version: () => looks++,
    async content(budget) {
      const ends: Ends = new Map()
      for (const partition of [...replicas.partitions()]) {
        const { topicId, index, highWatermark } = partition
        if (knowsEnd(partition))
          ends.getOrInsertComputed(topicId, () => []).push([index, highWatermark])
        if (budget.isOver()) await budget.pause()
      }
      const epoch = metadata.current.brokers.get(brokerId)?.brokerEpoch ?? 0
      return brokerContent(epoch, settings, ends, budget)
    },
  }
}

export async function brokerContent(
  epoch: number,
  settings: Pairs,
  ends: Ends,
  budget: TimeBudget,
): Promise<Content> {
  function* records() {
    for (const [topicId, ofTopic] of ends) {
      yield { key: Buffer.from(topicId), value: Buffer.from(JSON.stringify(ofTopic)) }
    }
  }
  const batches = await packBatches('the list of partitions', records(), budget)
  return { epoch, offset: 0, settings, batches }
}

export function endsIn({ batches }: Content): Ends {
  const records = batches.flatMap((batch) => [...keyedRecords(batch)])
  return new Map(records.map(({ key, value }) => [String(key), JSON.parse(String(value))]))
}

export function isKeepingKey(key: string): key is BrokerKey {
  const row = brokerKeyRows.get(key)
  if (row === undefined || row.type === 'password') return false
  return row.topicKey !== undefined || KEEPING.test(key)
}

function keepingSettings(config: BrokerConfig): Pairs {
  return [...brokerKeyRows].flatMap(([key, row]) => {
    if (!isKeepingKey(key) || !config.isSet(key)) return []
    const text = formatValue(row, config.get(key))
    return text === null ? [] : [[key, text] as const]
  })
}
