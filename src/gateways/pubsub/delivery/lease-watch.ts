import { LeaseOutcome } from '#protocol'
import type { Lease } from '../../../client/leases.ts'
import type { Timer } from '../../../env/env.ts'
import type { StoredSubscription } from '../stored.ts'
import type { DeliveryContext } from './context.ts'

export interface LeaseWatchOptions<Entry> {
  readonly subscription: () => StoredSubscription
  /** Returns whether the end of a lease needs to be noticed now. */
  readonly isUrgent: () => boolean
  readonly ended?: (entries: readonly Entry[]) => void
  /** Called after `ended`, if the watch has learnt of the ends by asking the leaders. */
  readonly checked: () => void
}

const QUICK_PAUSE_MS = 10
const USUAL_PAUSE_MS = 100
const MAX_PAUSE_MS = 400

/**
 * Notices when leases end. The watch is told of those that are settled through this node. For those
 * that expire or are settled elsewhere, it polls their leaders while `isUrgent`.
 */
export class LeaseWatch<Entry extends Lease> {
  readonly #context: DeliveryContext
  readonly #options: LeaseWatchOptions<Entry>
  /** The watched leases, by ack id. */
  readonly entries = new Map<string, Entry>()
  #timer: Timer | undefined
  #pauseMs = USUAL_PAUSE_MS

  constructor(context: DeliveryContext, options: LeaseWatchOptions<Entry>) {
    this.#context = context
    this.#options = options
  }

  /** Schedules a check. Call it when `isUrgent` may have become true. */
  watch(): void {
    if (this.entries.size === 0 || !this.#options.isUrgent()) return
    this.#timer ??= this.#context.machine.after(this.#pauseMs, () => void this.#check())
  }

  settled(ackIds: Iterable<string>): void {
    if (this.entries.size === 0) return
    const ended: Entry[] = []
    for (const ackId of ackIds) {
      const entry = this.entries.get(ackId)
      if (entry === undefined) continue
      this.entries.delete(ackId)
      ended.push(entry)
    }
    if (ended.length > 0) this.#options.ended?.(ended)
  }

  async #check(): Promise<void> {
    const { subscription, isUrgent } = this.#options
    const ackIds = isUrgent() ? [...this.entries.keys()] : []
    const leases = ackIds.length > 0 ? [...this.entries.values()] : []
    const { backlogs } = this.#context
    const outcomes = await backlogs.trySettle(subscription(), leases, { type: 'check' })
    const ended = ackIds.filter(
      (ackId, index) => outcomes?.[index] === LeaseOutcome.stale && this.entries.has(ackId),
    )
    this.#pauseMs = ended.length > 0 ? QUICK_PAUSE_MS : Math.min(MAX_PAUSE_MS, 2 * this.#pauseMs)
    this.#timer = undefined
    this.settled(ended)
    if (ended.length > 0) this.#options.checked()
    this.watch()
  }
}
