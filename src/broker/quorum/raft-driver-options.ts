import type { MetadataRecord } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Env } from '../../env/env.ts'
import type { Log } from '../log/log.ts'
import type { Peers } from '../peer/peers.ts'
import type { AdaptiveTimeouts } from './adaptive-timeouts.ts'
import type { LastLeader } from './last-leader.ts'
import type { QuorumPlace } from './quorum-config.ts'
import type { SoleVoterGuard } from './sole-voter-guard.ts'
import type { OnWaiting } from './start-watch.ts'

/** The end of the metadata log, which a leader lacks that was elected without this node. */
export interface LostMetadata {
  readonly log: Log
  readonly offset: number
  readonly records: readonly MetadataRecord[]
  /** True if this node has seen some of the records committed. */
  readonly isCommitted: boolean
}

export interface RaftDriverOptions {
  readonly env: Env
  readonly config: BrokerConfig
  /** The log directory that contains the metadata log, `__cluster_metadata-0`. */
  readonly directory: string
  readonly clusterId: string
  readonly nodeId: number
  /** Id of that log directory, from its meta.properties. */
  readonly directoryId: string
  /** True if the directory has not changed since a `stop` that resolved to true. */
  readonly wasClean?: boolean
  /** Called at the start, when the ports of the listeners are known. */
  readonly place: () => QuorumPlace
  readonly peers: Peers
  readonly lastLeader?: LastLeader
  readonly timeouts?: AdaptiveTimeouts | undefined
  /** Undefined if no other node can know the address of this one from an earlier run. */
  readonly guard?: SoleVoterGuard | undefined
  /** Called before records are truncated that may have been committed. It is retried if it rejects. */
  readonly setAside?: (lost: LostMetadata) => Promise<void>
  /** Called once if the metadata log can no longer be written. The broker must then stop. */
  readonly failed: (error: Error) => void
  /** Called every few seconds while the start waits for other controllers. */
  readonly onWaiting?: OnWaiting | undefined
}
