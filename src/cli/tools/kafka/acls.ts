import { ANY_ACL, createAcls, deleteAcls, listAcls } from '../../../client/acls.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { Acl, AclFilter } from '../../../security/acls/acl.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import {
  operationName,
  patternName,
  permissionName,
  principalOf,
  resourceName,
} from '../acl-words.ts'
import type { ToolContext } from '../context.ts'
import {
  aclOptions,
  aclsOf,
  type Entry,
  type Resource,
  requireOperations,
  requireResources,
  resourcesOf,
} from './acl-options.ts'
import {
  chosenOption,
  connect,
  controllerOptions,
  type KafkaTool,
  refuseTogether,
} from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'

export const command: KafkaTool = {
  options: {
    ...controllerOptions,
    ...aclOptions,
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
    for (const [resource, entries] of Map.groupBy(acls, resourceText)) {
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
