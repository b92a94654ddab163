import { groupBy } from '../../../base/group-by.ts'
import { ANY_ACL, createAcls, deleteAcls, listAcls } from '../../../client/acls.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import {
  type Acl,
  type AclFilter,
  CLUSTER_NAME,
  OPERATIONS_ON,
  Operation,
  PatternType,
  Permission,
  ResourceType,
  WILDCARD,
} from '../../../security/acls/acl.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import {
  operationName,
  operationOf,
  patternName,
  patternOf,
  permissionName,
  principalOf,
  resourceName,
} from '../acl-words.ts'
import type { ToolContext } from '../context.ts'
import {
  chosenOption,
  connect,
  controllerOptions,
  type KafkaTool,
  refuseTogether,
} from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'

type Resource = Pick<Acl, 'resourceName' | 'patternType'> & {
  readonly resourceType: keyof typeof OPERATIONS_ON
}
type Entry = Omit<Acl, keyof Resource>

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

export const command: KafkaTool = {
  options: {
    ...controllerOptions,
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
  },
  className: 'org.apache.kafka.tools.AclCommand',
  failure: { prefix: ToolPhrase.aclCommandFailed, to: 'output', namesException: true },
  async run(options, context) {
    const action = chosenOption(options, ['list', 'add', 'remove'])
    refuseTogether(options, [
      ['principal', 'add'],
      ['principal', 'remove'],
      ...(['producer', 'consumer'] as const).flatMap((role) =>
        ['list', 'operation', 'deny-principal', 'deny-host'].map((other) => [role, other] as const),
      ),
    ])
    requireResources(options)
    const resources = resourcesOf(options)
    if (action === 'list') {
      await list(await connect(options, context), resources, options, context)
      return
    }
    const acls = aclsOf(resources, options)
    for (const [{ resourceType }, entries] of acls) requireOperations(resourceType, entries)
    if (action === 'add' && acls.some(([, entries]) => entries.length === 0)) {
      throw new UsageError(
        'An ACL applies to a principal. Name one with --allow-principal or --deny-principal.',
      )
    }
    const client = await connect(options, context)
    if (action === 'add') await add(client, acls, context)
    else await remove(client, acls, options, context)
  },
}

/** Throws `UsageError` if --producer or --consumer lacks one of the resources that it is about. */
function requireResources(options: ParsedOptions): void {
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

function requireOperations(type: Resource['resourceType'], entries: readonly Entry[]): void {
  const valid: readonly number[] = [...OPERATIONS_ON[type], Operation.ALL]
  if (entries.every(({ operation }) => valid.includes(operation))) return
  const names = valid.map(operationName).join(', ')
  throw new UsageError(
    `An --operation does not apply to resources of the type ${resourceName(type)}. Choose from ${names}.`,
  )
}

async function add(
  client: KafkaClient,
  acls: readonly (readonly [Resource, readonly Entry[]])[],
  { print }: ToolContext,
): Promise<void> {
  for (const [resource, wanted] of acls) {
    const existing = new Set((await listAcls(client, { ...ANY_ACL, ...resource })).map(entryText))
    for (const entry of wanted.filter((each) => existing.has(entryText(each)))) {
      print(ToolPhrase.aclExists(resourceText(resource), entryText(entry)))
    }
    const entries = wanted.filter((each) => !existing.has(entryText(each)))
    if (entries.length === 0) continue
    print(`${ToolPhrase.aclsAdded(resourceText(resource))}\n ${entryLines(entries)}\n`)
    await createAcls(
      client,
      entries.map((entry) => ({ ...resource, ...entry })),
    )
  }
}

async function remove(
  client: KafkaClient,
  acls: readonly (readonly [Resource, readonly Entry[]])[],
  options: ParsedOptions,
  context: ToolContext,
): Promise<void> {
  for (const [resource, entries] of acls) {
    const filter = `ResourcePatternFilter${resourceText(resource).slice('ResourcePattern'.length)}`
    const question =
      entries.length === 0
        ? `This removes every ACL that matches \`${filter}\`. Go on? (y/n)`
        : `This removes these ACLs from the resources that match \`${filter}\`:\n${entryLines(entries)}\nGo on? (y/n)`
    if (!options.has('force') && !(await context.confirm(question))) continue
    const filters: AclFilter[] =
      entries.length === 0
        ? [{ ...ANY_ACL, ...resource }]
        : entries.map((entry) => ({ ...resource, ...entry }))
    await deleteAcls(client, filters)
  }
}

async function list(
  client: KafkaClient,
  resources: readonly Resource[],
  options: ParsedOptions,
  { print }: ToolContext,
): Promise<void> {
  const filters =
    resources.length === 0 ? [ANY_ACL] : resources.map((each) => ({ ...ANY_ACL, ...each }))
  const found = (await Promise.all(filters.map((filter) => listAcls(client, filter)))).flat()
  const principals = options.all('principal').map(principalOf)
  const tell = (acls: readonly Acl[]) => {
    for (const [resource, entries] of groupBy(acls, resourceText)) {
      print(`${ToolPhrase.aclsOfResource(resource)}\n${entryLines(entries)}\n`)
    }
  }
  if (principals.length === 0) tell(found)
  for (const principal of principals) {
    print(ToolPhrase.aclsOfPrincipal(principal))
    tell(found.filter((acl) => acl.principal === principal))
  }
}

function resourceText(resource: Pick<Acl, keyof Resource>): string {
  const type = resourceName(resource.resourceType)
  const pattern = patternName(resource.patternType)
  return `ResourcePattern(resourceType=${type}, name=${resource.resourceName}, patternType=${pattern})`
}

function entryLines(entries: readonly Entry[]): string {
  return entries.map((entry) => `\t${entryText(entry)}`).join('\n')
}

function entryText({ principal, host, operation, permissionType }: Entry): string {
  const what = `operation=${operationName(operation)}, permissionType=${permissionName(permissionType)}`
  return `(principal=${principal}, host=${host}, ${what})`
}

function resourcesOf(options: ParsedOptions): Resource[] {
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
function aclsOf(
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
