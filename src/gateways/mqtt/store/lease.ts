import { type Clock, NetworkError, type Timer } from '../../../env/env.ts'
import type { Nodes } from './nodes.ts'
import type { SessionTable } from './session-table.ts'
import type { StateLog } from './state-log.ts'

/** For this long a node relies on what it has read about which node has each session. */
export const LEASE_MS = 2_000
export const PROBE_MS = 10_000
/** A probe is tried twice, because one write may fail when the state topic changes its leader. */
const PROBE_ATTEMPTS = 2

/**
 * Keeps a node that was frozen or cut off from storing for sessions that other nodes have taken.
 * The node sends their records only shortly after it has read the state topic to its end, and a
 * node that takes a session over waits that long before it searches for them.
 */
export class Lease {
  /** How many records in progress may be stored only while the lease is valid. */
  dependents = 0
  readonly #clock: Clock
  readonly #log: StateLog
  readonly #table: SessionTable
  readonly #nodes: Nodes
  #untilMs = Number.NEGATIVE_INFINITY
  #renewing: Promise<void> | undefined
  #timer: Timer | undefined
  #isClosed = false

  constructor(clock: Clock, log: StateLog, table: SessionTable, nodes: Nodes) {
    this.#clock = clock
    this.#log = log
    this.#table = table
    this.#nodes = nodes
  }

  /** True if this node has the session, according to what it has read of the state topic. */
  holds(name: string): boolean {
    return this.#table.rows.get(name)?.holder?.run === this.#nodes.run
  }

  /** Resolves when `holds` can be relied on. */
  async confirm(): Promise<void> {
    while (this.#leftMs <= 0) await this.#renew()
  }

  /** Returns the renewal of the lease that a produce request must wait for, if there is one. */
  readonly beforeRequest = (): Promise<void> | undefined => {
    if (this.dependents === 0) return undefined
    const leftMs = this.#leftMs
    if (leftMs <= 0) return this.confirm()
    if (leftMs < LEASE_MS / 2 && !this.#renewing) this.#renew().catch(this.#log.logFailure)
    return undefined
  }

  /** Calls `onCutOff` whenever the node has clients and cannot store anything for them. */
  watch(hasClients: () => boolean, onCutOff: () => void): void {
    this.#timer = this.#clock.after(PROBE_MS, async () => {
      if (hasClients() && this.#nodes.hasOthers && (await this.#isCutOff())) onCutOff()
      if (!this.#isClosed) this.watch(hasClients, onCutOff)
    })
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  async #isCutOff(): Promise<boolean> {
    for (let attempt = 0; attempt < PROBE_ATTEMPTS; attempt++) {
      if (await this.#renew().then(() => true, this.#log.logFailure)) return false
    }
    return !this.#isClosed
  }

  get #leftMs(): number {
    return this.#untilMs - this.#clock.monotonicMs()
  }

  /** Renews the lease. It writes first, since a deposed leader might still answer a read. */
  #renew(): Promise<void> {
    if (this.#isClosed)
      return Promise.reject(new NetworkError('ECANCELED', 'the gateway is closed'))
    const askedMs = this.#clock.monotonicMs()
    this.#renewing ??= this.#nodes
      .register()
      .then(this.#log.catchUp)
      .then(() => {
        this.#untilMs = askedMs + LEASE_MS
      })
      .finally(() => {
        this.#renewing = undefined
      })
    return this.#renewing
  }
}
