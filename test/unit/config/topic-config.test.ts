import { describe, expect, it } from 'vitest'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { validateTopicConfig, validateTopicConfigs } from '../../../src/config/topic-config.ts'

describe('validateTopicConfig', () => {
  it.each([
    ['retention.ms', '-1'],
    ['retention.ms', '9223372036854775807'],
    ['cleanup.policy', 'compact,delete'],
    ['cleanup.policy', ' compact , delete '],
    ['segment.bytes', '14'],
    ['min.cleanable.dirty.ratio', '1'],
    ['compression.type', 'zstd'],
    ['compression.gzip.level', '-1'],
    ['leader.replication.throttled.replicas', '*'],
    ['leader.replication.throttled.replicas', '0:1,1:2'],
    ['leader.replication.throttled.replicas', ''],
    ['cleanup.policy', ''],
    ['remote.storage.enable', 'false'],
    ['remote.log.copy.disable', 'true'],
    ['remote.log.delete.on.disable', 'true'],
    ['message.format.version', '2.8'],
  ])('accepts %s=%s', (name, value) => {
    expect(validateTopicConfig(name, value)).toBeUndefined()
  })

  it.each([
    ['retention.ms', '-2', 'must be at least -1'],
    ['retention.ms', '1d', 'must be a whole number'],
    ['cleanup.policy', 'shred', 'must contain only compact, delete'],
    ['segment.bytes', '13', 'must be at least 14'],
    ['min.cleanable.dirty.ratio', '1.1', 'must be between 0 and 1'],
    ['compression.type', 'none', /must be one of uncompressed/],
    ['compression.gzip.level', '0', 'must be -1 or between 1 and 9'],
    ['leader.replication.throttled.replicas', '1', 'must be * or PARTITION:BROKER pairs'],
    ['num.partitions', '1', 'is not a topic configuration'],
    ['__proto__', '1', 'is not a topic configuration'],
  ])('refuses %s=%s', (name, value, reason) => {
    expect(validateTopicConfig(name, value)).toMatch(reason)
  })
})

describe('validateTopicConfigs', () => {
  const base = BrokerConfig.of({ 'log.cleaner.max.compaction.lag.ms': '100' }).topicConfig(
    new Map(),
  )

  it('returns the first invalid key', () => {
    const overrides = new Map([
      ['retention.ms', '5'],
      ['segment.ms', '0'],
    ])
    expect(validateTopicConfigs(overrides, base)).toEqual({
      key: 'segment.ms',
      reason: 'must be at least 1',
    })
  })

  it('compares keys with each other, including inherited values', () => {
    const lag = (ms: string) => validateTopicConfigs(new Map([['min.compaction.lag.ms', ms]]), base)
    expect(lag('100')).toBeUndefined()
    expect(lag('101')?.key).toBe('min.compaction.lag.ms')
  })
})
