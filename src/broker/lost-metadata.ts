import type { MetadataRecord } from '#protocol'
import type { Logger } from '../env/env.ts'
import type { TruncatedRecords } from './log/deletion/truncated-records.ts'
import type { LostMetadata } from './quorum/raft-driver-options.ts'

/** Keeps a copy of metadata that clients may rely on. Rejects with the errors of the disk. */
export async function setMetadataAside(
  truncated: TruncatedRecords,
  logger: Logger,
  { log, offset, records }: LostMetadata,
): Promise<void> {
  const types = new Set(records.filter((each) => !isDecidedAgain(each)).map(({ type }) => type))
  if (types.size === 0) return
  const folder = await truncated.setAside(log, offset)
  logger.error(
    { offset, types: [...types], folder },
    'the controller lacks metadata that may have been committed; it is set aside; see docs/operating/recovery.md',
  )
}

/** Reports whether a record only says who runs and leads. A cluster that goes down ends with those. */
function isDecidedAgain(record: MetadataRecord): boolean {
  if (record.type === 'PartitionChangeRecord') return record.replicas === undefined
  return record.type === 'RegisterBrokerRecord' || record.type === 'BrokerRegistrationChangeRecord'
}
