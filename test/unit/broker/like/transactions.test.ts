import { expect } from 'vitest'
import { buildBatch } from '../../../../src/records/build.ts'
import { TransactionWorld } from '../txn/transaction-world.ts'
import { errorOf, type Settings, started, testBothWays } from './both-ways.ts'

const transactionalId = 't'
const OUT_OF_ORDER = 'OUT_OF_ORDER_SEQUENCE_NUMBER'

/** Returns the requests of a producer that has its id. */
async function producing(like: Settings, transactionTimeoutMs = 9_000) {
  const { client, context } = await started(like)
  await context.transactions.coordinatorOf(transactionalId)
  const init = () => client.send('InitProducerId', 4, { transactionalId, transactionTimeoutMs })
  const { producerId, producerEpoch } = await init()
  const producer = { transactionalId, producerId, producerEpoch }
  const produce = async (version = 12, baseSequence = 0) => {
    const first = { ...producer, transactional: true, baseSequence, timestampMs: 1 }
    const records = buildBatch({ records: [{ key: null, value: null }], ...first })
    const topicData = [{ name: 'a', partitionData: [{ index: 0, records }] }]
    const request = { transactionalId, acks: -1, timeoutMs: 5_000, topicData }
    const { responses } = await client.send('Produce', version, request)
    return errorOf(responses[0]?.partitionResponses[0])
  }
  return {
    init,
    produce,
    add: () =>
      client.send('AddPartitionsToTxn', 3, {
        v3AndBelowTransactionalId: transactionalId,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: [{ name: 'a', partitions: [0] }],
      }),
    commit: async () => errorOf(await client.send('EndTxn', 5, { ...producer, committed: true })),
    state: async () => (await context.transactions.describe(transactionalId)).state,
  }
}

testBothWays({
  'late commit is fenced': {
    async observe(like) {
      const sweep = { 'transaction.abort.timed.out.transaction.cleanup.interval.ms': '5' }
      const { produce, commit, state } = await producing({ ...like, ...sweep }, 1)
      await produce()
      await expect.poll(state, { interval: 5 }).toBe('CompleteAbort')
      return commit()
    },
    ottla: 'PRODUCER_FENCED',
    kafka: 'INVALID_TXN_STATE',
  },
  'first batch after an unverified one': {
    async observe(like) {
      const { produce, add } = await producing(like)
      const unverified = await produce(7, 0)
      await add()
      return [unverified, await produce(7, 5), await produce(7, 0), await produce(7, 1)]
    },
    ottla: ['INVALID_TXN_STATE', 'NONE', OUT_OF_ORDER, OUT_OF_ORDER],
    kafka: ['INVALID_TXN_STATE', OUT_OF_ORDER, 'NONE', 'NONE'],
  },
  'waits for markers': {
    async observe(like) {
      const { init, produce } = await producing(like)
      await produce()
      return errorOf(await init())
    },
    ottla: 'NONE',
    kafka: 'CONCURRENT_TRANSACTIONS',
  },
  'init retry after failover': {
    async observe(like) {
      const world = await TransactionWorld.open(like)
      const before = await world.producer()
      await world.init(before)
      const retried = await world.init(before)
      await world.failOver()
      return [retried, await world.init(before)].map((answer) => typeof answer === 'object')
    },
    ottla: [true, true],
    kafka: [true, false],
    bypassesServer: true,
  },
  'fenced producer aborts nothing': {
    async observe(like) {
      const world = await TransactionWorld.open(like)
      const fenced = await world.producer()
      await world.add(await world.producer())
      const errorCode = await world.init(fenced)
      return [typeof errorCode === 'number' && errorOf({ errorCode }), await world.state()]
    },
    ottla: ['PRODUCER_FENCED', 'Ongoing'],
    kafka: ['PRODUCER_FENCED', 'CompleteAbort'],
  },
})
