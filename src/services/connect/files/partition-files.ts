/** Divides the records of one partition into files. All its open files are closed together. */
import type { Position, TopicPartition } from '../../../client/topic-partition.ts'
import { NEW_FOLDER } from '../../notices/choices.ts'
import type { SinkRecord } from '../data/record.ts'
import { ConnectError } from '../errors.ts'
import type { Partitioner } from './partitioner.ts'
import type { PlannedObject } from './plan.ts'
import { isBeyond } from './projection.ts'
import { RecordFile, type StartContent } from './record-file.ts'
import type { Recovery } from './recovery.ts'

export interface FileRules {
  readonly flushSize: number
  readonly maxOpenFiles: number
  /** The value of `rotate.interval.ms`, or Infinity if that is off. */
  readonly rotateMs: number
  readonly compatibility: string
  readonly partitioner: Partitioner
  readonly startContent: StartContent
  /** Returns undefined if tombstones are ignored. Throws `DataError` if they are refused. */
  tombstoneFolder(): string | undefined
  objectsOf(record: SinkRecord, folder: string): PlannedObject[]
  /** Returns the time at which the schedule closes a file that is opened at this moment. */
  dueMs(): number
  ended(files: EndedFiles): void
}

/** Files that were closed together. Their offsets interleave, so their plans are one record. */
export interface EndedFiles {
  readonly place: TopicPartition
  readonly files: readonly RecordFile[]
  /** True if an earlier run has already stored the plans of these files. */
  readonly areRecovered: boolean
}

/** The open files by folder. Tombstones have their own, since they use the record's time. */
interface Folders {
  readonly firstMs: number
  readonly files: Map<string, RecordFile>
}

interface OpenFiles {
  readonly first: number
  readonly topic: string
  readonly dueMs: number
  readonly all: RecordFile[]
  values?: Folders
  tombstones?: Folders
  count: number
  sizeBytes: number
  planBytes: number
}

/**
 * A change of a column's type begins a new file, unless it follows another within this many
 * records. Then the column becomes text.
 */
const RECORDS_BETWEEN_CHANGES = 1_000
/** Limits a partition's plans. They are one record, of up to twice this size plus a schema. */
export const MAX_PLAN_BYTES = 360 * 1024

export class PartitionFiles {
  readonly #place: TopicPartition
  readonly #rules: FileRules
  #recovery: Recovery | undefined
  #open: OpenFiles | undefined
  /** The file that took the previous record, or undefined if that record was bad. */
  #last: RecordFile | undefined
  /** The offset after the last one that was read. */
  #next: number | undefined
  #sinceChange = Infinity

  constructor(
    place: TopicPartition,
    rules: FileRules,
    start: number | undefined,
    recovery: Recovery | undefined,
  ) {
    this.#place = place
    this.#rules = rules
    this.#next = start
    this.#recovery = recovery
  }

  get sizeBytes(): number {
    return this.#open?.sizeBytes ?? 0
  }

  get count(): number {
    return this.#open?.count ?? 0
  }

  /** The offsets that have been read, and only wait for the scheduled end of their files. */
  get scheduledOffsets(): number {
    const open = this.#open
    return open && Number.isFinite(open.dueMs) ? (this.#next ?? open.first) - open.first : 0
  }

  /** All records below this position are stored, once the ended files are uploaded. */
  get position(): Position | undefined {
    const offset = this.#recovery?.first ?? this.#open?.first ?? this.#next
    return offset === undefined ? undefined : { ...this.#place, offset }
  }

  /** Throws `DataError` for a record that no file can take. */
  add(record: SinkRecord): void {
    const { offset } = record.origin
    if (offset < (this.#next ?? 0)) throw this.#wentBack(offset)
    this.advance(offset)
    this.#next = offset + 1
    try {
      if (this.#recovery === undefined) this.#addNew(record)
      else this.#recovery.add(record)
    } catch (error) {
      this.#last = undefined
      throw error
    }
  }

  /** Notes that no more records will come below this offset. */
  advance(offset: number): void {
    this.#next = Math.max(offset, this.#next ?? 0)
    if (this.#recovery === undefined || offset < this.#recovery.next) return
    const files = [...this.#recovery.files.values()]
    this.#recovery = undefined
    this.#rules.ended({ place: this.#place, files, areRecovered: true })
  }

  endIfDue(nowMs: number): void {
    if (this.#open !== undefined && nowMs >= this.#open.dueMs) this.end()
  }

  end(): void {
    if (this.#open === undefined) return
    const files = this.#open.all
    this.#open = undefined
    this.#last = undefined
    this.#rules.ended({ place: this.#place, files, areRecovered: false })
  }

  #addNew(record: SinkRecord): void {
    const { partitioner, tombstoneFolder, rotateMs, maxOpenFiles } = this.#rules
    const kind = kindOf(record)
    const timeMs = kind === 'values' ? partitioner.timeOf(record) : record.timestampMs
    const folder = kind === 'values' ? partitioner.folderOf(record, timeMs) : tombstoneFolder()
    if (folder === undefined) return
    const open = this.#open
    const folders = open?.[kind]
    const file = folders?.files.get(folder)
    if (open?.topic !== record.topic || timeMs - (folders?.firstMs ?? timeMs) >= rotateMs) {
      this.#begin(record, folder, timeMs, true)
    } else if (file === undefined) {
      const hasMovedOn = folders !== undefined && !partitioner.interleaves
      this.#begin(record, folder, timeMs, hasMovedOn || open.all.length >= maxOpenFiles)
    } else if (!this.#append(open, file, record)) {
      this.#begin(record, folder, timeMs, true)
      this.#sinceChange = 0
    }
    this.#sinceChange++
  }

  #append(open: OpenFiles, file: RecordFile, record: SinkRecord): boolean {
    if (isBeyond(this.#rules.compatibility, record.value.schema, file.schema)) return false
    const { sizeBytes, planBytes } = file
    const mayRefuse = this.#sinceChange >= RECORDS_BETWEEN_CHANGES
    if (!file.add(record, mayRefuse, file !== this.#last)) return false
    open.sizeBytes -= sizeBytes
    open.planBytes -= planBytes
    this.#added(open, file)
    return true
  }

  #begin(record: SinkRecord, folder: string, firstMs: number, endsOthers: boolean): void {
    const { objectsOf, startContent, compatibility, dueMs } = this.#rules
    const { topic, origin, value } = record
    const kind = kindOf(record)
    const schema = kind === 'values' && compatibility !== 'NONE' ? value.schema : null
    const file = new RecordFile(record, objectsOf(record, folder), schema, startContent)
    file.add(record)
    if (endsOthers) this.end()
    const empty = { count: 0, sizeBytes: 0, planBytes: 0 }
    this.#open ??= { first: origin.offset, topic, dueMs: dueMs(), all: [], ...empty }
    this.#open[kind] ??= { firstMs, files: new Map() }
    this.#open[kind].files.set(folder, file)
    this.#open.all.push(file)
    this.#added(this.#open, file)
  }

  #added(open: OpenFiles, file: RecordFile): void {
    this.#last = file
    open.count++
    open.sizeBytes += file.sizeBytes
    open.planBytes += file.planBytes
    const isAtLimit = file.isFull || open.planBytes >= MAX_PLAN_BYTES
    if (isAtLimit || open.count >= this.#rules.flushSize) this.end()
  }

  #wentBack(offset: number): ConnectError {
    const { topic, partition } = this.#place
    return new ConnectError(
      `${topic}-${partition} has gone back from the offset ${this.#next} to ${offset}: its log was cut. Its files would be overwritten, so choose another topics.dir, and reset the connector's offsets.`,
      { choices: [NEW_FOLDER] },
    )
  }
}

function kindOf({ value }: SinkRecord): 'values' | 'tombstones' {
  return value.value === null ? 'tombstones' : 'values'
}
