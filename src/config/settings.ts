import { didYouMean } from '../base/nearest.ts'
import { ConfigError, type Setting } from './config-error.ts'
import { brokerKeyRows } from './keys.ts'
import { OTHER_KAFKA_KEYS } from './other-kafka-keys.ts'
import { parseProperties } from './properties.ts'

/** Parses a server.properties file. `name` is the file name used in messages. */
export function fileSettings(text: string, name: string): Setting[] {
  return parseProperties(text)
    .filter(({ key }) => !isHarmlessConfluentKey(key))
    .map(({ key, value, line }) => ({ key, value: unquote(value), source: `${name} line ${line}` }))
}

/** Whether the key is for a part of Confluent's server that neither guards nor changes records. */
export function isHarmlessConfluentKey(key: string): boolean {
  return /^confluent\.((support|metrics|license|telemetry|balancer|reporters)\b|.*\.(replication\.factor|min\.isr)$)/.test(
    key,
  )
}

/**
 * Parses `key=value` from the command line, where a key that no release of Kafka knows is an error.
 * Callers apply `withOldNames` and report `BrokerConfig.notices`, since the key may have no effect.
 */
export function commandLineSetting(text: string, source = '--set'): Setting {
  const equals = text.indexOf('=')
  if (equals < 1) throw new ConfigError(text, '', 'is not of the form KEY=VALUE', source)
  const key = text.slice(0, equals).trim()
  const value = unquote(text.slice(equals + 1))
  const refusal = refusalOf(key)
  if (refusal !== undefined) throw new ConfigError(key, '', refusal, source)
  return { key, value, source }
}

/** Like `commandLineSetting`, for --set. Kafka's former `port` would listen on all interfaces. */
export function flagSetting(text: string): Setting {
  const setting = commandLineSetting(text)
  if (!OLD_NAMES.has(setting.key)) return setting
  const reason = 'is a former key; use --host, --port, listeners or advertised.listeners'
  throw new ConfigError(setting.key, '', reason, setting.source)
}

/** Like `commandLineSetting`, for an option that stands for a key. */
export function optionSetting(typed: Setting): Setting {
  return { ...typed, value: unquote(typed.value) }
}

/** Returns why a key is refused on the command line, or undefined. */
function refusalOf(key: string): string | undefined {
  if (brokerKeyRows.has(key) || key.startsWith('listener.name.')) return undefined
  // Not every caller resolves references, and an unresolved one would itself be the password.
  if (key === 'config.providers' || key.startsWith('config.providers.')) {
    return 'can be set only in a properties file or an environment variable'
  }
  if (OLD_NAMES.has(key) || OTHER_KAFKA_KEYS.has(key)) return undefined
  return `is not a broker configuration${didYouMean(key, brokerKeyRows.keys())}`
}

/** Removes quotes around a whole value, as remain if a shell or YAML value was quoted twice. */
export function unquote(value: string): string {
  const match = /^\s*(?:"([^"]*)"|'([^']*)')\s*$/.exec(value)
  return match === null ? value : (match[1] ?? match[2] ?? '')
}

/**
 * Translates keys of older releases that many files still contain: separate keys for host and port
 * instead of a listener. The keys that replaced them take precedence; an old key then stays as it
 * is, so that the start warns of it. Needs the settings of all sources at once, since the port may
 * be in a file and the advertised host in a variable.
 */
export function withOldNames(settings: readonly Setting[]): Setting[] {
  // broker.id=-1 asked ZooKeeper for a generated id and counts as unset.
  const result = settings
    .filter(
      ({ key, value }) => !OLD_NAMES.has(key) && !(key === 'broker.id' && value.trim() === '-1'),
    )
    .map((setting) =>
      setting.key === 'cluster.id' ? { ...setting, key: 'ottla.cluster.id' } : setting,
    )
  const last = new Map(settings.map((setting) => [setting.key, setting]))
  const [host, port, toldHost, toldPort] = [...OLD_NAMES].map((key) => last.get(key))
  const unused = new Set([host, port, toldHost, toldPort])
  const add = (key: string, cause: Setting | undefined, name?: Setting, number?: Setting) => {
    if (cause === undefined || last.has(key)) return
    const value = `PLAINTEXT://${name?.value.trim() ?? ''}:${number?.value.trim() || '9092'}`
    result.push({ key, value, source: cause.source })
    unused.delete(name)
    unused.delete(number)
  }
  // An advertised port does not move the listener: it is the outer end of a port mapping.
  const mapped = last.has('advertised.listeners') ? undefined : toldPort
  add('listeners', host ?? port ?? mapped, host, port)
  add('advertised.listeners', toldHost ?? toldPort, toldHost ?? host, toldPort ?? port)
  return [...result, ...[...unused].filter((setting) => setting !== undefined)]
}

const OLD_NAMES = new Set(['host.name', 'port', 'advertised.host.name', 'advertised.port'])
