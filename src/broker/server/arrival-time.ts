import type { Clock, Socket } from '../../env/env.ts'
import { endOfTurn, othersTurn } from '../../env/pause.ts'

/**
 * The most bytes that count as having arrived together, which exceeds what Linux buffers for both
 * ends of a connection. Without a limit, a producer that never pauses would wait only once.
 */
export const MAX_BYTES_BEHIND = 16 * 1024 * 1024
/** A socket that gives no bytes in this many turns of the event loop has none. */
const QUIET_TURNS = 3

/**
 * Tells when the requests of a connection have arrived. Clients time a request from when they write
 * it, also while the broker does not read. So everything that is read after a pause counts as
 * having arrived when the pause began, until the socket has no more bytes.
 */
export class ArrivalTime {
  readonly #clock: Clock
  readonly #socket: Pick<Socket, 'readTurn'>
  /** When the connection fell behind its client, or undefined if it reads bytes as they come. */
  #behindSinceMs: number | undefined
  #bytesBehind = 0
  /** Counts the changes of the connection, so that a turn without any can be recognized. */
  #changes = 0

  constructor(clock: Clock, socket: Pick<Socket, 'readTurn'>) {
    this.#clock = clock
    this.#socket = socket
  }

  /** Returns the earliest monotonic time at which the next request can have arrived. */
  ofNext(frameBytes: number): number {
    if (this.#behindSinceMs === undefined) return this.#clock.monotonicMs()
    if (this.#bytesBehind >= MAX_BYTES_BEHIND) this.#begin()
    this.#bytesBehind += frameBytes
    return this.#behindSinceMs
  }

  /** Called while requests are left unread behind one that waits. */
  fallBehind(): void {
    if (this.#behindSinceMs === undefined) this.#begin()
  }

  /** Called after each change. `isDrained` is true if the socket is read, and no byte is left. */
  update(isDrained: boolean): void {
    if (this.#behindSinceMs === undefined) return
    this.#changes++
    if (isDrained) void this.#endIfQuiet(this.#changes)
  }

  async #endIfQuiet(changes: number): Promise<void> {
    // The socket asks for its turn after it has delivered bytes, and gives none while it waits.
    await endOfTurn(this.#clock)
    await this.#socket.readTurn
    for (let turn = 0; turn < QUIET_TURNS; turn++) {
      await othersTurn(this.#clock)
      if (this.#changes !== changes) return
    }
    this.#behindSinceMs = undefined
  }

  #begin(): void {
    this.#behindSinceMs = this.#clock.monotonicMs()
    this.#bytesBehind = 0
  }
}
