// What a change of a password or the deletion of ACLs does not take away.
import { countWithNoun } from '../../../base/plural.ts'
import { ANY_ACL, listAcls } from '../../../client/acls.ts'
import { ConfigSource, describeConfigs, ResourceType } from '../../../client/configs.ts'
import { describeTokens } from '../../../client/delegation-tokens.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import {
  type Acl,
  type AclFilter,
  ANY_USER,
  Operation,
  PatternType,
  Permission,
  passes,
  speaksOf,
  WILDCARD,
} from '../../../security/acls/acl.ts'
import { principalsIn } from '../../../security/acls/confinement.ts'
import { reasonOf } from './run-command.ts'

const PAGE = 'docs/operating/security.md#taking-access-away'

/** A warning must not keep access from being taken away, so a failed question becomes one too. */
async function orWarning(asking: Promise<string[]>): Promise<string[]> {
  try {
    return await asking
  } catch (error) {
    const reason = reasonOf(error)
    if (reason === undefined) throw error
    return [`some access may remain (${PAGE}), which could not be checked: ${reason}`]
  }
}

/** Resolves to the keys that are set on a broker. A secret has an empty value. */
async function brokerSettings(client: KafkaClient): Promise<ReadonlyMap<string, string>> {
  const { brokers } = await client.metadata([])
  const resource = { type: ResourceType.broker, name: String(brokers[0]?.nodeId) }
  const [entries = []] = await describeConfigs(client, [resource])
  const set = entries.filter(({ configSource }) => configSource !== ConfigSource.default)
  return new Map(set.map(({ name, value }) => [name, value ?? '']))
}

const superUsersIn = (settings: ReadonlyMap<string, string>) =>
  new Set(principalsIn(settings.get('super.users') ?? ''))

/** Resolves to warnings. Ask before the change, since it may concern the caller's own password. */
export function remainingAccess(
  client: KafkaClient,
  user: string,
  change: 'update' | 'delete',
): Promise<string[]> {
  const ask = async () => {
    const settings = await brokerSettings(client)
    const valuesOf = (key: string) =>
      [...settings].filter(([name]) => name.endsWith(key)).map(([, value]) => value)
    const has = (key: string) => valuesOf(key).length > 0
    const reauth = 'connections.max.reauth.ms'
    const limitsMs = [settings.get(reauth) ?? 0, ...valuesOf(reauth)].map(Number)
    const until = limitsMs.includes(0)
      ? `until they close, since ${reauth} is 0`
      : `for up to ${Math.ceil(Math.max(...limitsMs) / 1_000)} s`
    const warnings = [`open connections of ${user} go on ${until}; see ${PAGE}`]
    const hasJaas = has('sasl.jaas.config') || has('ottla.sasl.jaas.file')
    const hasPlain = /plain/i.test(valuesOf('sasl.enabled.mechanisms').join())
    if ((hasPlain && hasJaas) || (has('ottla.sasl.users') && (hasPlain || change === 'delete'))) {
      warnings.push(
        `if the nodes' own settings (ottla.sasl.users or JAAS) have a password for ${user}, that one works`,
      )
    }
    if (hasJaas && (!has('authorizer.class.name') || superUsersIn(settings).has(`User:${user}`))) {
      warnings.push(
        `a node that logs in as ${user} needs another sasl.jaas.config now; its log says so`,
      )
    }
    const tokens = has('delegation.token.secret.key')
      ? await describeTokens(client, [`User:${user}`])
      : []
    if (tokens.length > 0) {
      warnings.push(
        `${user} still has ${countWithNoun(tokens.length, 'delegation token')}, which ottla kafka-delegation-tokens can expire`,
      )
    }
    return warnings
  }
  return orWarning(ask())
}

/** Resolves to warnings about all that still has the effect of the ACLs which these filters meant. */
export function remainingRights(
  client: KafkaClient,
  filters: readonly AclFilter[],
  deleted: readonly Acl[],
  textOf: (acl: Acl) => string,
): Promise<string[]> {
  const listing = listAcls(client, ANY_ACL)
  const ofAcls = async () =>
    (await listing)
      .filter((acl) => filters.some((filter) => overlaps(acl, filter)))
      .map((acl) => `this ACL still applies: ${textOf(acl)}`)
  const ofSettings = async () => {
    const [settings, left] = await Promise.all([brokerSettings(client), listing])
    const warnings = [...superUsersIn(settings)]
      .filter((name) =>
        filters.some((it) => it.principal === name && it.permissionType === Permission.ALLOW),
      )
      .map((name) => `${name} is in super.users, and may still do everything`)
    const isUncovered = ({ resourceType, resourceName }: Acl) =>
      !left.some((acl) =>
        passes(acl, { ...ANY_ACL, resourceType, resourceName, patternType: PatternType.MATCH }),
      )
    const key = 'allow.everyone.if.no.acl.found'
    for (const { resourceName } of settings.get(key) === 'true'
      ? deleted.filter(isUncovered)
      : []) {
      warnings.push(`${resourceName} has no ACL left, so ${key} opens it to everybody`)
    }
    return warnings
  }
  return Promise.all([ofAcls(), ofSettings()].map(orWarning)).then((all) => [
    ...new Set(all.flat()),
  ])
}

/** Reports whether an ACL decides on a part of what the filter names. */
function overlaps(acl: Acl, filter: AclFilter): boolean {
  const { resourceType, permissionType, principal, host, operation, resourceName: name } = filter
  const isBelow =
    name === WILDCARD ||
    (filter.patternType === PatternType.PREFIXED && acl.resourceName.startsWith(name ?? ''))
  const resource = isBelow ? {} : { resourceName: name, patternType: PatternType.MATCH }
  const meant = Object.values(Operation).filter(
    (each) => each === operation || operation === Operation.ANY || operation === Operation.ALL,
  )
  return (
    passes(acl, { ...ANY_ACL, resourceType, permissionType, ...resource }) &&
    (principal === null || [principal, ANY_USER].includes(acl.principal)) &&
    (host === null || [host, WILDCARD].includes(acl.host)) &&
    meant.some((each) => speaksOf(acl, each))
  )
}
