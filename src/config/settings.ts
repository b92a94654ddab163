import { didYouMean } from '../base/nearest.ts'
import { ConfigError, type Setting } from './config-error.ts'
import { brokerKeyRows } from './keys.ts'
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

/** Removes quotes around a whole value, as remain if a shell or YAML value was quoted twice. */
export function unquote(value: string): string {
  const match = /^\s*(?:"([^"]*)"|'([^']*)')\s*$/.exec(value)
  return match === null ? value : (match[1] ?? match[2] ?? '')
}

/**
 * Translates keys of older releases that many files still contain: separate keys for host and port
 * instead of a listener. The keys that replaced them take precedence. Needs the settings of all
 * sources at once, since the port may be in a file and the advertised host in a variable.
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
  const add = (key: string, cause: Setting | undefined, name?: Setting, number?: Setting) => {
    if (cause === undefined || last.has(key)) return
    const value = `PLAINTEXT://${name?.value.trim() ?? ''}:${number?.value.trim() || '9092'}`
    result.push({ key, value, source: cause.source })
  }
  // An advertised port does not move the listener: it is the outer end of a port mapping.
  const mapped = last.has('advertised.listeners') ? undefined : toldPort
  add('listeners', host ?? port ?? mapped, host, port)
  add('advertised.listeners', toldHost ?? toldPort, toldHost ?? host, toldPort ?? port)
  return result
}

const OLD_NAMES = new Set(['host.name', 'port', 'advertised.host.name', 'advertised.port'])
