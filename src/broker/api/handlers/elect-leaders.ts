import { type ElectLeadersResponseDraft, ErrorCode, errorName, KafkaError } from '#protocol'
import { type Election, ElectionType } from '../../controller/elect-leaders.ts'
import { refusalOfTimeout } from '../departs-for.ts'
import type { Handler } from '../request-context.ts'
import { errorFields, orKafkaError } from '../responses.ts'

type ResultDraft = ElectLeadersResponseDraft['replicaElectionResults'][number]

// ElectLeaders v0–2
// Elects preferred leaders (KIP-183), or any replica where only an unclean leader is left (v1,
// KIP-460). If all partitions are requested, the response has only those in which an election was
// needed. v2: flexible.
// v0 has no top-level error: each requested partition carries it.
export const electLeaders: Handler<'ElectLeaders'> = async (context, request) => {
  const electionType = context.apiVersion === 0 ? ElectionType.preferred : request.electionType
  const topics = request.topicPartitions
  const refusal = refusalOfTimeout(context, request.timeoutMs)
  const elections =
    refusal ??
    (await orKafkaError(context.broker.controller.electLeaders({ electionType, topics })))
  if (elections instanceof KafkaError) {
    const isForEach = context.apiVersion === 0 || refusal !== undefined
    const results = isForEach && topics !== null ? allFailed(topics, elections) : []
    return { throttleTimeMs: 0, errorCode: elections.code, replicaElectionResults: results }
  }
  return {
    throttleTimeMs: 0,
    errorCode: ErrorCode.NONE,
    replicaElectionResults: byTopic(elections),
  }
}

function byTopic(elections: readonly Election[]): ResultDraft[] {
  return [...Map.groupBy(elections, ({ topic }) => topic)].map(([topic, ofTopic]) => ({
    topic,
    partitionResult: ofTopic.map(({ partitionIndex: partitionId, error }) => ({
      partitionId,
      ...errorFields(error),
    })),
  }))
}

function allFailed(
  topics: readonly { readonly topic: string; readonly partitions: readonly number[] }[],
  { code }: KafkaError,
): ResultDraft[] {
  return topics.map(({ topic, partitions }) => ({
    topic,
    partitionResult: partitions.map((partitionId) => ({
      partitionId,
      errorCode: code,
      errorMessage: errorName(code),
    })),
  }))
}
