import type { Outcome } from '../../controller/decision.ts'
import { chargePartitions } from '../charge-partitions.ts'
import { refusalOfTimeout } from '../departs-for.ts'
import { areTooMany, inChunks } from '../in-chunks.ts'
import type { Handler } from '../request-context.ts'
import { errorFields } from '../responses.ts'

const FIRST_VERSION_REFUSED_BY_QUOTA = 3

// CreatePartitions v0–3
// Adds partitions to topics (KIP-195); `count` is the new total. The response is sent once the new
// partitions are open on this node.
// v2: flexible. v3: may return THROTTLING_QUOTA_EXCEEDED.
export const createPartitions: Handler<'CreatePartitions'> = async (context, request) => {
  const { clock, controller, metadata } = context.broker
  const { topicsByName } = metadata.current
  const topics = request.topics.map(({ name, count, assignments }) => ({
    key: name,
    name,
    partitionCount: count,
    assignments: assignments?.map(({ brokerIds }) => brokerIds) ?? null,
    size: count - (topicsByName.get(name)?.partitions.length ?? 0),
  }))
  const { validateOnly } = request
  const timeoutMs = context.isForwarded ? undefined : request.timeoutMs
  const charge = chargePartitions(context, FIRST_VERSION_REFUSED_BY_QUOTA)
  const outcomes = await inChunks(
    {
      clock,
      controller,
      whole: validateOnly || areTooMany(topics),
      refusal: refusalOfTimeout(context, request.timeoutMs),
    },
    topics,
    (chunk) => controller.topics.createPartitions(chunk, { validateOnly, timeoutMs, charge }),
    ({ name }, error): [string, Outcome<string>] => [name, { error }],
  )
  return {
    throttleTimeMs: 0,
    // A topic that is named twice gets one result.
    results: [...new Map(outcomes)].map(([name, { error }]) => ({ name, ...errorFields(error) })),
  }
}
