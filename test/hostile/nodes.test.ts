import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import {
  type ControlRequestBody,
  type ControlResponse,
  decodeControlResponse,
  ErrorCode,
  encodeControlRequest,
} from '#protocol'
import type { Broker } from '../../src/broker/broker.ts'
import { HOST } from '../host.ts'
import { CLUSTER_ID, freePort, startNode } from '../start-node.ts'
import { HostileClient } from './hostile-client.ts'

const LAST_EPOCH = 2_147_483_647
const DISK = Buffer.alloc(16, 7)

let broker: Broker
let port: number
const clients: HostileClient[] = []

async function connect(at = port): Promise<HostileClient> {
  const client = await HostileClient.connect(at, HOST)
  clients.push(client)
  return client
}

/** Connects as a node of this cluster, or of another one. */
async function say(body: ControlRequestBody, clusterId = CLUSTER_ID): Promise<ControlResponse> {
  const message = encodeControlRequest(body, clusterId, 9)
  const response = await (await connect()).send('OttlaControl', 0, { message })
  return decodeControlResponse(response.message)
}

/** Everything that a forged message could have changed. */
function stateOf({ context: broker }: Broker) {
  const { offset, brokers, topicsById } = broker.metadata.current
  const { leaderId, leaderEpoch, voters } = broker.quorum.describe()
  const ids = voters.map(({ id }) => id)
  const { log } = broker.replicas.leaderOf('orders', 0)
  const [topic] = topicsById.values()
  return {
    offset,
    brokers: [...brokers.keys()],
    leaderId,
    leaderEpoch,
    ids,
    partition: topic?.partitions[0],
    end: log.logEndOffset,
  }
}

let before: ReturnType<typeof stateOf>

beforeEach(async () => {
  port = await freePort()
  broker = await startNode({
    'node.id': '1',
    listeners: `PLAINTEXT://${HOST}:0,CONTROLLER://${HOST}:${port}`,
    'controller.quorum.voters': `1@${HOST}:${port}`,
  })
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
  before = stateOf(broker)
})

afterEach(() => {
  for (const client of clients.splice(0)) client.destroy()
})

/** Checks that nothing has changed and that the node is still working. */
async function expectUntouched(): Promise<void> {
  expect(stateOf(broker)).toEqual(before)
  await broker.context.controller.allocateProducerId()
}

const key = (nodeId: number) => ({ nodeId, directoryId: DISK })
const endpoint = { name: 'CONTROLLER', host: HOST, port: 1 }
const vote = { candidate: key(9), lastEpoch: 99, lastEpochEndOffset: 1e9, preVote: false }

describe('forged messages between nodes', () => {
  it('of the quorum', async () => {
    const messages: ControlRequestBody[] = [2, 500, LAST_EPOCH].flatMap((epoch) => [
      { vote: { ...vote, candidateEpoch: epoch, voter: { nodeId: 1 } } },
      { vote: { ...vote, candidateEpoch: epoch, voter: key(1) } },
      {
        beginQuorumEpoch: {
          leaderEpoch: epoch,
          leaderId: 9,
          leaderEndpoint: endpoint,
          voter: { nodeId: 1 },
        },
      },
      { endQuorumEpoch: { leaderEpoch: epoch, leaderId: 9, preferredCandidates: [key(9)] } },
      {
        quorumFetch: {
          replica: key(9),
          currentLeaderEpoch: epoch,
          fetchOffset: 1e9,
          lastFetchedEpoch: 1,
        },
      },
      {
        fetchSnapshot: {
          replica: key(9),
          currentLeaderEpoch: epoch,
          snapshotId: { endOffset: 1, epoch: 1 },
        },
      },
    ])
    for (const message of messages) {
      const {
        vote: voted,
        beginQuorumEpoch,
        endQuorumEpoch,
        quorumFetch,
        fetchSnapshot,
        errorCode,
      } = await say(message)
      const response = voted ?? beginQuorumEpoch ?? endQuorumEpoch ?? quorumFetch ?? fetchSnapshot
      expect(errorCode || response?.errorCode, JSON.stringify(message)).toBeGreaterThan(0)
    }
    await expectUntouched()
  })

  it('of brokers with a duplicate id, an old epoch or an unknown id', async () => {
    const incarnationId = Buffer.alloc(16, 1)
    const registration = {
      brokerId: 1,
      incarnationId,
      endPoints: [],
      features: [],
      logDirs: [DISK],
    }
    const stale = { brokerId: 1, brokerEpoch: 0 }
    const unknown = { brokerId: 9, brokerEpoch: 0 }
    const codes = [
      await say({ brokerHeartbeat: { ...stale, wantShutDown: true } }),
      await say({ brokerHeartbeat: { ...unknown, wantShutDown: true } }),
      await say({ alterPartition: { ...stale, partitions: [] } }),
      await say({ allocateProducerIds: stale }),
      await say({ forward: { apiKey: 20, apiVersion: 6, body: Buffer.alloc(8) } }),
      await say({ registerBroker: registration }),
    ].map(({ errorCode }) => errorCode)
    expect(codes.slice(0, 5)).toEqual([
      ErrorCode.STALE_BROKER_EPOCH,
      ErrorCode.BROKER_ID_NOT_REGISTERED,
      ErrorCode.STALE_BROKER_EPOCH,
      ErrorCode.STALE_BROKER_EPOCH,
      ErrorCode.INVALID_REQUEST,
    ])
    expect(codes[5]).toBeGreaterThan(0)
    await expectUntouched()
  })

  it('from another cluster', async () => {
    for (const message of [
      { vote: { ...vote, candidateEpoch: 2, voter: { nodeId: 1 } } },
      { brokerHeartbeat: { brokerId: 1, brokerEpoch: 1, wantShutDown: true } },
      { quorumState: {} },
    ]) {
      const { errorCode } = await say(message, 'another-cluster')
      expect(errorCode).toBe(ErrorCode.INCONSISTENT_CLUSTER_ID)
    }
    await expectUntouched()
  })

  it('that are invalid or too large', async () => {
    const garbage = await connect()
    await expect(garbage.send('OttlaControl', 0, { message: DISK })).rejects.toThrow()
    const oversize = await connect()
    oversize.raw.send(Buffer.from('7fffffff0000', 'hex'))
    await oversize.raw.closing()
    await expectUntouched()
  })
})

it('fetches of a follower', async () => {
  const clientPort = broker.listeners[0]?.port ?? 0
  const { brokerEpoch = 0 } = broker.context.metadata.current.brokers.get(1) ?? {}
  const { topicId = '' } = broker.context.metadata.current.topicsByName.get('orders') ?? {}
  const partitions = [{ partition: 0, fetchOffset: 1e9, partitionMaxBytes: 1e6 }]
  for (const [replicaId, replicaEpoch] of [
    [9, 0],
    [9, LAST_EPOCH],
    [1, brokerEpoch],
    [1, brokerEpoch - 1],
  ] as const) {
    const client = await connect(clientPort)
    const response = await client.send('Fetch', 17, {
      replicaState: { replicaId, replicaEpoch },
      maxWaitMs: 0,
      minBytes: 0,
      topics: [{ topicId, partitions }],
    })
    expect(response.errorCode).toBe(ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
  }
  await expectUntouched()
})
