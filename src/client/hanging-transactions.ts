import { ErrorCode } from '#protocol'
import { pushAll } from '../base/push-all.ts'
import { type ActiveProducer, describeProducers } from './active-producers.ts'
import { errorOfLeader } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { Leaders } from './leaders.ts'
import { partitionKey, type TopicPartition } from './topic-partition.ts'
import { describeTopics, listTopics } from './topics.ts'
import { describeTransaction, listTransactions } from './transactions.ts'

export interface HangingSearch {
  /** The topic to search, or undefined for all topics. */
  readonly topic: string | undefined
  /** The partition to search, or undefined for all partitions of the topic. */
  readonly partition: number | undefined
  /** The broker whose replicas are searched, or undefined to search the leaders. */
  readonly brokerId: number | undefined
  /** Transactions that have written within this time are ignored. */
  readonly idleMs: number
}

/** Limits the size of a response, since each partition may have thousands of producers. */
const PARTITIONS_PER_REQUEST = 500

/**
 * Finds transactions that are open in a partition although no coordinator will end them there
 * (KIP-664). Consumers with `read_committed` wait for them forever.
 */
export async function findHangingTransactions(
  client: KafkaClient,
  search: HangingSearch,
): Promise<ActiveProducer[]> {
  const partitions = await partitionsOf(client, search)
  const open: ActiveProducer[] = []
  for (let at = 0; at < partitions.length; at += PARTITIONS_PER_REQUEST) {
    const some = partitions.slice(at, at + PARTITIONS_PER_REQUEST)
    const producers = await describeProducers(client, some, search.brokerId)
    const untilMs = client.world.clock.now() - search.idleMs
    pushAll(
      open,
      producers.filter(
        ({ transactionStartOffset, lastTimestampMs }) =>
          transactionStartOffset !== undefined && lastTimestampMs < untilMs,
      ),
    )
  }
  if (open.length === 0) return []
  const producerIds = [...new Set(open.map(({ producerId }) => producerId))]
  const listed = await listTransactions(client, { producerIds })
  /** Partitions in which a coordinator will end the transaction of a producer. */
  const coordinated = new Set<string>()
  for (const { transactionalId, producerId } of listed) {
    const transaction = await describeTransaction(client, transactionalId)
    for (const each of transaction?.partitions ?? []) coordinated.add(keyOf(producerId, each))
  }
  return open.filter((each) => !coordinated.has(keyOf(each.producerId, each)))
}

function keyOf(producerId: number, partition: TopicPartition): string {
  return `${producerId} ${partitionKey(partition)}`
}

async function partitionsOf(
  client: KafkaClient,
  { topic, partition, brokerId }: HangingSearch,
): Promise<TopicPartition[]> {
  if (topic !== undefined && partition !== undefined) return [{ topic, partition }]
  const names = topic === undefined ? (await listTopics(client)).map(({ name }) => name) : [topic]
  const topics = await describeTopics(client, names)
  return topics.flatMap(({ name, partitions }) =>
    partitions
      .filter(({ replicas }) => brokerId === undefined || replicas.includes(brokerId))
      .map((each) => ({ topic: name, partition: each.partition })),
  )
}

export type TransactionToAbort = TopicPartition &
  Pick<ActiveProducer, 'producerId' | 'producerEpoch' | 'coordinatorEpoch'>

/** Ends a transaction in one partition, without its coordinator. */
export async function abortTransaction(
  client: KafkaClient,
  { topic, partition, producerId, producerEpoch, coordinatorEpoch }: TransactionToAbort,
): Promise<void> {
  const marker = {
    producerId,
    producerEpoch,
    transactionResult: false,
    // The lowest epoch of a coordinator is accepted if the partition has no marker yet.
    coordinatorEpoch: Math.max(0, coordinatorEpoch),
    topics: [{ name: topic, partitionIndexes: [partition] }],
  }
  await client.withRetries(async () => {
    const leader = (await Leaders.of(client, [topic])).of({ topic, partition })
    const { markers } = await client.sendToBroker(leader, 'WriteTxnMarkers', { markers: [marker] })
    const results = markers.flatMap(({ topics }) => topics.flatMap(({ partitions }) => partitions))
    for (const { errorCode } of results) {
      if (errorCode !== ErrorCode.NONE) throw errorOfLeader(errorCode)
    }
  })
}
