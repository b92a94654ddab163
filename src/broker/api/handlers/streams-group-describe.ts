import { tasksByRole } from '../../group/streams/streams-tasks.ts'
import { describeEachGroup, headOf } from '../describe-each-group.ts'
import type { Handler, RequestContext } from '../request-context.ts'

const NOT_REQUESTED = 0
const NOT_STORED = 1

// StreamsGroupDescribe v0–1
// Returns topology, epochs, members and tasks of streams groups (KIP-1071). Groups of other kinds
// yield GROUP_ID_NOT_FOUND.
// v1: assignor (KIP-1357), and topology descriptions from plugins (KIP-1331), which are not
// supported here.
export const streamsGroupDescribe: Handler<'StreamsGroupDescribe'> = (context, request) =>
  describeEachGroup(context, request, 'streams', async (groupId) => {
    const group = await context.broker.groups.streams.describe(groupId)
    if (group === undefined) return undefined
    const { topology } = group
    return {
      topology:
        topology === undefined
          ? null
          : {
              epoch: topology.epoch,
              subtopologies: topology.subtopologies.map((subtopology) => ({
                ...subtopology,
                stateChangelogTopics: asTheyAre(context, subtopology.stateChangelogTopics),
                repartitionSourceTopics: asTheyAre(context, subtopology.repartitionSourceTopics),
              })),
            },
      members: group.members.map(({ assigned, target, ...member }) => ({
        assignment: tasksByRole(assigned),
        targetAssignment: tasksByRole(target),
        isClassic: false,
        ...member,
      })),
      topologyDescriptionStatus: request.includeTopologyDescription ? NOT_STORED : NOT_REQUESTED,
      assignorName: 'sticky',
      ...headOf(group),
    }
  })

/** Returns the topics with their actual partition counts, which the broker may have chosen. */
function asTheyAre<Topic extends { readonly name: string; readonly partitions: number }>(
  { broker }: RequestContext,
  topics: readonly Topic[],
): Topic[] {
  const { topicsByName } = broker.metadata.current
  return topics.map((topic) => ({
    ...topic,
    partitions: topicsByName.get(topic.name)?.partitions.length ?? topic.partitions,
  }))
}
