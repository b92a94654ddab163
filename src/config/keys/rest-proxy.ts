import { parseHttpUrl } from '../../base/http-url.ts'
import type { BrokerKeyRows } from './row.ts'

export const restProxyKeys = {
  'ottla.http.advertised.url': {
    type: 'string',
    scope: 'node',
    default: null,
    check: (text) =>
      /^https?:\/\/[^?#@]+$/.test(text) && parseHttpUrl(text)
        ? undefined
        : 'must be a URL such as https://node-1.example.com:8082, without a user or a query',
    doc: 'Where clients reach the HTTP gateway of this node, for base_uri and the links of the REST Proxy. Set it behind a load balancer. Unset: the Host header of each request.',
  },
  'ottla.http.max.consumer.instances': {
    type: 'int',
    scope: 'node',
    default: 1_000,
    min: 0,
    max: 100_000,
    doc: 'Consumer instances that the REST Proxy of one node keeps; nine tenths for one user at one address. Further ones get 503.',
  },
  'ottla.http.consumer.instance.timeout.ms': {
    type: 'int',
    scope: 'node',
    default: 300_000,
    min: 1,
    doc: 'Time without a request after which the REST Proxy deletes a consumer instance.',
  },
} as const satisfies BrokerKeyRows
