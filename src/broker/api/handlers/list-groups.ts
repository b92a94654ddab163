import { ErrorCode, KafkaError, type ListGroupsResponseDraft } from '#protocol'
import type { Handler } from '../request-context.ts'

// ListGroups v0–5
// Lists the groups that this broker coordinates. Clients ask every broker.
// v3: flexible (KIP-482). v4: states, with a filter (KIP-518). v5: types, with a filter (KIP-848).
// Filters ignore case; an empty one matches everything.
export const listGroups: Handler<'ListGroups'> = async (
  context,
  request,
): Promise<ListGroupsResponseDraft> => {
  const states = new Set(request.statesFilter.map((state) => state.toLowerCase()))
  const types = new Set(request.typesFilter.map((type) => type.toLowerCase()))
  try {
    // A broker that is cut off has given up its groups, and an empty list would pass for all.
    if (context.broker.replicas.isCutOff) throw new KafkaError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    const all = await context.broker.groups.list()
    const groups = all
      .filter(
        ({ state, type }) =>
          (states.size === 0 || states.has(state.toLowerCase())) &&
          (types.size === 0 || types.has(type)),
      )
      .map(({ groupId, protocolType, state, type }) => ({
        groupId,
        protocolType,
        groupState: state,
        groupType: type,
      }))
    return { throttleTimeMs: 0, errorCode: ErrorCode.NONE, groups }
  } catch (error) {
    if (error instanceof KafkaError) return { throttleTimeMs: 0, errorCode: error.code, groups: [] }
    throw error
  }
}
