// Reads the users of Confluent's Schema Registry, from the password file that its JAAS file names.
import { errorText } from '../base/error-text.ts'
import { ConfigError, type Setting } from '../config/config-error.ts'
import { lenientText, type ReadText } from '../config/file-text.ts'
import { parseProperties } from '../config/properties.ts'
import { splitList } from '../config/value.ts'
import { parseJaasFile } from '../security/sasl/jaas.ts'

/** Returns the passwords by name, or undefined if no login is asked for. Throws `ConfigError`. */
export function registryUsers(
  take: (key: string) => Setting | undefined,
  jaasFile: string | undefined,
  readText: ReadText,
): Map<string, string> | undefined {
  const method = take('authentication.method')
  if (method === undefined || method.value.toUpperCase() === 'NONE') return undefined
  const refusal = (reason: string) =>
    new ConfigError(method.key, method.value, reason, method.source)
  const read = <Value>(
    path: string,
    parse: (text: string) => Value,
    decode?: typeof lenientText,
  ) => {
    try {
      return parse(readText(path, decode))
    } catch (error) {
      throw refusal(`cannot use ${path}: ${errorText(error)}`)
    }
  }
  if (method.value.toUpperCase() !== 'BASIC') throw refusal('is not supported; only BASIC is')
  if (jaasFile === undefined) {
    throw refusal('needs SCHEMA_REGISTRY_OPTS=-Djava.security.auth.login.config=FILE')
  }
  const realm = take('authentication.realm')?.value ?? ''
  const file = read(jaasFile, parseJaasFile).get(realm)?.[0]?.options.get('file')
  if (file === undefined) {
    throw refusal(`needs a file of passwords, but the realm "${realm}" in ${jaasFile} names none`)
  }
  const allowed = splitList(take('authentication.roles')?.value ?? '*')
  const users = read(file, parseProperties, lenientText).flatMap(({ key, value }) => {
    const [password = '', ...roles] = splitList(value)
    if (/^(MD5|OBF|CRYPT):/.test(password)) {
      throw refusal(`needs the password of ${key} as plain text in ${file}`)
    }
    const mayLogIn = allowed.some((role) => role.startsWith('*') || roles.includes(role))
    return mayLogIn ? [[key, password] as const] : []
  })
  return new Map(users)
}
