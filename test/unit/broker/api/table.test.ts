import { describe, expect, it } from 'vitest'
import { ApiKey, type ApiName, serverCodecs } from '#protocol'
import { enabledApis, servedFrom } from '../../../../src/broker/api/api-row.ts'
import { apis } from '../../../../src/broker/api/table.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'

const rows = Object.entries(apis)
const row = (name: ApiName) => apis[name]?.versions ?? [Number.NaN, Number.NaN]

describe('the table of APIs', () => {
  it('has exactly one row for every defined API', () => {
    expect(rows.map(([name]) => name).sort()).toEqual(Object.keys(ApiKey).sort())
  })

  it.each(rows)(
    '%s: all versions in the range are defined',
    (name, { versions: [lowest, highest] }) => {
      const codec = [...serverCodecs.values()].find((one) => one.name === name)
      const readNothing = (version: number) => {
        try {
          codec?.readRequest(Buffer.alloc(0), 0, 0, version)
          return 'read'
        } catch (error) {
          return String(error)
        }
      }
      for (let version = lowest; version <= highest; version++) {
        expect(readNothing(version)).not.toMatch(/version/)
      }
      expect(readNothing(99)).toMatch(/version/)
    },
  )

  // Before 2.12, librdkafka enables a feature only if the range contains exactly these versions.
  it.each<[string, ApiName, number[]]>([
    ['message format v2', 'Produce', [3]],
    ['message format v2', 'Fetch', [4]],
    ['compression (KAFKA-18659)', 'Produce', [0]],
    ['lz4 and groups', 'FindCoordinator', [0]],
    ['zstd', 'Produce', [7]],
    ['zstd', 'Fetch', [10]],
    ['groups', 'OffsetCommit', [2]],
    ['groups', 'OffsetFetch', [1]],
    ['groups', 'JoinGroup', [0]],
    ['groups', 'SyncGroup', [0]],
    ['groups', 'Heartbeat', [0]],
    ['groups', 'LeaveGroup', [0]],
    ['offsets for times', 'ListOffsets', [1]],
    ['idempotence', 'InitProducerId', [0]],
    ['negotiation', 'ApiVersions', [0]],
  ])('librdkafka finds %s in %s', (_feature, name, wanted) => {
    const [lowest, highest] = row(name)
    for (const version of wanted) {
      expect(version).toBeGreaterThanOrEqual(lowest)
      expect(version).toBeLessThanOrEqual(highest)
    }
  })

  it('allows the Java admin client before 2.0 to describe log directories', () => {
    expect(row('DescribeLogDirs')[0]).toBe(0)
  })

  it('serves old clients from v0 on, and otherwise the same versions as Kafka 4', () => {
    const floors = { Produce: 3, Fetch: 4, ListOffsets: 1, OffsetCommit: 2, OffsetFetch: 1 }
    const lowest = (oldClients: boolean) =>
      rows.flatMap(([name, row]) =>
        row.modernFrom === undefined ? [] : [[name, servedFrom(row, oldClients)]],
      )
    expect(lowest(true)).toEqual(Object.keys(floors).map((name) => [name, 0]))
    expect(lowest(false)).toEqual(Object.entries(floors))
  })

  it('has telemetry only if it is enabled, because librdkafka 2.5.0 crashes on it', () => {
    const missing = (value: string) => {
      const key = 'ottla.client.telemetry.enable'
      const names = Object.keys(
        enabledApis(apis, new BrokerConfig([{ key, value, source: 'test' }])),
      )
      return Object.keys(apis).filter((name) => !names.includes(name))
    }
    expect(missing('false')).toEqual(['GetTelemetrySubscriptions', 'PushTelemetry'])
    expect(missing('true')).toEqual([])
  })
})
