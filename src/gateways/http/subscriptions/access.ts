import { ownTopic } from '../../../config/own-topics.ts'
import type { EndUser, ListenerSecurity } from '../../../http/listener-security.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../../security/acls/acl.ts'
import { CodedError } from '../errors.ts'

/**
 * A subscription makes brokers send requests, so it is part of the cluster's configuration. Kafka
 * asks the same for its subscriptions to client metrics (KIP-714).
 */
export const MANAGE = 'ALTER_CONFIGS'
export const SEE = 'DESCRIBE_CONFIGS'

export function requireOnCluster(user: EndUser, operation: typeof MANAGE | typeof SEE): void {
  if (user.may(Operation[operation], ResourceType.CLUSTER, CLUSTER_NAME)) return
  const verb = operation === SEE ? 'see' : 'manage'
  throw new CodedError(
    40301,
    `you may not ${verb} subscriptions; that needs ${operation} on the cluster`,
  )
}

/** The answer is the same whether the topic exists or not. */
export function requireOnTopic(user: EndUser, operation: 'READ' | 'WRITE', topic: string): void {
  if (user.may(Operation[operation], ResourceType.TOPIC, topic)) return
  const verb = operation === 'READ' ? 'read' : 'write to'
  throw new CodedError(40301, `you may not ${verb} the topic ${topic}`)
}

export function requireToCreate(user: EndUser, topic: string): void {
  if (user.may(Operation.CREATE, ResourceType.TOPIC, topic)) return
  if (user.may(Operation.CREATE, ResourceType.CLUSTER, CLUSTER_NAME)) return
  throw new CodedError(40301, `there is no topic ${topic}, and you may not create it`)
}

export function maySee(user: EndUser, { topic }: { readonly topic: string }): boolean {
  return user.may(Operation.DESCRIBE, ResourceType.TOPIC, topic)
}

/** Returns a security under which no user may do anything with the topics that have secrets. */
export function hidingSubscriptions(security: ListenerSecurity): ListenerSecurity {
  const hiding = (user: EndUser): EndUser => ({
    principal: user.principal,
    quota: (clientId) => user.quota(clientId),
    may: (operation, type, name) =>
      !(type === ResourceType.TOPIC && ownTopic(name)?.secret) && user.may(operation, type, name),
  })
  return {
    host: security.host,
    open: (listen) => security.open(listen),
    logIn: (credentials) => security.logIn(credentials).then((user) => user && hiding(user)),
  }
}
