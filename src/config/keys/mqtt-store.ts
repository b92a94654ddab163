import { ownTopic, SCHEMAS_TOPIC } from '../own-topics.ts'
import { type BrokerKeyRows, INT_MAX, MIB } from './row.ts'

const TOPIC = /^(?!\.\.?$|__)[\w.-]{1,249}$/
const FILTER = /^(?!\$share\/)(?:(?:\+|[^/+#\0]*)\/)*(?:\+|#|[^/+#\0]*)$/

function checkTopic(name: string): string | undefined {
  const isAllowed = TOPIC.test(name) && ownTopic(name, SCHEMAS_TOPIC) === undefined
  return isAllowed ? undefined : `"${name}" is not a name for a topic with messages`
}

/** Splits `FILTER=TOPIC`. A filter may contain `=`, a topic may not. */
export function routeOf(text: string): { readonly filter: string; readonly kafkaTopic: string } {
  const at = text.lastIndexOf('=')
  return { filter: text.slice(0, Math.max(0, at)).trim(), kafkaTopic: text.slice(at + 1).trim() }
}

function checkRoutes(text: string): string | undefined {
  for (const route of text.split(',').filter((each) => each.trim() !== '')) {
    const { filter, kafkaTopic } = routeOf(route)
    if (filter === '') return `"${route}" is not FILTER=TOPIC, such as sensors/#=readings`
    const refusal = FILTER.test(filter) ? checkTopic(kafkaTopic) : `"${filter}" is no MQTT filter`
    if (refusal !== undefined) return refusal
  }
  return undefined
}

export const mqttStoreKeys = {
  'ottla.mqtt.topic': {
    type: 'string',
    scope: 'cluster',
    default: 'mqtt',
    check: checkTopic,
    doc: 'Topic for the MQTT messages that no route matches. It is created on first use.',
  },
  'ottla.mqtt.routes': {
    type: 'list',
    scope: 'cluster',
    default: [],
    check: checkRoutes,
    doc: 'Other topics for MQTT messages, as FILTER=TOPIC, such as sensors/#=readings. The first that matches applies.',
  },
  'ottla.mqtt.max.in.flight': {
    type: 'int',
    scope: 'node',
    default: 1_000,
    min: 1,
    max: 65_535,
    doc: 'Number of messages with QoS 1 or 2 that an MQTT client may have unacknowledged, unless it asks for fewer. Further ones wait in the log.',
  },
  'ottla.mqtt.max.session.expiry.seconds': {
    type: 'int',
    scope: 'cluster',
    default: null,
    min: 0,
    max: INT_MAX,
    doc: 'How long a persistent MQTT session is kept without a connection, at most. Unset: as long as its client asks, which in MQTT 3.1.1 is for ever.',
  },
  'ottla.mqtt.sessions.max.bytes': {
    type: 'long',
    scope: 'node',
    default: 256 * MIB,
    min: 0,
    doc: 'Memory for the stored MQTT sessions of the cluster, on each node. Beyond it, new persistent sessions and their subscriptions are refused.',
  },
  'ottla.mqtt.subscriptions.max.bytes': {
    type: 'long',
    scope: 'node',
    default: 512 * MIB,
    min: 0,
    doc: 'Memory for the subscriptions of the MQTT clients that are connected to a node. One client may take a quarter.',
  },
  'ottla.mqtt.retained.max.bytes': {
    type: 'long',
    scope: 'node',
    default: 256 * MIB,
    min: 0,
    doc: 'Memory for the retained MQTT messages of the cluster, on each node. Beyond it, a message that would add to them is refused.',
  },
} as const satisfies BrokerKeyRows
