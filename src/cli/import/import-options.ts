import type { Clock, Disk, Logger, Random } from '../../env/env.ts'

export interface ImportOptions {
  readonly env: {
    readonly disk: Disk
    readonly clock: Clock
    readonly random: Random
    readonly logger: Logger
  }
  /** Log directories of the stopped brokers of one cluster. */
  readonly from: readonly string[]
  /** Path of the new data directory, which must be missing or empty. */
  readonly to: string
  /** The id of the new node. By default it is the node id of the first directory. */
  readonly nodeId: number | undefined
  /** Copies a file. Resolves when the copy is durable. */
  readonly copyFile: (from: string, to: string) => Promise<void>
}
