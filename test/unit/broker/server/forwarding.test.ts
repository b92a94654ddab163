import { afterEach, describe, expect, it } from 'vitest'
import {
  type ApiName,
  type ClientCodec,
  clientCodecs,
  ErrorCode,
  type MetadataRecord,
  type RequestDrafts,
  Writer,
  writeDeleteTopicsRequest,
  ZERO_UUID,
} from '#protocol'
import type { RequestContext } from '../../../../src/broker/api/request-context.ts'
import { apis } from '../../../../src/broker/api/table.ts'
import { Peers } from '../../../../src/broker/peer/peers.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { NodeNetwork } from '../../../../src/env/node/net/network.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { requestFrame, responseIn } from '../../../raw-client.ts'
import { CLUSTER_ID, type Cluster, type ClusterNode, startCluster } from './forwarding-cluster.ts'

const LONG_MS = 30_000
const ends: (() => unknown)[] = []
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end()
})

async function clusterOf(table = apis, timeoutMs?: number): Promise<Cluster> {
  const cluster = await startCluster(table, timeoutMs)
  ends.push(() => cluster.close())
  return cluster
}

interface Step {
  readonly name: ApiName
  readonly write: (writer: Writer, version: number) => void
}

function step<Name extends ApiName>(name: Name, request: RequestDrafts[Name]): Step {
  const { writeRequest }: ClientCodec<Name> = clientCodecs[name]
  return { name, write: (writer, version) => writeRequest(writer, request, version) }
}

const newTopic = (name: string) => ({
  name,
  numPartitions: 1,
  replicationFactor: 3,
  assignments: [],
  configs: [],
})
const create = (names: readonly string[], timeoutMs = LONG_MS) =>
  step('CreateTopics', { topics: names.map(newTopic), timeoutMs })
const retention = { name: 'retention.ms', value: '77' }
const acl = { resourceType: 2, principal: 'User:a', host: '*', operation: 3, permissionType: 3 }

/** One or more requests for each API, some of which fail. */
const stepsWithin = (timeoutMs: number): readonly Step[] => [
  create(['a', 'b', 'not/allowed'], timeoutMs),
  create(['a'], timeoutMs),
  step('CreatePartitions', {
    topics: [
      { name: 'a', count: 3, assignments: null },
      { name: 'missing', count: 3, assignments: null },
    ],
    timeoutMs,
    validateOnly: false,
  }),
  step('AlterConfigs', {
    resources: [
      { resourceType: 2, resourceName: 'a', configs: [retention] },
      { resourceType: 2, resourceName: 'missing', configs: [retention] },
    ],
    validateOnly: false,
  }),
  step('IncrementalAlterConfigs', {
    resources: [
      { resourceType: 2, resourceName: 'b', configs: [{ ...retention, configOperation: 0 }] },
      { resourceType: 2, resourceName: 'missing', configs: [{ ...retention, configOperation: 0 }] },
    ],
    validateOnly: false,
  }),
  step('AlterPartitionReassignments', {
    timeoutMs,
    topics: [
      { name: 'a', partitions: [{ partitionIndex: 0, replicas: [2, 3] }] },
      { name: 'missing', partitions: [{ partitionIndex: 0, replicas: [2, 3] }] },
    ],
  }),
  step('ListPartitionReassignments', { timeoutMs, topics: null }),
  step('ElectLeaders', {
    electionType: 0,
    topicPartitions: [{ topic: 'a', partitions: [0, 77] }],
    timeoutMs,
  }),
  step('UpdateFeatures', {
    timeoutMs,
    featureUpdates: [
      { feature: 'no.such', maxVersionLevel: 1, allowDowngrade: false, upgradeType: 1 },
    ],
    validateOnly: false,
  }),
  step('AlterClientQuotas', {
    entries: [
      {
        entity: [{ entityType: 'user', entityName: 'zoe' }],
        ops: [
          { key: 'producer_byte_rate', value: 1000, remove: false },
          { key: 'request_percentage', value: 12.5, remove: false },
        ],
      },
      { entity: [{ entityType: 'planet', entityName: null }], ops: [] },
    ],
    validateOnly: false,
  }),
  step('AlterUserScramCredentials', {
    deletions: [{ name: 'nobody', mechanism: 1 }],
    upsertions: [
      {
        name: 'ann',
        mechanism: 1,
        iterations: 4096,
        salt: Buffer.alloc(16, 1),
        saltedPassword: Buffer.alloc(32, 2),
      },
    ],
  }),
  step('CreateDelegationToken', { renewers: [], maxLifetimeMs: -1 }),
  step('RenewDelegationToken', { hmac: Buffer.alloc(64), renewPeriodMs: -1 }),
  step('ExpireDelegationToken', { hmac: Buffer.alloc(64), expiryTimePeriodMs: -1 }),
  step('CreateAcls', { creations: [{ ...acl, resourceName: 'a', resourcePatternType: 3 }] }),
  step('DeleteAcls', {
    filters: [
      {
        resourceTypeFilter: 2,
        resourceNameFilter: 'a',
        patternTypeFilter: 3,
        principalFilter: null,
        hostFilter: null,
        operation: 1,
        permissionType: 1,
      },
    ],
  }),
  step('UnregisterBroker', { brokerId: 3 }),
  step('UnregisterBroker', { brokerId: 4 }),
]

const deletionWithin = (timeoutMs: number): Step => ({
  name: 'DeleteTopics',
  write: (writer, version) =>
    writeDeleteTopicsRequest(
      writer,
      version >= 6
        ? { topics: [{ name: 'b', topicId: undefined }], timeoutMs }
        : { topicNames: ['b', 'missing'], timeoutMs },
      version,
    ),
})
const steps = stepsWithin(LONG_MS)
const deletion = deletionWithin(LONG_MS)
const removal = step('RemoveRaftVoter', {
  clusterId: null,
  voterId: 1,
  voterDirectoryId: ZERO_UUID,
})

/**
 * Excludes the APIs of the quorum, which is not real in this test, and that of mirrors, which is
 * forwarded for nodes only.
 */
const forwardable = Object.entries(apis).filter(
  ([name, row]) => row.forwarding !== undefined && !/Quorum|RaftVoter|OttlaMirror/.test(name),
)

async function responsesOf(
  node: ClusterNode,
  versionOf: (name: ApiName) => number,
): Promise<Map<string, Buffer>> {
  const client = await node.connect()
  const responses = new Map<string, Buffer>()
  for (const [index, { name, write }] of [...steps, deletion].entries()) {
    const version = versionOf(name)
    client.send(requestFrame(name, version, index, (writer) => write(writer, version)))
    await client.responses(index + 1)
    expect(client.closed, `${name} v${version} is answered`).toBe(false)
    responses.set(`${index} ${name}`, client.frames[index]!)
  }
  return responses
}

async function send(node: ClusterNode, { name, write }: Step, version = 7) {
  const client = await node.connect()
  client.send(requestFrame(name, version, 1, (writer) => write(writer, version)))
  const errors = async () => {
    await client.responses(1)
    const frame = client.frames[0]!
    const { topics } = responseIn('CreateTopics', version, frame)
    return topics.map(({ errorCode }) => errorCode)
  }
  return { client, errors }
}

/** Waits until the node has had the time to send any response that was ready. */
async function roundTrip(node: ClusterNode): Promise<void> {
  const client = await node.connect()
  client.send(requestFrame('ApiVersions', 0, 1, () => undefined))
  await client.responses(1)
}

const names = ({ store }: ClusterNode) => [...store.current.topicsByName.keys()]

describe('a request that only the active controller handles', () => {
  it.each([
    ['lowest', 0],
    ['highest', 1],
  ] as const)(
    'gets the same answer from other nodes as from the controller: all APIs in their %s version',
    async (_which, end) => {
      const requested = new Set([...steps, deletion].map(({ name }) => name))
      expect([...requested].sort()).toEqual(forwardable.map(([name]) => name).sort())
      const versionOf = (name: ApiName) => apis[name]!.versions[end]
      const [direct, forwarded] = [await clusterOf(), await clusterOf()]
      const expected = await responsesOf(direct.node(1), versionOf)
      expect(await responsesOf(forwarded.node(2), versionOf)).toEqual(expected)
      expect(forwarded.node(2).answered).toBe(expected.size)
      expect(names(forwarded.node(2))).toEqual(['a'])
    },
  )

  it('is not forwarded if it changes only the log levels of the broker that receives it', async () => {
    const { node } = await clusterOf()
    const configs = [{ name: 'root', value: 'DEBUG', configOperation: 0 }]
    const levels = step('IncrementalAlterConfigs', {
      resources: [{ resourceType: 8, resourceName: '2', configs }],
      validateOnly: false,
    })
    const { client } = await send(node(2), levels, 1)
    await client.responses(1)
    expect(node(2).answered).toBe(0)
  })

  it.each([
    ['another node', 2],
    ['the controller', 1],
  ])(
    'sent to %s fails only for that node if it cannot read its new key store',
    async (_whom, requested) => {
      const { node } = await clusterOf()
      await (await send(node(requested), create(['a']))).errors()
      node(requested).configProblem = 'there is no such file'
      const keyStore = { name: 'listener.name.clients.ssl.keystore.location', value: '/missing' }
      const changes = step('IncrementalAlterConfigs', {
        resources: [
          {
            resourceType: 4,
            resourceName: `${requested}`,
            configs: [{ ...keyStore, configOperation: 0 }],
          },
          { resourceType: 2, resourceName: 'a', configs: [{ ...retention, configOperation: 0 }] },
        ],
        validateOnly: false,
      })
      const { client } = await send(node(requested), changes, 1)
      await client.responses(1)
      const frame = client.frames[0]!
      const { responses } = responseIn('IncrementalAlterConfigs', 1, frame)
      expect(responses).toMatchObject([
        { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: 'there is no such file' },
        { errorCode: ErrorCode.NONE },
      ])
      const { brokerConfigs, topicsByName } = node(requested).store.current
      expect(brokerConfigs.get(`${requested}`)).toBeUndefined()
      expect(topicsByName.get('a')?.configs.get('retention.ms')).toBe('77')
    },
  )

  it('is answered once this node has applied the resulting metadata', async () => {
    const { node } = await clusterOf()
    node(2).metadataLog.lags = true
    const { client, errors } = await send(node(2), create(['a']))
    await expect.poll(() => node(2).answered, { timeout: LONG_MS }).toBe(1)
    expect(names(node(1))).toEqual(['a'])
    await roundTrip(node(2))
    expect(client.frames).toEqual([])
    node(2).metadataLog.lags = false
    node(2).metadataLog.catchUp()
    expect(await errors()).toEqual([ErrorCode.NONE])
  })

  it('is answered once created topics are open on this node, even if not yet on others', async () => {
    const { node } = await clusterOf()
    node(1).partitions.slow = true
    node(2).partitions.slow = true
    const { client, errors } = await send(node(2), create(['a']))
    await expect.poll(() => names(node(2)), { timeout: LONG_MS }).toEqual(['a'])
    await expect.poll(() => node(2).answered, { timeout: LONG_MS }).toBe(1)
    await roundTrip(node(2))
    expect(client.frames).toEqual([])
    await expect
      .poll(
        () => {
          node(2).partitions.openAll()
          return client.frames.length
        },
        { timeout: LONG_MS },
      )
      .toBe(1)
    expect(await errors()).toEqual([ErrorCode.NONE])
  })

  it('waits for a controller, and returns NOT_CONTROLLER if there is none in time', async () => {
    const { log, node } = await clusterOf()
    log.elect(-1)
    const impatient = await send(node(2), create(['a'], 1))
    const patient = await send(node(2), create(['b']))
    expect(await impatient.errors()).toEqual([ErrorCode.NOT_CONTROLLER])
    expect(patient.client.frames).toEqual([])
    log.elect(3)
    expect(await patient.errors()).toEqual([ErrorCode.NONE])
    expect(names(node(2))).toEqual(['b'])
  })

  it('returns NOT_CONTROLLER in every API', async () => {
    const { log, node } = await clusterOf(apis, 1)
    log.elect(-1)
    const codes = await Promise.all(
      [...stepsWithin(1), deletionWithin(1)].map(async (request) => {
        const version = apis[request.name]!.versions[1]
        const { client } = await send(node(2), request, version)
        await client.responses(1)
        // Some requests fail before a controller is needed.
        const refusal = request.name.endsWith('Acls')
          ? ErrorCode.SECURITY_DISABLED
          : request.name.endsWith('DelegationToken')
            ? ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
            : ErrorCode.NOT_CONTROLLER
        return client.frames[0]?.includes(Buffer.from([0, refusal]), 5)
      }),
    )
    expect(codes).toEqual(codes.map(() => true))
    expect(names(node(1))).toEqual([])
  })

  it('is handled by this node if it becomes the controller in the meantime', async () => {
    const { log, node } = await clusterOf()
    log.elect(-1)
    const { errors } = await send(node(2), create(['a']))
    log.elect(2)
    expect(await errors()).toEqual([ErrorCode.NONE])
    expect(node(2).answered).toBe(0)
  })

  it.each([
    ['another node', 2],
    ['the controller', 1],
  ])(
    'sent to %s is handled by the next controller if leadership is lost before the commit',
    async (_whom, requested) => {
      const { log, node } = await clusterOf()
      log.held = true
      const { errors } = await send(node(requested), create(['a']))
      await expect.poll(() => log.waitingCount, { timeout: LONG_MS }).toBe(1)
      log.held = false
      log.elect(3)
      expect(await errors()).toEqual([ErrorCode.NONE])
      expect(names(node(requested))).toEqual(['a'])
    },
  )

  it('that creates hundreds of topics creates all of them at once, since the next controller may repeat it', async () => {
    const { log, node } = await clusterOf()
    const topics = Array.from({ length: 600 }, (_, index) => `topic-${index}`)
    const { errors } = await send(node(2), create(topics))
    expect(await errors()).toEqual(topics.map(() => ErrorCode.NONE))
    const isCreated = (record: MetadataRecord) => record.type === 'TopicRecord'
    const counts = log.batches.map(({ records }) => records.filter(isCreated).length)
    expect(counts.filter((count) => count > 0)).toEqual([600])
  })

  it('is repeated if its answer is lost, and may return TOPIC_ALREADY_EXISTS', async () => {
    const { log, node } = await clusterOf()
    node(2).losesResponses = true
    const { errors } = await send(node(2), create(['a']))
    await expect.poll(() => names(node(2)), { timeout: LONG_MS }).toEqual(['a'])
    await expect.poll(() => node(2).answered, { timeout: LONG_MS }).toBeGreaterThan(0)
    log.elect(3)
    node(2).losesResponses = false
    expect(await errors()).toEqual([ErrorCode.TOPIC_ALREADY_EXISTS])
  })

  it('that takes the vote of the controller itself succeeds, although another one leads then', async () => {
    const cluster = await clusterOf({
      ...apis,
      RemoveRaftVoter: {
        ...apis.RemoveRaftVoter!,
        handle: () => {
          cluster.log.elect(3)
          return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null }
        },
      },
    })
    const { client } = await send(cluster.node(2), removal, 0)
    await client.responses(1)
    expect(cluster.node(2).answered).toBe(1)
  })

  it('carries the principal and address of its client', async () => {
    const calls: RequestContext[] = []
    const { node } = await clusterOf({
      ...apis,
      DeleteTopics: {
        ...apis.DeleteTopics!,
        handle: (context) => {
          calls.push(context)
          return { responses: [] }
        },
      },
    })
    const { client } = await send(node(2), deletion, 6)
    await client.responses(1)
    expect(calls).toMatchObject([
      {
        apiVersion: 6,
        clientId: 'test',
        isForwarded: true,
        broker: { brokerId: 1 },
        caller: {
          principal: { type: 'User', name: 'ANONYMOUS' },
          remoteAddress: '127.0.0.1',
          listenerName: 'CLIENTS',
        },
      },
    ])
  })

  it('closes only the connection of its client when the handler fails', async () => {
    const { node } = await clusterOf({
      ...apis,
      DeleteTopics: { ...apis.DeleteTopics!, handle: () => Promise.reject(new Error('a bug')) },
    })
    const { client } = await send(node(2), deletion, 6)
    await client.closing()
    const { errors } = await send(node(2), create(['a']))
    expect(await errors()).toEqual([ErrorCode.NONE])
  })
})

describe('a forwarded request', () => {
  const bodyOf = ({ write }: Step, version: number) => {
    const writer = new Writer()
    write(writer, version)
    return Buffer.concat(writer.finish())
  }
  const forward = {
    apiKey: 19,
    apiVersion: 7,
    clientId: 'c',
    principalType: 'User',
    principalName: 'ann',
    clientHost: '10.0.0.1',
    listenerName: 'CLIENTS',
    body: bodyOf(create(['forged']), 7),
  }

  function outsider(clusterId = CLUSTER_ID): Peers {
    const config = BrokerConfig.of({})
    const options = { clock: new NodeClock(), network: new NodeNetwork({ logger: quietLogger }) }
    const peers = new Peers({ ...options, logger: quietLogger, config, clusterId, nodeId: 9 })
    ends.push(() => peers.close())
    return peers
  }

  it('is rejected on listeners for clients', async () => {
    const { node } = await clusterOf()
    const peer = outsider().to({ host: '127.0.0.1', port: node(1).clientPort })
    await expect(peer.control({ forward }, LONG_MS)).rejects.toMatchObject({ code: 'ECONNRESET' })
    expect(names(node(1))).toEqual([])
  })

  it('from another cluster is refused', async () => {
    const { node } = await clusterOf()
    const peers = outsider('BBBBBBBBBBBBBBBBBBBBBQ')
    const response = await peers
      .to({ host: '127.0.0.1', port: node(1).nodePort })
      .control({ forward }, LONG_MS)
    expect(response.errorCode).toBe(ErrorCode.INCONSISTENT_CLUSTER_ID)
    expect(names(node(1))).toEqual([])
  })

  it.each([
    ['for another API', { apiKey: 3 }, ErrorCode.UNSUPPORTED_VERSION],
    ['for an unknown API', { apiKey: 999 }, ErrorCode.UNSUPPORTED_VERSION],
    ['in an unsupported version', { apiVersion: 99 }, ErrorCode.UNSUPPORTED_VERSION],
    ['without a principal', { principalName: '' }, ErrorCode.INVALID_REQUEST],
    ['with a truncated body', { body: forward.body.subarray(0, 3) }, ErrorCode.INVALID_REQUEST],
  ])('%s is refused', async (_why, change, errorCode) => {
    const { node } = await clusterOf()
    const peer = outsider().to({ host: '127.0.0.1', port: node(1).nodePort })
    const response = await peer.control({ forward: { ...forward, ...change } }, LONG_MS)
    expect(response.errorCode).toBe(errorCode)
    expect(names(node(1))).toEqual([])
  })

  it('is never forwarded again', async () => {
    const { node } = await clusterOf()
    const peer = outsider().to({ host: '127.0.0.1', port: node(2).nodePort })
    const response = await peer.control({ forward }, LONG_MS)
    expect(response.errorCode).toBe(ErrorCode.NOT_CONTROLLER)
    expect(node(2).answered).toBe(0)
  })
})
