import type { Chunk } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { NO_LIMIT } from '../../config/keys/row.ts'
import type { Clock } from '../../env/env.ts'
import { SampledRate } from '../quota/sampled-rate.ts'
import type { Partition } from './partition.ts'

const RATES = {
  leader: 'leader.replication.throttled.rate',
  follower: 'follower.replication.throttled.rate',
} as const

/**
 * Limits the rate at which replicas are copied during a reassignment (KIP-73). The topic
 * configuration names the replicas, and `SIDE.replication.throttled.rate` limits all of them
 * together, in bytes per second. Replicas that are in the ISR or about to join it are never
 * throttled, since producers wait for them.
 */
export class ReplicationThrottle {
  readonly #side: 'leader' | 'follower'
  readonly #config: BrokerConfig
  readonly #clock: Clock
  readonly #brokerId: number
  readonly #rate: SampledRate

  constructor(
    side: 'leader' | 'follower',
    options: { readonly config: BrokerConfig; readonly clock: Clock; readonly brokerId: number },
  ) {
    const { config } = options
    this.#side = side
    this.#config = config
    this.#clock = options.clock
    this.#brokerId = options.brokerId
    this.#rate = new SampledRate({
      count: config.get('replication.quota.window.num'),
      windowMs: config.get('replication.quota.window.size.seconds') * 1_000,
    })
  }

  /** Returns the ms until more of the partition may be copied, 0 if it may be copied at once. */
  waitMs(partition: Partition): number {
    const limit = this.#limit
    if (limit === undefined || !this.#concerns(partition)) return 0
    return this.#rate.excessMs(Math.max(limit, 1), this.#clock.monotonicMs())
  }

  copied(partition: Partition, records: readonly Chunk[] | null): void {
    if (records === null || records.length === 0) return
    if (this.#limit === undefined || !this.#concerns(partition)) return
    const bytes = records.reduce((sum, { length }) => sum + length, 0)
    this.#rate.record(bytes, this.#clock.monotonicMs())
  }

  /** The rate limit in bytes per second, or undefined if none is configured. */
  get #limit(): number | undefined {
    const limit = this.#config.get(RATES[this.#side])
    return limit === NO_LIMIT ? undefined : limit
  }

  #concerns({ config, index }: Partition): boolean {
    const replicas = config[`${this.#side}.replication.throttled.replicas`]
    return replicas.includes('*') || replicas.includes(`${index}:${this.#brokerId}`)
  }
}
