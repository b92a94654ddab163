// The topics in which Ottla's services keep their state. Unlike the broker's internal topics, they
// are written through ordinary clients, and can be deleted by name.
import { DAY_MS, HOUR_MS, MIB, MINUTE_MS } from './keys/row.ts'

/** The prefix of all topics with a service's state, except the topic with the schemas. */
export const OWN_PREFIX = '_ottla_'
/** The prefix of the state topics of continuous queries. Each run of a query has one. */
export const QUERY_STATE_PREFIX = `${OWN_PREFIX}query_state_`
/** Where registries keep their schemas, unless they are configured otherwise. */
export const SCHEMAS_TOPIC = '_schemas'

type Configs = Readonly<Record<string, string | number | boolean>>

export interface OwnTopic {
  /** Whose state the topic holds. Messages put this after the words "the state of". */
  readonly owner: string
  /** Set if the topic has secrets, so no HTTP port may access it. `tool` is what to use instead. */
  readonly secret?: { readonly tool: string }
  /** The topic's own configs. It is compacted unless they say otherwise. */
  readonly configs?: Configs
}

/**
 * The services' state topics. Their segments are small, because only full segments are compacted,
 * and a service reads all uncompacted records at its start.
 */
export const OWN_TOPICS = {
  webhooks: {
    name: '_ottla_subscriptions',
    owner: 'webhooks',
    configs: { 'segment.bytes': 8 * MIB },
    secret: { tool: 'ottla subscription' },
  },
  queries: {
    name: '_ottla_queries',
    owner: 'continuous queries',
    configs: { 'segment.bytes': 4 * MIB },
  },
  connectors: {
    name: '_ottla_connectors',
    owner: 'connectors',
    configs: { 'segment.bytes': 4 * MIB },
    secret: { tool: 'ottla connector' },
  },
  connectOffsets: {
    name: '_ottla_connect_offsets',
    owner: 'connectors',
    configs: { 'segment.bytes': 4 * MIB, 'delete.retention.ms': 10 * MINUTE_MS },
  },
  kinesis: {
    name: '_ottla_kinesis',
    owner: 'Kinesis streams',
    configs: {
      // A stream with all its shards is one record.
      'max.message.bytes': 16 * MIB,
      'segment.bytes': 32 * MIB,
    },
  },
  kinesisClaims: {
    name: '_ottla_kinesis_subscriptions',
    owner: 'Kinesis consumers',
    configs: { 'segment.bytes': 4 * MIB },
  },
  eventHubs: {
    name: '_ottla_eventhubs',
    owner: 'Event Hubs receivers',
    configs: { 'ottla.key.index': true, 'segment.bytes': 4 * MIB, 'delete.retention.ms': HOUR_MS },
  },
  pubsub: {
    name: '_ottla_pubsub',
    owner: 'Pub/Sub subscriptions',
    configs: { 'segment.bytes': 16 * MIB, 'max.message.bytes': 8 * MIB },
    secret: { tool: 'a client of Pub/Sub' },
  },
  mqtt: {
    name: '_ottla_mqtt',
    owner: 'MQTT sessions',
    configs: {
      'ottla.key.index': true,
      'segment.bytes': 16 * MIB,
      // Tombstones expire soon, since each connection leaves one.
      'delete.retention.ms': HOUR_MS,
      // The limit is twice the size of the largest MQTT message.
      'max.message.bytes': 16 * MIB,
      // A retained message keeps its original timestamp, however old.
      'message.timestamp.type': 'CreateTime',
      'message.timestamp.before.max.ms': Number.MAX_SAFE_INTEGER,
    },
    secret: { tool: 'a client of MQTT' },
  },
  devices: {
    name: '_ottla_devices',
    owner: 'devices',
    configs: { 'ottla.key.index': true, 'segment.bytes': 16 * MIB, 'max.message.bytes': 4 * MIB },
    secret: { tool: 'ottla device' },
  },
  init: {
    name: '_ottla_init',
    owner: 'init files',
    configs: { 'ottla.key.index': true, 'segment.bytes': 4 * MIB },
  },
  redrives: {
    name: '_ottla_redrives',
    owner: 'redrives',
    configs: { 'segment.bytes': MIB },
  },
  deviceCalls: {
    name: '_ottla_device_calls',
    owner: 'devices',
    configs: {
      'cleanup.policy': 'delete',
      'retention.ms': 10 * MINUTE_MS,
      'segment.ms': 10 * MINUTE_MS,
      'segment.bytes': 16 * MIB,
    },
    secret: { tool: 'ottla device' },
  },
} as const satisfies Record<string, OwnTopic & { readonly name: string }>

const QUERY_STATE: OwnTopic = {
  owner: 'a continuous query',
  configs: {
    'segment.bytes': 64 * MIB,
    'segment.ms': HOUR_MS,
    'delete.retention.ms': HOUR_MS,
    'max.message.bytes': 32 * MIB,
  },
}

const byName = new Map<string, OwnTopic>(Object.values(OWN_TOPICS).map((row) => [row.name, row]))

/**
 * Describes a topic that holds a service's state, and returns undefined for any other. The topic
 * with the schemas counts only if the caller passes its name as `schemasTopic`.
 */
export function ownTopic(name: string, schemasTopic?: string): OwnTopic | undefined {
  if (name === schemasTopic) return { owner: 'the Schema Registry' }
  if (!name.startsWith(OWN_PREFIX)) return undefined
  if (name.startsWith(QUERY_STATE_PREFIX)) return QUERY_STATE
  return byName.get(name) ?? { owner: 'a service' }
}

/**
 * Reports whether this release defines configs for the topic. An unknown name that begins with
 * `OWN_PREFIX` has none, since a later release may use it differently.
 */
export function hasStateConfigs(name: string): boolean {
  return ownTopic(name)?.configs !== undefined
}

/** Returns the configs of a state topic. An unknown one, such as that of schemas, is compacted. */
export function stateConfigs(name: string): ReadonlyMap<string, string> {
  const usual = { 'cleanup.policy': 'compact', 'delete.retention.ms': DAY_MS }
  const configs = { ...usual, ...ownTopic(name)?.configs }
  return new Map(Object.entries(configs).map(([key, value]) => [key, String(value)]))
}

/** The log message for the deletion of the topic with the schemas. */
export const SCHEMAS_LOST =
  'the topic with the schemas was deleted: their ids will be given out again, so stored records and the caches of clients may name the wrong schema'
