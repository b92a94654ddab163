import { beforeEach, describe, expect, it } from 'vitest'
import { ErrorCode, KafkaError, type QuotaEntityPart } from '#protocol'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { ClientQuotas } from '../../../../src/broker/quota/client-quotas.ts'
import { Counters } from '../../../../src/broker/quota/counters.ts'
import { SampledRate } from '../../../../src/broker/quota/sampled-rate.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { ManualClock } from '../../manual-clock.ts'

const clock = new ManualClock()
let store: MetadataStore
let quotas: ClientQuotas

beforeEach(() => {
  store = new MetadataStore('cluster')
  quotas = new ClientQuotas(BrokerConfig.of({}), clock)
  store.subscribe(({ clientQuotas }) => quotas.setLimits(clientQuotas))
  store.announce()
})

/** `user=ann client-id=*`: the quota of ann's clients that have none of their own. */
function entity(text: string): QuotaEntityPart[] {
  return text.split(' ').map((part) => {
    const [type = '', name = ''] = part.split('=')
    return { type, name: name === '*' ? null : name }
  })
}

function setQuota(who: string, key: string, value: number | null): void {
  const record = { type: 'ClientQuotaRecord', entity: entity(who), key, value } as const
  store.committed([record], store.current.offset)
}

function produce(user: string, clientId: string, bytes: number): number {
  const usage = quotas.usageOf(user, clientId)
  usage?.produced(bytes)
  return usage?.throttleMs ?? 0
}

/**
 * Sends as much as it may for a minute, a second's worth at a time, and obeys. Returns bytes a
 * second.
 */
function rateOf(user: string, clientId: string, limit: number): number {
  const startMs = clock.monotonicMs()
  let bytes = 0
  while (clock.monotonicMs() - startMs < 60_000) {
    bytes += limit
    clock.advance(produce(user, clientId, limit) + 10)
  }
  return (bytes / (clock.monotonicMs() - startMs)) * 1000
}

describe('client quotas', () => {
  it('count nothing while no quota is set, or for addresses', () => {
    expect(quotas.usageOf('ann', 'a')).toBeUndefined()
    setQuota('ip=10.0.0.1', 'connection_creation_rate', 5)
    expect(quotas.usageOf('ann', 'a')).toBeUndefined()
    setQuota('user=bob', 'producer_byte_rate', 5)
    expect(quotas.usageOf('ann', 'a')).toBeDefined()
    setQuota('user=bob', 'producer_byte_rate', null)
    expect(quotas.usageOf('ann', 'a')).toBeUndefined()
  })

  it('are selected in the same order as in Kafka', () => {
    const order = [
      'user=ann client-id=a',
      'user=ann client-id=*',
      'user=ann',
      'user=* client-id=a',
      'user=* client-id=*',
      'user=*',
      'client-id=a',
      'client-id=*',
    ]
    // From the weakest on, each limit half of the one before: the newest is always the one in
    // force.
    for (const [index, who] of [...order].reverse().entries()) {
      const limit = 1_000_000 / 2 ** index
      setQuota(who, 'producer_byte_rate', limit)
      const share = rateOf('ann', 'a', limit) / limit
      // A minute begins with a burst of ten seconds.
      expect(share, who).toBeGreaterThan(0.95)
      expect(share, who).toBeLessThan(1.4)
      clock.advance(60_000)
    }
  })

  it('of a user are shared by its clients, those of a client id by its users', () => {
    setQuota('user=ann', 'producer_byte_rate', 1000)
    expect(produce('ann', 'a', 9_000)).toBe(0)
    expect(produce('ann', 'b', 9_000)).toBeGreaterThan(0)
    expect(produce('bob', 'a', 1_000_000)).toBe(0)
    setQuota('client-id=*', 'producer_byte_rate', 1000)
    expect(produce('zoe', 'c', 9_000)).toBe(0)
    expect(produce('joe', 'c', 9_000)).toBeGreaterThan(0)
    expect(produce('joe', 'd', 9_000)).toBe(0)
  })

  it('let a Fetch return as much as a window allows, and count only what was sent', () => {
    setQuota('user=ann', 'consumer_byte_rate', 1000)
    const usage = () => quotas.usageOf('ann', 'a')!
    expect(usage().maxFetchedBytes).toBe(10_000)
    expect(usage().fetched(10_000)).toBe(true)
    const refused = usage()
    expect(refused.fetched(5_000)).toBe(false)
    expect(refused.throttleMs).toBe(5_000)
    clock.advance(11_000)
    expect(usage().fetched(5_000)).toBe(true)
  })

  it('accept a batch that exceeds a whole window', () => {
    setQuota('user=ann', 'consumer_byte_rate', 1000)
    const first = quotas.usageOf('ann', 'a')!
    expect(first.fetched(50_000)).toBe(true)
    expect(first.throttleMs).toBe(40_000)
    clock.advance(5_000)
    expect(quotas.usageOf('ann', 'a')!.fetched(50_000)).toBe(false)
    clock.advance(6_000)
    expect(quotas.usageOf('ann', 'a')!.fetched(50_000)).toBe(true)
  })

  it('of request time pause clients for at most one window, and never other nodes', () => {
    setQuota('user=*', 'request_percentage', 10)
    const busy = quotas.usageOf('ann', 'a')!
    busy.worked(60_000)
    expect(busy.throttleMs).toBe(1_000)
    const follower = quotas.usageOf('ann', 'a')!
    follower.exempt()
    follower.worked(60_000)
    expect(follower.throttleMs).toBe(0)
  })

  it('of topic changes allow a burst, and then refuse or delay changes until the rate is met', () => {
    setQuota('user=ann', 'controller_mutation_rate', 2)
    const change = (partitions: number, strict: boolean) => {
      const usage = quotas.usageOf('ann', 'a')!
      try {
        usage.changed(partitions, strict)
      } catch (error) {
        expect(error).toBeInstanceOf(KafkaError)
        expect(error).toMatchObject({ code: ErrorCode.THROTTLING_QUOTA_EXCEEDED })
        return -usage.throttleMs
      }
      return usage.throttleMs
    }
    expect(change(30, true)).toBe(0)
    expect(change(1, true)).toBe(-4_000)
    expect(change(2, false)).toBe(5_000)
    clock.advance(5_000)
    expect(change(1, true)).toBe(0)
  })

  it('forget idle clients', () => {
    const counters = new Counters(() => new SampledRate({ count: 11, windowMs: 1000 }))
    for (let n = 0; n < 12_000; n++) counters.of('key', 'ann', `client-${n}`).record(1, 0)
    for (let n = 0; n < 100; n++) counters.of('key', `user-${n}`, null).record(1, 0)
    counters.forgetIdle(5_000)
    expect(counters.size).toBe(10_100)
    counters.forgetIdle(11_000)
    expect(counters.size).toBe(0)
  })
})
