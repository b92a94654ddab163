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
])

/**
 * Lets requests wait while the lease of this broker has just run out. Kafka would answer them, and
 * some clients pass a refusal on to the application.
 */
export function waitingForLease(apis: ApiTable): ApiTable {
  return withRows(apis, (name, row) => {
    if (WITHOUT_WAIT.has(name) || row.forwarding !== undefined) return row
    return { ...row, admit: (broker) => broker.replicas.whenSureToLead() ?? row.admit?.(broker) }
  })
}
