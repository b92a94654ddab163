import { KafkaError } from '#protocol'
import { SerialQueue } from '../../../base/serial-queue.ts'
import { DiskError, type Timer } from '../../../env/env.ts'
import { allDone } from '../all-done.ts'
import { isRetriable, RETRY_MS, storageError } from '../disk-errors.ts'
import type { LogContext } from '../log-context.ts'
import { KeptFiles } from '../recovery/kept-files.ts'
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
import type { Entry, Frame, SyncedLog } from './frame.ts'
import { FrameWriter } from './frame-writer.ts'
import type { FoundWalFile } from './reader.ts'
import { Revocations } from './revocations.ts'

/** From this size on, writing the bytes twice costs more than a sync of their segment. */
export const MAX_ENTRY_BYTES = 256 * 1024
/** The most syncs that a checkpoint runs at a time while somebody waits for it or for its file. */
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
  readonly #frames: FrameWriter
  readonly #revocations: Revocations
  readonly #checkpoints = new SerialQueue()
  /** The pauses of the latest checkpoint that is spread out. */
  #pauses: CheckpointPauses | undefined
  /** True once somebody waits for a checkpoint or for room, until no file waits for one. */
  #isInHaste = false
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
    this.#revocations = new Revocations(context.env.disk, host.path)
    this.#frames = new FrameWriter(context.env.clock, {
      fileFor: (frameBytes) => (this.#isStopped ? undefined : this.#fileFor(frameBytes)),
      keeps: (file, frameBytes) => this.#keeps(file, frameBytes),
      store: (file, frame, descriptor) => this.#store(file, frame, descriptor),
      seal: (file) => this.#seal(file),
    })
  }

  /** Takes over a file of an earlier process. The next checkpoint syncs `logs` and removes it. */
  adopt(found: FoundWalFile, logs: Iterable<SyncedLog>): void {
    const { path, header } = found
    const file = this.#files.find((each) => each.path === path)
    file?.found(found)
    for (const log of logs) file?.logs.set(log.key, { log, sizeBytes: 0 })
    if (typeof header !== 'string') this.#sequence = Math.max(this.#sequence, header.sequence)
  }

  /** Lets the next checkpoint set the adopted files aside, once `recordLoss` has succeeded. */
  keepAdopted(recordLoss: () => Promise<void>): void {
    const kept = new KeptFiles(this.#context.env, 'damaged')
    for (const file of this.#files.filter(({ isAdopted }) => isAdopted)) {
      file.keptIn = kept
      file.logs.set('', { log: { key: '', sync: recordLoss }, sizeBytes: 0 })
    }
  }

  /**
   * Syncs the adopted files, so that their entries count as durable without a checkpoint. The last
   * one takes further frames at `position`, unless that is undefined.
   */
  async resume(found: readonly FoundWalFile[], position: number | undefined): Promise<void> {
    for (const file of this.#files) {
      const header = found.find(({ path }) => path === file.path)?.header
      if (header === undefined) continue
      await this.#sync(file)
      if (file.keptIn !== undefined) continue
      if (header === 'empty') {
        await file.remove()
        file.state = 'free'
      }
      if (typeof header === 'string' || position === undefined || header !== found.at(-1)?.header)
        continue
      file.resume(position)
      this.#open = file
    }
  }

  /** False if the limit leaves no room for a frame. */
  get isEnabled(): boolean {
    return this.#maxFileBytes > PAGE_BYTES
  }

  /** True if the files have records that `wipeWithin` has yet to overwrite. */
  get awaitsWipe(): boolean {
    return this.#nextWipe !== undefined || this.#files.some(({ needsWipe }) => needsWipe)
  }

  get #maxFileBytes(): number {
    return Math.floor(this.#host.maxBytes() / 2 / PAGE_BYTES) * PAGE_BYTES
  }

  // Frames.

  /** Copies what a log has written to its own files. Returns false if it has to sync those. */
  add(entry: Entry, chunks: readonly Buffer[]): boolean {
    if (entry.sizeBytes > MAX_ENTRY_BYTES || this.#isStopped || this.#retryTimer !== undefined)
      return false
    return this.#frames.add(
      entry,
      chunks,
      Math.min(MAX_FRAME_BYTES, this.#maxFileBytes - PAGE_BYTES),
    )
  }

  /** Resolves when all entries so far are durable, or left to the syncs of their logs. */
  framesDone(): Promise<void> {
    return this.#frames.done()
  }

  /** Writes and syncs a frame. Returns false if the frame is not durable. */
  async #store(file: WalFile, frame: Frame, descriptor: number): Promise<boolean> {
    try {
      const isDurable = await file.write(frame, this.#maxFileBytes, descriptor)
      if (!isDurable) await this.#sync(file, descriptor)
      if (this.#idleTimer === undefined) this.#checkpointWhenIdle()
      if (this.#shortAtMs !== undefined) this.#reportRecovery(this.#shortAtMs)
      return true
    } catch (error) {
      this.#tolerate(error)
      return false
    }
  }

  /** Syncs a file. Any failure is final, since a repeated sync may falsely succeed. */
  async #sync(file: WalFile, descriptor = 0): Promise<void> {
    try {
      await file.sync(descriptor)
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
    this.#isInHaste ||= isFull && (open !== undefined || free === undefined)
    if (fits && free === undefined) return open
    if (open !== undefined)
      void this.tryCheckpoint(free === undefined ? 0 : spreadMsOf(open, nowMs))
    free?.open(++this.#sequence)
    this.#open = free
    return free
  }

  #fits(file: WalFile, end: number): boolean {
    if (file.position < file.revokedBelow) return false
    return end <= this.#maxFileBytes && (end <= file.sizeBytes || this.#host.mayGrow())
  }

  #keeps(file: WalFile, frameBytes: number): boolean {
    if (this.#isStopped || file !== this.#open || !this.#fits(file, file.position + frameBytes))
      return false
    const isDue = hasFullLog(file) || isDueEarly(file, this.#context.env.clock.monotonicMs())
    return !isDue || this.#files.every(({ state }) => state !== 'free')
  }

  #seal(file: WalFile): void {
    if (file !== this.#open) return
    file.state = 'sealed'
    this.#open = undefined
  }

  // Checkpoints.

  /**
   * Resolves once no batch with this key can be replayed. It syncs that log, which must add no entry
   * in the meantime, and revokes its entries. Rejects while the disk is full.
   */
  async forget(key: string): Promise<void> {
    if (this.#frames.has(key)) await this.framesDone()
    const holders = () => this.#files.filter(({ logs }) => logs.has(key))
    if (holders().some(({ isRevocable }) => !isRevocable)) {
      this.#isInHaste = true
      await this.#checkpoint(({ logs }) => logs.has(key))
    }
    for (const { logs } of holders()) await logs.get(key)?.log.sync()
    if (!this.has(key)) return
    if (this.#isStopped) throw storageError()
    for (const file of holders()) {
      file.revokedBelow = Math.max(file.revokedBelow, file.endPosition)
      this.#revocations.add(file.salt, key, file.endPosition)
    }
    await this.#revocations.store()
    for (const { logs } of this.#files) logs.delete(key)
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
      await this.#checkpoint(() => true, spreadMs)
    } catch (error) {
      this.#tolerate(error)
    }
  }

  /** Like `tryCheckpoint`, but frees one file after the other, so that frames always have one. */
  async checkpointInTurn(): Promise<void> {
    if (this.#open !== undefined && this.#files.some(({ state }) => state === 'sealed')) {
      await this.#checkpoint(() => false).catch((error) => this.#tolerate(error))
    }
    await this.tryCheckpoint()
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
      const isIdle = !this.#frames.isBusy && this.#open === open && open.position === position
      if (isIdle) void this.tryCheckpoint()
      else this.#checkpointWhenIdle()
    })
  }

  /** Frees the sealed files, and the open one too if `seals` says so. */
  #checkpoint(seals: (open: WalFile) => boolean, spreadMs = 0): Promise<void> {
    this.#pauses?.end()
    const pauses = spreadMs > 0 ? new CheckpointPauses(this.#context.env, spreadMs) : undefined
    this.#pauses = pauses
    if (this.#open !== undefined && seals(this.#open)) this.#seal(this.#open)
    const sealed = this.#files.filter(({ state }) => state === 'sealed')
    if (sealed.length === 0) return Promise.resolve()
    return this.#checkpoints.run(async () => {
      // The state is checked again, since an earlier checkpoint may have freed the file.
      for (const file of sealed) if (file.state === 'sealed') await this.#free(file, pauses)
    })
  }

  async #free(file: WalFile, pauses: CheckpointPauses | undefined): Promise<void> {
    // A frame may still be on its way into this file.
    await this.framesDone()
    await this.#syncLogsOf(file, pauses)
    if (this.#isStopped) throw storageError()
    if (file.keptIn !== undefined) await file.remove()
    if (file.exists) {
      await file.erase()
      await this.#sync(file)
    } else await this.#context.env.disk.syncDirectory(this.#host.path)
    if (file.isAdopted) await file.remove()
    // The frames are zeroed after the header: behind a valid header they would look like damage.
    if (file.needsWipe) {
      await file.wipe()
      await this.#sync(file)
    }
    file.logs.clear()
    file.revokedBelow = 0
    file.state = 'free'
    this.#isInHaste &&= this.#files.some(({ state }) => state === 'sealed')
    const used = this.#files.filter(({ state }) => state !== 'free')
    // A damaged list must outlast the files that it keeps from being replayed.
    if (this.#revocations.isDamaged && used.some(({ isAdopted }) => isAdopted)) return
    await this.#revocations.keepOnly(used.map(({ salt }) => salt))
  }

  /** Syncs one log at a time until there is haste: on many devices, frames wait for each sync. */
  async #syncLogsOf(file: WalFile, pauses: CheckpointPauses | undefined): Promise<void> {
    const logs = file.logs.values()
    const work = async (isOver = () => false) => {
      while (!isOver()) {
        const { value } = logs.next()
        if (value === undefined) return
        if (pauses !== undefined) await pauses.oneOf(file.logs.size)
        if (!this.#isStopped) await value.log.sync()
      }
    }
    const mayHurry = pauses === undefined && file.mostBytesOfLog <= SMALL_SYNC_BYTES
    await work(() => mayHurry && this.#isInHaste)
    await allDone(Array.from({ length: SYNCS_AT_ONCE }, () => work()))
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
    await this.framesDone()
    await this.#checkpoints.idle()
    await this.#revocations.idle()
    for (const file of this.#files) file.close()
  }

  /** Removes the closed files, once the segments have everything. */
  async remove(): Promise<void> {
    const { disk } = this.#context.env
    const existing = this.#files.filter(({ exists }) => exists)
    for (const file of existing) await file.remove()
    if (existing.length > 0) await disk.syncDirectory(this.#host.path)
    await this.#revocations.keepOnly([])
  }
}
