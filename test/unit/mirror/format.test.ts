import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { decodeMetadataRecord, encodeMetadataRecord, type MetadataRecord } from '#protocol'
import { ProducerState } from '../../../src/broker/log/producers/producer-state.ts'
import { imageRecords } from '../../../src/broker/metadata/image-records.ts'
import { emptyImage } from '../../../src/broker/metadata/metadata-image.ts'
import { applyRecords } from '../../../src/broker/metadata/metadata-store.ts'
import { buildBatch } from '../../../src/records/build.ts'
import { buildProducerReset } from '../../../src/records/producer-reset.ts'

const stored: { records: string[]; producerReset: string } = JSON.parse(
  readFileSync(new URL('../../golden/stored/mirror.json', import.meta.url), 'utf8'),
)

const topicId = 'AQEBAQEBAQEBAQEBAQEBAQ'

const RECORDS: readonly MetadataRecord[] = [
  {
    type: 'MirrorRecord',
    name: 'old',
    sourceClusterId: 'kafka',
    properties: new Map([['bootstrap.servers', 'kafka:9092']]),
    topics: ['orders'],
    patterns: ['shop.*'],
    excludedPatterns: ['.*tmp'],
    copiesAcls: true,
    isStopped: true,
    stoppedTopics: ['orders'],
  },
  {
    type: 'MirroredTopicRecord',
    topicId,
    mirrorName: 'old',
    sourceTopicId: 'AgICAgICAgICAgICAgICAg',
    state: 'stopping',
    failure: 'truncated',
    confirmedPartitions: [0, 2],
    sourceConfigs: new Map([['retention.ms', '-1']]),
    skippedConfigs: ['x'],
    gaps: [{ partition: 2, startOffset: 5, endOffset: 8, missedCount: 4 }],
  },
  { type: 'PartitionChangeRecord', topicId, partitionIndex: 0, leaderEpoch: 20 },
  { type: 'RemoveMirroredTopicRecord', topicId },
  { type: 'RemoveMirrorRecord', name: 'old' },
]

describe('the stored format of mirrors', () => {
  it('is read and written as recorded', () => {
    const bytes = stored.records.map((hex) => Buffer.from(hex, 'hex'))
    expect(bytes.map(decodeMetadataRecord)).toEqual(RECORDS)
    expect(RECORDS.map(encodeMetadataRecord)).toEqual(bytes)
    expect(buildProducerReset(1_000).toString('hex')).toBe(stored.producerReset)
  })

  it('refuses a state of a later release', () => {
    const later = stored.records[1]!.replace('20032a09', '20042a09')
    expect(() => decodeMetadataRecord(Buffer.from(later, 'hex'))).toThrow('does not know')
  })

  it('survives a snapshot', () => {
    const topic: MetadataRecord = { type: 'TopicRecord', name: 'orders', topicId }
    const { image } = applyRecords(emptyImage('c'), [topic, ...RECORDS.slice(0, 2)], 0)
    expect([...imageRecords(image)]).toEqual([RECORDS[0], topic, RECORDS[1]])
  })

  it('makes a log forget its producers wherever its batches are replayed', () => {
    const producers = new ProducerState()
    const records = [{ key: null, value: null }]
    const identity = { producerId: 1, producerEpoch: 0, baseSequence: 0, transactional: true }
    producers.update(buildBatch({ records, timestampMs: 1, ...identity }), 0, 1)
    expect(producers.firstOpenTransactionOffset).toBe(0)
    producers.update(Buffer.from(stored.producerReset, 'hex'), 0, 1)
    expect([producers.size, producers.firstOpenTransactionOffset]).toEqual([0, undefined])
  })
})
