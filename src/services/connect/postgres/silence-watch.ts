import { slowestTransferMs } from '../../../base/slow-link.ts'
import type { Clock } from '../../../env/env.ts'

/**
 * What a second connection finds of a silent session. An `idle` session waits for its client. One
 * is `gone` if a server that could take over its work lacks it. No answer is `unknown`, since a
 * proxy may refuse or queue new connections while its open ones work.
 */
export type Finding = 'unknown' | 'gone' | 'idle' | 'working'

export interface Watched {
  readonly clock: Clock
  /** The server, as messages name it. */
  readonly name: string
  /** The URL's `socketTimeout`, after which a session that is gone needs no second look. */
  readonly socketTimeoutSeconds: number | undefined
  /** Whether a statement that works for long counts as a hold-up. */
  readonly tellsOfWork: boolean
  traffic(): { readonly bytesRead: number; readonly bytesWritten: number }
  /** Never rejects. */
  probe(): Promise<Finding>
  heldUp(reason: string | null): void
  cut(reason: string): void
}

// All times are seconds, counted in ticks, so that a suspended process blames no server.
const TICK_MS = 1_000
const [FIRST_PROBE, PROBE_PAUSE] = [3, 5]
const [NOTICE, NOTICE_OF_WORK] = [10, 60]

/**
 * Cuts a connection that waits for a dead server, and leaves one alone whose server is slow. No
 * timeout can tell these apart, and TCP's keepalive rests while sent data is unacknowledged.
 */
export class SilenceWatch {
  readonly #watched: Watched
  #waits = 0
  #isTicking = false
  #writtenBefore = 0
  /** Undefined if a wait has begun since the last tick. */
  #bytesRead: number | undefined
  #silence = newSilence()

  constructor(watched: Watched) {
    this.#watched = watched
  }

  /** Runs `ask`, whose result needs bytes from the server. */
  async during<Result>(ask: () => Promise<Result>): Promise<Result> {
    if (this.#waits++ === 0) {
      this.#writtenBefore = this.#watched.traffic().bytesWritten
      this.#bytesRead = undefined
      if (!this.#isTicking) this.#tickLater()
    }
    try {
      return await ask()
    } finally {
      this.#waits--
    }
  }

  #tickLater(): void {
    this.#isTicking = true
    this.#watched.clock.after(TICK_MS, () => {
      this.#isTicking = false
      if (this.#isSilent()) this.#tick()
      else this.#endSilence()
      if (this.#waits > 0) this.#tickLater()
    })
  }

  #isSilent(): boolean {
    return this.#waits > 0 && this.#watched.traffic().bytesRead === this.#bytesRead
  }

  #endSilence(): void {
    if (this.#silence.isTold) this.#watched.heldUp(null)
    this.#silence = newSilence()
    this.#bytesRead = this.#watched.traffic().bytesRead
  }

  #tick(): void {
    const { name, tellsOfWork, heldUp } = this.#watched
    const silence = this.#silence
    const seconds = ++silence.seconds
    if (seconds >= silence.probeAt) void this.#probe()
    const isWorking = silence.finding === 'working'
    const isTold = isWorking ? tellsOfWork && seconds >= NOTICE_OF_WORK : seconds >= NOTICE
    const how = isWorking ? 'has been working on a statement for over a minute' : 'does not answer'
    if (isTold || silence.isTold) heldUp(isTold ? `${name} ${how}` : null)
    silence.isTold = isTold
  }

  async #probe(): Promise<void> {
    const { probe, traffic, cut, socketTimeoutSeconds = Infinity } = this.#watched
    const silence = this.#silence
    silence.probeAt = Infinity
    const askedAt = silence.seconds
    const finding = await probe()
    if (silence !== this.#silence || !this.#isSilent()) return
    if (finding !== silence.finding) silence.foundAt = silence.seconds
    silence.finding = finding
    silence.probeAt = silence.seconds + PROBE_PAUSE
    // A finding must last, since the answer may be on its way.
    const spare = silence.seconds - silence.foundAt - PROBE_PAUSE
    // A session that reads an upload is idle too.
    const upload = slowestTransferMs(traffic().bytesWritten - this.#writtenBefore) / TICK_MS
    const isDue =
      spare >= 0 || silence.seconds >= Math.min(askedAt + PROBE_PAUSE, socketTimeoutSeconds)
    if (finding === 'gone' && isDue) cut('it no longer has the session, or has been replaced')
    else if (finding === 'idle' && spare >= upload) cut('the network has lost the connection')
  }
}

function newSilence() {
  const finding = undefined as Finding | undefined
  return { seconds: 0, probeAt: FIRST_PROBE, finding, foundAt: 0, isTold: false }
}
