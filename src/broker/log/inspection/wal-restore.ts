import { basename } from 'node:path'
import { keyOfPartition } from '../../../base/partition-key.ts'
import type { Disk } from '../../../env/env.ts'
import { baseOffsetOf, lastOffsetOf } from '../../../records/batch.ts'
import { fileName } from '../segments/file-names.ts'
import { batchesOf } from '../wal/format.ts'
import { walFrames } from '../wal/reader.ts'
import type { FilePart } from './copy-parts.ts'
import { type OffsetRange, rangesText } from './finding.ts'
import type { Hole } from './holes.ts'
import { type PartitionReport, reportPartition, WAL_NAME } from './partition-report.ts'
import type { Repair, RepairOptions } from './repair.ts'
import { rewriteSegment, syncFile } from './segment-rewrite.ts'
import type { WalReport } from './wal-report.ts'

/** Batches wait in memory until this much of the write-ahead log has been read. */
const STEP_BYTES = 16 * 1024 * 1024

export interface Restored {
  readonly repairs: Repair[]
  /** Below this offset the log may have gaps, which a start must accept. */
  gapsUpTo: number
}

/**
 * Writes batches that only the write-ahead log has into the segments of `folders`, and syncs them.
 * With `giveUpDamaged`, that includes batches after lost offsets. The write-ahead log stays as it
 * is, since replay skips what a log has. The log directory must be locked.
 */
export async function restoreFromWal(
  wal: WalReport,
  folders: readonly string[],
  options: RepairOptions,
): Promise<Map<string, Restored>> {
  const { disk, giveUpDamaged } = options
  const results = new Map<string, Restored>()
  const reportOf = (folder: string) => reportPartition(disk, folder, false, wal.offsetsOf(folder))
  const inPlace = new Map<string, HoleWriter[]>()
  for (const folder of folders) {
    if (wal.keyOf(folder) === undefined) continue
    const report = await reportOf(folder)
    const lastLogged = wal.offsetsOf(folder).runs.at(-1)?.to ?? 0
    if (lastLogged <= report.replay.cutOffset) continue
    const skipped = giveUpDamaged ? lostBeforeLogged(report) : []
    const hasGaps =
      giveUpDamaged && (lastLogged > report.replay.missingOffset || skipped.length > 0)
    const repairs = skipped.map((range) => ({
      file: basename(folder),
      text: `${rangesText([range])} given up`,
      isDone: true,
    }))
    results.set(folder, { repairs, gapsUpTo: hasGaps ? lastLogged : 0 })
    const fillable = report.holes.filter(({ from, wantedFrom }) => from === wantedFrom)
    inPlace.set(
      folder,
      fillable.map((hole) => new HoleWriter(folder, hole, 'in place')),
    )
  }
  await fill(disk, wal, inPlace)
  const inserted = new Map<string, HoleWriter[]>()
  for (const [folder, { repairs }] of results) {
    const written = inPlace.get(folder)?.filter(({ sizeBytes }) => sizeBytes > 0) ?? []
    for (const path of new Set(written.map(({ path }) => path))) await syncFile(disk, path)
    await disk.syncDirectory(folder)
    noteRestored(repairs, written)
    const report = await reportOf(folder)
    const { restored, stranded, missingOffset } = report.replay
    const behindLoss = [...restored, ...stranded].filter(({ from }) => from > missingOffset)
    if (giveUpDamaged && lacksLogged(report)) {
      inserted.set(
        folder,
        report.holes.map((hole) => new HoleWriter(folder, hole, 'inserted')),
      )
    } else if (behindLoss.length > 0) {
      const what = rangesText(behindLoss)
      const text = `${what} not restored, since earlier ones are missing; --give-up-damaged skips those`
      repairs.push({ file: WAL_NAME, text, isDone: false })
    }
  }
  await fill(disk, wal, inserted)
  for (const [folder, fillings] of inserted) {
    const written = fillings.filter(({ sizeBytes }) => sizeBytes > 0)
    for (const [baseOffset, ofSegment] of bySegment(written)) {
      await insert(folder, baseOffset, ofSegment, options)
    }
    noteRestored(results.get(folder)?.repairs ?? [], written)
  }
  return results
}

/**
 * Returns the offsets that a clean stop had synced, and that are missing right before those of the
 * write-ahead log. Once these are restored, nothing shows the loss.
 */
function lostBeforeLogged({ stop, holes }: PartitionReport): OffsetRange[] {
  if (stop === undefined) return []
  return holes.flatMap(({ from, wantedFrom, sizeBytes }) =>
    from < wantedFrom && sizeBytes === 0 ? { from, to: wantedFrom } : [],
  )
}

function lacksLogged({ replay }: PartitionReport): boolean {
  return replay.restored.length > 0 || replay.stranded.length > 0
}

/**
 * The batches for one hole. `in place`: those that continue the valid batches before it overwrite
 * its invalid bytes, as far as they fit. `inserted`: all of them are collected in a temporary file.
 */
class HoleWriter {
  readonly hole: Hole
  readonly path: string
  readonly ranges: OffsetRange[] = []
  sizeBytes = 0
  readonly #isInPlace: boolean
  #pending: Buffer[] = []
  #writtenBytes = 0

  constructor(folder: string, hole: Hole, how: 'in place' | 'inserted') {
    const segment = `${folder}/${fileName(hole.baseOffset, '.log')}`
    this.hole = hole
    this.#isInPlace = how === 'in place'
    this.path = this.#isInPlace ? segment : `${segment}.${hole.position}.tmp`
  }

  /** Queues a batch for this hole. Returns false if the batch does not belong in it. */
  take(batch: Buffer): boolean {
    const { hole, ranges } = this
    const from = baseOffsetOf(batch, 0)
    const to = lastOffsetOf(batch, 0) + 1
    const last = ranges.at(-1)
    const next = last?.to ?? hole.wantedFrom
    if (from < next || to > hole.to) return false
    const fits = hole.isTail || this.sizeBytes + batch.length <= hole.sizeBytes
    if (this.#isInPlace && (from > next || !fits)) return false
    if (last?.to === from) ranges[ranges.length - 1] = { from: last.from, to }
    else ranges.push({ from, to })
    this.#pending.push(batch)
    this.sizeBytes += batch.length
    return true
  }

  async write(disk: Disk): Promise<void> {
    const start = this.#isInPlace ? this.hole.position : 0
    const file = disk.open(this.path, 'create')
    try {
      await file.write([Buffer.concat(this.#pending)], start + this.#writtenBytes)
    } finally {
      file.close()
    }
    this.#pending = []
    this.#writtenBytes = this.sizeBytes
  }
}

/**
 * Reads the write-ahead log once, and writes its batches into the holes of all folders. The
 * fillings of each folder must be ordered by offset.
 */
async function fill(
  disk: Disk,
  wal: WalReport,
  byFolder: ReadonlyMap<string, readonly HoleWriter[]>,
): Promise<void> {
  if (byFolder.size === 0) return
  const byKey = new Map([...byFolder].map(([folder, fillings]) => [wal.keyOf(folder), fillings]))
  const pending = new Set<HoleWriter>()
  let readBytes = 0
  const write = async () => {
    for (const filling of pending) await filling.write(disk)
    pending.clear()
    readBytes = 0
  }
  for (const file of wal.files) {
    for await (const { entries, sizeBytes } of walFrames(disk, file)) {
      for (const { topicId, partition, batches } of entries ?? []) {
        const fillings = byKey.get(keyOfPartition(topicId, partition)) ?? []
        for (const batch of batchesOf(batches)) {
          const filling = fillingFor(fillings, baseOffsetOf(batch, 0))
          if (filling?.take(batch)) pending.add(filling)
        }
      }
      readBytes += sizeBytes
      if (readBytes >= STEP_BYTES) await write()
    }
  }
  await write()
}

/** Returns the first filling whose hole ends after `offset`. */
function fillingFor(fillings: readonly HoleWriter[], offset: number): HoleWriter | undefined {
  let low = 0
  for (let high = fillings.length; low < high;) {
    const middle = (low + high) >>> 1
    if (fillings[middle]!.hole.to <= offset) low = middle + 1
    else high = middle
  }
  return fillings[low]
}

/** Rewrites a segment with the collected batches after the invalid bytes of their holes. */
async function insert(
  directory: string,
  baseOffset: number,
  fillings: readonly HoleWriter[],
  { disk, indexIntervalBytes }: RepairOptions,
): Promise<void> {
  const name = fileName(baseOffset, '.log')
  const path = `${directory}/${name}`
  const fileBytes = disk.list(directory).find((entry) => entry.name === name)?.sizeBytes ?? 0
  const parts: FilePart[] = []
  let position = 0
  for (const filling of fillings) {
    const end = filling.hole.position + filling.hole.sizeBytes
    parts.push({ path, position, sizeBytes: end - position })
    parts.push({ path: filling.path, position: 0, sizeBytes: filling.sizeBytes })
    position = end
  }
  parts.push({ path, position, sizeBytes: fileBytes - position })
  await rewriteSegment({ disk, directory, baseOffset, indexIntervalBytes }, parts)
  for (const filling of fillings) await disk.remove(filling.path)
}

function bySegment(fillings: readonly HoleWriter[]): Map<number, HoleWriter[]> {
  const groups = new Map<number, HoleWriter[]>()
  for (const each of fillings) groups.getOrInsertComputed(each.hole.baseOffset, () => []).push(each)
  return groups
}

function noteRestored(repairs: Repair[], fillings: readonly HoleWriter[]): void {
  for (const [baseOffset, ofSegment] of bySegment(fillings)) {
    const what = rangesText(ofSegment.flatMap(({ ranges }) => ranges))
    const text = `${what} restored from the write-ahead log`
    repairs.push({ file: fileName(baseOffset, '.log'), text, isDone: true })
  }
}
