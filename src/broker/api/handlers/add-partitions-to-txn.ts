import { ErrorCode } from '#protocol'
import { gatherByKey } from '../../../base/gathered.ts'
import { keyOfPartition } from '../../../base/partition-key.ts'
import { isInternalTopic } from '../../../config/internal-topics.ts'
import type { ClusterImage } from '../../metadata/image.ts'
import { completionWaitMs } from '../departs-for.ts'
import { eachElement } from '../each-partition.ts'
import type { Handler, RequestContext } from '../request-context.ts'
import { transactionErrorCode } from '../responses.ts'

const FIRST_BATCHED_VERSION = 4
const FIRST_VERSION_WITH_PRODUCER_FENCED = 2

interface Topic {
  readonly name: string
  readonly partitions: readonly number[]
}

interface Transaction {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  readonly verifyOnly: boolean
  readonly topics: readonly Topic[]
}

type CodeOf = (topic: string, partition: number) => ErrorCode

// AddPartitionsToTxn v0–5
// Adds partitions to a transaction, all of them or none. Kafka reserves v4+ for brokers; it is open
// to clients here because @platformatic/kafka (2.9) sends it.
// v2: PRODUCER_FENCED. v3: flexible (KIP-482). v4: several transactions; verifyOnly only checks
// that the partitions belong to the transaction (KIP-890). v5: TRANSACTION_ABORTABLE.
export const addPartitionsToTxn: Handler<'AddPartitionsToTxn'> = async (context, request) => {
  if (context.apiVersion < FIRST_BATCHED_VERSION) {
    const topics = request.v3AndBelowTopics
    const codeOf = await add(context, {
      transactionalId: request.v3AndBelowTransactionalId,
      producerId: request.v3AndBelowProducerId,
      producerEpoch: request.v3AndBelowProducerEpoch,
      verifyOnly: false,
      topics,
    })
    return { throttleTimeMs: 0, resultsByTopicV3AndBelow: results(topics, codeOf) }
  }
  const resultsByTransaction = await eachElement(
    context,
    request.transactions,
    async (transaction) => ({
      transactionalId: transaction.transactionalId,
      topicResults: results(transaction.topics, await add(context, transaction)),
    }),
    ({ transactionalId, topics }, errorCode) => ({
      transactionalId,
      topicResults: results(topics, () => errorCode),
    }),
  )
  return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, resultsByTransaction }
}

async function add(context: RequestContext, transaction: Transaction): Promise<CodeOf> {
  const { topicsByName } = context.broker.metadata.current
  const isRefused = transaction.topics.some(({ name, partitions }) =>
    partitions.some((partition) => refusal(topicsByName, name, partition) !== undefined),
  )
  if (isRefused) {
    return (topic, partition) =>
      refusal(topicsByName, topic, partition) ?? ErrorCode.OPERATION_NOT_ATTEMPTED
  }
  try {
    if (transaction.verifyOnly) return await verify(context, transaction)
    const asked = {
      transactionalId: transaction.transactionalId,
      producerId: transaction.producerId,
      producerEpoch: transaction.producerEpoch,
      partitions: gatherByKey(transaction.topics.map(({ name, partitions }) => [name, partitions])),
      clientVersion: context.apiVersion >= FIRST_BATCHED_VERSION ? 2 : 0,
    } as const
    await context.broker.transactions.add(asked, completionWaitMs(context))
    return () => ErrorCode.NONE
  } catch (error) {
    const code = transactionErrorCode(error, context.apiVersion, FIRST_VERSION_WITH_PRODUCER_FENCED)
    return () => code
  }
}

async function verify(context: RequestContext, transaction: Transaction): Promise<CodeOf> {
  const partitions = transaction.topics.flatMap(({ name, partitions: indexes }) =>
    indexes.map((partition) => ({ topic: name, partition })),
  )
  const codes = await context.broker.transactions.verify(transaction, partitions)
  const byPartition = new Map(
    partitions.map(({ topic, partition }, index) => [
      keyOfPartition(topic, partition),
      codes[index]!,
    ]),
  )
  return (topic, partition) => byPartition.get(keyOfPartition(topic, partition)) ?? ErrorCode.NONE
}

/** Returns why the partition cannot be part of a transaction, or undefined if it can. */
function refusal(
  topicsByName: ClusterImage['topicsByName'],
  topic: string,
  partition: number,
): ErrorCode | undefined {
  if (isInternalTopic(topic)) return ErrorCode.TOPIC_AUTHORIZATION_FAILED
  const exists = topicsByName.get(topic)?.partitions[partition] !== undefined
  return exists ? undefined : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
}

function results(topics: readonly Topic[], codeOf: CodeOf) {
  return topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitions.map((partitionIndex) => ({
      partitionIndex,
      partitionErrorCode: codeOf(name, partitionIndex),
    })),
  }))
}
