import { OWN_PREFIX } from '../../config/own-topics.ts'
import { CLUSTER_NAME, Operation, ResourceType } from './acl.ts'
import type { Access } from './authorizer.ts'

/**
 * Reports whether somebody may create or delete a topic. As in Kafka, that right on the cluster
 * covers all topics. For Ottla's own topics, it counts only together with CLUSTER_ACTION.
 */
export function mayManageTopic(
  rights: Pick<Access, 'may'>,
  operation: 'CREATE' | 'DELETE',
  topic: string,
): boolean {
  const onCluster = (asked: Operation) => rights.may(asked, ResourceType.CLUSTER, CLUSTER_NAME)
  if (rights.may(Operation[operation], ResourceType.TOPIC, topic)) return true
  if (topic.startsWith(OWN_PREFIX) && !onCluster(Operation.CLUSTER_ACTION)) return false
  return onCluster(Operation[operation])
}
