import type { BrokerConfig } from '../config/broker-config.ts'
import type { Clock, Env, PeerLocation, StartThread } from '../env/env.ts'
import type { LogLevels } from '../env/log-levels.ts'
import type { OpenObjectStore } from '../env/object-store.ts'
import type { ApiTable } from './api/api-row.ts'
import type { StartMirroring } from './mirror/mirrors.ts'
import type { OnWaiting } from './quorum/start-watch.ts'
import type { NodeEndpoint } from './quorum/voter-set.ts'
import type { StartSchemaValidator } from './replica/produce/schema-checks.ts'

export interface BrokerOptions {
  readonly env: Env
  /**
   * Clock for connections: request timeouts and idle time. Defaults to the clock of `env`; a
   * separate one is needed if that clock can be stopped or moved, which must not affect
   * connections.
   */
  readonly connectionClock?: Clock | undefined
  /**
   * Clock for all that nodes do with each other: the quorum, heartbeats and replication. Defaults
   * to the clock of `env`. If that one jumps, nodes must not take each other for dead. Nodes
   * that are given this clock share a process, so none of them sleeps alone.
   */
  readonly clusterClock?: Clock | undefined
  /**
   * For nodes in one process, which fail only when a test tells them to: reports whether a node is
   * stopped or isolated. Any other is not taken for dead when it is slow.
   */
  readonly mayFail?: ((nodeId: number) => boolean) | undefined
  /**
   * How often to ask the controller while entering or leaving service. For nodes in one process,
   * where a request costs little and a test waits.
   */
  readonly lifecyclePollMs?: number
  readonly config: BrokerConfig
  /**
   * Replaces the table of APIs, for example by one that wraps each handler to observe it or to
   * inject faults.
   */
  readonly apis?: ApiTable | undefined
  /** Log directories. The first one also contains the metadata log. */
  readonly dataDirs: readonly string[]
  /** Reports the progress of long work during the start. */
  readonly onProgress?: (step: string, done: number, total: number, checkedBytes: number) => void
  /** Says what the start does or waits for from now on, once the logs are open. */
  readonly onStep?: (step: string) => void
  /** Says what a stop does or waits for from now on, and how far it has come with that. */
  readonly onStopStep?: (
    step: string,
    count?: { readonly done: number; readonly total: number },
  ) => void
  /** Called every few seconds while the start waits for other controllers. */
  readonly onWaiting?: OnWaiting | undefined
  /** The leader of the quorum, if an earlier attempt of this start has found it. */
  readonly knownLeader?: NodeEndpoint
  /** Resolves to an error with which a start that is still going on shall fail. */
  readonly abandoned?: Promise<Error> | undefined
  /** Levels of the logger in `env`, if clients may change them. */
  readonly logLevels?: LogLevels
  /** Limit of open files for this process, if known. */
  readonly openFiles?: number | undefined
  /** The name by which other machines reach this one. Default: localhost. */
  readonly hostname?: string
  /** Tells whether an address may be the host of this container. */
  readonly peerLocationOf?: (address: string) => PeerLocation | undefined
  /** Reads files that the configuration names, such as key and trust stores. */
  readonly readFile?: (path: string) => Buffer
  /** Reads a file on another thread, for the key and trust stores that listeners reload. */
  readonly readFileAsync?: (path: string) => Promise<Buffer>
  /** Opens the bucket, if the configuration names one. */
  readonly openObjectStore?: OpenObjectStore
  /** Loads the code that connects to the sources of mirrors, once there is one. */
  readonly startMirroring?: StartMirroring
  /** Loads the code that knows schemas. Without it, topics that validate them take no records. */
  readonly startSchemaValidator?: StartSchemaValidator
  /** Starts threads that compact logs. Without it, compaction runs between requests. */
  readonly startCleaner?: StartThread | undefined
  /** Starts threads that check large compressed batches. Without it, the event loop does. */
  readonly startChecker?: StartThread | undefined
  /** Number of processor cores that this process may use. Default: 1. */
  readonly cores?: number
  /** Measures the heap. Absent if the process belongs to an application. */
  readonly heapUse?: (() => { used: number; max: number }) | undefined
}

/** Stands in for `BrokerOptions.readFile` if there is none, and always throws. */
export function noFile(path: string): never {
  throw new Error(`this broker has no access to files, such as ${path}`)
}
