import type { MethodName } from '../methods.ts'

/**
 * Maps a REST request to a method: the verb, the path below `/v1/projects/PROJECT/`, the request's
 * field for the resource name in the path, and its field for the body (`*` for the whole request).
 */
type Rule = readonly [verb: string, path: string, nameField: string, bodyField?: string]

/** The `google.api.http` options of google/pubsub/v1, and the same for our own methods. */
const RULES: Readonly<Record<Exclude<MethodName, 'StreamingPull'>, Rule>> = {
  CreateTopic: ['PUT', 'topics/*', 'name', '*'],
  GetTopic: ['GET', 'topics/*', 'topic'],
  ListTopics: ['GET', 'topics', 'project'],
  UpdateTopic: ['PATCH', 'topics/*', 'topic.name', '*'],
  DeleteTopic: ['DELETE', 'topics/*', 'topic'],
  ListTopicSubscriptions: ['GET', 'topics/*/subscriptions', 'topic'],
  ListTopicSnapshots: ['GET', 'topics/*/snapshots', 'topic'],
  Publish: ['POST', 'topics/*:publish', 'topic', '*'],
  DetachSubscription: ['POST', 'subscriptions/*:detach', 'subscription'],
  CreateSubscription: ['PUT', 'subscriptions/*', 'name', '*'],
  GetSubscription: ['GET', 'subscriptions/*', 'subscription'],
  ListSubscriptions: ['GET', 'subscriptions', 'project'],
  UpdateSubscription: ['PATCH', 'subscriptions/*', 'subscription.name', '*'],
  ModifyPushConfig: ['POST', 'subscriptions/*:modifyPushConfig', 'subscription', '*'],
  DeleteSubscription: ['DELETE', 'subscriptions/*', 'subscription'],
  ListSubscriptionOwners: ['GET', 'owners', 'project'],
  AdoptSubscription: ['POST', 'subscriptions/*:adopt', 'subscription'],
  Pull: ['POST', 'subscriptions/*:pull', 'subscription', '*'],
  Acknowledge: ['POST', 'subscriptions/*:acknowledge', 'subscription', '*'],
  ModifyAckDeadline: ['POST', 'subscriptions/*:modifyAckDeadline', 'subscription', '*'],
  Seek: ['POST', 'subscriptions/*:seek', 'subscription', '*'],
  CreateSnapshot: ['PUT', 'snapshots/*', 'name', '*'],
  GetSnapshot: ['GET', 'snapshots/*', 'snapshot'],
  ListSnapshots: ['GET', 'snapshots', 'project'],
  UpdateSnapshot: ['PATCH', 'snapshots/*', 'snapshot.name', '*'],
  DeleteSnapshot: ['DELETE', 'snapshots/*', 'snapshot'],
  CreateSchema: ['POST', 'schemas', 'parent', 'schema'],
  GetSchema: ['GET', 'schemas/*', 'name'],
  ListSchemas: ['GET', 'schemas', 'parent'],
  ListSchemaRevisions: ['GET', 'schemas/*:listRevisions', 'name'],
  CommitSchema: ['POST', 'schemas/*:commit', 'name', '*'],
  RollbackSchema: ['POST', 'schemas/*:rollback', 'name', '*'],
  DeleteSchemaRevision: ['DELETE', 'schemas/*:deleteRevision', 'name'],
  DeleteSchema: ['DELETE', 'schemas/*', 'name'],
  ValidateSchema: ['POST', 'schemas:validate', 'parent', '*'],
  ValidateMessage: ['POST', 'schemas:validateMessage', 'parent', '*'],
}

const OF_IAM = ['topics', 'subscriptions', 'snapshots', 'schemas'].flatMap(
  (collection): [string, Rule][] => [
    ['GetIamPolicy', ['GET', `${collection}/*:getIamPolicy`, 'resource']],
    // Clients that use the generic rule of google/iam/v1 send this method as a POST.
    ['GetIamPolicy', ['POST', `${collection}/*:getIamPolicy`, 'resource']],
    ['SetIamPolicy', ['POST', `${collection}/*:setIamPolicy`, 'resource']],
    ['TestIamPermissions', ['POST', `${collection}/*:testIamPermissions`, 'resource']],
  ],
)

const BY_PATTERN = new Map(
  [...Object.entries(RULES), ...OF_IAM].map(([method, [verb, path, nameField, bodyField]]) => [
    `${verb} ${path}`,
    { method, nameField, bodyField },
  ]),
)

const PATH = /^\/v1\/projects\/([^/]+)\/([a-z]+)(?:\/([^/:]+))?(\/[a-z]+|:[A-Za-z]+)?\/?$/

export interface Match {
  readonly method: string
  /** The name of the resource in the path. */
  readonly name: string
  readonly nameField: string
  readonly bodyField: string | undefined
}

export function matchRule(verb: string, path: string): Match | undefined {
  const [, project, collection, id, end = ''] = PATH.exec(path) ?? []
  const rule = BY_PATTERN.get(`${verb} ${collection}${id === undefined ? '' : '/*'}${end}`)
  if (project === undefined || rule === undefined) return undefined
  const below = id === undefined ? '' : `/${collection}/${decoded(id)}`
  return { name: `projects/${decoded(project)}${below}`, ...rule }
}

/** Percent-decodes a segment if it can. Names may contain `%`, which not every client escapes. */
function decoded(segment: string): string {
  try {
    return decodeURIComponent(segment)
  } catch {
    return segment
  }
}
