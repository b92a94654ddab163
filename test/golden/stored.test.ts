import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { readGroupMetadataValue, readJoinGroupRequest, readRequestHeader, Writer } from '#protocol'
import {
  type AbortedTransaction,
  TransactionIndex,
} from '../../src/broker/log/producers/transaction-index.ts'
import type { LogHints } from '../../src/broker/log/recovery/recovery-options.ts'
import { SnapshotFiles } from '../../src/broker/quorum/snapshot-files.ts'
import { transactionRecordCodec } from '../../src/broker/txn/transaction-records.ts'
import { MemoryDisk } from '../../src/env/memory/memory-disk.ts'
import { recordsIn } from '../unit/broker/log/compacted-log.ts'
import { openLog, testEnv } from '../unit/broker/log/harness.ts'
import { codecOf } from './every-codec.ts'

/** A sample that compat-tests/capture took from the data directory of a real broker. */
interface StoredSample {
  readonly broker: string
  readonly key?: string
  readonly value: string
}

function samplesOf<T>(file: string): T[] {
  const path = fileURLToPath(new URL(file, import.meta.url))
  // The capture program writes this format; a deviation fails in the tests below.
  return JSON.parse(readFileSync(path, 'utf8')) as T[]
}

/** Decodes the message after the int16 version, and encodes it again. */
function again(name: string, bytes: Buffer, version: number): string {
  const { read, write } = codecOf(name)
  const writer = new Writer()
  writer.int16(bytes.readInt16BE(0))
  write(writer, read(bytes, 2, bytes.length, version), version)
  return Buffer.concat(writer.finish()).toString('hex')
}

interface StoredFolder {
  readonly folder: string
  readonly records: readonly (readonly [number, string, string | null])[]
  readonly files: Readonly<Record<string, string>>
}

describe('the folder of a partition that a real broker wrote', () => {
  const folders = samplesOf<StoredFolder>('stored/partition-folders.json')

  async function recordsAfter(stored: StoredFolder, hints: LogHints) {
    const env = testEnv(new MemoryDisk())
    const directory = `/data/${stored.folder}`
    env.disk.makeDirectory(directory)
    for (const [name, content] of Object.entries(stored.files)) {
      env.disk.open(`${directory}/${name}`, 'create').writeSync(Buffer.from(content, 'hex'), 0)
    }
    const log = await openLog(env, { directory, topicId: undefined, hints })
    const records = await recordsIn(log)
    // A damaged log or rebuilt indexes would have been logged.
    expect(env.lines).toEqual([])
    return records.map(({ offset, key, value }) => [offset, key, value ?? null])
  }

  it.each(folders)('$folder keeps every record', async (stored) => {
    const endOffset = (stored.records.at(-1)?.[0] ?? -1) + 1
    const hints = { recoveryPoint: endOffset, logStartOffset: 0, clean: true }
    expect(await recordsAfter(stored, hints)).toEqual(stored.records)
  })

  it.each(folders)('$folder keeps every record after a kill', async (stored) => {
    // Kafka checkpoints recovery points once a minute, but the end of a compaction immediately: the
    // start of the active segment.
    const logs = Object.keys(stored.files).filter((name) => name.endsWith('.log'))
    const cleanedOffset = Math.max(...logs.map((name) => Number.parseInt(name, 10)))
    const hints = { recoveryPoint: 0, logStartOffset: 0, clean: false, cleanedOffset }
    expect(await recordsAfter(stored, hints)).toEqual(stored.records)
  })
})

describe('__consumer_offsets of a real broker', () => {
  const samples = samplesOf<StoredSample>('stored/consumer-offsets.json')
  const namesOfType = new Map([
    [1, 'OffsetCommit'],
    [2, 'GroupMetadata'],
    [3, 'ConsumerGroupMetadata'],
    [5, 'ConsumerGroupMemberMetadata'],
    [6, 'ConsumerGroupTargetAssignmentMetadata'],
    [7, 'ConsumerGroupTargetAssignmentMember'],
    [8, 'ConsumerGroupCurrentMemberAssignment'],
    [10, 'ShareGroupMemberMetadata'],
    [11, 'ShareGroupMetadata'],
    [12, 'ShareGroupTargetAssignmentMetadata'],
    [13, 'ShareGroupTargetAssignmentMember'],
    [14, 'ShareGroupCurrentMemberAssignment'],
    [15, 'ShareGroupStatePartitionMetadata'],
    [16, 'ConsumerGroupRegularExpression'],
    [17, 'StreamsGroupMetadata'],
    [19, 'StreamsGroupMemberMetadata'],
    [20, 'StreamsGroupTargetAssignmentMetadata'],
    [21, 'StreamsGroupTargetAssignmentMember'],
    [22, 'StreamsGroupCurrentMemberAssignment'],
    [23, 'StreamsGroupTopology'],
  ])

  it.each(samples)('$broker: key $key', ({ key, value }) => {
    const keyBytes = Buffer.from(key ?? '', 'hex')
    const name = namesOfType.get(keyBytes.readInt16BE(0))
    expect(again(`${name}Key`, keyBytes, 0)).toBe(key)
    const valueBytes = Buffer.from(value, 'hex')
    if (/^(Consumer|Share|Streams)GroupMetadata$/.test(name ?? '')) {
      // Kafka's metadata hash has 64 bits, Ottla's 53. Ottla ignores the hash of another broker,
      // and uses only the epoch.
      const read = codecOf(`${name}Value`).read(valueBytes, 2, valueBytes.length, 0)
      expect(read).toMatchObject({ epoch: valueBytes.readInt32BE(2) })
      return
    }
    expect(again(`${name}Value`, valueBytes, valueBytes.readInt16BE(0))).toBe(value)
  })

  it('has samples of all record types', () => {
    const types = samples.map(({ key }) => Buffer.from(key ?? '', 'hex').readInt16BE(0))
    expect(new Set(types)).toEqual(new Set(namesOfType.keys()))
  })
})

describe('__transaction_state of a real broker', () => {
  const samples = samplesOf<StoredSample>('stored/transaction-state.json')
  const codec = transactionRecordCodec(() => 2)

  it.each(samples)('$broker: key $key, value $value', ({ key, value }) => {
    const keyBytes = Buffer.from(key ?? '', 'hex')
    expect(again('TransactionLogKey', keyBytes, 0)).toBe(key)
    const valueBytes = Buffer.from(value, 'hex')
    expect(again('TransactionLogValue', valueBytes, valueBytes.readInt16BE(0))).toBe(value)
  })

  it.each(samples)('is written byte for byte as $broker wrote $value', ({ key, value }) => {
    const bytes = { key: Buffer.from(key ?? '', 'hex'), value: Buffer.from(value, 'hex') }
    const record = codec.decode(bytes)
    expect(record?.transaction).not.toBeNull()
    const written = transactionRecordCodec(() => bytes.value.readInt16BE(0)).encode(record!)
    expect(written.key.toString('hex')).toBe(key)
    expect(written.value?.toString('hex')).toBe(value)
  })

  it('has samples of both versions', () => {
    expect(new Set(samples.map(({ value }) => value.slice(0, 4)))).toEqual(
      new Set(['0000', '0001']),
    )
  })
})

describe('transaction indexes of a real broker', () => {
  const samples = samplesOf<StoredSample>('stored/transaction-index.json')

  it.each(samples)('$broker: $value', ({ value }) => {
    const bytes = Buffer.from(value, 'hex')
    const index = TransactionIndex.load(bytes, 0)
    const found: AbortedTransaction[] = []
    index?.collect(0, Number.MAX_SAFE_INTEGER, found)
    expect(found).toHaveLength(bytes.length / 34)
    expect(found.length).toBeGreaterThan(0)
    const written = new TransactionIndex(0)
    for (const [entry, { producerId, firstOffset }] of found.entries()) {
      written.append({
        producerId,
        firstOffset,
        committed: false,
        lastOffset: index!.offsetAt(entry),
        lastStableOffset: Number(bytes.readBigInt64BE(entry * 34 + 26)),
      })
    }
    expect(written.unflushed().toString('hex')).toBe(value)
  })
})

describe('producer snapshots of a real broker', () => {
  const samples = samplesOf<StoredSample>('stored/producer-snapshot.json')

  it.each(samples)('$broker: $value', ({ value }) => {
    const bytes = Buffer.from(value, 'hex')
    expect(again('ProducerSnapshot', bytes, bytes.readInt16BE(0))).toBe(value)
  })

  it('contain at least one producer', () => {
    const entries = samples.map(({ value }) => Buffer.from(value, 'hex').readInt32BE(6))
    expect(Math.max(...entries)).toBeGreaterThan(0)
  })
})

describe('subscriptions and assignments of real consumers', () => {
  interface Sample {
    readonly version: number
    readonly client: string
    readonly request: string
  }
  const blobs = samplesOf<Sample>('wire/JoinGroup.json').flatMap(({ version, client, request }) => {
    const bytes = Buffer.from(request, 'hex')
    const header = readRequestHeader(bytes, 0, bytes.length, version >= 6 ? 2 : 1)
    const join = readJoinGroupRequest(bytes, header.bodyStart, bytes.length, version)
    return join.protocols.map(({ name, metadata }) => ({ client, name, metadata }))
  })

  it.each(blobs)('$client: subscription for $name', ({ metadata }) => {
    const version = metadata.readInt16BE(0)
    expect(again('ConsumerProtocolSubscription', metadata, version)).toBe(metadata.toString('hex'))
  })

  const groups = samplesOf<StoredSample>('stored/consumer-offsets.json').filter(({ key }) =>
    key?.startsWith('0002'),
  )

  it.each(groups)('$broker: assignments of the group $key', ({ value }) => {
    const bytes = Buffer.from(value, 'hex')
    const group = readGroupMetadataValue(bytes, 2, bytes.length, bytes.readInt16BE(0))
    expect(group.members).not.toEqual([])
    for (const { assignment } of group.members) {
      const version = assignment.readInt16BE(0)
      const written = again('ConsumerProtocolAssignment', assignment, version)
      expect(written).toBe(assignment.toString('hex'))
    }
  })
})

it('a directory that kafka-storage of Kafka 4.4 formatted with --standalone names its voter', () => {
  const hex = readFileSync(new URL('stored/first-voters.hex', import.meta.url), 'utf8')
  const name = '/quorum/00000000000000000000-0000000000.checkpoint'
  const bytes = Buffer.from(hex.replaceAll('\n', ''), 'hex')
  const env = testEnv(new MemoryDisk(new Map([[name, bytes]])))
  const newest = new SnapshotFiles({ ...env, directory: '/quorum' }).readNewest()
  const endpoint = { name: 'CONTROLLER', host: '127.0.0.1', port: 26_101 }
  const voter = { id: 1, directoryId: expect.stringMatching(/^[\w-]{22}$/), endpoint }
  expect(newest).toMatchObject({ records: [], voters: { voters: [voter] } })
  expect(env.lines).toEqual([])
})
