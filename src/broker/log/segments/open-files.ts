import { Slots } from '../../../base/slots.ts'
import { DiskError, type DiskFile, type Env } from '../../../env/env.ts'
import { type FileLimits, fileLimits } from './file-limits.ts'
import type { Segment } from './segment.ts'

export interface OpenFilesLimits {
  /** The most open segments. Undefined leaves that to the limit of the process. */
  readonly count: number | undefined
  /** The most memory for the indexes of open sealed segments. One of 1 GiB has 5 MiB of indexes. */
  readonly indexBytes: number
}

export interface SegmentWriter {
  /** Called when the sync with which a written file gives way has failed. */
  syncFailed(error: DiskError): void
}

/** The number of writers that make room at a time. File systems commit their syncs together. */
const CLOSED_AT_ONCE = 16

/**
 * Keeps the most recently used segments open, and the indexes of sealed ones in memory. A file with
 * unsynced writes is synced before it gives way: once it is closed, the kernel may forget that
 * writing it back has failed. Writers wait for that, while readers may exceed the limit.
 */
export class OpenFiles {
  readonly #env: Pick<Env, 'disk' | 'logger'>
  readonly #limits: OpenFilesLimits
  #max: FileLimits
  /** Open segments without writes since their last sync began, least recently used first. */
  readonly #clean = new Set<Segment>()
  /** The other open segments, least recently written first. */
  readonly #dirty = new Map<Segment, SegmentWriter>()
  /** Index size of each sealed segment in use, least recently used first. */
  readonly #sealed = new Map<Segment, number>()
  /** Segments to close when their last read has ended. */
  readonly #leaving = new Set<Segment>()
  /** The outcome of all syncs with which a segment has given way. */
  readonly #closingSyncs = new WeakMap<Segment, Promise<unknown>>()
  /** The segments that have not been written since such a sync began. */
  readonly #covered = new WeakSet<Segment>()
  /** The syncs in progress, oldest first. These promises never reject. */
  readonly #syncs = new Set<Promise<unknown>>()
  readonly #writers = new Slots(() => Math.min(CLOSED_AT_ONCE, this.#max.small))
  readonly #smallFiles = new Slots(() => this.#max.small)
  #closingCount = 0
  #waitingCount = 0
  #last: Segment | undefined
  #indexBytes = 0
  #hasWarned = false

  constructor(env: Pick<Env, 'disk' | 'logger'>, limits: OpenFilesLimits) {
    this.#env = env
    this.#limits = limits
    this.#max = fileLimits(env.disk, limits.count)
  }

  /**
   * Returns the segment's file. It stays open until the next call, or as long as the segment is
   * pinned.
   */
  use(segment: Segment, mode: 'existing' | 'create' = 'existing'): DiskFile {
    if (segment.file === undefined) {
      // Other nodes of this process may have started or stopped.
      this.#max = fileLimits(this.#env.disk, this.#limits.count)
      this.#closeClean(this.#max.segments - 1)
      segment.file = this.#env.disk.open(segment.path('.log'), mode)
      this.#clean.add(segment)
    } else if (this.#clean.delete(segment)) this.#clean.add(segment)
    if (segment.sealed && segment !== this.#last) this.#touch(segment)
    return segment.file
  }

  /** Runs work that has one small file open at a time. All logs may want to at once. */
  withSmallFile(work: () => Promise<void>): Promise<void> {
    return this.#smallFiles.run(work)
  }

  // Writes and syncs.

  /** Reports whether the segment may be written at once. Otherwise that needs `withRoom`. */
  hasRoom(segment: Segment): boolean {
    return this.#dirty.has(segment) || (this.#waitingCount === 0 && this.#fits(segment))
  }

  /** Runs `work` once the segment's file fits within the limit. */
  async withRoom(segment: Segment, work: () => Promise<void>): Promise<void> {
    if (this.hasRoom(segment)) return work()
    this.#waitingCount++
    return this.#writers.run(async () => {
      try {
        while (!this.#fits(segment)) {
          const freeing = this.#closeDirty() ?? this.#syncs.values().next().value
          if (freeing === undefined) break
          await freeing
        }
      } finally {
        this.#waitingCount--
      }
      return work()
    })
  }

  /** Must follow each write, before the file can be closed. */
  wrote(segment: Segment, writer: SegmentWriter): void {
    if (!this.#dirty.delete(segment)) {
      this.#clean.delete(segment)
      this.#covered.delete(segment)
    }
    this.#dirty.set(segment, writer)
  }

  /** Makes all writes so far durable. Also rejects if the sync before a close has failed. */
  async sync(segment: Segment): Promise<void> {
    if (this.#covered.has(segment)) {
      // The indexes of a segment that was sealed while it was closed have to be counted too.
      if (segment.sealed) this.#touch(segment)
    } else if (segment.file !== undefined) await this.#syncNow(segment)
    else
      await this.withRoom(segment, async () =>
        segment.removed ? undefined : this.#syncNow(segment),
      )
    await this.#closingSyncs.get(segment)
  }

  #syncNow(segment: Segment): Promise<void> {
    if (this.#dirty.delete(segment)) this.#clean.add(segment)
    const syncing = segment.hold(() => this.use(segment).sync())
    void this.#track(syncing)
    return syncing
  }

  #track(syncing: Promise<unknown>): Promise<unknown> {
    const end = () => this.#syncs.delete(ended)
    const ended: Promise<unknown> = syncing.then(end, end)
    this.#syncs.add(ended)
    return ended
  }

  // The limit on all segments.

  get #openCount(): number {
    return this.#clean.size + this.#dirty.size + this.#closingCount
  }

  #fits(segment: Segment): boolean {
    const most = () => this.#max.segments - (segment.file === undefined ? 1 : 0)
    this.#closeClean(most())
    return this.#openCount <= most()
  }

  #closeClean(downTo: number): void {
    if (this.#openCount <= downTo) return
    for (const segment of this.#clean) {
      if (segment.pins === 0) this.#detach(segment)?.close()
      if (this.#openCount <= downTo) return
    }
  }

  /** Syncs and closes the least recently written file. Returns undefined if all are in use. */
  #closeDirty(): Promise<unknown> | undefined {
    for (const [segment, writer] of this.#dirty) {
      const file = segment.pins === 0 ? this.#detach(segment) : undefined
      if (file === undefined) continue
      if (!segment.sealed) this.#warn()
      this.#closingCount++
      const closing = file.sync().finally(() => {
        this.#closingCount--
        file.close()
      })
      // The log fails at once: its next sync may be far off, and the kernel reports an error once.
      closing.catch((error: unknown) => {
        if (!(error instanceof DiskError)) throw error
        writer.syncFailed(error)
      })
      const earlier = this.#closingSyncs.get(segment)
      const all = closing.then(() => earlier)
      this.#closingSyncs.set(segment, all)
      this.#covered.add(segment)
      return this.#track(all)
    }
    return undefined
  }

  #detach(segment: Segment): DiskFile | undefined {
    const { file } = segment
    segment.file = undefined
    this.#clean.delete(segment)
    this.#dirty.delete(segment)
    return file
  }

  #warn(): void {
    if (this.#hasWarned) return
    this.#hasWarned = true
    const { segments: limit } = this.#max
    const advice = `raise ${limit === this.#limits.count ? 'ottla.log.open.files.max' : 'ulimit -n'}`
    const message = 'more partitions are written than files may be open, which is slower'
    this.#env.logger.warn({ limit, advice }, message)
  }

  // The limits on sealed segments.

  /** Marks a sealed segment as the most recently used one. */
  #touch(segment: Segment): void {
    // The previous segment is weighed again, since its indexes may have been loaded meanwhile.
    if (this.#last !== undefined) this.#weigh(this.#last)
    this.#last = segment
    this.#forget(segment)
    this.#weigh(segment)
    this.#closeUnused()
  }

  #weigh(segment: Segment): void {
    const { indexBytes } = segment
    this.#indexBytes += indexBytes - (this.#sealed.get(segment) ?? 0)
    this.#sealed.set(segment, indexBytes)
  }

  #forget(segment: Segment): void {
    this.#indexBytes -= this.#sealed.get(segment) ?? 0
    this.#sealed.delete(segment)
  }

  #closeUnused(): void {
    for (const segment of this.#leaving) if (segment.pins === 0) this.close(segment)
    const [count, { indexBytes }] = [this.#max.sealed, this.#limits]
    for (const segment of this.#sealed.keys()) {
      if (this.#sealed.size <= count && this.#indexBytes <= indexBytes) return
      const isBusy = segment.pins > 0 || this.#dirty.has(segment) || segment.hasUnflushedIndexes(1)
      if (!isBusy && segment !== this.#last) this.close(segment)
    }
  }

  /** Closes the file, at once or after the reads in progress. */
  close(segment: Segment): void {
    if (segment.pins > 0) {
      this.#leaving.add(segment)
      return
    }
    this.#leaving.delete(segment)
    this.#forget(segment)
    if (this.#last === segment) this.#last = undefined
    this.#detach(segment)?.close()
    if (segment.sealed) segment.forgetIndexes()
  }
}
