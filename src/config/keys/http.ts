import { type BrokerKeyRows, MIB } from './row.ts'

export const httpKeys = {
  'ottla.http.port': {
    type: 'int',
    scope: 'node',
    default: null,
    min: 0,
    max: 65_535,
    doc: 'Port of the HTTP gateway (REST Proxy, event streams, WebSocket, webhooks), on the address of ottla.http.listener; 0 for any free port. Unset: none.',
  },
  'ottla.http.listener': {
    type: 'string',
    scope: 'node',
    default: null,
    doc: 'Name of the listener whose address, TLS settings, users, ACLs and quotas the HTTP gateway shares. Unset: the first listener that is not reserved for other brokers.',
  },
  'ottla.http.max.body.bytes': {
    type: 'int',
    scope: 'node',
    default: 16 * 1024 * 1024,
    min: 1,
    max: 256 * 1024 * 1024,
    doc: 'Largest body with records that the HTTP gateway accepts, before and after gzip is unpacked, and largest record in a stream of the REST Proxy v3. Larger ones get 413. Each record must also fit max.message.bytes.',
  },
  'ottla.http.max.subscribers': {
    type: 'int',
    scope: 'node',
    default: 20_000,
    min: 0,
    max: 1_000_000,
    doc: 'Event streams and WebSockets that the HTTP gateway of one node keeps open.',
  },
  'ottla.services.memory.bytes': {
    type: 'long',
    scope: 'node',
    default: null,
    min: 128 * MIB,
    doc: 'Memory of the process in which the services and gateways of a node run. Beyond it, that process is killed and started again. Unset: half the memory of the machine or container, and at least 512 MiB.',
  },
} as const satisfies BrokerKeyRows
