import { isAllInterfaces } from '../../../base/host-port.ts'
import { listenersOf } from '../../../config/listeners.ts'
import type { TlsServerSettings } from '../../../env/env.ts'
import { isCertified } from './certified-hosts.ts'
import type { Hub } from './hub.ts'
import type { Authority } from './state/stored.ts'

const NAMES_KEY = 'ottla.iot.hub.certificate.names'
const LOOPBACK = ['localhost', '127.0.0.1', '::1']

/**
 * Resolves to the cluster's certificate authority (CA). A new CA must be given to all devices, so
 * it is replaced only for a newly configured name, not when a host changes.
 */
export async function ensureAuthority({ store, client, context }: Hub): Promise<Authority> {
  const { config, env } = context
  const wanted = config.get(NAMES_KEY)
  const hosts = listenersOf(config)
    .flatMap(({ host, advertised, published }) => [host, advertised?.host, published?.host])
    .flatMap((host) => (host === undefined || isAllInterfaces(host) ? [] : [host]))
  await store.catchUp()
  let authority = await store.read('authority', 'tls')
  while (authority === undefined || lacking(authority, wanted).length > 0) {
    const before = authority
    const [{ newAuthority }, nodes] = await Promise.all([
      import('./certificates.ts'),
      client.withRetries(() => client.nodes()),
    ])
    const ofNodes = nodes.map(({ host }) => host)
    const names = new Set([...(before?.names ?? LOOPBACK), ...hosts, ...ofNodes, ...wanted])
    // Clients check a certificate by the time of the machine, whatever a test does to the broker's.
    const own = await newAuthority([...names], client.world.clock.now())
    authority = await store.change('authority', 'tls', (stored) =>
      stored?.certificate === before?.certificate ? own : undefined,
    )
    if (before !== undefined && authority === own) {
      env.logger.warn({}, `${NAMES_KEY} has a new name, so devices need a new CA: ottla device ca`)
    }
  }
  const missing = lacking(authority, hosts)
  if (missing.length > 0) {
    const text = `the certificate for devices is not for these hosts; ${NAMES_KEY} adds them`
    env.logger.warn({ hosts: missing }, text)
  }
  return authority
}

export function serverSettings({ serverKey, serverCertificate }: Authority): TlsServerSettings {
  return {
    identity: { privateKey: serverKey, certificateChain: serverCertificate },
    protocols: ['TLSv1.2', 'TLSv1.3'],
    cipherSuites: [],
    clientAuth: 'none',
  }
}

function lacking({ names }: Authority, hosts: readonly string[]): string[] {
  return [...new Set(hosts)].filter((host) => !isCertified(host, names))
}
