import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { followingMoves } from '../../../../src/broker/api/kafkajs/moved-batches.ts'
import type { BrokerContext, Caller } from '../../../../src/broker/api/request-context.ts'
import { NetworkError } from '../../../../src/env/env.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { turns } from '../../manual-clock.ts'
import { startNode } from '../controller/fixtures.ts'
import { Latch } from '../server/harness.ts'
import { callOn } from './admin-fixtures.ts'
import { client } from './handler-client.ts'

const KAFKAJS = 7

/**
 * A broker that leads only partition 1. Its requests to the leader of the others are answered once
 * `stored` is released.
 */
async function formerLeader(refusal: ErrorCode = ErrorCode.NOT_LEADER_OR_FOLLOWER) {
  const node = await startNode()
  const second = {
    type: 'RegisterBrokerRecord',
    brokerId: 2,
    brokerEpoch: undefined,
    fenced: false,
    rack: null,
    incarnationId: Buffer.alloc(16, 2).toString('base64url'),
    endPoints: [{ name: 'PLAINTEXT', host: 'broker2', port: 9000, securityProtocol: 0 }],
  } as const
  node.store.committed([second], node.store.current.offset)
  const passedOn: string[] = []
  const stored = new Latch<void>()
  const deliver: BrokerContext['partitionLeaders']['deliver'] = async ({ topic, index }) => {
    passedOn.push(topic)
    await stored.promise
    if (topic === 'lost') throw new NetworkError('ETIMEDOUT', 'no response')
    return {
      index,
      errorCode: topic === 'lacking' ? ErrorCode.NOT_ENOUGH_REPLICAS : ErrorCode.NONE,
      baseOffset: 0,
      logAppendTimeMs: -1,
      logStartOffset: 0,
      recordErrors: [],
      errorMessage: null,
      currentLeader: { leaderId: -1, leaderEpoch: -1 },
    }
  }
  const produce = client(
    'Produce',
    followingMoves((_, { topicData }) => ({
      responses: topicData.map(({ name, partitionData }) => ({
        name,
        partitionResponses: partitionData.map(({ index }) => ({
          index,
          errorCode: index === 1 ? ErrorCode.NONE : refusal,
          baseOffset: 0,
        })),
      })),
    })),
  )
  const connect = (state: Partial<Caller>, producerEpoch = 0) => {
    const records = buildBatch({
      records: [{ key: null, value: null }],
      timestampMs: 1,
      producerEpoch,
    })
    const { broker, caller, ...call } = callOn(node, KAFKAJS)
    const partitionLeaders = { deliver } as BrokerContext['partitionLeaders']
    const sent = {
      ...call,
      caller: { ...caller, ...state },
      broker: { ...broker, partitionLeaders },
    }
    return async (name: string, index: number) => {
      const topicData = [{ name, partitionData: [{ index, records }] }]
      const { responses } = await produce(sent, { acks: -1, timeoutMs: 1_000, topicData })
      return responses[0]?.partitionResponses[0]?.errorCode
    }
  }
  return { connect, passedOn, stored, clock: node.clock }
}

it('passes on batches of kafkajs, but not of the Java client 2.3 or kafka-python 2.0', async () => {
  const { connect, passedOn, stored } = await formerLeader()
  stored.release()
  expect(await connect({})('later broker', 0)).toBe(ErrorCode.NONE)
  const first = connect({ apiVersionsVersion: 2, metadataVersion: 6 })
  expect(await first('first broker', 0)).toBe(ErrorCode.NONE)
  const refused = ErrorCode.NOT_LEADER_OR_FOLLOWER
  expect(await connect({ apiVersionsVersion: 2 })('java', 0)).toBe(refused)
  const java = connect({ apiVersionsVersion: 2, metadataVersion: 8 })
  expect(await java('java', 0)).toBe(refused)
  expect(await connect({}, -1)('kafka-python', 0)).toBe(refused)
  expect(passedOn).toEqual(['later broker', 'first broker'])
})

it('leaves the retry to kafkajs if the response of the new leader is lost', async () => {
  const { connect, passedOn, stored } = await formerLeader()
  stored.release()
  expect(await connect({})('lost', 0)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  expect(passedOn).toEqual(['lost'])
})

it('keeps the order of batches that are passed on, whatever is sent between them', async () => {
  const { connect, passedOn, stored } = await formerLeader()
  const send = connect({})
  const sent = [send('a', 0), send('b', 1), send('c', 0)]
  await sent[1]
  await turns()
  expect(passedOn).toEqual(['a'])
  stored.release()
  await Promise.all(sent)
  expect(passedOn).toEqual(['a', 'c'])
})

it('sends batches of kafkajs again that lack replicas, or the coordinator of their transaction', async () => {
  const { connect, passedOn, stored } = await formerLeader(ErrorCode.NOT_ENOUGH_REPLICAS)
  stored.release()
  expect(await connect({})('a', 0)).toBe(ErrorCode.NONE)
  expect(passedOn).toEqual(['a'])
})

it('gives up pipelined batches together, each after at least one attempt', async () => {
  const { connect, passedOn, stored, clock } = await formerLeader(ErrorCode.NOT_ENOUGH_REPLICAS)
  stored.release()
  const send = connect({})
  const sent = Promise.all([send('lacking', 0), send('lacking', 0), send('other', 0)])
  await turns()
  clock.advance(5_000)
  await expect.poll(() => passedOn.at(-1)).toBe('other')
  expect((await sent).map((code) => code === ErrorCode.NONE)).toEqual([false, false, true])
})
