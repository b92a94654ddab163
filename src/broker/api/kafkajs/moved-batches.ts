import {
  ErrorCode,
  KafkaError,
  type ProduceRequest,
  type ProduceResponsePartitionProduceResponseDraft,
} from '#protocol'
import { partitionName } from '../../../base/partition-key.ts'
import { NetworkError } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'
import { HEADER_BYTES } from '../../../records/batch.ts'
import { Operation } from '../../../security/acls/acl.ts'
import { ACKS_NONE } from '../../replica/partition.ts'
import { type BatchToDeliver, isSentByNode } from '../../replica/partition-leaders.ts'
import { keepBatch } from '../../replica/produce/batch-checks.ts'
import { accessOf } from '../authorization/authorization.ts'
import { departsFor } from '../departs-for.ts'
import type { Caller, Handler, HandlerResult, RequestContext } from '../request-context.ts'
import { isKafkajsInCluster, isOfOtherProducer } from './is-kafkajs.ts'

/**
 * The highest Produce version that kafkajs 2 knows. The Java client 2.1 to 2.3 sends it, too, but
 * has several batches in flight, which would be reordered if only some were passed on.
 */
const PRODUCE_OF_KAFKAJS = 7
/** The pause before a batch is sent again, since a new leader needs moments to learn its role. */
const RETRY_MS = 20
/** How long that goes on. The wait for earlier requests of the connection counts too. */
const RETRY_FOR_MS = 5_000

/** Errors of a passed-on request that concern this broker's permissions, not the client's. */
export const CONCERNS_NODES: ReadonlySet<number | undefined> = new Set([
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
])

/** Errors after which the same batch succeeds at the new leader, or later. */
const RETRIABLE: ReadonlySet<number | undefined> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.NOT_ENOUGH_REPLICAS,
])

type PartitionResponse = ProduceResponsePartitionProduceResponseDraft

/** Settles when all Produce requests so far of a connection are answered. */
const allResponded = new WeakMap<Caller, Promise<void>>()

/**
 * Delivers batches of kafkajs to the broker that their partition has moved to, instead of refusing
 * them. After a refusal, kafkajs 2.2 asks for the new leader but sends it nothing if that broker
 * has already answered another part of the same `send`. `send` then resolves although records are
 * missing, and an idempotent producer is out of order from then on.
 */
export function followingMoves(append: Handler<'Produce'>): Handler<'Produce'> {
  return (context, request) => {
    // A request passed on by another broker is exempt from quotas: that broker charged the client.
    if (context.usage !== undefined && isOfNode(context)) context.usage.exempt()
    const isOfKafkajs = context.apiVersion === PRODUCE_OF_KAFKAJS && isKafkajsInCluster(context)
    if (!isOfKafkajs || request.acks === ACKS_NONE) return append(context, request)
    context.caller.endsBetweenRequests = departsFor(context, 'kafkajs is served to its pause')
    // With several requests in flight, later batches would overtake those that are passed on.
    if (isOfOtherProducer(request)) return append(context, request)
    if (!departsFor(context, 'kafkajs follows moves')) return append(context, request)
    const previous = allResponded.get(context.caller)
    const kept = request.topicData.map(({ partitionData }) =>
      partitionData.map(({ records }) => (records === null ? undefined : keep(records))),
    )
    const response = delivered(context, request, kept, append(context, request), previous)
    allResponded.set(context.caller, whenSettled(previous, response))
    return response
  }
}

/** Waits until all promises have settled, and drops their values so that no response is kept. */
async function whenSettled(...promises: readonly (Promise<unknown> | undefined)[]): Promise<void> {
  await Promise.allSettled(promises)
}

function isOfNode(context: RequestContext): boolean {
  return (
    context.caller.mayBeNode === true &&
    isSentByNode(context.clientId) &&
    accessOf(context)?.mayOnCluster(Operation.CLUSTER_ACTION) !== false
  )
}

/** A batch with a copy of its original header, because the log writes into the header. */
interface KeptBatch {
  readonly header: Buffer
  readonly records: Buffer
}

function keep(batch: Buffer): KeptBatch {
  const own = keepBatch(batch)
  return {
    header: Buffer.from(batch.subarray(0, HEADER_BYTES)),
    records: own.subarray(HEADER_BYTES),
  }
}

async function delivered(
  context: RequestContext,
  { topicData, transactionalId, acks }: ProduceRequest,
  kept: readonly (readonly (KeptBatch | undefined)[])[],
  appended: HandlerResult<'Produce'> | Promise<HandlerResult<'Produce'>>,
  previous: Promise<void> | undefined,
): Promise<HandlerResult<'Produce'>> {
  const reply = await appended
  if (typeof reply === 'symbol' || !reply.responses.some(canPass)) return reply
  const endMs = context.broker.clock.monotonicMs() + RETRY_FOR_MS
  // Earlier batches of the same producer may be on their way, too.
  await previous
  const responses = reply.responses.map(async (response, position) => {
    const { name: topic } = topicData[position]!
    const partitionResponses = response.partitionResponses.map((refused, place) => {
      const batch = kept[position]![place]
      if (!RETRIABLE.has(refused.errorCode) || batch === undefined) return refused
      if (context.failedByFaults?.has(partitionName(topic, refused.index))) return refused
      const records = Buffer.concat([batch.header, batch.records])
      const { index } = refused
      return deliver(context, { topic, index, records, transactionalId, acks }, refused, endMs)
    })
    return { ...response, partitionResponses: await Promise.all(partitionResponses) }
  })
  return { ...reply, responses: await Promise.all(responses) }
}

function canPass({ partitionResponses }: { partitionResponses: readonly PartitionResponse[] }) {
  return partitionResponses.some(({ errorCode }) => RETRIABLE.has(errorCode))
}

/**
 * Passes a batch on to its leader, and resolves to the leader's response. Resolves to `refused` if
 * there is no leader, it cannot be reached, or it does not accept the batch from this broker.
 */
async function deliver(
  { caller, broker }: RequestContext,
  batch: BatchToDeliver,
  refused: PartitionResponse,
  endMs: number,
): Promise<PartitionResponse> {
  const { brokerId, clock, metadata, partitionLeaders, replicas } = broker
  while (!caller.closed && !replicas.isCutOff) {
    const { brokers, topicsByName } = metadata.current
    const leaderId = topicsByName.get(batch.topic)?.partitions[batch.index]?.leaderId ?? -1
    try {
      const response = await partitionLeaders.deliver(batch)
      if (CONCERNS_NODES.has(response.errorCode)) return refused
      if (!RETRIABLE.has(response.errorCode)) return response
      // A leader that is cut off, or stops together with the others, will not accept the batch
      // later.
      const isLeaving = leaderId === brokerId || brokers.get(leaderId)?.inControlledShutdown
      if (isLeaving && response.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) return refused
    } catch (error) {
      if (error instanceof KafkaError || error instanceof NetworkError) return refused
      throw error
    }
    if (caller.isEnding || clock.monotonicMs() >= endMs) return refused
    await pause(clock, RETRY_MS)
  }
  return refused
}
