import type { BrokerConfig } from '../../../config/broker-config.ts'
import type { MetadataView } from '../../metadata/image.ts'
import type { FollowerState } from '../leader/follower-state.ts'
import type { Partition } from '../partition.ts'

/** The only supported selector, since Java classes cannot be loaded. */
const RACK_AWARE_SELECTOR = 'org.apache.kafka.common.replica.RackAwareReplicaSelector'

/** The preferred read replica that means that the consumer should stay with this broker. */
export const HERE = -1

/** Reports whether consumers may be sent to followers. */
export function selectsReplicas(config: BrokerConfig): boolean {
  return config.get('replica.selector.class') === RACK_AWARE_SELECTOR
}

/**
 * Returns the broker from which a consumer in that rack should read a partition led by this broker
 * (KIP-392). That is the in-sync follower in the same rack that has the offset and most records. It
 * is `HERE` if there is none, or if this broker is in that rack, too.
 */
export function readReplicaFor(
  {
    config,
    metadata,
    brokerId,
  }: {
    readonly config: BrokerConfig
    readonly metadata: MetadataView
    readonly brokerId: number
  },
  partition: Partition,
  fetchOffset: number,
  rackId: string,
): number {
  if (rackId === '' || !selectsReplicas(config)) return HERE
  const { brokers } = metadata.current
  if (!partition.isLeader || brokers.get(brokerId)?.rack === rackId) return HERE
  let best: FollowerState | undefined
  for (const follower of partition.leaderState.inSyncFollowers) {
    const broker = brokers.get(follower.brokerId)
    if (broker === undefined || broker.fenced || broker.rack !== rackId) continue
    if (follower.durableOffset < fetchOffset || follower.logStartOffset > fetchOffset) continue
    if (best === undefined || follower.durableOffset > best.durableOffset) best = follower
  }
  return best?.brokerId ?? HERE
}
