import type { Clock, Logger } from '../../../env/env.ts'
import type { Access, Link } from '../model/sessions.ts'
import type { Feed } from '../routing/feed.ts'
import type { Origin } from '../routing/records.ts'
import type { Routes } from '../routing/routes.ts'
import type { Writer } from '../routing/writer.ts'
import type { Groups } from './groups.ts'
import type { Checkpoints } from './key-writer.ts'
import type { Lease } from './lease.ts'
import type { Losses, LossReason } from './losses.ts'
import type { MemoryKey } from './memory-limits.ts'
import type { MessageWriter } from './message-writer.ts'
import type { Nodes } from './nodes.ts'
import type { Receipts } from './receipts.ts'
import type { Retained } from './retained.ts'
import type { RetainedSearch } from './retained-search.ts'
import type { SessionTable } from './session-table.ts'
import type { StateLog } from './state-log.ts'

/** What the sessions of a node share. */
export interface StoreContext {
  /** The broker's clock, for expiry and will delays. A test may move it. */
  readonly clock: Clock
  readonly machineClock: Clock
  readonly logger: Logger
  readonly limits: {
    readonly maxInFlight: number
    readonly maxExpirySeconds: number
    readonly maxBytes: (key: MemoryKey) => number
  }
  readonly counts: { deliveries: number; subscriptions: number; subscriptionsBytes: number }
  readonly losses: Losses
  readonly routes: Routes
  readonly writer: Writer
  readonly feed: Feed
  readonly log: StateLog
  readonly nodes: Nodes
  readonly table: SessionTable
  readonly lease: Lease
  readonly retained: Retained
  readonly retainedSearch: RetainedSearch
  readonly messageWriter: MessageWriter
  readonly receipts: Receipts
  readonly checkpoints: Checkpoints
  readonly groups: Groups
}

/** A session with a connection, as `Inbound`, `Outbound` and `Outbox` see it. */
export interface ConnectedSession {
  readonly context: StoreContext
  readonly name: string
  readonly id: string
  readonly origin: Origin
  readonly link: Link
  readonly access: Access
  readonly isPersistent: boolean
  readonly isPresent: boolean
  /** False once the connection has ended. */
  readonly isOpen: boolean
  /** Notes that the session's state has changed. It is stored at the next checkpoint. */
  touch(): void
  /** Calls back when the session is stored or has ended, or at once if it is not persistent. */
  save(done: () => void): void
  /** Reports messages that the client does not get. */
  lose(reason: LossReason, count: number, fields: object): void
  /** Disconnects the client, because the cluster cannot serve it now. */
  fail(error: unknown): void
}
