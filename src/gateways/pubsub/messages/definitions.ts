// The messages of google.pubsub.v1, and those of Google's other packages that go with them. A field
// is its number, its type, and `repeated` or the name of its oneof.
//
// `map` has strings as keys and values. `unserved` is a message, or a list of them, with the
// settings of a feature that the gateway lacks: all that counts is whether it has any content.

/** The names of each enum's values. The index of a name is its number. */
export const ENUMS = {
  Encoding: ['ENCODING_UNSPECIFIED', 'JSON', 'BINARY'],
  SchemaType: ['TYPE_UNSPECIFIED', 'PROTOCOL_BUFFER', 'AVRO'],
  SchemaView: ['SCHEMA_VIEW_UNSPECIFIED', 'BASIC', 'FULL'],
  SubscriptionState: ['STATE_UNSPECIFIED', 'ACTIVE', 'RESOURCE_ERROR'],
  TopicState: ['STATE_UNSPECIFIED', 'ACTIVE', 'INGESTION_RESOURCE_ERROR'],
} as const

const ofName = { name: [1, 'string'] } as const
const ofTopic = { topic: [1, 'string'] } as const
const ofSubscription = { subscription: [1, 'string'] } as const
const ofSnapshot = { snapshot: [1, 'string'] } as const
const page = { pageSize: [2, 'int32'], pageToken: [3, 'string'] } as const
const pageOfProject = { project: [1, 'string'], ...page } as const
const pageOfSchemas = {
  view: [2, 'SchemaView'],
  pageSize: [3, 'int32'],
  pageToken: [4, 'string'],
} as const
const nextPage = { nextPageToken: [2, 'string'] } as const
const updateMask = { updateMask: [2, 'FieldMask'] } as const

const COMMON = {
  Any: { typeUrl: [1, 'string'], value: [2, 'bytes'] },
  Duration: { seconds: [1, 'int64'], nanos: [2, 'int32'] },
  Empty: {},
  ErrorInfo: { reason: [1, 'string'], domain: [2, 'string'], metadata: [3, 'map'] },
  FieldMask: { paths: [1, 'string', 'repeated'] },
  Status: { code: [1, 'int32'], message: [2, 'string'], details: [3, 'Any', 'repeated'] },
  Timestamp: { seconds: [1, 'int64'], nanos: [2, 'int32'] },
} as const

const OF_TOPICS = {
  Topic: {
    name: [1, 'string'],
    labels: [2, 'map'],
    messageStoragePolicy: [3, 'MessageStoragePolicy'],
    kmsKeyName: [5, 'string'],
    schemaSettings: [6, 'SchemaSettings'],
    satisfiesPzs: [7, 'bool'],
    messageRetentionDuration: [8, 'Duration'],
    state: [9, 'TopicState'],
    ingestionDataSourceSettings: [10, 'unserved'],
    messageTransforms: [13, 'unserved'],
    tags: [14, 'map'],
  },
  MessageStoragePolicy: {
    allowedPersistenceRegions: [1, 'string', 'repeated'],
    enforceInTransit: [2, 'bool'],
  },
  SchemaSettings: {
    schema: [1, 'string'],
    encoding: [2, 'Encoding'],
    firstRevisionId: [3, 'string'],
    lastRevisionId: [4, 'string'],
  },
  PubsubMessage: {
    data: [1, 'bytes'],
    attributes: [2, 'map'],
    messageId: [3, 'string'],
    publishTime: [4, 'Timestamp'],
    orderingKey: [5, 'string'],
  },
  PublishRequest: { ...ofTopic, messages: [2, 'PubsubMessage', 'repeated'] },
  PublishResponse: { messageIds: [1, 'string', 'repeated'] },
  GetTopicRequest: ofTopic,
  UpdateTopicRequest: { topic: [1, 'Topic'], ...updateMask },
  DeleteTopicRequest: ofTopic,
  ListTopicsRequest: pageOfProject,
  ListTopicsResponse: { topics: [1, 'Topic', 'repeated'], ...nextPage },
  ListTopicSubscriptionsRequest: { ...ofTopic, ...page },
  ListTopicSubscriptionsResponse: { subscriptions: [1, 'string', 'repeated'], ...nextPage },
  ListTopicSnapshotsRequest: { ...ofTopic, ...page },
  ListTopicSnapshotsResponse: { snapshots: [1, 'string', 'repeated'], ...nextPage },
} as const

const OF_SUBSCRIPTIONS = {
  Subscription: {
    name: [1, 'string'],
    topic: [2, 'string'],
    pushConfig: [4, 'PushConfig'],
    ackDeadlineSeconds: [5, 'int32'],
    retainAckedMessages: [7, 'bool'],
    messageRetentionDuration: [8, 'Duration'],
    labels: [9, 'map'],
    enableMessageOrdering: [10, 'bool'],
    expirationPolicy: [11, 'ExpirationPolicy'],
    filter: [12, 'string'],
    deadLetterPolicy: [13, 'DeadLetterPolicy'],
    retryPolicy: [14, 'RetryPolicy'],
    detached: [15, 'bool'],
    enableExactlyOnceDelivery: [16, 'bool'],
    topicMessageRetentionDuration: [17, 'Duration'],
    bigqueryConfig: [18, 'unserved'],
    state: [19, 'SubscriptionState'],
    cloudStorageConfig: [22, 'unserved'],
    analyticsHubSubscriptionInfo: [23, 'unserved'],
    messageTransforms: [25, 'unserved'],
    tags: [26, 'map'],
    bigtableConfig: [27, 'unserved'],
  },
  PushConfig: {
    pushEndpoint: [1, 'string'],
    attributes: [2, 'map'],
    oidcToken: [3, 'OidcToken', 'authenticationMethod'],
    pubsubWrapper: [4, 'PubsubWrapper', 'wrapper'],
    noWrapper: [5, 'NoWrapper', 'wrapper'],
  },
  OidcToken: { serviceAccountEmail: [1, 'string'], audience: [2, 'string'] },
  PubsubWrapper: {},
  NoWrapper: { writeMetadata: [1, 'bool'] },
  ExpirationPolicy: { ttl: [1, 'Duration'] },
  DeadLetterPolicy: { deadLetterTopic: [1, 'string'], maxDeliveryAttempts: [2, 'int32'] },
  RetryPolicy: { minimumBackoff: [1, 'Duration'], maximumBackoff: [2, 'Duration'] },
  GetSubscriptionRequest: ofSubscription,
  UpdateSubscriptionRequest: { subscription: [1, 'Subscription'], ...updateMask },
  ModifyPushConfigRequest: { ...ofSubscription, pushConfig: [2, 'PushConfig'] },
  DetachSubscriptionRequest: ofSubscription,
  DetachSubscriptionResponse: {},
  DeleteSubscriptionRequest: ofSubscription,
  ListSubscriptionsRequest: pageOfProject,
  ListSubscriptionsResponse: { subscriptions: [1, 'Subscription', 'repeated'], ...nextPage },
} as const

const OF_DELIVERY = {
  ReceivedMessage: {
    ackId: [1, 'string'],
    message: [2, 'PubsubMessage'],
    deliveryAttempt: [3, 'int32'],
  },
  PullRequest: { ...ofSubscription, returnImmediately: [2, 'bool'], maxMessages: [3, 'int32'] },
  PullResponse: { receivedMessages: [1, 'ReceivedMessage', 'repeated'] },
  AcknowledgeRequest: { ...ofSubscription, ackIds: [2, 'string', 'repeated'] },
  ModifyAckDeadlineRequest: {
    ...ofSubscription,
    ackDeadlineSeconds: [3, 'int32'],
    ackIds: [4, 'string', 'repeated'],
  },
  StreamingPullRequest: {
    ...ofSubscription,
    ackIds: [2, 'string', 'repeated'],
    modifyDeadlineSeconds: [3, 'int32', 'repeated'],
    modifyDeadlineAckIds: [4, 'string', 'repeated'],
    streamAckDeadlineSeconds: [5, 'int32'],
    clientId: [6, 'string'],
    maxOutstandingMessages: [7, 'int64'],
    maxOutstandingBytes: [8, 'int64'],
    protocolVersion: [10, 'int64'],
  },
  StreamingPullResponse: {
    receivedMessages: [1, 'ReceivedMessage', 'repeated'],
    modifyAckDeadlineConfirmation: [3, 'ModifyAckDeadlineConfirmation'],
    subscriptionProperties: [4, 'SubscriptionProperties'],
    acknowledgeConfirmation: [5, 'AcknowledgeConfirmation'],
  },
  AcknowledgeConfirmation: {
    ackIds: [1, 'string', 'repeated'],
    invalidAckIds: [2, 'string', 'repeated'],
    unorderedAckIds: [3, 'string', 'repeated'],
    temporaryFailedAckIds: [4, 'string', 'repeated'],
  },
  ModifyAckDeadlineConfirmation: {
    ackIds: [1, 'string', 'repeated'],
    invalidAckIds: [2, 'string', 'repeated'],
    temporaryFailedAckIds: [3, 'string', 'repeated'],
  },
  SubscriptionProperties: {
    exactlyOnceDeliveryEnabled: [1, 'bool'],
    messageOrderingEnabled: [2, 'bool'],
  },
  Snapshot: { ...ofName, topic: [2, 'string'], expireTime: [3, 'Timestamp'], labels: [4, 'map'] },
  CreateSnapshotRequest: {
    ...ofName,
    subscription: [2, 'string'],
    labels: [3, 'map'],
    tags: [4, 'map'],
  },
  GetSnapshotRequest: ofSnapshot,
  UpdateSnapshotRequest: { snapshot: [1, 'Snapshot'], ...updateMask },
  DeleteSnapshotRequest: ofSnapshot,
  ListSnapshotsRequest: pageOfProject,
  ListSnapshotsResponse: { snapshots: [1, 'Snapshot', 'repeated'], ...nextPage },
  SeekRequest: {
    ...ofSubscription,
    time: [2, 'Timestamp', 'target'],
    snapshot: [3, 'string', 'target'],
  },
  SeekResponse: {},
} as const

const OF_SCHEMAS = {
  Schema: {
    ...ofName,
    type: [2, 'SchemaType'],
    definition: [3, 'string'],
    revisionId: [4, 'string'],
    revisionCreateTime: [6, 'Timestamp'],
  },
  CreateSchemaRequest: { parent: [1, 'string'], schema: [2, 'Schema'], schemaId: [3, 'string'] },
  GetSchemaRequest: { ...ofName, view: [2, 'SchemaView'] },
  ListSchemasRequest: { parent: [1, 'string'], ...pageOfSchemas },
  ListSchemasResponse: { schemas: [1, 'Schema', 'repeated'], ...nextPage },
  ListSchemaRevisionsRequest: { ...ofName, ...pageOfSchemas },
  ListSchemaRevisionsResponse: { schemas: [1, 'Schema', 'repeated'], ...nextPage },
  CommitSchemaRequest: { ...ofName, schema: [2, 'Schema'] },
  RollbackSchemaRequest: { ...ofName, revisionId: [2, 'string'] },
  DeleteSchemaRevisionRequest: { ...ofName, revisionId: [2, 'string'] },
  DeleteSchemaRequest: ofName,
  ValidateSchemaRequest: { parent: [1, 'string'], schema: [2, 'Schema'] },
  ValidateSchemaResponse: {},
  ValidateMessageRequest: {
    parent: [1, 'string'],
    name: [2, 'string', 'schemaSpec'],
    schema: [3, 'Schema', 'schemaSpec'],
    message: [4, 'bytes'],
    encoding: [5, 'Encoding'],
  },
  ValidateMessageResponse: {},
} as const

/** The messages of Ottla's own package, ottla.pubsub.v1. */
const OF_OWNERS = {
  SubscriptionOwner: {
    ...ofSubscription,
    owner: [2, 'string'],
    editors: [3, 'string', 'repeated'],
    problem: [4, 'string'],
    lostRecords: [5, 'int64'],
  },
  ListSubscriptionOwnersResponse: { owners: [1, 'SubscriptionOwner', 'repeated'], ...nextPage },
} as const

export const MESSAGES = {
  ...COMMON,
  ...OF_TOPICS,
  ...OF_SUBSCRIPTIONS,
  ...OF_DELIVERY,
  ...OF_SCHEMAS,
  ...OF_OWNERS,
} as const
