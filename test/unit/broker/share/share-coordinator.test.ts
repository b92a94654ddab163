import { describe, expect, it } from 'vitest'
import {
  decodeControlRequest,
  decodeControlResponse,
  ErrorCode,
  encodeControlRequest,
  encodeControlResponse,
} from '#protocol'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { ShareCoordinator } from '../../../../src/broker/share/share-coordinator.ts'
import type { ShareState } from '../../../../src/broker/share/state-records.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { SHARE_STATE_TOPIC } from '../../../../src/config/internal-topics.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { codeOf } from '../../code-of.ts'
import { SettlingClock } from '../../manual-clock.ts'
import { topicRecords } from '../../topic-records.ts'
import { MemoryPartitionStore } from '../coordinator/memory-partition-store.ts'

const topicId = Buffer.alloc(16, 7).toString('base64url')
const key = { groupId: 'group', topicId, partition: 3 }
const written: Omit<ShareState, 'snapshotEpoch'> = {
  stateEpoch: 1,
  leaderEpoch: 5,
  startOffset: 10,
  completeCount: 1,
  batches: [{ firstOffset: 11, lastOffset: 11, deliveryState: 2, deliveryCount: 1 }],
}

/**
 * Two brokers with the same metadata: broker 1 leads the partitions with the states, broker 2 sends
 * it requests.
 */
class World {
  readonly clock = new SettlingClock()
  readonly store = new MemoryPartitionStore(this.clock)
  readonly metadata = new MetadataStore('cluster')
  persister = this.newBroker(1)
  readonly other = this.newBroker(2)

  constructor() {
    this.metadata.announce()
    const id = Buffer.alloc(16, 9).toString('base64url')
    this.metadata.committed(topicRecords(SHARE_STATE_TOPIC, id, [[1]]), 0)
  }

  newBroker(brokerId: number): ShareCoordinator {
    return new ShareCoordinator({
      clock: this.clock,
      logger: quietLogger,
      config: new BrokerConfig(),
      metadata: this.metadata,
      store: this.store,
      brokerId,
      internalTopics: { ensureInternalTopic: () => Promise.resolve(1) },
      persister: () => ({
        control: async (request) => {
          const received = decodeControlRequest(encodeControlRequest(request, 'cluster', brokerId))
          const response = await this.persister.receive(received)
          return decodeControlResponse(encodeControlResponse(response ?? {}))
        },
      }),
    })
  }
}

describe('the states of share groups', () => {
  it.each(['persister', 'other'] as const)(
    'are stored durably, as seen by the %s broker',
    async (who) => {
      const world = new World()
      const states = world[who]
      await states.initialize(key, 1, -1)
      const found = await states.read(key, 5)
      expect(found).toMatchObject({ stateEpoch: 1, leaderEpoch: 5, startOffset: -1 })
      const state = { ...written, snapshotEpoch: found.snapshotEpoch + 1 }
      await states.write(key, state)
      world.persister.stop()
      world.persister = world.newBroker(1)
      await world.clock.settle()
      expect(await world[who].read(key, -1)).toMatchObject(state)
      await world[who].delete(key)
      expect(await world[who].read(key, -1)).toMatchObject({ stateEpoch: 0, startOffset: -1 })
    },
  )

  it('can be written only by the latest leader, since its latest read', async () => {
    const { persister } = new World()
    await persister.initialize(key, 1, 0)
    const first = await persister.read(key, 5)
    const second = await persister.read(key, 5)
    // A write of the first reader that arrives late: its members must not learn that their
    // acknowledgements are stored.
    const outdated = { ...written, snapshotEpoch: first.snapshotEpoch + 1 }
    expect(await codeOf(persister.write(key, outdated))).toBe(ErrorCode.FENCED_STATE_EPOCH)
    expect(await persister.read(key, -1)).toEqual(second)
    await persister.read(key, 6)
    const late = { ...written, snapshotEpoch: 99 }
    expect(await codeOf(persister.write(key, late))).toBe(ErrorCode.FENCED_LEADER_EPOCH)
    expect(await codeOf(persister.read(key, 5))).toBe(ErrorCode.FENCED_LEADER_EPOCH)
  })

  it('can be written again by the same leader, whose answer was lost', async () => {
    const { persister } = new World()
    await persister.initialize(key, 1, 0)
    const { snapshotEpoch } = await persister.read(key, 5)
    const state = { ...written, snapshotEpoch: snapshotEpoch + 1 }
    await persister.write(key, state)
    expect(await codeOf(persister.write(key, state))).toBe(ErrorCode.NONE)
    expect(await persister.read(key, -1)).toMatchObject(state)
  })

  it.each([0, 5])(
    'cannot be written by a leader with epoch %i that has read them before they were deleted',
    async (leaderEpoch) => {
      const { persister } = new World()
      await persister.initialize(key, 1, -1)
      const { snapshotEpoch } = await persister.read(key, leaderEpoch)
      await persister.delete(key)
      await persister.initialize(key, 1, -1)
      const late = { ...written, leaderEpoch, snapshotEpoch: snapshotEpoch + 1 }
      expect(await codeOf(persister.write(key, late))).toBe(ErrorCode.FENCED_LEADER_EPOCH)
      expect(await persister.read(key, leaderEpoch)).toMatchObject({ startOffset: -1 })
    },
  )

  it('are created by their group, not by the leader of the partition', async () => {
    const { persister } = new World()
    expect(await codeOf(persister.read(key, 5))).toBe(ErrorCode.INVALID_REQUEST)
    expect(await persister.read(key, -1)).toMatchObject({ stateEpoch: 0 })
  })

  it('are reset only with a higher state epoch', async () => {
    const { persister } = new World()
    await persister.initialize(key, 1, 5)
    await persister.initialize(key, 1, 9)
    expect(await persister.read(key, -1)).toMatchObject({ startOffset: 5 })
    await persister.initialize(key, 4, 7)
    expect(await persister.read(key, -1)).toMatchObject({ startOffset: 7, stateEpoch: 4 })
    expect(await codeOf(persister.initialize(key, 3, 0))).toBe(ErrorCode.FENCED_STATE_EPOCH)
    const old = { ...written, snapshotEpoch: 99 }
    expect(await codeOf(persister.write(key, old))).toBe(ErrorCode.FENCED_STATE_EPOCH)
  })

  it('of deleted topics are removed after a while', async () => {
    const { persister, clock } = new World()
    await persister.initialize(key, 1, 5)
    await clock.advance(600_001)
    expect(await persister.read(key, -1)).toMatchObject({ stateEpoch: 0 })
  })

  it('of deleted topics are removed only once the coordinator has enough replicas', async () => {
    const { persister, clock, store } = new World()
    await persister.initialize(key, 1, 5)
    store.lacksReplicas = true
    await clock.advance(600_001)
    expect(store.loads).toBe(1)
    store.lacksReplicas = false
    await clock.advance(1_000)
    expect(await persister.read(key, -1)).toMatchObject({ stateEpoch: 0 })
  })
})
