import { lacksDescriptor } from '../../../base/descriptors.ts'
import { DiskError } from '../../../env/env.ts'
import type { LogContext } from '../log-context.ts'
import type { LogFiles } from '../segments/log-files.ts'
import type { Segment } from '../segments/segment.ts'

export interface FlusherHost {
  /** Returns the offset below which everything is written, in sealed segments or in all. */
  writtenUpTo(what: 'sealed' | 'all'): number
  /**
   * Stores the index files of a sealed segment, before the recovery point passes it. Returns false
   * if that must be retried.
   */
  persistSealed(segment: Segment): Promise<boolean>
  /** Called when all batches below `offset` survive a power failure. */
  synced(offset: number): void
  syncFailed(error: DiskError): void
  /** Called when there was no file descriptor for a sync, which must be requested again. */
  syncPostponed(error: unknown): void
}

/**
 * Syncs written segments, one round at a time. Requests during a round share the next one (group
 * commit). A failed sync is never repeated: the kernel may have dropped the pages, and a second
 * sync would succeed without writing them.
 */
export class Flusher {
  readonly #context: LogContext
  readonly #files: LogFiles
  readonly #host: FlusherHost
  /** Segments with data written since their last sync, oldest first. */
  #segments: Segment[] = []
  #directoriesChanged = false
  #running = false
  #wanted: 'nothing' | 'sealed' | 'all' = 'nothing'
  #target = 0
  #stopped = false
  /** Ends the wait of a sealed segment for those of other logs. */
  #skipQueue: (() => void) | undefined
  /**
   * Settles when the last round of syncs ends. It rejects only because of a bug, which ends the
   * process unless somebody is waiting.
   */
  #rounds: Promise<void> = Promise.resolve()

  constructor(context: LogContext, files: LogFiles, host: FlusherHost) {
    this.#context = context
    this.#files = files
    this.#host = host
  }

  wrote(segment: Segment): void {
    if (this.#segments.at(-1) !== segment && !this.#segments.includes(segment)) {
      this.#segments.push(segment)
    }
  }

  directoriesChanged(): void {
    this.#directoriesChanged = true
  }

  get hasSealed(): boolean {
    for (const segment of this.#segments) if (segment.sealed) return true
    return false
  }

  /** Requests a sync of everything written, or of sealed segments only. */
  request(what: 'sealed' | 'all'): void {
    if (this.#stopped) return
    if (this.#wanted !== 'all') this.#wanted = what
    if (what === 'all') this.#skipQueue?.()
    if (this.#running) return
    this.#running = true
    this.#rounds = this.#run()
  }

  async #run(): Promise<void> {
    try {
      while (this.#wanted !== 'nothing' && !this.#stopped) {
        const all = this.#wanted === 'all'
        this.#wanted = 'nothing'
        await this.#tryRound(all)
      }
    } catch (error) {
      this.#stopped = true
      if (!(error instanceof DiskError)) throw error
      this.#host.syncFailed(error)
    } finally {
      this.#running = false
    }
  }

  async #tryRound(all: boolean): Promise<void> {
    const before = this.#segments
    try {
      await this.#round(all)
    } catch (error) {
      if (!lacksDescriptor(error)) throw error
      const since = this.#segments.filter((segment) => !before.includes(segment))
      this.#segments = [...before, ...since].filter(({ removed }) => !removed)
      this.#directoriesChanged = true
      this.#host.syncPostponed(error)
    }
  }

  async #round(all: boolean): Promise<void> {
    const host = this.#host
    this.#target = host.writtenUpTo(all ? 'all' : 'sealed')
    const segments = this.#segments.filter((segment) => all || segment.sealed)
    this.#segments = this.#segments.filter((segment) => !all && !segment.sealed)
    for (const segment of segments) {
      const sync = async () => {
        if (!segment.removed) await this.#sync(segment)
      }
      await (all || this.#wanted === 'all' ? sync() : this.#inTurn(sync))
    }
    if (this.#directoriesChanged) {
      this.#directoriesChanged = false
      await this.#files.syncDirectories()
    }
    if (!this.#stopped) host.synced(this.#target)
  }

  /**
   * Sealed segments of all logs are synced one at a time, while nothing waits for them. Logs often
   * roll together, and their syncs would occupy all threads for file I/O and stall every log.
   */
  async #inTurn(sync: () => Promise<void>): Promise<void> {
    let syncing: Promise<void> | undefined
    const once = () => (syncing ??= sync())
    const awaited = new Promise<void>((resolve) => {
      this.#skipQueue = resolve
    })
    await Promise.race([this.#context.sealedSyncs.run(once), awaited.then(once)])
    this.#skipQueue = undefined
  }

  async #sync(segment: Segment): Promise<void> {
    const host = this.#host
    const isWhole = segment.sealed && segment.writtenBytes === segment.sizeBytes
    const isPersisted = !isWhole || (await host.persistSealed(segment))
    // Retention does not wait for syncs and may have removed the file.
    if (segment.removed) return
    await this.#context.openFiles.sync(segment)
    // A sealed segment is synced again if some of its batches or indexes are not yet written.
    if (segment.sealed && !(isWhole && isPersisted)) this.wrote(segment)
    if (!isPersisted) this.#target = Math.min(this.#target, segment.baseOffset)
  }

  /**
   * Called when the log has been truncated, possibly during a round, which then covers offsets up
   * to `offset` only.
   */
  truncated(offset: number): void {
    this.#target = Math.min(this.#target, offset)
    this.#segments = this.#segments.filter((segment) => !segment.removed)
  }

  /** Resolves when no round is in progress. */
  settled(): Promise<void> {
    return this.#rounds
  }

  stop(): void {
    this.#stopped = true
  }
}
