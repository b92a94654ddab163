import { describe, expect, it } from 'vitest'
import { ErrorCode, KafkaError, type MetadataRecord } from '#protocol'
import { ACKS_NONE, type Partition } from '../../../../src/broker/replica/partition.ts'
import { AppendRequest } from '../../../../src/broker/replica/produce/append-request.ts'
import { DiskError } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { codeOf } from '../../code-of.ts'
import { turns } from '../../manual-clock.ts'
import { watch } from '../../watch.ts'
import { GatedDisk } from './gated-disk.ts'
import { BROKER_ID, batchOf, topicIdOf, World } from './world.ts'

async function append(world: World, partition: Partition, ...values: string[]) {
  const appends = new AppendRequest(ACKS_NONE, 0, world.clock)
  for (const value of values) {
    expect(appends.append(partition, batchOf([value])).errorCode).toBe(ErrorCode.NONE)
  }
  await turns()
}

function folders(world: World): string[] {
  const entries = world.disk
    .list('/data')
    .filter(({ name, isDirectory }) => isDirectory && name[0] !== '.')
  return entries.map(({ name }) => name)
}

describe('ReplicaManager', () => {
  it('opens the partitions that the metadata assigns to this broker, and leads those it should', async () => {
    const world = await World.open()
    const elsewhere = { replicas: [2], inSyncReplicas: [2], leaderId: 2 }
    const [topic, first, second] = world.topicRecords('a', 2) as [
      MetadataRecord,
      MetadataRecord,
      MetadataRecord,
    ]
    world.commit(topic, first, { ...second, ...elsewhere } as MetadataRecord)
    expect(world.replicas.find('a', false, 0)).toBeUndefined()
    world.metadata.announce()
    await world.replicas.caughtUp()
    expect(world.partition('a', 0).isLeader).toBe(true)
    expect(world.replicas.find(world.idOf('a'), true, 0)).toBe(world.partition('a', 0))
    expect(() => world.partition('a', 1)).toThrow(KafkaError)
    expect(folders(world)).toEqual(['a-0'])
  })

  it('writes few checkpoints when many partitions are deleted, or set aside at the start', async () => {
    const disk = new (class extends MemoryDisk {
      checkpoints = 0
      override async replaceWhole(file: string, content: Buffer): Promise<void> {
        if (file.endsWith('/recovery-point-offset-checkpoint')) this.checkpoints++
        await turns(1)
        await super.replaceWhole(file, content)
      }
    })()
    const world = await World.with({ wide: 200 }, { disk })
    let before = disk.checkpoints
    world.delete('wide')
    await world.create('wide', 200)
    expect(disk.checkpoints - before).toBeLessThan(20)
    world.replicas.stop()
    await world.logs.close()
    const next = await World.open({ disk, clock: world.clock })
    before = disk.checkpoints
    next.metadata.announce()
    await next.replicas.caughtUp()
    expect(folders(next).filter((name) => name.endsWith('-stray'))).toHaveLength(200)
    expect(disk.checkpoints - before).toBeLessThan(20)
  })

  it('reports why a partition cannot be found', async () => {
    const world = await World.with({ a: 1 })
    const { replicas } = world
    expect(replicas.absence('b', false, 0)).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    expect(replicas.absence(topicIdOf(77), true, 0)).toBe(ErrorCode.UNKNOWN_TOPIC_ID)
    expect(replicas.absence('a', false, 1)).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    expect(replicas.absence('a', false, -1)).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    world.commit(...world.topicRecords('opening', 1))
    expect(replicas.absence('opening', false, 0)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    await replicas.whenReady(world.idOf('opening'))
  })

  it('opens partitions that are added later', async () => {
    const world = await World.with({ a: 1 })
    const topicId = world.idOf('a')
    world.commit({
      type: 'PartitionRecord',
      topicId,
      partitionIndex: 1,
      replicas: [1],
      inSyncReplicas: [1],
      leaderId: 1,
      leaderEpoch: 0,
      partitionEpoch: 0,
    })
    await world.replicas.whenReady(topicId)
    await append(world, world.partition('a', 1), 'x')
    expect(world.partition('a', 1).highWatermark).toBe(1)
  })

  it('keeps the log and the high watermark when leadership changes, and stamps the new epoch', async () => {
    const world = await World.with({ a: 1 })
    const partition = world.partition('a')
    await append(world, partition, 'x')
    world.moveLeader('a', 0, 2)
    expect(partition.isLeader).toBe(false)
    expect(partition.refusal(-1)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    world.moveLeader('a', 0, 1)
    expect(world.partition('a')).toBe(partition)
    expect([partition.leaderEpoch, partition.highWatermark]).toEqual([2, 1])
    await append(world, partition, 'y')
    expect([partition.log.epochAt(0), partition.log.epochAt(1)]).toEqual([0, 2])
  })

  it('a deleted topic disappears at once, its directory soon, and its files later', async () => {
    const world = await World.with({ a: 1 })
    const partition = world.partition('a')
    await append(world, partition, 'x')
    world.delete('a')
    expect(world.replicas.find('a', false, 0)).toBeUndefined()
    expect(partition.closed).toBe(true)
    await turns()
    expect(folders(world)).toEqual([expect.stringMatching(/^a-0\..*-delete$/)])
    await world.clock.advance(world.config.get('log.segment.delete.delay.ms'))
    expect(folders(world)).toEqual([])
  })

  it('a topic that is created again contains none of the old records', async () => {
    const world = await World.with({ a: 1 })
    await append(world, world.partition('a'), 'old')
    const topicId = world.idOf('a')
    world.commit({ type: 'RemoveTopicRecord', topicId }, ...world.topicRecords('a', 1))
    expect(world.idOf('a')).not.toBe(topicId)
    await world.replicas.whenReady(world.idOf('a'))
    expect(world.partition('a').log.logEndOffset).toBe(0)
    expect(world.replicas.find(topicId, true, 0)).toBeUndefined()
  })

  it('topics created and deleted in quick succession leave no files', async () => {
    const world = await World.with({})
    for (let round = 0; round < 20; round++) {
      world.commit(...world.topicRecords('a', 2))
      if (round % 3 === 0) await turns(round % 5)
      world.delete('a')
    }
    world.commit(...world.topicRecords('a', 1))
    await world.replicas.whenReady(world.idOf('a'))
    await turns()
    await append(world, world.partition('a'), 'x')
    await world.clock.advance(world.config.get('log.segment.delete.delay.ms'))
    expect(folders(world)).toEqual(['a-0'])
    expect([...world.logs.all()]).toEqual([world.partition('a').log])
  })

  it('whenReady rejects for a deleted topic', async () => {
    const world = await World.with({})
    expect(await codeOf(world.replicas.whenReady(topicIdOf(50)))).toBe(ErrorCode.UNKNOWN_TOPIC_ID)
    world.commit(...world.topicRecords('a', 1))
    const ready = codeOf(world.replicas.whenReady(world.idOf('a')))
    world.delete('a')
    expect(await ready).toBe(ErrorCode.UNKNOWN_TOPIC_ID)
  })

  it('opens a log that could not be opened once there is disk space again', async () => {
    const disk = new FullDisk()
    const world = await World.with({}, { disk })
    disk.isFull = true
    world.commit(...world.topicRecords('a', 1))
    const topicId = world.idOf('a')
    expect(await codeOf(world.replicas.whenReady(topicId))).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
    await world.clock.advance(60_000)
    // Many partitions can share a failed disk, for days.
    expect(world.lines.filter(({ level }) => level === 'error')).toHaveLength(1)
    disk.isFull = false
    await world.clock.advance(60_000)
    await world.replicas.whenReady(topicId)
    expect(world.partition('a').isLeader).toBe(true)
  })

  it('a replica that is removed and added again while its log is being opened exists', async () => {
    const world = await World.with({})
    for (let pause = 0; pause < 60; pause++) {
      const name = `t${pause}`
      world.commit(...world.topicRecords(name, 1))
      world.assignReplicas(name, 0, [2])
      for (let turn = 0; turn < pause; turn++) await Promise.resolve()
      world.assignReplicas(name, 0, [BROKER_ID])
      await world.replicas.whenReady(world.idOf(name))
      await turns()
      expect(world.replicas.find(name, false, 0), `after ${pause} turns`).toBeDefined()
    }
  })

  it('a log that cannot be opened is KAFKA_STORAGE_ERROR until the metadata changes', async () => {
    const disk = new FullDisk()
    const world = await World.with({}, { disk })
    disk.isFull = true
    world.commit(...world.topicRecords('a', 1))
    const topicId = world.idOf('a')
    expect(await codeOf(world.replicas.whenReady(topicId))).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
    expect(world.replicas.absence('a', false, 0)).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
    expect(world.lines.some(({ level }) => level === 'error')).toBe(true)
    disk.isFull = false
    world.setConfig('a', 'retention.ms', '5')
    await world.replicas.whenReady(topicId)
    expect(world.partition('a').isLeader).toBe(true)
  })

  it('does not replace logs by empty ones if their disk is not mounted, unless they are in sync elsewhere', async () => {
    const directories = ['/a', '/b']
    const world = await World.with({ lost: 2, copied: 2 }, { directories })
    const inB = (topic: string) =>
      [0, 1].find((index) => world.partition(topic, index).log.directory.startsWith('/b')) ?? -1
    const [lost, copied] = [inB('lost'), inB('copied')]
    const change = { topicId: world.idOf('copied'), partitionIndex: copied }
    const brokers = { replicas: [BROKER_ID, 2], inSyncReplicas: [BROKER_ID, 2] }
    world.commit({ type: 'PartitionChangeRecord', ...change, ...brokers })
    await world.logs.checkpoint()
    await world.disk.remove('/b')
    const next = await world.restart({ directories })
    expect(next.replicas.find('copied', false, copied)?.log.logEndOffset).toBe(0)
    expect(next.replicas.find('lost', false, lost)).toBeUndefined()
    expect(next.replicas.absence('lost', false, lost)).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
    next.setConfig('lost', 'unclean.leader.election.enable', 'true')
    await next.clock.advance(10_000)
    expect(next.replicas.find('lost', false, lost)?.log.logEndOffset).toBe(0)
  })

  it('creates a replica that comes back to this broker while the disk with its old log is offline', async () => {
    const directories = ['/a', '/b']
    const world = await World.with({ t: 2 }, { directories })
    const index = [0, 1].find((each) => world.partition('t', each).log.directory.startsWith('/b'))!
    await world.disk.remove('/b')
    world.disk.open('/b', 'create').close()
    const next = await world.restart({ directories })
    expect(next.replicas.absence('t', false, index)).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
    next.assignReplicas('t', index, [2])
    await next.replicas.whenReady(next.idOf('t'))
    next.assignReplicas('t', index, [BROKER_ID])
    await next.replicas.whenReady(next.idOf('t'))
    expect(next.partition('t', index).log.directory).toBe(`/a/t-${index}`)
  })

  it('applies the topic configuration to the log, at first and when it changes', async () => {
    const world = await World.with({})
    await world.create('a', 1, { 'max.message.bytes': '1000' })
    expect(world.partition('a').config['max.message.bytes']).toBe(1000)
    world.setConfig('a', 'max.message.bytes', '2000')
    expect(world.partition('a').config['max.message.bytes']).toBe(2000)
    world.config.setDynamic('cluster', new Map([['message.max.bytes', '3000']]))
    world.setConfig('a', 'max.message.bytes', null)
    expect(world.partition('a').config['max.message.bytes']).toBe(3000)
  })

  it('holds back producers while too many bytes are unwritten', async () => {
    const config = { 'ottla.log.unwritten.max.bytes': '100' }
    const world = await World.with({ a: 1 }, { config })
    expect(world.replicas.whenDisksKeepUp()).toBeUndefined()
    const appends = new AppendRequest(ACKS_NONE, 0, world.clock)
    appends.append(world.partition('a'), batchOf(['x'.repeat(100)]))
    const held = watch(Promise.resolve(world.replicas.whenDisksKeepUp()))
    await turns()
    expect(held.settled).toBe(false)
    await world.clock.advance(10)
    expect(held.settled).toBe(true)
    expect(world.replicas.whenDisksKeepUp()).toBeUndefined()
  })

  describe('after a restart', () => {
    it('all committed records are readable', async () => {
      const world = await World.with({ a: 2 })
      await append(world, world.partition('a', 1), 'x', 'y')
      const next = await world.restart()
      expect(next.partition('a', 1).highWatermark).toBe(2)
      expect(next.partition('a', 0).highWatermark).toBe(0)
    })

    it('a log without a topic is set aside, not deleted, because lost metadata must not cost data', async () => {
      const world = await World.with({ a: 1, b: 1 })
      await append(world, world.partition('a'), 'x')
      world.replicas.stop()
      await world.logs.close()
      const next = await World.open({ disk: world.disk, clock: world.clock })
      next.metadata.announce()
      await next.replicas.caughtUp()
      expect(folders(next)).toEqual([
        expect.stringMatching(/^a-0\..*-stray$/),
        expect.stringMatching(/^b-0\..*-stray$/),
      ])
      await next.clock.advance(3_600_000)
      expect(folders(next)).toHaveLength(2)
      expect(next.lines.filter(({ level }) => level === 'warn')).toHaveLength(2)
    })

    it('a broker that stops during its start sets aside no log of a known topic', async () => {
      for (let steps = 0; steps < 20; steps++) {
        const world = await World.with({ a: 1, b: 1 })
        const caughtUp = world.replicas.caughtUp()
        for (let step = 0; step < steps; step++) await Promise.resolve()
        world.replicas.stop()
        await caughtUp
        expect(folders(world), `${steps}`).toEqual(['a-0', 'b-0'])
      }
    })

    it('a topic created while an old log of the same name is set aside contains none of it', async () => {
      for (let steps = 0; steps < 20; steps++) {
        const world = await World.with({ a: 1 })
        await append(world, world.partition('a'), 'x')
        world.replicas.stop()
        await world.logs.close()
        const next = await World.open({ disk: world.disk, clock: world.clock })
        next.metadata.announce()
        await next.create('b', 1)
        const caughtUp = next.replicas.caughtUp()
        for (let step = 0; step < steps; step++) await Promise.resolve()
        await next.create('a', 1)
        await caughtUp
        expect(next.partition('a').log.logEndOffset, `${steps}`).toBe(0)
        expect(folders(next)).toEqual(['a-0', expect.stringMatching(/^a-0\..*-stray$/), 'b-0'])
      }
    })
  })
})

describe('Partition', () => {
  it('the high watermark is the written offset with policy os, and the synced one with sync', async () => {
    for (const policy of ['os', 'sync']) {
      const disk = new GatedDisk()
      const world = await World.with({ a: 1 }, { disk, config: { 'ottla.flush.policy': policy } })
      // The first record also waits for the topic id.
      await append(world, world.partition('a'), 'x')
      disk.holdSyncs = true
      await append(world, world.partition('a'), 'y')
      expect(world.partition('a').highWatermark).toBe(policy === 'os' ? 2 : 1)
      disk.release()
      await turns()
      expect(world.partition('a').highWatermark).toBe(2)
    }
  })

  it('internal topics only count synced records, whatever the policy', async () => {
    const disk = new GatedDisk()
    const config = { 'ottla.flush.policy': 'os' } as const
    const world = await World.with({ __consumer_offsets: 1 }, { disk, config })
    disk.holdSyncs = true
    await append(world, world.partition('__consumer_offsets'), 'x')
    expect(world.partition('__consumer_offsets').highWatermark).toBe(0)
    disk.release()
    await turns()
    expect(world.partition('__consumer_offsets').highWatermark).toBe(1)
  })

  it('log start <= last stable offset <= high watermark <= log end, and none of them decreases', async () => {
    const disk = new GatedDisk()
    const world = await World.with({ a: 1 }, { disk, config: { 'ottla.flush.policy': 'sync' } })
    const partition = world.partition('a')
    let last = [0, 0, 0, 0]
    const check = () => {
      const now = [
        partition.log.logStartOffset,
        partition.lastStableOffset,
        partition.highWatermark,
        partition.log.logEndOffset,
      ]
      expect(now).toEqual([...now].sort((a, b) => a - b))
      now.forEach((offset, index) => {
        expect(offset).toBeGreaterThanOrEqual(last[index]!)
      })
      last = now
    }
    for (let round = 0; round < 30; round++) {
      disk.holdSyncs = round % 3 === 1
      if (!disk.holdSyncs) disk.release()
      await append(world, partition, `${round}`)
      check()
      if (round % 7 === 0) {
        const deleted = Promise.allSettled([partition.leaderState.deleteRecordsBefore(-1)])
        // It waits for a sync of the segment.
        await (disk.holdSyncs ? turns() : deleted)
      }
      check()
      if (round % 5 === 0) {
        world.moveLeader('a', 0, 2)
        check()
        world.moveLeader('a', 0, 1)
      }
      check()
    }
    disk.release()
    await turns()
    check()
    expect(partition.highWatermark).toBe(30)
    expect(partition.log.logStartOffset).toBeGreaterThan(20)
  })
})

/** A disk on which no files can be created while it is full. */
class FullDisk extends MemoryDisk {
  isFull = false

  override makeDirectory(path: string): boolean {
    if (this.isFull) throw new DiskError('ENOSPC', path, 'mkdir')
    return super.makeDirectory(path)
  }
}
