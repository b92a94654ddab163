import { keepNewest } from '../../../base/keep-newest.ts'
import { SerialQueue } from '../../../base/serial-queue.ts'
import { Slots } from '../../../base/slots.ts'
import type { Clock, Disk } from '../../../env/env.ts'
import { BatchEntries } from './batch-entries.ts'
import { LookAhead } from './look-ahead.ts'
import { ResentBatches } from './resent-batches.ts'
import { RunFiles } from './run-files.ts'

/** The most indexes that load, or write a memtable, at a time. Thousands may want to at once. */
const FILES_AT_ONCE = 8
const MAX_WARNINGS = 10_000

/** What the key indexes of a broker share, so that its limits do not grow with their number. */
export class KeyIndexResources {
  readonly files: RunFiles
  readonly batch = new BatchEntries()
  readonly resent = new ResentBatches()
  readonly lookAhead: LookAhead
  readonly loads = new Slots(() => FILES_AT_ONCE)
  readonly stores = new Slots(() => FILES_AT_ONCE)
  /** The queue in which indexes that are behind read their logs, one slice at a time. */
  readonly catchUps = new SerialQueue()
  /** Small merges have their own queue, so that they do not wait behind one that takes minutes. */
  readonly smallMerges = new SerialQueue()
  readonly largeMerges = new SerialQueue()
  indexCount = 0
  nextTablesId = 0
  /** The number of entries that all memtables hold. */
  heldEntries = 0
  readonly #warnings = new Set<string>()

  constructor(disk: Disk, clock: Clock) {
    this.files = new RunFiles(disk)
    this.lookAhead = new LookAhead(clock)
  }

  isFirstWarning(name: string): boolean {
    if (this.#warnings.has(name)) return false
    keepNewest(this.#warnings.add(name), MAX_WARNINGS)
    return true
  }
}
