import type { Clock, Timer } from '../../env/env.ts'
import type { BrokerImage, PartitionImage } from '../metadata/image.ts'
import type { Partition } from './partition.ts'

/** How long a replica keeps its role after the metadata has named another leader. */
const HANDOVER_MS = 2_000
/** How long the old leader waits for the rest, once its successor has the whole log. */
const REST_MS = 250
const LOOK_MS = 2

export interface HandoversOptions {
  readonly clock: Clock
  readonly brokerId: number
  readonly registered: (brokerId: number) => BrokerImage | undefined
  /** Reports whether the leader of a followed partition still answers its fetches. */
  readonly isServed: (partition: Partition) => boolean
}

interface Handover {
  /** The metadata that first named another leader. */
  readonly image: PartitionImage
  /** Gives the partition its role from the latest metadata. */
  readonly apply: () => void
  untilMs: number
  /** Exists once somebody waits for the end. */
  ended?: PromiseWithResolvers<void>
}

/**
 * Delays the new roles when a leader that still runs is replaced. That leader refuses clients at
 * once, and serves its followers until they have its log and its producers their answers. They
 * fetch from it until it refuses them. To all other rules, these replicas merely learn late.
 */
export class Handovers {
  readonly #options: HandoversOptions
  readonly #open = new Map<Partition, Handover>()
  readonly #takeovers = new Set<Partition>()
  #timer: Timer | undefined
  #applying: Partition | undefined

  constructor(options: HandoversOptions) {
    this.#options = options
  }

  /** Returns true if the partition keeps its role for now. `apply` is called afterwards. */
  delays(partition: Partition, image: PartitionImage, apply: () => void): boolean {
    const { clock, brokerId } = this.#options
    if (!this.#open.has(partition)) {
      if (partition === this.#applying || !this.#isPlanned(partition, image)) return false
      if (partition.isLeader) partition.handOver(image.leaderId)
      const handover = { image, apply, untilMs: clock.monotonicMs() + HANDOVER_MS }
      if (this.#isComplete(partition, handover)) return false
      this.#open.set(partition, handover)
      this.#timer ??= clock.after(LOOK_MS, () => this.#look())
    }
    if (image.leaderId === brokerId) this.#takeovers.add(partition)
    return true
  }

  get hasTakeovers(): boolean {
    return this.#takeovers.size > 0
  }

  /** While this broker is about to lead the partition, returns a promise that resolves afterwards. */
  whenTakenOver(partition: Partition): Promise<void> | undefined {
    return this.#takeovers.has(partition) ? this.#whenEnded(partition) : undefined
  }

  /** Resolves when the handovers that have begun by now are over. */
  async whenOver(): Promise<void> {
    for (const partition of [...this.#open.keys()]) await this.#whenEnded(partition)
  }

  stop(): void {
    this.#timer?.cancel()
    for (const { ended } of this.#open.values()) ended?.resolve()
    this.#open.clear()
    this.#takeovers.clear()
  }

  #whenEnded(partition: Partition): Promise<void> | undefined {
    const handover = this.#open.get(partition)
    if (handover === undefined) return undefined
    handover.ended ??= Promise.withResolvers()
    return handover.ended.promise
  }

  /** Producers cannot write to internal and mirrored topics, so those have nothing to wait for. */
  #isPlanned(partition: Partition, image: PartitionImage): boolean {
    const { brokerId, registered } = this.#options
    if (image.leaderId === partition.leaderId || partition.internal) return false
    if (partition.mirrored?.()?.state === 'copying' || !this.#mayGoOn(partition)) return false
    const isInSync = image.inSyncReplicas.includes(brokerId)
    if (!partition.isLeader) return isInSync || partition.isElectable
    if (image.leaderId === -1 || !partition.hasFollowers || partition.isComparing) return false
    // After a failover it is out of the ISR, and may be in service again by the time it learns that.
    const isLeaving =
      !image.replicas.includes(brokerId) || registered(brokerId)?.inControlledShutdown
    return isInSync || isLeaving === true
  }

  /** A broker that stops is fenced too, but waits for its followers before it exits. */
  #mayGoOn({ closed, log, leaderId }: Partition): boolean {
    const leader = this.#options.registered(leaderId)
    if (closed || log.failed !== undefined || leader === undefined) return false
    return !leader.fenced || leader.inControlledShutdown
  }

  #isComplete(partition: Partition, handover: Handover): boolean {
    const { clock, brokerId, isServed } = this.#options
    if (!partition.isLeader) return !isServed(partition)
    const { log, leaderState, truncation, highWatermark } = partition
    const endOffset = log.appends.isStalled ? partition.durableOffset : log.logEndOffset
    const endAt = (id: number) =>
      Math.max(highWatermark, leaderState.remote?.find(id)?.fetchOffset ?? -1)
    const { leaderId, inSyncReplicas } = handover.image
    // Without acks=1 no record is at stake, but truncating thousands of logs takes far longer.
    if (endAt(leaderId) < endOffset) return false
    truncation.noteHandedOver()
    handover.untilMs = Math.min(handover.untilMs, clock.monotonicMs() + REST_MS)
    // A producer would send a refused batch again, and the successor would store it twice.
    if (partition.hasOpenAcks) return false
    // The successor may be replaced at once, as when all brokers stop together.
    return inSyncReplicas.every((id) => id === brokerId || endAt(id) >= endOffset)
  }

  #look(): void {
    const { clock } = this.#options
    const nowMs = clock.monotonicMs()
    for (const [partition, handover] of this.#open) {
      const waits = this.#mayGoOn(partition) && !this.#isComplete(partition, handover)
      if (waits && nowMs < handover.untilMs) continue
      this.#open.delete(partition)
      this.#takeovers.delete(partition)
      this.#applying = partition
      handover.apply()
      this.#applying = undefined
      handover.ended?.resolve()
    }
    this.#timer = this.#open.size > 0 ? clock.after(LOOK_MS, () => this.#look()) : undefined
  }
}
