import { expect, it } from 'vitest'
import { ToolPhrase as phrase } from '../../../../src/cli/tools/kafka/phrases.ts'

// The tests of the commands assert the other phrases.
it.each([
  ['Error while executing ACL command: ', phrase.aclCommandFailed],
  [
    "Error while executing config command with args '-a b'\n",
    phrase.configCommandFailed(['-a', 'b']),
  ],
  ['Error occurred: ', phrase.offsetsFailed],
  [
    "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To avoid issues it is best to use either, but not both.",
    phrase.namesCollide,
  ],
  ['Could not match any topic-partitions with the specified filters', phrase.noPartitionMatches],
  ['ERROR Error when sending message to topic t: why', phrase.recordNotSent('t', 'why')],
  ['Completed updating default config for users in the cluster.', phrase.defaultChanged('users')],
  ['Acl (pattern=P, entry=E) already exists.', phrase.aclExists('P', 'E')],
  ['Current ACLs for resource `R`:', phrase.aclsOfResource('R')],
  ['ACLs for principal `User:ada`', phrase.aclsOfPrincipal('User:ada')],
  ['Created delegation token with tokenId : id', phrase.tokenCreated('id')],
  ['Total number of tokens : 2', phrase.tokenCount(2)],
  ["Warning: Consumer group 'g' is rebalancing.", phrase.rebalancing('g')],
  [
    "Error: Assignments can only be reset if the group 'g' is inactive, but the current state is Stable.",
    phrase.activeAtReset('g', 'Stable'),
  ],
  ['Request succeeded for deleting offsets from group g.', phrase.offsetsDeleted('g')],
  ["These share groups were deleted successfully: 'g'", phrase.someGroupsDeleted('share', "'g'")],
  ['Current partition replica assignment', phrase.currentAssignment],
  ['Proposed partition reassignment configuration', phrase.proposedAssignment],
  [
    'Save this to use as the --reassignment-json-file option during rollback',
    phrase.saveForRollback,
  ],
  ['Cannot execute because there is an existing partition assignment.', phrase.otherReassignment],
  [
    'Successfully cancelled partition reassignment for: t-0',
    phrase.reassignmentCancelled('reassignment', 't-0'),
  ],
  ['Current partition reassignments:', phrase.reassignments],
  [
    'There is no active reassignment of partition t-0, but replica set is 1,2 rather than 3.',
    phrase.partitionNotMoving('t-0', [1, 2], [3]),
  ],
  [
    'Successfully completed leader election (UNCLEAN) for partitions t-0',
    phrase.elected('UNCLEAN', 't-0'),
  ],
  [
    'Error completing leader election (UNCLEAN) for partition: t-0: why',
    phrase.notElected('UNCLEAN', 't-0', 'why'),
  ],
  ['Broker 2 is no longer registered.', phrase.brokerUnregistered(2)],
  ['share.version was disabled.', phrase.featureChanged('share.version', 'disable', false, 0)],
  ['Querying brokers for log directories information', phrase.directoriesAsked],
  ['Received log directory information from brokers 1,2', phrase.directoriesReceived([1, 2])],
  ['Found problem:\n  /data is not formatted.\n', phrase.notFormatted('/data')],
  ['Invalid cluster.id in: /meta. Expected A, but read B', phrase.otherCluster('/meta', 'A', 'B')],
])('scripts still find %j', (expected, printed) => {
  expect(printed).toBe(expected)
})
