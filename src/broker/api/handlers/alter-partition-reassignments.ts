import { ErrorCode, type KafkaError } from '#protocol'
import { keyOfPartition } from '../../../base/partition-key.ts'
import { refusalOfTimeout } from '../departs-for.ts'
import { inChunks } from '../in-chunks.ts'
import type { Handler } from '../request-context.ts'
import { errorFields } from '../responses.ts'

// AlterPartitionReassignments v0–1
// Moves partitions to other brokers, or cancels a move (KIP-455). The response means that the move
// has been committed, not that it is complete.
// v1: allowReplicationFactorChange (KIP-860); v0 always allows it.
export const alterPartitionReassignments: Handler<'AlterPartitionReassignments'> = async (
  context,
  request,
) => {
  const { clock, controller } = context.broker
  const { allowReplicationFactorChange } = request
  const reassignments = request.topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionIndex, replicas }) => {
      const key = keyOfPartition(name, partitionIndex)
      return { key, size: 1, topic: name, partitionIndex, replicas }
    }),
  )
  let refusal: KafkaError | undefined
  const outcomes = await inChunks(
    { clock, controller, refusal: refusalOfTimeout(context, request.timeoutMs) },
    reassignments,
    (chunk) => controller.alterReassignments(chunk, { allowReplicationFactorChange }),
    (_, error) => {
      refusal = error
      return { error }
    },
  )
  if (refusal !== undefined) {
    return {
      throttleTimeMs: 0,
      allowReplicationFactorChange,
      ...errorFields(refusal),
      responses: [],
    }
  }
  let next = 0
  return {
    throttleTimeMs: 0,
    allowReplicationFactorChange,
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    responses: request.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({
        partitionIndex,
        ...errorFields(outcomes[next++]?.error),
      })),
    })),
  }
}
