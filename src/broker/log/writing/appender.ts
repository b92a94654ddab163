import { dirname } from 'node:path'
import { BrokenInvariant } from '../../../base/assert.ts'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { type Clock, DiskError, type DiskFile } from '../../../env/env.ts'
import type { LogContext } from '../log-context.ts'
import type { SegmentWriter } from '../segments/open-files.ts'
import type { Segment } from '../segments/segment.ts'
import { MAX_BLOCK_BYTES } from './block-pool.ts'

/**
 * Size from which batches are written from the caller's memory, which must not change until
 * `writtenOffset` has passed them. Smaller batches are copied before `append` returns.
 */
export const ADOPTED_FROM_BYTES = MAX_BLOCK_BYTES

export interface WrittenBatches {
  readonly segment: Segment
  /** The written bytes, which are valid only during the call of `AppenderHost.written`. */
  readonly chunks: readonly Buffer[]
  readonly sizeBytes: number
  readonly endOffset: number
}

export interface AppenderHost extends SegmentWriter {
  /** Resolves once the ids of the topic and its epochs are durable; undefined if they are. */
  prepareFolder(): Promise<void> | undefined
  /** Returns the file of a segment, open for writing. Creates it if necessary. */
  fileOf(segment: Segment): DiskFile
  /** Called when these batches have been given to the operating system. */
  written(batches: WrittenBatches): void
  /** Called at the end of a round of writes. */
  writesDone(): void
  /** Called when a write failed. Its batches stay pending until `retry` or `stop`. */
  writeFailed(error: DiskError): void
}

class WriteGroup {
  segment: Segment
  position: number
  readonly chunks: Buffer[] = []
  /** The chunks that are blocks from the pool. */
  readonly blocks: Buffer[] = []
  /** The chunks that are memory of the caller. */
  readonly adopted: Buffer[] = []
  /** The block being filled. It joins the chunks when it is sealed. */
  block: Buffer | undefined
  blockUsed = 0
  sizeBytes = 0
  endOffset = 0

  constructor(segment: Segment, position: number) {
    this.segment = segment
    this.position = position
  }
}

/**
 * Collects the batches of one log and writes them once per turn of the event loop: synchronously if
 * there is little to write, otherwise asynchronously with one write in flight. Batches that arrive
 * in the meantime join the next write.
 */
export class Appender {
  readonly #context: LogContext
  readonly #clock: Clock
  readonly #host: AppenderHost
  readonly #groups: WriteGroup[] = []
  #inFlight: WriteGroup | undefined
  #scheduled = false
  #preparing = false
  /** True after a failed write, until `retry`. */
  #stalled = false
  #stopped = false
  #idleWaiters: (() => void)[] = []

  constructor(context: LogContext, host: AppenderHost) {
    this.#context = context
    this.#clock = context.env.clock
    this.#host = host
  }

  get isIdle(): boolean {
    return this.#inFlight === undefined && this.#groups.length === 0
  }

  /** True if no write is in flight and none will start by itself. */
  get #isAtRest(): boolean {
    const isHeld = this.#stalled || this.#stopped
    return this.#inFlight === undefined && (isHeld || this.#groups.length === 0)
  }

  /**
   * Adds a batch at position `segment.sizeBytes`. `endOffset` is the offset after its last record.
   */
  add(segment: Segment, batch: Buffer, endOffset: number): void {
    let group = this.#groups.at(-1)
    if (group === undefined || group.segment !== segment) {
      group = new WriteGroup(segment, segment.sizeBytes)
      this.#groups.push(group)
    }
    if (batch.length >= ADOPTED_FROM_BYTES) this.#adopt(group, batch)
    else this.#copy(group, batch)
    group.sizeBytes += batch.length
    group.endOffset = endOffset
    this.#context.unwrittenBytes += batch.length
    if (this.#scheduled || this.#stalled || this.#inFlight !== undefined) return
    this.#scheduled = true
    this.#context.writes.add(this.#endOfTick)
  }

  #adopt(group: WriteGroup, batch: Buffer): void {
    sealBlock(group)
    bigBuffers.retain(batch)
    group.chunks.push(batch)
    group.adopted.push(batch)
  }

  #copy(group: WriteGroup, batch: Buffer): void {
    const { blocks } = this.#context
    const used = group.blockUsed
    const needed = used + batch.length
    let { block } = group
    if (block === undefined || needed > block.length) {
      if (block !== undefined && needed <= MAX_BLOCK_BYTES) {
        const larger = blocks.take(needed)
        block.copy(larger, 0, 0, used)
        blocks.giveBack(block)
        block = larger
      } else {
        sealBlock(group)
        block = blocks.take(batch.length)
      }
      group.block = block
    }
    batch.copy(block, group.blockUsed)
    group.blockUsed += batch.length
  }

  readonly #endOfTick = (): void => {
    this.#scheduled = false
    this.drain()
  }

  /** Writes pending batches, until one write has to be asynchronous. */
  drain(): void {
    if (this.#inFlight !== undefined || this.#stalled || this.#stopped || this.#preparing) return
    const preparing = this.#groups.length > 0 ? this.#host.prepareFolder() : undefined
    if (preparing !== undefined) {
      void this.#drainAfter(preparing)
      return
    }
    let wrote = false
    while (this.#groups.length > 0 && this.#inFlight === undefined && !this.#stalled) {
      const group = this.#groups.shift()
      if (group === undefined) throw new BrokenInvariant('a pending group')
      sealBlock(group)
      wrote = this.#write(group) || wrote
    }
    if (wrote) this.#host.writesDone()
    this.#tellIdle()
  }

  /** Waits for the folder, then queues the write again: all logs may have a first batch at once. */
  async #drainAfter(preparing: Promise<void>): Promise<void> {
    this.#preparing = true
    try {
      await preparing
      this.#context.writes.add(this.#endOfTick)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      if (!this.#stopped) this.#stall(error)
      this.#tellIdle()
    } finally {
      this.#preparing = false
    }
  }

  /** Writes a group of batches. Returns true if that was done synchronously. */
  #write(group: WriteGroup): boolean {
    const { pace, openFiles } = this.#context
    const { segment, chunks } = group
    this.#clock.scheduler.noteWrite(group.sizeBytes)
    const writable = segment.exists ? undefined : pace.whenWritable(dirname(segment.path('.log')))
    try {
      if (writable !== undefined || !openFiles.hasRoom(segment)) {
        const write = () => openFiles.withRoom(segment, () => this.#writeOnThread(group))
        this.#follow(group, writable?.then(write) ?? write())
        return false
      }
      const file = this.#host.fileOf(segment)
      if (group.sizeBytes > MAX_BLOCK_BYTES || !pace.writes.allowsSync) {
        this.#follow(group, this.#writeOnThread(group))
        return false
      }
      const startMs = this.#clock.monotonicMs()
      let position = group.position
      for (const chunk of chunks) {
        file.writeSync(chunk, position)
        position += chunk.length
      }
      pace.writes.observe(startMs)
      openFiles.wrote(segment, this.#host)
    } catch (error) {
      this.#failed(group, error)
      return false
    }
    this.#finished(group)
    return true
  }

  #writeOnThread({ segment, chunks, position }: WriteGroup): Promise<void> {
    return segment.hold(async () => {
      await this.#host.fileOf(segment).write(chunks, position)
      this.#context.openFiles.wrote(segment, this.#host)
    })
  }

  #follow(group: WriteGroup, writing: Promise<void>): void {
    this.#inFlight = group
    writing.then(
      () => {
        this.#inFlight = undefined
        this.#finished(group)
        this.#host.writesDone()
        this.drain()
        // After `stop`, `drain` does not wake the callers of `settled`.
        this.#tellIdle()
      },
      (error: unknown) => {
        this.#inFlight = undefined
        this.#failed(group, error)
        this.#tellIdle()
      },
    )
  }

  #finished(group: WriteGroup): void {
    group.segment.writtenBytes = group.position + group.sizeBytes
    this.#host.written(group)
    this.#release(group)
  }

  #release(group: WriteGroup): void {
    for (const block of group.blocks) this.#context.blocks.giveBack(block)
    bigBuffers.releaseAll(group.adopted)
    this.#context.unwrittenBytes -= group.sizeBytes
  }

  #failed(group: WriteGroup, error: unknown): void {
    if (!(error instanceof DiskError)) throw error
    if (this.#stopped) {
      this.#release(group)
      return
    }
    // Unlike a failed sync, a failed write can be repeated safely.
    this.#groups.unshift(group)
    this.#stall(error)
  }

  #stall(error: DiskError): void {
    this.#stalled = true
    this.#host.writeFailed(error)
  }

  /**
   * Returns the batches not yet written, in order, as chunks of whole batches. They are valid until
   * the end of this turn.
   */
  unwritten(): Buffer[] {
    const groups = this.#inFlight === undefined ? this.#groups : [this.#inFlight, ...this.#groups]
    for (const group of groups) sealBlock(group)
    return groups.flatMap(({ chunks }) => chunks)
  }

  /** True from a failed write until `retry`. No write is in flight then. */
  get isStalled(): boolean {
    return this.#stalled
  }

  /** Directs the unwritten batches of a segment to an empty one, and returns them as chunks. */
  redirect(from: Segment, to: Segment): Buffer[] {
    const groups = this.#groups.filter(({ segment }) => segment === from)
    for (const group of groups) {
      sealBlock(group)
      group.segment = to
      group.position -= from.writtenBytes
    }
    return groups.flatMap(({ chunks }) => chunks)
  }

  /** Resumes writing after a write has failed. */
  retry(): void {
    this.#stalled = false
    this.drain()
  }

  /** Resolves when nothing is pending or in flight, or when what is pending cannot be written. */
  settled(): Promise<void> {
    if (this.#isAtRest) return Promise.resolve()
    return new Promise((resolve) => this.#idleWaiters.push(resolve))
  }

  #tellIdle(): void {
    if (!this.#isAtRest) return
    for (const resolve of this.#idleWaiters.splice(0)) resolve()
  }

  stop(): void {
    this.#stopped = true
    this.drop()
    this.#tellIdle()
  }

  /** Drops pending batches. Must not be called while a write is in flight. */
  drop(): void {
    this.#stalled = false
    for (const group of this.#groups.splice(0)) {
      sealBlock(group)
      this.#release(group)
    }
  }
}

function sealBlock(group: WriteGroup): void {
  const { block } = group
  if (block === undefined) return
  group.chunks.push(block.subarray(0, group.blockUsed))
  group.blocks.push(block)
  group.block = undefined
  group.blockUsed = 0
}
