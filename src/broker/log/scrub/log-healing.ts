import { ErrorCode, KafkaError } from '#protocol'
import { SerialQueue } from '../../../base/serial-queue.ts'
import { baseOffsetOf, lastOffsetOf, leaderEpochOf } from '../../../records/batch.ts'
import { buildEmptyBatch } from '../../../records/build.ts'
import type { LogCompaction } from '../log-compaction.ts'
import type { LogParts } from '../log-parts.ts'
import type { LogState } from '../log-state.ts'
import { replayProducers } from '../producers/producer-replay.ts'
import { encodeProducers } from '../producers/producer-snapshot.ts'
import { ProducerState } from '../producers/producer-state.ts'
import { Segment } from '../segments/segment.ts'
import { HealedSegments } from './healed-segments.ts'
import type { LogScrub } from './log-scrub.ts'
import { type Merge, mergedBatches, NoIntactCopy, type ReadLeader } from './merged-batches.ts'

/** The leader's log, as far as it has the same history as this one. */
export interface LeaderCopy {
  readonly startOffset: number
  readonly sharedEnd: number
  readonly read: ReadLeader
  /** Returns false once this replica has stopped following that leader. */
  readonly isFollowed: () => boolean
}

interface HealedLog extends LogState {
  readonly scrub: LogScrub
  readonly compaction: LogCompaction
  advanceLogStart(offset: number): Promise<void>
}

/**
 * Heals the log of a follower. A damaged segment is written anew, from its intact batches and those
 * of the leader, and stays until the new one is durable.
 *
 * Usually that restores the segment as it was. Otherwise, what was derived from its batches is in
 * doubt. Its damage then stays in `DamagedOffsets`, also across a crash, until that is rebuilt.
 */
export class LogHealing {
  readonly #log: HealedLog
  readonly #parts: LogParts
  readonly #attempts = new SerialQueue()

  constructor(log: HealedLog, parts: LogParts) {
    this.#log = log
    this.#parts = parts
  }

  /**
   * Heals all damage below `sharedEnd`; the caller truncates the rest. Rejects with `NoIntactCopy`,
   * another `KafkaError`, or the errors of `read`, and can be repeated then.
   */
  heal(leader: LeaderCopy): Promise<void> {
    return this.#parts.reader.translated(this.#attempts.run(() => this.#heal(leader)))
  }

  async #heal(leader: LeaderCopy): Promise<void> {
    const { segments, reader, damaged } = this.#parts
    this.#requireFollowing(leader)
    await this.#followStart(leader.startOffset)
    const found = segments.toArray().filter((segment) => reader.damage.has(segment))
    await this.#healEach(leader, found, false)
    const firstDamaged = damaged.nextFrom(0)
    if (firstDamaged >= leader.sharedEnd) return
    // Replicas remove tombstones and markers at different times. A mix of two compacted logs could
    // have a record without the one that ends it, so all of the leader's log is taken.
    const isCompacted = this.#log.config['cleanup.policy'].includes('compact')
    const { localLogStartOffset: start, directory } = this.#log
    const from = this.#replayStart(isCompacted ? start : firstDamaged)
    const later = segments.toArray().filter(({ baseOffset }) => baseOffset >= from)
    if (start < (segments.at(0)?.baseOffset ?? start)) {
      later.unshift(new Segment(directory, start, this.#parts.context.env.clock.now()))
    }
    await this.#healEach(leader, later, isCompacted)
    await this.#parts.changes.run(() => this.#rebuildState(leader, from, isCompacted))
  }

  #requireFollowing({ isFollowed }: LeaderCopy): void {
    if (!this.#log.isOpen || !isFollowed()) throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  /**
   * Deletes what the leader has deleted. If the state of the producers stems from damaged batches
   * there, it is rebuilt from the rest of the log alone, like that of a new replica.
   */
  async #followStart(offset: number): Promise<void> {
    const { segments, reader, damaged, files } = this.#parts
    const isDoubtful = (segment: Segment) =>
      segment.baseOffset < offset && segment.isReplayed && reader.damage.has(segment)
    const losesState =
      offset > this.#log.localLogStartOffset &&
      (damaged.overlaps(0, offset) || segments.toArray().some(isDoubtful))
    if (losesState) damaged.add(offset, offset + 1)
    await this.#log.advanceLogStart(offset)
    if (losesState) await files.removeSnapshots(() => true)
  }

  /** Returns the last base offset up to `offset` that has a snapshot of the producers, or 0. */
  #replayStart(offset: number): number {
    const { segments, files } = this.#parts
    for (const { offset: base } of files.snapshots.upTo(offset)) {
      if (segments.at(segments.floorIndex(base))?.baseOffset === base) return base
    }
    return 0
  }

  /** Heals the segments. One for which the leader lacks a batch does not hold up the others. */
  async #healEach(leader: LeaderCopy, all: readonly Segment[], prefersLeader: boolean) {
    let lack: NoIntactCopy | undefined
    for (const segment of all) {
      try {
        await this.#healSegment(leader, segment, prefersLeader)
      } catch (error) {
        if (!(error instanceof NoIntactCopy)) throw error
        lack ??= error
      }
    }
    if (lack !== undefined) throw lack
  }

  /** Heals a segment and the offsets up to the next one. `old` may stand for missing first files. */
  async #healSegment(leader: LeaderCopy, old: Segment, prefersLeader: boolean): Promise<void> {
    const { segments, reader, damaged, changes, writer, files } = this.#parts
    this.#requireFollowing(leader)
    if (old.removed) throw logChanged()
    const next = segments.has([old]) ? segments.behind(old) : segments.at(0)
    const end = next?.baseOffset ?? this.#log.logEndOffset
    const from = Math.max(old.baseOffset, this.#log.localLogStartOffset)
    const to = Math.min(end, leader.sharedEnd)
    if (from >= to) return
    this.#requireRoom(old.sizeBytes)
    await writer.flush()
    const { file, parts } = await this.#log.scrub.intactPartsOf(old)
    const intactTo = parts[0]?.to ?? from
    const isWhole =
      parts[0]?.end === old.writtenBytes &&
      !damaged.overlaps(intactTo, end) &&
      !reader.damage.has(old)
    if (isWhole && !prefersLeader) return
    this.#requireFollowing(leader)
    files.areOutdated = true
    if (old === segments.active) await changes.run(() => writer.seal())
    // The recovery point must pass the segment: recovery takes gaps above it for a torn write.
    await this.#log.checkpoints.makeRecoveryPointDurable(end)
    const healed = new HealedSegments(this.#parts.context, this.#log, old)
    try {
      const readLeader = (offset: number) => this.#readLeader(leader, offset)
      await this.#write(leader, healed, { file, parts, readLeader, prefersLeader, from, to })
      const written = await healed.finish()
      const isAsBefore = written.length === 1 && written[0]?.sizeBytes === old.sizeBytes
      if (!isWhole && (old.isReplayed || !isAsBefore)) {
        const offset = Math.min(Math.max(intactTo, from), to - 1)
        damaged.add(offset, offset + 1)
      }
      damaged.add(to, end)
      await files.persistSmallFiles()
      await this.#swap(leader, old, written)
    } finally {
      await healed.discardRest()
    }
  }

  /** Throws unless the bytes fit. Like fetched records, they may use half of the reserve. */
  #requireRoom(sizeBytes: number): void {
    const { measured, reserveBytes = 0 } = this.#parts.home.space ?? {}
    if (measured === undefined || sizeBytes <= measured.freeBytes - reserveBytes / 2) return
    throw new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, 'the disk has no room for another segment')
  }

  /** Reads from the leader, and restores the leader epochs that were lost with their batches. */
  async #readLeader(leader: LeaderCopy, offset: number): Promise<readonly Buffer[]> {
    const { epochs } = this.#parts
    const batches = await leader.read(offset)
    for (const batch of batches) {
      const epoch = leaderEpochOf(batch, 0)
      const startOffset = Math.max(baseOffsetOf(batch, 0), offset)
      if (startOffset >= leader.sharedEnd || epoch <= epochs.epochAt(startOffset)) continue
      epochs.prepend([...epochs.entries, { epoch, startOffset }], lastOffsetOf(batch, 0) + 1)
    }
    return batches
  }

  async #write(leader: LeaderCopy, healed: HealedSegments, merge: Merge): Promise<void> {
    for await (const batches of mergedBatches(merge)) {
      this.#requireFollowing(leader)
      const sizeBytes = batches.reduce((sum, { length }) => sum + length, 0)
      this.#requireRoom(sizeBytes)
      this.#parts.home.space?.count(sizeBytes)
      await healed.append(batches)
    }
    // A segment must end where the next begins, even if the leader has compacted that offset away.
    const { to } = merge
    if (healed.endOffset >= to) return
    await healed.append([buildEmptyBatch(to - 1, to, this.#parts.epochs.epochAt(to - 1))])
  }

  /** Adds the new segments, last first, so that the old one goes when all of them are there. */
  async #swap(leader: LeaderCopy, segment: Segment, written: readonly Segment[]): Promise<void> {
    const { compaction, cutCount } = this.#log
    const isStopping = () => !this.#log.isOpen
    for (const cleaned of written.toReversed()) {
      this.#requireFollowing(leader)
      if (segment.removed) throw logChanged()
      const old = cleaned === written[0] && this.#parts.segments.has([segment]) ? [segment] : []
      if (!(await compaction.swap({ old, cleaned, cutCount, isStopping }))) throw logChanged()
    }
  }

  /** Rebuilds all that is derived from the batches from offset `from` on, and ends the damage. */
  async #rebuildState(leader: LeaderCopy, from: number, isCompacted: boolean): Promise<void> {
    const { context, home, segments, files, damaged, changes, reader } = this.#parts
    const { sharedEnd } = leader
    const { logEndOffset } = this.#log
    this.#requireFollowing(leader)
    files.areOutdated = true
    changes.cutCount++
    if (isCompacted) await home.noteCleaned?.(this.#log, 0)
    // The state leaves out what the leader does not share, so that must not be served either.
    damaged.add(sharedEnd, logEndOffset)
    await files.removeSnapshots((offset) => offset > from)
    const producers = files.snapshots.read(from)?.producers ?? new ProducerState()
    for (const segment of segments.toArray()) {
      const offset = segment.baseOffset
      if (offset < from || offset > sharedEnd) continue
      if (offset > from) files.snapshots.add(offset, encodeProducers(producers))
      await files.writeSnapshots()
      if (offset === sharedEnd) break
      await replayProducers([segment], { offset, producers }, context)
      await files.storeIndexes(segment)
    }
    this.#requireFollowing(leader)
    this.#parts.producers.takeOver(producers)
    this.#log.keyIndex?.cut(from)
    damaged.clip(sharedEnd, logEndOffset)
    reader.forgetHints()
    this.#log.progressed()
    await files.persistSmallFiles()
  }
}

function logChanged(): KafkaError {
  return new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, 'the log was compacted, trimmed or moved')
}
