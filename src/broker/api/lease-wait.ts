import type { ApiName } from '#protocol'
import { type ApiTable, withRows } from './api-row.ts'

/**
 * APIs whose answers do not depend on what this broker leads. Fetch waits for each partition by
 * itself, since followers must not wait.
 */
const WITHOUT_WAIT: ReadonlySet<ApiName> = new Set([
  'ApiVersions',
  'SaslHandshake',
  'SaslAuthenticate',
  'Metadata',
  'FindCoordinator',
  'DescribeCluster',
  'DescribeTopicPartitions',
  'DescribeConfigs',
  'Fetch',
  'OttlaControl',
  'OttlaDurableOffsets',
])

/**
 * The least time that these APIs wait for the lease, unless `broker.session.timeout.ms` is set,
 * because librdkafka reports their NOT_COORDINATOR to the application. A commit waits for Kafka's
 * session timeout. After a refused OffsetFetch, librdkafka never reads the partitions, so that
 * request waits almost as long as clients do.
 */
const LONG_WAITS_MS: { readonly [Name in ApiName]?: number } = {
  OffsetCommit: 9_000,
  OffsetFetch: 25_000,
}

/**
 * Lets requests wait while the lease of this broker has just run out. Kafka would answer them, and
 * some clients pass a refusal on to the application.
 */
export function waitingForLease(apis: ApiTable): ApiTable {
  return withRows(apis, (name, row) => {
    if (WITHOUT_WAIT.has(name) || row.forwarding !== undefined) return row
    const longMs = LONG_WAITS_MS[name] ?? 0
    const admit: typeof row.admit = (broker, contextOf) => {
      const isLong = longMs > 0 && !broker.config.isSet('broker.session.timeout.ms')
      return broker.replicas.whenSureToLead(isLong ? longMs : 0) ?? row.admit?.(broker, contextOf)
    }
    return { ...row, admit }
  })
}
