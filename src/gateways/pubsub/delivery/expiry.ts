import { HOUR_MS } from '../../../config/keys/row.ts'
import type { Timer } from '../../../env/env.ts'
import type { StoredSubscription } from '../stored.ts'
import type { DeliveryContext } from './context.ts'

/** How far the stored time of the last use may lag. The shortest expiration takes a day. */
const MAX_LAG_MS = HOUR_MS
const RETRY_MS = 1_000

/** Deletes snapshots at their time, and subscriptions that nobody has used for their ttl. */
export class Expiry {
  readonly #context: DeliveryContext
  readonly #beforeSweep: () => void
  /** When each subscription was last used through this node, by its id. */
  readonly #usedMs = new Map<string, number>()
  #timer: Timer | undefined
  #dueMs = Number.POSITIVE_INFINITY
  #isSweeping = false
  #isClosed = false

  constructor(context: DeliveryContext, beforeSweep: () => void) {
    this.#context = context
    this.#beforeSweep = beforeSweep
    const { subscriptions, snapshots } = context.store
    snapshots.watch((_name, now) => this.#sweepAt(now?.expireMs))
    subscriptions.watch((_name, now, before) => {
      if (before !== undefined && before.id !== now?.id) this.#usedMs.delete(before.id)
      this.#sweepAt(now && this.#endOf(now))
    })
  }

  used({ id, activeMs, ttlMs }: StoredSubscription): void {
    if (ttlMs === undefined) return
    const nowMs = this.#context.clock.now()
    this.#usedMs.set(id, nowMs)
    if (nowMs - activeMs > MAX_LAG_MS) void this.#sweep()
  }

  /** Forgets all times after a restore, which may have set the clock back. */
  restored(): void {
    this.#timer?.cancel()
    this.#dueMs = Number.POSITIVE_INFINITY
    this.#usedMs.clear()
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #endOf({ id, activeMs, ttlMs }: StoredSubscription): number {
    return Math.max(activeMs, this.#usedMs.get(id) ?? 0) + (ttlMs ?? Number.POSITIVE_INFINITY)
  }

  #sweepAt(dueMs = Number.POSITIVE_INFINITY): void {
    if (dueMs >= this.#dueMs || this.#isClosed) return
    const { clock } = this.#context
    this.#timer?.cancel()
    this.#dueMs = dueMs
    // The timer runs for an hour at most, so that a change of the wall clock is noticed.
    this.#timer = clock.after(Math.max(0, Math.min(dueMs - clock.now(), HOUR_MS)), () => {
      this.#dueMs = Number.POSITIVE_INFINITY
      if (clock.now() < dueMs) this.#sweepAt(dueMs)
      else void this.#sweep()
    })
  }

  async #sweep(): Promise<void> {
    if (this.#isSweeping || this.#isClosed) return
    this.#isSweeping = true
    const { store, clock, backlogs, env } = this.#context
    let earliestMs = 0
    try {
      for (const each of await store.change(() => this.#decide())) {
        const fields = { subscription: each.name, ttlMs: each.ttlMs }
        env.logger.warn(fields, 'an unused subscription has expired, with any messages that it had')
        await backlogs.groups.delete(each)
      }
    } catch (err) {
      env.logger.debug({ err }, 'cannot expire subscriptions and snapshots')
      earliestMs = clock.now() + RETRY_MS
    }
    this.#isSweeping = false
    for (const { expireMs } of store.snapshots.all()) this.#sweepAt(Math.max(earliestMs, expireMs))
    for (const subscription of store.subscriptions.all()) {
      this.#sweepAt(Math.max(earliestMs, this.#endOf(subscription)))
    }
  }

  #decide() {
    const { store, clock } = this.#context
    const { subscriptions, snapshots } = store
    this.#beforeSweep()
    const nowMs = clock.now()
    const records = snapshots
      .all()
      .filter(({ expireMs }) => expireMs <= nowMs)
      .map(({ name }) => snapshots.remove(name))
    const expired: StoredSubscription[] = []
    for (const subscription of subscriptions.all()) {
      const activeMs = this.#usedMs.get(subscription.id) ?? 0
      if (this.#endOf(subscription) <= nowMs) {
        expired.push(subscription)
        records.push(subscriptions.remove(subscription.name))
      } else if (activeMs - subscription.activeMs > MAX_LAG_MS / 2) {
        records.push(subscriptions.put({ ...subscription, activeMs }))
      }
    }
    return { records, result: expired }
  }
}
