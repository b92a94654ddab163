import type net from 'node:net'
import tls from 'node:tls'
import type { HttpListenOptions, TlsServerSettings } from '../../env.ts'
import {
  allowPartialChains,
  certificateOf,
  pacedHandshakes,
  renewServer,
  serverOptions,
} from '../net/network-tls.ts'

/** The TLS of a port that serves several protocols. */
export class SharedTls {
  readonly handshake: (socket: net.Socket) => void
  readonly #server: tls.Server

  /** Throws `TlsError` if the settings are invalid. */
  constructor(
    settings: TlsServerSettings,
    { http2, limits }: HttpListenOptions,
    secured: (socket: tls.TLSSocket, certificate: Buffer | undefined) => void,
  ) {
    const preferred = http2 === true ? ['h2', 'http/1.1'] : ['http/1.1']
    this.#server = tls.createServer({
      ...serverOptions(settings),
      handshakeTimeout: limits.headersTimeoutMs ?? limits.receiveTimeoutMs,
      // The first bytes decide the protocol, so any ALPN name will do, such as `x-amzn-mqtt-ca`.
      ALPNCallback: ({ protocols }) =>
        preferred.find((name) => protocols.includes(name)) ??
        protocols.find((name) => name !== 'h2'),
    })
    allowPartialChains(this.#server, settings)
    this.#server.on('secureConnection', (secure) => secured(secure, certificateOf(secure)))
    // Node leaves the connection open when the handshake is late.
    this.#server.on('tlsClientError', (_error, secure) => secure.destroy())
    this.handshake = pacedHandshakes(this.#server)
  }

  /** Changes the TLS settings for new connections. Throws `TlsError`. */
  renew(settings: TlsServerSettings): void {
    renewServer(this.#server, settings)
  }
}
