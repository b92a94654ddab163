import type { CreateOwnTopics } from '../../../../src/broker/coordinator/internal-topics.ts'
import { type Assignment, NOTHING_ASSIGNED } from '../../../../src/broker/group/assignment.ts'
import type { Topology } from '../../../../src/broker/group/streams/streams-records.ts'
import type {
  StreamsHeartbeatRequest,
  StreamsHeartbeatResponse,
} from '../../../../src/broker/group/streams/streams-requests.ts'
import { tasksByRole } from '../../../../src/broker/group/streams/streams-tasks.ts'
import { GROUP, type GroupWorld } from './group-world.ts'

export const REPARTITION = 'words-repartition'
export const CHANGELOG = 'counts-changelog'

/**
 * The topology of a word count: lines are split and repartitioned by word, and then counted. It has
 * two subtopologies.
 */
export function wordCount(change: Partial<Topology> = {}): Topology {
  const none = {
    sourceTopics: [],
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
  }
  return {
    epoch: 0,
    subtopologies: [
      {
        ...none,
        subtopologyId: '0',
        sourceTopics: ['lines'],
        repartitionSinkTopics: [REPARTITION],
      },
      {
        ...none,
        subtopologyId: '1',
        repartitionSourceTopics: [ownTopic(REPARTITION)],
        stateChangelogTopics: [ownTopic(CHANGELOG, { 'cleanup.policy': 'compact' })],
      },
    ],
    ...change,
  }
}

export function ownTopic(name: string, configs: Record<string, string> = {}, partitions = 0) {
  const topicConfigs = Object.entries(configs).map(([key, value]) => ({ key, value }))
  return { name, partitions, replicationFactor: 0, topicConfigs }
}

/** A thread of a Kafka Streams application, one heartbeat at a time. */
export class StreamsClient {
  readonly #world: GroupWorld
  readonly memberId: string
  readonly #processId: string
  readonly #port: number | undefined
  instanceId: string | null = null
  topology = wordCount()
  epoch = 0
  tasks: Assignment = NOTHING_ASSIGNED
  endpointEpoch = -1
  /** Takes the place of the controller. */
  create: CreateOwnTopics = async (topics) => {
    for (const { name, partitionCount } of topics) this.#world.createTopic(name, partitionCount)
    return new Map()
  }

  constructor(world: GroupWorld, memberId: string, processId = memberId, port?: number) {
    this.#world = world
    this.memberId = memberId
    this.#processId = processId
    this.#port = port
  }

  /**
   * Runs its assigned tasks. Releases tasks at once when asked to, and confirms it with the next
   * heartbeat.
   */
  async beat(parts: Partial<StreamsHeartbeatRequest> = {}): Promise<StreamsHeartbeatResponse> {
    const joins = this.epoch === 0
    const request = {
      groupId: GROUP,
      memberId: this.memberId,
      memberEpoch: this.epoch,
      instanceId: this.instanceId,
      rackId: null,
      clientId: 'client',
      clientHost: '/127.0.0.1',
      rebalanceTimeoutMs: joins ? 60_000 : -1,
      topology: joins ? this.topology : null,
      owned: this.tasks,
      processId: joins ? this.#processId : null,
      userEndpoint: joins && this.#port !== undefined ? { host: 'host', port: this.#port } : null,
      clientTags: joins ? [] : null,
      taskOffsets: null,
      taskEndOffsets: null,
      endpointEpoch: this.endpointEpoch,
      shutdownApplication: false,
      ...parts,
    }
    const response = await this.#world.groups.streams.heartbeat(request, this.create)
    this.epoch = response.memberEpoch
    this.tasks = response.tasks ?? this.tasks
    this.endpointEpoch = response.endpointEpoch
    return response
  }

  /** In the form 'subtopology/partition'. */
  get active(): string[] {
    return tasksByRole(this.tasks).activeTasks.flatMap(({ subtopologyId, partitions }) =>
      partitions.map((partition) => `${subtopologyId}/${partition}`),
    )
  }

  get standby(): string[] {
    return tasksByRole(this.tasks).standbyTasks.flatMap(({ subtopologyId, partitions }) =>
      partitions.map((partition) => `${subtopologyId}/${partition}`),
    )
  }
}

/** Sends heartbeats from all clients in turn, until none of them receives new tasks. */
export async function settle(...clients: readonly StreamsClient[]): Promise<void> {
  for (let isNews = true; isNews;) {
    isNews = false
    for (const client of clients) {
      const epoch = client.epoch
      const { tasks } = await client.beat()
      if (tasks !== undefined || client.epoch !== epoch) isNews = true
    }
  }
}
