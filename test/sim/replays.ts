import type { SimLogger } from './logger.ts'

/** What the starts of a machine took from its write-ahead logs, as its log lines tell. */
export class Replays {
  crashes = 0
  powerCuts = 0
  /** Bytes that the segments lacked. */
  bytes = 0
  /** The part of `bytes` that a process left which had truncated a log. */
  bytesAfterTruncation = 0
  /** Entries that a start has skipped, because their log was truncated or replaced. */
  revokedEntries = 0
  #hasTruncated = false
  #hadTruncated = false

  constructor(logger: SimLogger) {
    logger.onLine = (fields, message) => {
      if (message === 'log truncated') this.#hasTruncated = true
      if ('revokedEntries' in fields) this.revokedEntries += Number(fields.revokedEntries)
      if (!('replayedBytes' in fields)) return
      this.bytes += Number(fields.replayedBytes)
      if (this.#hadTruncated) this.bytesAfterTruncation += Number(fields.replayedBytes)
    }
  }

  crashed(isPowerCut: boolean): void {
    this.crashes++
    if (isPowerCut) this.powerCuts++
    this.#hadTruncated = this.#hasTruncated
    this.#hasTruncated = false
  }
}
