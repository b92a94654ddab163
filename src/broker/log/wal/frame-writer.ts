import type { Clock, Timer } from '../../../env/env.ts'
import { endOfTurn } from '../../../env/pause.ts'
import type { WalFile } from './file.ts'
import { OVERLAP_BYTES } from './format.ts'
import { type Entry, Frame } from './frame.ts'
import { FrameOverlap, MAX_FRAMES_IN_FLIGHT } from './frame-overlap.ts'

export interface FrameHost {
  /** Returns the file for a frame, while none is in flight; undefined if no file has room. */
  fileFor(frameBytes: number): WalFile | undefined
  /** Reports whether `fileFor` would stay with this file. */
  keeps(file: WalFile, frameBytes: number): boolean
  /** Writes and syncs a frame with one of the file's descriptors. Resolves to false on failure. */
  store(file: WalFile, frame: Frame, descriptor: number): Promise<boolean>
  /** Called if the file must take no more frames. */
  seal(file: WalFile): void
}

interface FrameInFlight {
  readonly frame: Frame
  readonly file: WalFile
  readonly position: number
  readonly descriptor: number
  readonly startMs: number
  readonly mayBeOverlapped: boolean
  /** The outcome, or undefined until there is one. */
  isDurable: boolean | undefined
}

/** Collects entries in a frame while earlier frames are stored. Frames finish in their order. */
export class FrameWriter {
  readonly #clock: Clock
  readonly #host: FrameHost
  readonly #overlap = new FrameOverlap()
  #collecting = new Frame()
  readonly #inFlight: FrameInFlight[] = []
  readonly #spare: Frame[] = []
  #isScheduled = false
  #spacingTimer: Timer | undefined
  #lastEndMs = 0

  constructor(clock: Clock, host: FrameHost) {
    this.#clock = clock
    this.#host = host
  }

  get isBusy(): boolean {
    return this.#inFlight.length > 0 || this.#collecting.entries.length > 0
  }

  /** Adds an entry to the next frame. Returns false if that would exceed `maxFrameBytes`. */
  add(entry: Entry, chunks: readonly Buffer[], maxFrameBytes: number): boolean {
    if (this.#collecting.sizeWith(entry.sizeBytes) > maxFrameBytes) return false
    this.#collecting.add(entry, chunks)
    if (!this.#isScheduled && (this.#inFlight.length === 0 || this.#overlap.isDeviceSlow)) {
      this.#isScheduled = true
      this.#clock.endOfTick(this.#next)
    }
    return true
  }

  /** Reports whether an entry with this key is on its way. */
  has(key: string): boolean {
    const frames = [this.#collecting, ...this.#inFlight.map(({ frame }) => frame)]
    return frames.some(({ entries }) => entries.some(({ log }) => log.key === key))
  }

  /** Resolves when all entries so far are durable, or could not be written. */
  done(): Promise<void> {
    const last =
      this.#collecting.entries.length > 0 ? this.#collecting : this.#inFlight.at(-1)?.frame
    return last === undefined
      ? Promise.resolve()
      : new Promise((resolve) => last.waiters.push(resolve))
  }

  readonly #next = (): void => {
    this.#isScheduled = false
    this.#spacingTimer?.cancel()
    this.#spacingTimer = undefined
    const frame = this.#collecting
    const [oldest] = this.#inFlight
    const latest = this.#inFlight.at(-1)
    if (frame.entries.length === 0 || (latest !== undefined && !this.#mayOverlap(latest))) return
    if (oldest !== undefined) frame.addOverlap(oldest.position)
    const file = latest?.file ?? this.#host.fileFor(frame.sizeBytes)
    if (file === undefined) frame.finish(false)
    else void this.#store(frame, file, latest)
  }

  /** Reports whether the next frame may begin now. If that is only too early, a timer is set. */
  #mayOverlap({ file, mayBeOverlapped, startMs }: FrameInFlight): boolean {
    if (!mayBeOverlapped || this.#inFlight.length >= MAX_FRAMES_IN_FLIGHT) return false
    const frameBytes = this.#collecting.sizeWith(OVERLAP_BYTES)
    if (!file.takesInPlace(frameBytes) || !this.#host.keeps(file, frameBytes)) return false
    const nowMs = this.#clock.monotonicMs()
    const waitMs = Math.floor(startMs + this.#overlap.spacingMs(nowMs) - nowMs)
    if (waitMs > 0 && waitMs < Number.POSITIVE_INFINITY) {
      this.#spacingTimer = this.#clock.after(waitMs, this.#next)
    }
    return waitMs <= 0
  }

  async #store(frame: Frame, file: WalFile, before: FrameInFlight | undefined): Promise<void> {
    const inFlight = this.#inFlight
    const { position } = file
    const startMs = this.#clock.monotonicMs()
    const descriptor = before === undefined ? 0 : (before.descriptor + 1) % MAX_FRAMES_IN_FLIGHT
    const mayBeOverlapped = file.takesInPlace(frame.sizeBytes)
    const own: FrameInFlight = {
      frame,
      file,
      position,
      descriptor,
      startMs,
      mayBeOverlapped,
      isDurable: undefined,
    }
    inFlight.push(own)
    this.#collecting = this.#spare.pop() ?? new Frame()
    own.isDurable = await this.#host.store(file, frame, descriptor)
    if (own.isDurable) this.#observe(own, before === undefined)
    else if (inFlight.length === 1) file.position = position
    // Any further frame would make the missing one look like damage.
    else this.#host.seal(file)
    for (let first = inFlight[0]; first?.isDurable !== undefined; first = inFlight[0]) {
      first.frame.finish(first.isDurable)
      inFlight.shift()
      this.#spare.push(first.frame)
    }
    if (this.#isScheduled || this.#collecting.entries.length === 0) return
    this.#isScheduled = true
    // Requests that have arrived in this turn are written at its end, and join the next frame.
    await endOfTurn(this.#clock)
    this.#clock.endOfTick(this.#next)
  }

  #observe({ file, startMs, mayBeOverlapped }: FrameInFlight, beganAlone: boolean): void {
    const nowMs = this.#clock.monotonicMs()
    file.busyMs += nowMs - Math.max(startMs, this.#lastEndMs)
    this.#lastEndMs = nowMs
    if (!beganAlone) this.#overlap.observeOverlapping(nowMs - startMs, nowMs)
    else if (mayBeOverlapped) this.#overlap.observeLone(nowMs - startMs)
  }
}
