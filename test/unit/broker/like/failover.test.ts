import { ErrorCode, ZERO_UUID } from '#protocol'
import { metadata } from '../../../../src/broker/api/handlers/metadata.ts'
import { followingMoves } from '../../../../src/broker/api/kafkajs/moved-batches.ts'
import { followingEndTxn } from '../../../../src/broker/api/kafkajs/moved-coordinators.ts'
import type { BrokerContext, Caller } from '../../../../src/broker/api/request-context.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { anonymousCaller, client } from '../api/handler-client.ts'
import { errorOf, type Settings, started, testBothWays } from './both-ways.ts'

/** Returns a broker that leads the topic `a`, and knows of a second one with its replicas. */
async function oneOfTwo(like: Settings): Promise<BrokerContext> {
  const { context } = await started(like)
  const { current } = context.metadata
  const second = { ...current.brokers.get(1)!, brokerId: 2 }
  const topic = current.topicsByName.get('a')!
  const partitions = topic.partitions.map((one) => ({ ...one, inSyncReplicas: [1, 2] }))
  const image = {
    ...current,
    brokers: new Map([...current.brokers, [2, second]]),
    topicsByName: new Map([['a', { ...topic, partitions }]]),
  }
  const view = { current: image, subscribe: () => undefined, sawDeletion: () => false }
  return { ...context, metadata: view }
}

/** Sends a Produce and an EndTxn of kafkajs to a broker that refuses each once. */
async function refusedOnce(like: Settings) {
  const broker = await oneOfTwo(like)
  const callers: Caller[] = [{ ...anonymousCaller }, { ...anonymousCaller }]
  const stored = { index: 0, errorCode: ErrorCode.NONE, baseOffset: 0 }
  Object.assign(broker.partitionLeaders, { deliver: async () => stored })
  const refused = { ...stored, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }
  const refuse = () => ({ responses: [{ name: 'a', partitionResponses: [refused] }] })
  const records = buildBatch({
    records: [{ key: null, value: null }],
    timestampMs: 1,
    producerEpoch: 0,
  })
  const { responses } = await client('Produce', followingMoves(refuse))(
    { broker, caller: callers[0]!, apiVersion: 7, clientId: 'kafkajs' },
    {
      acks: -1,
      timeoutMs: 1_000,
      topicData: [{ name: 'a', partitionData: [{ index: 0, records }] }],
    },
  )
  // Nobody coordinates the id until the retry looks its coordinator up.
  const ended = await client('EndTxn', followingEndTxn)(
    { broker, caller: callers[1]!, apiVersion: 1, clientId: 'kafkajs' },
    { transactionalId: 't', producerId: 1, producerEpoch: 0, committed: true },
  )
  return { callers, errors: [responses[0]?.partitionResponses[0], ended].map(errorOf) }
}

testBothWays({
  'kafkajs follows moves': {
    observe: async (like) => (await refusedOnce(like)).errors,
    ottla: ['NONE', 'INVALID_PRODUCER_ID_MAPPING'],
    kafka: ['NOT_LEADER_OR_FOLLOWER', 'NOT_COORDINATOR'],
    bypassesServer: true,
  },
  'kafkajs is served to its pause': {
    observe: async (like) =>
      (await refusedOnce(like)).callers.map((one) => one.endsBetweenRequests),
    ottla: [true, true],
    kafka: [false, false],
  },
  'presumed leaders': {
    async observe(like) {
      const replicas = { isCutOff: true } as BrokerContext['replicas']
      const broker = { ...(await oneOfTwo(like)), replicas }
      const { topics } = await client('Metadata', metadata)(
        { broker, caller: { ...anonymousCaller }, apiVersion: 6, clientId: 'kafkajs' },
        { topics: [{ name: 'a', topicId: ZERO_UUID }], allowAutoTopicCreation: false },
      )
      return topics[0]?.partitions[0]?.leaderId
    },
    ottla: 2,
    kafka: 1,
  },
})
