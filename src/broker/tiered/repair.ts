import { ErrorCode, KafkaError } from '#protocol'
import { keepNewest } from '../../base/keep-newest.ts'
import { pushAll } from '../../base/push-all.ts'
import { ObjectStoreError } from '../../env/object-store.ts'
import { crcOf } from '../../records/batch.ts'
import type { Log } from '../log/log.ts'
import type { BucketWriter } from './bucket-writer.ts'
import { setAside } from './foreign-objects.ts'
import type { ManifestEntry, RestoreAbort } from './manifest.ts'
import { manifestKey, strayManifestPrefix } from './object-keys.ts'
import { generationOf, UnreadableObject } from './owner.ts'
import { Pages } from './pages.ts'
import { LackingOffsets, type RemoteLog } from './remote-log.ts'
import { checkWholeSegment, type LastBatch, orDamage } from './segment-check.ts'
import { type FoundSegment, restoreAbortsIn, SegmentListing } from './segment-listing.ts'
import { abortsIn, localContent, type SegmentContent } from './segment-upload.ts'

const MAX_REPORTED = 100

export interface RepairHost {
  /** Returns the offset beyond which no segment in the bucket has records of this log. */
  readonly knownEnd: () => number
  readonly upload: (content: SegmentContent) => Promise<ManifestEntry>
}

/**
 * Gives a leader the entries for a manifest in place of what is missing or damaged: from the
 * segments in the bucket, which describe themselves, and from its own log. It deletes nothing.
 */
export class Repair {
  /** The transactions found to be aborted by a restore. The next manifest must list them. */
  aborts: RestoreAbort[] = []
  readonly #writer: BucketWriter
  readonly #remote: RemoteLog
  readonly #host: RepairHost
  readonly #checked = new Map<string, FoundSegment>()
  readonly #reported = new Set<string>()

  constructor(writer: BucketWriter, remote: RemoteLog, host: RepairHost) {
    this.#writer = writer
    this.#remote = remote
    this.#host = host
  }

  /** Forgets what the repair has found. Must be called when a manifest has been written. */
  written(): void {
    this.aborts = []
    this.#checked.clear()
  }

  /** Reports whether the bucket has a segment that begins below the local log start. */
  async hasOlderSegments(): Promise<boolean> {
    const first = await this.#listing().next()
    return first !== undefined && first.baseOffset < this.#remote.partition.log.localLogStartOffset
  }

  /**
   * Returns the entries of a manifest that is missing or damaged, as `why` says. Rejects if records
   * are neither in the bucket nor on the disk.
   */
  async rebuild(why: string): Promise<readonly ManifestEntry[]> {
    const { store, place, partition } = this.#remote
    const { logStartOffset } = partition.log
    const listing = this.#listing()
    const entries = await this.#reach(listing, logStartOffset, why)
    const offset = entries.at(-1)?.endOffset ?? logStartOffset
    const lastEpoch = await listing.lastEpochFrom(offset)
    if (lastEpoch > partition.leaderEpoch) {
      throw new ObjectStoreError('condition', `${why}, and a later leader has uploaded segments`)
    }
    if (lastEpoch >= 0) {
      const name = `${strayManifestPrefix(place)}${lastEpoch}`
      const key = await setAside(store, name, Buffer.from('missing\n'))
      this.reportSetAside({ offset, key })
    }
    return entries
  }

  /** Returns the segments from `offset` on, where a manifest ends. Rejects like `rebuild`. */
  unlisted(offset: number): Promise<readonly ManifestEntry[]> {
    const why = `${manifestKey(this.#remote.place)} does not list them`
    return this.#reach(this.#listing(), offset, why)
  }

  async #reach(
    listing: SegmentListing,
    from: number,
    why: string,
  ): Promise<readonly ManifestEntry[]> {
    const entries = await this.#find(listing, from, this.#host.knownEnd())
    const offset = entries.at(-1)?.endOffset ?? from
    const { localLogStartOffset } = this.#remote.partition.log
    if (offset < localLogStartOffset) {
      const to = Math.min(localLogStartOffset, (await listing.next())?.baseOffset ?? Infinity)
      throw new LackingOffsets(this.#remote, offset, to, why)
    }
    const fields = { reason: why, fromOffset: from, toOffset: offset }
    if (entries.length > 0) this.#log('warn', fields, 'a manifest is rebuilt from the segments')
    return entries
  }

  /** Notes the transactions that a restore has aborted where the local log begins. */
  async recallAborts(): Promise<void> {
    const { log } = this.#remote.partition
    const offset = log.localLogStartOffset
    if (offset === 0) return
    const aborted = await abortsIn(log, offset, Math.min(offset + 1, log.logEndOffset))
    pushAll(
      this.aborts,
      aborted.filter(({ firstOffset }) => firstOffset < offset),
    )
  }

  get #isRestored(): boolean {
    return generationOf(this.#remote.bucket.metadata.current.offset) > 0
  }

  /**
   * Reads all pages, and compares the segments with a listing. Returns the entries with a
   * replacement for each one that is damaged, or logs that there is none.
   */
  mend(entries: readonly ManifestEntry[]): Promise<readonly ManifestEntry[]> {
    // A new cache is used, since cached pages say nothing about those in the bucket.
    return this.#mend(entries, this.#listing(), new Pages(this.#remote.store))
  }

  async #mend(
    entries: readonly ManifestEntry[],
    listing: SegmentListing,
    pages: Pages,
  ): Promise<readonly ManifestEntry[]> {
    const mended: ManifestEntry[] = []
    for (const entry of entries) {
      const isDeleted = entry.endOffset <= this.#remote.partition.log.logStartOffset
      const replacement = isDeleted ? undefined : await this.#mendEntry(entry, listing, pages)
      pushAll(mended, replacement ?? [entry])
    }
    return mended.every((entry, at) => entry === entries[at]) ? entries : mended
  }

  /** Returns the replacement of a damaged entry, or undefined if the entry stays. */
  async #mendEntry(entry: ManifestEntry, listing: SegmentListing, pages: Pages) {
    const { store, place, suspectOffset = -1 } = this.#remote
    if (entry.level > 0) {
      const listed = await orDamage(pages.entriesOf(place, entry))
      if (listed instanceof UnreadableObject) return this.#replace(entry, listed, listing)
      const mended = await this.#mend(listed, listing, pages)
      return mended === listed ? undefined : mended
    }
    const listed = (await listing.at(entry.baseOffset)).find(({ id }) => id === entry.id)
    const fits =
      listed?.logObjectBytes === entry.sizeBytes && listed.indexObjectBytes > entry.indexBytes
    const isSuspect = entry.baseOffset <= suspectOffset && suspectOffset < entry.endOffset
    if (fits && !isSuspect) return undefined
    try {
      await checkWholeSegment(store, place, entry)
      return undefined
    } catch (error) {
      if (!(error instanceof UnreadableObject)) throw error
      return error.isLater ? undefined : this.#replace(entry, error, listing)
    }
  }

  async #replace(
    entry: ManifestEntry,
    { message: reason }: UnreadableObject,
    listing: SegmentListing,
  ): Promise<readonly ManifestEntry[] | undefined> {
    const fromOffset = Math.max(entry.baseOffset, this.#remote.partition.log.logStartOffset)
    const toOffset = entry.endOffset
    // Candidates are read whole: a check of only their end would accept the damaged one again.
    const found = await this.#find(listing, fromOffset, toOffset, entry.level === 0)
    const isFound = found.at(-1)?.endOffset === toOffset
    const entries = isFound ? found : await this.#uploadAgain(entry, fromOffset)
    const fields = { reason, fromOffset, toOffset }
    if (entries !== undefined) this.#log('warn', fields, 'a damaged object is replaced')
    else if (!this.#reported.has(reason)) {
      keepNewest(this.#reported.add(reason), MAX_REPORTED)
      this.#log('error', fields, 'an object is damaged, and this disk lacks its records')
    }
    return entries
  }

  async #uploadAgain(
    entry: ManifestEntry,
    fromOffset: number,
  ): Promise<ManifestEntry[] | undefined> {
    const { log } = this.#remote.partition
    if (entry.level > 0 || fromOffset < log.localLogStartOffset) return undefined
    try {
      const content = await localContent(log, fromOffset, entry.endOffset, entry.newestMs)
      // The object stays if it is larger: it may have records that `ottla logs repair` gave up.
      if (fromOffset === entry.baseOffset && content.sizeBytes < entry.sizeBytes) return undefined
      return [await this.#host.upload(content)]
    } catch (error) {
      if (error instanceof KafkaError && error.code === ErrorCode.CORRUPT_MESSAGE) return undefined
      throw error
    }
  }

  async #find(
    listing: SegmentListing,
    from: number,
    to: number,
    readsAll = false,
  ): Promise<ManifestEntry[]> {
    const {
      store,
      place,
      partition: { log },
    } = this.#remote
    const accepts = async ({ lastBatch, segment }: FoundSegment) => {
      if (lastBatch !== undefined && !(await mayHave(log, lastBatch))) return false
      return !readsAll || (await orDamage(checkWholeSegment(store, place, segment))) === undefined
    }
    const found = await listing.find({ from, to, logStartOffset: log.logStartOffset, accepts })
    if (this.#isRestored) pushAll(this.aborts, restoreAbortsIn(found))
    return found.map(({ segment }) => segment)
  }

  #listing(): SegmentListing {
    return new SegmentListing(this.#remote.store, this.#remote.place, undefined, this.#checked)
  }

  reportSetAside(fields: object): void {
    const message =
      'the leader lacks records that the bucket has, as after the loss of its disk or an unclean election: their manifest is set aside, and they stay until it is deleted'
    this.#log('error', fields, message)
  }

  #log(level: 'warn' | 'error', fields: object, message: string): void {
    const { topic, index: partition } = this.#remote.partition
    this.#writer.logger[level]({ topic, partition, ...fields }, message)
  }
}

/**
 * Reports whether the log may have this batch. Its epoch is compared, and so is the checksum of a
 * local batch, since a single node keeps its epoch even on an older disk.
 */
async function mayHave(log: Log, { offset, epoch, crc }: LastBatch): Promise<boolean> {
  if (log.epochAt(offset) !== epoch && log.epochAt(offset) !== -1) return false
  if (offset < log.localLogStartOffset) return true
  const [batch] = (await log.read(offset, 1, log.logEndOffset, true)).chunks
  return batch !== undefined && crcOf(batch, 0) === crc
}
