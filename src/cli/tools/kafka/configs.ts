import { describeCluster } from '../../../client/cluster-info.ts'
import {
  alterConfigs,
  type ConfigChange,
  type ConfigEntry,
  type ConfigResource,
  ConfigSource,
  describeConfigs,
  listConfigResources,
  ResourceType,
} from '../../../client/configs.ts'
import { listGroups } from '../../../client/groups.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { listTopics } from '../../../client/topics.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { PlainFailure } from '../tool-failure.ts'
import {
  alterClients,
  type Changes,
  clientsOf,
  completionMessage,
  describeClients,
} from './client-configs.ts'
import { addedConfigs, configOptions, type Entity, entitiesOf } from './config-options.ts'
import {
  chosenOption,
  connect,
  controllerOptions,
  type KafkaTool,
  refuseTogether,
} from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'

/** Configurable resources, by Kafka's plural names. */
const RESOURCES = {
  topics: { type: ResourceType.topic, source: ConfigSource.dynamicTopic },
  brokers: { type: ResourceType.broker, source: ConfigSource.dynamicBroker },
  groups: { type: ResourceType.group, source: ConfigSource.group },
  'broker-loggers': { type: ResourceType.brokerLogger, source: ConfigSource.dynamicBrokerLogger },
  'client-metrics': { type: ResourceType.clientMetrics, source: ConfigSource.clientMetrics },
} as const
type ResourceKind = keyof typeof RESOURCES

/** An undefined name stands for all resources of the kind, and an empty one for their default. */
interface Resource {
  readonly kind: ResourceKind
  readonly name: string | undefined
}

export const command: KafkaTool = {
  options: {
    ...controllerOptions,
    ...configOptions,
  },
  className: 'kafka.admin.ConfigCommand',
  failure: {
    prefix: ToolPhrase.configCommandFailed,
    to: 'error',
    namesException: true,
  },
  async run(options, context) {
    const action = chosenOption(options, ['describe', 'alter'])
    refuseTogether(options, [
      ['describe', 'add-config'],
      ['describe', 'delete-config'],
      ['add-config', 'add-config-file'],
    ])
    const isAlteration = action === 'alter'
    const entities = entitiesOf(options)
    const client = await connect(options, context)
    const [first, ...others] = entities
    if (first !== undefined && isResource(first) && others.length === 0) {
      if (isAlteration) await alter(client, first, changesOf(options, context), context)
      else await describe(client, first, options, context)
      return
    }
    const clients = clientsOf(entities)
    if (!isAlteration && options.has('bootstrap-controller')) {
      throw new PlainFailure(
        'Controllers do not describe users, clients or ips: use --bootstrap-server.',
      )
    }
    if (isAlteration) await alterClients(client, clients, changesOf(options, context), context)
    else await describeClients(client, clients, context)
  },
}

function isResource(entity: Entity): entity is Resource {
  return entity.kind in RESOURCES
}

function changesOf(options: ParsedOptions, context: ToolContext): Changes {
  const text = options.one('add-config')
  const added =
    text === undefined
      ? context.literalProperties(options.one('add-config-file'))
      : new Map(addedConfigs(text))
  const deleted = options
    .all('delete-config')
    .flatMap((keys) => keys.split(','))
    .map((key) => key.trim())
  if (added.size + deleted.length > 0) return { added, deleted }
  throw new UsageError(
    '--alter has nothing to change. Add --add-config, --add-config-file or --delete-config.',
  )
}

async function alter(
  client: KafkaClient,
  { kind, name }: Resource,
  { added, deleted }: Changes,
  context: ToolContext,
): Promise<void> {
  if (name === undefined || (name === '' && kind !== 'brokers')) {
    throw new UsageError(
      '--alter needs to know what to change. Give each --entity-type an --entity-name.',
    )
  }
  const changes: ConfigChange[] = [
    ...[...added].map(([key, value]) => ({ name: key, operation: 'set' as const, value })),
    ...deleted.map((key) => ({ name: key, operation: 'delete' as const })),
  ]
  await alterConfigs(client, { type: RESOURCES[kind].type, name }, changes)
  context.print(completionMessage(kind, name))
}

async function describe(
  client: KafkaClient,
  { kind, name }: Resource,
  options: ParsedOptions,
  { print }: ToolContext,
): Promise<void> {
  const describesAll = options.has('all')
  const asksControllers = options.has('bootstrap-controller')
  const list = asksControllers ? namesAtControllers : namesOf
  const isTakenAsGiven = name !== undefined && (describesAll || asksControllers)
  const existing = isTakenAsGiven ? [name] : await list(client, kind)
  if (name !== undefined && !existing.includes(name)) {
    print(ToolPhrase.entityMissing(`${kind.slice(0, -1)} '${name}'`))
    return
  }
  const names = name === undefined ? existing : [name]
  const { type, source } = RESOURCES[kind]
  const resources = names.map((each): ConfigResource => ({ type, name: each }))
  const described = await describeConfigs(client, resources)
  for (const [index, entries] of described.entries()) {
    const entity = names[index] ?? ''
    const wanted = entity === '' ? ConfigSource.dynamicDefaultBroker : source
    const shown = entries
      .filter(({ configSource }) => describesAll || configSource === wanted)
      .sort((left, right) => (left.name < right.name ? -1 : 1))
    print(
      entity === ''
        ? ToolPhrase.defaultsOf(kind)
        : ToolPhrase.configsOf(describesAll ? 'All' : 'Dynamic', kind.slice(0, -1), entity),
    )
    for (const entry of shown) print(entryLine(entry))
  }
}

async function namesOf(client: KafkaClient, kind: ResourceKind): Promise<string[]> {
  if (kind === 'topics') return (await listTopics(client)).map(({ name }) => name)
  if (kind === 'client-metrics') return listConfigResources(client, ResourceType.clientMetrics)
  if (kind === 'groups') {
    const groupIds = (await listGroups(client)).map(({ groupId }) => groupId)
    return [...new Set([...groupIds, ...(await listConfigResources(client, ResourceType.group))])]
  }
  const nodes = await client.withRetries(() => client.nodes())
  const ids = nodes.map(({ id }) => String(id))
  return kind === 'brokers' ? [...ids, ''] : ids
}

/** Lists the resources that controllers know, which is only themselves (KIP-919). */
async function namesAtControllers(client: KafkaClient, kind: ResourceKind): Promise<string[]> {
  if (kind !== 'brokers' && kind !== 'broker-loggers') {
    throw new PlainFailure(
      `Controllers do not list ${kind}: use --entity-name or --bootstrap-server.`,
    )
  }
  const ids = (await describeCluster(client)).brokers.map(({ id }) => String(id))
  return kind === 'brokers' ? [...ids, ''] : ids
}

const SOURCE_NAMES: ReadonlyMap<number, string> = new Map([
  [ConfigSource.dynamicTopic, 'DYNAMIC_TOPIC_CONFIG'],
  [ConfigSource.dynamicBroker, 'DYNAMIC_BROKER_CONFIG'],
  [ConfigSource.dynamicDefaultBroker, 'DYNAMIC_DEFAULT_BROKER_CONFIG'],
  [ConfigSource.staticBroker, 'STATIC_BROKER_CONFIG'],
  [ConfigSource.default, 'DEFAULT_CONFIG'],
  [ConfigSource.dynamicBrokerLogger, 'DYNAMIC_BROKER_LOGGER_CONFIG'],
  [ConfigSource.clientMetrics, 'DYNAMIC_CLIENT_METRICS_CONFIG'],
  [ConfigSource.group, 'DYNAMIC_GROUP_CONFIG'],
])

function entryLine({ name, value, isSensitive, synonyms }: ConfigEntry): string {
  const origins = synonyms.map(
    (each) => `${SOURCE_NAMES.get(each.source) ?? 'UNKNOWN'}:${each.name}=${each.value}`,
  )
  return `  ${name}=${value} sensitive=${isSensitive} synonyms={${origins.join(', ')}}`
}
