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

export interface GroupMemberOptions {
  readonly name: string
  readonly group: string
  readonly topic: string
  readonly topicId: string
  /** Maximum time for which the member sometimes hangs: longer than its session lasts. */
  readonly maxHangMs: number
}

/**
 * A member of a consumer group with the new protocol (KIP-848): reads the partitions that the
 * broker assigns, and commits. Sometimes it leaves, crashes, or hangs and then continues as if
 * nothing had happened.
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
    const { world, recorder } = this.#scene
    const invokedAtMs = world.nowMs
    const owned = this.#hasNews ? this.#owned : undefined
    const membership = this.#membership
    const response = await this.#scene.attempt(() =>
      this.#client.consumerHeartbeat(membership, owned),
    )
    this.#hasNews = response?.errorCode !== ErrorCode.NONE
    if (response === undefined) return
    const { errorCode, epoch, assigned } = response
    if (REMOVED.has(errorCode)) this.#forget()
    if (errorCode === ErrorCode.NOT_COORDINATOR) {
      await this.#scene.attempt(() => this.#client.findCoordinator(this.#options.group))
    }
    if (errorCode !== ErrorCode.NONE) return
    this.#epoch = epoch
    if (assigned === undefined) return
    const keys = assigned.map(keyOf)
    this.#hasNews = keys.join() !== this.#owned.map(keyOf).join()
    this.#owned = assigned
    for (const key of this.#positions.keys()) if (!keys.includes(key)) this.#positions.delete(key)
    const { group, memberId: member } = membership
    recorder.add(this.#options.name, invokedAtMs, 'ok', {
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
    this.#epoch = 0
    this.#owned = []
    this.#positions.clear()
    this.#hasNews = true
  }
}
