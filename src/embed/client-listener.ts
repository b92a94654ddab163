import type { Setting } from '../config/config-error.ts'
import { userSettings } from '../config/users.ts'
import { NodeClock } from '../env/node/clock.ts'
import type { StartOptions } from './contract.ts'
import type { GatewayAccess } from './gateway-call.ts'

/** The listener for clients, as the options `tls` and `users` configure it. */
export interface ClientListener {
  /** The listener's security protocol, which is also its name. */
  readonly protocol: string
  readonly settings: readonly Setting[]
  /** What a client needs: the certificate, and the first user. */
  readonly access: GatewayAccess
}

export async function clientListener(
  { tls = false, users = [] }: StartOptions,
  host: string,
  source: string,
): Promise<ClientListener> {
  const settings = users.length > 0 ? userSettings(users, source) : []
  const own = tls ? await ownCertificate(host) : undefined
  if (own !== undefined) {
    settings.push(
      { key: 'ssl.keystore.key', value: own.privateKey, source },
      { key: 'ssl.keystore.certificate.chain', value: own.certificate, source },
    )
  }
  const transport = tls ? 'SSL' : 'PLAINTEXT'
  const protocol = users.length > 0 ? `SASL_${transport}` : transport
  return { protocol, settings, access: { ca: own?.certificate, user: users[0] } }
}

async function ownCertificate(host: string) {
  // The module is imported on demand, since few tests use TLS.
  const { selfSigned } = await import('../security/self-signed.ts')
  // Clients check the certificate by the machine's clock.
  return selfSigned([...new Set([host, 'localhost', '127.0.0.1', '::1'])], new NodeClock().now())
}
