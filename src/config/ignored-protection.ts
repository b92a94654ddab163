// Finds the settings that ask for a protection which a node would not give.
import { nearestWord } from '../base/nearest.ts'
import { type BrokerConfig, keyOfListenerKey } from './broker-config.ts'
import { ConfigError, type Setting } from './config-error.ts'
import { brokerKeyRows, isBrokerKey } from './keys.ts'
import { strayListenerKeys } from './listeners.ts'
import { OTHER_KAFKA_KEYS } from './other-kafka-keys.ts'
import { PROTECTIVE_KEYS, type Protection, whyUnobeyed } from './protective-keys.ts'

const OF_LISTENER = 'listener.name.'
const OF_MECHANISM = /\.(plain|scram-sha-\d+|oauthbearer|gssapi)\.$/
/** No key has more words, so more of a name cannot be a key. */
const MAX_WORDS = 8
/** With more, a key of a plugin such as `sasl.oauthbearer.expected.scope` would pass for one. */
const MAX_TYPOS = 2
const ROWS: ReadonlyMap<string, Protection> = new Map([
  ...PROTECTIVE_KEYS,
  ...[...brokerKeyRows.keys()]
    .filter((key) => /^ottla\..+\.listener$/.test(key))
    .map((key) => [key, {}] as const),
])

/** Throws `ConfigError` for the first of these settings of a node that `whyIgnored` names. */
export function requireProtection(
  config: BrokerConfig,
  settings: readonly Setting[] = [...config.settings, ...config.notices.unknown],
): void {
  const stray = strayListenerKeys(config.withDefaults(settings))
  for (const { key, value, source } of settings) {
    const reason = whyIgnored(key, value, stray.includes(key))
    // The value is left out, since it may be a secret.
    if (reason !== undefined) throw new ConfigError(key, '', reason, source)
  }
}

/**
 * Returns why a setting that asks for protection would have no effect, or undefined. `isStray`
 * says that its prefix names no listener.
 */
export function whyIgnored(written: string, value: string, isStray = false): string | undefined {
  const found = protectiveKeyIn(written)
  if (found === undefined) return undefined
  const { prefix, key } = found
  const row = ROWS.get(key)!
  if (row.lost !== undefined) return whyUnobeyed(row, value)
  if (value.trim() === '' || row.asks?.(value.trim()) === false) return undefined
  const ignored = (cause: string, way: string) => `${cause}, and would protect nothing. ${way}`
  if (prefix !== '' && row.per === undefined) {
    return ignored('cannot be set for one listener', `Write ${key}`)
  }
  if (row.per === 'listener' && OF_MECHANISM.test(prefix.slice(OF_LISTENER.length))) {
    const ofListener = prefix.replace(OF_MECHANISM, '.')
    return ignored('cannot be set for one mechanism', `Write ${ofListener}${key}`)
  }
  if (prefix + key !== written) return ignored('is no key', `Write ${prefix}${key}, or remove it`)
  if (!isStray) return undefined
  return ignored('names no listener', `Write ${OF_LISTENER}NAME.${key}, with NAME in lower case`)
}

/** Returns the protective key that a name is or resembles, after any prefix for a listener. */
function protectiveKeyIn(written: string): { prefix: string; key: string } | undefined {
  for (const name of namesIn(written)) {
    const isKnown = isBrokerKey(name) || OTHER_KAFKA_KEYS.has(name)
    const key = isKnown ? name : resembledBy(name.toLowerCase())
    if (key === undefined) continue
    return ROWS.has(key) ? { prefix: written.slice(0, -name.length), key } : undefined
  }
  return undefined
}

/** Returns the parts of a name that may be its key. The name of a listener may contain dots. */
function namesIn(written: string): string[] {
  if (!written.startsWith(OF_LISTENER)) return [written]
  const known = keyOfListenerKey(written)
  if (known !== undefined) return [known]
  const words = written.split('.').slice(3).slice(-MAX_WORDS)
  return words.map((_, at) => words.slice(at).join('.'))
}

function resembledBy(name: string): string | undefined {
  const keys = [...ROWS.keys()]
  return (
    nearestWord(name, keys, MAX_TYPOS) ??
    keys.find((key) => key === `${name}.name` || (key.includes('.') && name.startsWith(key)))
  )
}
