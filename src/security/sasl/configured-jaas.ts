import { errorText } from '../../base/error-text.ts'
import type { BrokerConfig, BrokerKey } from '../../config/broker-config.ts'
import { ConfigError } from '../../config/config-error.ts'
import { fileText } from '../../config/file-text.ts'
import type { UserPassword } from '../../config/users.ts'
import type { ReadFile } from '../listener-tls.ts'
import { type JaasEntry, JaasError, parseJaas, parseJaasFile } from './jaas.ts'

interface Place {
  readonly config: BrokerConfig
  readonly readFile: ReadFile
  readonly listener: string
}

/**
 * Returns the login modules for one mechanism of a listener. As in Kafka, the key for this listener
 * and mechanism takes precedence, then the key for all listeners, then the JAAS file. Throws
 * `ConfigError`.
 */
export function configuredJaas(place: Place, mechanism: string): readonly JaasEntry[] {
  const { config, listener } = place
  const key = 'sasl.jaas.config'
  const inline = config.getFor(listener, key, `${mechanism.toLowerCase()}.`) ?? config.get(key)
  if (inline !== null) return parsed(place, key, () => parseJaas(inline))
  const path = config.get('ottla.sasl.jaas.file')
  if (path === null) return []
  const contexts = parsed(place, 'ottla.sasl.jaas.file', () => parseJaasFile(read(place, path)))
  return contexts.get(`${listener.toLowerCase()}.KafkaServer`) ?? contexts.get('KafkaServer') ?? []
}

/** Returns the login with which this node connects to other nodes. Throws `ConfigError`. */
export function jaasLogin(place: Place, mechanism: string): UserPassword | undefined {
  for (const { options } of configuredJaas(place, mechanism)) {
    const [username, password] = [options.get('username'), options.get('password')]
    if (username !== undefined && password !== undefined) return { username, password }
  }
  return undefined
}

/** Returns the passwords of the users that JAAS names for PLAIN. Throws `ConfigError`. */
export function jaasPasswords(place: Place): ReadonlyMap<string, string> {
  const passwords = new Map<string, string>()
  for (const { loginModule, options } of configuredJaas(place, 'PLAIN')) {
    if (!loginModule.endsWith('PlainLoginModule')) continue
    for (const [option, value] of options) {
      if (option.startsWith('user_')) passwords.set(option.slice('user_'.length), value)
    }
  }
  return passwords
}

function read({ readFile }: Place, path: string): string {
  try {
    return fileText(readFile(path))
  } catch (error) {
    throw new JaasError(`names ${path}, which cannot be read: ${errorText(error)}`)
  }
}

function parsed<Value>({ listener }: Place, key: BrokerKey, parse: () => Value): Value {
  try {
    return parse()
  } catch (error) {
    if (!(error instanceof JaasError)) throw error
    throw new ConfigError(key, '', error.message, `listener ${listener}`)
  }
}
