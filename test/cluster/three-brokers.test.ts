import { setImmediate } from 'node:timers/promises'
import { type Admin, CompressionTypes, Kafka, logLevel } from 'kafkajs'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { PartitionImage } from '../../src/broker/metadata/image.ts'
import { electLeaders } from '../../src/client/elections.ts'
import { reassignPartitions } from '../../src/client/reassignments.ts'
import type { Membership } from '../../src/config/cluster-nodes.ts'
import { reservedPorts } from '../../src/env/free-ports.ts'
import { NodeNetwork } from '../../src/env/node/net/network.ts'
import { quietLogger } from '../../src/env/quiet-logger.ts'
import { BrokerClient } from '../broker-client.ts'
import { clusterClient } from '../cluster-client.ts'
import { HOST } from '../host.ts'
import { Machine } from './machine.ts'

const TOPIC = 'orders'
const GROUP = 'app'
const PARTITIONS = 3
const TIMEOUT_MS = 60_000

async function threeMachines(): Promise<Machine[]> {
  const ports = await reservedPorts(new NodeNetwork({ logger: quietLogger }), HOST, 6)
  const plan: Membership = {
    clusterId: 'three-brokers-test-aaa',
    nodes: [0, 1, 2].map((id) => ({
      id,
      host: HOST,
      port: ports[id] ?? 0,
      controllerPort: ports[3 + id] ?? 0,
    })),
  }
  const machines = plan.nodes.map(({ id }) => new Machine(plan, id))
  onTestFinished(async () => {
    await Promise.all(machines.map((machine) => machine.stop()))
  })
  return machines
}

function clientOf(machines: readonly Machine[]): Kafka {
  return new Kafka({
    brokers: machines.map(({ address }) => address),
    logLevel: logLevel.NOTHING,
    connectionTimeout: TIMEOUT_MS,
    requestTimeout: 10_000,
    retry: { retries: 200, initialRetryTime: 20, maxRetryTime: 200 },
  })
}

async function until(done: () => boolean, waitingFor: string): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS
  while (!done()) {
    if (performance.now() > deadline) throw new Error(`in vain: ${waitingFor}`)
    await new Promise((resolve) => setTimeout(resolve, 10))
  }
}

/** Returns the partitions in the latest metadata of any machine. */
function partitionsOf(machines: readonly Machine[]): readonly PartitionImage[] {
  const images = machines.flatMap(({ broker }) =>
    broker === undefined ? [] : [broker.context.metadata.current],
  )
  const [newest] = images.sort((a, b) => b.offset - a.offset)
  return newest?.topicsByName.get(TOPIC)?.partitions ?? []
}

/** Continuously sends numbered values to each partition. */
class Sender {
  readonly acked: string[][] = Array.from({ length: PARTITIONS }, () => [])
  #running = true
  readonly #ended: Promise<unknown>

  constructor(kafka: Kafka) {
    this.#ended = this.#run(kafka)
  }

  get ackedCounts(): number[] {
    return this.acked.map(({ length }) => length)
  }

  async #run(kafka: Kafka): Promise<void> {
    const producer = kafka.producer({ allowAutoTopicCreation: false })
    await producer.connect()
    const send = async (partition: number) => {
      for (let number = 0; this.#running; number++) {
        const value = `${partition}-${number}`
        await producer
          .send({
            topic: TOPIC,
            acks: -1,
            compression: CompressionTypes.None,
            messages: [{ partition, value }],
          })
          .then(
            () => this.acked[partition]?.push(value),
            // kafkajs may fail without any I/O while it is disconnected, and could not reconnect if
            // it were called again at once.
            () => setImmediate(),
          )
      }
    }
    await Promise.all(this.acked.map((_, partition) => send(partition)))
    await producer.disconnect()
  }

  async stop(): Promise<void> {
    this.#running = false
    await this.#ended
  }
}

async function readers(kafka: Kafka): Promise<Set<string>> {
  const seen = new Set<string>()
  const consumer = kafka.consumer({
    groupId: GROUP,
    maxWaitTimeInMs: 50,
    sessionTimeout: 3_000,
    heartbeatInterval: 300,
  })
  onTestFinished(() => consumer.disconnect())
  await consumer.connect()
  await consumer.subscribe({ topic: TOPIC, fromBeginning: true })
  await consumer.run({
    autoCommitInterval: 50,
    eachMessage: async ({ message }) => {
      seen.add(message.value?.toString() ?? '')
    },
  })
  return seen
}

async function committed(admin: Admin): Promise<number[]> {
  const [found] = await admin.fetchOffsets({ groupId: GROUP, topics: [TOPIC] })
  const offsets = Array<number>(PARTITIONS).fill(-1)
  for (const { partition, offset } of found?.partitions ?? []) offsets[partition] = Number(offset)
  return offsets
}

describe('three brokers on real sockets', () => {
  it('all know a new topic when CreateTopics is answered, whichever of them got the request', async () => {
    const machines = await threeMachines()
    await Promise.all(machines.map((machine) => machine.start()))
    for (const requested of machines) {
      const admin = clientOf([requested]).admin()
      await admin.connect()
      for (let number = 0; number < 10; number++) {
        const topic = `topic-${requested.id}-${number}`
        await admin.createTopics({
          topics: [{ topic }],
          timeout: TIMEOUT_MS,
          waitForLeaders: false,
        })
        for (const { broker } of machines) {
          expect(broker?.context.metadata.current.topicsByName.has(topic)).toBe(true)
        }
      }
      await admin.disconnect()
    }
  }, 60_000)

  it('lose no acknowledged records when one of them stops or loses power', async () => {
    const machines = await threeMachines()
    const [first] = machines
    await Promise.all(machines.map((machine) => machine.start()))
    const kafka = clientOf(machines)
    const admin = kafka.admin()
    await admin.connect()
    onTestFinished(() => admin.disconnect())
    await admin.createTopics({
      topics: [{ topic: TOPIC, numPartitions: PARTITIONS, replicationFactor: 3 }],
      timeout: TIMEOUT_MS,
    })
    const sender = new Sender(kafka)
    onTestFinished(() => sender.stop())
    const seen = await readers(kafka)
    const allGoOn = async (why: string) => {
      const before = sender.ackedCounts
      const wasSeen = seen.size
      await until(
        () => sender.ackedCounts.every((count, index) => count > (before[index] ?? 0) + 5),
        `sends are acknowledged ${why}`,
      )
      await until(() => seen.size > wasSeen, `the group reads ${why}`)
    }
    const allInSync = () =>
      until(
        () =>
          partitionsOf(machines).length === PARTITIONS &&
          partitionsOf(machines).every(({ inSyncReplicas }) => inSyncReplicas.length === 3),
        'all are in sync',
      )
    const leaderOf = (partition: number) =>
      machines.find(({ id }) => id === partitionsOf(machines)[partition]?.leaderId) ?? first!
    await allInSync()
    await allGoOn('at first')

    for (const end of ['stop', 'cutPower'] as const) {
      const victim = leaderOf(0)
      await victim[end]()
      await until(() => leaderOf(0) !== victim, `another one leads after ${end}`)
      await allGoOn(`after ${end} of the leader`)
      await victim.start()
      await allInSync()
    }

    const controller = machines.find(({ broker }) => broker?.context.controller.isActive)
    await controller?.cutPower()
    await allGoOn('after the controller lost power')
    await controller?.start()
    await allInSync()

    const before = await committed(admin)
    await Promise.all(machines.map((machine) => machine.cutPower()))
    await Promise.all(machines.map((machine) => machine.start()))
    await allInSync()
    await allGoOn('after all lost power')
    await sender.stop()
    const acked = sender.acked.flat()
    await until(() => acked.every((value) => seen.has(value)), 'the group has read all')
    const after = await committed(admin)
    expect(after.every((offset, index) => offset >= (before[index] ?? 0))).toBe(true)
    expect(machines.flatMap(({ failures }) => failures)).toEqual([])
  }, 180_000)

  it('store each record of kafkajs once while leaders move', async () => {
    const machines = await threeMachines()
    await Promise.all(machines.map((machine) => machine.start()))
    const kafka = clientOf(machines)
    const admin = kafka.admin()
    await admin.connect()
    onTestFinished(() => admin.disconnect())
    const ledBy = (broker: number) => [0, 1, 2].map((place) => (broker + place) % 3)
    const replicaAssignment = [0, 0, 1, 2].map((leader, partition) => ({
      partition,
      replicas: ledBy(leader),
    }))
    await admin.createTopics({ topics: [{ topic: TOPIC, replicaAssignment }] })
    const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 })
    await producer.connect()
    onTestFinished(() => producer.disconnect())
    const operator = await clusterClient(machines.map(({ address }) => address).join())
    onTestFinished(() => operator.close())

    const sends = 6
    for (let send = 0; send < sends; send++) {
      const moving = { topic: TOPIC, partition: 0, replicas: ledBy(send % 3) }
      await reassignPartitions(operator, [moving])
      await electLeaders(operator, 'preferred', [moving])
      const messages = replicaAssignment.map(({ partition }) => ({ partition, value: `${send}` }))
      await producer.send({ topic: TOPIC, messages })
    }

    const offsets = await admin.fetchTopicOffsets(TOPIC)
    expect(offsets.map(({ high }) => Number(high))).toEqual([sends, sends, sends, sends])
  }, 60_000)

  it('carry out what kafkajs asks of a former coordinator', async () => {
    const machines = await threeMachines()
    await Promise.all(machines.map((machine) => machine.start()))
    const kafka = clientOf(machines)
    const admin = kafka.admin()
    await admin.connect()
    onTestFinished(() => admin.disconnect())
    await admin.createTopics({ topics: [{ topic: TOPIC, numPartitions: PARTITIONS }] })
    const transactionalId = 'tx'
    const producer = kafka.producer({ transactionalId })
    await producer.connect()
    onTestFinished(() => producer.disconnect())
    await (await producer.transaction()).abort()
    const coordinator = machines.find(
      ({ id, broker }) => broker?.context.transactions.leaderOf(transactionalId) === id,
    )
    const { producerId, producerEpoch } =
      await coordinator!.broker!.context.transactions.describe(transactionalId)
    const writer = { transactionalId, producerId, producerEpoch }

    for (const { address } of machines) {
      const client = await BrokerClient.connect(Number(address.split(':')[1]), HOST)
      onTestFinished(() => client.close())
      const added = await client.send('AddPartitionsToTxn', 1, {
        v3AndBelowTransactionalId: transactionalId,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: [{ name: TOPIC, partitions: [0] }],
      })
      expect(added.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode).toBe(0)
      const offsets = await client.send('AddOffsetsToTxn', 1, { ...writer, groupId: GROUP })
      expect(offsets.errorCode).toBe(0)
      const committed = await client.send('TxnOffsetCommit', 1, {
        ...writer,
        groupId: GROUP,
        topics: [
          {
            name: TOPIC,
            partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }],
          },
        ],
      })
      expect(committed.topics[0]?.partitions[0]?.errorCode).toBe(0)
      const ended = await client.send('EndTxn', 1, { ...writer, committed: true })
      expect(ended.errorCode).toBe(0)
    }
  }, 60_000)

  it('survive that each of them gets an empty disk, one after another', async () => {
    const machines = await threeMachines()
    await Promise.all(machines.map((machine) => machine.start()))
    const kafka = clientOf(machines)
    const admin = kafka.admin()
    await admin.connect()
    onTestFinished(() => admin.disconnect())
    const topics = [{ topic: TOPIC, numPartitions: PARTITIONS, replicationFactor: 3 }]
    await admin.createTopics({ topics, timeout: TIMEOUT_MS })
    const allInSync = () =>
      partitionsOf(machines).length === PARTITIONS &&
      partitionsOf(machines).every(({ inSyncReplicas }) => inSyncReplicas.length === 3)
    /** Returns the disk with which a node votes, or an empty string. */
    const votingDisk = (id: number) => {
      const controller = machines.find(({ broker }) => broker?.context.controller.isActive)
      const { voters = [] } = controller?.broker?.context.quorum.describe() ?? {}
      // The leader lists a new voter before that is committed.
      const areKnown = machines.every(({ broker }) => broker?.voterIds.length === 3)
      const isCommitted = new Set(voters.map(({ logEndOffset }) => logEndOffset)).size === 1
      const voter = areKnown && isCommitted ? voters.find((each) => each.id === id) : undefined
      return voter?.directoryId ?? ''
    }
    await until(allInSync, 'all are in sync at first')
    for (const machine of machines) {
      const { id } = machine
      let before = ''
      await until(() => {
        before = votingDisk(id)
        return before !== ''
      }, `node ${id} votes at first`)
      await machine.loseDisk()
      await machine.start()
      await until(() => !['', before].includes(votingDisk(id)), `node ${id} votes again`)
      await until(allInSync, `all are in sync after node ${id} lost its disk`)
    }
    expect(machines.flatMap(({ failures }) => failures)).toEqual([])
  }, 180_000)
})
