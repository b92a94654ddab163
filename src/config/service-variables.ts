// The variables with which Confluent's images protect the Schema Registry, the REST Proxy and
// Connect. Beside a broker, these services have the protection of a listener instead.
import type { BrokerConfig } from './broker-config.ts'
import { ConfigError } from './config-error.ts'
import { listenersOf, usesSasl, usesTls } from './listeners.ts'
import { unquote } from './settings.ts'
import { sourceOf, type Variables } from './variable-reader.ts'

const PREFIXES = {
  'ottla.schema.registry.port': 'SCHEMA_REGISTRY_',
  'ottla.http.port': 'KAFKA_REST_',
  'ottla.connect.port': 'CONNECT_',
} as const
type PortKey = keyof typeof PREFIXES

/** A variable after its prefix, the values that ask for protection, and what they ask for. */
const GUARDS = [
  [/^AUTHENTICATION_METHOD$/, /^(?!none$)./i, 'SASL'],
  [/^(REST|(.+_)?RESOURCE)_EXTENSION_CLASS(ES)?$/, /Auth|Security/, 'SASL'],
  [/^(LISTENERS_HTTPS_)?SSL_CLIENT_AUTH(ENTICATION)?$/, /^(true|required)$/i, 'mutual TLS'],
  [/^LISTENERS$/, /^https:/i, 'TLS'],
] as const

/** Returns the variables that ask for the protection of the service with this port. */
export function guardsOf(portKey: PortKey, variables: Variables) {
  const prefix = PREFIXES[portKey]
  return Object.entries(variables).flatMap(([name, value = '']) => {
    const rest = name.startsWith(prefix) ? name.slice(prefix.length) : ''
    const guard = GUARDS.find(([of, asks]) => of.test(rest) && asks.test(unquote(value).trim()))
    return guard === undefined ? [] : { name, needs: guard[2] }
  })
}

/** Throws `ConfigError` if a service of the node would lack what its variables ask for. */
export function requireGuardedServices(variables: Variables, configOf: () => BrokerConfig): void {
  for (const portKey of Object.keys(PREFIXES) as PortKey[]) {
    for (const { name, needs } of guardsOf(portKey, variables)) {
      const config = configOf()
      const isMet = listenersOf(config).every(({ name, internal, securityProtocol }) => {
        const hasTls = usesTls(securityProtocol)
        const has = {
          SASL: usesSasl(securityProtocol),
          TLS: hasTls,
          'mutual TLS': hasTls && config.getFor(name, 'ssl.client.auth') === 'required',
        }
        return internal || has[needs]
      })
      if (config.get(portKey) === null || isMet) continue
      const reason = `is protected like a listener, and not by this variable. Remove it, and give the listener ${needs}`
      throw new ConfigError(portKey, '', reason, sourceOf(name))
    }
  }
}
