import { SerialQueue } from '../../../base/serial-queue.ts'
import type { Clock } from '../../../env/env.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import { storageError } from '../disk-errors.ts'
import type { Log } from '../log.ts'
import { folderName } from '../segments/file-names.ts'
import { type Checkpoints, CLEANED, HIGH_WATERMARKS } from './checkpoints.ts'

/** Brings the checkpoint files of a directory up to date with its logs. */
export class CheckpointWriter {
  /** True if a log is not in the checkpoints yet, so that nothing would show its loss. */
  hasUnlisted = false
  /** Folders without a log that the checkpoints on disk may still list. */
  readonly gone = new Set<string>()
  /** The logs whose high watermarks may have changed since they were noted. */
  readonly progressed = new Set<Log>()
  readonly #turns = new SerialQueue()
  /** The write of all checkpoints that has yet to begin. */
  #nextWrite: Promise<void> | undefined
  #hasNewHighWatermarks = false
  readonly #clock: Clock
  readonly #logs: ReadonlyMap<string, Log>
  readonly #checkpoints: () => Checkpoints
  readonly #isOffline: () => boolean

  constructor(
    clock: Clock,
    logs: ReadonlyMap<string, Log>,
    checkpoints: () => Checkpoints,
    isOffline: () => boolean,
  ) {
    this.#clock = clock
    this.#logs = logs
    this.#checkpoints = checkpoints
    this.#isOffline = isOffline
  }

  /** Writes the high watermarks if any has changed. */
  writeHighWatermarks(): Promise<void> {
    return this.#turns.run(async () => {
      if (this.#isOffline()) return
      await this.#noteHighWatermarks(this.progressed)
      if (!this.#hasNewHighWatermarks) return
      if (this.hasUnlisted) await this.#writeBounds()
      await this.#storeHighWatermarks()
    })
  }

  async #storeHighWatermarks(): Promise<void> {
    await this.#checkpoints().storeOffsets(HIGH_WATERMARKS, new TimeBudget(this.#clock))
    this.#hasNewHighWatermarks = false
  }

  async #noteHighWatermarks(logs: Iterable<Log>): Promise<void> {
    const budget = new TimeBudget(this.#clock)
    for (const log of [...logs]) {
      const folder = folderName(log.topic, log.partition)
      const highWatermark = log.durableHighWatermark
      const isListed = this.#logs.get(folder) === log
      // The high watermark cannot move on before the log does.
      if (!isListed || highWatermark === log.logEndOffset) this.progressed.delete(log)
      else this.progressed.add(log)
      if (isListed && this.#checkpoints().highWatermarks.get(folder) !== highWatermark) {
        this.#checkpoints().highWatermarks.set(folder, highWatermark)
        this.#hasNewHighWatermarks = true
      }
      if (budget.isOver()) await budget.pause()
    }
  }

  /** Writes all checkpoint files. Calls during a write share the next one. */
  write(): Promise<void> {
    this.#nextWrite ??= this.#turns.run(() => this.#writeAll())
    return this.#nextWrite
  }

  async #writeAll(): Promise<void> {
    this.#nextWrite = undefined
    if (this.#isOffline()) throw storageError()
    const gone = [...this.gone]
    await this.#writeBounds()
    await this.#noteHighWatermarks(this.#logs.values())
    await this.#storeHighWatermarks()
    await this.#checkpoints().storeOffsets(CLEANED, new TimeBudget(this.#clock))
    for (const folder of gone) this.gone.delete(folder)
  }

  async #writeBounds(): Promise<void> {
    const { logStarts, recoveryPoints, highWatermarks, cleaned } = this.#checkpoints()
    for (const offsets of [logStarts, recoveryPoints, highWatermarks, cleaned]) {
      // Offsets of a removed folder must not apply to a later one of the same name.
      for (const folder of offsets.keys()) if (!this.#logs.has(folder)) offsets.delete(folder)
    }
    const summaryOf = (folder: string) =>
      this.#logs.get(folder)?.checkpoints.summary({
        logStartOffset: logStarts.get(folder) ?? 0,
        recoveryPoint: recoveryPoints.get(folder) ?? 0,
      })
    this.hasUnlisted = false
    const budget = new TimeBudget(this.#clock)
    try {
      await this.#checkpoints().storeBounds(this.#logs.keys(), summaryOf, budget)
    } catch (error) {
      this.hasUnlisted = true
      throw error
    }
  }
}
