import type { Broker } from '../broker/broker.ts'
import { mechanismOf } from '../security/sasl/scram.ts'

/** The names that can log in with a password. Undefined if no listener has SASL. */
export type PasswordUsers = ReadonlyMap<string, true> | undefined

/** Returns a function that gives the users of all listeners: a new map after each change. */
export function passwordUsersOf(broker: () => Broker): () => PasswordUsers {
  let sources: readonly (object | undefined)[] = []
  let users: PasswordUsers
  return () => {
    const current = broker()
    const { listeners } = current
    const { scramCredentials } = current.context.metadata.current
    const isSame =
      sources[listeners.length] === scramCredentials &&
      listeners.every(({ name }, at) => current.saslOf(name) === sources[at])
    if (isSame) return users
    const mechanisms = listeners.map(({ name }) => current.saslOf(name))
    const offered = new Set(mechanisms.flatMap((each) => each?.names ?? []))
    const names = mechanisms.flatMap((each) => each?.configuredUsers ?? [])
    for (const { name, mechanism } of scramCredentials.values()) {
      if (offered.has(mechanismOf(mechanism) ?? '')) names.push(name)
    }
    sources = [...mechanisms, scramCredentials]
    users = offered.size === 0 ? undefined : new Map(names.map((name) => [name, true]))
    return users
  }
}
