import { afterEach, describe, expect, it, vi } from 'vitest'
import { Log } from '../../../../src/broker/log/log.ts'
import { RemoteReplicas } from '../../../../src/broker/replica/leader/remote-replicas.ts'
import { Partition } from '../../../../src/broker/replica/partition.ts'
import { RandomRun } from './random-run.ts'

const SEEDS = Array.from({ length: 12 }, (_, index) => index + 1)

afterEach(() => {
  vi.restoreAllMocks()
})

/** The first of many seeds that exposes the fault. */
async function findingOf(): Promise<string | undefined> {
  for (let seed = 1; seed <= 40; seed++) {
    try {
      await RandomRun.of(seed)
    } catch (error) {
      return String(error)
    }
  }
  return undefined
}

describe('random runs of replicas', () => {
  it.each(SEEDS)('seed %i: no acknowledged record is lost', async (seed) => {
    expect(await RandomRun.of(seed)).toBeGreaterThan(0)
  })

  it('detects a high watermark that does not wait for the in-sync replicas', async () => {
    vi.spyOn(RemoteReplicas.prototype, 'committedUpTo').mockImplementation((own) => own)
    expect(await findingOf()).toMatch(/in-sync-is-durable|acked-is-durable/)
  })

  it('detects followers that acknowledge records before they are durable', async () => {
    const { fetchedBy } = Partition.prototype
    vi.spyOn(Partition.prototype, 'fetchedBy').mockImplementation(function (
      this: Partition,
      follower,
      offsets,
    ) {
      fetchedBy.call(this, follower, { ...offsets, durableOffset: offsets.fetchOffset })
    })
    expect(await findingOf()).toMatch(/in-sync-is-durable|acked-is-durable/)
  })

  it('detects truncation to the high watermark instead of the leader epoch', async () => {
    vi.spyOn(Partition.prototype, 'follow').mockImplementation(followAndTruncate)
    expect(await findingOf()).toMatch(/in-sync-is-durable|acked-is-durable/)
  })

  it('detects followers that keep records the leader does not have', async () => {
    vi.spyOn(Log.prototype, 'truncateTo').mockResolvedValue()
    expect(await findingOf()).toBeDefined()
  })
})

const { follow } = Partition.prototype

/**
 * The first bug of KIP-101: followers truncate to the high watermark, although the records above it
 * may be the only copy.
 */
function followAndTruncate(this: Partition, image: Parameters<Partition['follow']>[0]): void {
  const isNew = this.leaderEpoch !== image.leaderEpoch
  follow.call(this, image)
  if (isNew && this.highWatermark >= this.log.logStartOffset)
    void this.truncation.follow({ type: 'shares up to', offset: this.highWatermark })
}
