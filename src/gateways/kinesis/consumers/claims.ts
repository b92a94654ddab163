import type { KafkaClient } from '../../../client/kafka-client.ts'
import { OWN_TOPICS } from '../../../config/own-topics.ts'
import type { Env, Timer } from '../../../env/env.ts'
import { type KeyAndValue, StateTopic } from '../../../services/state/state-topic.ts'

export const CLAIMS_TOPIC = OWN_TOPICS.kinesisClaims.name
/** For this long after a subscription begins, no other call may take it over. */
export const EXCLUSIVE_MS = 5_000
/** Claims are deleted at this age, which is more than any subscription lasts. */
const KEPT_MS = 600_000
const CHECK_INTERVAL_MS = 1_000
const VERSION = 1

interface Claim {
  readonly id: string
  readonly atMs: number
}

export interface Claimant {
  /** Identifies the consumer and the shard. */
  readonly key: string
  takenOver(): void
}

/**
 * Tracks the latest call of SubscribeToShard (its claim) for each consumer and shard. A single
 * broker keeps that in memory. The nodes of a cluster agree through a topic.
 */
export class Claims {
  readonly #env: Omit<Env, 'disk'>
  readonly #client: KafkaClient
  readonly #log: StateTopic
  /** The latest claim of each key, with the oldest claim first. */
  readonly #latest = new Map<string, Claim>()
  /** The subscriptions on this node, by key. */
  readonly #holders = new Map<string, { readonly id: string; readonly claimant: Claimant }>()
  /** Calls that share the next transaction, with the ids of their claims. */
  #waiting: { readonly claimants: Map<Claimant, string>; readonly done: Promise<void> } | undefined
  #timer: Timer | undefined

  constructor(env: Omit<Env, 'disk'>, client: KafkaClient) {
    this.#env = env
    this.#client = client
    this.#log = new StateTopic({
      client,
      topic: CLAIMS_TOPIC,
      transactionalId: CLAIMS_TOPIC,
      state: { apply: (record) => this.#apply(record), clear: () => this.#latest.clear() },
    })
  }

  /** Claims the shard for the consumer. Resolves to false within `EXCLUSIVE_MS` of a claim. */
  async claim(claimant: Claimant): Promise<boolean> {
    const id = this.#env.random.bytes(12).toString('base64url')
    const { brokers } = await this.#client.withRetries(() => this.#client.metadata([]))
    const isShared = brokers.length > 1
    if (isShared) await this.#store(claimant, id)
    else for (const record of this.#decide(new Map([[claimant, id]]))) this.#apply(record)
    if (this.#latest.get(claimant.key)?.id !== id) return false
    this.#holders.set(claimant.key, { id, claimant })
    if (isShared) this.#checkLater()
    return true
  }

  /** Forgets an ended subscription. As in AWS, its claim still lasts for `EXCLUSIVE_MS`. */
  release(claimant: Claimant): void {
    if (this.#holders.get(claimant.key)?.claimant === claimant) this.#holders.delete(claimant.key)
  }

  forget(): void {
    this.#log.forget()
  }

  #store(claimant: Claimant, id: string): Promise<void> {
    if (this.#waiting === undefined) {
      const claimants = new Map<Claimant, string>()
      const close = () => {
        if (this.#waiting?.claimants === claimants) this.#waiting = undefined
      }
      const stored = this.#log.change(() => {
        close()
        return { records: this.#decide(claimants), result: undefined }
      })
      this.#waiting = { claimants, done: stored.finally(close) }
    }
    this.#waiting.claimants.set(claimant, id)
    return this.#waiting.done
  }

  /** Returns the records of the claims that succeed, after tombstones for old ones. */
  #decide(claimants: ReadonlyMap<Claimant, string>): KeyAndValue[] {
    const atMs = this.#env.clock.now()
    // The clock of another node may be ahead, and that of a test may have been set back.
    const isWithin = (ms: number, claim?: Claim) => claim && Math.abs(atMs - claim.atMs) < ms
    const values = new Map<string, string | null>()
    for (const [key, claim] of this.#latest) {
      if (isWithin(KEPT_MS, claim)) break
      values.set(key, null)
    }
    for (const [{ key }, id] of claimants) {
      if (values.get(key) || isWithin(EXCLUSIVE_MS, this.#latest.get(key))) continue
      values.set(key, JSON.stringify({ version: VERSION, id, atMs }))
    }
    return [...values].map(([key, value]) => ({ key, value }))
  }

  #apply({ key, value }: KeyAndValue): void {
    this.#latest.delete(key)
    const claim = value === null ? undefined : parseClaim(value)
    if (claim === undefined) return
    this.#latest.set(key, claim)
    const holder = this.#holders.get(key)
    if (holder !== undefined && holder.id !== claim.id) holder.claimant.takenOver()
  }

  /** Learns of the claims of other nodes, while this one has subscriptions. */
  #checkLater(): void {
    this.#timer ??= this.#client.world.clock.after(CHECK_INTERVAL_MS, async () => {
      await this.#log.catchUp().catch((err: unknown) => {
        this.#env.logger.debug({ err }, 'the subscriptions of other nodes cannot be read')
      })
      this.#timer = undefined
      if (this.#holders.size > 0) this.#checkLater()
    })
  }
}

/** Returns undefined if the value is not a claim of this format version. */
function parseClaim(value: string): Claim | undefined {
  try {
    const { version, id, atMs } = JSON.parse(value)
    const isClaim = version === VERSION && typeof id === 'string' && typeof atMs === 'number'
    return isClaim ? { id, atMs } : undefined
  } catch {
    return undefined
  }
}
