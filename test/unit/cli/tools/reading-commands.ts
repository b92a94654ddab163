// What each command that only reads prints while the cluster of outages.test.ts is partly down.

/** Each outage has a topic, in whose partition 1 it shows. */
export const OUTAGES = [
  ['with a dead node', 'whole'],
  ['without a leader', 'split'],
  ['below min.insync.replicas', 'thin'],
  ['without a quorum', 'stale'],
] as const
export type Outage = (typeof OUTAGES)[number][1]

/** The patterns match the exit code, the output and the errors, with single spaces. */
type Read = readonly [line: string, usual: RegExp, special?: Partial<Record<Outage, RegExp>>]

const DOWN = { stale: /^1 .*ECONNREFUSED/ }
const NO_STATE = { stale: /^1 .*cannot answer now: .*; see ottla cluster info/ }
const NO_CONTROLLER = { stale: /^1 .*(no controller answers|TimeoutException)/ }
const NO_COORDINATOR = { stale: /coordinator has no leader|ECONNREFUSED/ }
const NO_LIST = { stale: /^1 .*(COORDINATOR_NOT_AVAILABLE|ECONNREFUSED)/ }
const NO_GROUP = { stale: /^1 \w+ state - assignor - members - lag - its offsets are unknown/ }

/** TOPIC stands for the outage's topic, and for the group that reads it. */
export const READS: readonly Read[] = [
  ['consume TOPIC --from start -e', /^1 a c .*cannot read \w+-1/, { whole: /^0( [a-d]){4} $/ }],
  ['consume TOPIC --from start -e -p 0', /^0 a c /],
  ['consume TOPIC --tail 1 -n 1', /^0 c .*waiting for \w+-1/, { whole: /^0 [cd] / }],
  ['get keys ann', /^0 tea/, DOWN],
  ['sql SELECT+count(*)+FROM+TOPIC', /^1 (?!.*count).*ottla: /, { whole: /^0 count\S+ 4/ }],
  ['topic list', /^0 .* split 2 1 /],
  [
    'topic describe TOPIC',
    /^0 .* 0 2 1 1 2, 1, 0 1, 0 0 2 /,
    {
      split: /^1 .* 0 2 1 none 2 - - - .*no leader of split-1.*--partial/,
      thin: /^1 .* 0 2 1 1 1, 2 1 0 - .*unknown in thin-1/,
      stale: /^1 .* 0 2 1 1 1 1 - - .*unknown in stale-1/,
    },
  ],
  ['topic describe TOPIC --partial', /^0 (?!.*incomplete)/],
  ['topic describe TOPIC -o json', /"endOffset": 2.*"endOffset": null/, { whole: /^0 (?!.*null)/ }],
  ['topic analyze TOPIC', /^1 \w+: 2 of the .*left out: 1/, { whole: /^0 whole: all 4 records/ }],
  ['topic analyze TOPIC -o json', /"isWhole": false/, { whole: /"isWhole": true/ }],
  [
    'group list',
    /^0 .*split classic Empty - .*whole classic Empty 2/,
    { stale: /^1 .*missing: broker 0 .*missing: broker 1/ },
  ],
  [
    'group describe TOPIC',
    /^1 .* lag - .* 0 1 2 1 - - \w+ 1 1 - - /,
    { whole: /^0 .* lag 2 /, ...NO_GROUP },
  ],
  [
    'group describe TOPIC -o json',
    /"members": 0, "lag": null/,
    { whole: /"lag": 2/, stale: /"members": null.*"partitions": null/ },
  ],
  ['group describe workers', /^0 .* lag 2 /, NO_GROUP],
  ['group seek TOPIC -p 0 --by 1 --dry-run', /^0 .*REPEATS \w+ 0 2 1 0 $/, NO_COORDINATOR],
  ['schema list', /^0 .* word 1 1 AVRO/, DOWN],
  ['schema versions word', /^0 .* 1 1 AVRO/, DOWN],
  ['schema show word', /^0 "string"/, DOWN],
  ['schema diff word 1 1', /^0 .*the same schema/, DOWN],
  ['schema check word schema.avsc', /^0 .*is version 1/, DOWN],
  ['schema compatibility', /^0 .*BACKWARD/, DOWN],
  ['config get -t keys', /^0 .*ottla.key.index true/],
  ['config get --broker 2', /^1 .*broker 2 is not available/],
  ['acl list', /^0 no access control lists/],
  ['user list', /^0 no users/],
  ['quota list', /^0 no quotas/],
  // A webhook that was reading from a killed node says so for some seconds.
  ['subscription list', /^0 .* hook idle (active|held up)/, NO_STATE],
  ['subscription describe hook', /^0 hook state active/, NO_STATE],
  ['query list', /^0 .* copy /, NO_STATE],
  ['query describe copy', /^0 copy state/, NO_STATE],
  ['connector list', /^0 .* sink stopped/, NO_STATE],
  ['connector describe sink', /^0 .* state stopped/, NO_STATE],
  ['connector offsets sink', /^0 no offsets/, NO_STATE],
  ['connector validate sink.json', /^0 .* is valid/],
  ['connector plugins', /^0 .*S3SinkConnector/],
  ['device list', /^0 .* boiler enabled/, NO_STATE],
  ['device connection-string boiler', /^0 .*DeviceId=boiler/, NO_STATE],
  ['device ca', /^0 -+BEGIN CERTIFICATE/],
  ['device twin boiler', /^0 .*"desired"/, NO_STATE],
  [
    'cluster info',
    /^0 \S+ controller \d .* in service 2 .* out of service/,
    { stale: /^1 \S+ controller - .* unreachable 2 .* out of service.*may be outdated/ },
  ],
  ['cluster info --partial', /^0 /],
  ['cluster rebalance --dry-run', /^1 .*node 2 is down/, NO_CONTROLLER],
  ['cluster drain 1 --dry-run', /^1 .*node 2 is down/, NO_CONTROLLER],
  ['mirror list', /^0 .* old /, { stale: /^0 .* failing 1 - / }],
  ['mirror describe old', /^0 mirror old/, { stale: /^0 .* lag (-|an unknown) .*does not answer/ }],

  ['kafka-acls --list', /^0 /],
  ['kafka-broker-api-versions', /^0 .*id: 1 [^>]*> \(/, { stale: /^0 .*id: 1 [^>]*> ERROR: / }],
  ['kafka-client-metrics --list', /^0 /],
  ['kafka-cluster list-endpoints', /^0 (?!.* fenced).* unfenced/],
  ['kafka-cluster list-endpoints --include-fenced-brokers', /^0 .* fenced/],
  ['kafka-configs --describe --topic keys', /^0 .*ottla.key.index=true/],
  ['kafka-console-consumer --topic TOPIC --from-beginning --max-messages 2', /^0 (a c|b d) /],
  [
    'kafka-consumer-groups --describe --group TOPIC',
    /^0 .* whole 1 1 2 1 /,
    {
      split: /^0 .* split 0 1 2 1 .* split 1 1 - - /,
      thin: /^0 Error: .*OffsetNotAvailableException/,
      ...NO_COORDINATOR,
    },
  ],
  // The user has not logged in, and the refusal needs no other node.
  ['kafka-delegation-tokens --describe', /^1 .*DelegationTokenRequestNotAllowedException/],
  ['kafka-features describe', /^0 .*metadata.version/],
  [
    'kafka-get-offsets --topic TOPIC',
    /^0 \w+:0:2 (?!\w+:1).*Skip getting offsets for topic-partition \w+-1/,
    { whole: /^0 whole:0:2 whole:1:2/ },
  ],
  ['kafka-groups --list', /^0 .*workers Share/, NO_LIST],
  ['kafka-log-dirs --describe --topic-list TOPIC', /^0 .*from brokers 0,1/, DOWN],
  ['kafka-metadata-quorum describe --status', /^0 .*LeaderId: [01]/, NO_CONTROLLER],
  ['kafka-reassign-partitions --list', /^0 No partition reassignments/, NO_CONTROLLER],
  ['kafka-share-groups --describe --group workers', /^0 .*workers whole 0 0 2/, NO_COORDINATOR],
  ['kafka-streams-groups --list', /^0 /, NO_LIST],
  [
    'kafka-topics --describe --topic TOPIC',
    /^0 .*Partition: 1 Leader: 1/,
    { split: /^0 .*Partition: 1 Leader: none/, ...NO_CONTROLLER },
  ],
  ['kafka-transactions list', /^0 .*ottla-queries/, NO_LIST],
]

/** The client commands that change something, run a service or a benchmark, or need no cluster. */
export const NOT_READS = [
  ...Object.entries({
    acl: 'create delete',
    completion: 'bash fish suggest zsh',
    config: 'set unset',
    connector: 'accept adopt create delete pause restart resume snapshot stop update',
    device: 'adopt call create delete send set',
    group: 'delete',
    mirror: 'accept create delete stop',
    query: 'accept adopt create delete replace start stop worker',
    quota: 'set unset',
    schema: 'delete register',
    subscription: 'adopt create delete pause redrive resume retry',
    topic: 'alter create delete trim',
    user: 'create delete update',
  }).flatMap(([noun, verbs]) => verbs.split(' ').map((verb) => `${noun} ${verb}`)),
  ...['connect', 'console', 'import', 'produce', 'redrive', 'replay', 'restore'],
  ...['kafka-console-producer', 'kafka-consumer-perf-test', 'kafka-producer-perf-test'],
  ...['kafka-delete-records', 'kafka-leader-election', 'kafka-storage'],
]
