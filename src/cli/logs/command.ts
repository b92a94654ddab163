import { dirname, resolve } from 'node:path'
import { escapeControlsInLines } from '../../base/escape-controls.ts'
import { pushAll } from '../../base/push-all.ts'
import { partitionFoldersAt } from '../../broker/log/inspection/partition-folders.ts'
import {
  type PartitionReport,
  reportPartition,
} from '../../broker/log/inspection/partition-report.ts'
import { type Repair, repairPartition } from '../../broker/log/inspection/repair.ts'
import type { Disk } from '../../env/env.ts'
import type { Style } from '../style.ts'
import { UsageError } from '../usage-error.ts'
import { KafkaDump } from './kafka-dump.ts'
import type { LogsCommand } from './options.ts'
import { Output, type Write } from './output.ts'
import { PartitionPage } from './partition-page.ts'
import { counted, sizeText } from './words.ts'

export interface LogsWorld {
  readonly disk: Disk
  readonly style: Style
  readonly write: Write
  /** Whether the output is a terminal. Default: no. */
  readonly isTerminal?: boolean
}

const INDEX_INTERVAL_BYTES = 4096

/** Runs `ottla logs …` or `ottla kafka-dump-log`. Resolves to the exit code. */
export async function logsCommand(command: LogsCommand, world: LogsWorld): Promise<number> {
  // Kafka's tool prints keys and values as they are, and has no colours.
  const isEscaped = command.name === 'kafka-dump-log' && world.isTerminal === true
  const out = new Output((text) => world.write(isEscaped ? escapeControlsInLines(text) : text))
  try {
    switch (command.name) {
      case 'kafka-dump-log':
        await new KafkaDump(world.disk, command.options, out).run()
        return 0
      case 'logs dump':
        for (const folder of foldersOf(world.disk, command.paths)) {
          await new PartitionPage(world, out).show(folder, command)
        }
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

function foldersOf(disk: Disk, paths: readonly string[]): string[] {
  return paths.flatMap((path) => {
    const folders = partitionFoldersAt(disk, resolve(path))
    if (folders.length === 0) throw new UsageError(`there are no partitions in ${path}`)
    return folders
  })
}

/** Totals of the partition reports. */
class Sum {
  partitions = 0
  bytes = 0
  lostOffsets = 0
  rebuildable = 0

  add({ segments, lostOffsets, findings }: PartitionReport): void {
    this.partitions++
    for (const { sizeBytes } of segments) this.bytes += sizeBytes
    this.lostOffsets += lostOffsets
    this.rebuildable += findings.filter(({ kind }) => kind === 'rebuildable').length
  }

  get isGood(): boolean {
    return this.lostOffsets === 0 && this.rebuildable === 0
  }

  toString(): string {
    const { partitions, bytes, lostOffsets, rebuildable } = this
    const read = `${counted(partitions, 'partition')} checked, ${sizeText(bytes)} read`
    const lost = `${lostOffsets === 0 ? 'no' : lostOffsets} records lost`
    const files = rebuildable === 0 ? '' : `, ${counted(rebuildable, 'file')} to rebuild`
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
  for (const folder of foldersOf(disk, paths)) {
    const report = await reportPartition(disk, folder, deep)
    sum.add(report)
    if (report.findings.length > 0) await out.line(style.bold(folder))
    for (const { kind, file, text } of report.findings) {
      await out.line(`  ${KIND_TEXTS[kind]}  ${file}: ${text}`)
    }
  }
  await out.line(sum.toString())
  if (sum.rebuildable > 0) await out.line('ottla logs repair rebuilds the damaged files')
  return sum.isGood ? 0 : 1
}

const KIND_TEXTS = { lost: 'LOST   ', rebuildable: 'damaged', note: 'note   ' } as const

/** Locks the directories first, since a running broker would write to the same files. */
async function repair(
  paths: readonly string[],
  giveUpDamaged: boolean,
  { disk, style }: LogsWorld,
  out: Output,
): Promise<number> {
  const folders = foldersOf(disk, paths)
  const directories = new Set(folders.map((folder) => dirname(folder)))
  const locks = []
  const repairs: Repair[] = []
  try {
    for (const directory of directories) locks.push(await disk.lockDirectory(directory))
    for (const folder of folders) {
      const report = await reportPartition(disk, folder, false)
      const done = await repairPartition(report, {
        disk,
        giveUpDamaged,
        indexIntervalBytes: INDEX_INTERVAL_BYTES,
      })
      if (done.length > 0) await out.line(style.bold(folder))
      for (const { file, text, isDone } of done) {
        await out.line(`  ${isDone ? 'done' : 'LEFT'}  ${file}: ${text}`)
      }
      pushAll(repairs, done)
    }
  } finally {
    for (const lock of locks) lock.release()
  }
  const left = repairs.filter(({ isDone }) => !isDone).length
  const summary = `${counted(repairs.length - left, 'repair')} done, ${left} left`
  await out.line(`${counted(folders.length, 'partition')} checked: ${summary}`)
  return left === 0 ? 0 : 1
}
