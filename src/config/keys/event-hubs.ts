import type { BrokerKeyRows } from './row.ts'

export const eventHubsKeys = {
  'ottla.eventhubs.port': {
    type: 'int',
    scope: 'node',
    default: null,
    min: 0,
    max: 65_535,
    doc: 'Port of the listener EVENTHUBS, which serves the SDKs of Azure Event Hubs over AMQP, and Kafka clients with a connection string; 0 for any free port. Unset: none.',
  },
  'ottla.eventhubs.amqp.port': {
    type: 'int',
    scope: 'node',
    default: null,
    min: 1,
    max: 65_535,
    doc: 'A second port of the listener EVENTHUBS, for programs that expect AMQP on 5672, or on 5671 with TLS. Unset: none.',
  },
  'ottla.eventhubs.listener': {
    type: 'string',
    scope: 'node',
    default: null,
    doc: 'Name of the listener whose address, TLS settings and users the listener EVENTHUBS shares. Unset: the first listener that is not reserved for other brokers.',
  },
  'ottla.gateways.allow.anonymous': {
    type: 'boolean',
    scope: 'node',
    default: false,
    doc: 'Whether Kinesis, Pub/Sub, MQTT and Event Hubs may be served beyond loopback with a listener that has no users, client certificates or ACLs. Whoever reaches their ports can then read and change all topics.',
  },
} as const satisfies BrokerKeyRows
