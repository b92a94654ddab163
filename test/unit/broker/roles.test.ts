import { Kafka, logLevel } from 'kafkajs'
import { expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import type { Broker } from '../../../src/broker/broker.ts'
import { MemoryDisk } from '../../../src/env/memory/memory-disk.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { BrokerClient } from '../../broker-client.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { RawClient, requestFrame, responseIn } from '../../raw-client.ts'
import { startTestBroker } from '../../start-broker.ts'
import { freePort, startNode } from '../../start-node.ts'
import { type LogLine, recordingLogger } from '../recording-logger.ts'

it('a separate controller leads two brokers, which register the ports chosen by the system', async () => {
  const port = await freePort()
  const voters = { 'controller.quorum.voters': `1@${HOST}:${port}` }
  // On another address, since the system might otherwise choose the controller's port.
  const listeners = 'PLAINTEXT://127.0.0.1:0'
  const [controller, ...brokers] = await Promise.all([
    startNode({
      ...voters,
      'node.id': '1',
      'process.roles': 'controller',
      listeners: `CONTROLLER://${HOST}:${port}`,
    }),
    startNode({ ...voters, 'node.id': '4', 'process.roles': 'broker', listeners }),
    startNode({ ...voters, 'node.id': '5', 'process.roles': 'broker', listeners }),
  ])
  expect(controller.listeners).toEqual([{ name: 'CONTROLLER', host: HOST, port }])
  const ports = brokers.map(({ listeners: [open] }) => open?.port ?? 0)

  const kafka = new Kafka({
    brokers: [`127.0.0.1:${ports[0]}`],
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30_000,
  })
  const admin = await connected(kafka.admin())
  const addresses = async () => {
    const described = await admin.describeCluster()
    return described.brokers.map(({ nodeId, port: told }) => [nodeId, told]).sort()
  }
  await expect.poll(addresses).toEqual([
    [4, ports[0]],
    [5, ports[1]],
  ])
  await admin.createTopics({
    topics: [{ topic: 'orders', numPartitions: 2, replicationFactor: 2 }],
    timeout: 30_000,
  })
  const producer = await connected(kafka.producer())
  const messages = [0, 1].map((partition) => ({ partition, value: 'a' }))
  await producer.send({ topic: 'orders', acks: -1, messages })
  const offsets = await admin.fetchTopicOffsets('orders')
  expect(offsets.map(({ high }) => high)).toEqual(['1', '1'])
}, 60_000)

it('a broker whose port is open before it is unfenced answers only once it can name a controller', async () => {
  const [port, clientPort] = [await freePort(), await freePort()]
  const voters = { 'controller.quorum.voters': `1@${HOST}:${port}` }
  const listeners = `CONTROLLER://${HOST}:${port}`
  await startNode({ ...voters, 'node.id': '1', 'process.roles': 'controller', listeners })
  // The broker's timers stand still from when its port opens, and so does its next heartbeat.
  const [clock, network] = [new NodeClock(), new NodeNetwork({ logger: quietLogger })]
  const [after, listen] = [clock.after.bind(clock), network.listen.bind(network)]
  let held: (() => void)[] | undefined
  clock.after = (delayMs, run) => after(delayMs, () => (held ? held.push(run) : run()))
  const opened = new Promise((resolve) => {
    network.listen = (...given) => {
      held = []
      return listen(...given).finally(resolve)
    }
  })
  const own = { 'process.roles': 'broker', listeners: `PLAINTEXT://${HOST}:${clientPort}` }
  const starting = startNode({ ...voters, 'node.id': '4', ...own }, { clock, network })
  await opened
  const client = await RawClient.connect(clientPort, HOST)
  onTestFinished(() => client.destroy())
  const metadata = requestFrame('Metadata', 1, 2, { topics: [] })
  client.send(Buffer.concat([requestFrame('ApiVersions', 0, 1, {}), metadata]))
  await client.responses(1)
  const timers = held
  held = undefined
  for (const run of timers) run()
  await Promise.all([starting, client.responses(2)])
  expect(responseIn('Metadata', 1, client.frames[1]).controllerId).toBe(4)
})

it('brokers replicate while their listener for each other is changed node by node', async () => {
  const port = await freePort()
  const shared = {
    'controller.quorum.voters': `1@${HOST}:${port}`,
    'listener.security.protocol.map': 'OLD:PLAINTEXT,NEW:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'min.insync.replicas': '2',
  }
  const listeners = 'OLD://127.0.0.1:0,NEW://127.0.0.1:0'
  const [broker] = await Promise.all([
    startNode({
      ...shared,
      'node.id': '1',
      'inter.broker.listener.name': 'OLD',
      listeners: `${listeners},CONTROLLER://${HOST}:${port}`,
    }),
    startNode({
      ...shared,
      'node.id': '2',
      'process.roles': 'broker',
      'inter.broker.listener.name': 'NEW',
      listeners,
    }),
  ])
  const brokers = [`127.0.0.1:${broker.listeners[0]?.port}`]
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, connectionTimeout: 30_000 })
  const admin = await connected(kafka.admin())
  await expect.poll(async () => (await admin.describeCluster()).brokers.length).toBe(2)
  await admin.createTopics({
    topics: [{ topic: 'orders', numPartitions: 2, replicationFactor: 2 }],
    timeout: 30_000,
  })
  const producer = await connected(kafka.producer({ retry: { retries: 0 } }))
  const messages = [0, 1].map((partition) => ({ partition, value: 'a' }))
  const sent = await producer.send({ topic: 'orders', acks: -1, timeout: 20_000, messages })
  expect(sent.map(({ errorCode }) => errorCode)).toEqual([0, 0])
}, 60_000)

it('new nodes that name the same controllers form a cluster without a given id', async () => {
  const ports = [await freePort(), await freePort()]
  const voters = ports.map((port, index) => `${index + 1}@${HOST}:${port}`).join()
  const brokers = await Promise.all(
    ports.map((port, index) =>
      startTestBroker({
        'node.id': String(index + 1),
        'process.roles': 'broker,controller',
        'controller.quorum.voters': voters,
        'controller.listener.names': 'CONTROLLER',
        listeners: `PLAINTEXT://127.0.0.1:0,CONTROLLER://${HOST}:${port}`,
      }),
    ),
  )
  for (const broker of brokers) onTestFinished(() => broker.close())
  await expect.poll(() => brokers[0]?.context.metadata.current.brokers.size).toBe(2)
}, 60_000)

/** Returns the settings of a node that is the only controller, and no broker. */
async function onlyController() {
  const port = await freePort()
  return {
    'controller.quorum.voters': `1@${HOST}:${port}`,
    'node.id': '1',
    'process.roles': 'controller',
    listeners: `CONTROLLER://${HOST}:${port}`,
  }
}

function brokerOf(controller: { readonly 'controller.quorum.voters': string }) {
  return {
    'controller.quorum.voters': controller['controller.quorum.voters'],
    'node.id': '2',
    'process.roles': 'broker',
    listeners: 'PLAINTEXT://127.0.0.1:0',
  }
}

it('a broker keeps its records while the only controller lacks its disk', async () => {
  const ofController = {
    ...(await onlyController()),
    'metadata.log.max.record.bytes.between.snapshots': '1',
  }
  const ofBroker = brokerOf(ofController)
  const [controllerDisk, disk] = [new MemoryDisk(), new MemoryDisk()]
  const lines: LogLine[] = []
  const logger = recordingLogger(lines)
  const logged = (text: string) =>
    expect
      .poll(() => lines.map(({ message }) => message), { timeout: 30_000 })
      .toContainEqual(expect.stringContaining(text))
  const kafkaAt = ({ listeners }: Broker) =>
    new Kafka({ brokers: [`127.0.0.1:${listeners[0]?.port}`], logLevel: logLevel.NOTHING })
  // After a restart from a snapshot, the controller has not read the first batch of its log.
  const first = await startNode(ofController, { disk: controllerDisk, logger })
  await (await startNode({ ...ofBroker, 'node.id': '3' })).stop()
  await expect
    .poll(() => first.context.metadata.current.brokers.get(3)?.fenced, { timeout: 30_000 })
    .toBe(true)
  await logged('snapshot written')
  await first.stop()
  const controller = await startNode(ofController, { disk: controllerDisk })
  const broker = await startNode(ofBroker, { disk })
  const producer = await connected(kafkaAt(broker).producer())
  await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
  await broker.stop()
  await controller.stop()

  const unmounted = await startNode(ofController)
  const restarting = startNode(ofBroker, { disk, logger })
  await logged('has begun a new metadata log')
  await unmounted.stop()

  await startNode(ofController, { disk: controllerDisk })
  const admin = await connected(kafkaAt(await restarting).admin())
  expect(await admin.fetchTopicOffsets('orders')).toMatchObject([{ high: '1' }])
}, 60_000)

it('a running broker does not register with a controller that lacks its disk', async () => {
  const ofController = await onlyController()
  const ofBroker = {
    ...brokerOf(ofController),
    'broker.heartbeat.interval.ms': '10',
    'controller.quorum.fetch.timeout.ms': '60000',
  }
  const disk = new MemoryDisk()
  const lines: LogLine[] = []
  const controller = await startNode(ofController, { disk })
  const broker = await startNode(ofBroker, { logger: recordingLogger(lines) })
  const logged = async (line: object) => {
    lines.length = 0
    await expect
      .poll(() => lines, { timeout: 20_000 })
      .toContainEqual(expect.objectContaining(line))
  }
  const reason = 'the quorum has no leader that is known here'
  const withoutController = { message: 'heartbeat not answered', fields: { reason } }
  await controller.stop()
  await logged(withoutController)

  const unmounted = await startNode(ofController)
  await logged(withoutController)
  expect(unmounted.context.metadata.current.brokers.size).toBe(0)
  await unmounted.stop()

  await startNode(ofController, { disk })
  await expect.poll(() => broker.context.quorum.controllers.leaderId, { timeout: 20_000 }).toBe(1)
}, 60_000)

it('a broker does not take over the epoch of controllers that lack their disks', async () => {
  const ports = [await freePort(), await freePort()]
  const voters = ports.map((port, index) => `${index + 1}@${HOST}:${port}`).join()
  const shared = { 'controller.quorum.voters': voters, 'controller.quorum.fetch.timeout.ms': '400' }
  const startControllers = (disks: readonly MemoryDisk[]) =>
    Promise.all(
      disks.map((disk, index) => {
        const listeners = `CONTROLLER://${HOST}:${ports[index]}`
        const own = { 'node.id': String(index + 1), 'process.roles': 'controller', listeners }
        return startNode({ ...shared, ...own }, { disk })
      }),
    )
  const stop = (nodes: readonly Broker[]) => Promise.all(nodes.map((node) => node.stop('alone')))
  const own = { 'node.id': '3', 'process.roles': 'broker', listeners: 'PLAINTEXT://127.0.0.1:0' }
  const disks = [new MemoryDisk(), new MemoryDisk()]
  const disk = new MemoryDisk()
  const former = await startControllers(disks)
  await stop([await startNode({ ...shared, ...own }, { disk }), ...former])
  const { epoch } = former[0]?.context.quorum.progress ?? { epoch: 0 }

  const empty = [new MemoryDisk(), new MemoryDisk()]
  let unmounted = await startControllers(empty)
  while (unmounted.some(({ context: broker }) => broker.quorum.progress.epoch <= epoch)) {
    await stop(unmounted)
    unmounted = await startControllers(empty)
  }
  const lines: LogLine[] = []
  const restarting = startNode({ ...shared, ...own }, { disk, logger: recordingLogger(lines) })
  // It has asked the follower, too.
  await expect
    .poll(() => new Set(lines.map(({ fields }) => fields['port'])), { timeout: 30_000 })
    .toSatisfy((requested: Set<unknown>) => ports.every((port) => requested.has(port)))
  await stop(unmounted)

  await startControllers(disks)
  await restarting
}, 60_000)

it('voters that have moved are found at their new addresses', async () => {
  const disks = [new MemoryDisk(), new MemoryDisk()] as const
  const start = (index: 0 | 1, port: number, bootstrap: number) =>
    startNode(
      {
        'node.id': String(index + 1),
        'process.roles': 'controller',
        'controller.quorum.bootstrap.servers': `${HOST}:${bootstrap}`,
        'controller.quorum.auto.join.enable': 'true',
        listeners: `CONTROLLER://${HOST}:${port}`,
      },
      { disk: disks[index] },
    )
  const seenBy = ({ context: broker }: Broker) =>
    expect.poll(() => broker.quorum.controllers.endpoints.map(({ endpoint }) => endpoint.port), {
      timeout: 30_000,
    })
  const [one, two] = [await freePort(), await freePort()]
  const first = await start(0, one, one)
  const second = await start(1, two, one)
  await seenBy(second).toEqual([one, two])

  const [three, four] = [await freePort(), await freePort()]
  await second.stop()
  const moved = await start(1, three, one)
  await seenBy(first).toEqual([one, three])
  await first.stop()
  await start(0, four, four)
  await seenBy(moved).toEqual([four, three])
}, 60_000)

it('controllers that all look for a cluster say how one begins', async () => {
  const ports = [await freePort(), await freePort()]
  const lines: LogLine[] = []
  const starts = ports.map((port, index) =>
    startNode(
      {
        'node.id': String(index + 1),
        'process.roles': 'controller',
        'controller.quorum.bootstrap.servers': ports.map((each) => `${HOST}:${each}`).join(),
        listeners: `CONTROLLER://${HOST}:${port}`,
      },
      { logger: recordingLogger(lines) },
    ),
  )
  void starts
  await expect
    .poll(() => lines.map(({ fields }) => fields['reason']), { timeout: 30_000 })
    .toContainEqual(expect.stringContaining('kafka-storage format --standalone'))
}, 60_000)

it('a node that is only a controller takes changes of its configuration', async () => {
  const address = `${HOST}:${await freePort()}`
  const { context } = await startNode({
    'controller.quorum.voters': `1@${address}`,
    'node.id': '1',
    'process.roles': 'controller',
    listeners: `CONTROLLER://${address}`,
  })
  const client = await BrokerClient.connect(Number(address.split(':')[1]), HOST)
  const configs = [{ name: 'max.connections', configOperation: 0, value: '77' }]
  const resources = ['1', '2'].map((resourceName) => ({ resourceType: 4, resourceName, configs }))
  const { responses } = await client.send('IncrementalAlterConfigs', 1, { resources })
  client.close()
  expect(responses.map(({ errorCode }) => errorCode)).toEqual([0, ErrorCode.INVALID_REQUEST])
  expect(context.config.get('max.connections')).toBe(77)
})

it('topics created on demand have the partitions that the broker has configured, not the controller', async () => {
  const port = await freePort()
  const voters = { 'controller.quorum.voters': `1@${HOST}:${port}` }
  const [, broker] = await Promise.all([
    startNode({
      ...voters,
      'node.id': '1',
      'process.roles': 'controller',
      listeners: `CONTROLLER://${HOST}:${port}`,
    }),
    startNode({
      ...voters,
      'node.id': '4',
      'process.roles': 'broker',
      listeners: 'PLAINTEXT://127.0.0.1:0',
      'num.partitions': '3',
      'offsets.topic.num.partitions': '2',
    }),
  ])
  const kafka = new Kafka({
    brokers: [`127.0.0.1:${broker.listeners[0]?.port}`],
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30_000,
  })
  const producer = await connected(kafka.producer())
  await producer.send({ topic: 'orders', messages: [{ value: 'a' }] })
  const admin = await connected(kafka.admin())
  await admin.fetchOffsets({ groupId: 'billing' })
  const { topics } = await admin.fetchTopicMetadata({ topics: ['orders', '__consumer_offsets'] })
  const counts = new Map(topics.map(({ name, partitions }) => [name, partitions.length]))
  expect(counts).toEqual(new Map(Object.entries({ orders: 3, __consumer_offsets: 2 })))
}, 60_000)

it('a node that fails to start before it has joined the quorum reports the reason', async () => {
  const port = await freePort()
  const start = startNode({
    'node.id': '1',
    'process.roles': 'broker,controller',
    'controller.quorum.voters': `1@${HOST}:${port}`,
    listeners: `CONTROLLER://${HOST}:${port},PLAINTEXT://${HOST}:0,USERS://${HOST}:0`,
    'listener.security.protocol.map':
      'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'OAUTHBEARER',
  })
  await expect(start).rejects.toThrow('sasl.oauthbearer.jwks.endpoint.url')
}, 60_000)
