import { ErrorCode, KafkaError } from '#protocol'
import type { RequestContext } from './request-context.ts'

/** Throws INCONSISTENT_CLUSTER_ID unless the id is null or that of this cluster. */
export function requireCluster({ broker }: RequestContext, clusterId: string | null): void {
  const own = broker.metadata.current.clusterId
  if (clusterId === null || clusterId === own) return
  throw new KafkaError(ErrorCode.INCONSISTENT_CLUSTER_ID, `this is the cluster ${own}`)
}
