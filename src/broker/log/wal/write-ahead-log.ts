import { KafkaError } from '#protocol'
import { DiskError, type Timer } from '../../../env/env.ts'
import { endOfTurn } from '../../../env/pause.ts'
import { isRetriable, RETRY_MS, storageError } from '../disk-errors.ts'
import type { LogContext } from '../log-context.ts'
import { SerialQueue } from '../serial-queue.ts'
import { CheckpointPauses } from './checkpoint-pauses.ts'
import {
  hasFullLog,
  IDLE_MS,
  isDueEarly,
  isWorthIdleCheckpoint,
  spreadMsOf,
} from './checkpoint-timing.ts'
import { WalFile } from './file.ts'
import { MAX_FRAME_BYTES, PAGE_BYTES, WAL_FILES } from './format.ts'
import { Frame, type SyncedLog, type WalClient } from './frame.ts'
import type { FoundWalFile } from './reader.ts'

/** From this size on, writing the bytes twice costs more than a sync of their segment. */
const MAX_ENTRY_BYTES = 256 * 1024
/** The most syncs that a checkpoint runs at a time, which leaves threads for those of producers. */
const SYNCS_AT_ONCE = 3
/** If a log has more than this in the file, logs are synced one by one, with frames in between. */
const SMALL_SYNC_BYTES = 1024 * 1024
/** A lack of space or descriptors that returns within this time is not logged again. */
const SAME_SHORTAGE_MS = 60_000

export interface WalHost {
  readonly path: string
  /** Returns the size limit of both files together; 0 if none may be written. */
  readonly maxBytes: () => number
  /** False while the volume is short of space. */
  readonly mayGrow: () => boolean
  readonly failed: (error: DiskError) => void
}

/**
 * Makes small writes to all logs of a directory durable with one sync. Logs write to their segments
 * first, and add the same batches here. One file takes frames while a checkpoint syncs the segments
 * of the other, which is then erased and reused. Nobody ever waits for room: what does not fit is
 * synced in its segment.
 *
 * Replay appends whatever continues a log, so a log must be forgotten here before it is truncated,
 * and before another log takes its place.
 */
export class WriteAheadLog {
  readonly #context: LogContext
  readonly #host: WalHost
  readonly #files: readonly WalFile[]
  #open: WalFile | undefined
  #sequence = 0
  #collecting = new Frame()
  #writing = new Frame()
  /** True while frames are being written, one after another. */
  #isBusy = false
  /** Called when the frame that is being filled is durable, or could not be written. */
  #frameWaiters: (() => void)[] = []
  readonly #checkpoints = new SerialQueue()
  /** The pauses of the latest checkpoint that is spread out. */
  #pauses: CheckpointPauses | undefined
  /** Runs after a lack of space or descriptors. No entries are taken until this timer fires. */
  #retryTimer: Timer | undefined
  /** When space or descriptors were last lacking; undefined once that is over. */
  #shortAtMs: number | undefined
  #idleTimer: Timer | undefined
  #nextWipe: { readonly atMs: number; readonly timer: Timer } | undefined
  #isStopped = false

  constructor(context: LogContext, host: WalHost) {
    this.#context = context
    this.#host = host
    this.#files = WAL_FILES.map((name) => new WalFile(context, `${host.path}/${name}`))
  }

  /** Takes over a file of an earlier process. The next checkpoint syncs `logs` and erases it. */
  adopt({ path, sizeBytes, header }: FoundWalFile, logs: Iterable<SyncedLog>): void {
    const file = this.#files.find((each) => each.path === path)
    file?.found(sizeBytes)
    for (const log of logs) file?.logs.set(log.key, { log, sizeBytes: 0 })
    if (typeof header !== 'string') this.#sequence = Math.max(this.#sequence, header.sequence)
  }

  get #maxFileBytes(): number {
    return Math.floor(this.#host.maxBytes() / 2 / PAGE_BYTES) * PAGE_BYTES
  }

  // Frames.

  /**
   * Copies batches that the client has written to its segment. Returns false if it has to sync them
   * itself.
   */
  add(
    client: WalClient,
    fromOffset: number,
    endOffset: number,
    chunks: readonly Buffer[],
    sizeBytes: number,
  ): boolean {
    if (sizeBytes > MAX_ENTRY_BYTES || this.#isStopped || this.#retryTimer !== undefined)
      return false
    const roomBytes = Math.min(MAX_FRAME_BYTES, this.#maxFileBytes - PAGE_BYTES)
    if (this.#collecting.sizeWith(sizeBytes) > roomBytes) return false
    this.#collecting.add({ client, fromOffset, endOffset, sizeBytes }, chunks)
    if (!this.#isBusy) {
      this.#isBusy = true
      this.#context.env.clock.endOfTick(this.#next)
    }
    return true
  }

  readonly #next = (): void => {
    void this.#writeFrame()
  }

  async #writeFrame(): Promise<void> {
    const frame = this.#collecting
    this.#collecting = this.#writing
    this.#writing = frame
    const waiters = this.#frameWaiters.splice(0)
    const isLogged = frame.entries.length > 0 && (await this.#store(frame))
    for (const { client, fromOffset, endOffset } of frame.clear()) {
      if (isLogged) client.logged(fromOffset, endOffset)
      else client.bypassed()
    }
    for (const resolve of waiters) resolve()
    this.#isBusy = this.#collecting.entries.length > 0 || this.#frameWaiters.length > 0
    if (!this.#isBusy) return
    // Requests that have arrived in this turn are written at its end, and join the next frame.
    await endOfTurn(this.#context.env.clock)
    this.#context.env.clock.endOfTick(this.#next)
  }

  /** Writes and syncs a frame. Returns false if the frame is not durable. */
  async #store(frame: Frame): Promise<boolean> {
    const file = this.#isStopped ? undefined : this.#fileFor(frame.sizeBytes)
    if (file === undefined) return false
    const { clock } = this.#context.env
    const startMs = clock.monotonicMs()
    try {
      const isDurable = await file.write(frame, this.#maxFileBytes)
      if (!isDurable) await this.#sync(file)
      file.busyMs += clock.monotonicMs() - startMs
      if (this.#idleTimer === undefined) this.#checkpointWhenIdle()
      if (this.#shortAtMs !== undefined) this.#reportRecovery(this.#shortAtMs)
      return true
    } catch (error) {
      this.#tolerate(error)
      return false
    }
  }

  /** Syncs a file. Any failure is final, since a repeated sync may falsely succeed. */
  async #sync(file: WalFile): Promise<void> {
    try {
      await file.sync()
    } catch (error) {
      if (error instanceof DiskError) this.#fail(error)
      throw error
    }
  }

  /** Returns the file for the next frame, and changes to the other one when that is due. */
  #fileFor(frameBytes: number): WalFile | undefined {
    const open = this.#open
    const fits = open !== undefined && this.#fits(open, open.position + frameBytes)
    const nowMs = this.#context.env.clock.monotonicMs()
    const isFull = !fits || hasFullLog(open)
    if (!isFull && !isDueEarly(open, nowMs)) return open
    if (isFull) this.#pauses?.end()
    const free = this.#files.find(
      (file) => file.state === 'free' && this.#fits(file, PAGE_BYTES + frameBytes),
    )
    if (fits && free === undefined) return open
    if (open !== undefined)
      void this.tryCheckpoint(free === undefined ? 0 : spreadMsOf(open, nowMs))
    free?.open(++this.#sequence)
    this.#open = free
    return free
  }

  #fits(file: WalFile, end: number): boolean {
    return end <= this.#maxFileBytes && (end <= file.sizeBytes || this.#host.mayGrow())
  }

  /** Resolves when all entries so far are durable, or left to the syncs of their segments. */
  #framesDone(): Promise<void> {
    if (!this.#isBusy) return Promise.resolve()
    return new Promise((resolve) => this.#frameWaiters.push(resolve))
  }

  // Checkpoints.

  /**
   * Resolves once no entry with this key can be replayed. Its log must add none in the meantime.
   * Rejects while the disk is full.
   */
  async forget(key: string): Promise<void> {
    const isPending = ({ entries }: Frame) => entries.some(({ client }) => client.key === key)
    if (isPending(this.#collecting) || isPending(this.#writing)) await this.#framesDone()
    if (this.has(key)) await this.#checkpoint(key)
  }

  /** Reports whether a file may have entries with this key. */
  has(key: string): boolean {
    return this.#files.some(({ logs }) => logs.has(key))
  }

  /**
   * Syncs the segments of all entries so far, and erases these. It is repeated if it fails. The
   * syncs are spread over `spreadMs`, unless another checkpoint is asked for.
   */
  async tryCheckpoint(spreadMs = 0): Promise<void> {
    try {
      await this.#checkpoint(undefined, spreadMs)
    } catch (error) {
      this.#tolerate(error)
    }
  }

  /**
   * Overwrites all entries so far with zeros, after `delayMs` at the latest. A checkpoint alone
   * leaves their records in the files until later frames take their place.
   */
  wipeWithin(delayMs: number): void {
    const { clock } = this.#context.env
    const atMs = clock.monotonicMs() + delayMs
    if (this.#isStopped || atMs >= (this.#nextWipe?.atMs ?? Number.POSITIVE_INFINITY)) return
    this.#nextWipe?.timer.cancel()
    this.#nextWipe = { atMs, timer: clock.after(delayMs, () => this.#wipe()) }
  }

  #wipe(): void {
    this.#nextWipe = undefined
    for (const file of this.#files) {
      if (file.usedBytes === 0) continue
      file.needsWipe = true
      if (file.state === 'free') file.state = 'sealed'
    }
    void this.tryCheckpoint()
  }

  #checkpointWhenIdle(): void {
    const open = this.#open
    if (open === undefined || this.#isStopped) return
    if (!isWorthIdleCheckpoint(open)) return
    const { position } = open
    this.#idleTimer = this.#context.env.clock.after(IDLE_MS, () => {
      this.#idleTimer = undefined
      const isIdle = !this.#isBusy && this.#open === open && open.position === position
      if (isIdle) void this.tryCheckpoint()
      else this.#checkpointWhenIdle()
    })
  }

  /** Frees the sealed files, and the open one too unless it lacks entries with `key`. */
  #checkpoint(key?: string, spreadMs = 0): Promise<void> {
    this.#pauses?.end()
    const pauses = spreadMs > 0 ? new CheckpointPauses(this.#context.env, spreadMs) : undefined
    this.#pauses = pauses
    const open = this.#open
    if (open !== undefined && (key === undefined || open.logs.has(key))) {
      open.state = 'sealed'
      this.#open = undefined
    }
    const sealed = this.#files.filter(({ state }) => state === 'sealed')
    if (sealed.length === 0) return Promise.resolve()
    return this.#checkpoints.run(async () => {
      // The state is checked again, since an earlier checkpoint may have freed the file.
      for (const file of sealed) if (file.state === 'sealed') await this.#free(file, pauses)
    })
  }

  async #free(file: WalFile, pauses: CheckpointPauses | undefined): Promise<void> {
    // A frame may still be on its way into this file.
    await this.#framesDone()
    const logs = file.logs.values()
    const work = async () => {
      for (const { log } of logs) {
        if (pauses !== undefined) await pauses.oneOf(file.logs.size)
        if (!this.#isStopped) await log.sync()
      }
    }
    const isOneByOne = pauses !== undefined || file.mostBytesOfLog > SMALL_SYNC_BYTES
    const length = isOneByOne ? 1 : SYNCS_AT_ONCE
    const results = await Promise.allSettled(Array.from({ length }, work))
    for (const result of results) if (result.status === 'rejected') throw result.reason
    if (this.#isStopped) throw storageError()
    if (file.exists) {
      await file.erase()
      await this.#sync(file)
    }
    // The frames are zeroed after the header: behind a valid header they would look like damage.
    if (file.needsWipe) {
      await file.wipe()
      await this.#sync(file)
    }
    file.logs.clear()
    file.state = 'free'
  }

  #tolerate(error: unknown): void {
    if (!(error instanceof DiskError || error instanceof KafkaError)) throw error
    if (error instanceof DiskError && !isRetriable(error)) this.#fail(error)
    if (this.#isStopped || this.#retryTimer !== undefined) return
    this.#reportShortage(error)
    this.#retryTimer = this.#context.env.clock.after(RETRY_MS, () => {
      this.#retryTimer = undefined
      if (this.#files.some(({ state }) => state === 'sealed')) void this.tryCheckpoint()
    })
  }

  #reportShortage({ message: reason }: Error): void {
    const { clock, logger } = this.#context.env
    if (this.#shortAtMs === undefined) {
      logger.warn(
        { directory: this.#host.path, reason },
        'the write-ahead log cannot be used: each partition syncs its own segment, which is slower',
      )
    }
    this.#shortAtMs = clock.monotonicMs()
  }

  #reportRecovery(shortAtMs: number): void {
    const { clock, logger } = this.#context.env
    if (clock.monotonicMs() - shortAtMs < SAME_SHORTAGE_MS) return
    this.#shortAtMs = undefined
    logger.info({ directory: this.#host.path }, 'the write-ahead log is in use again')
  }

  #fail(error: DiskError): void {
    this.stop()
    this.#host.failed(error)
  }

  // Closing.

  /** Takes no more entries, and leaves the files as they are. */
  stop(): void {
    this.#isStopped = true
    this.#retryTimer?.cancel()
    this.#idleTimer?.cancel()
    this.#pauses?.end()
    this.#nextWipe?.timer.cancel()
  }

  /** Resolves when nothing is in flight after `stop`, and closes the files. */
  async close(): Promise<void> {
    await this.#framesDone()
    await this.#checkpoints.idle()
    for (const file of this.#files) file.close()
  }

  /** Removes the closed files, once the segments have everything. */
  async remove(): Promise<void> {
    const { disk } = this.#context.env
    const existing = this.#files.filter(({ exists }) => exists)
    for (const { path } of existing) await disk.remove(path)
    if (existing.length > 0) await disk.syncDirectory(this.#host.path)
  }
}
