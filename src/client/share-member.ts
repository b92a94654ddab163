import { ErrorCode, randomUuid } from '#protocol'
import type { Timer } from '../env/env.ts'
import { throwIfError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'

/** The partitions that a member may read, by topic id. */
export type ShareAssignment = ReadonlyMap<string, readonly number[]>

export interface ShareMemberOptions {
  readonly groupId: string
  readonly topics: readonly string[]
  /** Returns the shortest interval between heartbeats, even if the coordinator asks for less. */
  readonly minHeartbeatMs?: (() => number) | undefined
  /** Called after each heartbeat, whether the assignment has changed or not. */
  readonly onAssignment: (assignment: ShareAssignment) => void
  /** Called if heartbeats have failed for good. */
  readonly onFailure: (error: Error) => void
}

/** Member epochs with a special meaning. */
const JOINING = 0
const LEAVING = -1

const LOST_MEMBERSHIP: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.FENCED_MEMBER_EPOCH,
])

/** A member of a share group (KIP-932). It joins again if the coordinator has removed it. */
export class ShareMember {
  readonly memberId: string
  readonly #client: KafkaClient
  readonly #options: ShareMemberOptions
  #epoch = JOINING
  #assignment: ShareAssignment = new Map()
  /** The latest heartbeat, with its retries. Never rejects. */
  #heartbeat: Promise<void> | undefined
  #timer: Timer | undefined
  #hasLeft = false

  constructor(client: KafkaClient, options: ShareMemberOptions) {
    this.#client = client
    this.#options = options
    this.memberId = randomUuid(client.world.random)
  }

  /** Sends a heartbeat at once, which joins the group or lets the coordinator find partitions. */
  refresh(): Promise<void> {
    const before = this.#heartbeat
    this.#timer?.cancel()
    this.#heartbeat = (async () => {
      await before
      this.#timer?.cancel()
      await this.#beat()
    })()
    return this.#heartbeat
  }

  /** Tries once to leave the group. If that fails, the member stays until its session ends. */
  async leave(): Promise<void> {
    this.#hasLeft = true
    this.#timer?.cancel()
    // Wait for the heartbeat in flight, which would rejoin the group if it arrived later.
    await this.#heartbeat
    if (this.#epoch === JOINING) return
    const response = await this.#send(LEAVING, null)
    if (!LOST_MEMBERSHIP.has(response.errorCode)) throwIfError(response)
  }

  async #beat(): Promise<void> {
    try {
      const intervalMs = await this.#client.withRetries(() => this.#tryToBeat())
      if (this.#hasLeft) return
      this.#timer = this.#client.world.clock.after(intervalMs, () => {
        this.#heartbeat = this.#beat()
      })
      this.#options.onAssignment(this.#assignment)
    } catch (error) {
      if (!(error instanceof Error)) throw error
      this.#options.onFailure(error)
    }
  }

  /** Sends a heartbeat, and returns the time until the next one. */
  async #tryToBeat(): Promise<number> {
    if (this.#hasLeft) return 0
    // Each heartbeat has the subscription and so gets the assignment, in case a response was lost.
    const response = await this.#send(this.#epoch, [...this.#options.topics])
    if (this.#epoch !== JOINING && LOST_MEMBERSHIP.has(response.errorCode)) {
      this.#epoch = JOINING
      return this.#tryToBeat()
    }
    throwIfError(response)
    this.#epoch = response.memberEpoch
    const topics = response.assignment?.topicPartitions
    if (topics !== undefined) {
      this.#assignment = new Map(topics.map(({ topicId, partitions }) => [topicId, partitions]))
    }
    return Math.max(response.heartbeatIntervalMs, this.#options.minHeartbeatMs?.() ?? 0)
  }

  #send(memberEpoch: number, subscribedTopicNames: string[] | null) {
    const { groupId } = this.#options
    const request = { groupId, memberId: this.memberId, memberEpoch, subscribedTopicNames }
    return this.#client.sendToCoordinator(groupId, 'ShareGroupHeartbeat', request)
  }
}
