import { expect, it } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import { followingEndTxn } from '../../../../src/broker/api/kafkajs/moved-coordinators.ts'
import type { BrokerContext, Caller } from '../../../../src/broker/api/request-context.ts'
import { turns } from '../../manual-clock.ts'
import { startNode } from '../controller/fixtures.ts'
import { callOn } from './admin-fixtures.ts'
import { client } from './handler-client.ts'

const KAFKAJS = 1

/** A client of a node that knows no coordinator. */
async function clientWithoutCoordinator() {
  const node = await startNode()
  const transactions: Pick<BrokerContext['transactions'], 'coordinatorOf' | 'end'> = {
    coordinatorOf: async () => -1,
    end: async () => {
      throw new KafkaError(ErrorCode.NOT_COORDINATOR)
    },
  }
  const { broker, caller, ...call } = callOn(node, KAFKAJS)
  const connection: Caller = { ...caller }
  const sent = {
    ...call,
    caller: connection,
    // EndTxn uses nothing else of the transactions.
    broker: { ...broker, transactions: transactions as BrokerContext['transactions'] },
  }
  const endTxn = client('EndTxn', followingEndTxn)
  const transaction = { transactionalId: 't', producerId: 1, producerEpoch: 0, committed: true }
  const end = async () => (await endTxn(sent, transaction)).errorCode
  return { node, connection, end }
}

it('refuses kafkajs at once if there is no other broker', async () => {
  const { end } = await clientWithoutCoordinator()
  expect(await end()).toBe(ErrorCode.NOT_COORDINATOR)
})

it('lets kafkajs wait for a coordinator until the connection ends', async () => {
  const { node, connection, end } = await clientWithoutCoordinator()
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
  const responses: number[] = []
  const answered = end().then((errorCode) => responses.push(errorCode))
  await turns()
  node.clock.advance(1_000)
  await turns()
  expect(responses).toEqual([])
  connection.isEnding = true
  node.clock.advance(1_000)
  await answered
  expect(responses).toEqual([ErrorCode.NOT_COORDINATOR])
})
