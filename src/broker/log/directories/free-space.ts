import type { BrokerConfig } from '../../../config/broker-config.ts'
import type { DiskSpace } from '../../../env/env.ts'
import type { LogEnv } from '../log-context.ts'
import { reserveBytesOf } from '../writing/space-reserve.ts'
import type { Ballast } from './ballast.ts'
import type { FailingWrites } from './failing-writes.ts'

/** The deletions of one trim or one run of retention follow each other within this time. */
const FREEING_MS = 3_000

/**
 * Measures the free space of a log directory, and decides which records it takes. Producers stop at
 * the reserve. Followers may use half of it, so that what a leader with an equally full disk has
 * accepted is still committed.
 */
export class FreeSpace {
  /** True while less than the reserve is free, or writes keep failing for lack of space. */
  isShort = false
  reserveBytes = 0
  /** The result of the last check. Undefined if that has failed. */
  measured: DiskSpace | undefined
  /** The check that is waiting for the disk. */
  pendingCheck: Promise<void> | undefined
  /** Bytes that were admitted since the last check. */
  #admittedBytes = 0
  /** Bytes that may be admitted before the next check, since a small volume fills up fast. */
  #allowanceBytes = Number.POSITIVE_INFINITY
  /** Bytes that were left for followers at the last check. */
  #followerBytes = Number.POSITIVE_INFINITY
  #freedAtMs = Number.NEGATIVE_INFINITY
  readonly #env: LogEnv
  readonly #config: BrokerConfig
  readonly #path: string
  readonly failures: FailingWrites
  readonly #onError: (error: unknown) => void

  constructor(
    env: LogEnv,
    config: BrokerConfig,
    { directory, failures }: Pick<Ballast, 'directory' | 'failures'>,
    onError: (error: unknown) => void,
  ) {
    this.#env = env
    this.#config = config
    this.#path = directory
    this.failures = failures
    this.#onError = onError
  }

  admitsProduced(sizeBytes: number): boolean {
    if (!this.isShort) this.count(sizeBytes)
    return !this.isShort
  }

  get admitsFetched(): boolean {
    return this.#admittedBytes < this.#followerBytes
  }

  /** Counts bytes that are about to be written. */
  count(sizeBytes: number): void {
    this.#admittedBytes += sizeBytes
    if (this.#admittedBytes > this.#allowanceBytes || !this.admitsFetched) void this.check()
  }

  /** Called when a log deletes segments. */
  noteDeletion(): void {
    if (this.isShort) this.#freedAtMs = this.#env.clock.monotonicMs()
  }

  /**
   * True while deletions are ending a shortage. Failed writes are not repeated then: one new batch
   * would keep a whole segment that is about to be deleted.
   */
  get isBeingFreed(): boolean {
    return this.#env.clock.monotonicMs() < this.#freedAtMs + FREEING_MS
  }

  /** Calls during a check share it, so a disk that hangs takes one thread. */
  check(): Promise<void> {
    this.pendingCheck ??= this.#check().finally(() => {
      this.pendingCheck = undefined
    })
    return this.pendingCheck
  }

  async #check(): Promise<void> {
    try {
      const space = this.#env.disk.space(this.#path)
      // A disk in memory is not awaited, so that no batch gets past its limit.
      const measured = space instanceof Promise ? await space : space
      // Failures say nothing new while the volume is short, or was at the last check.
      const freeBytes = Math.min(measured.freeBytes, this.measured?.freeBytes ?? Infinity)
      const isExplained = freeBytes < reserveBytesOf(this.#config, measured.totalBytes)
      if (isExplained || this.#config.get('ottla.storage') === 'memory') this.failures.forget()
      else if (this.failures.lackSpace) await this.failures.review(measured.freeBytes)
      this.#update(measured)
    } catch (error) {
      this.measured = undefined
      this.#onError(error)
    }
  }

  #update(space: DiskSpace): void {
    const { freeBytes, totalBytes } = space
    const reserveBytes = reserveBytesOf(this.#config, totalBytes)
    const { lasting } = this.failures
    const isShort = freeBytes < reserveBytes || lasting !== undefined
    this.measured = space
    this.reserveBytes = reserveBytes
    // Both figures allow for admitted records that are not written yet.
    this.#followerBytes = lasting ? 0 : freeBytes - reserveBytes / 2 - this.#admittedBytes
    this.#allowanceBytes = (isShort ? this.#followerBytes : freeBytes - reserveBytes) / 2
    this.#admittedBytes = 0
    if (isShort === this.isShort) return
    this.isShort = isShort
    const { logger } = this.#env
    const fields = { directory: this.#path, freeBytes, reserveBytes }
    if (lasting !== undefined) {
      const advice = 'free inodes (df -i), raise the quota, or delete a topic'
      logger.error(
        { reason: lasting.message, advice, ...fields },
        'too little free space for logs: producers are refused',
      )
    } else if (isShort)
      logger.error(fields, 'too little free space for logs: producers are refused')
    else logger.info(fields, 'enough free space for logs again: producers are accepted')
  }
}
