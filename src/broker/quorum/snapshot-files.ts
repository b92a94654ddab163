import { join } from 'node:path'
import type { MetadataRecord } from '#protocol'
import { pushAll } from '../../base/push-all.ts'
import type { Clock, Disk, Logger } from '../../env/env.ts'
import { endOfTurn } from '../../env/pause.ts'
import { buildBatch, type RecordToBuild } from '../../records/build.ts'
import type { IdentifiedEpoch } from '../log/checkpoints/epoch-ids.ts'
import {
  ControlType,
  epochsHeader,
  epochsOf,
  keyOf,
  votersOf,
  votersRecord,
} from './control-records.ts'
import type { SnapshotId } from './log-shape.ts'
import { MetadataLogError } from './metadata-log-error.ts'
import { metadataBatch, metadataBatches } from './record-batches.ts'
import type { VoterSet } from './voter-set.ts'

/** The number of snapshots kept: the latest, and the one before in case that cannot be read. */
const KEPT = 2
/**
 * Records are encoded in slices of this many, so that a large snapshot does not block the event
 * loop.
 */
export const SLICE_RECORDS = 500

export interface SnapshotContent {
  readonly records: readonly MetadataRecord[]
  /** The voters, or undefined if the log had not named any when the snapshot was taken. */
  readonly voters: VoterSet | undefined
  /** The last epochs before its end. Formats before 13 list none. */
  readonly epochs: readonly IdentifiedEpoch[]
}

export interface SnapshotFilesOptions {
  readonly disk: Disk
  readonly clock: Clock
  readonly logger: Logger
  readonly directory: string
}

/**
 * Snapshots next to the metadata log, with Kafka's file names (`<endOffset>-<epoch>.checkpoint`)
 * and format: batches of records with their own offsets, between a header and a footer control
 * batch. A file without the footer is not a valid snapshot.
 */
export class SnapshotFiles {
  /** The size of the snapshot that was last read or stored, or 0. */
  latestBytes = 0
  readonly #disk: Disk
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #directory: string

  constructor({ disk, clock, logger, directory }: SnapshotFilesOptions) {
    this.#disk = disk
    this.#clock = clock
    this.#logger = logger
    this.#directory = directory
  }

  /** Returns all snapshots, latest first. */
  list(): SnapshotId[] {
    return snapshotsIn(this.#disk, this.#directory)
  }

  /**
   * Returns the latest valid snapshot. Damaged ones are left in place, so that they can be
   * examined.
   */
  readNewest(): ({ id: SnapshotId } & SnapshotContent) | undefined {
    for (const id of this.list()) {
      try {
        const bytes = read(this.#disk, this.#directory, id)
        this.latestBytes = bytes.length
        return { id, ...contentOf(bytes, id) }
      } catch (error) {
        if (!(error instanceof MetadataLogError)) throw error
        this.#logger.error({ snapshot: fileName(id), reason: error.message }, 'snapshot is damaged')
      }
    }
    return undefined
  }

  /** Resolves when the snapshot is durable. */
  async write(
    id: SnapshotId,
    records: Iterable<MetadataRecord>,
    voters?: VoterSet,
    epochs: readonly IdentifiedEpoch[] = [],
  ): Promise<void> {
    const timestampMs = this.#clock.now()
    const headers = epochs.length === 0 ? [] : [epochsHeader(epochs)]
    const head: RecordToBuild[] = [
      { key: keyOf(ControlType.snapshotHeader), value: headerValue(timestampMs), headers },
    ]
    if (voters !== undefined) head.push(votersRecord(voters))
    const batches = [buildBatch({ records: head, timestampMs, control: true })]
    let offset = head.length
    let slice: MetadataRecord[] = []
    const closeSlice = () => {
      const batch = metadataBatch(slice, timestampMs)
      batch.writeBigInt64BE(BigInt(offset), 0)
      batches.push(batch)
      offset += slice.length
      slice = []
    }
    for (const record of records) {
      slice.push(record)
      if (slice.length < SLICE_RECORDS) continue
      closeSlice()
      await endOfTurn(this.#clock)
    }
    if (slice.length > 0) closeSlice()
    const footer = { key: keyOf(ControlType.snapshotFooter), value: footerValue() }
    batches.push(buildBatch({ records: [footer], timestampMs, control: true, baseOffset: offset }))
    await this.#store(id, Buffer.concat(batches))
  }

  async #store(id: SnapshotId, bytes: Buffer): Promise<void> {
    await this.#disk.replaceWhole(join(this.#directory, fileName(id)), bytes)
    this.latestBytes = bytes.length
  }

  /**
   * Removes all but the latest two snapshots. Returns the offset from which the log is still
   * needed: the end of the older snapshot, so that damage to the latest one loses nothing, or 0
   * while there is only one. Further ones stay, so that the result is at most `keptFrom`.
   */
  async prune(keptFrom = Number.POSITIVE_INFINITY): Promise<number> {
    const ids = this.list()
    const count = Math.max(KEPT, 1 + ids.filter(({ endOffset }) => endOffset > keptFrom).length)
    for (const id of ids.slice(count)) await this.#disk.remove(join(this.#directory, fileName(id)))
    return ids[count - 1]?.endOffset ?? 0
  }

  /**
   * Removes the snapshots that a start can do without, if the log has all records from
   * `logStartOffset` on. Resolves to false if there are none.
   */
  async removeRedundant(logStartOffset: number): Promise<boolean> {
    const whole = checkSnapshots(this.#disk, this.#directory).filter(({ damage }) => !damage)
    const first = whole.findLast(({ endOffset }) => endOffset >= logStartOffset)
    const from = logStartOffset === 0 ? 0 : (first?.endOffset ?? Number.POSITIVE_INFINITY)
    const ids = this.list().filter(({ endOffset }) => endOffset > from)
    for (const id of ids) await this.#disk.remove(join(this.#directory, fileName(id)))
    await this.#disk.syncDirectory(this.#directory)
    return ids.length > 0
  }

  /**
   * Returns bytes of the snapshot from `position` on, and its total size; undefined if there is no
   * such snapshot.
   */
  readPart(
    id: SnapshotId,
    position: number,
    maxBytes: number,
  ): { bytes: Buffer; sizeBytes: number } | undefined {
    if (!this.list().some((known) => known.endOffset === id.endOffset && known.epoch === id.epoch))
      return undefined
    const file = this.#disk.open(join(this.#directory, fileName(id)), 'read')
    try {
      const sizeBytes = file.sizeBytes()
      const bytes = Buffer.alloc(Math.max(0, Math.min(maxBytes, sizeBytes - position)))
      return { bytes: bytes.subarray(0, file.readSync(bytes, position)), sizeBytes }
    } finally {
      file.close()
    }
  }

  /**
   * Stores a snapshot of another node. Throws `MetadataLogError`, and stores nothing, if it is not
   * complete.
   */
  async adopt(id: SnapshotId, bytes: Buffer): Promise<SnapshotContent> {
    const content = contentOf(bytes, id)
    await this.#store(id, bytes)
    return content
  }
}

function snapshotsIn(disk: Disk, directory: string): SnapshotId[] {
  return disk
    .list(directory)
    .flatMap(({ name }) => {
      const match = /^(\d{20})-(\d{10})\.checkpoint$/.exec(name)
      return match === null ? [] : [{ endOffset: Number(match[1]), epoch: Number(match[2]) }]
    })
    .sort((left, right) => right.endOffset - left.endOffset)
}

export interface CheckedSnapshot {
  readonly file: string
  readonly endOffset: number
  /** Why the snapshot cannot be read, if it is damaged. */
  readonly damage?: string
}

/** Reads all snapshots in the folder of a metadata log, latest first. */
export function checkSnapshots(disk: Disk, directory: string): CheckedSnapshot[] {
  return snapshotsIn(disk, directory).map((id) => {
    const snapshot = { file: fileName(id), endOffset: id.endOffset }
    try {
      contentOf(read(disk, directory, id), id)
      return snapshot
    } catch (error) {
      if (!(error instanceof MetadataLogError)) throw error
      return { ...snapshot, damage: error.message.replace(snapshot.file, 'the snapshot') }
    }
  })
}

function read(disk: Disk, directory: string, id: SnapshotId): Buffer {
  return disk.readWhole(join(directory, fileName(id))) ?? Buffer.alloc(0)
}

function contentOf(bytes: Buffer, id: SnapshotId): SnapshotContent {
  const name = fileName(id)
  const all: MetadataRecord[] = []
  let voters: VoterSet | undefined
  let epochs: IdentifiedEpoch[] = []
  let nextOffset = 0
  let isWhole = false
  for (const batch of metadataBatches(bytes, name)) {
    const types = batch.control.map(({ type }) => type)
    const isHeader = types.includes(ControlType.snapshotHeader)
    if (batch.baseOffset !== nextOffset || isHeader !== (nextOffset === 0) || isWhole) {
      throw new MetadataLogError(`${name} is damaged: batches are missing or out of order`)
    }
    for (const record of batch.control) voters = votersOf(record) ?? voters
    if (isHeader) epochs = batch.control.flatMap(epochsOf)
    isWhole = types.includes(ControlType.snapshotFooter)
    nextOffset = batch.endOffset
    // The records of an empty log's snapshot are skipped: Kafka writes them in its own format.
    if (id.endOffset > 0) pushAll(all, batch.records())
  }
  if (!isWhole) throw new MetadataLogError(`${name} is damaged: its end is missing`)
  return { records: all, voters, epochs }
}

function fileName({ endOffset, epoch }: SnapshotId): string {
  return `${String(endOffset).padStart(20, '0')}-${String(epoch).padStart(10, '0')}.checkpoint`
}

/** Value of SnapshotHeaderRecord v0: version, timestamp of the last record, no tagged fields. */
function headerValue(timestampMs: number): Buffer {
  const value = Buffer.alloc(11)
  value.writeBigInt64BE(BigInt(timestampMs), 2)
  return value
}

/** Value of SnapshotFooterRecord v0: version, no tagged fields. */
function footerValue(): Buffer {
  return Buffer.alloc(3)
}
