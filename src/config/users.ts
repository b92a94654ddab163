import { ConfigError, type Setting } from './config-error.ts'

export interface UserPassword {
  readonly username: string
  readonly password: string
}

/** The SASL mechanisms that use passwords. */
export const MECHANISMS = 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512'

/**
 * Returns the settings for these users, with all mechanisms that accept them. Throws `ConfigError`
 * for names and passwords that a list cannot hold.
 */
export function userSettings(users: readonly UserPassword[], source: string): Setting[] {
  const key = 'ottla.sasl.users'
  for (const { username, password } of users) {
    if (!/^[^:,\s](?:[^:,]*[^:,\s])?$/.test(username)) {
      throw new ConfigError(
        key,
        '',
        'has a username that is empty, contains a colon or comma, or begins or ends with white space',
        source,
      )
    }
    if (password.trim() !== password || password === '' || password.includes(',')) {
      const reason = `has a password for ${username} that is empty, contains a comma, or begins or ends with white space`
      throw new ConfigError(key, '', reason, source)
    }
  }
  const pairs = users.map(({ username, password }) => `${username}:${password}`)
  return [
    { key, value: pairs.join(','), source },
    { key: 'sasl.enabled.mechanisms', value: MECHANISMS, source },
  ]
}

/** Parses `ann:secret,bob:other`. Names cannot contain colons, passwords cannot contain commas. */
export function usersOf(text: string | null): ReadonlyMap<string, string> {
  const users = new Map<string, string>()
  for (const pair of text?.split(',') ?? []) {
    const colon = pair.indexOf(':')
    if (colon > 0) users.set(pair.slice(0, colon).trim(), pair.slice(colon + 1))
  }
  return users
}
