import {
  ErrorCode,
  KafkaError,
  readConsumerProtocolAssignment,
  readConsumerProtocolSubscription,
  Writer,
  writeConsumerProtocolAssignment,
  writeConsumerProtocolSubscription,
} from '#protocol'
import {
  type Assignment,
  difference,
  NOTHING_ASSIGNED,
} from '../../../../src/broker/group/assignment.ts'
import type { SyncRequest } from '../../../../src/broker/group/classic/classic-requests.ts'
import type { JoinResponse } from '../../../../src/broker/group/classic/classic-responses.ts'
import { withTopicIds } from '../../../../src/broker/group/consumer/embedded-protocol.ts'
import type { MemberProtocol } from '../../../../src/broker/group/member.ts'
import { GROUP, type GroupWorld, REBALANCE_MS, SESSION_MS } from './group-world.ts'

const VERSION = 1

/**
 * A consumer with the classic protocol, which also acts as group leader. It sends one request at a
 * time; requests may be parked.
 */
export class ClassicClient {
  readonly instanceId: string | null
  /**
   * An eager consumer revokes all partitions before it joins, a cooperative one only those taken
   * from it.
   */
  readonly isEager: boolean
  readonly topics: readonly string[]
  readonly #world: GroupWorld
  memberId = ''
  generation = -1
  owned: Assignment = NOTHING_ASSIGNED
  /** Error code of the last response. */
  code: ErrorCode = ErrorCode.NONE
  /** Number of answered JoinGroups. */
  joins = 0
  #mustJoin = true
  #isWaiting = false

  constructor(
    world: GroupWorld,
    topics: readonly string[],
    { instanceId = null, isEager = false }: { instanceId?: string | null; isEager?: boolean } = {},
  ) {
    this.#world = world
    this.topics = topics
    this.instanceId = instanceId
    this.isEager = isEager
  }

  /**
   * Sends a heartbeat, or the request that the last response calls for, unless a request is still
   * pending.
   */
  async step(): Promise<void> {
    if (!this.#isWaiting) {
      this.#isWaiting = true
      this.#next().then((code) => {
        this.code = code
        this.#isWaiting = false
      })
    }
    await this.#world.clock.settle()
  }

  async #next(): Promise<ErrorCode> {
    try {
      const code = this.#mustJoin ? await this.#join() : await this.#heartbeat()
      if (code === ErrorCode.REBALANCE_IN_PROGRESS) this.#mustJoin = true
      else if (code !== ErrorCode.NONE && code !== ErrorCode.MEMBER_ID_REQUIRED) this.#lose(code)
      return code
    } catch (error) {
      if (error instanceof KafkaError) return error.code
      throw error
    }
  }

  #lose(code: ErrorCode): void {
    this.owned = NOTHING_ASSIGNED
    this.generation = -1
    this.#mustJoin = true
    if (code !== ErrorCode.ILLEGAL_GENERATION) this.memberId = ''
  }

  #heartbeat(): Promise<ErrorCode> {
    return this.#world.heartbeat(this, this.instanceId)
  }

  async #join(): Promise<ErrorCode> {
    if (this.isEager) this.owned = NOTHING_ASSIGNED
    const joined = await this.#world.groups.join({
      groupId: GROUP,
      memberId: this.memberId,
      groupInstanceId: this.instanceId,
      clientId: 'classic',
      clientHost: '/127.0.0.1',
      sessionTimeoutMs: SESSION_MS,
      rebalanceTimeoutMs: REBALANCE_MS,
      protocolType: 'consumer',
      protocols: this.#offers(),
      requireKnownMemberId: true,
      canSkipAssignment: false,
    })
    if (joined.memberId !== '') this.memberId = joined.memberId
    if (joined.errorCode !== ErrorCode.NONE) return joined.errorCode
    this.joins++
    this.generation = joined.generation
    return this.#sync(joined)
  }

  #offers(): MemberProtocol[] {
    const { topicsById } = this.#world.metadata.current
    const ownedPartitions = [...this.owned].flatMap(([topicId, partitions]) => {
      const topic = topicsById.get(topicId)?.name
      return topic === undefined ? [] : [{ topic, partitions }]
    })
    const metadata = written((writer) =>
      writeConsumerProtocolSubscription(
        writer,
        { topics: this.topics, userData: null, ownedPartitions },
        VERSION,
      ),
    )
    return [
      { name: this.isEager ? 'range' : 'cooperative-sticky', metadata },
      { name: 'roundrobin', metadata },
    ]
  }

  async #sync(joined: JoinResponse): Promise<ErrorCode> {
    const synced = await this.#world.groups.sync({
      groupId: GROUP,
      memberId: this.memberId,
      groupInstanceId: this.instanceId,
      generation: joined.generation,
      protocolType: joined.protocolType,
      protocolName: joined.protocolName,
      assignments: this.#assignments(joined),
    })
    if (synced.errorCode !== ErrorCode.NONE) return synced.errorCode
    const bytes = synced.assignment
    const { assignedPartitions } = readConsumerProtocolAssignment(bytes, 2, bytes.length, VERSION)
    const before = this.owned
    this.owned = withTopicIds(assignedPartitions, this.#world.metadata.current.topicsByName)
    // A member that has revoked partitions rejoins, so that others get them.
    this.#mustJoin = difference(before, this.owned).size > 0
    return ErrorCode.NONE
  }

  /**
   * Assigns the partitions of each topic in turn. A partition that moves is assigned to nobody in
   * the generation in between.
   */
  #assignments({ members }: JoinResponse): SyncRequest['assignments'] {
    const { topicsByName } = this.#world.metadata.current
    const readers = members.map(({ memberId, metadata }) => ({
      memberId,
      said: readConsumerProtocolSubscription(metadata, 2, metadata.length, VERSION),
    }))
    const owners = new Map(
      readers.flatMap(({ memberId, said }) =>
        said.ownedPartitions.flatMap(({ topic, partitions }) =>
          partitions.map((partition) => [`${topic}-${partition}`, memberId] as const),
        ),
      ),
    )
    return readers.map(({ memberId, said }) => {
      const assignedPartitions = said.topics.map((topic) => {
        const all = readers.filter((reader) => reader.said.topics.includes(topic))
        const count = topicsByName.get(topic)?.partitions.length ?? 0
        const partitions = Array.from({ length: count }, (_, partition) => partition).filter(
          (partition) =>
            all[partition % all.length]?.memberId === memberId &&
            (owners.get(`${topic}-${partition}`) ?? memberId) === memberId,
        )
        return { topic, partitions }
      })
      const assignment = written((writer) =>
        writeConsumerProtocolAssignment(writer, { assignedPartitions, userData: null }, VERSION),
      )
      return { memberId, assignment }
    })
  }

  async leave(): Promise<void> {
    await this.#world.leave(this.memberId)
    this.#lose(ErrorCode.UNKNOWN_MEMBER_ID)
  }
}

function written(write: (writer: Writer) => void): Buffer {
  const writer = new Writer()
  writer.int16(VERSION)
  write(writer)
  return Buffer.concat(writer.finish())
}
