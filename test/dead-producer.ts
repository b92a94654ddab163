import { ErrorCode } from '#protocol'
import { throwIfError } from '../src/client/broker-error.ts'
import { Leaders } from '../src/client/leaders.ts'
import type { TopicPartition } from '../src/client/topic-partition.ts'
import { buildBatch } from '../src/records/build.ts'
import { clusterClient } from './cluster-client.ts'

/** The last version in which a producer announces its partitions itself, and may fail to do so. */
const PRODUCE_VERSION = 11

interface Death extends TopicPartition {
  readonly transactionalId: string
  readonly timestampMs: number
  /** Whether the coordinator knows that the partition is part of the transaction. */
  readonly isCoordinated: boolean
}

/** Writes a record in a transaction, and disconnects. Returns the producer's id. */
export async function deadProducer(servers: string, death: Death): Promise<number> {
  const { transactionalId, topic, partition, timestampMs, isCoordinated } = death
  const cluster = await clusterClient(servers, { timeoutMs: 30_000 })
  try {
    // The first transactional id creates a topic, which may take a while.
    const { coordinator, producerId, producerEpoch } = await cluster.withRetries(async () => {
      const connection = await cluster.transactionCoordinator(transactionalId)
      const request = { transactionalId, transactionTimeoutMs: 600_000 }
      const response = await connection.request('InitProducerId', request)
      throwIfError(response)
      return { coordinator: connection, ...response }
    })
    if (isCoordinated) {
      await coordinator.requestIn(3, 'AddPartitionsToTxn', {
        v3AndBelowTransactionalId: transactionalId,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: [{ name: topic, partitions: [partition] }],
      })
    }
    const records = buildBatch({
      records: [{ key: null, value: Buffer.from('lost') }],
      timestampMs,
      transactional: true,
      producerId,
      producerEpoch,
      baseSequence: 0,
    })
    const leader = await cluster.broker((await Leaders.of(cluster, [topic])).of(death))
    const { responses } = await leader.requestIn(PRODUCE_VERSION, 'Produce', {
      transactionalId,
      acks: -1,
      timeoutMs: 30_000,
      topicData: [{ name: topic, partitionData: [{ index: partition, records }] }],
    })
    const errorCode = responses[0]?.partitionResponses[0]?.errorCode
    if (errorCode !== ErrorCode.NONE) throw new Error(`nothing was written: error ${errorCode}`)
    return producerId
  } finally {
    cluster.close()
  }
}
