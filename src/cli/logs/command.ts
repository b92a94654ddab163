import { basename, dirname, resolve } from 'node:path'
import { escapeControlsInLines } from '../../base/escape-controls.ts'
import { countWithNoun } from '../../base/plural.ts'
import { pushAll } from '../../base/push-all.ts'
import { shellWord } from '../../base/shell-word.ts'
import { sizeText } from '../../base/size-text.ts'
import { Checkpoints } from '../../broker/log/checkpoints/checkpoints.ts'
import { foreignEntryIn } from '../../broker/log/directories/meta-properties.ts'
import { type Finding, offsetsText } from '../../broker/log/inspection/finding.ts'
import {
  partitionFoldersAt,
  partitionTestFor,
} from '../../broker/log/inspection/partition-folders.ts'
import {
  type PartitionReport,
  reportPartition,
} from '../../broker/log/inspection/partition-report.ts'
import { type Repair, repairPartition } from '../../broker/log/inspection/repair.ts'
import { hasWalName, isWalPath, WalReport } from '../../broker/log/inspection/wal-report.ts'
import { restoreFromWal } from '../../broker/log/inspection/wal-restore.ts'
import { REMOTE_PART } from '../../broker/log/remote-part.ts'
import { fileName, offsetOfName } from '../../broker/log/segments/file-names.ts'
import { type FoundWalFile, walFileAt } from '../../broker/log/wal/reader.ts'
import { checkSnapshots } from '../../broker/quorum/snapshot-files.ts'
import { CLUSTER_METADATA_FOLDER } from '../../config/internal-topics.ts'
import type { Disk } from '../../env/env.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { NodeRandom } from '../../env/node/random.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import type { Style } from '../style.ts'
import { UsageError } from '../usage-error.ts'
import type { Detail } from './batch-lines.ts'
import { KafkaDump } from './kafka-dump.ts'
import { readIntactBatches } from './metadata/intact-batches.ts'
import { isOwnMetadata, MetadataRepair } from './metadata/metadata-repair.ts'
import type { LogsCommand } from './options.ts'
import { Output, type Write } from './output.ts'
import { PartitionPage } from './partition-page.ts'
import { WalPage } from './wal-page.ts'

export interface LogsWorld {
  readonly disk: Disk
  readonly style: Style
  readonly write: Write
  readonly writeError?: Write
  readonly isTerminal?: boolean
}

const INDEX_INTERVAL_BYTES = 4096

/** Runs `ottla logs …` or `ottla kafka-dump-log`. Resolves to the exit code. */
export async function logsCommand(command: LogsCommand, world: LogsWorld): Promise<number> {
  // Kafka's tool prints keys and values raw, so control characters are escaped on a terminal.
  const isEscaped = command.name === 'kafka-dump-log' && world.isTerminal === true
  const write: Write = (text) => world.write(isEscaped ? escapeControlsInLines(text) : text)
  const out = new Output(write, world.writeError)
  try {
    switch (command.name) {
      case 'kafka-dump-log':
        await new KafkaDump(world.disk, command.options, out).run()
        return 0
      case 'logs dump':
        await dump(command.paths, command, world, out)
        return 0
      case 'logs verify':
        return await verify(command.paths, command.deep, world, out)
      case 'logs repair':
        return await repair(command.paths, command.giveUpDamaged, world, out)
    }
  } finally {
    await out.flush()
  }
}

async function dump(
  paths: readonly string[],
  detail: Detail,
  world: LogsWorld,
  out: Output,
): Promise<void> {
  const wals = new Map<string, WalReport>()
  for (const { directory, folders, walFile, segment } of await targetsOf(world.disk, paths)) {
    if (walFile !== undefined) {
      await new WalPage(world, out).show(walFile, detail)
      continue
    }
    const wal = wals.get(directory) ?? (await WalReport.of(world.disk, directory))
    wals.set(directory, wal)
    for (const folder of folders) {
      await new PartitionPage(world, out).show(folder, wal.offsetsOf(folder), detail, segment)
    }
  }
}

/** Returns the targets by log directory, so that each write-ahead log is read once. */
function byDirectory(targets: readonly Target[]): Map<string, Target[]> {
  const groups = new Map<string, Target[]>()
  for (const target of targets) groups.getOrInsertComputed(target.directory, () => []).push(target)
  return groups
}

/** Returns the targets' partition folders. A WAL file stands for all partitions with entries. */
function foldersOf(targets: readonly Target[], wal: WalReport): string[] {
  const all = targets.flatMap(({ folders, walFile }) =>
    walFile === undefined ? folders : wal.folders,
  )
  return [...new Set(all)]
}

function isCopy({ walFile }: Target): boolean {
  return walFile !== undefined && !hasWalName(walFile.path)
}

class Sum {
  partitions = 0
  bytes = 0
  lostOffsets = 0
  rebuildable = 0
  isWalDamaged = false
  wasWalDamaged = false
  hasBucket = false

  addWal({ readBytes, isDamaged, wasDamaged }: WalReport): void {
    this.bytes += readBytes
    this.isWalDamaged ||= isDamaged
    this.wasWalDamaged ||= wasDamaged
  }

  add({ segments, lostOffsets, findings }: PartitionReport): void {
    this.partitions++
    for (const { sizeBytes } of segments) this.bytes += sizeBytes
    this.lostOffsets += lostOffsets
    this.hasBucket ||= findings.some(({ file }) => file === REMOTE_PART)
    this.rebuildable += findings.filter(({ kind }) => kind === 'rebuildable').length
  }

  get isGood(): boolean {
    return this.lostOffsets === 0 && this.rebuildable === 0 && !this.isWalDamaged
  }

  toString(): string {
    const { partitions, bytes, lostOffsets, rebuildable } = this
    const read = `${countWithNoun(partitions, 'partition')} checked, ${sizeText(bytes)} read`
    const count = `${lostOffsets === 0 ? 'no' : lostOffsets} records`
    const lost =
      this.isWalDamaged || this.wasWalDamaged
        ? `the write-ahead log ${this.isWalDamaged ? 'is damaged' : 'was set aside'}, ${count} known to be lost`
        : `${count} lost${this.hasBucket ? ' on this disk' : ''}`
    const files = rebuildable === 0 ? '' : `, ${countWithNoun(rebuildable, 'file')} to rebuild`
    return `${read}: ${lost}${files}`
  }
}

async function verify(
  paths: readonly string[],
  deep: boolean,
  { disk, style }: LogsWorld,
  out: Output,
): Promise<number> {
  const sum = new Sum()
  const show = async (path: string, findings: readonly Finding[]) => {
    if (findings.length > 0) await out.line(style.bold(path))
    for (const { kind, file, text } of findings) {
      await out.line(`  ${KIND_TEXTS[kind]}  ${file}: ${text}`)
    }
  }
  const targets = await targetsOf(disk, paths)
  for (const { directory, walFile } of targets.filter(isCopy)) {
    if (walFile === undefined) continue
    const wal = await WalReport.ofCopy(disk, walFile)
    sum.addWal(wal)
    await show(directory, wal.findings)
  }
  for (const [directory, inside] of byDirectory(targets.filter((target) => !isCopy(target)))) {
    const wal = await WalReport.of(disk, directory)
    sum.addWal(wal)
    const checkpoints = new Checkpoints(disk, directory)
    const text = 'the checkpoint is damaged; the next start writes it anew'
    const notes = checkpoints.damagedFiles.map((file): Finding => ({ kind: 'note', file, text }))
    await show(directory, [...wal.findings, ...notes])
    for (const folder of foldersOf(inside, wal)) {
      const ofLog = await reportPartition(disk, folder, deep, wal.offsetsOf(folder), checkpoints)
      const report = withSnapshots(disk, ofLog)
      sum.add(report)
      await show(folder, report.findings)
    }
  }
  await out.line(sum.toString())
  if (sum.hasBucket)
    await out.line(
      'The bucket was not read. A dry run of a restore finds missing objects; see docs/operating/backup.md.',
    )
  if (sum.rebuildable > 0) {
    const words = paths.map((path) => shellWord(resolve(path))).join(' ')
    await out.line(
      `To rebuild the damaged files, stop the broker and run: ottla logs repair ${words}`,
    )
  }
  return sum.isGood ? 0 : 1
}

const KIND_TEXTS = { lost: 'LOST   ', rebuildable: 'damaged', note: 'note   ' } as const

/** Throws `UsageError` if a repair would change files that only look like a broker's. */
async function requireOwn(
  disk: Disk,
  directory: string,
  targets: readonly Target[],
): Promise<void> {
  const isOwn = await partitionTestFor(disk, directory)
  const folders = targets.flatMap((target) => target.folders)
  const other = folders.find((folder) => !isOwn(basename(folder)))
  if (other !== undefined) {
    throw new UsageError(
      `${other} is no partition of its directory; name the folder of a partition`,
    )
  }
  const name = foreignEntryIn(disk, directory, false)
  if (name !== undefined) {
    throw new UsageError(`a repair would change ${directory}/${name}; move the partition elsewhere`)
  }
}

/** Repairs logs, after locking their directories against a running broker. */
async function repair(
  paths: readonly string[],
  giveUpDamaged: boolean,
  { disk, style }: LogsWorld,
  out: Output,
): Promise<number> {
  const targets = await targetsOf(disk, paths)
  const copy = targets.find(isCopy)?.walFile
  if (copy !== undefined)
    throw new UsageError(`${copy.path} is not replayed by a start, so there is nothing to repair`)
  const directories = byDirectory(targets)
  for (const [directory, inside] of directories) await requireOwn(disk, directory, inside)
  const options = { disk, giveUpDamaged, indexIntervalBytes: INDEX_INTERVAL_BYTES }
  const locks = []
  const repairs: Repair[] = []
  let partitions = 0
  let heading: string | undefined
  const tellOf =
    (folder: string) =>
    async (done: readonly Repair[], warnings: readonly string[] = []) => {
      for (const { file, text, isDone } of done) {
        if (heading !== folder) await out.line(style.bold(folder))
        heading = folder
        await out.line(`  ${isDone ? 'done' : 'LEFT'}  ${file}: ${text}`)
      }
      for (const warning of warnings) await out.line(style.bold(warning))
      await out.flush()
      pushAll(repairs, done)
    }
  const ofMetadata: string[] = []
  try {
    for (const directory of directories.keys()) locks.push(await disk.lockDirectory(directory))
    for (const [directory, inside] of directories) {
      const wal = await WalReport.of(disk, directory)
      const folders = foldersOf(inside, wal)
      partitions += folders.length
      const restored = await restoreFromWal(wal, folders, options)
      for (const folder of folders) {
        if (isOwnMetadata(disk, folder)) {
          ofMetadata.push(folder)
          continue
        }
        const { repairs: done = [], gapsUpTo } = restored.get(folder) ?? {}
        const report = await reportPartition(disk, folder, false)
        pushAll(done, await repairPartition(report, options, gapsUpTo))
        await tellOf(folder)(done)
      }
    }
    // The metadata comes last, since it may be rebuilt from the partitions.
    const env = { disk, clock: new NodeClock(), random: new NodeRandom(), logger: quietLogger }
    for (const folder of ofMetadata) {
      const own = { env, directories: [...directories.keys()], tell: tellOf(folder) }
      await new MetadataRepair(folder, { ...options, ...own }).run()
    }
  } finally {
    for (const lock of locks) lock.release()
  }
  const left = repairs.filter(({ isDone }) => !isDone).length
  const summary = `${countWithNoun(repairs.length - left, 'repair')} done, ${left} left`
  await out.line(`${countWithNoun(partitions, 'partition')} checked: ${summary}`)
  return left === 0 ? 0 : 1
}

/** What one path on the command line names: partitions, or a file of a write-ahead log. */
interface Target {
  /** The log directory that contains the partitions or the file. */
  readonly directory: string
  readonly folders: readonly string[]
  readonly walFile?: FoundWalFile
  /** The base offset of the segment, if the path names one. */
  readonly segment?: number | undefined
}

function targetsOf(disk: Disk, paths: readonly string[]): Promise<Target[]> {
  const targets = paths.map(async (given) => {
    const path = resolve(given)
    const walFile = isWalPath(disk, path) ? walFileAt(disk, path) : undefined
    if (walFile !== undefined) return { directory: dirname(path), folders: [], walFile }
    const folders = await partitionFoldersAt(disk, path)
    const [first] = folders
    const segment = offsetOfName(basename(path), '.log')
    if (first !== undefined) return { directory: dirname(first), folders, segment }
    if (segment !== undefined) throw new UsageError(`there is no file ${given}`)
    if (!path.endsWith('.wal')) throw new UsageError(`there are no partitions in ${given}`)
    throw new UsageError(`there is no file ${given}; a clean stop may remove the write-ahead log`)
  })
  return Promise.all(targets)
}

/** For the metadata log, also checks that an intact snapshot covers all before the log start. */
function withSnapshots(disk: Disk, report: PartitionReport): PartitionReport {
  const { path, logStartOffset } = report
  if (basename(path) !== CLUSTER_METADATA_FOLDER) return report
  const snapshots = checkSnapshots(disk, path)
  const findings = snapshots.flatMap(({ file, damage }): Finding[] =>
    damage === undefined ? [] : [{ kind: 'note', file, text: damage }],
  )
  const endOffset = snapshots.find(({ damage }) => damage === undefined)?.endOffset ?? 0
  const missing = Math.max(0, logStartOffset - endOffset)
  if (missing > 0) {
    const why = 'no whole snapshot has them, so the node starts only if others have the metadata'
    const text = `${offsetsText(endOffset, logStartOffset)} cannot be read: ${why}`
    findings.push({ kind: 'lost', file: snapshots[0]?.file ?? fileName(endOffset, '.log'), text })
  }
  let lostOffsets = report.lostOffsets + missing
  // A gap between batches is normal in other logs.
  if (lostOffsets === 0 && report.segments.some(({ missingOffsets }) => missingOffsets > 0)) {
    const { losses, lostCount } = readIntactBatches(disk, report)
    for (const what of losses)
      findings.push({ kind: 'lost', file: 'metadata', text: `${what} cannot be read` })
    lostOffsets = lostCount
  }
  return { ...report, lostOffsets, findings: [...report.findings, ...findings] }
}
