import { type BrokerKeyRows, INT_MAX, KIB, MIB } from './row.ts'

/** An element of ottla.mqtt.device.topics. */
export interface TopicRule {
  readonly filter: string
  readonly mayRead: boolean
  readonly mayWrite: boolean
}

export function parseTopicRule(text: string): TopicRule {
  const [, only, filter = ''] = /^(?:(read|write)\s+)?(.*)$/s.exec(text.trim()) ?? []
  return { filter, mayRead: only !== 'write', mayWrite: only !== 'read' }
}

function checkTopicRules(text: string): string | undefined {
  for (const { filter } of text.split(',').map(parseTopicRule)) {
    if (/[^/][+#]|\+[^/]|#./s.test(filter)) return `has a misplaced wildcard in ${filter}`
    // In `%u-%c`, the user `a` with the client id `b-c` would get the topics of the user `a-b`.
    if (/%[uc][^/]*%[uc]/.test(filter)) return `has two names in one level of ${filter}`
  }
  return undefined
}

export const mqttKeys = {
  'ottla.mqtt.port': {
    type: 'int',
    scope: 'node',
    default: null,
    min: 0,
    max: 65_535,
    doc: 'Port of MQTT over TCP, TLS and WebSocket, on the address of ottla.mqtt.listener; 0 for any free port. Unset: none.',
  },
  'ottla.mqtt.tls.port': {
    type: 'int',
    scope: 'node',
    default: null,
    min: 0,
    max: 65_535,
    doc: 'A second port of the MQTT gateway, which takes only TLS, such as 8883; 0 for any free port. Unset: none.',
  },
  'ottla.mqtt.listener': {
    type: 'string',
    scope: 'node',
    default: null,
    doc: 'Name of the listener whose address, TLS settings, users, ACLs and quotas the MQTT gateway shares. Unset: the first listener that is not reserved for other brokers.',
  },
  'ottla.mqtt.device.topics': {
    type: 'list',
    scope: 'cluster',
    default: [],
    check: checkTopicRules,
    doc: 'Confines MQTT clients to these topic filters, such as devices/%u/#, where %u is the user and %c the client id. With "read " or "write " in front, a filter is only for subscribing or only for publishing. Empty: no confinement.',
  },
  'ottla.mqtt.unconfined.users': {
    type: 'string',
    scope: 'cluster',
    default: '',
    doc: 'Users to whom ottla.mqtt.device.topics does not apply, besides super.users, and written like those: User:ann;User:bob.',
  },
  'ottla.mqtt.max.packet.bytes': {
    type: 'int',
    scope: 'node',
    default: 4 * MIB,
    min: KIB,
    max: 256 * MIB,
    doc: 'Largest MQTT packet that a client may send. A larger one ends its connection. Each message must also fit max.message.bytes of its topic.',
  },
  'ottla.mqtt.max.connections': {
    type: 'int',
    scope: 'node',
    default: 100_000,
    min: 0,
    max: 10_000_000,
    doc: 'MQTT clients that one node serves at a time. Further ones are refused with CONNACK.',
  },
  'ottla.mqtt.max.connections.per.ip': {
    type: 'int',
    scope: 'node',
    default: INT_MAX,
    min: 0,
    doc: 'MQTT clients from one address that one node serves at a time.',
  },
  'ottla.mqtt.connect.timeout.ms': {
    type: 'int',
    scope: 'node',
    default: 10_000,
    min: 1,
    doc: 'Time that an MQTT client has for its TLS handshake, and then for its CONNECT.',
  },
  'ottla.mqtt.max.keep.alive.seconds': {
    type: 'int',
    scope: 'node',
    default: null,
    min: 1,
    max: 65_535,
    doc: 'Keep-alive that clients of MQTT 5 are told to use if theirs is longer or off, so that lost ones are noticed in time. Older clients keep their own. Unset: no limit.',
  },
  'ottla.mqtt.send.timeout.ms': {
    type: 'int',
    scope: 'node',
    default: 30_000,
    min: 1,
    doc: 'An MQTT client that takes none of the bytes that wait for it for this long is disconnected.',
  },
} as const satisfies BrokerKeyRows
