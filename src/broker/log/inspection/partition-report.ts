import { basename, dirname } from 'node:path'
import { CLUSTER_METADATA_FOLDER } from '../../../config/internal-topics.ts'
import type { Disk } from '../../../env/env.ts'
import { Checkpoints } from '../checkpoints/checkpoints.ts'
import { LeaderEpochs } from '../checkpoints/leader-epochs.ts'
import { epochsChecksum, subtractRanges, type UnsyncedStop } from '../checkpoints/log-summary.ts'
import { OWN_CHECKPOINT, parseOwnCheckpoint } from '../checkpoints/own-checkpoints.ts'
import { LastRun } from '../directories/last-run.ts'
import { DamagedRun, readSample, readSummary } from '../keys/run-format.ts'
import { runNamesIn } from '../keys/run-names.ts'
import { RunScanner } from '../keys/run-scanner.ts'
import { decodeProducers } from '../producers/producer-snapshot.ts'
import { TransactionIndex } from '../producers/transaction-index.ts'
import { keptFilesIn } from '../recovery/kept-files.ts'
import { endsBatch, logStartOf } from '../recovery/log-start.ts'
import { topicIdOf } from '../recovery/lost-folders.ts'
import { knownEndOf, type LogHints, syncedOffsetOf } from '../recovery/recovery-options.ts'
import { parseRemotePart, REMOTE_PART, UNKNOWN_REMOTE_PART } from '../remote-part.ts'
import { DAMAGED_OFFSETS, DamagedOffsets } from '../scrub/damaged-offsets.ts'
import { fileName, LEADER_EPOCH_CHECKPOINT, offsetOfName } from '../segments/file-names.ts'
import { PARTITION_METADATA, parsePartitionMetadata } from '../segments/partition-metadata.ts'
import { swapsIn } from '../segments/segment-swap.ts'
import { type LoggedOffsets, NOTHING_LOGGED } from '../wal/logged-folders.ts'
import { type Finding, type OffsetRange, offsetsText, rangesText } from './finding.ts'
import { forecastReplay, type Hole, holesOf, type ReplayForecast } from './holes.ts'
import { reportSegment, type SegmentReport } from './segment-report.ts'

/** The file name that findings give when they concern the whole write-ahead log. */
export const WAL_NAME = 'write-ahead log'

/** The content of a partition's folder, and the problems found in it. */
export interface PartitionReport {
  readonly path: string
  readonly logStartOffset: number
  readonly logEndOffset: number
  /** Recovery point of the last checkpoint. */
  readonly recoveryPoint: number
  /** The offset that the log has to reach, if need be with the write-ahead log. */
  readonly knownEnd: number
  readonly stop: UnsyncedStop | undefined
  readonly segments: readonly SegmentReport[]
  readonly holes: readonly Hole[]
  readonly replay: ReplayForecast
  readonly findings: readonly Finding[]
  /** The offsets that the findings of the kind `lost` name. */
  readonly lost: readonly OffsetRange[]
  /** Number of offsets that cannot be read. The number of lost records may be lower. */
  readonly lostOffsets: number
}

/** Reads the complete partition, without changing anything. */
export async function reportPartition(
  disk: Disk,
  path: string,
  deep: boolean,
  logged: LoggedOffsets = NOTHING_LOGGED,
  checkpoints = new Checkpoints(disk, dirname(path)),
): Promise<PartitionReport> {
  const storedId = parsePartitionMetadata(disk.readWhole(`${path}/${PARTITION_METADATA}`))
  const { isReplaced } = topicIdOf(checkpoints, basename(path), storedId)
  const entries = isReplaced ? [] : disk.list(path)
  const names = entries.map(({ name }) => name)
  const epochs = LeaderEpochs.parse(disk.readWhole(`${path}/${LEADER_EPOCH_CHECKPOINT}`))
  const hints = hintsOf(disk, path, checkpoints, names, logged.runs.length > 0)
  const bases = entries.flatMap(({ name, sizeBytes }) => {
    const baseOffset = offsetOfName(name, '.log')
    return baseOffset === undefined ? [] : [{ baseOffset, sizeBytes }]
  })
  const known = { ...hints, logged, logStartOffset: logStartOf(hints, names, epochs) }
  if (known.logStartOffset < (bases[0]?.baseOffset ?? 0)) {
    // The checkpoints are read again, since a running broker may have deleted segments.
    const { logStartOffset } = hintsOf(disk, path, new Checkpoints(disk, dirname(path)), names)
    known.logStartOffset = Math.max(known.logStartOffset, logStartOffset)
  }
  const explained = [...(known.summary?.gaps ?? []), ...(await swapsIn(disk, path, entries))]
  const segments: SegmentReport[] = []
  const { ranges } = DamagedOffsets.parse(disk.readWhole(`${path}/${DAMAGED_OFFSETS}`))
  const durable = { ...known, recoveryPoint: known.stop?.endOffset ?? known.recoveryPoint }
  const recoveryPoint = endsBatch(durable, ranges) ? durable.recoveryPoint : undefined
  for (const [index, { baseOffset, sizeBytes }] of bases.entries()) {
    const limitOffset = bases[index + 1]?.baseOffset ?? Number.POSITIVE_INFINITY
    const input = {
      disk,
      directory: path,
      baseOffset,
      sizeBytes,
      limitOffset,
      recoveryPoint,
      deep,
    }
    segments.push(await reportSegment(input))
  }
  const check = new PartitionCheck(segments, { explained, ...known })
  const findings = [
    ...(isReplaced ? [OF_ANOTHER_TOPIC] : []),
    ...check.findings(ranges),
    ...checkSmallFiles(disk, path, check.checkedFrom),
    ...checkSummary(disk, path, hints, epochs),
    ...(basename(path) === CLUSTER_METADATA_FOLDER ? checkFirstEpoch(known, epochs) : []),
    ...(await checkKeyIndex(disk, path)),
    ...checkRemotePart(disk, path, check.logStartOffset, hints.clean ? epochs : undefined),
  ]
  return {
    path,
    logStartOffset: check.logStartOffset,
    logEndOffset: check.logEndOffset,
    recoveryPoint: known.recoveryPoint,
    knownEnd: knownEndOf(known),
    stop: known.stop,
    segments,
    holes: check.holes,
    replay: check.replay,
    findings,
    lost: check.lost,
    lostOffsets: check.lostOffsets,
  }
}

const OF_ANOTHER_TOPIC: Finding = {
  kind: 'note',
  file: PARTITION_METADATA,
  text: 'it has the id of another topic, so the next start sets the folder aside',
}

/** Returns what a start would know before it opens the folder. */
function hintsOf(
  disk: Disk,
  path: string,
  checkpoints: Checkpoints,
  names: string[],
  isLogged = false,
): LogHints {
  const folder = basename(path)
  const lastRun = new LastRun(disk, dirname(path), checkpoints)
  const own = parseOwnCheckpoint(disk.readWhole(`${path}/${OWN_CHECKPOINT}`))
  if (own !== undefined) return { clean: lastRun.plan.wasClean, ...own }
  const hints = lastRun.hintsFor(folder)
  const knownEnd = names.length === 0 && !isLogged ? checkpoints.knownEndOf(folder) : 0
  return { ...hints, recoveryPoint: Math.max(hints.recoveryPoint, knownEnd) }
}

interface KnownOffsets extends LogHints {
  /** Offsets that may be missing before or between the segments. */
  readonly explained: readonly OffsetRange[]
}

class PartitionCheck {
  readonly logStartOffset: number
  readonly logEndOffset: number
  readonly holes: readonly Hole[]
  readonly replay: ReplayForecast
  /** The base offset of the first segment whose indexes the next start loads. */
  readonly checkedFrom: number
  readonly lost: OffsetRange[] = []
  lostOffsets = 0
  readonly #segments: readonly SegmentReport[]
  readonly #known: KnownOffsets
  readonly #findings: Finding[] = []

  constructor(segments: readonly SegmentReport[], known: KnownOffsets) {
    this.#segments = segments
    this.#known = known
    this.logStartOffset = known.logStartOffset
    const endOffset = segments.at(-1)?.endOffset ?? 0
    this.logEndOffset = Math.max(endOffset, this.logStartOffset)
    const first = segments.findLast(({ baseOffset }) => baseOffset <= known.recoveryPoint)
    this.checkedFrom = first?.baseOffset ?? 0
    const floor = Math.max(syncedOffsetOf(known), known.cleanedOffset ?? 0, this.logStartOffset)
    this.holes = holesOf(segments, this.logStartOffset, floor)
    this.replay = forecastReplay(this.holes, known.logged?.runs ?? [], knownEndOf(known))
  }

  /** Returns all findings. `recorded` are the offsets that an earlier start found damaged. */
  findings(recorded: readonly OffsetRange[]): Finding[] {
    const beforeFirst = { from: this.logStartOffset, to: this.#segments[0]?.baseOffset ?? 0 }
    for (const { from, to } of subtractRanges(beforeFirst, this.#known.explained)) {
      this.#unreadable(fileName(from, '.log'), from, to, 'the log lacks its first segment')
    }
    for (const [index, segment] of this.#segments.entries()) {
      this.#checkBatches(segment)
      const next = this.#segments[index + 1]
      if (next === undefined) this.#checkEnd(segment)
      else this.#checkBorder(segment, next)
    }
    if (this.#segments.length === 0) this.#checkMissing()
    this.#checkReplay()
    for (const range of recorded) {
      for (const { from, to } of subtractRanges(range, this.lost)) {
        this.#unreadable(DAMAGED_OFFSETS, from, to, 'an earlier start has found damage')
      }
    }
    return this.#findings
  }

  #lost(file: string, fromOffset: number, toOffset: number, why: string): void {
    const range = { from: fromOffset, to: toOffset }
    const parts = fromOffset < toOffset ? subtractRanges(range, this.replay.restored) : [range]
    for (const { from, to } of parts) this.#unreadable(file, from, to, why)
  }

  #unreadable(file: string, fromOffset: number, toOffset: number, why: string): void {
    const from = Math.max(fromOffset, this.logStartOffset)
    if (from >= toOffset) {
      this.#findings.push({ kind: 'note', file, text: `${why}; no records are lost` })
      return
    }
    this.lost.push({ from, to: toOffset })
    this.lostOffsets += toOffset - from
    // Offsets that the write-ahead log has do not count as lost, since a repair can restore them.
    for (const kept of this.replay.stranded) {
      this.lostOffsets -= Math.max(0, Math.min(kept.to, toOffset) - Math.max(kept.from, from))
    }
    const text = `${offsetsText(from, toOffset)} cannot be read: ${why}`
    this.#findings.push({ kind: 'lost', file, text })
  }

  #checkBatches(segment: SegmentReport): void {
    const file = fileName(segment.baseOffset, '.log')
    for (const { position, sizeBytes, fromOffset, toOffset } of segment.damaged) {
      const isCut = toOffset > Math.max(knownEndOf(this.#known), this.logStartOffset)
      const danger = '; the next start of the broker would truncate the log there'
      const why = `${sizeBytes} bytes at position ${position} are damaged${isCut ? danger : ''}`
      this.#lost(file, fromOffset, toOffset, why)
    }
    for (const { offset, why } of segment.unreadable) {
      const text = `the batch at offset ${offset} has a valid checksum, but its records cannot be read: ${why}`
      this.#findings.push({ kind: 'note', file, text })
    }
    const { clean, recoveryPoint } = this.#known
    for (const { suffix, why, offset } of segment.wrongIndexes) {
      const index = fileName(segment.baseOffset, suffix)
      const isNoticed = offset === undefined || (!clean && offset >= recoveryPoint)
      const isRebuilt = isNoticed && segment.baseOffset >= this.checkedFrom
      this.#findings.push(ofIndex(index, `the index is wrong: ${why}`, isRebuilt))
    }
  }

  #checkReplay(): void {
    const { restored, stranded, endOffset } = this.replay
    const note = (text: string) => this.#findings.push({ kind: 'note', file: WAL_NAME, text })
    if (restored.length > 0) {
      note(`has the only copy of ${rangesText(restored)}, which the next start restores`)
    }
    if (stranded.length === 0) return
    const why = `cannot be replayed, since it lacks offset ${endOffset}`
    const remedy = 'repair --give-up-damaged keeps that copy'
    note(`has the only copy of ${rangesText(stranded)}, which ${why}; ${remedy}`)
  }

  #checkBorder(segment: SegmentReport, next: SegmentReport): void {
    const file = fileName(segment.baseOffset, '.log')
    const { endOffset, tailBytes, sizeBytes } = segment
    if (tailBytes > 0) {
      const why = `${tailBytes} bytes at position ${sizeBytes - tailBytes} are damaged`
      this.#lost(file, endOffset, next.baseOffset, why)
      return
    }
    const gap = { from: endOffset, to: next.baseOffset }
    for (const { from, to } of subtractRanges(gap, this.#known.explained))
      this.#checkGap(file, from, to)
  }

  #checkGap(file: string, from: number, to: number): void {
    const where = `between this file and ${fileName(to, '.log')}`
    const { summary, cleanedOffset = 0 } = this.#known
    if (summary === undefined && to <= cleanedOffset) return
    if (summary === undefined && this.#segments.some(({ missingOffsets }) => missingOffsets > 0)) {
      const text = `${offsetsText(from, to)} are missing ${where}, as is normal after compaction`
      this.#findings.push({ kind: 'note', file, text })
    } else this.#lost(file, from, to, `they are missing ${where}`)
  }

  #checkEnd({ baseOffset, endOffset, tailBytes, sizeBytes }: SegmentReport): void {
    const file = fileName(baseOffset, '.log')
    const recoveryPoint = knownEndOf(this.#known)
    const position = sizeBytes - tailBytes
    if (endOffset < recoveryPoint) {
      const damage = `the ${tailBytes} bytes from position ${position} on are damaged`
      const why = tailBytes > 0 ? damage : 'the file ends before them'
      this.#lost(file, endOffset, recoveryPoint, `${why}, although they had been synced to disk`)
    } else if (tailBytes > 0 && this.replay.endOffset <= endOffset) {
      const text =
        `the last ${tailBytes} bytes are an incomplete batch: a write that was interrupted, ` +
        'or one in progress; the next start of the broker removes them'
      this.#findings.push({ kind: 'note', file, text })
    }
  }

  #checkMissing(): void {
    const recoveryPoint = knownEndOf(this.#known)
    if (recoveryPoint <= this.logStartOffset) return
    this.#lost(fileName(this.logStartOffset, '.log'), 0, recoveryPoint, 'the file is missing')
  }
}

/**
 * Returns notes on `remote-part-checkpoint`. The broker restores a damaged one from the bucket.
 * `epochs` are those of a clean stop, which begin where the log did.
 */
function checkRemotePart(
  disk: Disk,
  path: string,
  localStartOffset: number,
  epochs: LeaderEpochs | undefined,
): Finding[] {
  const part = parseRemotePart(disk.readWhole(`${path}/${REMOTE_PART}`))
  const formerStart = epochs?.entries[0]?.startOffset ?? localStartOffset
  if (part === undefined && formerStart < localStartOffset) {
    const text = `the file is missing; if the topic is tiered, the broker looks for ${offsetsText(formerStart, localStartOffset)} in the bucket, which is not checked`
    return [{ kind: 'note', file: REMOTE_PART, text }]
  }
  if (part === undefined || part.startOffset >= localStartOffset) return []
  const text =
    part === UNKNOWN_REMOTE_PART
      ? 'the file is damaged; the broker takes the log start from the bucket'
      : `the bucket has ${offsetsText(part.startOffset, localStartOffset)}, and is not checked`
  return [{ kind: 'note', file: REMOTE_PART, text }]
}

/** An index is not synced with each batch, so one that the next start rebuilds is no fault. */
function ofIndex(file: string, text: string, isRebuilt: boolean): Finding {
  if (!isRebuilt) return { kind: 'rebuildable', file, text }
  return { kind: 'note', file, text: `${text}; the next start rebuilds it` }
}

/** Checks the files whose content can be restored from the batches. */
function checkSmallFiles(disk: Disk, path: string, checkedFrom: number): Finding[] {
  const findings = keptFilesIn(disk, path, 'cut').map(({ name: file }): Finding => {
    return { kind: 'note', file, text: 'a start has cut these bytes off the end of the log' }
  })
  const broken = (file: string, text: string) => {
    findings.push({ kind: 'rebuildable', file, text })
  }
  const read = (name: string) => disk.readWhole(`${path}/${name}`)
  for (const { name } of disk.list(path)) {
    const content = () => read(name) ?? Buffer.alloc(0)
    const ofTransactions = offsetOfName(name, '.txnindex')
    if (offsetOfName(name, '.snapshot') !== undefined && decodeProducers(content()) === undefined) {
      broken(name, 'the producer snapshot is damaged')
    }
    if (
      ofTransactions !== undefined &&
      TransactionIndex.load(content(), ofTransactions) === undefined
    ) {
      findings.push(
        ofIndex(name, 'the transaction index is damaged', ofTransactions >= checkedFrom),
      )
    }
  }
  const epochs = read(LEADER_EPOCH_CHECKPOINT)
  if (epochs !== undefined && LeaderEpochs.parse(epochs) === undefined) {
    broken(LEADER_EPOCH_CHECKPOINT, 'the leader epoch checkpoint is damaged')
  }
  return findings
}

/** Checks that the first record of the metadata log has an epoch: its epochs may have no checksum. */
function checkFirstEpoch(known: LogHints, epochs?: LeaderEpochs): Finding[] {
  const { logStartOffset, recoveryPoint } = known
  if (logStartOffset >= recoveryPoint || epochs?.epochAt(logStartOffset) !== -1) return []
  const text = `the leader epoch checkpoint has no epoch for offset ${logStartOffset}`
  return [{ kind: 'rebuildable', file: LEADER_EPOCH_CHECKPOINT, text }]
}

/**
 * Compares the transaction indexes and epochs with their checkpointed checksums. This needs a clean
 * stop, since otherwise the files may be newer than the checkpoint.
 */
function checkSummary(disk: Disk, path: string, hints: LogHints, epochs?: LeaderEpochs): Finding[] {
  const { summary, clean } = hints
  if (summary === undefined || !clean) return []
  const files = summary.aborts.flatMap(([baseOffset, checksum]) => {
    const file = fileName(baseOffset, '.txnindex')
    const index = TransactionIndex.load(disk.readWhole(`${path}/${file}`), baseOffset)
    return index === undefined || index.checksum() === checksum ? [] : file
  })
  const actual = epochsChecksum(epochs?.entries ?? [], hints)
  if (actual !== (summary.epochs ?? actual)) files.push(LEADER_EPOCH_CHECKPOINT)
  const text = 'the file is not what the broker has left; it is rebuilt from the batches'
  return files.map((file) => ({ kind: 'note', file, text }))
}

/** Reads the files of a partition's key index completely, and returns the damaged ones. */
async function checkKeyIndex(disk: Disk, path: string): Promise<Finding[]> {
  const findings: Finding[] = []
  for (const { name } of runNamesIn(disk.list(path))) {
    const file = disk.open(`${path}/${name}`, 'read')
    try {
      const summary = await readSummary(file)
      readSample(file, summary)
      for (const scanner = new RunScanner(file, summary); await scanner.next(););
    } catch (error) {
      if (!(error instanceof DamagedRun)) throw error
      const text = `the file of the key index is unusable: ${error.reason}`
      findings.push({ kind: 'rebuildable', file: name, text })
    } finally {
      file.close()
    }
  }
  return findings
}
