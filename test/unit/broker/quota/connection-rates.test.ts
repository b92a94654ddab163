import { expect, test } from 'vitest'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { ConnectionRates } from '../../../../src/broker/quota/connection-rates.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { ManualClock } from '../../manual-clock.ts'

test('an address that always exceeds its quota still gets its quota', () => {
  const clock = new ManualClock()
  const store = new MetadataStore('cluster')
  const rates = new ConnectionRates(BrokerConfig.of({}), clock, store)
  store.announce()
  const entity = [{ type: 'ip', name: '10.0.0.1' }]
  const quota = { entity, key: 'connection_creation_rate', value: 1 }
  store.committed([{ type: 'ClientQuotaRecord', ...quota }], 0)
  let admitted = 0
  for (let seconds = 0; seconds < 100; seconds++) {
    for (let attempt = 0; attempt < 2; attempt++) {
      const connection = { listener: 'PLAINTEXT', address: '10.0.0.1', internal: false }
      if (!rates.admit(connection).isRefused) admitted++
    }
    clock.advance(1_000)
  }
  expect(admitted).toBeGreaterThan(80)
  expect(admitted).toBeLessThan(120)
})

test('a rate of 0 lets one client in each second', () => {
  const config = BrokerConfig.of({ 'max.connection.creation.rate': '0' })
  const store = new MetadataStore('cluster')
  const rates = new ConnectionRates(config, new ManualClock(), store)
  const connection = { listener: 'PLAINTEXT', address: '10.0.0.1', internal: false }
  const delays = Array.from({ length: 20 }, () => rates.admit(connection).afterMs)
  expect((delays[19] ?? 0) - (delays[18] ?? 0)).toBe(1_000)
})
