import type { BrokenInvariant } from '../../base/assert.ts'
import type { Clock } from '../../env/env.ts'
import type { ReadScratch } from '../../wire/frame-decoder.ts'
import type { FrameMemory } from '../../wire/frame-memory.ts'
import type { HeaderReader } from '../../wire/header-reader.ts'
import type { BrokerContext } from '../api/request-context.ts'
import type { ClientQuotas } from '../quota/client-quotas.ts'
import type { ApiEntry } from './api-entries.ts'
import type { BurstQueue } from './burst-queue.ts'
import type { CloseReason } from './closing-log.ts'
import type { Forwarder } from './forwarder.ts'
import type { ServerLimits } from './server-limits.ts'

/** The server as its connections see it. */
export interface ConnectionHost<Connection> {
  readonly entries: readonly (ApiEntry | undefined)[]
  readonly context: BrokerContext
  /** Undefined if this node is the only possible controller. */
  readonly forwarder: Forwarder | undefined
  readonly quotas: ClientQuotas | undefined
  readonly clock: Clock
  readonly burstQueue: BurstQueue
  readonly scratch: ReadScratch
  readonly header: HeaderReader
  readonly memory: FrameMemory
  readonly maxFrameBytes: number
  readonly limits: ServerLimits
  /**
   * Monotonic time of the last sweep. Precise enough for deadlines of seconds, and costs no clock
   * call.
   */
  readonly nowMs: number
  /** Number of the current turn; only turns of the event loop with something to send count. */
  readonly turn: number
  /** Calls `flush` at the end of this turn. */
  flushLater(connection: Connection): void
  /** Calls `work` in the next turn. */
  workLater(connection: Connection): void
  /** Called when a connection has received a complete frame. */
  frameCompleted(connection: Connection): void
  /**
   * Called when the memory of responses not yet accepted by the kernel changes; `bytes` is the
   * difference.
   */
  unsentChanged(bytes: number): void
  /** Called when the broker decides to close a connection. Responses may still have to be sent. */
  closing(connection: Connection, reason: CloseReason, fields: object): void
  /** Called once the connection is closed. */
  gone(connection: Connection): void
  brokenInvariant(error: BrokenInvariant): void
}
