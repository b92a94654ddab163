import { ErrorCode } from '#protocol'
import { hasCode } from '../../../../client/broker-error.ts'
import type { Committer } from '../../../../client/committed-offsets.ts'
import { describeConsumerGroups } from '../../../../client/group-descriptions.ts'
import { GroupMember } from '../../../../client/group-member.ts'
import type { TopicPartition } from '../../../../client/topic-partition.ts'
import { pause, within } from '../../../../env/pause.ts'
import { RetriableError } from '../../errors.ts'
import { groupOf, SINK_INSTANCE_ID, sinkIn } from '../names.ts'
import type { RunContext } from './run.ts'

/** How often the coordinator is asked whether it has got the first JoinGroup. */
const LOOK_MS = 50
/** The time for leaving the group. A member that has not left ends with its session. */
const LEAVE_MS = 500

/**
 * Keeps a running sink in its group, so that the coordinator refuses to change or delete the
 * group's offsets, as it does for Kafka Connect. The sink reads all its partitions whatever it is
 * assigned. It is a static member (KIP-345), so it replaces a worker that has died at once.
 */
export class SinkMembership {
  readonly #run: RunContext
  readonly #member: GroupMember
  #committer: Committer
  #topics: readonly string[] = []
  /** The join in progress, or the one that has failed. */
  #joining: Promise<void> | undefined
  #hasFailed = false

  constructor(run: RunContext) {
    const groupId = groupOf(run.context.name)
    this.#run = run
    this.#member = new GroupMember(run.client, groupId, {
      isProxy: true,
      instanceId: SINK_INSTANCE_ID,
    })
    this.#committer = { groupId }
  }

  /** The coordinator refuses the commits of a member that it has removed meanwhile (KIP-447). */
  get committer(): Committer {
    return this.#committer
  }

  /**
   * Resolves once the group has this sink as a member that reads these partitions. An empty group
   * ends its first rebalance only after `group.initial.rebalance.delay.ms`, which is not awaited.
   */
  async subscribe(partitions: readonly TopicPartition[]): Promise<void> {
    const { clock } = this.#run.context
    await this.#joining
    const isFirst = this.#topics.length === 0
    this.#topics = [...new Set(partitions.map(({ topic }) => topic))]
    const joining = this.#join()
    if (!isFirst) return joining
    const hasJoined = joining.then(() => true)
    for (let isMember = false; !isMember;) {
      isMember = await Promise.race([
        hasJoined,
        pause(clock, LOOK_MS).then(() => this.#isAwaited()),
      ])
    }
  }

  /**
   * Joins again if the group asks for that. Rejects with `RetriableError` if the sink was outside
   * the group for a time, since its offsets may have been changed then.
   */
  async stay(): Promise<void> {
    if (this.#hasFailed) await this.#joining
    const isDue = this.#member.mustJoin && this.#topics.length > 0 && this.#joining === undefined
    if (isDue) await this.#join()
  }

  /** Never rejects. */
  async leave(): Promise<void> {
    const { clock, logger } = this.#run.context
    // Closing comes first, or a waiting JoinGroup would be retried.
    this.#member.close()
    if (this.#topics.length === 0) return
    await within(clock, LEAVE_MS, this.#member.leave(), () => undefined).catch((err: unknown) =>
      logger.debug({ err }, 'a sink cannot leave its group'),
    )
  }

  #join(): Promise<void> {
    const joining = this.#joinAsSameMember()
    this.#joining = joining
    joining.then(
      () => {
        this.#joining = undefined
      },
      () => {
        this.#hasFailed = true
      },
    )
    return joining
  }

  async #joinAsSameMember(): Promise<void> {
    const { groupId, memberId } = this.#committer
    await this.#member.join(this.#topics)
    const { committer } = this.#member
    if (memberId !== undefined && memberId !== committer.memberId) {
      throw new RetriableError(`The sink was removed from its group ${groupId}.`)
    }
    this.#committer = committer
  }

  /** Reports whether the group has this sink, and waits for further members. */
  async #isAwaited(): Promise<boolean> {
    if (this.#joining === undefined) return true
    try {
      const [group] = await describeConsumerGroups(this.#run.client, [this.#committer.groupId])
      return group?.state === 'PreparingRebalance' && sinkIn(group) !== undefined
    } catch (error) {
      if (hasCode(error, ErrorCode.GROUP_ID_NOT_FOUND)) return false
      throw error
    }
  }
}
