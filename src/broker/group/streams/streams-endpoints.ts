import type { TopicImage } from '../../metadata/image.ts'
import type { StreamsCurrent, StreamsMemberFacts, Topology } from './streams-records.ts'
import type { EndpointPartitions, TopicPartitions } from './streams-requests.ts'
import { type TaskIds, tasksByRole } from './streams-tasks.ts'
import { sourcesOf } from './streams-topics.ts'

export interface Host {
  readonly facts: Pick<StreamsMemberFacts, 'userEndpoint'>
  readonly current: Pick<StreamsCurrent, 'assigned'>
}

/**
 * Returns the partitions behind each endpoint. Every thread is a member, but the Java
 * client keeps only one entry per endpoint, so the threads of a process are merged.
 */
export function endpointsOf(
  members: readonly Host[],
  topology: Topology,
  topicsByName: ReadonlyMap<string, TopicImage>,
): EndpointPartitions[] {
  const read = (tasks: readonly TaskIds[]) => partitionsRead(tasks, topology, topicsByName)
  const ofThreads = members.flatMap(({ facts: { userEndpoint: endpoint }, current }) => {
    if (endpoint === null) return []
    const { activeTasks, standbyTasks } = tasksByRole(current.assigned)
    return [{ endpoint, active: read(activeTasks), standby: read(standbyTasks) }]
  })
  const ofProcesses = Map.groupBy(ofThreads, ({ endpoint: { host, port } }) => `${host}:${port}`)
  return [...ofProcesses.values()].map((parts) => ({
    endpoint: parts[0]!.endpoint,
    active: merged(parts.flatMap(({ active }) => active)),
    standby: merged(parts.flatMap(({ standby }) => standby)),
  }))
}

/** Returns the partitions that tasks read: task N reads partition N of each source topic. */
function partitionsRead(
  tasks: readonly TaskIds[],
  { subtopologies }: Topology,
  topicsByName: ReadonlyMap<string, TopicImage>,
): TopicPartitions[] {
  return tasks.flatMap(({ subtopologyId, partitions }) => {
    const subtopology = subtopologies.find((one) => one.subtopologyId === subtopologyId)
    return (subtopology === undefined ? [] : sourcesOf(subtopology)).map((topic) => {
      const count = topicsByName.get(topic)?.partitions.length ?? 0
      return { topic, partitions: partitions.filter((partition) => partition < count) }
    })
  })
}

function merged(parts: readonly TopicPartitions[]): TopicPartitions[] {
  return [...Map.groupBy(parts, ({ topic }) => topic)].map(([topic, same]) => ({
    topic,
    partitions: same.flatMap(({ partitions }) => partitions),
  }))
}
