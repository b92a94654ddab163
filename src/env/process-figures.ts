/** Process metrics, with the names and units of Prometheus' client libraries. */
export interface ProcessFigures {
  /**
   * Share of the time since the figures were last read that the event loop had nothing to do, from
   * 0 to 1.
   */
  readonly idleShare: number
  readonly cpuSeconds: number
  readonly residentBytes: number
  readonly startSeconds: number
  /** From and to devices, so without what the page cache serves. */
  readonly diskReadBytes: number
  readonly diskWrittenBytes: number
  /** Undefined where the system does not tell. */
  readonly openFiles: number | undefined
}
