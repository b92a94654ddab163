import { shellWord } from '../../../base/shell-word.ts'
import { ANY_ACL, createAcls, deleteAcls, listAcls } from '../../../client/acls.ts'
import {
  type Acl,
  aclKey,
  CLUSTER_NAME,
  Operation,
  PatternType,
  Permission,
  ResourceType,
  WILDCARD,
} from '../../../security/acls/acl.ts'
import { mistakeInAcl } from '../../../security/acls/acl-mistakes.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import { operationName, operationOf, permissionName, resourceName } from '../acl-words.ts'
import type { ClientCommand } from './command.ts'
import { type Output, table } from './output.ts'
import { remainingRights } from './remaining-access.ts'

const resourceOptions = {
  topic: {
    short: 't',
    argument: 'TOPIC',
    doc: 'a topic, or a prefix such as orders*; repeatable',
  },
  group: { short: 'g', argument: 'GROUP', doc: 'a group, or a prefix; repeatable' },
  'transactional-id': { argument: 'ID', doc: 'a transactional id, or a prefix; repeatable' },
  cluster: { doc: 'the cluster itself' },
} as const satisfies OptionTable

const whoOptions = {
  allow: { argument: 'USER', doc: 'allow this user, or * for everyone; repeatable' },
  deny: { argument: 'USER', doc: 'deny this user, or * for everyone; repeatable' },
  operation: { argument: 'OPERATION', doc: 'read, write, describe, … (default: all); repeatable' },
  host: { argument: 'ADDRESS', doc: 'only from this address' },
} as const satisfies OptionTable

export const command: ClientCommand = {
  examples: [
    ['ottla acl create --allow shop --operation write -t orders', ''],
    ["ottla acl create --allow billing --operation read -t 'orders*' -g billing", ''],
    ['ottla acl delete --allow shop', 'everything that shop was allowed to do'],
  ],
  commands: {
    list: {
      words: '',
      wordCount: [0, 0],
      summary: 'list ACLs, or all that apply to a resource',
      options: resourceOptions,
      async run(client, options) {
        const resources = resourcesOf(options)
        const filters = resources.length === 0 ? [{}] : resources
        const found = await Promise.all(
          filters.map((filter) =>
            listAcls(client, { ...ANY_ACL, ...filter, patternType: PatternType.MATCH }),
          ),
        )
        return aclTable([...new Map(found.flat().map((acl) => [aclKey(acl), acl])).values()])
      },
    },
    create: {
      words: '',
      wordCount: [0, 0],
      summary: 'allow or deny operations on resources',
      options: { ...whoOptions, ...resourceOptions },
      async run(client, options) {
        const resources = resourcesOf(options)
        const who = whoOf(options)
        if (resources.length === 0) throw new UsageError('expected a resource, such as --topic')
        if (who.length === 0) throw new UsageError('--allow or --deny is needed')
        const operations = operationsOf(options) ?? [Operation.ALL]
        const host = options.one('host') ?? WILDCARD
        const acls = withoutMistakes(
          resources.flatMap((resource) =>
            who.flatMap((each) =>
              operations.map((operation) => ({ ...resource, ...each, host, operation })),
            ),
          ),
        )
        await createAcls(client, acls)
        return aclTable(acls)
      },
    },
    delete: {
      words: '',
      wordCount: [0, 0],
      summary: 'delete all ACLs that match the options',
      options: { ...whoOptions, ...resourceOptions },
      async run(client, options, context) {
        const resources = resourcesOf(options).flatMap(withLiteral)
        const who = whoOf(options)
        if (resources.length + who.length === 0) {
          throw new UsageError('a resource or a user is needed, or all ACLs would be deleted')
        }
        const operations = operationsOf(options) ?? [ANY_ACL.operation]
        const host = options.one('host') ?? null
        const filters = (resources.length === 0 ? [{}] : resources).flatMap((resource) =>
          (who.length === 0 ? [{}] : who).flatMap((each) =>
            operations.map((operation) => ({ ...ANY_ACL, ...resource, ...each, host, operation })),
          ),
        )
        const deleted = await deleteAcls(client, filters)
        for (const text of await remainingRights(client, filters, deleted, optionsOf)) {
          context.complain(`ottla: warning: ${text}`)
        }
        return aclTable(deleted, 'no ACL matches exactly, so nothing was deleted')
      },
    },
  },
}

/** Gives each resource those of the operations that it has. Throws if another ACL cannot match. */
function withoutMistakes(all: readonly Acl[]): Acl[] {
  const fitting = all.filter(
    ({ resourceType, operation }) => mistakeInAcl({ resourceType, operation }) === undefined,
  )
  const types = new Set(fitting.map(({ resourceType }) => resourceType))
  const operations = new Set(fitting.map(({ operation }) => operation))
  const idle = all.filter((acl) => !types.has(acl.resourceType) || !operations.has(acl.operation))
  const mistake = [...fitting, ...idle].map(mistakeInAcl).find((each) => each !== undefined)
  if (mistake !== undefined) throw new UsageError(mistake)
  return fitting
}

/** Adds the literal name that is written like a prefix, which Kafka's tools can create. */
function withLiteral(resource: Resource): Resource[] {
  if (resource.patternType !== PatternType.PREFIXED) return [resource]
  const resourceName = `${resource.resourceName}*`
  return [resource, { ...resource, resourceName, patternType: PatternType.LITERAL }]
}

const patternOf = ({ patternType, resourceName: name }: Acl) =>
  patternType === PatternType.PREFIXED ? `${name}*` : name

/** Returns the options that name exactly this ACL. */
function optionsOf(acl: Acl): string {
  const option = (name: string) => `--${name.toLowerCase().replaceAll('_', '-')}`
  const words = [
    ...[option(permissionName(acl.permissionType)), acl.principal],
    ...['--operation', operationName(acl.operation).toLowerCase()],
    option(resourceName(acl.resourceType)),
    ...(acl.resourceType === ResourceType.CLUSTER ? [] : [patternOf(acl)]),
    ...(acl.host === WILDCARD ? [] : ['--host', acl.host]),
  ]
  return words.map(shellWord).join(' ')
}

function aclTable(acls: readonly Acl[], empty = 'no access control lists'): Output {
  const lower = (name: string) => name.toLowerCase().replaceAll('_', ' ')
  const looksLikePrefix = ({ patternType, resourceName: name }: Acl) =>
    patternType === PatternType.LITERAL && name !== WILDCARD && name.endsWith(WILDCARD)
  return table(
    ['principal', 'may', 'operation', 'resource', 'name', 'host'],
    acls.map((each) => [
      each.principal,
      permissionName(each.permissionType) === 'ALLOW' ? 'yes' : 'no',
      lower(operationName(each.operation)),
      lower(resourceName(each.resourceType)),
      looksLikePrefix(each) ? `${each.resourceName} (literal)` : patternOf(each),
      each.host,
    ]),
    empty,
  )
}

type Resource = Pick<Acl, 'resourceType' | 'resourceName' | 'patternType'>

function resourcesOf(options: ParsedOptions): Resource[] {
  const named = (option: string, resourceType: number) =>
    options.all(option).map((name): Resource => {
      const isPrefix = name.endsWith('*') && name !== WILDCARD
      return {
        resourceType,
        resourceName: isPrefix ? name.slice(0, -1) : name,
        patternType: isPrefix ? PatternType.PREFIXED : PatternType.LITERAL,
      }
    })
  return [
    ...named('topic', ResourceType.TOPIC),
    ...named('group', ResourceType.GROUP),
    ...named('transactional-id', ResourceType.TRANSACTIONAL_ID),
    ...(options.has('cluster')
      ? [
          {
            resourceType: ResourceType.CLUSTER,
            resourceName: CLUSTER_NAME,
            patternType: PatternType.LITERAL,
          },
        ]
      : []),
  ]
}

function whoOf(options: ParsedOptions): Pick<Acl, 'principal' | 'permissionType'>[] {
  const principal = (name: string) => (name.includes(':') ? name : `User:${name}`)
  return [
    ...options.all('allow').map((name) => ({
      principal: principal(name),
      permissionType: Permission.ALLOW,
    })),
    ...options.all('deny').map((name) => ({
      principal: principal(name),
      permissionType: Permission.DENY,
    })),
  ]
}

function operationsOf(options: ParsedOptions): readonly number[] | undefined {
  return options.has('operation') ? options.all('operation').map(operationOf) : undefined
}
