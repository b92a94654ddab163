import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Clock } from '../../env/env.ts'
import type { ClientQuotaImage } from '../metadata/image.ts'
import { Counters } from './counters.ts'
import { SampledRate, type Sampling } from './sampled-rate.ts'
import { TokenBucket } from './token-bucket.ts'
import { type ClientLimits, Usage } from './usage.ts'

/** Number of cached lookups; at the limit the cache is cleared. */
const MAX_LOOKUPS = 10_000

/** Bytes or partitions that a client has used of one of its quotas. */
export interface Charge {
  readonly user: string
  readonly clientId: string
  readonly kind: 'produce' | 'fetch' | 'mutation'
  readonly amount: number
}

/**
 * The quotas of users and client ids on this broker (KIP-13, KIP-55, KIP-124, KIP-599). As in
 * Kafka, each broker grants the full quota: a client that uses three brokers gets three times as
 * much.
 */
export class ClientQuotas {
  /** Called with each charge, for another process that counts the same quotas. */
  onCharge: ((charge: Charge) => void) | undefined
  readonly #clock: Clock
  readonly #sampling: Sampling
  readonly #rates: Counters<SampledRate>
  readonly #buckets: Counters<TokenBucket>
  #quotas: ReadonlyMap<string, ClientQuotaImage> = new Map()
  #index = new LimitIndex([])
  /** The cached limits, by user and then by client id. */
  #lookups = new Map<string, Map<string, ClientLimits>>()
  #lookupCount = 0

  constructor(config: BrokerConfig, clock: Clock) {
    this.#clock = clock
    this.#sampling = {
      count: config.get('quota.window.num'),
      windowMs: config.get('quota.window.size.seconds') * 1000,
    }
    const ofMutations = {
      count: config.get('controller.quota.window.num'),
      windowMs: config.get('controller.quota.window.size.seconds') * 1000,
    }
    this.#rates = new Counters(() => new SampledRate(this.#sampling))
    this.#buckets = new Counters(() => new TokenBucket(ofMutations))
  }

  setLimits(quotas: ReadonlyMap<string, ClientQuotaImage>): void {
    if (quotas === this.#quotas) return
    this.#quotas = quotas
    this.#index = new LimitIndex(quotas.values())
    this.#forgetLookups()
  }

  /** Counts what another process has charged. */
  add(charges: readonly Charge[]): void {
    const nowMs = this.#clock.monotonicMs()
    for (const { user, clientId, kind, amount } of charges) {
      const limits = this.#limitsOf(user, clientId)
      if (kind !== 'mutation') limits[kind]?.counter.record(amount, nowMs)
      else limits.mutation?.counter.take(amount, limits.mutation.limit, nowMs)
    }
  }

  /** Returns the accounting for one request, or undefined while no quotas exist. */
  usageOf(user: string, clientId: string | null): Usage | undefined {
    if (this.#index.isEmpty) return undefined
    return new Usage(this.#limitsOf(user, clientId ?? ''), this.#sampling, this.#clock)
  }

  #limitsOf(user: string, clientId: string): ClientLimits {
    const known = this.#lookups.get(user)?.get(clientId)
    if (known !== undefined) return known
    if (this.#lookupCount++ >= MAX_LOOKUPS) this.#forgetLookups()
    const limits = this.#lookUp(user, clientId)
    this.#lookups.getOrInsertComputed(user, () => new Map()).set(clientId, limits)
    return limits
  }

  #lookUp(user: string, clientId: string): ClientLimits {
    const allowance = <Kind extends SampledRate | TokenBucket>(
      key: string,
      counters: Counters<Kind>,
    ) => {
      const found = this.#index.find(key, user, clientId)
      return found && { limit: found.limit, counter: counters.of(key, found.user, found.clientId) }
    }
    return {
      produce: allowance('producer_byte_rate', this.#rates),
      fetch: allowance('consumer_byte_rate', this.#rates),
      request: allowance('request_percentage', this.#rates),
      mutation: allowance('controller_mutation_rate', this.#buckets),
      charged: (kind, amount) => this.onCharge?.({ user, clientId, kind, amount }),
    }
  }

  #forgetLookups(): void {
    this.#lookups = new Map()
    this.#lookupCount = 0
    const nowMs = this.#clock.monotonicMs()
    this.#rates.forgetIdle(nowMs)
    this.#buckets.forgetIdle(nowMs)
  }
}

/**
 * The user or client id in a quota. null is the default for all without a limit of their own, and
 * undefined means that the quota does not depend on this name.
 */
type Name = string | null | undefined

interface FoundLimit {
  readonly limit: number
  /** The user and client id that share this limit; null if the limit does not depend on them. */
  readonly user: string | null
  readonly clientId: string | null
}

/** Finds the limits of users and client ids, by quota key, user and client id. */
class LimitIndex {
  readonly #limits = new Map<string, Map<Name, Map<Name, number>>>()

  constructor(quotas: Iterable<ClientQuotaImage>) {
    for (const { entity, limits } of quotas) {
      const user = entity.find(({ type }) => type === 'user')?.name
      const clientId = entity.find(({ type }) => type === 'client-id')?.name
      if (user === undefined && clientId === undefined) continue
      for (const [key, limit] of limits) {
        const byUser = this.#limits.getOrInsertComputed(key, () => new Map())
        byUser.getOrInsertComputed(user, () => new Map()).set(clientId, limit)
      }
    }
  }

  get isEmpty(): boolean {
    return this.#limits.size === 0
  }

  /** Returns the most specific limit in Kafka's order of precedence: user before client id. */
  find(key: string, user: string, clientId: string): FoundLimit | undefined {
    const byUser = this.#limits.get(key)
    if (byUser === undefined) return undefined
    for (const ofUser of [user, null, undefined]) {
      const byClient = byUser.get(ofUser)
      if (byClient === undefined) continue
      for (const ofClient of [clientId, null, undefined]) {
        const limit = byClient.get(ofClient)
        if (limit === undefined) continue
        return {
          limit,
          user: ofUser === undefined ? null : user,
          clientId: ofClient === undefined ? null : clientId,
        }
      }
    }
    return undefined
  }
}
