import { errorText } from '../../base/error-text.ts'
import { ConfigError } from '../../config/config-error.ts'
import { NetworkError, type Socket, type TlsServerSettings } from '../../env/env.ts'
import { type Handler, type HttpApi, type HttpPort, openHttpPort } from '../../http/http-port.ts'
import type { ListenerSecurity } from '../../http/listener-security.ts'
import { allowedBy } from '../../http/origin-guard.ts'
import { jsonResponse } from '../../http/responses.ts'
import type { Route } from '../../http/router.ts'
import type { ServiceContext } from '../../services/service.ts'
import { SecretsUnreadable } from '../../services/state/encrypted-topics.ts'

/** Extra connections beyond the limit, for HTTP requests and clients yet to be refused. */
const MAX_OTHER_CONNECTIONS = 4_096

export interface PortsOptions {
  readonly security: ListenerSecurity
  /** Takes the socket of an MQTT client, whether it uses TCP, TLS or WebSocket. */
  readonly accept: (socket: Socket) => void
  /** The HTTP routes of the port. All other paths lead to MQTT over WebSocket. */
  readonly routes: readonly Route<Handler>[]
  /** Resolves to the TLS settings to use if the listener has none. */
  readonly ownTls: () => Promise<TlsServerSettings>
}

export interface Ports {
  readonly url: string
  /** Closes the ports, and destroys their connections. */
  close(): Promise<void>
}

/** Opens `ottla.mqtt.port`, and `ottla.mqtt.tls.port` if that is set. */
export async function openPorts(
  { env, config }: ServiceContext,
  { security, accept, routes, ownTls }: PortsOptions,
): Promise<Ports> {
  const webSocket: Handler = () => ({
    ...jsonResponse(426, { message: 'this port speaks MQTT, also over WebSocket' }),
    webSocketBytes: { subprotocols: ['mqtt', 'mqttv3.1'], open: accept },
  })
  const api: HttpApi = {
    name: 'the MQTT gateway',
    routes: [...routes, ['GET', '/', webSocket], ['GET', '/*path', webSocket]],
    errorResponse: ({ status, message }) => jsonResponse(status, { message }),
  }
  const clients = config.get('ottla.mqtt.max.connections')
  const ofAddress = Math.min(clients, config.get('ottla.mqtt.max.connections.per.ip'))
  const connectTimeoutMs = config.get('ottla.mqtt.connect.timeout.ms')
  const shared = {
    host: security.host,
    allowed: allowedBy(config),
    otherProtocol: accept,
    limits: {
      maxConnections: clients + MAX_OTHER_CONNECTIONS,
      maxConnectionsPerAddress: ofAddress + MAX_OTHER_CONNECTIONS / 2,
      maxHeaderBytes: 16 * 1024,
      headersTimeoutMs: connectTimeoutMs,
      receiveTimeoutMs: Math.max(connectTimeoutMs, 8_000),
    },
  }
  const port = config.get('ottla.mqtt.port') ?? 0
  const main = await security.open((tls) =>
    openHttpPort(env, api, { port, tls, optionalTls: tls ? undefined : ownTls, ...shared }),
  )
  const tlsKey = 'ottla.mqtt.tls.port'
  const tlsPort = config.get(tlsKey)
  if (tlsPort === null) return { url: urlOf(main), close: () => main.close() }
  try {
    const second = await security.open(async (tls) =>
      openHttpPort(env, api, { port: tlsPort, tls: tls ?? (await ownTls()), ...shared }),
    )
    env.logger.info({ url: urlOf(second) }, 'the MQTT gateway has a port for TLS')
    return { url: urlOf(main), close: () => main.close().finally(second.close) }
  } catch (error) {
    await main.close()
    if (!(error instanceof NetworkError || error instanceof SecretsUnreadable)) throw error
    const reason = `cannot be used: ${errorText(error)}`
    throw new ConfigError(tlsKey, String(tlsPort), reason, config.sourceOf(tlsKey))
  }
}

function urlOf({ url }: HttpPort): string {
  return url.replace(/^http/, 'mqtt')
}
