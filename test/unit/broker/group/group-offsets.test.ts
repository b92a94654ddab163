import { describe, expect, it } from 'vitest'
import { ZERO_UUID } from '#protocol'
import { GroupCount } from '../../../../src/broker/group/group-count.ts'
import type { OffsetRecord } from '../../../../src/broker/group/group-records.ts'
import { GroupOffsets } from '../../../../src/broker/group/offsets/group-offsets.ts'
import { offsetTombstone } from '../../../../src/broker/group/offsets/offset-protocol.ts'
import { UNSTABLE_OFFSET } from '../../../../src/broker/group/offsets/pending-offsets.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { SettlingClock } from '../../manual-clock.ts'
import { recordingLogger } from '../../recording-logger.ts'

const producer = { producerId: 7, producerEpoch: 0 }
const place = { topic: 't', partition: 0, topicId: ZERO_UUID }

function groupOffsets(): GroupOffsets {
  return new GroupOffsets(
    new GroupCount(new SettlingClock(), recordingLogger([]), new BrokerConfig([])),
  )
}

function record(offset: number, commitTimestampMs = 0): OffsetRecord {
  const committed = { offset, leaderEpoch: -1, metadata: '', expireTimestampMs: -1 }
  return {
    type: 'offset',
    groupId: 'g',
    topic: 't',
    partition: 0,
    committed: { ...committed, commitTimestampMs, topicId: ZERO_UUID },
  }
}

function ends(committed: boolean) {
  return { ...producer, committed, coordinatorEpoch: 0 }
}

describe('GroupOffsets', () => {
  it('returns the offset of a transaction once that is committed, and none before', () => {
    const offsets = groupOffsets()
    offsets.replay(record(1))
    offsets.replay(record(2), producer)
    expect(offsets.committed('g', place, false)?.offset).toBe(1)
    expect(offsets.committed('g', place, true)).toBe(UNSTABLE_OFFSET)
    expect(offsets.replayMarker(ends(true))).toHaveLength(1)
    expect(offsets.committed('g', place, true)?.offset).toBe(2)
  })

  it('forgets the offset of a transaction that is aborted', () => {
    const offsets = groupOffsets()
    offsets.replay(record(2), producer)
    expect(offsets.hasAny('g')).toBe(true)
    expect(offsets.replayMarker(ends(false))).toEqual([])
    expect(offsets.hasAny('g')).toBe(false)
  })

  it('has one tombstone for a partition with a committed and a pending offset', () => {
    const offsets = groupOffsets()
    offsets.replay(record(1))
    offsets.replay(record(2), producer)
    expect(offsets.tombstones('g')).toEqual([offsetTombstone('g', 't', 0)])
  })

  it('keeps offsets that were committed after the topic was deleted', () => {
    const offsets = groupOffsets()
    offsets.replay(record(1, 100))
    expect(offsets.forgetTopics(new Set(['t']), 99).records).toEqual([])
    expect(offsets.forgetTopics(new Set(['t']), 100).records).toEqual([
      offsetTombstone('g', 't', 0),
    ])
  })
})
