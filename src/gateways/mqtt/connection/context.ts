import type { Clock, Random } from '../../../env/env.ts'
import type { TickQueue } from '../../../env/tick-queue.ts'
import type { Login } from '../access/login.ts'
import type { Counters } from './counters.ts'
import type { Memory } from './memory.ts'

export interface Settings {
  readonly maxPacketBytes: number
  readonly connectTimeoutMs: number
  readonly sendTimeoutMs: number
  readonly maxKeepAliveSeconds: number | null
}

export interface ConnectionContext {
  /** The machine's clock, so that moving the broker's clock in a test times no client out. */
  readonly clock: Clock
  /** The broker's clock, by which logins expire. */
  readonly brokerClock: Clock
  readonly random: Random
  readonly settings: Settings
  readonly login: Login
  readonly memory: Memory
  readonly counters: Counters
  /** The queues of the clients that have more to read, and of those with something to write. */
  readonly reads: TickQueue
  readonly writes: TickQueue
}
