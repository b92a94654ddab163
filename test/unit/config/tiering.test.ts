import { describe, expect, it } from 'vitest'
import { storeSettingsOf } from '../../../src/broker/tiered/store-settings.ts'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { validateTiering } from '../../../src/config/tiering.ts'

const URL = { 'ottla.remote.storage.url': 'file:bucket' }
const broker = BrokerConfig.of(URL)

function topic(settings: string) {
  const pairs = `remote.storage.enable=true ${settings}`.trim().split(' ')
  const split = (pair: string) => [pair.split('=')[0] ?? '', pair.split('=')[1] ?? ''] as const
  return broker.topicConfig(new Map(pairs.map(split)))
}

describe('validateTiering', () => {
  // What Kafka 4.4 accepts and refuses.
  it.each([
    ['', undefined],
    ['cleanup.policy=', undefined],
    ['cleanup.policy=compact,delete', 'cleanup.policy'],
    ['retention.ms=1000 local.retention.ms=1000', undefined],
    ['retention.ms=1000 local.retention.ms=1001', 'local.retention.ms'],
    ['retention.ms=1000 local.retention.ms=-1', 'local.retention.ms'],
    ['retention.ms=-1 local.retention.ms=-1', undefined],
    ['retention.bytes=10 local.retention.bytes=11', 'local.retention.bytes'],
    ['local.retention.bytes=10', undefined],
    ['remote.log.copy.disable=true local.retention.bytes=5', 'local.retention.bytes'],
    ['remote.log.copy.disable=true local.retention.ms=5 retention.ms=5', undefined],
    ['remote.copy.lag.ms=10 local.retention.ms=5', 'remote.copy.lag.ms'],
    ['remote.copy.lag.bytes=10 local.retention.bytes=5', 'remote.copy.lag.bytes'],
    ['remote.storage.enable=false local.retention.ms=700000000', undefined],
  ])('%s is refused for %s', (settings, key) => {
    expect(validateTiering(broker, topic(settings))?.key).toBe(key)
  })

  it('switches tiering off only together with the deletion of its records', () => {
    const off = (more: string) => topic(`remote.storage.enable=false ${more}`)
    expect(validateTiering(broker, off(''), topic(''))?.reason).toMatch('delete.on.disable=true')
    const deleting = off('remote.log.delete.on.disable=true')
    expect(validateTiering(broker, deleting, topic(''))).toBeUndefined()
  })

  it.each([
    [{}, 'ottla.remote.storage.url is not set'],
    [{ 'remote.log.storage.system.enable': 'true' }, 'ottla.remote.storage.url is not set'],
    [{ 'process.roles': 'controller' }, 'url is not set on the controller'],
    [{ ...URL, 'remote.log.storage.system.enable': 'false' }, 'system.enable is false'],
  ])('names what %j lacks, but lets a tiered topic be changed', (settings, reason) => {
    const config = BrokerConfig.of(settings)
    expect(validateTiering(config, topic(''))?.reason).toMatch(reason)
    expect(validateTiering(config, topic('retention.ms=5'), topic(''))).toBeUndefined()
  })
})

it("Kafka's switch is described as on if the URL alone is set", () => {
  const key = 'remote.log.storage.system.enable'
  expect([BrokerConfig.of(URL).get(key), BrokerConfig.of({}).get(key)]).toEqual([true, false])
  expect(BrokerConfig.of(URL).layersOf(key)).toMatchObject([{ text: 'true' }])
})

it('half a credential is refused, and not shown', () => {
  const config = BrokerConfig.of({ ...URL, 'ottla.remote.storage.secret.access.key': 'hush' })
  expect(() => storeSettingsOf(config)).toThrow(/^(?!.*hush).*access\.key\.id must be set together/)
})
