import { errorText } from '../../../base/error-text.ts'
import type { Timer } from '../../../env/env.ts'
import type { StoreContext } from './context.ts'
import type { DisconnectedSessions } from './disconnected-sessions.ts'

/** A node waits this long for each node with a lower id before it handles a due session. */
const RANK_MS = 1_500
const RETRY_MS = 1_000

/** Runs work for a session after all earlier work for it. */
export interface Queues {
  /** Whether a connection of this node has the session, or work for it is under way. */
  isBusy(name: string): boolean
  enqueue(name: string, work: () => Promise<void>): void
}

/** Sends wills and deletes sessions when they are due, also for nodes that are gone. */
export class SessionExpiry {
  readonly #context: StoreContext
  readonly #disconnected: DisconnectedSessions
  readonly #queues: Queues
  readonly #timers = new Map<string, Timer>()
  readonly #failed = new Set<string>()
  #isRunning = false

  constructor(context: StoreContext, disconnected: DisconnectedSessions, queues: Queues) {
    this.#context = context
    this.#disconnected = disconnected
    this.#queues = queues
  }

  /** Starts the timers. Call it when the state topic has been read. */
  start(): void {
    this.#isRunning = true
    for (const name of this.#context.table.rows.keys()) this.consider(name)
  }

  stop(): void {
    this.#isRunning = false
    for (const timer of this.#timers.values()) timer.cancel()
    this.#timers.clear()
  }

  nodesChanged(): void {
    const { table, nodes } = this.#context
    for (const [name, { holder }] of table.rows) {
      if (holder !== undefined && nodes.isGone(holder.run)) this.consider(name)
    }
  }

  /** Sets the session's timer anew. Call it when the session has changed or is no longer busy. */
  consider(name: string): void {
    const { clock, machineClock, nodes, table } = this.#context
    this.#timers.get(name)?.cancel()
    this.#timers.delete(name)
    const leftMs = this.#leftMs(name)
    const hasFailed = this.#failed.delete(name)
    if (leftMs === Infinity) return
    const holder = table.rows.get(name)?.holder
    const rank = holder && nodes.isOwn(holder.run) ? 0 : nodes.rank
    const delayMs = leftMs > 0 ? 0 : rank * RANK_MS + (hasFailed ? RETRY_MS : 0)
    const look = () => (leftMs > 0 ? this.consider(name) : this.#expire(name))
    if (leftMs > 0) this.#timers.set(name, clock.after(leftMs, look))
    else if (delayMs > 0) this.#timers.set(name, machineClock.after(delayMs, look))
    else look()
  }

  #leftMs(name: string): number {
    if (!this.#isRunning || this.#queues.isBusy(name)) return Infinity
    return this.#dueInMs(name)
  }

  #dueInMs(name: string): number {
    const { table, nodes, clock } = this.#context
    const row = table.rows.get(name)
    if (row?.holder === undefined) return (row?.dueMs ?? Infinity) - clock.now()
    const { run } = row.holder
    return run === nodes.run || nodes.isGone(run) ? 0 : Infinity
  }

  #expire(name: string): void {
    this.#timers.delete(name)
    if (this.#leftMs(name) === Infinity) return
    this.#queues.enqueue(name, async () => {
      if (this.#dueInMs(name) > 0) return
      try {
        const disconnected = await this.#disconnected.settle(name, false)
        const isStored = disconnected && (await this.#disconnected.store(name, disconnected, false))
        // The record of a faster node cannot be read until it is replicated.
        if (!isStored) this.#failed.add(name)
      } catch (error) {
        this.#failed.add(name)
        this.#context.logger.debug({ error: errorText(error) }, 'a session of MQTT cannot end yet')
      }
    })
  }
}
