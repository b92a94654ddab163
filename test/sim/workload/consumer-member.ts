import { ErrorCode } from '#protocol'
import { keyOf, type Partition } from '../client.ts'
import { type GroupClient, LEAVES, type Membership } from '../group-client.ts'
import type { SeededRandom } from '../seeded-random.ts'
import { Member } from './member.ts'
import type { Scene } from './scene.ts'

/** Errors after which the member has to rejoin. */
export const REMOVED: ReadonlySet<number> = new Set([
  ErrorCode.FENCED_MEMBER_EPOCH,
  ErrorCode.UNKNOWN_MEMBER_ID,
])

/** One in so many heartbeat responses is dropped, as librdkafka does when they come late. */
export const LATE_ONE_IN = 8

export interface GroupMemberOptions {
  readonly name: string
  readonly group: string
  readonly topic: string
  readonly topicId: string
  /** Maximum time for which the member sometimes hangs: longer than its session lasts. */
  readonly maxHangMs: number
}

interface Received {
  readonly epoch: number
  readonly assigned: readonly Partition[]
}

/**
 * A member of a consumer group with the new protocol (KIP-848): reads the partitions that the
 * broker assigns, and commits. Sometimes it leaves, crashes, or hangs and then continues as if
 * nothing had happened. It drops some responses, and reports its old assignment until it has taken
 * up a new one.
 */
export class ConsumerMember {
  readonly #scene: Scene
  readonly #random: SeededRandom
  readonly #options: GroupMemberOptions
  readonly #client: GroupClient
  /** Reads and commits. */
  readonly #reader: Member
  #lives = 0
  #epoch = 0
  #owned: readonly Partition[] = []
  /** The latest assignment that it has received, and the one that it is taking up. */
  #received: Received | undefined
  #takingUp: Received | undefined
  /** When it sent the latest heartbeat that was accepted. */
  #acceptedAtMs = 0
  /** True if the next heartbeat has to contain everything. */
  #hasNews = true
  readonly #positions = new Map<string, number>()

  constructor(scene: Scene, random: SeededRandom, options: GroupMemberOptions) {
    const { name, group } = options
    this.#scene = scene
    this.#random = random
    this.#options = options
    this.#client = scene.groupClient(name, random)
    this.#reader = new Member(scene, random, name, group)
  }

  async run(): Promise<void> {
    while (!this.#scene.isEnding) {
      await this.#step()
      if (this.#random.oneIn(80)) await this.#misbehave()
    }
    await this.#leave()
  }

  /** Joins the group when all others have left, and reads each partition up to its end. */
  async finish(ends: ReadonlyMap<string, number>): Promise<void> {
    const isAtEnd = () =>
      [...ends].every(([key, end]) => end === 0 || (this.#positions.get(key) ?? 0) >= end)
    while (!isAtEnd()) await this.#step()
    await this.#leave()
  }

  async #step(): Promise<void> {
    await this.#beat()
    if (this.#random.oneIn(2)) this.#takeUp()
    for (const partition of this.#owned) {
      const { group, memberId } = this.#membership
      const committer = { group, memberId, generation: this.#epoch }
      await this.#reader.advance(committer, partition, this.#positions)
    }
    await this.#scene.pause(this.#random, 300)
  }

  get #membership(): Membership {
    const { name, group, topic, topicId } = this.#options
    return { group, topic, topicId, memberId: `${name}.${this.#lives}`, epoch: this.#epoch }
  }

  async #beat(): Promise<void> {
    const invokedAtMs = this.#scene.world.nowMs
    // Clients also send everything after they have reconnected.
    const owned = this.#hasNews || this.#random.oneIn(4) ? this.#owned : undefined
    const membership = this.#membership
    const response = await this.#scene.attempt(() =>
      this.#client.consumerHeartbeat(membership, owned),
    )
    if (this.#random.oneIn(LATE_ONE_IN)) return
    this.#hasNews = response?.errorCode !== ErrorCode.NONE
    if (response === undefined) return
    const { errorCode, epoch, assigned } = response
    if (REMOVED.has(errorCode)) this.#forget()
    if (errorCode === ErrorCode.NOT_COORDINATOR) {
      await this.#scene.attempt(() => this.#client.findCoordinator(this.#options.group))
    }
    if (errorCode !== ErrorCode.NONE) return
    this.#epoch = epoch
    this.#acceptedAtMs = invokedAtMs
    if (assigned !== undefined) this.#received = { epoch, assigned }
    this.#takingUp ??= this.#received
  }

  #takeUp(): void {
    if (this.#takingUp !== undefined) this.#own(this.#takingUp)
    if (this.#received === this.#takingUp) this.#received = undefined
    this.#takingUp = undefined
  }

  #own({ epoch, assigned }: Received): void {
    const keys = assigned.map(keyOf)
    this.#hasNews ||= keys.join() !== this.#owned.map(keyOf).join()
    this.#owned = assigned
    for (const key of this.#positions.keys()) if (!keys.includes(key)) this.#positions.delete(key)
    const { group, memberId: member } = this.#membership
    this.#scene.recorder.add(this.#options.name, this.#acceptedAtMs, 'ok', {
      action: 'own',
      protocol: 'consumer',
      group,
      generation: epoch,
      member,
      keys,
    })
  }

  async #misbehave(): Promise<void> {
    const kind = this.#random.pick(['leave', 'crash', 'hang'] as const)
    if (kind === 'leave') return this.#leave()
    if (kind === 'hang') {
      await this.#scene.world.sleep(this.#random.between(1, this.#options.maxHangMs))
      // Continues with its partitions, although they may belong to others by now.
      for (const partition of this.#owned) {
        const { group, memberId, epoch: generation } = this.#membership
        await this.#reader.advance({ group, memberId, generation }, partition, this.#positions)
      }
      return
    }
    this.#client.close()
    this.#forget()
    this.#lives++
  }

  async #leave(): Promise<void> {
    const membership = { ...this.#membership, epoch: LEAVES }
    await this.#scene.attempt(() => this.#client.consumerHeartbeat(membership, undefined))
    this.#forget()
  }

  #forget(): void {
    if (this.#owned.length > 0) this.#own({ epoch: this.#epoch, assigned: [] })
    this.#epoch = 0
    this.#received = undefined
    this.#takingUp = undefined
    this.#hasNews = true
  }
}
