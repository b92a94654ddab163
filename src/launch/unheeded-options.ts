import type { BrokerConfig } from '../config/broker-config.ts'
import { listenersOf, usesSasl, usesTls } from '../config/listeners.ts'
import { type ClusterSpec, ENTRIES, isSingle } from './cluster-spec.ts'

/** Returns a warning for each option that others take the effect from, on all these nodes. */
export function unheededOptions(spec: ClusterSpec, configs: readonly BrokerConfig[]): string[] {
  const { entry, hasUsers, certificate, isInMemory, settings } = spec
  const protocols = configs.flatMap(listenersOf).map(({ securityProtocol }) => securityProtocol)
  const hasTls = certificate !== undefined
  const hasFolder = isSingle(spec) && settings.some(({ key }) => /^log\.dirs?$/.test(key))
  const hasConsole = configs.some((it) => it.get('ottla.console.port') !== null)
  const warnings = {
    'users has no effect on the listeners that are set': hasUsers && !protocols.some(usesSasl),
    'tls has no effect on the listeners that are set': hasTls && !protocols.some(usesTls),
    'ssl.keystore.location has no effect beside a generated certificate':
      hasTls && configs.some((it) => it.isSet('ssl.keystore.location')),
    [`log.dirs has no effect; use ${entry.words.dataDir}`]:
      hasFolder && (entry.isLibrary || (entry === ENTRIES.run && isInMemory)),
    '--write has no effect without --with console':
      !hasConsole && configs.some((it) => it.sourceOf('ottla.console.write').startsWith('--')),
  }
  return Object.entries(warnings).flatMap(([text, applies]) => (applies ? `warning: ${text}` : []))
}
