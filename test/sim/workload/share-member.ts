import { ErrorCode } from '#protocol'
import { Acknowledge } from '../../../src/broker/share/delivery.ts'
import { keyOf, type Partition } from '../client.ts'
import { type GroupClient, LEAVES, type Membership } from '../group-client.ts'
import type { Outcome } from '../history.ts'
import type { SeededRandom } from '../seeded-random.ts'
import { type GroupMemberOptions, LATE_ONE_IN, REMOVED } from './consumer-member.ts'
import { readBatches } from './read-batches.ts'
import type { Scene } from './scene.ts'

/** Errors of an acknowledgement that certainly had no effect. */
const REFUSED: ReadonlySet<number> = new Set([
  ErrorCode.INVALID_RECORD_STATE,
  ErrorCode.INVALID_SHARE_SESSION_EPOCH,
  ErrorCode.SHARE_SESSION_NOT_FOUND,
])

/** What a member does with records. `undefined`: nothing, so that their lock expires. */
const FATES = [
  ...Array.from({ length: 8 }, () => Acknowledge.accept),
  Acknowledge.reject,
  Acknowledge.release,
  undefined,
] as const

/**
 * A member of a share group (KIP-932): acquires records and acknowledges them. Sometimes it forgets
 * some, leaves, crashes, or hangs and then continues as if nothing had happened.
 */
export class ShareMember {
  readonly #scene: Scene
  readonly #random: SeededRandom
  readonly #options: GroupMemberOptions
  readonly #client: GroupClient
  #lives = 0
  #epoch = 0
  #assigned: readonly Partition[] = []
  /** When the member last received records, or could not read a partition. */
  #lastNewsMs = 0

  constructor(scene: Scene, random: SeededRandom, options: GroupMemberOptions) {
    this.#scene = scene
    this.#random = random
    this.#options = options
    this.#client = scene.groupClient(options.name, random)
  }

  async run(): Promise<void> {
    while (!this.#scene.isEnding) {
      await this.#step()
      if (this.#random.oneIn(80)) await this.#misbehave()
    }
    await this.#leave()
  }

  /**
   * Joins the group when all others have left, and accepts records until there were none for
   * `quietMs`.
   */
  async finish(quietMs: number): Promise<void> {
    const { world } = this.#scene
    this.#lastNewsMs = world.nowMs
    while (world.nowMs < this.#lastNewsMs + quietMs) await this.#step()
    await this.#leave()
  }

  async #step(): Promise<void> {
    await this.#beat()
    if (this.#assigned.length === 0) this.#lastNewsMs = this.#scene.world.nowMs
    for (const partition of this.#assigned) {
      for (const [key, offsets] of await this.#acquire(partition)) {
        if (this.#random.oneIn(5)) await this.#scene.pause(this.#random, 500)
        await this.#settle(key, offsets)
      }
    }
    await this.#scene.pause(this.#random, 200)
  }

  get #membership(): Membership {
    const { name, group, topic, topicId } = this.#options
    return { group, topic, topicId, memberId: `${name}.${this.#lives}`, epoch: this.#epoch }
  }

  async #beat(): Promise<void> {
    const response = await this.#scene.attempt(() => this.#client.shareHeartbeat(this.#membership))
    if (response === undefined || this.#random.oneIn(LATE_ONE_IN)) return
    const { errorCode, epoch, assigned } = response
    if (REMOVED.has(errorCode)) this.#forget()
    if (errorCode === ErrorCode.NOT_COORDINATOR) {
      await this.#scene.attempt(() => this.#client.findCoordinator(this.#options.group))
    }
    if (errorCode !== ErrorCode.NONE) return
    this.#epoch = epoch
    this.#assigned = assigned ?? this.#assigned
  }

  /** Returns the offsets of the acquired records by partition. */
  async #acquire(partition: Partition): Promise<ReadonlyMap<Partition, readonly number[]>> {
    const { world, recorder } = this.#scene
    const invokedAtMs = world.nowMs
    const maxWaitMs = this.#random.below(300)
    const acquired = new Map<Partition, readonly number[]>()
    const response = await this.#scene.attempt(() =>
      this.#client.shareFetch(this.#membership, partition, maxWaitMs),
    )
    if (response?.errorCode !== ErrorCode.NONE) this.#lastNewsMs = world.nowMs
    for (const { partitionIndex, errorCode, records, acquiredRecords } of response?.partitions ??
      []) {
      if (errorCode !== ErrorCode.NONE) this.#lastNewsMs = world.nowMs
      const offsets = readBatches(records, 0)
        .records.map(({ offset }) => offset)
        .filter((offset) =>
          acquiredRecords.some(
            (range) => range.firstOffset <= offset && offset <= range.lastOffset,
          ),
        )
      if (offsets.length === 0) continue
      this.#lastNewsMs = world.nowMs
      const from = { topic: partition.topic, index: partitionIndex }
      acquired.set(from, offsets)
      const { group } = this.#options
      recorder.add(this.#process, invokedAtMs, 'ok', {
        action: 'acquire',
        group,
        key: keyOf(from),
        offsets,
      })
    }
    return acquired
  }

  /** A member that has crashed continues under another name. */
  get #process(): string {
    return this.#membership.memberId
  }

  async #settle(partition: Partition, offsets: readonly number[]): Promise<void> {
    const { world, recorder, isEnding } = this.#scene
    const fates = offsets.map((offset) => ({
      offset,
      type: isEnding ? Acknowledge.accept : this.#random.pick(FATES),
    }))
    const batches = fates.flatMap(({ offset, type }) =>
      type === undefined
        ? []
        : [{ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] }],
    )
    if (batches.length === 0) return
    const process = this.#process
    const invokedAtMs = world.nowMs
    const code = await this.#scene.attempt(() =>
      this.#client.shareAcknowledge(this.#membership, partition, batches),
    )
    const outcome = outcomeOf(code)
    const { group } = this.#options
    const add = (isDone: boolean, types: readonly (number | undefined)[]) => {
      const settled = fates.filter(({ type }) => types.includes(type))
      if (settled.length === 0) return
      recorder.add(process, invokedAtMs, outcome, {
        action: 'settle',
        group,
        key: keyOf(partition),
        offsets: settled.map(({ offset }) => offset),
        isDone,
      })
    }
    add(true, [Acknowledge.accept, Acknowledge.reject])
    add(false, [Acknowledge.release])
  }

  async #misbehave(): Promise<void> {
    const kind = this.#random.pick(['leave', 'crash', 'hang'] as const)
    if (kind === 'leave') return this.#leave()
    if (kind === 'hang') {
      return this.#scene.world.sleep(this.#random.between(1, this.#options.maxHangMs))
    }
    this.#client.close()
    this.#forget()
    this.#lives++
  }

  async #leave(): Promise<void> {
    const membership = { ...this.#membership, epoch: LEAVES }
    await this.#scene.attempt(() => this.#client.shareHeartbeat(membership))
    this.#forget()
  }

  #forget(): void {
    this.#epoch = 0
    this.#assigned = []
  }
}

function outcomeOf(code: number | undefined): Outcome {
  if (code === undefined) return 'info'
  if (code === ErrorCode.NONE) return 'ok'
  return REFUSED.has(code) ? 'fail' : 'info'
}
