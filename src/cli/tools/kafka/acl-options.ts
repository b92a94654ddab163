// Reads the options of kafka-acls, for the tool and for the scripts of Compose files.
import {
  type Acl,
  CLUSTER_NAME,
  OPERATIONS_ON,
  Operation,
  PatternType,
  Permission,
  ResourceType,
  WILDCARD,
} from '../../../security/acls/acl.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import { operationName, operationOf, patternOf, principalOf, resourceName } from '../acl-words.ts'

export type Resource = Pick<Acl, 'resourceName' | 'patternType'> & {
  readonly resourceType: keyof typeof OPERATIONS_ON
}
export type Entry = Omit<Acl, keyof Resource>

/** The options that name resources, with their types. */
const RESOURCE_OPTIONS = {
  topic: ResourceType.TOPIC,
  group: ResourceType.GROUP,
  'transactional-id': ResourceType.TRANSACTIONAL_ID,
  'delegation-token': ResourceType.DELEGATION_TOKEN,
  'user-principal': ResourceType.USER,
} as const

const CLUSTER: Resource = {
  resourceType: ResourceType.CLUSTER,
  resourceName: CLUSTER_NAME,
  patternType: PatternType.LITERAL,
}

export const aclOptions = {
  add: { doc: 'add ACLs' },
  remove: { doc: 'remove ACLs' },
  list: { doc: 'list ACLs of the given resources, or of all' },
  'allow-principal': { argument: 'User:NAME', doc: 'allow this principal; repeatable' },
  'deny-principal': { argument: 'User:NAME', doc: 'deny this principal; repeatable' },
  'allow-host': {
    argument: 'ADDRESS',
    doc: 'address of allowed principals (default: *); repeatable',
  },
  'deny-host': {
    argument: 'ADDRESS',
    doc: 'address of denied principals (default: *); repeatable',
  },
  operation: {
    argument: 'OPERATION',
    doc: 'Read, Write, Describe, … (default: All); repeatable',
  },
  topic: { argument: 'NAME', doc: 'a topic, * for all; repeatable' },
  group: { argument: 'ID', doc: 'a group, * for all; repeatable' },
  cluster: { doc: 'the cluster itself' },
  'transactional-id': { argument: 'ID', doc: 'a transactional id; repeatable' },
  'delegation-token': { argument: 'ID', doc: 'a delegation token; repeatable' },
  'user-principal': {
    argument: 'User:NAME',
    doc: 'a user, for ACLs on its delegation tokens; repeatable',
  },
  'resource-pattern-type': {
    argument: 'TYPE',
    doc: 'literal or prefixed; for --list and --remove also any and match (default: literal)',
  },
  producer: { doc: 'permissions of a producer: Write, Describe and Create on the topics' },
  consumer: {
    doc: 'permissions of a consumer: Read and Describe on the topics, Read on the groups',
  },
  idempotent: { doc: 'with --producer: IdempotentWrite on the cluster' },
  principal: {
    argument: 'User:NAME',
    doc: 'with --list: only ACLs of this principal; repeatable',
  },
  force: { doc: 'remove without confirmation' },
} as const satisfies OptionTable

/** Throws `UsageError` if --producer or --consumer lacks one of the resources that it is about. */
export function requireResources(options: ParsedOptions): void {
  if (options.has('producer') && !options.has('topic')) {
    throw new UsageError('--producer grants rights on topics. Name one with --topic.')
  }
  if (options.has('idempotent') && !options.has('producer')) {
    throw new UsageError('--idempotent is a right of producers. Add --producer.')
  }
  const isForOthers =
    !options.has('producer') && (options.has('cluster') || options.has('transactional-id'))
  if (options.has('consumer') && !(options.has('topic') && options.has('group') && !isForOthers)) {
    throw new UsageError(
      '--consumer grants rights on topics and groups. Give --topic and --group, and use --cluster or --transactional-id only with --producer.',
    )
  }
}

export function requireOperations(type: Resource['resourceType'], entries: readonly Entry[]): void {
  const valid: readonly number[] = [...OPERATIONS_ON[type], Operation.ALL]
  if (entries.every(({ operation }) => valid.includes(operation))) return
  const names = valid.map(operationName).join(', ')
  throw new UsageError(
    `An --operation does not apply to resources of the type ${resourceName(type)}. Choose from ${names}.`,
  )
}

export function resourcesOf(options: ParsedOptions): Resource[] {
  const patternType = patternOf(options.one('resource-pattern-type') ?? 'literal')
  const isSpecific = patternType === PatternType.LITERAL || patternType === PatternType.PREFIXED
  if (options.has('add') && !isSpecific) {
    throw new UsageError('--resource-pattern-type must be literal or prefixed when adding ACLs')
  }
  const named: Resource[] = Object.entries(RESOURCE_OPTIONS).flatMap(([option, resourceType]) =>
    options.all(option).map((name) => ({ resourceType, resourceName: name.trim(), patternType })),
  )
  if (options.has('cluster') || options.has('idempotent')) named.push(CLUSTER)
  if (named.length === 0 && !options.has('list')) {
    throw new UsageError(
      'An ACL applies to a resource. Name one with --topic, --group, --cluster, --transactional-id, --delegation-token or --user-principal.',
    )
  }
  return named
}

/** Returns the ACLs that the options describe, by resource. The default operation is ALL. */
export function aclsOf(
  resources: readonly Resource[],
  options: ParsedOptions,
): (readonly [Resource, readonly Entry[]])[] {
  const isProducer = options.has('producer')
  const isConsumer = options.has('consumer')
  const operations = options.all('operation').map(operationOf)
  if (!isProducer && !isConsumer) {
    const meant = operations.length === 0 ? [Operation.ALL] : operations
    return resources.map((resource) => [resource, entriesFor(options, meant)])
  }
  return resources.flatMap((resource) => {
    const needed = new Set([
      ...(isProducer ? (PRODUCER_NEEDS.get(resource.resourceType) ?? []) : []),
      ...(isConsumer ? (CONSUMER_NEEDS.get(resource.resourceType) ?? []) : []),
    ])
    return needed.size === 0 ? [] : [[resource, entriesFor(options, [...needed])] as const]
  })
}

const PRODUCER_NEEDS: ReadonlyMap<number, readonly number[]> = new Map([
  [ResourceType.TOPIC, [Operation.WRITE, Operation.DESCRIBE, Operation.CREATE]],
  [ResourceType.TRANSACTIONAL_ID, [Operation.WRITE, Operation.DESCRIBE]],
  [ResourceType.CLUSTER, [Operation.IDEMPOTENT_WRITE]],
])
const CONSUMER_NEEDS: ReadonlyMap<number, readonly number[]> = new Map([
  [ResourceType.TOPIC, [Operation.READ, Operation.DESCRIBE]],
  [ResourceType.GROUP, [Operation.READ]],
])

function entriesFor(options: ParsedOptions, operations: readonly number[]): Entry[] {
  const entries = (side: 'allow' | 'deny', permissionType: number) => {
    const hosts = options.has(`${side}-host`) ? options.all(`${side}-host`) : [WILDCARD]
    return options
      .all(`${side}-principal`)
      .map(principalOf)
      .flatMap((principal) =>
        operations.flatMap((operation) =>
          hosts.map((host) => ({ principal, host, operation, permissionType })),
        ),
      )
  }
  return [...entries('allow', Permission.ALLOW), ...entries('deny', Permission.DENY)]
}
