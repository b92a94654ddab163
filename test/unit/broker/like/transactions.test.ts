import { expect } from 'vitest'
import { buildBatch } from '../../../../src/records/build.ts'
import { TransactionWorld } from '../txn/transaction-world.ts'
import { errorOf, type Settings, started, testBothWays } from './both-ways.ts'

const transactionalId = 't'

/** Returns the requests of a producer that has its id. */
async function producing(like: Settings, transactionTimeoutMs = 9_000) {
  const { client, context } = await started(like)
  await context.transactions.coordinatorOf(transactionalId)
  const init = () => client.send('InitProducerId', 4, { transactionalId, transactionTimeoutMs })
  const { producerId, producerEpoch } = await init()
  const producer = { transactionalId, producerId, producerEpoch }
  const first = { ...producer, transactional: true, baseSequence: 0, timestampMs: 1 }
  const records = buildBatch({ records: [{ key: null, value: null }], ...first })
  const topicData = [{ name: 'a', partitionData: [{ index: 0, records }] }]
  return {
    init,
    produce: () =>
      client.send('Produce', 12, { transactionalId, acks: -1, timeoutMs: 5_000, topicData }),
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
