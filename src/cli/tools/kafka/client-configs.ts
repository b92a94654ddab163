import type { KafkaClient } from '../../../client/kafka-client.ts'
import { alterQuota, describeQuotas, type QuotaEntityType } from '../../../client/quotas.ts'
import { alterScramUser, type ScramPassword, scramUsers } from '../../../client/users.ts'
import type { ScramMechanism } from '../../../security/sasl/scram.ts'
import { javaDouble } from '../../../services/connect/data/java-numbers.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { ToolPhrase } from './phrases.ts'

export interface Changes {
  readonly added: ReadonlyMap<string, string>
  readonly deleted: readonly string[]
}

/**
 * Names of users, client ids and addresses, by kind. Undefined stands for all of a kind, and an
 * empty name for its default.
 */
type Clients = ReadonlyMap<ClientKind, string | undefined>

const QUOTA_TYPES = { users: 'user', clients: 'client-id', ips: 'ip' } as const
type ClientKind = keyof typeof QUOTA_TYPES

const NAMES = { user: 'user-principal', 'client-id': 'client-id', ip: 'ip' } as const

export function completionMessage(kind: string, name: string): string {
  return name === ''
    ? ToolPhrase.defaultChanged(kind)
    : ToolPhrase.configChanged(kind.slice(0, -1), name)
}

/** Throws `UsageError` for kinds without quotas. */
export function clientsOf(
  entities: readonly { readonly kind: string; readonly name: string | undefined }[],
): Clients {
  return new Map(
    entities.map(({ kind, name }) => {
      if (kind === 'users' || kind === 'clients' || kind === 'ips') return [kind, name]
      throw new UsageError(`${kind} cannot be named together with others`)
    }),
  )
}

/** Changes quotas of users, client ids and addresses, and passwords of users. */
export async function alterClients(
  client: KafkaClient,
  clients: Clients,
  { added, deleted }: Changes,
  { print }: ToolContext,
): Promise<void> {
  const [[kind, name] = ['users', undefined]] = clients
  if ([...clients.values()].includes(undefined) || name === undefined) {
    throw new UsageError(
      '--alter needs to know what to change. Give each --entity-type an --entity-name.',
    )
  }
  if ([...added.keys(), ...deleted].some(isScram)) {
    if (kind !== 'users' || clients.size > 1 || name === '') {
      throw new UsageError('Only users have SCRAM credentials')
    }
    const set = [...added].map(([key, value]) => passwordOf(key, value))
    await alterScramUser(client, name, { set, remove: deleted.map(scramMechanism) })
  } else {
    const entity = new Map(
      [...clients].map(([each, whom]): [QuotaEntityType, string | null] => [
        QUOTA_TYPES[each],
        whom || null,
      ]),
    )
    const limits = new Map<string, number | undefined>(deleted.map((key) => [key, undefined]))
    for (const [key, text] of added) {
      const value = Number(text)
      if (text === '' || Number.isNaN(value)) {
        throw new UsageError(`The quota ${key} must be a number, not "${text}".`)
      }
      limits.set(key, value)
    }
    await alterQuota(client, entity, limits)
  }
  print(completionMessage(kind, name))
}

export async function describeClients(
  client: KafkaClient,
  clients: Clients,
  { print }: ToolContext,
): Promise<void> {
  const wanted = new Map(
    [...clients].map(([kind, name]): [QuotaEntityType, string | null | undefined] => [
      QUOTA_TYPES[kind],
      name === '' ? null : name,
    ]),
  )
  for (const { entity, limits } of await describeQuotas(client, wanted)) {
    const whom = [...entity].map(([type, name]) =>
      name === null ? `the default ${NAMES[type]}` : `${NAMES[type]} '${name}'`,
    )
    const values = [...limits].map(([key, value]) => `${key}=${javaDouble(value)}`)
    print(ToolPhrase.quotasOf(whom.join(', '), values.join(', ')))
  }
  const user = clients.get('users')
  if (!clients.has('users') || clients.size > 1 || user === '') return
  for (const { name, credentials } of await scramUsers(client, user ? [user] : undefined)) {
    const known = credentials.map(
      ({ mechanism, iterations }) => `${mechanism}=iterations=${iterations}`,
    )
    print(ToolPhrase.credentialsOf(name, known.join(', ')))
  }
}

function isScram(key: string): boolean {
  return key.startsWith('SCRAM-')
}

function scramMechanism(text: string): ScramMechanism {
  if (text === 'SCRAM-SHA-256' || text === 'SCRAM-SHA-512') return text
  throw new UsageError(`${text} is not supported for users; use SCRAM-SHA-256 or SCRAM-SHA-512`)
}

function passwordOf(key: string, value: string): ScramPassword {
  const mechanism = scramMechanism(key)
  const match = /^(?:iterations=(-?\d+),)?password=([\s\S]*)$/.exec(value)
  if (match === null) throw new UsageError(`${key} must be like [iterations=8192,password=P]`)
  const [, iterations, password = ''] = match
  const count = iterations === undefined || iterations === '-1' ? undefined : Number(iterations)
  return { mechanism, password, iterations: count }
}
