import { AmqpError, notServed } from './amqp/amqp-error.ts'

const DEFAULT_GROUP = '$Default'

/** What a link sends to or receives from. */
export interface Entity {
  /** The link's address without its scheme and host. */
  readonly path: string
  readonly hub: string
  readonly group: string | undefined
  readonly partition: string | undefined
}

/** Removes the scheme and the host, which some SDKs put in front, and needless slashes. */
export function pathOf(address: string): string {
  const segments = address.split('/').slice(address.includes('://') ? 3 : 0)
  return segments.filter((segment) => segment !== '').join('/')
}

/** Reads `HUB[/ConsumerGroups/GROUP][/Partitions/ID]`. Throws `AmqpError`. */
export function entityOf(path: string): Entity {
  const [hub = '', ...rest] = path.split('/')
  const after = (word: string) =>
    rest.length > 1 && rest[0]?.toLowerCase() === word ? rest.splice(0, 2)[1] : undefined
  if (after('publishers') !== undefined) throw notServed('A publisher policy')
  const [group, partition] = [after('consumergroups'), after('partitions')]
  if (rest.length > 0) throw notFound(path)
  const isDefault = /^(?:\$|%24)default$/i.test(group ?? '')
  return { path, hub, group: isDefault ? DEFAULT_GROUP : group, partition }
}

/** The SDKs recognize this error by its first sentence. */
export function notFound(path: string, advice = ''): AmqpError {
  const reason = `The messaging entity '${path.slice(0, 250)}' could not be found. ${advice}`
  return new AmqpError('amqp:not-found', reason.trimEnd())
}
