import {
  type ControlPeer,
  type ControlRequest,
  type ControlResponseBody,
  ErrorCode,
  KafkaError,
  requireAccepted,
} from '#protocol'
import { OFFSETS_TOPIC } from '../../config/internal-topics.ts'
import { type Clock, NetworkError } from '../../env/env.ts'
import { endOfTurn } from '../../env/pause.ts'
import { coordinatorPartition } from '../coordinator/java-hash.ts'
import type { MetadataView } from '../metadata/image.ts'
import type { GroupCoordinator } from './group-coordinator.ts'

export interface GroupPositionsOptions {
  readonly clock: Clock
  readonly brokerId: number
  readonly metadata: MetadataView
  readonly groups: GroupCoordinator
  /** Returns a connection to a broker. Throws `NetworkError` while its address is unknown. */
  readonly peer: (brokerId: number) => ControlPeer
}

/** A group's offsets in the requested partitions: -1 for none, and NaN if unknown. */
interface Positions {
  readonly offsets: number[]
  readonly hasMembers: boolean
}

interface PositionsQuery {
  readonly partitions: number[]
  readonly answer: Promise<Positions | undefined>
}

const NO_OFFSET = -1
const TIMEOUT_MS = 2_000

/**
 * Looks up the offsets of a group of any type for partition leaders, at the group's coordinator.
 */
export class GroupPositions {
  readonly #options: GroupPositionsOptions
  /** The queries collected in this turn of the event loop, by topic and group. */
  readonly #questions = new Map<string, PositionsQuery>()

  constructor(options: GroupPositionsOptions) {
    this.#options = options
  }

  /** Resolves to a group's offset (-1 for none), or to undefined if its coordinator cannot tell. */
  async find(
    groupId: string,
    topicId: string,
    partition: number,
  ): Promise<{ offset: number; hasMembers: boolean } | undefined> {
    const key = `${topicId} ${groupId}`
    const { partitions, answer } = this.#questions.getOrInsertComputed(key, () => {
      const gathered: number[] = []
      const asked = endOfTurn(this.#options.clock).then(() => {
        this.#questions.delete(key)
        return this.#ask(groupId, topicId, gathered)
      })
      return { partitions: gathered, answer: asked }
    })
    const at = partitions.push(partition) - 1
    const { offsets = [], hasMembers = false } = (await answer) ?? {}
    const offset = offsets[at] ?? Number.NaN
    return Number.isNaN(offset) ? undefined : { offset, hasMembers }
  }

  /** Answers other brokers. Returns undefined if the message belongs to another module. */
  receive(request: ControlRequest): Promise<ControlResponseBody> | undefined {
    if (request.request !== 'groupPositions') return undefined
    const { groupId, topicId, partitions } = request.groupPositions
    const read = this.#read(groupId ?? '', topicId ?? '', partitions ?? [])
    return read.then((groupPositions) => ({ groupPositions }))
  }

  async #ask(
    groupId: string,
    topicId: string,
    partitions: number[],
  ): Promise<Positions | undefined> {
    const { brokerId, metadata, peer } = this.#options
    const shards = metadata.current.topicsByName.get(OFFSETS_TOPIC)?.partitions
    if (shards === undefined) return { offsets: partitions.map(() => NO_OFFSET), hasMembers: false }
    const coordinatorId = shards[coordinatorPartition(groupId, shards.length)]?.leaderId ?? -1
    if (coordinatorId === -1) return undefined
    try {
      if (coordinatorId === brokerId) return await this.#read(groupId, topicId, partitions)
      const request = { groupPositions: { groupId, topicId, partitions } }
      const response = await peer(coordinatorId).control(request, TIMEOUT_MS)
      requireAccepted(response)
      const { offsets, hasMembers } = response.groupPositions ?? {}
      return { offsets: offsets ?? [], hasMembers: hasMembers ?? false }
    } catch (error) {
      if (error instanceof NetworkError || error instanceof KafkaError) return undefined
      throw error
    }
  }

  async #read(groupId: string, topicId: string, partitions: readonly number[]): Promise<Positions> {
    const { groups, metadata } = this.#options
    const image = metadata.current.topicsById.get(topicId)
    if (image === undefined || partitions.length > image.partitions.length) {
      throw new KafkaError(ErrorCode.UNKNOWN_TOPIC_ID)
    }
    const topic = image.name
    const wanted = partitions.map((partition) => ({ topic, topicId, partition }))
    const committed = await groups.committedOffsets(groupId, wanted)
    const hasMembers = await groups.hasMembers(groupId)
    const offsets = committed.map((each) => Math.max(NO_OFFSET, each?.offset ?? NO_OFFSET))
    if (committed.some((each) => each !== undefined)) return { offsets, hasMembers }
    return {
      offsets: (await this.#ofShareGroup(groupId, topic, partitions)) ?? offsets,
      hasMembers,
    }
  }

  /** Resolves to the start offsets of a share group, or to undefined if there is no such group. */
  async #ofShareGroup(groupId: string, topic: string, partitions: readonly number[]) {
    try {
      const [found] = await this.#options.groups.shares.progress(
        groupId,
        new Map([[topic, partitions]]),
      )
      return found?.partitions.map(({ progress }) =>
        progress instanceof KafkaError ? Number.NaN : progress.startOffset,
      )
    } catch (error) {
      if (error instanceof KafkaError && error.code === ErrorCode.GROUP_ID_NOT_FOUND)
        return undefined
      throw error
    }
  }
}
