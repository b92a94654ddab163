import type { GroupRules } from '../../../config/like/rules/groups.ts'
import type { Clock } from '../../../env/env.ts'
import { within } from '../../../env/pause.ts'
import type { CoordinatorTopic } from '../../coordinator/coordinator-topic.ts'
import type { CreateOwnTopics, OwnTopic } from '../../coordinator/internal-topics.ts'
import type { GroupCoordinatorShard } from '../group-coordinator-shard.ts'
import type { GroupRecord } from '../group-records.ts'
import { requireValidStreamsHeartbeat } from '../heartbeat-checks.ts'
import { TOPIC_CREATION_WAIT_MS } from '../limits.ts'
import type {
  StreamsGroupDescription,
  StreamsHeartbeatRequest,
  StreamsHeartbeatResponse,
} from './streams-requests.ts'
import { StatusCode } from './streams-topics.ts'

type Failures = ReadonlyMap<string, string>
const NO_FAILURES: Failures = new Map()

/** The coordinator's interface for streams groups (KIP-1071). Methods throw `KafkaError`. */
export class StreamsGroups {
  readonly #groups: CoordinatorTopic<GroupCoordinatorShard, GroupRecord>
  readonly #clock: Clock
  readonly #rules: GroupRules
  /**
   * The running attempt to create internal topics, by group. Members that join together share it.
   */
  readonly #creations = new Map<string, Promise<Failures>>()

  constructor(
    groups: CoordinatorTopic<GroupCoordinatorShard, GroupRecord>,
    clock: Clock,
    rules: GroupRules,
  ) {
    this.#rules = rules
    this.#groups = groups
    this.#clock = clock
  }

  /**
   * Handles a heartbeat. Internal topics are created before the response, so that the
   * member gets its tasks at once. In Kafka it has to wait for its next heartbeat.
   */
  async heartbeat(
    request: StreamsHeartbeatRequest,
    create: CreateOwnTopics,
  ): Promise<StreamsHeartbeatResponse> {
    requireValidStreamsHeartbeat(request)
    const { groupId, memberEpoch } = request
    const missing =
      memberEpoch < 0
        ? []
        : await this.#groups.read(groupId, (shard) => shard.streams.missingTopics(request))
    const beat = () => this.#groups.run(groupId, (shard) => shard.streams.heartbeat(request))
    const early = this.#rules.createsStreamsTopicsFirst ? undefined : await beat()
    const failures =
      missing.length === 0 ? NO_FAILURES : await this.#created(groupId, missing, create)
    const response = early ?? (await beat())
    return failures.size === 0 ? response : withFailures(response, failures)
  }

  /** Describes a streams group. Returns undefined if there is none with this id. */
  async describe(groupId: string): Promise<StreamsGroupDescription | undefined> {
    return this.#groups.read(groupId, (shard) => shard.streams.describe(groupId))
  }

  /**
   * Creates internal topics. Resolves when the attempt ends, or without failures after a time
   * limit, while the attempt continues.
   */
  async #created(
    groupId: string,
    topics: readonly OwnTopic[],
    create: CreateOwnTopics,
  ): Promise<Failures> {
    let creation = this.#creations.get(groupId)
    if (creation === undefined) {
      creation = create(topics).finally(() => this.#creations.delete(groupId))
      this.#creations.set(groupId, creation)
    }
    return within(this.#clock, TOPIC_CREATION_WAIT_MS, creation, () => NO_FAILURES)
  }
}

/** Adds the reasons why topics could not be created to the status that members receive. */
function withFailures(
  response: StreamsHeartbeatResponse,
  failures: Failures,
): StreamsHeartbeatResponse {
  const reasons = [...failures].slice(0, 3).map(([topic, reason]) => `${topic} (${reason})`)
  return {
    ...response,
    status: response.status.map((status) =>
      status.statusCode === StatusCode.missingInternalTopics
        ? {
            ...status,
            statusDetail: `${status.statusDetail}; Creation failed: ${reasons.join(', ')}.`,
          }
        : status,
    ),
  }
}
