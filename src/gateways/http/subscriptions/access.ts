import type { EndUser } from '../../../http/listener-security.ts'
import { may, mayCreateTopic } from '../access.ts'
import { CodedError } from '../errors.ts'

/**
 * A subscription makes brokers send requests, so it is part of the cluster's configuration. Kafka
 * asks the same for its subscriptions to client metrics (KIP-714).
 */
export const MANAGE = 'ALTER_CONFIGS'
export const SEE = 'DESCRIBE_CONFIGS'

export function requireOnCluster(user: EndUser, operation: typeof MANAGE | typeof SEE): void {
  if (may(user, operation, 'CLUSTER')) return
  const verb = operation === SEE ? 'see' : 'manage'
  throw new CodedError(
    40301,
    `you may not ${verb} subscriptions; that needs ${operation} on the cluster`,
  )
}

export function requireToCreate(user: EndUser, topic: string): void {
  if (mayCreateTopic(user, topic)) return
  throw new CodedError(40301, `there is no topic ${topic}, and you may not create it`)
}

export function maySee(user: EndUser, { topic }: { readonly topic: string }): boolean {
  return may(user, 'DESCRIBE', 'TOPIC', topic)
}
