import { didYouMean } from '../base/nearest.ts'
import { ConfigError, type Setting } from './config-error.ts'
import { brokerKeyRows } from './keys.ts'
import { parseProperties } from './properties.ts'

/** Parses a server.properties file. `name` is the file name used in messages. */
export function fileSettings(text: string, name: string): Setting[] {
  const settings = parseProperties(text)
    .filter(({ key }) => !key.startsWith('confluent.'))
    .map(({ key, value, line }) => ({ key, value: unquote(value), source: `${name} line ${line}` }))
  return withOldNames(settings)
}

/** Parses `key=value` from the command line, where an unknown key is an error. */
export function commandLineSetting(text: string, source = '--set'): Setting {
  const equals = text.indexOf('=')
  if (equals < 1) throw new ConfigError(text, '', 'is not of the form KEY=VALUE', source)
  const key = text.slice(0, equals).trim()
  const value = unquote(text.slice(equals + 1))
  if (!brokerKeyRows.has(key) && !key.startsWith('listener.name.')) {
    const hint = didYouMean(key, brokerKeyRows.keys())
    throw new ConfigError(key, '', `is not a broker configuration${hint}`, source)
  }
  return { key, value, source }
}

/**
 * Removes quotes around a whole value, which remain when a shell or YAML value was quoted twice.
 */
export function unquote(value: string): string {
  const match = /^\s*(?:"([^"]*)"|'([^']*)')\s*$/.exec(value)
  return match === null ? value : (match[1] ?? match[2] ?? '')
}

/**
 * Translates keys of older releases that many files still contain: separate keys for host and port
 * instead of a listener. The keys that replaced them take precedence.
 */
export function withOldNames(settings: readonly Setting[]): Setting[] {
  const last = new Map(settings.map((setting) => [setting.key, setting]))
  // broker.id=-1 asked ZooKeeper for a generated id and counts as unset.
  const result = settings.filter(
    ({ key, value }) => !OLD_NAMES.has(key) && !(key === 'broker.id' && value.trim() === '-1'),
  )
  for (const [hostKey, portKey, key] of OLD_ENDPOINTS) {
    const host = last.get(hostKey)
    const port = last.get(portKey)
    const source = host?.source ?? port?.source
    if (source === undefined || last.has(key)) continue
    result.push({ key, value: `PLAINTEXT://${host?.value ?? ''}:${port?.value ?? '9092'}`, source })
  }
  const clusterId = last.get('cluster.id')
  if (clusterId !== undefined) result.push({ ...clusterId, key: 'ottla.cluster.id' })
  return result
}

const OLD_ENDPOINTS = [
  ['host.name', 'port', 'listeners'],
  ['advertised.host.name', 'advertised.port', 'advertised.listeners'],
] as const
const OLD_NAMES = new Set([
  'host.name',
  'port',
  'advertised.host.name',
  'advertised.port',
  'cluster.id',
])
