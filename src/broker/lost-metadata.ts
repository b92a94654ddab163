import type { MetadataRecord } from '#protocol'
import type { Logger } from '../env/env.ts'
import type { TruncatedRecords } from './log/deletion/truncated-records.ts'
import type { LostMetadata } from './quorum/raft-driver-options.ts'

const COMMITTED =
  'the controller lacks metadata that may have been committed; it is set aside; see docs/operating/recovery.md'
const UNCONFIRMED =
  'the controller lacks metadata that is not known to be committed; it is set aside; see docs/operating/recovery.md'

/** Keeps a copy of metadata that clients may rely on. Rejects with the errors of the disk. */
export async function setMetadataAside(
  truncated: TruncatedRecords,
  logger: Logger,
  { log, offset, records, isCommitted }: LostMetadata,
): Promise<void> {
  const types = new Set(records.filter((each) => !isDecidedAgain(each)).map(({ type }) => type))
  const kind = isCommitted ? 'truncated' : 'unconfirmed'
  const folder = types.size === 0 ? undefined : await truncated.setAside(log, offset, kind)
  const fields = { offset, types: [...types], folder }
  if (isCommitted) truncated.owedCopy = kind
  if (isCommitted) logger.error(fields, COMMITTED)
  else if (types.size > 0) logger.warn(fields, UNCONFIRMED)
}

/** Reports whether a record only says who runs and leads. A cluster that goes down ends with those. */
function isDecidedAgain(record: MetadataRecord): boolean {
  if (record.type === 'PartitionChangeRecord') return record.replicas === undefined
  return record.type === 'RegisterBrokerRecord' || record.type === 'BrokerRegistrationChangeRecord'
}
