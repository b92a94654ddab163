import { expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { describeProducers } from '../../../src/client/active-producers.ts'
import {
  abortTransaction,
  findHangingTransactions,
} from '../../../src/client/hanging-transactions.ts'
import { listOffsets, OffsetTime } from '../../../src/client/offsets.ts'
import { OFFSETS_TOPIC } from '../../../src/config/internal-topics.ts'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { clusterClient } from '../../cluster-client.ts'
import { deadProducer } from '../../dead-producer.ts'
import { HOST } from '../../host.ts'

it('hanging transactions are found and aborted on whatever broker leads the partition', async () => {
  const brokers = await startCluster({
    host: HOST,
    topics: [{ name: 'orders', partitions: 3 }],
    properties: { 'transaction.partition.verification.enable': 'false' },
  })
  onTestFinished(() => brokers.close())
  const partitions = [0, 1, 2].map((partition) => ({ topic: 'orders', partition }))
  for (const each of partitions) {
    const transactionalId = `shop-${each.partition}`
    const death = { ...each, transactionalId, timestampMs: 1_000, isCoordinated: false }
    await deadProducer(brokers.bootstrapServers, death)
  }
  const cluster = await clusterClient(brokers.bootstrapServers)
  onTestFinished(() => cluster.close())
  const committed = async () => {
    const ends = partitions.map((each) => ({ ...each, time: OffsetTime.latest }))
    return (await listOffsets(cluster, ends, 'read_committed')).map(({ offset }) => offset)
  }
  expect(await committed()).toEqual([0, 0, 0])

  const everywhere = { topic: 'orders', partition: undefined, brokerId: undefined, idleMs: 0 }
  const hanging = await findHangingTransactions(cluster, everywhere)
  expect(hanging).toMatchObject(partitions)
  for (const each of hanging) await abortTransaction(cluster, each)

  expect(await committed()).toEqual([2, 2, 2])
  expect(await findHangingTransactions(cluster, everywhere)).toEqual([])
  // Each broker has a replica of each partition.
  for (const { id } of await cluster.nodes()) {
    await expect.poll(() => describeProducers(cluster, partitions, id)).toHaveLength(3)
  }
})

it('a group can read its offsets again when the transaction that committed them is aborted', async () => {
  const broker = await startBroker({
    topics: ['orders'],
    properties: { 'transaction.partition.verification.enable': 'false' },
  })
  onTestFinished(() => broker.close())
  const cluster = await clusterClient(broker.bootstrapServers)
  onTestFinished(() => cluster.close())
  const transactionalId = 'shop'
  const coordinator = await cluster.withRetries(() =>
    cluster.transactionCoordinator(transactionalId),
  )
  const init = { transactionalId, transactionTimeoutMs: 60_000 }
  const { producerId, producerEpoch } = await coordinator.request('InitProducerId', init)
  const group = await cluster.withRetries(() => cluster.coordinator('billing'))
  const partitions = [{ partitionIndex: 0, committedOffset: 5, committedMetadata: '' }]
  // Up to version 4, the producer has to announce the group to the coordinator. This one does not.
  const committed = await group.requestIn(4, 'TxnOffsetCommit', {
    ...{ transactionalId, producerId, producerEpoch, groupId: 'billing' },
    topics: [{ name: 'orders', partitions }],
  })
  expect(committed.topics[0]?.partitions[0]?.errorCode).toBe(ErrorCode.NONE)
  const offset = async () => {
    const topics = [{ name: 'orders', partitionIndexes: [0] }]
    const request = { groups: [{ groupId: 'billing', topics }], requireStable: true }
    const { groups } = await group.request('OffsetFetch', request)
    return groups[0]?.topics[0]?.partitions[0]
  }
  expect(await offset()).toMatchObject({ errorCode: ErrorCode.UNSTABLE_OFFSET_COMMIT })

  // Negative, to include what was written in the same millisecond.
  const scope = { topic: OFFSETS_TOPIC, partition: undefined, brokerId: undefined, idleMs: -1 }
  const [hanging] = await findHangingTransactions(cluster, scope)
  expect(hanging).toMatchObject({ producerId, transactionStartOffset: 0 })
  if (hanging !== undefined) await abortTransaction(cluster, hanging)

  expect(await offset()).toMatchObject({ errorCode: ErrorCode.NONE, committedOffset: -1 })
})
