import { randomUuid } from '#protocol'
import {
  alterConfigs,
  type ConfigChange,
  describeConfigs,
  listConfigResources,
  ResourceType,
} from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { chosenOption, connect, connectionOptions, type KafkaTool } from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'

const ACTIONS = ['alter', 'delete', 'describe', 'list'] as const
/** The config key that each of these options sets. */
const KEYS = { interval: 'interval.ms', metrics: 'metrics', match: 'match' } as const

export const command: KafkaTool = {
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
  failure: { prefix: ToolPhrase.commandFailed('client metrics'), to: 'output' },
  async run(options, context) {
    const action = chosenOption(options, ACTIONS)
    const settings = action === 'alter' ? [] : ['generate-name', ...Object.keys(KEYS)]
    const unusable = [...settings, ...(action === 'list' ? ['name'] : [])]
    const excess = unusable.find((option) => options.has(option))
    if (excess !== undefined) throw new UsageError(`--${action} cannot be used with --${excess}`)
    const client = await connect(options, context)
    if (action === 'alter') await alter(client, options, context)
    else if (action === 'delete') await remove(client, options.required('name'), context)
    else if (action === 'describe') await describe(client, options.one('name'), context)
    else context.print((await listConfigResources(client, ResourceType.clientMetrics)).join('\n'))
  },
}

async function alter(
  client: KafkaClient,
  options: ParsedOptions,
  { print, world }: ToolContext,
): Promise<void> {
  chosenOption(options, ['name', 'generate-name'])
  if (options.one('interval') !== '') options.number('interval')
  const name = options.one('name') ?? randomUuid(world.random)
  const changes = Object.entries(KEYS).flatMap(([option, key]): ConfigChange[] => {
    if (!options.has(option)) return []
    const value = options.all(option).join(',')
    return [
      value === '' ? { name: key, operation: 'delete' } : { name: key, operation: 'set', value },
    ]
  })
  await alterConfigs(client, resourceOf(name), changes)
  print(ToolPhrase.subscriptionChanged('Altered', name))
}

async function remove(client: KafkaClient, name: string, { print }: ToolContext): Promise<void> {
  const deletions = Object.values(KEYS).map((key) => ({ name: key, operation: 'delete' as const }))
  await alterConfigs(client, resourceOf(name), deletions)
  print(ToolPhrase.subscriptionChanged('Deleted', name))
}

async function describe(
  client: KafkaClient,
  name: string | undefined,
  { print }: ToolContext,
): Promise<void> {
  const existing = await listConfigResources(client, ResourceType.clientMetrics)
  if (name !== undefined && !existing.includes(name)) {
    print(ToolPhrase.entityMissing(`client metric resource ${name}`))
    return
  }
  const names = name === undefined ? existing : [name]
  for (const [index, entries] of (await describeConfigs(client, names.map(resourceOf))).entries()) {
    print(ToolPhrase.subscriptionOf(names[index] ?? ''))
    for (const entry of entries) print(`  ${entry.name}=${entry.value}`)
  }
}

function resourceOf(name: string) {
  return { type: ResourceType.clientMetrics, name }
}
