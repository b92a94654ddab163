import type { Obstacle } from '../../broker/quorum/start-watch.ts'
import type { NodePlan } from '../../launch/plan-cluster.ts'
import type { ServiceUrls } from '../../launch/table.ts'
import type { LogFormat, LogLevel } from '../options.ts'

export type ToNode = { readonly type: 'isolate' } | { readonly type: 'heal' } | StartOrder

/** What a node is to start. It is a message, since other users could read passwords in arguments. */
export interface StartOrder {
  readonly type: 'start'
  readonly plan: NodePlan
  readonly initFile: string | undefined
  readonly logLevel: LogLevel
  readonly logFormat: LogFormat
}

/**
 * Messages from a node to its supervisor: once that it listens, during the start which controllers
 * it waits for and how its init file loads, once when clients can connect or why they cannot, and
 * then every half second its view of the cluster.
 */
export type FromNode =
  | { readonly type: 'listening' }
  | { readonly type: 'failed'; readonly text: string }
  | { readonly type: 'waiting'; readonly obstacles: readonly Obstacle[] }
  | { readonly type: 'notice'; readonly text: string }
  | { readonly type: 'ready'; readonly isRehearsal?: boolean }
  | { readonly type: 'view'; readonly view: NodeView }

/** The cluster as one node sees it. */
export interface NodeView {
  /** -1 if there is no controller. */
  readonly controllerId: number
  /** Offset in the metadata log. The view with the highest offset is the latest. */
  readonly offset: number
  readonly voters: readonly number[]
  /** All registered brokers. */
  readonly brokers: readonly {
    readonly id: number
    readonly address: string
    readonly rack: string | null
    readonly isFenced: boolean
  }[]
  readonly topics: number
  readonly partitions: number
  /** Number of partitions by the id of their leader; -1 for those without a leader. */
  readonly leading: Readonly<Record<string, number>>
  /** The number of fully replicated partitions, keyed by their replica ids, such as "2,0,1". */
  readonly inSync: Readonly<Record<string, number>>
  /** Why the reporting node is not ready. */
  readonly whyNotReady: readonly string[]
  /** The URLs of the reporting node's services. */
  readonly serviceUrls?: ServiceUrls
}

export interface NodeExit {
  readonly code: number | null
  readonly signal: string | null
}

/** The process of a node, as its supervisor sees it. */
export interface NodeProcess {
  readonly pid: number
  readonly exited: Promise<NodeExit>
  tell(message: ToNode): void
  /** Returns false if the node does not support the signal. */
  signal(name: 'SIGTERM' | 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): boolean
}

/** Starts the process of a node. `heard` receives its messages. */
export type StartNode = (nodeId: number, heard: (message: FromNode) => void) => NodeProcess
