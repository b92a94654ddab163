import { expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { Broker } from '../../../src/broker/broker.ts'
import { ConfigResourceType } from '../../../src/broker/metadata/metadata-image.ts'
import { AlterOperation } from '../../../src/config/alter.ts'
import { BrokerConfig, type BrokerKey } from '../../../src/config/broker-config.ts'
import type { Disk } from '../../../src/env/env.ts'
import { MemoryDisk } from '../../../src/env/memory/memory-disk.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { NodeRandom } from '../../../src/env/node/random.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { BrokerClient } from '../../broker-client.ts'
import { HOST } from '../../host.ts'
import { noHttp } from '../../no-http.ts'
import { SimulatedDisk } from '../../sim/disk.ts'
import { startTestBroker } from '../../start-broker.ts'
import { CLUSTER_ID, freePort, startNode } from '../../start-node.ts'

async function start(
  disk: Disk,
  settings: Partial<Record<BrokerKey, string>> = {},
  dataDirs: readonly string[] = ['/data'],
): Promise<Broker> {
  const broker = await Broker.start({
    env: {
      clock: new NodeClock(),
      random: new NodeRandom(),
      disk,
      http: noHttp,
      network: new NodeNetwork({ logger: quietLogger }),
      logger: quietLogger,
    },
    config: BrokerConfig.of({
      listeners: `PLAINTEXT://${HOST}:0`,
      'controller.listener.names': 'CONTROLLER',
      ...settings,
    }),
    dataDirs,
  })
  onTestFinished(() => broker.stop())
  return broker
}

function leaderEpoch({ context: broker }: Broker): number | undefined {
  return broker.metadata.current.topicsByName.get('orders')?.partitions[0]?.leaderEpoch
}

it('clients notice an unclean shutdown even if the first restart after it has failed', async () => {
  const disk = new MemoryDisk()
  const broker = await start(disk)
  const topic = {
    name: 'orders',
    partitionCount: 1,
    replicationFactor: 1,
    assignments: [],
    configs: [],
  }
  await broker.context.controller.topics.createTopics([topic], {
    validateOnly: false,
    timeoutMs: 10_000,
  })
  expect(leaderEpoch(broker)).toBe(0)

  const afterCrash = new MemoryDisk(disk.image())
  const noneForClients = { listeners: `CONTROLLER://${HOST}:0` }
  await expect(start(afterCrash, noneForClients)).rejects.toThrow('has no listener for clients')
  expect(leaderEpoch(await start(afterCrash))).toBe(1)
})

it('a broker finds its partitions after log.dirs was reordered or got a new first directory', async () => {
  const disk = new MemoryDisk()
  const orders = { name: 'orders', partitionCount: 2, replicationFactor: 1, assignments: [] }
  for (const dataDirs of [
    ['/a', '/b'],
    ['/b', '/a'],
    ['/new', '/b', '/a'],
  ]) {
    const broker = await start(disk, {}, dataDirs)
    const { controller, replicas } = broker.context
    const options = { validateOnly: false, timeoutMs: 10_000 }
    if (dataDirs[0] === '/a')
      await controller.topics.createTopics([{ ...orders, configs: [] }], options)
    const folders = [0, 1].map((index) => replicas.leaderOf('orders', index).log.directory)
    expect(folders).toEqual(['/a/orders-0', '/b/orders-1'])
    await broker.stop()
  }
})

it('a single broker gets no new partitions while all its log directories are cordoned', async () => {
  const disk = new MemoryDisk()
  const broker = await start(disk, { 'cordoned.log.dirs': '*' })
  const { controller } = broker.context
  const create = async (name: string) => {
    const topic = { name, partitionCount: 1, replicationFactor: -1, assignments: [], configs: [] }
    const options = { validateOnly: false, timeoutMs: 10_000 }
    return (await controller.topics.createTopics([topic], options)).get(name)?.error?.code
  }
  const cordon = (value: string) =>
    controller.alterConfigs(
      [
        {
          resource: { type: ConfigResourceType.BROKER, name: '1' },
          alterations: [{ name: 'cordoned.log.dirs', value, operation: AlterOperation.set }],
          replaceAll: false,
        },
      ],
      false,
    )
  expect(await create('a')).toBe(ErrorCode.INVALID_REPLICATION_FACTOR)
  await cordon('/elsewhere')
  expect(await create('a')).toBeUndefined()
  await cordon('*')
  expect(await create('b')).toBe(ErrorCode.INVALID_REPLICATION_FACTOR)
  await broker.stop()
  expect((await start(disk)).context.metadata.current.topicsByName.has('a')).toBe(true)
})

it('a node of a cluster reports cordoned log directories without waiting for its next heartbeat', async () => {
  const [own, forControllers] = [await freePort(), await freePort()]
  const broker = await startNode({
    'node.id': '1',
    'process.roles': 'broker,controller',
    'controller.quorum.voters': `1@${HOST}:${forControllers}`,
    listeners: `PLAINTEXT://${HOST}:${own},CONTROLLER://${HOST}:${forControllers}`,
    'broker.heartbeat.interval.ms': '600000',
    'broker.session.timeout.ms': '6000000',
  })
  const { controller } = broker.context
  const topic = { name: 'a', partitionCount: 1, replicationFactor: 1, assignments: [], configs: [] }
  const creating = async () => {
    const options = { validateOnly: true, timeoutMs: 10_000 }
    return (await controller.topics.createTopics([topic], options)).get('a')?.error?.code
  }
  expect(await creating()).toBeUndefined()
  const alterations = [
    { name: 'cordoned.log.dirs', value: '*', operation: AlterOperation.set },
  ] as const
  const resource = { type: ConfigResourceType.BROKER, name: '1' }
  await controller.alterConfigs([{ resource, alterations, replaceAll: false }], false)
  await expect.poll(creating, { timeout: 30_000 }).toBe(ErrorCode.INVALID_REPLICATION_FACTOR)
}, 60_000)

it('a node of a cluster reports an unusable key store before it waits for the others', async () => {
  const disk = new MemoryDisk()
  // The directory is no longer new.
  await (await start(disk, { 'ottla.cluster.id': CLUSTER_ID, 'node.id': '1' })).stop()
  const [own, ofController] = [await freePort(), await freePort()]
  const again = startNode(
    {
      'node.id': '1',
      'process.roles': 'broker',
      'controller.quorum.voters': `2@${HOST}:${ofController}`,
      listeners: `PLAINTEXT://${HOST}:0,SSL://${HOST}:${own}`,
    },
    { disk },
  )
  await expect(again).rejects.toThrow('listener SSL: ssl.keystore.location')
}, 20_000)

it('clients cannot cordon a log directory that the broker does not have, as in Kafka', async () => {
  // A directory that was emptied and removed may stay in the file. Key stores can still be changed.
  const { port, close } = await startTestBroker({ 'node.id': '1', 'cordoned.log.dirs': '/gone' })
  onTestFinished(close)
  const client = await BrokerClient.connect(port)
  onTestFinished(() => client.close())
  const set = async (name: string, value: string) => {
    const configs = [{ name, configOperation: AlterOperation.set, value }]
    const resources = [{ resourceType: ConfigResourceType.BROKER, resourceName: '1', configs }]
    const request = { resources, validateOnly: false }
    return (await client.send('IncrementalAlterConfigs', 1, request)).responses[0]?.errorCode
  }
  expect(await set('listener.name.plaintext.ssl.keystore.type', 'PEM')).toBe(ErrorCode.NONE)
  expect(await set('cordoned.log.dirs', '/data,/dtaa')).toBe(ErrorCode.INVALID_REQUEST)
  expect(await set('cordoned.log.dirs', '/data')).toBe(ErrorCode.NONE)
  expect(await set('cordoned.log.dirs', '*')).toBe(ErrorCode.NONE)
})

it.each([
  ['PLAINTEXT://outside:1234', {}, 'outside:1234'],
  ['OTHER://outside:1234', {}, 'has OTHER://outside:1234, which is not'],
  ['outside:1234', {}, 'has outside:1234, which is not'],
  [
    'PLAINTEXT://outside:1234',
    { listeners: `PLAINTEXT://${HOST}:0,CONTROLLER://${HOST}:0` },
    'restart',
  ],
])('a change of advertised.listeners to %s with %j gives: %s', async (value, settings, result) => {
  const disk = new MemoryDisk()
  const broker = await start(disk, settings)
  const connected = async ({ listeners }: Broker) => {
    const client = await BrokerClient.connect(listeners[0]?.port ?? 0, HOST)
    onTestFinished(() => client.close())
    return client
  }
  const advertisedBy = async (running: Broker) => {
    const { brokers } = await (await connected(running)).send('Metadata', 1, { topics: [] })
    return brokers.map(({ host, port }) => `${host}:${port}`).join()
  }
  const configs = [{ name: 'advertised.listeners', configOperation: AlterOperation.set, value }]
  const resources = [{ resourceType: ConfigResourceType.BROKER, resourceName: '1', configs }]
  const request = { resources, validateOnly: false }
  const { responses } = await (await connected(broker)).send('IncrementalAlterConfigs', 1, request)
  expect(responses[0]?.errorMessage ?? (await advertisedBy(broker))).toContain(result)
  // A stored value for a listener that is gone does not get in the way.
  await broker.stop()
  const renamed = await start(disk, { listeners: `RENAMED://${HOST}:0` })
  expect(await advertisedBy(renamed)).toContain(HOST)
})

it('a single broker refuses to start without its metadata if other directories have partitions', {
  tags: 'system',
}, async () => {
  const port = await freePort()
  const listeners = `PLAINTEXT://${HOST}:0,CONTROLLER://${HOST}:${port}`
  const asInKafka = { 'node.id': '1', listeners, 'controller.quorum.voters': `1@${HOST}:${port}` }
  const dataDirs = ['/a', '/b']
  for (const settings of [{}, asInKafka]) {
    const disk = new MemoryDisk()
    await (await start(disk, settings, dataDirs)).stop()
    disk.rename('/a', '/unmounted')
    await expect(start(disk, settings, dataDirs)).rejects.toThrow('Is its disk mounted?')
    await disk.remove('/a')
    disk.rename('/unmounted', '/a')
    await (await start(disk, settings, dataDirs)).stop()
  }
})

it('a log directory that fails during startup does not affect the others', async () => {
  const disk = new SimulatedDisk({ seed: 1 })
  disk.inject({ operation: 'rename', path: /^\/b\/.*checkpoint/, code: 'EIO' })
  const { context: broker } = await start(disk, {}, ['/a', '/b'])
  await broker.controller.topics.ensureInternalTopic('__consumer_offsets')
  expect(disk.list('/a').some(({ name }) => name === '__consumer_offsets-0')).toBe(true)
})

it('a broker that cannot follow the metadata fails to start instead of waiting forever', async () => {
  const port = await freePort()
  const voters = { 'controller.quorum.voters': `1@${HOST}:${port}` }
  const listeners = `CONTROLLER://${HOST}:${port}`
  await startNode({ ...voters, 'node.id': '1', 'process.roles': 'controller', listeners })
  const disk = new SimulatedDisk({ seed: 1 })
  disk.inject({ operation: 'write', path: /__cluster_metadata-0\/.*\.log$/, code: 'EIO' })
  const settings = { ...voters, 'ottla.cluster.id': CLUSTER_ID, 'process.roles': 'broker' }
  await expect(start(disk, { ...settings, 'node.id': '2' })).rejects.toMatchObject({ code: 'EIO' })
}, 60_000)

it('a start on the data of an Apache Kafka, which may be running, changes nothing in it', async () => {
  const disk = new MemoryDisk()
  const broker = await start(disk)
  await broker.context.controller.topics.ensureInternalTopic('__consumer_offsets')
  await broker.stop()
  await disk.remove('/data/.kafka_cleanshutdown')
  // A batch that is being written.
  await disk.replaceWhole(
    '/data/__consumer_offsets-0/00000000000000000000.log',
    Buffer.alloc(20, 1),
  )
  const ofKafka = '{"leaderId":1,"leaderEpoch":1,"votedId":-1,"data_version":1}'
  await disk.replaceWhole('/data/__cluster_metadata-0/quorum-state', Buffer.from(ofKafka))
  const files = () =>
    [...disk.image()].map(([path, bytes]) => `${path} ${bytes.toString('latin1')}`)
  const before = files()
  await expect(start(disk)).rejects.toThrow('Use ottla import')
  expect(files()).toEqual(before)
})

it.each([
  [{ listeners: `SSL://${HOST}:0` }, 'is required for TLS'],
  [{ listeners: `SASL_PLAINTEXT://${HOST}:0` }, 'sasl.enabled.mechanisms'],
])(
  'a first start that fails because of %o leaves its directory unformatted',
  async (settings, reason) => {
    const disk = new MemoryDisk()
    await expect(start(disk, settings)).rejects.toThrow(reason)
    expect(disk.list('/data')).toEqual([])
  },
)

/** Returns a disk, and a function that returns the paths synced since its last call. */
function watchedDisk() {
  const synced: string[] = []
  const disk = new SimulatedDisk({
    later: (run, operation, path) => {
      if (operation === 'sync' || operation === 'syncDirectory') synced.push(path)
      setImmediate(run)
    },
  })
  return { disk, syncs: () => synced.splice(0) }
}

it('after a clean stop, a start syncs only what it writes', async () => {
  const { disk, syncs } = watchedDisk()
  const broker = await start(disk)
  expect(syncs().filter((path) => path.includes('checkpoint'))).toEqual([])
  await broker.stop()
  syncs()
  await start(disk)
  const metadata = '/data/__cluster_metadata-0'
  expect(syncs()).toEqual([
    // The clean-shutdown marker is gone.
    '/data',
    `${metadata}/quorum-state.tmp`,
    metadata,
    `${metadata}/00000000000000000000.log`,
  ])
})

it('a stop that leaves the metadata log incomplete does not count as clean', async () => {
  const disk = new SimulatedDisk({ seed: 1 })
  const isMarked = () => disk.list('/data').some(({ name }) => name === '.kafka_cleanshutdown')
  await (await start(disk)).stop()
  expect(isMarked()).toBe(true)
  const broker = await start(disk)
  const makeRoom = disk.inject({ operation: 'write', path: /own-offsets/, code: 'ENOSPC' })
  await broker.stop()
  makeRoom()
  expect(isMarked()).toBe(false)
  await (await start(disk)).stop()
  expect(isMarked()).toBe(true)
})
