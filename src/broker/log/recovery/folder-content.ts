import type { DirectoryEntry } from '../../../env/env.ts'
import { LeaderEpochs } from '../checkpoints/leader-epochs.ts'
import { epochsChecksum } from '../checkpoints/log-summary.ts'
import { isLogFile } from '../directories/own-files.ts'
import { isRunName } from '../keys/run-names.ts'
import { SnapshotFiles } from '../producers/snapshot-files.ts'
import { REMOTE_PART, type RemotePart } from '../remote-part.ts'
import { DAMAGED_OFFSETS, DamagedOffsets } from '../scrub/damaged-offsets.ts'
import {
  DELETED_SUFFIX,
  fileName,
  LEADER_EPOCH_CHECKPOINT,
  offsetOfName,
  stopSnapshotName,
} from '../segments/file-names.ts'
import { RemotePartFile } from '../segments/remote-part-file.ts'
import { Segment } from '../segments/segment.ts'
import { finishSwaps } from '../segments/segment-swap.ts'
import { logStartOf, startMarkersIn } from './log-start.ts'
import type { RecoveryOptions } from './recovery-options.ts'

/** What the names and the small files of a partition's folder say, before any batch is read. */
export interface FolderContent {
  readonly logStartOffset: number
  readonly segments: Segment[]
  readonly snapshots: SnapshotFiles
  /** The producer snapshot that `UnsyncedStop` goes with. Its file is removed like any `.tmp`. */
  readonly stopSnapshot: Buffer | undefined
  readonly damaged: DamagedOffsets
  readonly startMarkers: number[]
  /** Transaction indexes without their segment. */
  readonly orphans: readonly DirectoryEntry[]
  readonly epochs: LeaderEpochs
  readonly epochsAreWhole: boolean
  readonly storedEpochs: Buffer | undefined
  readonly remotePart: RemotePart | undefined
  readonly remotePartFile: RemotePartFile
  readonly hasKeyIndexFiles: boolean
}

/** Lists segments and snapshots, and completes deletions that an earlier process had started. */
export async function readFolder(options: RecoveryOptions): Promise<FolderContent> {
  const { context, directory, isNew, hints } = options
  const { disk, clock, logger } = context.env
  const entries = isNew ? [] : await finishSwaps(disk, directory)
  const names = entries.map(({ name }) => name)
  const present = new Set(names)
  // Only listed files are read: a new partition has none, and opening a missing file costs more
  // than reading an existing one.
  const read = (name: string) =>
    present.has(name) ? disk.readWhole(`${directory}/${name}`) : undefined
  const damaged = DamagedOffsets.parse(read(DAMAGED_OFFSETS))
  const remotePartFile = new RemotePartFile(disk, directory, names)
  const remotePart = remotePartFile.partFrom(read(REMOTE_PART))
  const storedEpochs = read(LEADER_EPOCH_CHECKPOINT)
  const epochs = LeaderEpochs.parse(storedEpochs)
  const snapshots = new SnapshotFiles(disk, directory, names)
  const stopSnapshot = hints.stop && read(stopSnapshotName(hints.stop.endOffset))
  const segments: Segment[] = []
  const bases = new Set<number>()
  for (const entry of entries) {
    const baseOffset = offsetOfName(entry.name, '.log')
    if (baseOffset === undefined) continue
    bases.add(baseOffset)
    const createdMs = entry.modifiedMs ?? clock.now()
    const segment = new Segment(directory, baseOffset, createdMs, entry.sizeBytes)
    if (!present.has(fileName(baseOffset, '.txnindex'))) segment.expectNoTransactions()
    segments.push(segment)
  }
  for (const segment of segments.slice(0, -1)) segment.sealed = true
  const logStartOffset = logStartOf(hints, names, epochs, ({ from, to }) => {
    const message = 'the log start is moved to the first segment, which seems to be copied here'
    logger.warn({ directory, fromOffset: from, toOffset: to }, message)
  })
  const expected =
    segments.length === 0 ? undefined : (hints.summary?.epochs ?? hints.epochsChecksum)
  const epochsAreWhole =
    epochs !== undefined &&
    (expected === undefined || expected === epochsChecksum(epochs.entries, hints))
  const orphans: DirectoryEntry[] = []
  for (const entry of entries) {
    const { name } = entry
    const aborted = offsetOfName(name, '.txnindex')
    if (aborted !== undefined && !bases.has(aborted)) orphans.push(entry)
    const indexed = offsetOfName(name, '.index') ?? offsetOfName(name, '.timeindex')
    const isLeftOver = name.endsWith(DELETED_SUFFIX) || name.endsWith('.tmp')
    const isUnused = isLeftOver || (indexed !== undefined && !bases.has(indexed))
    if (isUnused && isLogFile(entry)) await disk.remove(`${directory}/${name}`)
  }
  return {
    logStartOffset,
    segments,
    snapshots,
    stopSnapshot,
    damaged,
    orphans,
    epochsAreWhole,
    storedEpochs,
    remotePart,
    remotePartFile,
    epochs: epochs ?? new LeaderEpochs(),
    startMarkers: startMarkersIn(names),
    hasKeyIndexFiles: names.some(isRunName),
  }
}
