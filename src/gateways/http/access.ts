import { ownTopic } from '../../config/own-topics.ts'
import { HttpError } from '../../http/http-error.ts'
import type { EndUser, ListenerSecurity, Quota } from '../../http/listener-security.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../security/acls/acl.ts'
import { mayManageTopic } from '../../security/acls/topic-rights.ts'
import { CodedError } from './errors.ts'
import type { Gateway } from './gateway.ts'

const VERBS = {
  READ: 'read',
  WRITE: 'write to',
  CREATE: 'create',
  DELETE: 'delete',
  ALTER: 'alter',
  DESCRIBE: 'describe',
  DESCRIBE_CONFIGS: 'describe the configuration of',
  ALTER_CONFIGS: 'alter the configuration of',
} as const

type Action = keyof typeof VERBS
type Resource = 'TOPIC' | 'GROUP' | 'CLUSTER'

export function may(user: EndUser, action: Action, type: Resource, name = CLUSTER_NAME): boolean {
  return user.may(Operation[action], ResourceType[type], name)
}

/** Throws `HttpError` if no ACL allows it. The error does not tell whether the resource exists. */
export function authorize(user: EndUser, action: Action, type: Resource, name?: string): void {
  if (may(user, action, type, name)) return
  const resource = name === undefined ? type.toLowerCase() : `${type.toLowerCase()} ${name}`
  throw new CodedError(40301, `you may not ${VERBS[action]} the ${resource}`)
}

/** Throws `HttpError` unless the user may read the topic and the group, existing or not. */
export function checkMayRead(user: EndUser, topic: string, groupId?: string): void {
  authorize(user, 'READ', 'TOPIC', topic)
  if (groupId !== undefined && !may(user, 'READ', 'GROUP', groupId)) {
    throw new CodedError(40301, `you may not read in the group ${groupId}`)
  }
}

export function mayCreateTopic(user: EndUser, topic: string): boolean {
  return mayManageTopic(user, 'CREATE', topic)
}

/** Throws `HttpError` if the user has a quota, and `take` finds it used up. */
export function charge(
  { gateway, user }: { readonly gateway: Gateway; readonly user: EndUser },
  purpose: string,
  take: (quota: Quota) => boolean,
): void {
  const quota = user.quota(gateway.client.settings.clientId)
  if (quota === undefined || take(quota)) return
  const seconds = String(Math.max(1, Math.ceil(quota.throttleMs / 1_000)))
  const reason = `your quota for ${purpose} is used up; try again in ${seconds} s`
  throw new HttpError(429, reason, { 'retry-after': seconds })
}

/** Wraps a listener's security so that no user has any right on topics that hold secrets. */
export function hidingSecretTopics(security: ListenerSecurity): ListenerSecurity {
  return {
    host: security.host,
    open: (listen) => security.open(listen),
    logIn: (credentials) =>
      security.logIn(credentials).then((user) => user && withoutSecretTopics(user)),
  }
}

export function withoutSecretTopics(user: EndUser): EndUser {
  return {
    ...user,
    may: (operation, type, name) =>
      !(type === ResourceType.TOPIC && ownTopic(name)?.secret) && user.may(operation, type, name),
  }
}
