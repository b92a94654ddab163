import type { Release } from '../../../src/config/like/releases.ts'
import type { Settings } from '../broker.ts'
import type { Partition } from '../client.ts'
import type { Scene } from './scene.ts'

/** The clients of a simulation, and their topics. */
export interface Cast {
  readonly partitions: readonly Partition[]
  /** Partitions in which records are deleted. */
  readonly trimmed: readonly Partition[]
  /**
   * Partitions with unclean leader election: they may lose records, but their replicas must not
   * differ in the end.
   */
  readonly unclean?: readonly Partition[]
  /** Partitions of the internal topics in which a cluster's coordinators keep their state. */
  readonly coordinators: readonly Partition[]
  /** Settings that the workload requires; they override drawn ones. */
  readonly settings: Settings
  /** The values of `ottla.like` under which the clients can work. Default: all. */
  readonly releases?: readonly Release[]
  /** How long a cluster is left alone before the last reading. Default: until transactions expire. */
  readonly settleMs?: number
  /** Creates the topics. */
  prepare(scene: Scene): Promise<void>
  /** Resolves when all clients have ended, some time after `scene.isEnding` is set. */
  work(scene: Scene, producersForgetThemselves: boolean): Promise<unknown>
  /** Reads everything after all faults have ended. */
  readAll(scene: Scene): Promise<void>
  /** Number of partitions of the internal topics in use. */
  coordinatorPartitions(settings: Settings): number
}
