import { beforeEach, describe, expect, it } from 'vitest'
import { readMetaProperties } from '../../../../src/broker/log/directories/meta-properties.ts'
import { LogOrigin } from '../../../../src/broker/quorum/log-origin.ts'
import { SnapshotFiles } from '../../../../src/broker/quorum/snapshot-files.ts'
import { importCluster } from '../../../../src/cli/import/import-cluster.ts'
import { DirectoryInUse } from '../../../../src/env/env.ts'
import { MemoryDisk } from '../../../../src/env/memory/memory-disk.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { NodeRandom } from '../../../../src/env/node/random.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { SimulatedDisk } from '../../../sim/disk.ts'
import { startTestBroker } from '../../../start-broker.ts'
import { ManualClock } from '../../manual-clock.ts'
import { tool } from '../tools/tool-run.ts'
import {
  abortTransaction,
  beginTransaction,
  brokerConfig,
  clearElr,
  endTransaction,
  kafkaDirectory,
  ofTheFuture,
  partition,
  partitionChange,
  removeTopic,
  TOPIC_ID,
  topic,
  topicConfig,
} from './kafka-log.ts'

const orders = [topic('orders'), partition(2, [2, 3])]
const LOG = 'orders-0/00000000000000000000.log'

let disk: MemoryDisk
let env: Parameters<typeof importCluster>[0]['env']

beforeEach(() => {
  disk = new MemoryDisk()
  env = { disk, clock: new NodeClock(), random: new NodeRandom(), logger: quietLogger }
})

const copyFile = async (from: string, to: string) => {
  await disk.replaceWhole(to, disk.readWhole(from) ?? Buffer.alloc(0))
}

function importFrom(from: readonly string[], copy = copyFile) {
  return importCluster({ env, from, to: '/data', nodeId: 1, copyFile: copy })
}

/** Imports a broker whose metadata log has these records, and returns the new metadata. */
async function metadataAfter(...records: Buffer[]) {
  const imported = await importFrom([await kafkaDirectory(disk, 2, records)])
  const snapshots = new SnapshotFiles({ ...env, directory: '/data/__cluster_metadata-0' })
  return { imported, records: snapshots.readNewest()?.records ?? [] }
}

it('an import loses no file in a power cut', async () => {
  const device = new SimulatedDisk({})
  await importCluster({
    env: { ...env, disk: device },
    from: [await kafkaDirectory(device, 2, orders)],
    to: '/new/data',
    nodeId: 1,
    copyFile: (from, to) => {
      const file = device.open(to, 'create')
      file.writeSync(device.readWhole(from)!, 0)
      return file.sync()
    },
  })
  const written = device.files().filter((file) => /^.new.data.(?!.gitignore)/.test(file))
  const before = written.map((file) => device.readWhole(file))
  expect(written).toContain(`/new/data/${LOG}`)
  device.cutPower('lost')
  expect(written.map((file) => device.readWhole(file))).toEqual(before)
})

describe('the metadata', () => {
  it('puts all partitions on the new node, in a new leader epoch', async () => {
    const { records } = await metadataAfter(...orders, partitionChange({ leader: 2 }))
    expect(records.find(({ type }) => type === 'PartitionRecord')).toMatchObject({
      topicId: TOPIC_ID,
      replicas: [1],
      inSyncReplicas: [1],
      leaderId: 1,
      leaderEpoch: 6,
      partitionEpoch: 8,
    })
  })

  it('contains configs that Kafka 3.3 wrote before their topic, but not those of an earlier topic', async () => {
    const { records } = await metadataAfter(
      topicConfig('orders', 'retention.ms', '1'),
      topic('orders'),
      removeTopic,
      topicConfig('orders', 'segment.ms', '2'),
      ...orders,
    )
    const configs = records.filter(({ type }) => type === 'ConfigRecord')
    expect(configs).toMatchObject([{ resourceName: 'orders', key: 'segment.ms', value: '2' }])
  })

  it('lets the states of share groups be compacted, which Kafka deletes otherwise', async () => {
    const name = '__share_group_state'
    const { records } = await metadataAfter(
      ...[topic('orders'), partition(2, [2]), topic(name, 'AAAAAAAAAAAAAAAAAAAABg')],
      topicConfig(name, 'cleanup.policy', 'delete'),
    )
    const configs = records.filter(({ type }) => type === 'ConfigRecord')
    expect(configs).toMatchObject([{ key: 'cleanup.policy', value: 'compact' }])
  })

  it('contains transactions as a whole or not at all', async () => {
    const { imported } = await metadataAfter(
      ...[beginTransaction, ...orders, endTransaction],
      ...[beginTransaction, topic('aborted', 'AAAAAAAAAAAAAAAAAAAABg'), abortTransaction],
      ...[beginTransaction, topic('unfinished', 'AAAAAAAAAAAAAAAAAAAABw')],
    )
    expect(imported).toMatchObject({ topics: 1, partitions: 1 })
  })

  it('lacks configs of other brokers and records in tiered storage, which the result names', async () => {
    const configs = ['', '1', '3'].map((broker) => brokerConfig(broker, 'log.cleaner.threads'))
    const tiered = topicConfig('orders', 'remote.storage.enable', 'true')
    const { imported, records } = await metadataAfter(...orders, ...configs, tiered)
    const kept = records.flatMap((each) => (each.type === 'ConfigRecord' ? each.resourceName : []))
    expect(kept).toEqual(['', '1', 'orders'])
    expect(imported.leftOut).toEqual([
      'the config log.cleaner.threads of broker 3',
      'records of orders that are only in tiered storage',
    ])
  })
})

it('a segment that Kafka has only allocated is not one of an old format', async () => {
  const path = await kafkaDirectory(disk, 2, orders)
  await disk.replaceWhole(`${path}/${LOG}`, Buffer.alloc(100))
  expect(await importFrom([path])).toMatchObject({ partitions: 1 })
})

it('the node keeps the id of its cluster, which Java has escaped, and of the first directory', async () => {
  const path = await kafkaDirectory(disk, 2, orders)
  const properties = 'cluster.id=MkU3OEVBNTcwNTJENDM2Qg\\=\\=\nnode.id=2\n'
  await disk.replaceWhole(`${path}/meta.properties`, Buffer.from(properties))
  const imported = await importCluster({
    env,
    from: [path],
    to: '/data',
    nodeId: undefined,
    copyFile,
  })
  expect(imported).toMatchObject({ clusterId: 'MkU3OEVBNTcwNTJENDM2Qg==', nodeId: 2 })
  expect(readMetaProperties(disk, '/data')).toMatchObject({ nodeId: 2 })
})

describe('of several replicas, the import copies', () => {
  const all = [1, 2, 3]

  it.each([
    ['the leader', all, [], '2'],
    ['another in-sync replica if the leader is not given', [1, 3], [], '3'],
    ['a new leader', all, [partitionChange({ leader: 3, isr: [3] })], '3'],
    ['an eligible leader replica if there is no leader', all, [partition(-1, [], [3])], '3'],
  ])('%s', async (_, brokers, more, copied) => {
    const records = [...orders, ...more]
    await importFrom(await Promise.all(brokers.map((id) => kafkaDirectory(disk, id, records))))
    expect(disk.readWhole(`/data/${LOG}`)?.toString()).toBe(copied)
  })

  it('the one that the newest metadata log names', async () => {
    const changed = [...orders, partitionChange({ leader: 3, isr: [3] })]
    const paths = [await kafkaDirectory(disk, 2, orders), await kafkaDirectory(disk, 3, changed)]
    await importFrom(paths)
    expect(disk.readWhole(`/data/${LOG}`)?.toString()).toBe('3')
  })

  it.each([
    ['is not in sync', orders, 'orders-0 (broker 2 or 3)'],
    ['lost its eligibility', [...orders, partition(-1, [], [1]), clearElr('')], 'orders-0'],
  ])('none that %s', async (_, records, named) => {
    await expect(importFrom([await kafkaDirectory(disk, 1, records)])).rejects.toThrow(named)
    expect(disk.list('/data')).toEqual([])
  })
})

describe('the import is refused', () => {
  it('while brokers run without a controller, since they store their high watermarks', async () => {
    const path = await kafkaDirectory(disk, 2, orders)
    await disk.replaceWhole(`${path}/.lock`, Buffer.alloc(0))
    const clock = new ManualClock()
    clock.after(5_000, () => {
      void disk.replaceWhole(`${path}/replication-offset-checkpoint`, Buffer.from('0\n0\n'))
    })
    const options = { env: { ...env, clock }, from: [path], to: '/data', nodeId: 1 }
    const imported = importCluster({ ...options, copyFile: () => expect.fail('too early') })
    clock.advance(6_000)
    await expect(imported).rejects.toThrow('the cluster is running')
  })

  it('while the cluster runs, since its metadata log grows', async () => {
    const path = await kafkaDirectory(disk, 2, orders)
    const copyWhileGrowing = async (from: string, to: string) => {
      await copyFile(from, to)
      await disk.replaceWhole(`${path}/__cluster_metadata-0/00000000000000000009.log`, Buffer.of(1))
    }
    await expect(importFrom([path], copyWhileGrowing)).rejects.toThrow('the cluster is running')
    expect(disk.list('/data')).toEqual([])
  })

  it.each([
    ['a directory that is not of Kafka', (path: string) => [path, '/tmp'], 'no meta.properties'],
    [
      'ZooKeeper',
      async (path: string) => {
        await disk.remove(`${path}/__cluster_metadata-0`)
        return [path]
      },
      'must be migrated to KRaft',
    ],
    [
      'a metadata log that ends too early, although Kafka was stopped',
      async (path: string) => {
        const log = `${path}/__cluster_metadata-0/00000000000000000000.log`
        const batch = disk.readWhole(log) ?? Buffer.alloc(0)
        await disk.replaceWhole(log, Buffer.concat([batch, batch.subarray(0, -1)]))
        return [path]
      },
      'is damaged',
    ],
    [
      'two clusters',
      async (path: string) => {
        const other = await kafkaDirectory(disk, 3, orders)
        await disk.replaceWhole(
          `${other}/meta.properties`,
          Buffer.from('cluster.id=b\nnode.id=3\n'),
        )
        return [path, other]
      },
      'different clusters',
    ],
    [
      'records of a newer Kafka',
      async () => {
        return [await kafkaDirectory(disk, 2, [...orders, ofTheFuture])]
      },
      'a Kafka that this version does not know',
    ],
    [
      'records from before Kafka 0.11',
      async (path: string) => {
        // Two messages of format 1: offset, size, checksum, magic.
        await disk.replaceWhole(`${path}/${LOG}`, Buffer.alloc(70, 1))
        return [path]
      },
      'orders-0 has records in the format 1',
    ],
    [
      'a directory in use',
      async (path: string) => {
        disk.makeDirectory('/data/orders-0')
        return [path]
      },
      '/data is not empty',
    ],
  ])('for %s', async (_, prepare, reason) => {
    const path = await kafkaDirectory(disk, 2, orders)
    await expect(importFrom(await prepare(path))).rejects.toThrow(reason)
  })
})

it('no broker starts on an unfinished import, and a failed one leaves nothing', async () => {
  const path = await kafkaDirectory(disk, 2, orders)
  const start = () => {
    const killed = new MemoryDisk(disk.image())
    return startTestBroker({ 'ottla.new.cluster.id': 'of-kafka' }, quietLogger, env.clock, killed)
  }
  const fail = async () => {
    await expect(start()).rejects.toThrow('an import that was not finished')
    throw new Error('the disk is full')
  }
  await expect(importFrom([path], fail)).rejects.toThrow('the disk is full')
  expect(disk.list('/data')).toEqual([])
})

it('an import that was killed begins again, but not while it runs', async () => {
  const path = await kafkaDirectory(disk, 2, orders)
  let killed = disk.image()
  await importFrom([path], async (from, to) => {
    disk.makeDirectory('/data/gone-0')
    await expect(importFrom([path])).rejects.toThrow(DirectoryInUse)
    killed = disk.image()
    await copyFile(from, to)
  })
  disk = new MemoryDisk(killed)
  env = { ...env, disk }
  await importFrom([path])
  expect(disk.list('/data').map(({ name }) => name)).not.toContain('gone-0')
})

it('each import begins a metadata log that other nodes can tell from any other', async () => {
  const path = await kafkaDirectory(disk, 2, orders)
  const origins = new Set<string | undefined>()
  for (const to of ['/one', '/two']) {
    await importCluster({ env, from: [path], to, nodeId: 1, copyFile })
    const origin = new LogOrigin(disk, `${to}/__cluster_metadata-0`)
    origin.read()
    origins.add(origin.id)
  }
  expect([...origins]).toEqual([expect.any(String), expect.any(String)])
})

it('a node that other nodes can join leads the partitions, too', async () => {
  await importFrom([await kafkaDirectory(disk, 2, orders)])
  const settings = {
    listeners: 'PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
    'controller.listener.names': 'CONTROLLER',
  }
  const broker = await startTestBroker(settings, quietLogger, env.clock, disk)
  try {
    const where = ['-b', `127.0.0.1:${broker.port}`, '-o', 'json']
    const { stdout } = await tool(['topic', 'describe', 'orders', ...where])
    expect(JSON.stringify(JSON.parse(stdout))).toContain('"leader":1')
  } finally {
    await broker.close()
  }
})
