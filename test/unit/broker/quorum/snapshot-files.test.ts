import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import type { MetadataRecord } from '#protocol'
import { MetadataLogError } from '../../../../src/broker/quorum/metadata-log-error.ts'
import { readQuorumState, writeQuorumState } from '../../../../src/broker/quorum/quorum-state.ts'
import { metadataBatch, metadataBatches } from '../../../../src/broker/quorum/record-batches.ts'
import { SnapshotFiles } from '../../../../src/broker/quorum/snapshot-files.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { FILE_FAULTS } from '../../../file-faults.ts'
import { ManualClock } from '../../manual-clock.ts'

const directory = '/data/__cluster_metadata-0'

function files() {
  const disk = new MemoryDisk()
  disk.makeDirectory(directory)
  const snapshots = new SnapshotFiles({
    disk,
    clock: new ManualClock(),
    logger: quietLogger,
    directory,
  })
  return { disk, snapshots }
}

const records = (count: number): MetadataRecord[] =>
  Array.from({ length: count }, (_, index) => ({
    type: 'FeatureLevelRecord',
    name: `feature-${index}`,
    level: 1,
  }))

const pathOf = (name: string) => join(directory, name)

describe('snapshots', () => {
  it.each([0, 1, 499, 500, 501, 1234])(
    'with %i records are read as they were written',
    async (count) => {
      const { snapshots } = files()
      const epochs = [{ epoch: 2, startOffset: 3, id: 2 ** 47 }]
      await snapshots.write({ endOffset: 7, epoch: 2 }, records(count), undefined, epochs)
      expect(snapshots.readNewest()).toEqual({
        id: { endOffset: 7, epoch: 2 },
        records: records(count),
        epochs,
      })
    },
  )

  it('have the same names as Kafka’s, and leave no other files', async () => {
    const { disk, snapshots } = files()
    await snapshots.write({ endOffset: 1234, epoch: 56 }, records(1))
    const names = disk.list(directory).map(({ name }) => name)
    expect(names).toEqual(['00000000000000001234-0000000056.checkpoint'])
  })

  it('are limited to the latest two, and the log is needed from the end of the older one', async () => {
    const { snapshots } = files()
    await snapshots.write({ endOffset: 10, epoch: 1 }, records(1))
    expect(await snapshots.prune()).toBe(0)
    await snapshots.write({ endOffset: 30, epoch: 1 }, records(3))
    expect(await snapshots.prune()).toBe(10)
    await snapshots.write({ endOffset: 20, epoch: 1 }, records(2))
    expect(await snapshots.prune()).toBe(20)
    expect(snapshots.list().map(({ endOffset }) => endOffset)).toEqual([30, 20])
  })

  it('are skipped if they are damaged in any way', async () => {
    const { disk, snapshots } = files()
    await snapshots.write({ endOffset: 10, epoch: 1 }, records(700))
    await snapshots.write({ endOffset: 20, epoch: 1 }, records(1400))
    const path = pathOf('00000000000000000020-0000000001.checkpoint')
    const whole = disk.readWhole(path)!
    const flipped = Buffer.from(whole)
    flipped[whole.length >> 1]! ^= 1
    const damages = [
      Buffer.alloc(0),
      whole.subarray(0, whole.length - 1),
      whole.subarray(0, whole.length >> 1),
      whole.subarray(1),
      Buffer.concat([whole, whole]),
      flipped,
      withoutLastBatch(whole),
    ]
    for (const damage of damages) {
      await disk.replaceWhole(path, damage)
      expect(snapshots.readNewest()?.id.endOffset).toBe(10)
    }
    await disk.replaceWhole(path, whole)
    expect(snapshots.readNewest()?.id.endOffset).toBe(20)
  })

  it('need not exist', () => {
    expect(files().snapshots.readNewest()).toBeUndefined()
  })
})

function withoutLastBatch(bytes: Buffer): Buffer {
  let end = 0
  for (let next = 0; next < bytes.length; next += bytes.readInt32BE(next + 8) + 12) end = next
  return bytes.subarray(0, end)
}

describe('batches of the metadata log', () => {
  it('contain their records in order', () => {
    const bytes = Buffer.concat([metadataBatch(records(3), 5), metadataBatch(records(1), 6)])
    expect([...metadataBatches(bytes, 'test')].map((batch) => batch.records().length)).toEqual([
      3, 1,
    ])
  })

  it('cause an error with their location if they are damaged', () => {
    const bytes = metadataBatch(records(3), 5)
    for (const damage of [bytes.subarray(0, 30), bytes.subarray(0, bytes.length - 1)]) {
      expect(() => [...metadataBatches(damage, 'the log')]).toThrow(MetadataLogError)
      expect(() => [...metadataBatches(damage, 'the log')]).toThrow(/the log/)
    }
    bytes[70]! ^= 4
    expect(() => [...metadataBatches(bytes, 'the log')]).toThrow(MetadataLogError)
  })
})

describe('quorum-state', () => {
  const state = { clusterId: 'c', leaderId: 1, leaderEpoch: 7, votedId: 1, votedDirectoryId: 'd' }

  it('is read as it was written', async () => {
    const { disk } = files()
    expect(readQuorumState(disk, directory)).toBeUndefined()
    await writeQuorumState(disk, directory, state)
    expect(readQuorumState(disk, directory)).toMatchObject(state)
  })

  it('of Apache Kafka is refused', async () => {
    const { disk } = files()
    const ofKafka = [
      '{"clusterId":"","leaderId":1,"leaderEpoch":1,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":0}',
      '{"leaderId":1,"leaderEpoch":1,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}',
    ]
    for (const content of ofKafka) {
      await disk.replaceWhole(pathOf('quorum-state'), Buffer.from(content))
      expect(() => readQuorumState(disk, directory)).toThrow('Use ottla import')
    }
  })

  it('has no flipped bit that passes for another state', async () => {
    const { disk } = files()
    await writeQuorumState(disk, directory, state)
    const whole = disk.readWhole(pathOf('quorum-state'))!
    for (let bit = 0; bit < 8 * whole.length; bit++) {
      const flipped = FILE_FAULTS.flipped(whole, (bit + 0.5) / (8 * whole.length))
      await disk.replaceWhole(pathOf('quorum-state'), flipped)
      expect(readQuorumState(disk, directory) ?? state).toMatchObject(state)
    }
  })
})
