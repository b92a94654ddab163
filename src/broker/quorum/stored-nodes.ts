import { join } from 'node:path'
import type { MetadataRecord, RegisterBrokerRecord } from '#protocol'
import { type Clock, type Disk, DiskError } from '../../env/env.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import { offsetOfName } from '../log/segments/file-names.ts'
import { votersOf } from './control-records.ts'
import { MetadataLogError } from './metadata-log-error.ts'
import { metadataBatches } from './record-batches.ts'
import { SnapshotFiles } from './snapshot-files.ts'
import type { Voter } from './voter-set.ts'

export interface StoredNodes {
  readonly voters: readonly Voter[]
  readonly brokers: ReadonlyMap<number, RegisterBrokerRecord>
}

/**
 * Returns the nodes that the folder of a metadata log names, and changes no file. It reads up to
 * the first damage, which is left for the opening of the log to report.
 */
export function storedNodes(disk: Disk, clock: Clock, directory: string): StoredNodes {
  let voters: readonly Voter[] = []
  const brokers = new Map<number, RegisterBrokerRecord>()
  const take = (records: readonly MetadataRecord[]) => {
    for (const record of records) {
      if (record.type === 'RegisterBrokerRecord') brokers.set(record.brokerId, record)
      if (record.type === 'UnregisterBrokerRecord') brokers.delete(record.brokerId)
    }
  }
  try {
    const snapshot = new SnapshotFiles({ disk, clock, logger: quietLogger, directory }).readNewest()
    voters = snapshot?.voters?.voters ?? []
    take(snapshot?.records ?? [])
    const names = disk.list(directory).map(({ name }) => name)
    for (const name of names.filter((each) => offsetOfName(each, '.log') !== undefined).sort()) {
      const bytes = disk.readWhole(join(directory, name)) ?? Buffer.alloc(0)
      for (const batch of metadataBatches(bytes, name)) {
        if (batch.endOffset <= (snapshot?.id.endOffset ?? 0)) continue
        for (const record of batch.control) voters = votersOf(record)?.voters ?? voters
        take(batch.records())
      }
    }
  } catch (error) {
    if (!(error instanceof MetadataLogError || error instanceof DiskError)) throw error
  }
  return { voters, brokers }
}
