import { OPERATIONS_ON, type Operation, ResourceType } from '../../security/acls/acl.ts'

const bits = (operations: readonly Operation[]) =>
  operations.reduce((sum: number, operation) => sum | (1 << operation), 0)

/** Value of the field when the client did not request the operations (KIP-430). */
export const OPERATIONS_NOT_REQUESTED = -2147483648

/** The operations that apply to a topic, a cluster and a group, as bit fields. */
export const TOPIC_OPERATIONS = bits(OPERATIONS_ON[ResourceType.TOPIC])
export const CLUSTER_OPERATIONS = bits(OPERATIONS_ON[ResourceType.CLUSTER])
export const GROUP_OPERATIONS = bits(OPERATIONS_ON[ResourceType.GROUP])
