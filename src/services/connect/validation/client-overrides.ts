/** The keys `producer.override.*` and `consumer.override.*` of a connector (KIP-458). */
import type { ConfigKey, PluginDefinition } from '../plugins/definition.ts'
import { choice, key } from '../plugins/key.ts'

export const COMPRESSION_KEY = 'producer.override.compression.type'
export const REQUEST_SIZE_KEY = 'producer.override.max.request.size'
export const RESET_KEY = 'consumer.override.auto.offset.reset'
export const ISOLATION_KEY = 'consumer.override.isolation.level'

/** The producer keys, which apply to a source's records and to a sink's dead letters. */
export const OF_PRODUCER: readonly ConfigKey[] = [
  key(COMPRESSION_KEY, 'STRING', null, 'For the records that it writes.', {
    values: ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
  }),
  key(REQUEST_SIZE_KEY, 'INT', null, "The largest record. Default: its topic's limit.", { min: 0 }),
]

export const OF_CONSUMER: readonly ConfigKey[] = [
  choice(RESET_KEY, ['earliest', 'latest'], 'Where a new sink begins.'),
  choice(ISOLATION_KEY, ['read_committed', 'read_uncommitted'], 'Which transactions it reads.'),
]

const OF_CONNECTIONS = [
  'connections.max.idle.ms',
  'metadata.max.*',
  'send.buffer.bytes',
  'receive.buffer.bytes',
]
const TUNING = {
  producer: [
    // These three keys are ignored: records are always written once, to all in-sync replicas.
    'acks',
    'enable.idempotence',
    'max.in.flight.requests.per.connection',
    'batch.size',
    'linger.ms',
    'buffer.memory',
  ],
  consumer: [
    'max.poll.records',
    'fetch.min.bytes',
    'fetch.max.bytes',
    'fetch.max.wait.ms',
    'max.partition.fetch.bytes',
    'partition.assignment.strategy',
    'group.protocol',
  ],
}

/** The overrides that are ignored, since they change neither which records move nor where. */
export const TUNING_OVERRIDES = Object.entries(TUNING).flatMap(([client, names]) =>
  [...names, ...OF_CONNECTIONS].map((name) => `${client}.override.${name}`),
)

const OF_FAILED_CONNECTIONS = [
  ...['request.timeout.ms', 'retry.backoff.*', 'reconnect.backoff.*'],
  'socket.connection.setup.*',
]

/** The overrides for timeouts and retries, which are ignored with a warning. */
export const OVERRIDES_OF_OUTAGES = Object.entries({
  producer: ['retries', 'max.block.ms', 'delivery.timeout.ms'],
  consumer: [
    ...['max.poll.interval.ms', 'session.timeout.ms', 'heartbeat.interval.ms'],
    'default.api.timeout.ms',
  ],
}).flatMap(([client, names]) =>
  [...names, ...OF_FAILED_CONNECTIONS].map((name) => `${client}.override.${name}`),
)

const OWN_CLIENT = { advice: 'a connector uses the connection and the settings of its worker' }

/** Other overrides are refused, since another login or group would bypass the owner's rights. */
export const REFUSED_OVERRIDES: PluginDefinition['unsupported'] = {
  'consumer.override.enable.auto.commit': { only: 'false' },
  'consumer.override.group.id': { advice: 'the group of a sink is connect-NAME' },
  'producer.override.*': OWN_CLIENT,
  'consumer.override.*': OWN_CLIENT,
  'admin.override.*': OWN_CLIENT,
}
