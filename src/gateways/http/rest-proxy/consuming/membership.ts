import { errorText } from '../../../../base/error-text.ts'
import type { Committer } from '../../../../client/committed-offsets.ts'
import { GroupMember } from '../../../../client/group-member.ts'
import type { KafkaClient } from '../../../../client/kafka-client.ts'
import type { TopicPartition } from '../../../../client/topic-partition.ts'
import type { Timer } from '../../../../env/env.ts'
import { pause, within } from '../../../../env/pause.ts'

const LOOK_AGAIN_MS = 3_000
/** How long a member that leaves waits for the id that it has asked for, and in which steps. */
const ID_WAIT = { limitMs: 2_000, stepMs: 10 }

export interface RebalanceListener {
  /** Called before each rejoin, as the last chance to commit. It must not reject. */
  revoking(): Promise<void>
  /** `isContinuous` is true if no other member can have had the partitions that stay assigned. */
  assigned(partitions: readonly TopicPartition[], isContinuous: boolean): void
}

/** Keeps an instance in its group. It rejoins without a poll, so that others need not wait. */
export class Membership {
  readonly #client: KafkaClient
  readonly #member: GroupMember
  readonly #listener: RebalanceListener
  #topics: readonly string[] = []
  #joining: Promise<void> | undefined
  #mustJoinAgain = false
  /** Why the last attempt to join failed. It is cleared when `settled` has reported it. */
  #failure: Error | undefined
  #hasLeft = false
  #timer: Timer | undefined

  constructor(client: KafkaClient, groupId: string, listener: RebalanceListener) {
    this.#client = client
    this.#listener = listener
    const onRebalance = () => this.#join()
    this.#member = new GroupMember(client, groupId, { isProxy: true, onRebalance })
    this.#lookAgainLater()
  }

  get topics(): readonly string[] {
    return this.#topics
  }

  get committer(): Committer {
    return this.#member.committer
  }

  /** False during a rebalance, when the partitions may go to other members. */
  get isStable(): boolean {
    return this.#joining === undefined && !this.#member.mustJoin
  }

  /** Sets the topics. Rejoins if they have changed, or if their partitions have. */
  async update(topics: readonly string[]): Promise<void> {
    const isSame = topics.join() === this.#topics.join()
    this.#topics = topics
    if (!isSame || (this.isStable && (await this.#member.hasStaleAssignment()))) this.#join()
  }

  /** Resolves when the member has joined, or after `limitMs`. Rejects if it could not. */
  async settled(limitMs: number): Promise<void> {
    if (this.#joining === undefined && this.#member.mustJoin && !this.#failure) this.#join()
    if (this.#joining) await within(this.#client.world.clock, limitMs, this.#joining, () => 0)
    const failure = this.#failure
    this.#failure = undefined
    if (failure !== undefined) throw failure
  }

  hurry(): void {
    this.#member.hurry()
  }

  async leave(): Promise<void> {
    this.#hasLeft = true
    this.#timer?.cancel()
    // The group waits for each member that was given an id, and only with that id can it leave.
    for (let waitedMs = 0; waitedMs < ID_WAIT.limitMs; waitedMs += ID_WAIT.stepMs) {
      if (this.#joining === undefined || this.committer.memberId !== '') break
      await pause(this.#client.world.clock, ID_WAIT.stepMs)
    }
    // Closing comes first, or a waiting JoinGroup would be retried as a new member.
    this.#member.close()
    return this.#member.leave()
  }

  /** Only the leader can assign new partitions, so it looks for them also while nobody polls it. */
  #lookAgainLater(): void {
    this.#timer = this.#client.world.clock.after(LOOK_AGAIN_MS, async () => {
      // A failure is repeated by the next poll, which reports it.
      await Promise.allSettled([this.update(this.#topics)])
      if (!this.#hasLeft && !this.#client.isClosed) this.#lookAgainLater()
    })
  }

  #join(): void {
    if (this.#hasLeft) return
    this.#mustJoinAgain = true
    this.#failure = undefined
    this.#joining ??= this.#joinWhileNeeded()
  }

  async #joinWhileNeeded(): Promise<void> {
    try {
      while (this.#mustJoinAgain) {
        await this.#listener.revoking()
        this.#mustJoinAgain = false
        const [before, topics] = [this.committer, new Set(this.#topics)]
        const partitions = await this.#member.join([...topics])
        if (this.#hasLeft) break
        const { memberId, generationId = 0 } = this.committer
        const missed = generationId - 1 - (before.generationId ?? 0)
        // kafkajs assigns its own topics to all members.
        const own = partitions.filter(({ topic }) => topics.has(topic))
        this.#listener.assigned(own, memberId === before.memberId && missed <= 0)
      }
    } catch (error) {
      if (!this.#hasLeft)
        this.#failure = error instanceof Error ? error : new Error(errorText(error))
    }
    this.#joining = undefined
  }
}
