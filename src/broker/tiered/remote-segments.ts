import type { TopicConfig } from '../../config/topic-config.ts'
import type { Clock } from '../../env/env.ts'
import type { ObjectStore } from '../../env/object-store.ts'
import type { Log } from '../log/log.ts'
import type { MetadataView } from '../metadata/image.ts'
import type { ManifestEntry, RemoteSegment, RestoreAbort, StoredManifest } from './manifest.ts'
import type { PartitionPlace } from './object-keys.ts'
import type { Pages } from './pages.ts'
import type { RemoteReads } from './reading/remote-reads.ts'

/** A replica as tiered storage sees it. */
export interface TieredPartition {
  readonly topic: string
  readonly index: number
  readonly topicId: string
  readonly internal: boolean
  /** The local log, which is replaced when the replica moves to another log directory. */
  readonly log: Log
  readonly config: TopicConfig
  readonly isLeader: boolean
  /** True while the leader's log may turn out to be too short. The bucket must not follow it. */
  readonly isComparing?: boolean
  /** True if this broker stops, and acts for an epoch after which another one was elected. */
  readonly isReplaced?: boolean
  readonly leaderEpoch: number
  readonly leaderEpochStartOffset: number
  readonly leaderState?: { passEpoch(usedEpoch: number): void }
  readonly closed: boolean
  wakeReaders(): void
}

/** The store, and what else the tiered partitions of a broker share. */
export interface Bucket {
  readonly store: ObjectStore
  readonly pages: Pages
  readonly clock: Clock
  readonly metadata: MetadataView
  readonly reads: RemoteReads
}

/** A `RemoteLog` as its reader sees it. */
export interface RemoteSegments {
  readonly place: PartitionPlace
  readonly partition: TieredPartition
  readonly bucket: Bucket
  readonly store: ObjectStore
  readonly stored: StoredManifest | undefined
  readonly aborts: readonly RestoreAbort[]
  refresh(): Promise<void>
  segmentAt(offset: number): Promise<RemoteSegment>
  segments(
    fromOffset: number,
    isWanted?: (entry: ManifestEntry) => boolean,
  ): AsyncGenerator<RemoteSegment>
}
