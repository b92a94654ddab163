// Stands in for the commands that change users, ACLs and quotas. Each throws `UsageError` where the
// real one fails.
import type { DeclaredQuota, ScramUser } from '../../launch/cluster-spec.ts'
import {
  CLUSTER_NAME,
  Operation,
  PatternType,
  Permission,
  ResourceType,
  WILDCARD,
} from '../../security/acls/acl.ts'
import { type ParsedOptions, parseOptions } from '../parse-options.ts'
import { operationOf, patternOf } from '../tools/acl-words.ts'
import {
  aclOptions,
  aclsOf,
  requireOperations,
  requireResources,
  resourcesOf,
} from '../tools/kafka/acl-options.ts'
import { addedConfigs, configOptions, entitiesOf } from '../tools/kafka/config-options.ts'
import { UsageError } from '../usage-error.ts'
import type { Answer } from './shell/script.ts'
import {
  alterTopic,
  DONE,
  OF_CONNECTION,
  OPAQUE,
  optionTable,
  type Target,
} from './topic-commands.ts'

const CONNECTION = optionTable(
  `${OF_CONNECTION} authorizer= authorizer-properties= zk-tls-config-file=`,
)
const QUOTA_TYPES = { users: 'user', clients: 'client-id', ips: 'ip' } as const
const ANY_ENTRY = {
  principal: null,
  host: null,
  operation: Operation.ANY,
  permissionType: Permission.ANY,
}

export function kafkaAcls(args: readonly string[], { cluster, place, service }: Target): Answer {
  const options = parseOptions({ ...CONNECTION, ...aclOptions }, args, { abbreviates: true })
  if (!options.has('add') && !options.has('remove')) return OPAQUE
  requireResources(options)
  const wanted = aclsOf(resourcesOf(options), options)
  for (const [{ resourceType }, entries] of wanted) requireOperations(resourceType, entries)
  for (const [resource, entries] of wanted) {
    const acls = entries.map((entry) => ({ ...resource, ...entry }))
    if (options.has('remove')) {
      for (const it of acls.length > 0 ? acls : [{ ...resource, ...ANY_ENTRY }])
        cluster.removeAcls(it)
    } else if (acls.length === 0) throw new UsageError('it names no principal')
    else cluster.addAcls(acls, { place, service })
  }
  return DONE
}

/** Returns undefined for a change that is left out, such as that of a broker's settings. */
export function kafkaConfigs(args: readonly string[], target: Target): Answer | undefined {
  const options = parseOptions({ ...CONNECTION, ...configOptions }, args, { abbreviates: true })
  if (!options.has('alter')) return OPAQUE
  if (options.has('add-config-file')) return undefined
  const entities = entitiesOf(options)
  const added = options.all('add-config').flatMap(addedConfigs)
  const deleted = options.all('delete-config').flatMap((keys) => keys.split(','))
  const { kind, name } = entities[0]!
  if (name === undefined) throw new UsageError('it names no entity')
  if (kind === 'topics') {
    alterTopic(name, added, deleted, target)
    return { output: `Completed updating config for topic ${name}.\n`, status: 0 }
  }
  const entity: DeclaredQuota['entity'][number][] = []
  for (const each of entities) {
    if (each.kind !== 'users' && each.kind !== 'clients' && each.kind !== 'ips') return undefined
    entity.push({ type: QUOTA_TYPES[each.kind], name: each.name || null })
  }
  if (deleted.some((key) => key.startsWith('SCRAM-'))) return undefined
  for (const [key, value] of added) {
    if (key.startsWith('SCRAM-')) target.cluster.users.push(scramUser(key, value, name))
    else target.cluster.setQuota(entity, key, Number(value))
  }
  for (const key of deleted) target.cluster.setQuota(entity, key, null)
  return DONE
}

/** Adds the users of `kafka-storage format --add-scram`. */
export function addScramUsers(texts: readonly string[], { cluster }: Target): Answer {
  for (const [key, value] of texts.flatMap(addedConfigs)) cluster.users.push(scramUser(key, value))
  return OPAQUE
}

/** Reads fields such as `name=ann,password="a"`. */
function scramUser(mechanism: string, text: string, entity?: string): ScramUser {
  const field = (key: string) =>
    text
      .split(',')
      .map((it) => it.trim())
      .find((it) => it.startsWith(`${key}=`))
      ?.slice(key.length + 1)
      .replace(/^"(.*)"$/, '$1')
  return userOf(field('name') ?? entity, field('password'), mechanism)
}

function userOf(name: string | undefined, password: string | undefined, mechanism = ''): ScramUser {
  if (!name || !password) throw new UsageError('it lacks a name or a password')
  return {
    name,
    password,
    mechanism: mechanism.endsWith('512') ? 'SCRAM-SHA-512' : 'SCRAM-SHA-256',
  }
}

export function rpkCreateUser(options: ParsedOptions, { cluster }: Target): Answer {
  const name = options.words[options.words.indexOf('create') + 1] ?? options.one('new-username')
  // In this command, -p stands for the password.
  const password = ['new-password', 'partitions', 'password'].flatMap((it) => options.all(it))[0]
  cluster.users.push(userOf(name, password, options.one('mechanism')))
  return DONE
}

export function rpkCreateAcls(options: ParsedOptions, { cluster, place, service }: Target): Answer {
  const listed = (name: string) => options.all(name).flatMap((text) => text.split(','))
  const patternType = patternOf(options.one('resource-pattern-type') ?? 'literal')
  const named = (name: string, resourceType: number) =>
    listed(name).map((resourceName) => ({ resourceType, resourceName, patternType }))
  const ofCluster = { resourceType: ResourceType.CLUSTER, resourceName: CLUSTER_NAME }
  const resources = [
    ...named('topic', ResourceType.TOPIC),
    ...named('group', ResourceType.GROUP),
    ...named('transactional-id', ResourceType.TRANSACTIONAL_ID),
    ...(options.has('cluster') ? [{ patternType: PatternType.LITERAL, ...ofCluster }] : []),
  ]
  const operations = listed('operation').map(operationOf)
  const entries = (side: string, permissionType: number) =>
    listed(`${side}-principal`).flatMap((name) => {
      const principal = name.startsWith('User:') ? name : `User:${name}`
      const hosts = options.has(`${side}-host`) ? listed(`${side}-host`) : [WILDCARD]
      return hosts.flatMap((host) =>
        operations.map((operation) => ({ principal, host, operation, permissionType })),
      )
    })
  const all = [...entries('allow', Permission.ALLOW), ...entries('deny', Permission.DENY)]
  const acls = resources.flatMap((resource) => all.map((entry) => ({ ...resource, ...entry })))
  if (
    acls.length === 0 ||
    patternType < PatternType.LITERAL ||
    operations.includes(Operation.ANY)
  ) {
    throw new UsageError('it needs a principal, an operation and a resource')
  }
  cluster.addAcls(acls, { place, service })
  return DONE
}

/** Answers `rpk cluster quotas alter`. */
export function rpkAlterQuotas(options: ParsedOptions, { cluster }: Target): Answer | undefined {
  const listed = (name: string) =>
    options.all(name).flatMap((text) => text.split(',').map((pair) => pair.split('=')))
  const entity: DeclaredQuota['entity'][number][] = []
  for (const [type, name = null] of [...listed('name'), ...listed('default')]) {
    if (type !== 'user' && type !== 'client-id') return undefined
    entity.push({ type, name })
  }
  for (const [key = '', value] of listed('add')) cluster.setQuota(entity, key, Number(value))
  for (const [key = ''] of listed('delete')) cluster.setQuota(entity, key, null)
  return DONE
}
