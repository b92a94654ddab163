import { encodeMetadataRecord, type MetadataRecord } from '#protocol'
import { brokerKeyRows } from '../../config/keys.ts'
import type { TimeBudget } from '../../env/time-budget.ts'
import type { RecordToBuild } from '../../records/build.ts'
import { imageRecords } from '../metadata/image-records.ts'
import { ConfigResourceType } from '../metadata/metadata-image.ts'
import type { MetadataStore } from '../metadata/metadata-store.ts'
import { packBatches } from './batches.ts'
import type { Content } from './format.ts'
import type { Part } from './part.ts'

/** Returns the part with topics, configs, users, ACLs, quotas, features and producer ids. */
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
  const batches = await packBatches('the metadata', lasting(records), budget)
  return { epoch: 0, offset, mirrors: mirrors.length === 0 ? undefined : mirrors, batches }
}

/** Yields the records to back up, without those of machines and without leaders and ISRs. */
function* lasting(records: Iterable<MetadataRecord>): Generator<RecordToBuild, undefined> {
  for (const record of records) {
    if (record.type === 'RegisterBrokerRecord' || isOfMachine(record)) continue
    // Mirrors are left out, since they have the credentials of other clusters. Their topics are
    // restored as ordinary ones.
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

/** Reports whether a record is a config of one machine, such as a key store or its password. */
function isOfMachine(record: MetadataRecord): boolean {
  if (record.type !== 'ConfigRecord' || record.resourceType !== ConfigResourceType.BROKER) {
    return false
  }
  const row = brokerKeyRows.get(record.key ?? '')
  return record.resourceName !== '' && row?.dynamic !== 'cluster'
}
