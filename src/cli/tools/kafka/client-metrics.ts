import { randomUuid } from '#protocol'
import {
  alterConfigs,
  type ConfigChange,
  describeConfigs,
  listConfigResources,
  ResourceType,
} from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import type { ParsedOptions } from '../options.ts'
import { chosenAction, connect, connectionOptions, type KafkaTool } from './kafka-tool.ts'

const ACTIONS = ['alter', 'delete', 'describe', 'list'] as const
/** The options that set a configuration. */
const KEYS = { interval: 'interval.ms', metrics: 'metrics', match: 'match' } as const

export const kafkaClientMetrics: KafkaTool = {
  summary: 'Describes and changes which clients push which metrics to the brokers.',
  options: {
    ...connectionOptions,
    list: { doc: 'list the names of the subscriptions' },
    describe: { doc: 'show all subscriptions, or that of --name' },
    alter: { doc: 'create or change a subscription' },
    delete: { doc: 'delete a subscription' },
    name: { argument: 'NAME', doc: 'the name of the subscription' },
    'generate-name': { doc: 'with --alter: create a subscription with a random name' },
    interval: { argument: 'MS', doc: 'how often clients push; empty to reset it' },
    match: {
      argument: 'KEY=PATTERN,…',
      doc:
        'the clients that push, by client_id, client_instance_id, client_software_name, client_software_version or ' +
        'client_source_address',
    },
    metrics: { argument: 'PREFIX,…', doc: 'the metrics that they push; * for all' },
  },
  className: 'org.apache.kafka.tools.ClientMetricsCommand',
  failure: { prefix: 'Error while executing client metrics command : ', to: 'output' },
  async run(given, context) {
    const action = chosenAction(given, ACTIONS, '--alter, --delete, --describe or --list.')
    const settings = action === 'alter' ? [] : ['generate-name', ...Object.keys(KEYS)]
    const unusable = [...settings, ...(action === 'list' ? ['name'] : [])]
    const excess = unusable.find((option) => given.has(option))
    if (excess !== undefined) throw new UsageError(`--${action} cannot be used with --${excess}`)
    const cluster = await connect(given, context)
    if (action === 'alter') await alter(cluster, given, context)
    else if (action === 'delete') await remove(cluster, given.required('name'), context)
    else if (action === 'describe') await describe(cluster, given.one('name'), context)
    else context.print((await listConfigResources(cluster, ResourceType.clientMetrics)).join('\n'))
  },
}

async function alter(
  cluster: KafkaClient,
  given: ParsedOptions,
  { print, world }: ToolContext,
): Promise<void> {
  if (given.has('name') === given.has('generate-name')) {
    throw new UsageError('One of --name or --generate-name must be specified with --alter.')
  }
  if (given.one('interval') !== '') given.number('interval')
  const name = given.one('name') ?? randomUuid(world.random)
  const changes = Object.entries(KEYS).flatMap(([option, key]): ConfigChange[] => {
    if (!given.has(option)) return []
    const value = given.all(option).join(',')
    return [
      value === '' ? { name: key, operation: 'delete' } : { name: key, operation: 'set', value },
    ]
  })
  await alterConfigs(cluster, resourceOf(name), changes)
  print(`Altered client metrics config for ${name}.`)
}

async function remove(cluster: KafkaClient, name: string, { print }: ToolContext): Promise<void> {
  const deletions = Object.values(KEYS).map((key) => ({ name: key, operation: 'delete' as const }))
  await alterConfigs(cluster, resourceOf(name), deletions)
  print(`Deleted client metrics config for ${name}.`)
}

async function describe(
  cluster: KafkaClient,
  name: string | undefined,
  { print }: ToolContext,
): Promise<void> {
  const existing = await listConfigResources(cluster, ResourceType.clientMetrics)
  if (name !== undefined && !existing.includes(name)) {
    print(`The client metric resource ${name} doesn't exist and doesn't have dynamic config.`)
    return
  }
  const names = name === undefined ? existing : [name]
  for (const [index, entries] of (
    await describeConfigs(cluster, names.map(resourceOf))
  ).entries()) {
    print(`Client metrics configs for ${names[index]} are:`)
    for (const entry of entries) print(`  ${entry.name}=${entry.value}`)
  }
}

function resourceOf(name: string) {
  return { type: ResourceType.clientMetrics, name }
}
