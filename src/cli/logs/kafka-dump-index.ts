import { SegmentWalk } from '../../broker/log/inspection/segment-walk.ts'
import type { Disk } from '../../env/env.ts'
import { baseOffsetOf, int64At, lastOffsetOf, maxTimestampOf } from '../../records/batch.ts'
import { UsageError } from '../usage-error.ts'
import type { KafkaDumpOptions } from './options.ts'
import type { Output } from './output.ts'

interface Entry {
  readonly offset: number
  /** The position in the log for an offset index, or the timestamp for a time index. */
  readonly value: number
}

const OFFSET_ENTRY_BYTES = 8
const TIME_ENTRY_BYTES = 12

/** Prints offset and time indexes like Kafka's tool, with the errors that it detects in them. */
export class IndexDump {
  readonly #disk: Disk
  readonly #options: KafkaDumpOptions
  readonly #out: Output
  /** The errors that were found, which are printed after all files. */
  readonly #complaints: { readonly title: string; readonly lines: string[] }[] = []

  constructor(disk: Disk, options: KafkaDumpOptions, out: Output) {
    this.#disk = disk
    this.#options = options
    this.#out = out
  }

  async dump(path: string, kind: '.index' | '.timeindex'): Promise<void> {
    const content = this.#disk.readWhole(path)
    if (content === undefined) throw new UsageError(`there is no file ${path}`)
    const entryBytes = kind === '.index' ? OFFSET_ENTRY_BYTES : TIME_ENTRY_BYTES
    const baseOffset = Number.parseInt(path.slice(path.lastIndexOf('/') + 1), 10)
    if (this.#options.indexSanityCheck) {
      if (content.length % entryBytes !== 0) {
        throw new UsageError(`${path} is damaged: its size is not a multiple of ${entryBytes}`)
      }
      return this.#out.line(`${path} passed sanity check.`)
    }
    const entries = entriesOf(content, entryBytes, baseOffset)
    if (entries.length === 0 && kind === '.index') return this.#out.line(`${path} is empty.`)
    if (!this.#options.verifyIndexOnly) {
      for (const { offset, value } of entries) {
        const isOffsets = kind === '.index'
        const text = isOffsets
          ? `offset: ${offset} position: ${value}`
          : `timestamp: ${value} offset: ${offset}`
        await this.#out.line(text)
      }
    }
    const log = `${path.slice(0, -kind.length)}.log`
    if (kind === '.index') await this.#checkOffsets(path, log, entries)
    else await this.#checkTimes(path, log, entries)
  }

  #complain(title: string, lines: string[]): void {
    if (lines.length > 0) this.#complaints.push({ title, lines })
  }

  async #checkOffsets(path: string, log: string, entries: readonly Entry[]): Promise<void> {
    const wrong: string[] = []
    const byPosition = new Map(entries.map((entry) => [entry.value, entry.offset]))
    await this.#eachBatch(log, ({ bytes, at, position }) => {
      const offset = byPosition.get(position)
      const found = lastOffsetOf(bytes, at)
      byPosition.delete(position)
      if (offset === undefined || offset === found) return
      wrong.push(`  Index offset: ${offset}, log offset: ${found}`)
    })
    for (const [position, offset] of byPosition) {
      wrong.push(`  Index offset: ${offset}, no batch at position ${position}`)
    }
    this.#complain(`Mismatches in :${path}`, wrong)
  }

  async #checkTimes(path: string, log: string, entries: readonly Entry[]): Promise<void> {
    const times: string[] = []
    const offsets: string[] = []
    const wanted = [...entries].sort((a, b) => a.offset - b.offset)
    await this.#eachBatch(log, ({ bytes, at }) => {
      const lastOffset = lastOffsetOf(bytes, at)
      while (wanted[0] !== undefined && wanted[0].offset <= lastOffset) {
        const entry = wanted.shift()
        if (entry === undefined || entry.offset < baseOffsetOf(bytes, at)) continue
        const timestampMs = maxTimestampOf(bytes, at)
        if (entry.offset !== lastOffset) {
          offsets.push(`Indexed offset: ${entry.offset}, found log offset: ${lastOffset}`)
        } else if (entry.value !== timestampMs) {
          times.push(`  Index timestamp: ${entry.value}, log timestamp: ${timestampMs}`)
        }
      }
    })
    const unordered: string[] = []
    for (const [index, { value }] of entries.entries()) {
      const previous = entries[index - 1]?.value ?? -1
      if (value >= previous) continue
      unordered.push(`  Index timestamp: ${value}, Previously indexed timestamp: ${previous}`)
    }
    this.#complain(`Found timestamp mismatch in :${path}`, times)
    this.#complain(`Found out of order timestamp in :${path}`, unordered)
    this.#complain(`The following indexed offsets are not found in :${path}`, offsets)
  }

  async #eachBatch(log: string, visit: (walk: SegmentWalk) => void): Promise<void> {
    const file = this.#disk.open(log, 'read')
    try {
      const walk = new SegmentWalk(file, file.sizeBytes())
      while (await walk.next()) visit(walk)
    } finally {
      file.close()
    }
  }

  async finish(): Promise<void> {
    for (const { title, lines } of this.#complaints) {
      await this.#out.errorLine(title)
      for (const line of lines) await this.#out.errorLine(line)
    }
  }
}

/** Parses the entries up to the trailing zeros: Kafka preallocates index files. */
function entriesOf(content: Buffer, entryBytes: number, baseOffset: number): Entry[] {
  const entries: Entry[] = []
  for (let at = 0; at + entryBytes <= content.length; at += entryBytes) {
    const isOffsets = entryBytes === OFFSET_ENTRY_BYTES
    const offset = content.readInt32BE(isOffsets ? at : at + 8)
    if (offset === 0 && at > 0) break
    const value = isOffsets ? content.readInt32BE(at + 4) : int64At(content, at)
    entries.push({ offset: baseOffset + offset, value })
  }
  return entries
}
