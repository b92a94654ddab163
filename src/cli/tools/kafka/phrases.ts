/**
 * The sentences of Apache Kafka's tools that scripts match on. They are interface, like the tables
 * and the exit codes, and stay word for word. Scripts check the result of a change by them, find
 * data under their headings, filter them out, or tell one failure from another.
 */
export const ToolPhrase = {
  // The beginnings of failures. The tools for consumer and share groups exit with 0 after theirs.
  commandFailed: (tool: 'topic' | 'groups' | 'client metrics') =>
    `Error while executing ${tool} command : `,
  aclCommandFailed: 'Error while executing ACL command: ',
  configCommandFailed: (args: readonly string[]) =>
    `Error while executing config command with args '${args.join(' ')}'\n`,
  groupCommandFailed: (kind: 'consumer' | 'share' | 'streams') =>
    `\nError: Executing ${kind} group command failed due to `,
  offsetsFailed: 'Error occurred: ',

  // Topics and records
  topicCreated: (topic: string) => `Created topic ${topic}.`,
  topicMissing: (by: 'Topic' | 'TopicId', value: string) =>
    `${by} '${value}' does not exist as expected`,
  namesCollide:
    "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. " +
    'To avoid issues it is best to use either, but not both.',
  noPartitionMatches: 'Could not match any topic-partitions with the specified filters',
  offsetSkipped: (partition: string, reason: string) =>
    `Skip getting offsets for topic-partition ${partition} due to error: ${reason}`,
  recordsRead: (count: number) => `Processed a total of ${count} messages`,
  recordNotSent: (topic: string, reason: string) =>
    `ERROR Error when sending message to topic ${topic}: ${reason}`,
  recordsDeleted: 'Records delete operation completed:',

  // Configurations
  configChanged: (kind: string, name: string) => `Completed updating config for ${kind} ${name}.`,
  defaultChanged: (kinds: string) =>
    `Completed updating default config for ${kinds} in the cluster.`,
  configsOf: (which: 'All' | 'Dynamic', kind: string, name: string) =>
    `${which} configs for ${kind} ${name} are:`,
  defaultsOf: (kinds: string) => `Default configs for ${kinds} in the cluster are:`,
  quotasOf: (whom: string, values: string) => `Quota configs for ${whom} are ${values}`,
  credentialsOf: (user: string, values: string) =>
    `SCRAM credential configs for user-principal '${user}' are ${values}`,
  entityMissing: (entity: string) => `The ${entity} doesn't exist and doesn't have dynamic config.`,
  subscriptionChanged: (how: 'Altered' | 'Deleted', name: string) =>
    `${how} client metrics config for ${name}.`,
  subscriptionOf: (name: string) => `Client metrics configs for ${name} are:`,

  // ACLs and delegation tokens
  aclsAdded: (resource: string) => `Adding ACLs for resource \`${resource}\`: `,
  aclExists: (resource: string, entry: string) =>
    `Acl (pattern=${resource}, entry=${entry}) already exists.`,
  aclsOfResource: (resource: string) => `Current ACLs for resource \`${resource}\`:`,
  aclsOfPrincipal: (principal: string) => `ACLs for principal \`${principal}\``,
  tokenCreated: (id: string) => `Created delegation token with tokenId : ${id}`,
  tokenChanged: (how: 'renew' | 'expire', expiry: string) =>
    `Completed ${how} operation. New expiry date : ${expiry}`,
  tokenCount: (count: number) => `Total number of tokens : ${count}`,

  // Groups
  noMembers: (kind: 'Consumer' | 'Share' | 'Streams', group: string) =>
    `${kind} group '${group}' has no active members.`,
  rebalancing: (group: string) => `Warning: Consumer group '${group}' is rebalancing.`,
  noShareOffsets: (group: string) => `Share group '${group}' has no offset information.`,
  activeAtReset: (group: string, state: string) =>
    `Error: Assignments can only be reset if the group '${group}' is inactive, but the current state is ${state}.`,
  offsetsDeleted: (group: string) => `Request succeeded for deleting offsets from group ${group}.`,
  allGroupsDeleted: (kind: string, groups: string) =>
    `Deletion of requested ${kind} groups (${groups}) was successful.`,
  someGroupsDeleted: (kind: string, groups: string) =>
    `These ${kind} groups were deleted successfully: ${groups}`,
  deletionFailed: (kind: string) => `Error: Deletion of some ${kind} groups failed:`,
  groupNotDeleted: (group: string, reason: string) =>
    `* Group '${group}' could not be deleted due to: ${reason}`,

  // Reassignments
  currentAssignment: 'Current partition replica assignment',
  proposedAssignment: 'Proposed partition reassignment configuration',
  saveForRollback: 'Save this to use as the --reassignment-json-file option during rollback',
  otherReassignment: 'Cannot execute because there is an existing partition assignment.',
  reassignmentStarted: (noun: string, partitions: string) =>
    `Successfully started partition ${noun} for ${partitions}`,
  reassignmentCancelled: (noun: string, partitions: string) =>
    `Successfully cancelled partition ${noun} for: ${partitions}`,
  nothingToCancel: (what: 'reassignments' | 'moves') =>
    `None of the specified partition ${what} are active.`,
  moveStarted: (directory: string, partition: string, broker: number) =>
    `Successfully started moving log directory to ${directory} for replica ${partition} with broker ${broker} `,
  reassignments: 'Current partition reassignments:',
  noReassignments: 'No partition reassignments found.',
  reassignmentStatus: 'Status of partition reassignment:',
  stillMoving: (what: 'partition' | 'replica', name: string) =>
    `Reassignment of ${what} ${name} is still in progress.`,
  partitionMoved: (partition: string) => `Reassignment of partition ${partition} is completed.`,
  replicaMoved: (replica: string) => `Reassignment of replica ${replica} completed successfully.`,
  partitionNotMoving: (partition: string, actual: readonly number[], wanted: readonly number[]) =>
    `There is no active reassignment of partition ${partition}, but replica set is ${actual} rather than ${wanted}.`,
  replicaNotMoving: (partition: string, broker: number, from: string | undefined, to: string) =>
    `Partition ${partition} on broker ${broker} is not being moved from log dir ${from} to ${to}.`,
  throttleSet: (which: 'inter-broker' | 'replica-alter-dir', rate: number) =>
    `The ${which} throttle limit was set to ${rate} B/s`,
  throttlesCleared: (level: 'broker' | 'topic', whose: string) =>
    `Clearing ${level}-level throttles on ${whose}`,

  // Leaders, brokers, controllers and features
  elected: (type: string, partitions: string) =>
    `Successfully completed leader election (${type}) for partitions ${partitions}`,
  alreadyElected: (partitions: string) =>
    `Valid replica already elected for partitions ${partitions}`,
  notElected: (type: string, partition: string, reason: string) =>
    `Error completing leader election (${type}) for partition: ${partition}: ${reason}`,
  brokerUnregistered: (id: number) => `Broker ${id} is no longer registered.`,
  controllerAdded: (id: number, directoryId: string, endpoints: string) =>
    `Added controller ${id} with directory id ${directoryId} and endpoints: ${endpoints}`,
  controllerRemoved: (id: number, directoryId: string) =>
    `Removed KRaft controller ${id} with directory id ${directoryId}`,
  featureChanged: (feature: string, change: string, isDry: boolean, level: number) =>
    `${feature} ${isDry ? 'can be' : 'was'} ${change}d${change === 'disable' ? '' : ` to ${level}`}.`,

  // Directories
  directoriesAsked: 'Querying brokers for log directories information',
  directoriesReceived: (brokers: readonly number[]) =>
    `Received log directory information from brokers ${brokers}`,
  formatting: (kind: 'metadata' | 'data', directory: string) =>
    `Formatting ${kind} directory ${directory}.`,
  alreadyFormatted: (directory: string) => `Log directory ${directory} is already formatted.`,
  allFormatted: 'All of the log directories are already formatted.',
  notFormatted: (directories: string) => `Found problem:\n  ${directories} is not formatted.\n`,
  otherCluster: (path: string, wanted: string, found: string) =>
    `Invalid cluster.id in: ${path}. Expected ${wanted}, but read ${found}`,
} as const
