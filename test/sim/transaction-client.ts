import type { InitProducerIdResponse, ProduceResponsePartitionProduceResponse } from '#protocol'
import { Client, only, type Partition } from './client.ts'

/** Producer id and epoch. */
export interface ProducerIdentity {
  readonly producerId: number
  readonly producerEpoch: number
}

/**
 * Version 1 registers each partition with the coordinator. Version 2 does not, and gets a new epoch
 * for every transaction (KIP-890).
 */
export type TransactionVersion = 1 | 2

const TRANSACTION = 1
const PRODUCE_VERSIONS = { 1: 9, 2: 12 } as const
const END_VERSIONS = { 1: 3, 2: 5 } as const
const OFFSET_COMMIT_VERSIONS = { 1: 3, 2: 5 } as const

/** A client with the requests of a transactional producer. */
export class TransactionClient extends Client {
  get mayUseVersion2(): boolean {
    return this.highestVersion('EndTxn') >= END_VERSIONS[2]
  }

  async findTransactionCoordinator(transactionalId: string): Promise<number> {
    const request = { key: transactionalId, keyType: TRANSACTION }
    const response = await this.send('FindCoordinator', 3, request)
    return response.errorCode
  }

  /** `known` is the producer's current identity (KIP-360), or undefined if it has none. */
  takeOver(
    transactionalId: string,
    transactionTimeoutMs: number,
    known: ProducerIdentity | undefined,
  ): Promise<InitProducerIdResponse> {
    const { producerId = -1, producerEpoch = -1 } = known ?? {}
    const request = { transactionalId, transactionTimeoutMs, producerId, producerEpoch }
    return this.send('InitProducerId', 4, request, { transactionalId })
  }

  async addPartition(
    transactionalId: string,
    identity: ProducerIdentity,
    { topic, index }: Partition,
  ): Promise<number> {
    const request = {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: identity.producerId,
      v3AndBelowProducerEpoch: identity.producerEpoch,
      v3AndBelowTopics: [{ name: topic, partitions: [index] }],
    }
    const response = await this.send('AddPartitionsToTxn', 3, request, { transactionalId })
    return only(only(response.resultsByTopicV3AndBelow).resultsByPartition).partitionErrorCode
  }

  async produceInTransaction(
    transactionalId: string,
    version: TransactionVersion,
    { topic, index }: Partition,
    batch: Buffer,
  ): Promise<ProduceResponsePartitionProduceResponse> {
    const request = {
      transactionalId,
      acks: -1,
      timeoutMs: 10_000,
      topicData: [{ name: topic, partitionData: [{ index, records: batch }] }],
    }
    const response = await this.send('Produce', PRODUCE_VERSIONS[version], request, {
      partition: { topic, index },
    })
    return only(only(response.responses).partitionResponses)
  }

  async addOffsets(
    transactionalId: string,
    identity: ProducerIdentity,
    groupId: string,
  ): Promise<number> {
    const { producerId, producerEpoch } = identity
    const request = { transactionalId, producerId, producerEpoch, groupId }
    const response = await this.send('AddOffsetsToTxn', 3, request, { transactionalId })
    return response.errorCode
  }

  async commitInTransaction(
    transactionalId: string,
    version: TransactionVersion,
    identity: ProducerIdentity,
    groupId: string,
    { topic, index }: Partition,
    offset: number,
  ): Promise<number> {
    const { producerId, producerEpoch } = identity
    const partitions = [{ partitionIndex: index, committedOffset: offset, committedMetadata: null }]
    const request = {
      transactionalId,
      groupId,
      producerId,
      producerEpoch,
      topics: [{ name: topic, partitions }],
    }
    const response = await this.send('TxnOffsetCommit', OFFSET_COMMIT_VERSIONS[version], request, {
      group: groupId,
    })
    return only(only(response.topics).partitions).errorCode
  }

  /**
   * Ends the transaction and returns the identity for the next one. In version 1 the identity does
   * not change, and the result contains -1.
   */
  end(
    transactionalId: string,
    version: TransactionVersion,
    identity: ProducerIdentity,
    committed: boolean,
  ): Promise<ProducerIdentity & { readonly errorCode: number }> {
    const { producerId, producerEpoch } = identity
    const request = { transactionalId, producerId, producerEpoch, committed }
    return this.send('EndTxn', END_VERSIONS[version], request, { transactionalId })
  }
}
