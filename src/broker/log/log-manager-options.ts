import type { BrokerConfig } from '../../config/broker-config.ts'
import type { StartThread } from '../../env/env.ts'
import type { LogDirectory } from './directories/log-directory.ts'
import type { LogEnv } from './log-context.ts'

export interface LogManagerOptions {
  readonly env: LogEnv
  readonly config: BrokerConfig
  readonly directories: readonly string[]
  readonly nodeId: number
  /** The cluster id; directories of another are refused. Default: theirs, else a new one. */
  readonly clusterId?: string | undefined
  /** Cluster id to use when the directories have none. */
  readonly newClusterId?: string | undefined
  /**
   * Folders that are managed elsewhere, such as the metadata log. The directory that has them is
   * used as the first.
   */
  readonly foreignFolders?: readonly string[]
  /**
   * True if no other node has the metadata log. If it is missing while other directories are in
   * use, `open` then rejects with `ForeignDirectory`.
   */
  readonly isAlone?: boolean
  /**
   * Called before anything in the directories changes, with the path of the first one. May reject
   * with the reason why nothing should. `isNew` is true if none of them belongs to a cluster yet.
   */
  readonly inspect?: (directory: string, isNew: boolean) => Promise<void>
  /**
   * Called as logs are opened at startup. `checkedBytes` is the amount of data that recovery has
   * read so far.
   */
  readonly onProgress?: (opened: number, total: number, checkedBytes: number) => void
  /** Called as logs are closed. */
  readonly onClosed?: (closed: number, total: number) => void
  readonly onDirectoryFailed?: (directory: LogDirectory) => void
  /**
   * Starts the compaction thread. Undefined if other threads cannot access the disk, as with
   * `--memory`.
   */
  readonly startCleaner?: StartThread | undefined
}
