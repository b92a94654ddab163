import { canonicalAddress } from '../../base/ip-address.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Clock } from '../../env/env.ts'
import type { ClientQuotaImage, MetadataView } from '../metadata/image.ts'
import { Counters } from './counters.ts'
import { SampledRate } from './sampled-rate.ts'

export interface NewConnection {
  readonly listener: string
  readonly address: string
  /**
   * True on a listener that only nodes use: clients must not be able to block the traffic between
   * nodes.
   */
  readonly internal: boolean
}

/**
 * Whether to accept or refuse a new connection, and after which delay. A delayed refusal keeps the
 * client from reconnecting at once.
 */
export interface Admission {
  readonly isRefused: boolean
  readonly afterMs: number
}

const AT_ONCE: Admission = { isRefused: false, afterMs: 0 }
const QUOTA = 'connection_creation_rate'
const NO_LIMIT = 2_147_483_647

/** Limits the rate of new connections: in total, per listener, and per address (KIP-612). */
export class ConnectionRates {
  readonly #config: BrokerConfig
  readonly #clock: Clock
  readonly #byPlace: Counters<SampledRate>
  #quotas: ReadonlyMap<string, ClientQuotaImage> = new Map()
  /**
   * The limits by address; null is the default for all others. Only addresses with a limit are
   * counted, since attackers choose theirs.
   */
  #limits = new Map<string | null, number>()

  constructor(config: BrokerConfig, clock: Clock, metadata: MetadataView) {
    this.#config = config
    this.#clock = clock
    const sampling = {
      count: config.get('quota.window.num'),
      windowMs: config.get('quota.window.size.seconds') * 1000,
    }
    this.#byPlace = new Counters(() => new SampledRate(sampling))
    metadata.subscribe(({ clientQuotas }) => {
      if (clientQuotas === this.#quotas) return
      this.#quotas = clientQuotas
      this.#limits = addressLimits(clientQuotas.values())
      this.#byPlace.forgetIdle(clock.monotonicMs())
    })
  }

  admit({ listener, address, internal }: NewConnection): Admission {
    const limit = this.#limits.get(address) ?? this.#limits.get(null)
    if (limit !== undefined) {
      const afterMs = this.#record('address', address, limit, { onlyAdmitted: true })
      if (afterMs > 0) return { isRefused: true, afterMs }
    }
    const key = 'max.connection.creation.rate'
    const ofListener = this.#config.getFor(listener, key)
    const ofBroker = internal ? NO_LIMIT : this.#config.get(key)
    if (ofListener === NO_LIMIT && ofBroker === NO_LIMIT) return AT_ONCE
    // As in Kafka, a rate of 0 does not refuse clients. They wait as with a rate of 1.
    const afterMs = Math.max(
      this.#record('listener', listener, Math.max(ofListener, 1)),
      this.#record('broker', '', Math.max(ofBroker, 1)),
    )
    return { isRefused: false, afterMs }
  }

  /**
   * Counts a connection, and returns how long it must wait. With `onlyAdmitted`, refused ones do
   * not count; otherwise a client that keeps retrying would never get in.
   */
  #record(kind: string, name: string, limit: number, { onlyAdmitted = false } = {}): number {
    if (limit === NO_LIMIT) return 0
    const nowMs = this.#clock.monotonicMs()
    if (this.#byPlace.isOverLimit) this.#byPlace.forgetIdle(nowMs)
    const rate = this.#byPlace.of(kind, null, name)
    rate.record(1, nowMs)
    const excessMs = rate.excessMs(limit, nowMs)
    if (excessMs > 0 && onlyAdmitted) rate.record(-1, nowMs)
    return excessMs
  }
}

function addressLimits(quotas: Iterable<ClientQuotaImage>): Map<string | null, number> {
  const limits = new Map<string | null, number>()
  for (const { entity, limits: ofEntity } of quotas) {
    const [part] = entity
    const limit = ofEntity.get(QUOTA)
    if (part?.type !== 'ip' || limit === undefined) continue
    limits.set(part.name === null ? null : (canonicalAddress(part.name) ?? part.name), limit)
  }
  return limits
}
