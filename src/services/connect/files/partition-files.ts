/** Divides the records of one partition into files. */
import type { Position, TopicPartition } from '../../../client/topic-partition.ts'
import type { SinkRecord } from '../data/record.ts'
import { ConnectError } from '../errors.ts'
import type { Content, StartContent } from './content.ts'
import type { Partitioner } from './partitioner.ts'
import type { Plan } from './plan.ts'

export interface FileRules {
  readonly flushSize: number
  /** Infinity if it is off. */
  readonly rotateMs: number
  readonly partitioner: Partitioner
  readonly startContent: StartContent
  keyOf(record: SinkRecord, folder: string): string
  /** When a file that begins now is ended by the schedule. */
  dueMs(): number
  /** Takes a file that is complete. */
  ended(file: EndedFile): void
}

export interface EndedFile {
  readonly place: TopicPartition
  readonly key: string
  readonly first: number
  readonly next: number
  readonly content: Content
  /** Whether an earlier run has stored its plan already. */
  readonly isRecovered: boolean
}

interface OpenFile {
  readonly key: string
  readonly topic: string
  readonly folder: string
  readonly first: number
  next: number
  readonly firstMs: number
  readonly dueMs: number
  readonly content: Content
}

/** A file that an earlier run has planned. It must get exactly the planned range of offsets. */
export interface RecoveredFile {
  readonly plan: Plan
  readonly isUploaded: boolean
}

/**
 * A change of a column's type begins a new file, unless it follows another within this many
 * records. Then the column becomes text.
 */
const RECORDS_BETWEEN_CHANGES = 1_000

export class PartitionFiles {
  readonly #place: TopicPartition
  readonly #rules: FileRules
  readonly #recovered: RecoveredFile[]
  /** The records that have been read again for the first recovered file. */
  #recoveredContent: Content | undefined
  #open: OpenFile | undefined
  /** The offset after the last one that was read. */
  #next: number | undefined
  #sinceChange = Infinity

  constructor(
    place: TopicPartition,
    rules: FileRules,
    start: number | undefined,
    recovered: RecoveredFile[],
  ) {
    this.#place = place
    this.#rules = rules
    this.#next = start
    this.#recovered = recovered
  }

  /** The size of the open file. */
  get sizeBytes(): number {
    return this.#open?.content.sizeBytes ?? 0
  }

  get count(): number {
    return (this.#open?.content ?? this.#recoveredContent)?.count ?? 0
  }

  /** All records below this position are stored, once the ended files are uploaded. */
  get position(): Position | undefined {
    const offset = this.#recovered[0]?.plan.first ?? this.#open?.first ?? this.#next
    return offset === undefined ? undefined : { ...this.#place, offset }
  }

  /** Throws `DataError` for a record that no file can take. */
  add(record: SinkRecord): void {
    const { offset } = record.origin
    if (offset < (this.#next ?? 0)) throw this.#wentBack(offset)
    this.advance(offset)
    this.#next = offset + 1
    const [recovering] = this.#recovered
    if (recovering === undefined) this.#addNew(record)
    else if (!recovering.isUploaded) {
      // A worker that has been replaced may still upload this range, so it is never divided.
      this.#recoveredContent ??= this.#rules.startContent(recovering.plan.key, record.topic)
      this.#recoveredContent.add(record, false)
    }
  }

  /** There are no more records below this offset. */
  advance(offset: number): void {
    this.#next = Math.max(offset, this.#next ?? 0)
    for (let recovering = this.#recovered[0]; recovering && recovering.plan.next <= offset; ) {
      const content = this.#recoveredContent
      if (content !== undefined && content.count > 0) {
        this.#rules.ended({ place: this.#place, content, isRecovered: true, ...recovering.plan })
      }
      this.#recoveredContent = undefined
      this.#recovered.shift()
      recovering = this.#recovered[0]
    }
  }

  endIfDue(nowMs: number): void {
    if (this.#open !== undefined && nowMs >= this.#open.dueMs) this.end()
  }

  end(): void {
    if (this.#open === undefined) return
    const { key, first, next, content } = this.#open
    this.#open = undefined
    this.#rules.ended({ place: this.#place, key, first, next, content, isRecovered: false })
  }

  #addNew(record: SinkRecord): void {
    const { partitioner, rotateMs, flushSize } = this.#rules
    const timeMs = partitioner.timeOf(record)
    const folder = partitioner.folderOf(record, timeMs)
    let file = this.#open
    if (
      file?.folder !== folder ||
      file.topic !== record.topic ||
      timeMs - file.firstMs >= rotateMs
    ) {
      file = this.#begin(record, folder, timeMs)
    } else if (!file.content.add(record, this.#sinceChange >= RECORDS_BETWEEN_CHANGES)) {
      file = this.#begin(record, folder, timeMs)
      this.#sinceChange = 0
    }
    this.#sinceChange++
    file.next = record.origin.offset + 1
    if (file.content.count >= flushSize || file.content.isFull) this.end()
  }

  #begin(record: SinkRecord, folder: string, firstMs: number): OpenFile {
    const { topic, origin } = record
    const key = this.#rules.keyOf(record, folder)
    const content = this.#rules.startContent(key, topic)
    content.add(record, false)
    this.end()
    const [first, dueMs] = [origin.offset, this.#rules.dueMs()]
    this.#open = { key, topic, folder, first, next: first, firstMs, dueMs, content }
    return this.#open
  }

  #wentBack(offset: number): ConnectError {
    const { topic, partition } = this.#place
    return new ConnectError(
      `${topic}-${partition} has gone back from the offset ${this.#next} to ${offset}: its log was cut. Its files would be overwritten, so choose another topics.dir, and reset the connector's offsets.`,
    )
  }
}
