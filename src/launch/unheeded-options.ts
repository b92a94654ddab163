import type { BrokerConfig } from '../config/broker-config.ts'
import { listenersOf, usesTls } from '../config/listeners.ts'
import { type ClusterSpec, ENTRIES, isSingle, StartRefused } from './cluster-spec.ts'

/**
 * Returns a warning for each option that others take the effect from, on all these nodes. Throws
 * `StartRefused` if that option is TLS.
 */
export function unheededOptions(spec: ClusterSpec, configs: readonly BrokerConfig[]): string[] {
  const { entry, certificate, isInMemory, settings } = spec
  const protocols = configs.flatMap(listenersOf).map(({ securityProtocol }) => securityProtocol)
  const hasTls = certificate !== undefined
  if (hasTls && !protocols.some(usesTls)) {
    throw new StartRefused(
      'tls has no effect on the listeners that are set; name one SSL or SASL_SSL, or remove listeners',
    )
  }
  const hasFolder = isSingle(spec) && settings.some(({ key }) => /^log\.dirs?$/.test(key))
  const hasConsole = configs.some((it) => it.get('ottla.console.port') !== null)
  const warnings = {
    'ssl.keystore.location has no effect beside a generated certificate':
      hasTls && configs.some((it) => it.isSet('ssl.keystore.location')),
    [`log.dirs has no effect; use ${entry.words.dataDir}`]:
      hasFolder && (entry.isLibrary || (entry === ENTRIES.run && isInMemory)),
    '--write has no effect without --with console':
      !hasConsole && configs.some((it) => it.sourceOf('ottla.console.write').startsWith('--')),
  }
  return Object.entries(warnings).flatMap(([text, applies]) => (applies ? `warning: ${text}` : []))
}
