import { lacksDescriptor } from '../../../base/descriptors.ts'
import { DiskError } from '../../../env/env.ts'
import { lacksSpace, RETRY_MS } from '../disk-errors.ts'
import type { LogEnv } from '../log-context.ts'

/** A write that still fails has been repeated within this time. */
const RECENT_MS = 2.5 * RETRY_MS
const LASTING_MS = 3 * RETRY_MS
const PROBE = '.ottla-probe'
/** More than a batch of the default size limit, so that the last bytes of a quota do not pass. */
const PROBE_BYTES = 2 * 1024 * 1024

/**
 * Tells from the errors of a log directory what statfs does not show: that its inodes, its quota or
 * the file descriptors of the process are used up.
 */
export class FailingWrites {
  /** The error with which writes keep failing for lack of space, if they do. */
  lasting: DiskError | undefined
  readonly #env: LogEnv
  readonly #path: string
  #noSpace: { readonly error: DiskError; readonly sinceMs: number; lastMs: number } | undefined
  #noDescriptorMs = Number.NEGATIVE_INFINITY

  constructor(env: LogEnv, directory: string) {
    this.#env = env
    this.#path = `${directory}/${PROBE}`
  }

  note(error: unknown): void {
    const nowMs = this.#env.clock.monotonicMs()
    if (lacksDescriptor(error)) this.#noDescriptorMs = nowMs
    if (!(error instanceof DiskError && lacksSpace(error))) return
    this.#noSpace ??= { error, sinceMs: nowMs, lastMs: nowMs }
    this.#noSpace.lastMs = nowMs
  }

  get lackDescriptors(): boolean {
    return this.#env.clock.monotonicMs() - this.#noDescriptorMs < RECENT_MS
  }

  /** True from a lack of space until `review` finds that it has ended, or `forget` is called. */
  get lackSpace(): boolean {
    return this.#noSpace !== undefined
  }

  forget(): void {
    this.#noSpace = undefined
    this.lasting = undefined
  }

  /** Updates `lasting`. It tries a write of its own, since a full directory gets no others. */
  async review(freeBytes: number): Promise<void> {
    const noSpace = this.#noSpace
    if (noSpace === undefined) return
    const nowMs = this.#env.clock.monotonicMs()
    const isRecent = () => this.#env.clock.monotonicMs() - noSpace.lastMs < RECENT_MS
    if (!isRecent() && (await this.#canWrite(Math.min(PROBE_BYTES, freeBytes / 4)))) this.forget()
    else if (nowMs - noSpace.sinceMs >= LASTING_MS) this.lasting = noSpace.error
  }

  async #canWrite(sizeBytes: number): Promise<boolean> {
    const { disk, random } = this.#env
    try {
      const file = disk.open(this.#path, 'create')
      // Zeros would take no space on a file system that compresses.
      await file.write([random.bytes(Math.ceil(sizeBytes))], 0).finally(() => file.close())
      return true
    } catch (error) {
      if (!lacksSpace(error)) throw error
      return false
    } finally {
      await disk.remove(this.#path)
    }
  }
}
