import { ErrorCode, KafkaError, type StreamsGroupHeartbeatResponseDraft } from '#protocol'
import { NetworkError } from '../../../env/env.ts'
import { mayManageTopic } from '../../../security/acls/topic-rights.ts'
import type { OwnTopic } from '../../coordinator/internal-topics.ts'
import type { StreamsHeartbeatResponse } from '../../group/streams/streams-requests.ts'
import { assignedTasks, tasksByRole } from '../../group/streams/streams-tasks.ts'
import { accessOf } from '../authorization/authorization.ts'
import { clientHostOf } from '../client-host.ts'
import { departsFor } from '../departs-for.ts'
import type { Handler, RequestContext } from '../request-context.ts'
import { requireFeature } from '../required-feature.ts'

// StreamsGroupHeartbeat v0–1
// Joins or leaves a streams group, keeps the member's session alive, and reports its running tasks.
// The response has the member epoch, the assigned tasks, and the reasons why the application cannot
// run (KIP-1071). Internal topics of the application are created if they are missing.
// v1: may request a topology description for plugins (KIP-1331), which are not supported here.
export const streamsGroupHeartbeat: Handler<'StreamsGroupHeartbeat'> = async (
  context,
  request,
): Promise<StreamsGroupHeartbeatResponseDraft> => {
  const { clientId, caller, broker } = context
  const { activeTasks, standbyTasks, warmupTasks, endpointInformationEpoch, ...said } = request
  try {
    requireFeature(context, 'streams.version')
    const isListed = broker.config.get('group.coordinator.rebalance.protocols').includes('streams')
    if (!isListed && !departsFor(context, 'streams without the protocol')) {
      throw new KafkaError(ErrorCode.UNSUPPORTED_VERSION, 'The streams protocol is not enabled.')
    }
    const heartbeat = {
      ...said,
      clientId: clientId ?? '',
      clientHost: clientHostOf(caller),
      owned:
        activeTasks === null
          ? undefined
          : assignedTasks({
              activeTasks,
              standbyTasks: standbyTasks ?? [],
              warmupTasks: warmupTasks ?? [],
            }),
      endpointEpoch: endpointInformationEpoch,
    }
    const response = await broker.groups.streams.heartbeat(heartbeat, (topics) =>
      createTopics(context, topics),
    )
    return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, ...toldTo(response) }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    const { code: errorCode, message: errorMessage } = error
    const nothing = {
      memberId: '',
      memberEpoch: 0,
      heartbeatIntervalMs: 0,
      ...(departsFor(context, 'fields beside an error') ? { ...FIXED, status: null } : UNSET),
    }
    return { throttleTimeMs: 0, errorCode, errorMessage, ...nothing, endpointInformationEpoch: 0 }
  }
}

/** Kafka 4.4's values. The lag concerns only warm-up tasks, which are not assigned. */
const FIXED = { acceptableRecoveryLag: 10_000, taskOffsetIntervalMs: 60_000 }
const UNSET = { acceptableRecoveryLag: -1, taskOffsetIntervalMs: 0, status: [] }

function toldTo({ tasks, endpoints, endpointEpoch, ...response }: StreamsHeartbeatResponse) {
  return {
    ...response,
    ...FIXED,
    ...(tasks === undefined ? {} : tasksByRole(tasks)),
    endpointInformationEpoch: endpointEpoch,
    partitionsByUserEndpoint:
      endpoints?.map(({ endpoint, active, standby }) => ({
        userEndpoint: endpoint,
        activePartitions: active,
        standbyPartitions: standby,
      })) ?? null,
  }
}

/**
 * Creates internal topics on behalf of the client, which needs permission to create them. Returns
 * error messages by topic.
 */
async function createTopics(
  context: RequestContext,
  topics: readonly OwnTopic[],
): Promise<ReadonlyMap<string, string>> {
  const access = accessOf(context)
  const mayCreate = ({ name }: OwnTopic) =>
    access === undefined || mayManageTopic(access, 'CREATE', name)
  const refused = topics.filter((topic) => !mayCreate(topic))
  if (refused.length > 0) {
    return new Map(refused.map(({ name }) => [name, 'Unauthorized to CREATE']))
  }
  const partitions = topics.reduce((sum, { partitionCount }) => sum + partitionCount, 0)
  if (context.usage?.mayCreate(partitions) === false) {
    return new Map(topics.map(({ name }) => [name, 'controller_mutation_rate is used up for now']))
  }
  try {
    return await context.broker.controller.topics.createOwnTopics(topics)
  } catch (error) {
    if (!(error instanceof KafkaError || error instanceof NetworkError)) throw error
    return new Map(topics.map(({ name }) => [name, error.message]))
  }
}
