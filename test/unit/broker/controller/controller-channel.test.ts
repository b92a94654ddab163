import { describe, expect, it } from 'vitest'
import {
  ApiKey,
  type ControlRequestBody,
  type ControlResponse,
  type ControlResponseBody,
  decodeControlRequest,
  decodeControlResponse,
  ErrorCode,
  encodeControlRequest,
  encodeControlResponse,
  KafkaError,
} from '#protocol'
import { clusterRefused } from '../../../../src/broker/api/authorization/authorization.ts'
import { BrokerLifecycle } from '../../../../src/broker/controller/broker-lifecycle.ts'
import {
  alterPartitionFromWire,
  alterPartitionToWire,
} from '../../../../src/broker/controller/control-messages.ts'
import {
  ControllerChannel,
  type ControllerEndpoint,
} from '../../../../src/broker/controller/controller-channel.ts'
import { ControllerService } from '../../../../src/broker/controller/controller-service.ts'
import { supportedFeatures } from '../../../../src/broker/controller/features.ts'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { explain } from '../../../../src/cli/failure.ts'
import { NetworkError } from '../../../../src/env/env.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { ANONYMOUS } from '../../../../src/security/principal.ts'
import { codeOf } from '../../code-of.ts'
import { ManualClock } from '../../manual-clock.ts'
import { type Node, now, registration, startNode, topic } from './fixtures.ts'

const LEADER: ControllerEndpoint = { host: 'one', port: 9093 }
const ZERO = 'AAAAAAAAAAAAAAAAAAAAAA'

/** Broker 2, which sends encoded control messages to the controller of the node. */
function remoteBroker(node: Node) {
  const service = new ControllerService(node.controller, node.store)
  const world = {
    clock: new ManualClock(),
    leader: LEADER as ControllerEndpoint | undefined,
    unreachable: false,
    hasMajority: true,
    hangs: false,
    /** Messages of this kind are carried out, but their response is lost. */
    unanswered: '',
    isForbidden: false,
    requested: [] as string[],
  }
  const respond = async (body: ControlRequestBody): Promise<ControlResponseBody> => {
    const request = decodeControlRequest(encodeControlRequest(body, ZERO, 2))
    world.requested.push(String(request.request))
    if (world.isForbidden) return clusterRefused
    try {
      const connection = { connectionId: 1, onClose: () => () => undefined }
      const response = await service.receive(request, connection)
      return response ?? { errorCode: ErrorCode.UNSUPPORTED_VERSION }
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      return { errorCode: error.code, errorMessage: error.message }
    }
  }
  const channel = new ControllerChannel({
    clock: world.clock,
    brokerId: 2,
    metadata: node.store,
    controller: () => undefined,
    leaderEndpoint: () => world.leader,
    peers: {
      to: (endpoint) => ({
        endpoint,
        control: async (body): Promise<ControlResponse> => {
          if (world.hangs) return new Promise(() => undefined)
          if (world.unreachable) throw new NetworkError('ECONNREFUSED', 'nobody there')
          const response = await respond(body)
          if (world.unanswered in body) throw new NetworkError('ETIMEDOUT', 'no answer')
          return decodeControlResponse(encodeControlResponse(response))
        },
        close: () => undefined,
      }),
    },
    requestTimeoutMs: () => 1_000,
  })
  return { ...world, world, channel }
}

describe('ControllerChannel', () => {
  it('registers a broker with all its fields', async () => {
    const node = await startNode()
    const { channel } = remoteBroker(node)
    const request = registration(2, {
      rack: 'r',
      endpoints: [{ name: 'X', host: 'two', port: 19_092, securityProtocol: 'SASL_SSL' }],
    })
    const brokerEpoch = await channel.registerBroker(request)
    expect(node.store.current.brokers.get(2)).toMatchObject({
      brokerEpoch,
      rack: 'r',
      fenced: true,
      incarnationId: request.incarnationId,
      directoryIds: request.directoryIds,
      supportedFeatures: request.supportedFeatures,
      endpoints: new Map([['X', { host: 'two', port: 19_092, securityProtocol: 3 }]]),
    })
  })

  it('rejects with the error code of the controller', async () => {
    const { channel } = remoteBroker(await startNode())
    const heartbeat = {
      brokerId: 2,
      brokerEpoch: 7,
      metadataOffset: 0,
      wantFence: false,
      wantShutDown: false,
    }
    expect(await codeOf(channel.heartbeat(heartbeat))).toBe(ErrorCode.BROKER_ID_NOT_REGISTERED)
  })

  it('sends epochs in AlterPartition unchanged, including -1', async () => {
    const node = await startNode()
    const { channel } = remoteBroker(node)
    const brokerEpoch = await channel.registerBroker(registration(2))
    const alteration = { topicId: ZERO, index: 3, leaderEpoch: 1, partitionEpoch: 2 }
    const newIsr = [{ brokerId: 2, brokerEpoch: -1 }]
    const partitions = [{ ...alteration, newIsr, recoveryState: 0 }]
    expect(await channel.alterPartition({ brokerEpoch, partitions })).toEqual([
      {
        errorCode: ErrorCode.UNKNOWN_TOPIC_ID,
        leaderId: -1,
        leaderEpoch: -1,
        partitionEpoch: -1,
        inSyncReplicas: [],
      },
    ])
  })

  it('does not delay client requests that follow a slow one', async () => {
    const node = await startNode()
    const responses: (() => void)[] = []
    const channel = new ControllerChannel({
      clock: new ManualClock(),
      brokerId: 2,
      metadata: node.store,
      controller: () => undefined,
      leaderEndpoint: () => LEADER,
      peers: {
        to: (endpoint) => {
          let before = Promise.resolve()
          // Answers arrive in order, as on a real connection.
          const control = async (): Promise<ControlResponse> => {
            before = Promise.all([before, new Promise<void>((go) => responses.push(go))]).then(
              () => {},
            )
            await before
            const forward = { body: Buffer.from('done'), metadataOffset: 0, throttleMs: 0 }
            return decodeControlResponse(encodeControlResponse({ forward }))
          }
          return { endpoint, control, close: () => undefined }
        },
      },
      requestTimeoutMs: () => 1_000,
    })
    const request = {
      ...{ apiKey: ApiKey.CreateTopics, apiVersion: 7, clientId: null, body: Buffer.alloc(0) },
      ...{ principal: ANONYMOUS, clientHost: 'here', listenerName: 'PLAINTEXT' },
    }
    const patience = { ms: 60_000, isOver: () => false }
    const slow = channel.forward(request, patience)
    const quick = channel.forward(request, patience)
    await expect.poll(() => responses.length).toBe(2)
    responses[1]!()
    expect((await quick)?.body.toString()).toBe('done')
    responses[0]!()
    await slow
  })

  it('encodes and decodes AlterPartition without loss', () => {
    const newIsr = [{ brokerId: 2, brokerEpoch: 7 }]
    const epochs = { leaderEpoch: 1, partitionEpoch: 2, recoveryState: 1 }
    const partitions = [undefined, 0, 3].map((lacking, index) => {
      return { topicId: ZERO, index, ...epochs, newIsr, lacking }
    })
    const request = { brokerId: 2, brokerEpoch: 9, partitions }
    expect(alterPartitionFromWire(alterPartitionToWire(request))).toEqual(request)
  })

  it('allocates each block of producer ids once, and retries until there is a controller', async () => {
    const node = await startNode()
    const { channel, world } = remoteBroker(node)
    await channel.registerBroker(registration(2))
    world.leader = undefined
    const first = channel.allocateProducerIds()
    await expect.poll(() => world.clock.timerCount).toBe(1)
    world.leader = LEADER
    world.clock.advance(1_000)
    expect(await first).toBe(0)
    expect(await channel.allocateProducerIds()).toBe(1_000)
    expect(await node.controller.allocateProducerId()).toBe(2_000)
  })

  it('creates topics on demand, and waits until this broker has applied them', async () => {
    const node = await startNode()
    const { channel } = remoteBroker(node)
    const size = { partitionCount: 0, replicationFactor: 0 }
    await channel.createTopicsOnDemand(['a', '__consumer_offsets'], size)
    expect([...node.store.current.topicsByName.keys()].sort()).toEqual(['__consumer_offsets', 'a'])
  })

  it('creates the topics of a group with their settings, and returns the reasons of failures', async () => {
    const node = await startNode()
    const { channel } = remoteBroker(node)
    const configs = [{ name: 'cleanup.policy', value: 'compact' }]
    const topic = { name: 'changelog', partitionCount: 3, replicationFactor: -1, configs }
    const failures = await channel.createOwnTopics([topic, { ...topic, name: 'not valid' }])
    expect([...failures.keys()]).toEqual(['not valid'])
    const created = node.store.current.topicsByName.get('changelog')
    expect(created?.partitions.length).toBe(3)
    expect(created?.configs).toEqual(new Map([['cleanup.policy', 'compact']]))
    expect(await channel.createOwnTopics([topic]), 'it is there already').toEqual(new Map())
  })

  it('gives up if there is no controller for too long', async () => {
    const { channel, world } = remoteBroker(await startNode())
    world.unreachable = true
    const response = expect(channel.allocateProducerIds()).rejects.toBeInstanceOf(NetworkError)
    await expect.poll(() => world.clock.timerCount).toBe(1)
    world.clock.advance(60_000)
    await response
  })

  it('calls the controller of its own node directly while that is active', async () => {
    const node = await startNode()
    const channel = new ControllerChannel({
      clock: node.clock,
      brokerId: 1,
      metadata: node.store,
      controller: () => node.controller,
      leaderEndpoint: () => undefined,
      peers: {
        to: () => {
          throw new Error('not needed')
        },
      },
      requestTimeoutMs: () => 1_000,
    })
    expect(await channel.allocateProducerIds()).toBe(0)
    node.metadataLog.loseLead(2)
    expect(await codeOf(channel.alterPartition({ brokerEpoch: 1, partitions: [] }))).toBe(
      ErrorCode.NOT_CONTROLLER,
    )
  })
})

describe('BrokerLifecycle', () => {
  function lifecycleOf(node: Node, change: Parameters<typeof registration>[1] = {}) {
    const remote = remoteBroker(node)
    const failures: Error[] = []
    const room = { isLacking: false, isCordoned: false }
    let life = 0
    const lifecycle = new BrokerLifecycle({
      clock: remote.world.clock,
      logger: quietLogger,
      brokerId: 2,
      metadata: node.store,
      channel: remote.channel,
      registration: () =>
        registration(2, {
          incarnationId: Buffer.alloc(16, ++life).toString('base64url'),
          ...change,
        }),
      lacksRoom: () => room.isLacking,
      isCordoned: () => room.isCordoned,
      mayHaveController: async () => remote.world.hasMajority,
      heartbeatMs: () => 2_000,
      registrationTimeoutMs: 60_000,
      failed: (error) => failures.push(error),
    })
    return { ...remote, lifecycle, failures, room }
  }

  const stateOf = (node: Node) => node.store.current.brokers.get(2)

  /** Advances the clock until the condition holds. */
  async function passing(clock: ManualClock, holds: () => boolean): Promise<void> {
    await expect
      .poll(
        () => {
          clock.advance(100)
          return holds()
        },
        { timeout: 30_000, interval: 1 },
      )
      .toBe(true)
  }

  async function entered(lifecycle: BrokerLifecycle, clock: ManualClock): Promise<void> {
    let isIn = false
    const entering = lifecycle.enterService().then(() => {
      isIn = true
    })
    await passing(clock, () => isIn)
    await entering
  }

  /** A broker that is in service. */
  async function inService() {
    const node = await startNode()
    const broker = lifecycleOf(node)
    await broker.lifecycle.start()
    await entered(broker.lifecycle, broker.world.clock)
    return { node, ...broker }
  }

  it('registers, enters service, and stays in service by sending heartbeats', async () => {
    const { node, lifecycle, world } = await inService()
    expect(stateOf(node)).toMatchObject({ fenced: false, brokerEpoch: lifecycle.brokerEpoch })
    const before = world.requested.length
    await passing(world.clock, () => world.requested.length > before + 2)
    lifecycle.stop()
    expect(world.clock.timerCount).toBe(0)
  })

  it('continues if an ACL forbids its heartbeats, until the ACL is removed', async () => {
    const { lifecycle, world, failures } = await inService()
    world.isForbidden = true
    const before = world.requested.length
    await passing(world.clock, () => world.requested.length > before + 2)
    await passing(world.clock, () => !lifecycle.lease.isValid)
    world.isForbidden = false
    await passing(world.clock, () => lifecycle.lease.isValid)
    expect(failures).toEqual([])
  })

  it('considers itself leader until shortly before the controller would fence it', async () => {
    const { lifecycle, world } = await inService()
    await passing(world.clock, () => lifecycle.lease.isValid)
    world.unreachable = true
    world.clock.advance(900)
    expect(lifecycle.lease.isValid).toBe(true)
    // The session timeout is 2 s.
    world.clock.advance(900)
    expect(lifecycle.lease.isValid).toBe(false)
    world.unreachable = false
    await passing(world.clock, () => lifecycle.lease.isValid)
  })

  it('gives up its leaderships when it reports a lack of disk space, until it knows the result', async () => {
    const { node, lifecycle, world, room } = await inService()
    await passing(world.clock, () => lifecycle.lease.isValid)
    room.isLacking = true
    world.unreachable = true
    await passing(world.clock, () => !lifecycle.lease.isValid)
    expect(lifecycle.lease.hasYielded).toBe(true)
    world.unreachable = false
    await passing(world.clock, () => lifecycle.lease.isValid)
    expect(lifecycle.lease.hasYielded).toBe(false)
    expect(stateOf(node)?.lacksRoom).toBe(true)
  })

  it('gets no new replicas while all its log directories are cordoned', async () => {
    const node = await startNode()
    const { lifecycle, world, room } = lifecycleOf(node)
    room.isCordoned = true
    await lifecycle.start()
    await entered(lifecycle, world.clock)
    const create = async (name: string, change: Parameters<typeof topic>[1]) => {
      const outcomes = await node.controller.topics.createTopics([topic(name, change)], now)
      const partitions = node.store.current.topicsByName.get(name)?.partitions
      return outcomes.get(name)?.error?.code ?? partitions?.map(({ replicas }) => replicas)
    }
    const byHand = { assignments: [{ partitionIndex: 0, brokerIds: [2] }] }
    const manual = { partitionCount: -1, replicationFactor: -1, ...byHand }
    expect(await create('a', { partitionCount: 2, replicationFactor: 1 })).toEqual([[1], [1]])
    expect(await create('b', { replicationFactor: 2 })).toBe(ErrorCode.INVALID_REPLICATION_FACTOR)
    expect(await create('c', manual)).toBe(ErrorCode.INVALID_REPLICA_ASSIGNMENT)
    const moves = [{ topic: 'a', partitionIndex: 0, replicas: [2] }]
    const moved = await node.controller.alterReassignments(moves, {
      allowReplicationFactorChange: true,
    })
    expect(moved[0]?.error?.code).toBe(ErrorCode.INVALID_REPLICA_ASSIGNMENT)
    const internal = '__consumer_offsets'
    await node.controller.topics.createTopicsOnDemand([internal])
    const [first] = node.store.current.topicsByName.get(internal)?.partitions ?? []
    expect(first?.replicas, 'groups work').toEqual([1])
    room.isCordoned = false
    await passing(world.clock, () => stateOf(node)?.isCordoned === false)
    expect(await create('c', manual)).toEqual([[2]])
  })

  it('reports at once that all its log directories have been cordoned, also during a heartbeat', async () => {
    const node = await startNode()
    const { lifecycle, world, room } = lifecycleOf(node)
    lifecycle.reportCordoning()
    expect(world.clock.timerCount, 'nothing to report before the registration').toBe(0)
    await lifecycle.start()
    await entered(lifecycle, world.clock)
    const startMs = world.clock.monotonicMs()
    room.isCordoned = true
    lifecycle.reportCordoning()
    world.clock.advance(0)
    room.isCordoned = false
    lifecycle.reportCordoning()
    world.clock.advance(0)
    await passing(world.clock, () => stateOf(node)?.isCordoned === false)
    expect(world.clock.monotonicMs() - startMs).toBeLessThan(1_000)
  })

  it('waits for a controller at startup, up to a time limit', { tags: 'system' }, async () => {
    const node = await startNode()
    const { lifecycle, world } = lifecycleOf(node)
    world.unreachable = true
    let rejected: unknown
    const start = lifecycle.start().catch((error: unknown) => {
      rejected = error
    })
    await passing(world.clock, () => rejected !== undefined)
    await start
    expect(rejected).toBeInstanceOf(NetworkError)
  })

  it('explains why a former release cannot join after the features were raised', async () => {
    const node = await startNode()
    const { lifecycle } = lifecycleOf(node, {
      supportedFeatures: new Map([...supportedFeatures, ['metadata.version', [7, 24]]]),
    })
    const refusal = await lifecycle.start().catch((error: unknown) => error)
    expect(explain(refusal)).toBe(
      'the controller does not accept broker 2: ' +
        'the cluster has metadata.version at level 25; the broker supports 7 to 24',
    )
  })

  it('shuts down when the controller agrees', async () => {
    const { node, lifecycle, world } = await inService()
    let consent: boolean | undefined
    const stop = lifecycle.shutDown(600_000).then((given) => {
      consent = given
    })
    await passing(world.clock, () => stateOf(node)?.inControlledShutdown === true)
    // The other broker must have applied the change. It is the node's own, which has no lifecycle
    // in this test.
    await node.controller.brokers.heartbeat({
      brokerId: 1,
      brokerEpoch: node.store.current.brokers.get(1)?.brokerEpoch ?? -1,
      metadataOffset: node.store.current.offset,
      wantFence: false,
      wantShutDown: false,
    })
    await passing(world.clock, () => consent !== undefined)
    await stop
    expect(consent).toBe(true)
    expect(stateOf(node)?.fenced).toBe(true)
    expect(world.clock.timerCount).toBe(0)
  })

  it('shuts down without consent only when too few voters run for a controller', async () => {
    const { lifecycle, world } = await inService()
    world.unreachable = true
    let consent: boolean | undefined
    const stop = lifecycle.shutDown(600_000).then((given) => {
      consent = given
    })
    const startMs = world.clock.monotonicMs()
    await passing(world.clock, () => world.clock.monotonicMs() > startMs + 5_000)
    expect(consent, 'another controller may be elected').toBe(undefined)
    world.hasMajority = false
    await passing(world.clock, () => consent !== undefined)
    await stop
    expect(consent).toBe(false)
    expect(world.clock.timerCount).toBe(0)
  })

  it('shuts down once it is the last broker, although its heartbeat hangs', async () => {
    const { node, lifecycle, world } = await inService()
    world.hangs = true
    let consent: boolean | undefined
    const stop = lifecycle.shutDown(600_000).then((given) => {
      consent = given
    })
    const startMs = world.clock.monotonicMs()
    await node.controller.brokers.heartbeat({
      brokerId: 1,
      brokerEpoch: node.store.current.brokers.get(1)?.brokerEpoch ?? -1,
      metadataOffset: node.store.current.offset,
      wantFence: true,
      wantShutDown: false,
    })
    await passing(world.clock, () => consent !== undefined)
    await stop
    expect([consent, world.clock.monotonicMs() - startMs < 5_000]).toEqual([true, true])
  })

  it('fails when another process has registered with its id', async () => {
    const { node, world, failures } = await inService()
    await node.controller.brokers.register(registration(2, { incarnationId: ZERO }))
    await passing(world.clock, () => failures.length > 0)
    expect(failures[0]?.message).toMatch(/another process/)
  })

  it('registers again after it was unregistered', async () => {
    const { node, lifecycle, world } = await inService()
    const { brokerEpoch } = lifecycle
    await node.controller.brokers.unregister(2)
    await passing(world.clock, () => stateOf(node)?.fenced === false)
    expect(lifecycle.brokerEpoch).toBeGreaterThan(brokerEpoch)
  })

  it('recovers if the answer to its second registration is lost', async () => {
    const { node, world, failures } = await inService()
    await node.controller.brokers.unregister(2)
    world.unanswered = 'registerBroker'
    await passing(world.clock, () => stateOf(node) !== undefined)
    world.unanswered = ''
    await passing(world.clock, () => stateOf(node)?.fenced === false)
    expect(failures).toEqual([])
  })
})

it('a topic is created on demand although its broker becomes the controller in the meantime', async () => {
  const clock = new ManualClock()
  const channel: ControllerChannel = new ControllerChannel({
    clock,
    brokerId: 1,
    metadata: {
      current: new MetadataStore('cluster').current,
      subscribe: () => undefined,
      sawDeletion: () => false,
    },
    controller: () => node.controller,
    leaderEndpoint: () => undefined,
    peers: { to: () => expect.unreachable() },
    requestTimeoutMs: () => 1_000,
  })
  const node: Node = await startNode({ remote: channel })
  node.metadataLog.loseLead(2)
  const created = node.controller.topics.createTopicsOnDemand(['a'])
  await clock.advance(1)
  node.metadataLog.winLead()
  await expect.poll(() => node.controller.isActive).toBe(true)
  await clock.advance(1_000)
  await created
  expect(node.store.current.topicsByName.has('a')).toBe(true)
})
