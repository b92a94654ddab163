import { describe, expect, it } from 'vitest'
import { internalTopic } from '../../../../src/broker/controller/internal-topic-settings.ts'
import { BrokerConfig, type BrokerKey } from '../../../../src/config/broker-config.ts'

function replicas(
  settings: Partial<Record<BrokerKey, string>>,
  brokerCount: number,
  isAlone = false,
): number {
  const config = BrokerConfig.of(settings)
  const holders = { brokerCount, isAlone }
  return internalTopic('__transaction_state', config, holders).replicationFactor
}

describe('the replication factor of internal topics', () => {
  const requested = { 'transaction.state.log.replication.factor': '3' }

  it('is limited by the number of brokers by default', () => {
    expect([1, 2, 3, 5].map((count) => replicas({}, count))).toEqual([1, 2, 3, 3])
  })

  it('is the configured one, even if there are fewer brokers', () => {
    expect([1, 3].map((count) => replicas(requested, count))).toEqual([3, 3])
  })

  it('is one if no other broker can join', () => {
    expect(replicas(requested, 1, true)).toBe(1)
  })
})
