import type { EndUser } from '../../http/listener-security.ts'
import type { Draft, Fields, Message, MessageName } from './messages/types.ts'

const PUBLISHER = 'google.pubsub.v1.Publisher'
const SUBSCRIBER = 'google.pubsub.v1.Subscriber'
const SCHEMAS = 'google.pubsub.v1.SchemaService'
const OWNERS = 'ottla.pubsub.v1.Owners'
const IAM = 'google.iam.v1.IAMPolicy'

/** The service, the request and the response of each method that is served. */
export const SIGNATURES = {
  CreateTopic: [PUBLISHER, 'Topic', 'Topic'],
  GetTopic: [PUBLISHER, 'GetTopicRequest', 'Topic'],
  ListTopics: [PUBLISHER, 'ListTopicsRequest', 'ListTopicsResponse'],
  UpdateTopic: [PUBLISHER, 'UpdateTopicRequest', 'Topic'],
  DeleteTopic: [PUBLISHER, 'DeleteTopicRequest', 'Empty'],
  ListTopicSubscriptions: [
    PUBLISHER,
    'ListTopicSubscriptionsRequest',
    'ListTopicSubscriptionsResponse',
  ],
  ListTopicSnapshots: [PUBLISHER, 'ListTopicSnapshotsRequest', 'ListTopicSnapshotsResponse'],
  Publish: [PUBLISHER, 'PublishRequest', 'PublishResponse'],
  DetachSubscription: [PUBLISHER, 'DetachSubscriptionRequest', 'DetachSubscriptionResponse'],
  CreateSubscription: [SUBSCRIBER, 'Subscription', 'Subscription'],
  GetSubscription: [SUBSCRIBER, 'GetSubscriptionRequest', 'Subscription'],
  ListSubscriptions: [SUBSCRIBER, 'ListSubscriptionsRequest', 'ListSubscriptionsResponse'],
  UpdateSubscription: [SUBSCRIBER, 'UpdateSubscriptionRequest', 'Subscription'],
  ModifyPushConfig: [SUBSCRIBER, 'ModifyPushConfigRequest', 'Empty'],
  DeleteSubscription: [SUBSCRIBER, 'DeleteSubscriptionRequest', 'Empty'],
  Pull: [SUBSCRIBER, 'PullRequest', 'PullResponse'],
  StreamingPull: [SUBSCRIBER, 'StreamingPullRequest', 'StreamingPullResponse'],
  Acknowledge: [SUBSCRIBER, 'AcknowledgeRequest', 'Empty'],
  ModifyAckDeadline: [SUBSCRIBER, 'ModifyAckDeadlineRequest', 'Empty'],
  Seek: [SUBSCRIBER, 'SeekRequest', 'SeekResponse'],
  CreateSnapshot: [SUBSCRIBER, 'CreateSnapshotRequest', 'Snapshot'],
  GetSnapshot: [SUBSCRIBER, 'GetSnapshotRequest', 'Snapshot'],
  ListSnapshots: [SUBSCRIBER, 'ListSnapshotsRequest', 'ListSnapshotsResponse'],
  UpdateSnapshot: [SUBSCRIBER, 'UpdateSnapshotRequest', 'Snapshot'],
  DeleteSnapshot: [SUBSCRIBER, 'DeleteSnapshotRequest', 'Empty'],
  CreateSchema: [SCHEMAS, 'CreateSchemaRequest', 'Schema'],
  GetSchema: [SCHEMAS, 'GetSchemaRequest', 'Schema'],
  ListSchemas: [SCHEMAS, 'ListSchemasRequest', 'ListSchemasResponse'],
  ListSchemaRevisions: [SCHEMAS, 'ListSchemaRevisionsRequest', 'ListSchemaRevisionsResponse'],
  CommitSchema: [SCHEMAS, 'CommitSchemaRequest', 'Schema'],
  RollbackSchema: [SCHEMAS, 'RollbackSchemaRequest', 'Schema'],
  DeleteSchemaRevision: [SCHEMAS, 'DeleteSchemaRevisionRequest', 'Schema'],
  DeleteSchema: [SCHEMAS, 'DeleteSchemaRequest', 'Empty'],
  ValidateSchema: [SCHEMAS, 'ValidateSchemaRequest', 'ValidateSchemaResponse'],
  ValidateMessage: [SCHEMAS, 'ValidateMessageRequest', 'ValidateMessageResponse'],
} as const satisfies Record<string, readonly [string, MessageName, MessageName]>

/** Ottla's own methods. They show and change owners, for which Pub/Sub has no field. */
export const OWN_SIGNATURES = {
  ListSubscriptionOwners: [OWNERS, 'ListSubscriptionsRequest', 'ListSubscriptionOwnersResponse'],
  AdoptSubscription: [OWNERS, 'GetSubscriptionRequest', 'SubscriptionOwner'],
} as const satisfies Record<string, readonly [string, MessageName, MessageName]>

const SERVED = { ...SIGNATURES, ...OWN_SIGNATURES }

export const REFUSED = ['GetIamPolicy', 'SetIamPolicy', 'TestIamPermissions']

export type MethodName = keyof typeof SERVED

/** What a handler knows of its caller. */
export interface Call {
  readonly user: EndUser
  readonly remoteAddress: string
  /** The call's deadline on the machine's monotonic clock, or Infinity. */
  readonly deadlineMs: number
  /** True once the caller has left, its deadline has passed, or the port closes. */
  readonly isAborted: boolean
  /**
   * Calls `run` when the call is aborted, or at once if it is. An `AbortSignal` would be slower.
   */
  onAbort(run: () => void): void
}

/** Handles a unary call. It may throw the errors that `statusOf` knows; any other is a bug. */
export type Unary<In, Out> = (request: In, call: Call) => Promise<Out>

/**
 * `requests` ends when the caller has closed its side or has left. `send` resolves when there is
 * room for more, or the caller has left. The call ends when the handler does.
 */
export type Streaming<In, Out> = (
  requests: AsyncIterable<In>,
  send: (response: Out) => Promise<void>,
  call: Call,
) => Promise<void>

type RequestOf<Name extends MethodName> = Message<(typeof SERVED)[Name][1]>
type ResponseOf<Name extends MethodName> = Draft<(typeof SERVED)[Name][2]>

export type Handlers = {
  readonly [Name in MethodName]: Name extends 'StreamingPull'
    ? Streaming<RequestOf<Name>, ResponseOf<Name>>
    : Unary<RequestOf<Name>, ResponseOf<Name>>
}

interface Served {
  readonly request: MessageName
  readonly response: MessageName
}

/** A method as gRPC and REST see it. A request must have every field of its type. */
export type Method = { readonly service: string; readonly name: string } & (
  | (Served & { readonly kind: 'unary'; readonly handle: Unary<Fields, Fields> })
  | (Served & { readonly kind: 'streaming'; readonly handle: Streaming<Fields, Fields> })
  /** A refused method is answered with UNIMPLEMENTED and `reason`, without reading the request. */
  | { readonly kind: 'refused'; readonly reason: string }
)

export function methodsOf(handlers: Handlers): readonly Method[] {
  const byName: Readonly<Record<string, unknown>> = handlers
  const served = Object.entries(SERVED).map(([name, [service, request, response]]) => {
    const kind = name === 'StreamingPull' ? 'streaming' : 'unary'
    // `Handlers` ties each handler to these two types, which gRPC and REST read and write.
    return { service, name, kind, request, response, handle: byName[name] } as Method
  })
  const refused = REFUSED.map((name): Method => {
    const reason = `Ottla does not support ${name}: its ACLs take the place of IAM.`
    return { service: IAM, name, kind: 'refused', reason }
  })
  return [...served, ...refused]
}
