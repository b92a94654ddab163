import { encodeMetadataRecord, type MetadataRecord } from '#protocol'
import { brokerKeyRows } from '../../config/keys.ts'
import type { TimeBudget } from '../../env/time-budget.ts'
import type { RecordToBuild } from '../../records/build.ts'
import { imageRecords } from '../metadata/image-records.ts'
import { ConfigResourceType } from '../metadata/metadata-image.ts'
import type { MetadataStore } from '../metadata/metadata-store.ts'
import { packed } from './batches.ts'
import type { Content } from './format.ts'
import type { Part } from './part.ts'

/** Topics, configs, users, ACLs, quotas, features and the next producer id. */
export function metadataPart(key: string, metadata: MetadataStore): Part {
  return {
    key,
    isUrgent: true,
    version: () => metadata.current.offset,
    content(budget) {
      const image = metadata.current
      const mirrors = [...image.mirrors.values()].flatMap(({ name, isStopped }) =>
        isStopped ? [] : name,
      )
      return metadataContent(imageRecords(image), image.offset, mirrors, budget)
    },
  }
}

export async function metadataContent(
  records: Iterable<MetadataRecord>,
  offset: number,
  mirrors: readonly string[],
  budget: TimeBudget,
): Promise<Content> {
  const batches = await packed('the metadata', lasting(records), budget)
  return { epoch: 0, offset, mirrors: mirrors.length === 0 ? undefined : mirrors, batches }
}

/** Leaves out what describes the machines, and what changes with each follower that lags. */
function* lasting(records: Iterable<MetadataRecord>): Generator<RecordToBuild, undefined> {
  for (const record of records) {
    if (record.type === 'RegisterBrokerRecord' || isOfMachine(record)) continue
    // Mirrors have the credentials of other clusters. Their topics are restored as ordinary ones.
    if (record.type === 'MirrorRecord' || record.type === 'MirroredTopicRecord') continue
    yield { key: null, value: encodeMetadataRecord(withoutState(record)) }
  }
}

function withoutState(record: MetadataRecord): MetadataRecord {
  if (record.type !== 'PartitionRecord') return record
  const { type, topicId, partitionIndex, leaderEpoch, replicas = [], addingReplicas = [] } = record
  const former = replicas.filter((id) => !addingReplicas.includes(id))
  const nobody = { inSyncReplicas: [], leaderId: -1, partitionEpoch: 0 }
  return { type, topicId, partitionIndex, leaderEpoch, replicas: former, ...nobody }
}

/** Such as the key store of a listener, with its password. */
function isOfMachine(record: MetadataRecord): boolean {
  if (record.type !== 'ConfigRecord' || record.resourceType !== ConfigResourceType.BROKER) {
    return false
  }
  const row = brokerKeyRows.get(record.key ?? '')
  return record.resourceName !== '' && row?.dynamic !== 'cluster'
}
