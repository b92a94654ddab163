import { SCHEMAS_TOPIC } from '../own-topics.ts'
import { splitList } from '../value.ts'
import { DAY_MS, GIB, HOUR_MS, type KeyRows, MIB } from './row.ts'

/** Checks a cluster id. Kafka accepts any text, and ids made with Base64 contain +, / and =. */
const isClusterId = (value: string) =>
  /^[\w.+/=-]{1,249}$/.test(value) ? undefined : 'must consist of letters, digits and any of -_.+/='

const ORIGIN = /^(\*|[a-z][a-z\d+.-]*:\/\/(\[[\da-f:.]+\]|[^\s/:*?#@]+)(:\d{1,5})?\/?)$/i
const HOST_NAME = /^(\*|(\[[\da-f:.]+\]|[\w.-]+)(:\d{1,5})?)$/i

function problemOfList(text: string, pattern: RegExp, expected: string): string | undefined {
  const wrong = splitList(text).find((each) => !pattern.test(each))
  return wrong === undefined ? undefined : `has ${wrong}, which is not ${expected}`
}

/** The keys for identity, cluster membership, topics, the controller and metrics. */
export const brokerOnlyKeys = {
  'node.id': {
    type: 'int',
    default: 1,
    min: 0,
    synonyms: [{ key: 'broker.id', factor: 1 }],
    doc: 'The id of this node in its cluster.',
  },
  'broker.id': {
    type: 'int',
    default: null,
    min: 0,
    doc: 'Older name of node.id; used if node.id is unset.',
  },
  'broker.rack': {
    type: 'string',
    default: null,
    doc: 'The rack or availability zone of this broker. Clients can see it, and the replicas of a partition are spread over racks.',
  },
  'ottla.cluster.id': {
    type: 'string',
    default: null,
    check: isClusterId,
    doc: 'The id of the cluster. A data directory of another cluster is refused. Unset: the id in the data directory, or ottla.new.cluster.id.',
  },
  'ottla.new.cluster.id': {
    type: 'string',
    default: null,
    check: isClusterId,
    doc: 'The id for a new cluster (CLUSTER_ID in containers). A data directory that already has an id keeps it. Unset: derived from the addresses of the controllers if they are configured, otherwise random.',
  },
  'ottla.storage': {
    type: 'string',
    default: 'disk',
    values: ['disk', 'memory'],
    doc: 'Where the logs are stored. With memory, they are lost when the broker stops, and some defaults are those for tests.',
  },
  'ottla.storage.memory.max.bytes': {
    type: 'long',
    default: null,
    min: MIB,
    doc: 'Memory for the logs if ottla.storage is memory. At the limit the broker does what it does on a full disk: producers get a retriable error until records or topics are deleted. Unset: ottla.storage.memory.max.percent.',
  },
  'ottla.storage.memory.max.percent': {
    type: 'double',
    default: 50,
    min: 1,
    max: 100,
    doc: 'Like ottla.storage.memory.max.bytes, as a percentage of the memory that is free when the broker starts, or of the limit of its container if that is lower. The nodes of a cluster started with one command share it.',
  },
  'ottla.metrics.port': {
    type: 'int',
    default: null,
    min: 0,
    max: 65_535,
    doc: 'Port for Prometheus metrics (/metrics) and probes (/livez, /readyz), on the address of the first listener; 0 for any free port. Unset: no metrics.',
  },
  'ottla.schema.registry.port': {
    type: 'int',
    default: null,
    min: 0,
    max: 65_535,
    doc: 'Port of a Schema Registry with the HTTP API of Confluent, on the address of the first listener or of ottla.schema.registry.listener; 0 for any free port. Unset: none.',
  },
  'ottla.schema.registry.listener': {
    type: 'string',
    default: null,
    doc: 'Name of the listener whose address, TLS settings, users and ACLs the Schema Registry shares: HTTPS if the listener has TLS, basic authentication if it has SASL. With an authorizer, clients need READ on the topic _schemas, and WRITE to change schemas or settings. Unset: plain HTTP, and everybody may change schemas.',
  },
  'ottla.schema.registry.properties': {
    type: 'string',
    default: null,
    namesPath: true,
    doc: 'File with client properties, such as security.protocol, with which the Schema Registry connects to the inter-broker listener of other nodes. Unset: it logs in as this node does.',
  },
  'ottla.schema.registry.topic': {
    type: 'string',
    default: SCHEMAS_TOPIC,
    check: (name) => (/^[\w.-]{1,249}$/.test(name) ? undefined : 'is not the name of a topic'),
    doc: 'Topic in which the Schema Registry keeps its schemas, and in which the web console looks for them.',
  },
  'ottla.schema.registry.topic.replication.factor': {
    type: 'int',
    default: null,
    min: 1,
    doc: 'Replication factor with which the Schema Registry creates its topic; lower if there are fewer brokers. Unset: three, or default.replication.factor if that is more.',
  },
  'ottla.schema.registry.compatibility.level': {
    type: 'string',
    default: 'BACKWARD',
    values: [
      'NONE',
      'BACKWARD',
      'BACKWARD_TRANSITIVE',
      'FORWARD',
      'FORWARD_TRANSITIVE',
      'FULL',
      'FULL_TRANSITIVE',
    ],
    spelledAs: (text) => text.toUpperCase(),
    doc: 'Compatibility level of the Schema Registry as long as none is set through its API.',
  },
  'ottla.schema.registry.mode.mutability': {
    type: 'boolean',
    default: true,
    doc: 'Whether clients may change the mode of the Schema Registry, for instance to IMPORT.',
  },
  'ottla.schema.registry.warm.up': {
    type: 'boolean',
    default: false,
    doc: 'Whether the Schema Registry starts the process that checks schemas before it serves, and keeps it. `ottla run` sets this.',
  },
  'ottla.console.port': {
    type: 'int',
    default: null,
    min: 0,
    max: 65_535,
    doc: 'Port of the web console, on the address of ottla.console.listener; 0 for any free port. Unset: none.',
  },
  'ottla.console.listener': {
    type: 'string',
    default: null,
    doc: 'Name of the listener whose address, TLS settings, users, ACLs and quotas the web console shares. Unset: the first listener that is not reserved for other brokers.',
  },
  'ottla.console.write': {
    type: 'boolean',
    default: false,
    doc: 'Whether the web console may produce, reset offsets, and change and delete topics, with the ACLs of its user. Visitors from other machines must have logged in.',
  },
  'ottla.http.allowed.origins': {
    type: 'list',
    default: [],
    check: (text) => problemOfList(text, ORIGIN, 'an origin such as https://app.example.com:8443'),
    doc: 'Origins, such as http://localhost:3000, whose web pages may use the HTTP ports and read their responses (CORS); * for all, without cookies or logins. Other pages are refused with 403. Programs that send no Origin header are not affected.',
  },
  'ottla.http.allowed.hosts': {
    type: 'list',
    default: [],
    check: (text) => problemOfList(text, HOST_NAME, 'a host name such as kafka.example.com'),
    doc: 'Names under which an HTTP port on a loopback address may be reached besides localhost, as through a proxy; * for all. Other Host headers are refused with 421, against DNS rebinding.',
  },
  'process.roles': {
    type: 'list',
    default: ['broker', 'controller'],
    values: ['broker', 'controller'],
    doc: 'The roles of this node: broker, controller, or both.',
  },
  'controller.quorum.voters': {
    type: 'list',
    default: [],
    doc: 'The initial voters of the metadata quorum, as ID@HOST:PORT. Later the metadata log determines the voters, but the addresses of those listed here still come from this key, and a controller that has no vote, because its disk was replaced for instance, asks for one when it starts. If neither this key nor controller.quorum.bootstrap.servers is set, the node is its own quorum.',
  },
  'controller.quorum.bootstrap.servers': {
    type: 'list',
    default: [],
    doc: 'Addresses for finding the metadata quorum, as HOST:PORT. If it is unset, or lists only the controller listener of this node, the node is its own quorum.',
  },
  'controller.quorum.auto.join.enable': {
    type: 'boolean',
    default: false,
    doc: 'Whether a controller that is not a voter joins the metadata quorum when it starts.',
  },
  'controller.quorum.election.timeout.ms': {
    type: 'int',
    default: 1_000,
    min: 1,
    doc: 'How long a voter waits for a leader before it starts an election.',
  },
  'controller.quorum.fetch.timeout.ms': {
    type: 'int',
    default: 1_000,
    kafkaDefault: 2_000,
    min: 1,
    doc: 'How long a voter may go without a successful fetch from the leader before it starts an election. See broker.session.timeout.ms for the default.',
  },
  'controller.quorum.election.backoff.max.ms': {
    type: 'int',
    default: 1_000,
    min: 0,
    doc: 'Maximum pause before a new election if none of the candidates won.',
  },
  'controller.quorum.append.linger.ms': {
    type: 'int',
    default: 25,
    min: 0,
    effect: 'moot',
    doc: 'How long metadata writes wait to be batched.',
  },
  'controller.quorum.request.timeout.ms': {
    type: 'int',
    default: 2_000,
    min: 1,
    doc: 'How long a voter waits for a response from another voter.',
  },
  'controller.quorum.retry.backoff.ms': {
    type: 'int',
    default: 20,
    min: 1,
    doc: 'Pause before a failed request to another voter is retried.',
  },
  'broker.heartbeat.interval.ms': {
    type: 'int',
    default: 250,
    kafkaDefault: 2_000,
    min: 1,
    doc: 'Interval between the heartbeats that a broker sends to the controller, at most a quarter of the session. See broker.session.timeout.ms for the default.',
  },
  'broker.session.timeout.ms': {
    type: 'int',
    default: 2_000,
    kafkaDefault: 9_000,
    min: 1,
    doc: 'How long the controller waits for a heartbeat before it fences a broker. Unless it is set, it grows up to 9000 while nodes are slow. If this key, broker.heartbeat.interval.ms or controller.quorum.fetch.timeout.ms is set above its default, the three have the defaults of Kafka: 9000, 2000 and 2000.',
  },
  'initial.broker.registration.timeout.ms': {
    type: 'int',
    default: 60_000,
    doc: 'How long a starting broker tries to register with the controller.',
  },
  'metadata.log.dir': {
    type: 'string',
    default: null,
    effect: 'none',
    namesPath: true,
    doc: 'Directory of the metadata log. Unset: the first of log.dirs.',
  },
  'metadata.log.segment.bytes': {
    type: 'int',
    default: GIB,
    min: 12,
    doc: 'Maximum size of a segment of the metadata log.',
  },
  'metadata.log.segment.ms': {
    type: 'long',
    default: 7 * DAY_MS,
    min: 1,
    doc: 'Maximum age of the active segment of the metadata log.',
  },
  'metadata.max.retention.bytes': {
    type: 'long',
    default: 100 * MIB,
    effect: 'none',
    doc: 'Size above which old metadata is deleted, if a snapshot covers it.',
  },
  'metadata.max.retention.ms': {
    type: 'long',
    default: 7 * DAY_MS,
    effect: 'none',
    doc: 'Age above which old metadata is deleted, if a snapshot covers it.',
  },
  'metadata.max.idle.interval.ms': {
    type: 'int',
    default: 500,
    min: 0,
    effect: 'moot',
    doc: 'How often an idle controller writes a no-op record.',
  },
  'metadata.log.max.record.bytes.between.snapshots': {
    type: 'long',
    default: 20 * MIB,
    min: 1,
    doc: 'Bytes of metadata records after which a new snapshot is created.',
  },
  'metadata.log.max.snapshot.interval.ms': {
    type: 'long',
    default: HOUR_MS,
    min: 0,
    effect: 'none',
    doc: 'Maximum time between two snapshots of the metadata; 0 for no limit.',
  },
  'num.partitions': {
    type: 'int',
    default: 1,
    min: 1,
    odd: [7],
    doc: 'Number of partitions of a new topic, unless the request specifies it.',
  },
  'default.replication.factor': {
    type: 'int',
    default: 1,
    doc: 'Replication factor of a new topic, unless the request specifies it.',
  },
  'auto.create.topics.enable': {
    type: 'boolean',
    default: true,
    odd: [false],
    doc: 'Whether a metadata request for an unknown topic creates it, if the client allows that.',
  },
  'ottla.internal.topics.create.enable': {
    type: 'boolean',
    default: false,
    doc: 'Whether clients may create __consumer_offsets and the other internal topics themselves, as in Kafka.',
  },
  'delete.topic.enable': {
    type: 'boolean',
    default: true,
    odd: [false],
    doc: 'Whether topics can be deleted.',
  },
  'create.topic.policy.class.name': {
    type: 'class',
    default: null,
    effect: 'none',
    doc: 'A Java class that checks new topics. Java classes cannot be loaded.',
  },
  'alter.config.policy.class.name': {
    type: 'class',
    default: null,
    effect: 'none',
    doc: 'A Java class that checks configuration changes. Java classes cannot be loaded.',
  },
  'auto.leader.rebalance.enable': {
    type: 'boolean',
    default: true,
    doc: 'Whether leadership returns to the preferred replicas automatically.',
  },
  'leader.imbalance.check.interval.seconds': {
    type: 'long',
    default: 300,
    min: 1,
    doc: 'How often the controller looks for partitions that are not led by their preferred replica.',
  },
  'leader.imbalance.per.broker.percentage': {
    type: 'int',
    default: 10,
    doc: 'Percentage of the partitions that a broker should lead, by preferred replica, but does not. Above it, the controller moves leadership back.',
  },
  'controlled.shutdown.enable': {
    type: 'boolean',
    default: true,
    doc: 'Whether a stopping broker hands over its leaderships first. It waits for this for up to 5 s, and not at all if too few controllers run.',
  },
  'controlled.shutdown.max.retries': {
    type: 'int',
    default: 3,
    effect: 'moot',
    doc: 'Number of attempts to hand over leadership before the broker stops anyway.',
  },
  'controlled.shutdown.retry.backoff.ms': {
    type: 'long',
    default: 5_000,
    effect: 'moot',
    doc: 'Pause between attempts to hand over leadership.',
  },
  'inter.broker.protocol.version': {
    type: 'string',
    default: '3.9-IV0',
    effect: 'moot',
    doc: 'Protocol version between brokers (removed in Kafka 4.0, where metadata.version replaces it). Some tools derive the version of the broker from it.',
  },
  'metric.reporters': {
    type: 'list',
    default: [],
    dynamic: 'cluster',
    effect: 'none',
    doc: 'Java classes that report metrics. Java classes cannot be loaded.',
  },
  'kafka.metrics.reporters': {
    type: 'list',
    default: [],
    effect: 'none',
    doc: 'Java classes that report the older metrics. Java classes cannot be loaded.',
  },
  'kafka.metrics.polling.interval.secs': {
    type: 'int',
    default: 10,
    min: 1,
    effect: 'moot',
    doc: 'Interval of the reporters in kafka.metrics.reporters.',
  },
  'auto.include.jmx.reporter': {
    type: 'boolean',
    default: true,
    effect: 'moot',
    doc: 'Whether metrics are available through JMX (removed in Kafka 4.0).',
  },
  'metrics.num.samples': {
    type: 'int',
    default: 2,
    min: 1,
    effect: 'moot',
    doc: 'Number of samples kept for each metric.',
  },
  'metrics.sample.window.ms': {
    type: 'long',
    default: 30_000,
    min: 1,
    effect: 'moot',
    doc: 'Duration of one sample of a metric.',
  },
  'metrics.recording.level': {
    type: 'string',
    default: 'INFO',
    values: ['INFO', 'DEBUG', 'TRACE'],
    effect: 'moot',
    doc: 'Which metrics are recorded.',
  },
  'telemetry.max.bytes': {
    type: 'int',
    default: MIB,
    min: 1,
    doc: 'Maximum size of the metrics in one push of a client, before and after decompression (KIP-714).',
  },
  'ottla.client.telemetry.enable': {
    type: 'boolean',
    default: false,
    doc: 'Whether the broker asks clients for the metrics that kafka-client-metrics.sh subscribes to, and publishes them on ottla.metrics.port (KIP-714). librdkafka 2.5.0 crashes if a broker asks.',
  },
  'ottla.client.telemetry.max.clients': {
    type: 'int',
    default: 500,
    min: 1,
    odd: [1],
    doc: 'Maximum number of clients whose pushed metrics are kept. Pushes from others are answered with THROTTLING_QUOTA_EXCEEDED until one of those clients has disconnected or stopped pushing.',
  },
  'ottla.client.telemetry.max.series': {
    type: 'int',
    default: 200,
    min: 1,
    odd: [1],
    doc: 'Maximum number of time series kept for one client. Further ones are dropped.',
  },
} as const satisfies KeyRows
