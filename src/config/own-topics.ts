// The topics in which Ottla's services keep their state. Unlike the internal topics of the broker,
// they are written by clients, and whoever names one can delete it.

/** Begins the names of all of them, except that of the schemas. */
export const OWN_PREFIX = '_ottla_'
/** Each run of a continuous query has a topic. */
export const QUERY_STATE_PREFIX = `${OWN_PREFIX}query_state_`
/** Where registries keep their schemas, unless they are configured otherwise. */
export const SCHEMAS_TOPIC = '_schemas'

export interface OwnTopic {
  /** Completes "the state of". */
  readonly owner: string
  /** What a wildcard ACL does not allow: it takes one whose name begins with `OWN_PREFIX`. */
  readonly guarded?: readonly ('READ' | 'WRITE')[]
  /** No HTTP port reads or changes a topic with secrets. `tool` is what to use instead. */
  readonly secret?: { readonly tool: string }
}

/**
 * Records of queries and connectors say with whose rights they run, so whoever writes there can act
 * as anybody, or move another's offsets.
 */
export const OWN_TOPICS = {
  webhooks: {
    name: '_ottla_subscriptions',
    owner: 'webhooks',
    secret: { tool: 'ottla subscription' },
  },
  queries: { name: '_ottla_queries', owner: 'continuous queries', guarded: ['WRITE'] },
  connectors: {
    name: '_ottla_connectors',
    owner: 'connectors',
    guarded: ['READ', 'WRITE'],
    secret: { tool: 'ottla connector' },
  },
  connectOffsets: { name: '_ottla_connect_offsets', owner: 'connectors', guarded: ['WRITE'] },
  kinesis: { name: '_ottla_kinesis', owner: 'Kinesis streams', guarded: ['WRITE'] },
  kinesisClaims: {
    name: '_ottla_kinesis_subscriptions',
    owner: 'Kinesis consumers',
    guarded: ['WRITE'],
  },
  pubsub: {
    name: '_ottla_pubsub',
    owner: 'Pub/Sub subscriptions',
    guarded: ['READ', 'WRITE'],
    secret: { tool: 'a client of Pub/Sub' },
  },
  mqtt: {
    name: '_ottla_mqtt',
    owner: 'MQTT sessions',
    guarded: ['READ', 'WRITE'],
    secret: { tool: 'a client of MQTT' },
  },
  devices: {
    name: '_ottla_devices',
    owner: 'devices',
    guarded: ['READ', 'WRITE'],
    secret: { tool: 'ottla device' },
  },
  deviceCalls: {
    name: '_ottla_device_calls',
    owner: 'devices',
    guarded: ['READ', 'WRITE'],
    secret: { tool: 'ottla device' },
  },
} as const satisfies Record<string, OwnTopic & { readonly name: string }>

const byName = new Map<string, OwnTopic>(Object.values(OWN_TOPICS).map((row) => [row.name, row]))

/**
 * Returns undefined for a topic of users or of the broker. The topic with the schemas counts only
 * for a caller that gives its name.
 */
export function ownTopic(name: string, schemasTopic?: string): OwnTopic | undefined {
  if (name === schemasTopic) return { owner: 'the Schema Registry' }
  if (!name.startsWith(OWN_PREFIX)) return undefined
  const owner = name.startsWith(QUERY_STATE_PREFIX) ? 'a continuous query' : 'a service'
  return byName.get(name) ?? { owner }
}

/** For the log. */
export const SCHEMAS_LOST =
  'the topic with the schemas was deleted: their ids will be given out again, so stored records and the caches of clients may name the wrong schema'
