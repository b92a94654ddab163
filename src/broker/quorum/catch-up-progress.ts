import type { Clock, Logger } from '../../env/env.ts'

/** Catching up is reported once it has taken this long, and is over after such a pause. */
const QUIET_MS = 1_000
const LOG_INTERVAL_MS = 5_000

/** Says how far this node is while it receives metadata that it lacks. */
export class CatchUpProgress {
  /** Called with `text` whenever that has changed. */
  onProgress: (text: string) => void = () => undefined
  readonly #clock: Clock
  readonly #logger: Logger
  #sinceMs: number | undefined
  #lastMs = Number.NEGATIVE_INFINITY
  #loggedMs = Number.NEGATIVE_INFINITY
  #receivedBytes = 0
  #position = ''
  #text: string | undefined

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /** Undefined unless this node has been catching up for a while, and bytes still arrive. */
  get text(): string | undefined {
    return this.#clock.monotonicMs() - this.#lastMs < LOG_INTERVAL_MS ? this.#text : undefined
  }

  /** Called for each part of a large response. */
  received(sizeBytes: number): void {
    const nowMs = this.#clock.monotonicMs()
    this.#sinceMs ??= nowMs
    this.#lastMs = nowMs
    this.#receivedBytes += sizeBytes
    if (nowMs - this.#sinceMs < QUIET_MS) return
    const progress = `${megabytes(this.#receivedBytes)} MB received${this.#position}`
    const text = `catching up on metadata: ${progress}`
    if (text !== this.#text) this.onProgress(text)
    this.#text = text
    if (nowMs - this.#loggedMs < LOG_INTERVAL_MS) return
    this.#loggedMs = nowMs
    this.#logger.info({ progress }, 'catching up on metadata')
  }

  /** Called after each response with records. `highWatermark` is the leader's. */
  fetched(endOffset: number, highWatermark: number): void {
    this.#position = `, at offset ${endOffset} of ${highWatermark}`
    if (endOffset < highWatermark) return
    if (this.#text !== undefined) this.#logger.info({ endOffset }, 'caught up on metadata')
    this.#sinceMs = undefined
    this.#text = undefined
    this.#position = ''
    this.#receivedBytes = 0
  }

  /** Called after each part of a snapshot. */
  loaded(position: number, sizeBytes: number): void {
    this.#position = `, at ${megabytes(position)} of a snapshot of ${megabytes(sizeBytes)} MB`
  }
}

function megabytes(sizeBytes: number): string {
  return (sizeBytes / 1e6).toFixed(1)
}
