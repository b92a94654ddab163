import { basename } from 'node:path'
import { decodeMetadataRecord, UnreadableMetadataRecord } from '#protocol'
import { shellWord } from '../../base/shell-word.ts'
import { SegmentWalk } from '../../broker/log/inspection/segment-walk.ts'
import { decodeProducers } from '../../broker/log/producers/producer-snapshot.ts'
import type { ProducerEntry } from '../../broker/log/producers/producer-state.ts'
import { TransactionIndex } from '../../broker/log/producers/transaction-index.ts'
import { offsetOfName } from '../../broker/log/segments/file-names.ts'
import type { Disk } from '../../env/env.ts'
import {
  baseOffsetOf,
  baseSequenceOf,
  codecOf,
  crcOf,
  deleteHorizonOf,
  hasValidCrc,
  isControl,
  isLogAppendTime,
  isTransactional,
  lastOffsetOf,
  lastSequenceOf,
  leaderEpochOf,
  magicOf,
  maxTimestampOf,
  producerEpochOf,
  producerIdOf,
  recordCountOf,
  recordTimestampOf,
} from '../../records/batch.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../records/codecs/codec.ts'
import { codecById } from '../../records/codecs/codecs.ts'
import { recordsOrDefect } from '../../records/decompress.ts'
import type { RecordCursor } from '../../records/record-cursor.ts'
import { readMarker } from '../../records/transaction-marker.ts'
import { UsageError } from '../usage-error.ts'
import { IndexDump } from './kafka-dump-index.ts'
import { withoutMirrorSecrets } from './mirror-secrets.ts'
import type { KafkaDumpOptions } from './options.ts'
import type { Output } from './output.ts'

/**
 * Prints exactly what kafka-dump-log.sh of Apache Kafka 4.4 prints, because scripts parse it. Where
 * that tool fails with a stack trace (a batch of zeros, an invalid index entry), this one prints a
 * message.
 */
export class KafkaDump {
  readonly #disk: Disk
  readonly #options: KafkaDumpOptions
  readonly #out: Output
  readonly #indexes: IndexDump
  /** Gaps between offsets by file, printed at the end. */
  readonly #gaps = new Map<string, [number, number][]>()

  constructor(disk: Disk, options: KafkaDumpOptions, out: Output) {
    this.#disk = disk
    this.#options = options
    this.#out = out
    this.#indexes = new IndexDump(disk, options, out)
  }

  async run(): Promise<void> {
    for (const path of this.#options.files) {
      await this.#out.line(`Dumping ${path}`)
      await this.#dump(path)
    }
    await this.#indexes.finish()
    for (const [path, gaps] of this.#gaps) {
      await this.#out.errorLine(`Non-consecutive offsets in ${path}`)
      for (const [from, to] of gaps) await this.#out.errorLine(`  ${from} is followed by ${to}`)
    }
  }

  #dump(path: string): Promise<void> {
    const name = basename(path)
    if (name.endsWith('.checkpoint')) return this.#dumpLog(path)
    if (name.endsWith('.wal')) {
      const hint = `ottla logs dump --records ${shellWord(path)}`
      throw new UsageError(`${name} is a write-ahead log, not a file of Kafka's; try ${hint}`)
    }
    const kind = (['.log', '.index', '.timeindex', '.txnindex', '.snapshot'] as const).find(
      (suffix) => offsetOfName(name, suffix) !== undefined,
    )
    switch (kind) {
      case '.log':
        return this.#dumpLog(path)
      case '.index':
      case '.timeindex':
        return this.#indexes.dump(path, kind)
      case '.txnindex':
        return this.#dumpTransactions(path)
      case '.snapshot':
        return this.#dumpSnapshot(path)
      default:
        return this.#out.errorLine(`Ignoring unknown file ${path}`)
    }
  }

  async #dumpLog(path: string): Promise<void> {
    const { maxBytes } = this.#options
    const file = this.#disk.open(path, 'read')
    try {
      const sizeBytes = file.sizeBytes()
      const name = basename(path)
      const [, end, epoch] = /^(\d+)-(\d+)\.checkpoint$/.exec(name) ?? []
      await this.#out.line(
        end === undefined
          ? `Log starting offset: ${offsetOfName(name, '.log') ?? 0}`
          : `Snapshot end offset: ${Number(end)}, epoch: ${Number(epoch)}`,
      )
      const walk = new SegmentWalk(file, sizeBytes)
      let lastOffset = -1
      while (await walk.next()) {
        if (walk.position + walk.size > maxBytes) return
        if (this.#options.deepIteration)
          lastOffset = await this.#dumpRecords(path, walk, lastOffset)
        else await this.#out.line(batchLine(walk))
      }
      if (walk.restBytes > 0) {
        await this.#out.line(`Found ${walk.restBytes} invalid bytes at the end of ${name}`)
      }
    } finally {
      file.close()
    }
  }

  async #dumpRecords(path: string, walk: SegmentWalk, previous: number): Promise<number> {
    const { bytes, at } = walk
    await this.#out.line(batchLine(walk))
    const cursor = recordsOrDefect(bytes, at, DEFAULT_DECOMPRESSION_LIMITS)
    let lastOffset = previous
    while (cursor.next()) {
      const offset = baseOffsetOf(bytes, at) + cursor.offsetDelta
      if (lastOffset >= 0 && offset !== lastOffset + 1) this.#noteGap(path, lastOffset, offset)
      lastOffset = offset
      await this.#out.line(this.#recordLine(walk, cursor, offset))
    }
    if (cursor.defect !== undefined) await this.#out.line(`| unreadable: ${cursor.defect}`)
    return lastOffset
  }

  #noteGap(path: string, from: number, to: number): void {
    this.#gaps.getOrInsertComputed(path, () => []).push([from, to])
  }

  #recordLine(walk: SegmentWalk, cursor: RecordCursor, offset: number): string {
    const { bytes, at } = walk
    const control = isControl(bytes, at)
    const { skipRecordMetadata, printDataLog, decodesMetadata } = this.#options
    if (control && skipRecordMetadata) return ''
    const facts = skipRecordMetadata ? '|' : factsOfRecord(walk, cursor, offset)
    if (control) return facts + controlText(walk, cursor)
    if (!printDataLog) return facts
    const key = cursor.key()
    const value = withoutMirrorSecrets(cursor.value())
    return [
      facts,
      ...(key === null ? [] : [`key: ${key}`]),
      ...(value === null ? [] : [`payload: ${decodesMetadata ? metadataText(value) : value}`]),
    ].join(' ')
  }

  async #dumpTransactions(path: string): Promise<void> {
    const content = this.#disk.readWhole(path)
    if (content === undefined) throw new UsageError(`there is no file ${path}`)
    const index = TransactionIndex.load(content, offsetOfName(basename(path), '.txnindex') ?? 0)
    if (index === undefined) throw new UsageError(`${path} is damaged`)
    for (const { producerId, firstOffset, lastOffset, lastStableOffset } of index.entries()) {
      const offsets = `firstOffset: ${firstOffset} lastOffset: ${lastOffset}`
      const stable = `lastStableOffset: ${lastStableOffset}`
      await this.#out.line(`version: 0 producerId: ${producerId} ${offsets} ${stable}`)
    }
  }

  async #dumpSnapshot(path: string): Promise<void> {
    const content = this.#disk.readWhole(path)
    if (content === undefined) throw new UsageError(`there is no file ${path}`)
    const producers = decodeProducers(content)
    if (producers === undefined) throw new UsageError(`${path} is damaged`)
    for (const entry of producers.entries()) {
      if (entry.batches.length === 0) await this.#out.line(factsOfProducer(entry))
      for (const batch of entry.batches) {
        const { lastSequence, lastOffset, offsetDelta, timestampMs } = batch
        const first = lastSequence - offsetDelta + (lastSequence < offsetDelta ? 2 ** 31 : 0)
        const sequences = `firstSequence: ${first} lastSequence: ${lastSequence}`
        const offsets = `lastOffset: ${lastOffset} offsetDelta: ${offsetDelta}`
        const facts = factsOfProducer({ ...entry, lastTimestampMs: timestampMs })
        await this.#out.line(`${facts}${sequences} ${offsets} timestamp: ${timestampMs}`)
      }
    }
  }
}

/** Formats a record of Ottla's metadata log, whose records differ from Kafka's. */
function metadataText(value: Buffer): string {
  try {
    return JSON.stringify(decodeMetadataRecord(value), (_, each: unknown) =>
      each instanceof Map ? Object.fromEntries(each) : each,
    )
  } catch (error) {
    if (!(error instanceof UnreadableMetadataRecord)) throw error
    return `unreadable: ${error.message}`
  }
}

type ProducerFacts = Pick<
  ProducerEntry,
  'producerId' | 'epoch' | 'coordinatorEpoch' | 'transactionStart' | 'lastTimestampMs'
>

/** Formats a producer's state with a space at the end, like Kafka's tool. */
function factsOfProducer(entry: ProducerFacts): string {
  const { producerId, epoch, coordinatorEpoch, transactionStart, lastTimestampMs } = entry
  const epochs = `producerEpoch: ${epoch} coordinatorEpoch: ${coordinatorEpoch}`
  const open = `currentTxnFirstOffset: ${optional(transactionStart)}`
  return `producerId: ${producerId} ${epochs} ${open} lastTimestamp: ${lastTimestampMs} `
}

/** Formats a value like Java's OptionalLong. */
function optional(value: number): string {
  return value < 0 ? 'OptionalLong.empty' : `OptionalLong[${value}]`
}

function batchLine({ bytes, at, position, size }: SegmentWalk): string {
  const baseSequence = baseSequenceOf(bytes, at)
  const lastSequence = baseSequence < 0 ? -1 : lastSequenceOf(bytes, at)
  return [
    `baseOffset: ${baseOffsetOf(bytes, at)} lastOffset: ${lastOffsetOf(bytes, at)}`,
    `count: ${recordCountOf(bytes, at)}`,
    `baseSequence: ${baseSequence} lastSequence: ${lastSequence}`,
    `producerId: ${producerIdOf(bytes, at)} producerEpoch: ${producerEpochOf(bytes, at)}`,
    `partitionLeaderEpoch: ${leaderEpochOf(bytes, at)}`,
    `isTransactional: ${isTransactional(bytes, at)} isControl: ${isControl(bytes, at)}`,
    `deleteHorizonMs: ${optional(deleteHorizonOf(bytes, at))} position: ${position}`,
    `${timestampType(bytes, at)}: ${maxTimestampOf(bytes, at)} size: ${size}`,
    `magic: ${magicOf(bytes, at)}`,
    `compresscodec: ${codecById(codecOf(bytes, at))?.name ?? 'none'}`,
    `crc: ${crcOf(bytes, at)} isvalid: ${hasValidCrc(bytes, at)}`,
  ].join(' ')
}

function timestampType(bytes: Buffer, at: number): string {
  return isLogAppendTime(bytes, at) ? 'LogAppendTime' : 'CreateTime'
}

function factsOfRecord({ bytes, at }: SegmentWalk, cursor: RecordCursor, offset: number): string {
  const baseSequence = baseSequenceOf(bytes, at)
  const sequence = baseSequence < 0 ? -1 : (baseSequence + cursor.offsetDelta) % 2 ** 31
  const timestampMs = recordTimestampOf(bytes, at, cursor.timestampDelta)
  const keys = cursor.headers().map(({ key }) => key)
  return [
    `| offset: ${offset} ${timestampType(bytes, at)}: ${timestampMs}`,
    `keySize: ${cursor.key()?.length ?? -1} valueSize: ${cursor.value()?.length ?? -1}`,
    `sequence: ${sequence} headerKeys: [${keys.join(',')}]`,
  ].join(' ')
}

const CONTROL_TYPES: ReadonlyMap<number, string> = new Map([
  [2, 'LEADER_CHANGE'],
  [3, 'SNAPSHOT_HEADER'],
  [4, 'SNAPSHOT_FOOTER'],
  [5, 'KRAFT_VERSION'],
  [6, 'KRAFT_VOTERS'],
])

function controlText({ bytes, at }: SegmentWalk, cursor: RecordCursor): string {
  const marker = readMarker(bytes, at)
  if (marker !== undefined) {
    const type = marker.committed ? 'COMMIT' : 'ABORT'
    return ` endTxnMarker: ${type} coordinatorEpoch: ${marker.coordinatorEpoch}`
  }
  const key = cursor.key()
  const id = key !== null && key.length >= 4 ? key.readInt16BE(2) : -1
  return ` controlType: ${CONTROL_TYPES.get(id) ?? 'UNKNOWN'}(${id})`
}
