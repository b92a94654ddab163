import { ErrorCode, type ProduceRequest } from '#protocol'
import { TimeBudget } from '../../../env/time-budget.ts'
import { hasHeader, NO_PRODUCER_ID, producerIdOf, recordCountOf } from '../../../records/batch.ts'
import { ACKS_NONE } from '../../replica/partition.ts'
import type { QueuedBatch } from '../../replica/produce/append-queue.ts'
import type { AppendRequest, PartitionAppend } from '../../replica/produce/append-request.ts'
import { Check, checkNow } from '../../replica/produce/batch-checks.ts'
import { CheckedBatch } from '../../replica/produce/checked-batch.ts'
import type { Produce, ProduceContext } from '../../replica/produce/produce.ts'
import { hasProducerChecks } from '../../replica/produce/producer-checks.ts'
import type { RequestContext } from '../request-context.ts'
import { isOfOtherProducer } from './is-kafkajs.ts'

// When one partition refuses its batch, kafkajs 2.2 takes the whole request for unsent. Its retries
// would store the other batches again and again. An idempotent producer that does not retry reuses
// their sequence numbers, so that its next records would be taken for duplicates, and be lost.

const PRODUCE_OF_KAFKAJS = 7
const METADATA_OF_KAFKAJS = 6
/** Limits on the decompressed records that a request holds, and appends in one turn. */
const MAX_PLAIN_BYTES = 64 * 1024 * 1024
const MAX_RECORDS_AT_ONCE = 100_000

/** Reports whether all batches must pass the checks of their topics before any is appended. */
export function isCheckedAsWhole(
  { apiVersion, caller, broker }: RequestContext,
  request: ProduceRequest,
): boolean {
  const { acks, topicData } = request
  if (apiVersion !== PRODUCE_OF_KAFKAJS || acks === ACKS_NONE) return false
  // kafkajs asks only its first broker for API versions, and then asks that one for metadata.
  const { apiVersionsVersion, metadataVersion } = caller
  const hasAskedNothing = apiVersionsVersion === undefined && metadataVersion === undefined
  if (!hasAskedNothing && metadataVersion !== METADATA_OF_KAFKAJS) return false
  if (topicData.length === 1 && topicData[0]?.partitionData.length === 1) return false
  if (isOfOtherProducer(request)) return false
  return topicData.some(({ name, partitionData }) =>
    partitionData.some(({ index }) => {
      const partition = broker.replicas.find(name, false, index)
      return partition !== undefined && hasProducerChecks(partition.config)
    }),
  )
}

/** Checks all batches of a request. Resolves to a refusal for each, or to undefined for none. */
export async function refusalsOfWhole(
  produce: Produce,
  parts: readonly QueuedBatch[],
): Promise<PartitionAppend[] | undefined> {
  const { context, appends } = produce
  const { checks } = context.broker.replicas
  const budget = new TimeBudget(context.broker.clock)
  let plainBytes = 0
  for (const part of parts) {
    if (plainBytes > MAX_PLAIN_BYTES) break
    if (budget.isOver(true)) await budget.pause()
    const checked = await begin(context, appends, part)
    if (checked === undefined) continue
    let refusal = checks?.refusalOf(checked)
    while (checked.isWaiting) {
      await checked.waiting
      refusal = checks?.refusalOf(checked)
    }
    plainBytes += checked.plainBytes
    if (refusal === undefined) continue
    const { errorCode, message = null } = refusal
    const isIdempotent = producerIdOf(checked.batch, 0) !== NO_PRODUCER_ID
    const concernsAll =
      errorCode === ErrorCode.KAFKA_STORAGE_ERROR ||
      (errorCode === ErrorCode.INVALID_RECORD && isIdempotent)
    if (!concernsAll) continue
    const own = appends.refuseWith(checked.partition, refusal)
    return parts.map((each) =>
      each === part ? own : appends.refuse(each.data.index, errorCode, message),
    )
  }
  produce.isAtOnce = isAppendedAtOnce(parts)
  return undefined
}

/**
 * Reports whether the checked batches are appended in one synchronous step. That is needed with a
 * key index, whose answers hold only until other work runs.
 */
function isAppendedAtOnce(parts: readonly QueuedBatch[]): boolean {
  const all = parts.map(({ check }) => check).filter((check) => check instanceof CheckedBatch)
  return (
    all.some(({ partition }) => partition.log.keyIndex !== undefined) &&
    all.reduce((sum, { plainBytes }) => sum + plainBytes, 0) <= MAX_PLAIN_BYTES &&
    all.reduce((sum, { batch }) => sum + recordCountOf(batch, 0), 0) <= MAX_RECORDS_AT_ONCE
  )
}

/** Prepares a batch for its topic's checks. Resolves to undefined if the topic has none. */
async function begin(
  { broker: { replicas, checkPool }, caller }: ProduceContext,
  appends: AppendRequest,
  part: QueuedBatch,
): Promise<CheckedBatch | undefined> {
  const { index, records } = part.data
  const partition = replicas.find(part.topic.name, false, index)
  if (records === null || !hasHeader(records)) return undefined
  while (partition !== undefined && hasProducerChecks(partition.config)) {
    const finished = part.check instanceof Check ? part.check : undefined
    part.check = undefined
    if (finished !== undefined) await checkPool?.finished(caller, finished)
    // The config may have changed meanwhile, and a batch must not be admitted twice.
    if (!hasProducerChecks(partition.config)) return undefined
    const admitted = checkNow(checkPool, caller, partition, records, finished)
    if (admitted instanceof Check) part.check = admitted
    else {
      part.check = replicas.checks?.begin(appends, partition, records, admitted, caller)
      return part.check
    }
  }
  return undefined
}
