// What Kafka refuses of producers and consumers, and Ottla only with `ottla.like`.
import { ErrorCode, type FetchRequest, KafkaError, type ProduceRequest } from '#protocol'
import { keyOfPartition } from '../../base/partition-key.ts'
import { brokerKeyRows } from '../../config/keys.ts'
import { hasHeader, isTransactional } from '../../records/batch.ts'
import type { FetchOptions } from '../replica/fetch/fetch-options.ts'
import { ACKS_ALL } from '../replica/partition.ts'
import type { PartitionRefusal } from '../replica/produce/produce.ts'
import { departsFor } from './departs-for.ts'
import type { RequestContext } from './request-context.ts'

const FIRST_FETCH_WITH_BATCHES = 4
const FIRST_FETCH_WITH_ZSTD = 10
const MAX_SHARE_MEMBER_ID_LENGTH = 36

export function produceRefusal(
  context: RequestContext,
  { acks, transactionalId, topicData }: ProduceRequest,
): PartitionRefusal | undefined {
  if (context.broker.config.release === undefined) return undefined
  const lacksId =
    transactionalId === null &&
    topicData.some(({ partitionData }) =>
      partitionData.some(
        ({ records }) => records && hasHeader(records) && isTransactional(records, 0),
      ),
    )
  if (lacksId && !departsFor(context, 'transactional id once')) {
    return () => ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
  }
  if (acks !== ACKS_ALL || departsFor(context, 'minimum above the replicas')) return undefined
  const { topicsById } = context.broker.metadata.current
  return ({ topicId, index, config }) => {
    const replicas = topicsById.get(topicId)?.partitions[index]?.replicas.length ?? Infinity
    return replicas < config['min.insync.replicas'] ? ErrorCode.NOT_ENOUGH_REPLICAS : ErrorCode.NONE
  }
}

export function fetchRefusal(
  context: RequestContext,
  request: FetchRequest,
): FetchOptions['refusal'] {
  if (context.broker.config.release === undefined) return undefined
  const { apiVersion } = context
  const negative = new Set<string>()
  for (const { topic, topicId, partitions } of departsFor(context, 'negative fetch size')
    ? []
    : request.topics) {
    for (const { partition, partitionMaxBytes } of partitions) {
      if (partitionMaxBytes < 0) negative.add(keyOfPartition(topic || topicId, partition))
    }
  }
  const isStrict = !departsFor(context, 'conversion for any old client')
  return ({ config, highWatermark }, { topic, index, fetchOffset }) => {
    const isZstd = config['compression.type'] === 'zstd'
    if (isStrict && isZstd && apiVersion < FIRST_FETCH_WITH_ZSTD) {
      return ErrorCode.UNSUPPORTED_COMPRESSION_TYPE
    }
    const isConverted = apiVersion < FIRST_FETCH_WITH_BATCHES
    if (isStrict && isConverted && !config['message.downconversion.enable']) {
      return ErrorCode.UNSUPPORTED_VERSION
    }
    const hasRecords = fetchOffset >= 0 && fetchOffset < highWatermark
    return negative.size > 0 && hasRecords && negative.has(keyOfPartition(topic, index))
      ? ErrorCode.UNKNOWN_SERVER_ERROR
      : ErrorCode.NONE
  }
}

/** Notes a session timeout that Ottla's own default for memory storage would allow. */
export function noteSessionTimeout({ broker, likeCauses }: RequestContext, ms: number): void {
  const { config } = broker
  const key = 'group.min.session.timeout.ms'
  if (likeCauses === undefined || config.isSet(key) || ms >= config.get(key)) return
  const isAllowed = ms >= Number(brokerKeyRows.get(key)?.ephemeralDefault)
  if (isAllowed && config.get('ottla.storage') === 'memory') likeCauses.add('session timeout')
}

export function requireShareMemberId(context: RequestContext, memberId: string | null): void {
  if ((memberId ?? '').length <= MAX_SHARE_MEMBER_ID_LENGTH) return
  if (departsFor(context, 'odd share requests')) return
  throw new KafkaError(ErrorCode.INVALID_REQUEST, 'the member id is too long (ottla.like)')
}
