import type { ApiName } from '#protocol'
import { longestSessionMs } from '../quorum/adaptive-timeouts.ts'
import { type ApiTable, withRows } from './api-row.ts'
import type { BrokerContext } from './request-context.ts'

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
])

/**
 * These wait for as long as Kafka would keep a silent broker. librdkafka reports their
 * NOT_COORDINATOR to the application, and after that of OffsetFetch it never reads the partitions.
 */
const WITH_LONG_WAIT: ReadonlySet<ApiName> = new Set(['OffsetFetch', 'OffsetCommit'])

/**
 * Lets requests wait while the lease of this broker has just run out. Kafka would answer them, and
 * some clients pass a refusal on to the application.
 */
export function waitingForLease(apis: ApiTable): ApiTable {
  return withRows(apis, (name, row) => {
    if (WITHOUT_WAIT.has(name) || row.forwarding !== undefined) return row
    const isLong = WITH_LONG_WAIT.has(name)
    const admit = (broker: BrokerContext) =>
      broker.replicas.whenSureToLead(isLong ? longestSessionMs(broker.config) : 0) ??
      row.admit?.(broker)
    return { ...row, admit }
  })
}
