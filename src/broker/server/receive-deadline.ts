/**
 * Checks that a client sends the frame it has begun at the minimum rate, because an incomplete
 * frame holds memory that others need. Time in which the broker did not read is forgiven when it
 * reads again.
 */
export class ReceiveDeadline {
  /** When the frame began, or -1 without one. */
  #sinceMs = -1
  /** When the client was last on pace, and how many bytes of the frame had arrived. */
  #keptAtMs = 0
  #keptBytes = 0
  #pausedAtMs = 0

  get sinceMs(): number | undefined {
    return this.#sinceMs === -1 ? undefined : this.#sinceMs
  }

  begin(nowMs: number): void {
    this.#sinceMs = nowMs
    this.#keptAtMs = nowMs
    this.#keptBytes = 0
  }

  end(): void {
    this.#sinceMs = -1
  }

  /**
   * Notes that the broker has stopped reading, so that the pause is not held against the client.
   */
  pause(nowMs: number): void {
    this.#pausedAtMs = nowMs
  }

  resume(nowMs: number): void {
    this.#keptAtMs += nowMs - this.#pausedAtMs
  }

  /**
   * Returns how far the client is behind the minimum rate, in ms; 0 if it is on pace. Sending
   * faster earns no credit for a later pause, which would hold the memory just as long.
   */
  behindMs(nowMs: number, receivedBytes: number, minBytesPerSecond: number): number {
    if (this.#sinceMs === -1) return 0
    const paceMs = ((receivedBytes - this.#keptBytes) / minBytesPerSecond) * 1000
    const behindMs = nowMs - this.#keptAtMs - paceMs
    if (behindMs >= 0) return behindMs
    this.#keptAtMs = nowMs
    this.#keptBytes = receivedBytes
    return 0
  }
}
