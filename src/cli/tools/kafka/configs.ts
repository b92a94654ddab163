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
    describe: { doc: 'show configurations' },
    alter: { doc: 'change configurations' },
    'entity-type': {
      argument: 'KIND',
      doc: 'topics, brokers, broker-loggers, groups, client-metrics, users, clients or ips; users and clients can be combined',
    },
    'entity-name': {
      argument: 'NAME',
      doc: 'the name of the entity; without it, all are described',
    },
    'entity-default': { doc: 'the default for entities of this type' },
    topic: { argument: 'NAME', doc: 'short for --entity-type topics --entity-name NAME' },
    broker: { argument: 'ID', doc: 'the same for a broker' },
    'broker-logger': { argument: 'ID', doc: 'the same for the loggers of a broker' },
    group: { argument: 'ID', doc: 'the same for a group' },
    'client-metrics': { argument: 'NAME', doc: 'the same for a subscription to client metrics' },
    user: { argument: 'NAME', doc: 'the same for a user' },
    client: { argument: 'ID', doc: 'the same for a client id' },
    ip: { argument: 'ADDRESS', doc: 'the same for an IP address' },
    'broker-defaults': { doc: 'short for --entity-type brokers --entity-default' },
    'user-defaults': { doc: 'the same for users' },
    'client-defaults': { doc: 'the same for client ids' },
    'ip-defaults': { doc: 'the same for IP addresses' },
    'add-config': {
      argument: 'KEY=VALUE,…',
      doc:
        'set these; values with commas are enclosed in brackets. Users: SCRAM-SHA-512=[password=P], ' +
        'SCRAM-SHA-256=…; users and clients: producer_byte_rate, consumer_byte_rate, request_percentage, …',
    },
    'add-config-file': { argument: 'FILE', doc: 'set the properties in this file' },
    'delete-config': { argument: 'KEY,…', doc: 'reset these to their defaults' },
    all: { doc: 'describe all configurations, including defaults' },
    force: { doc: 'accepted, without effect' },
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

const KINDS = [
  ...['topics', 'brokers', 'broker-loggers', 'groups', 'client-metrics'],
  ...['clients', 'users', 'ips'],
] as const

interface Entity {
  readonly kind: (typeof KINDS)[number]
  readonly name: string | undefined
}

function isResource(entity: Entity): entity is Resource {
  return entity.kind in RESOURCES
}

function entitiesOf(options: ParsedOptions): Entity[] {
  const optionOf = (kind: Entity['kind']) => (kind === 'client-metrics' ? kind : kind.slice(0, -1))
  const short = [
    ...KINDS.filter((kind) => options.has(optionOf(kind))).map((kind) => ({
      kind,
      name: options.one(optionOf(kind)),
    })),
    ...KINDS.filter((kind) => options.has(`${optionOf(kind)}-defaults`)).map((kind) => ({
      kind,
      name: '',
    })),
  ]
  // Names and types are matched in the order in which they were given.
  const names = [...options.all('entity-name')]
  const ordered = options.order.flatMap((option) => {
    if (option === 'entity-default') return ['']
    return option === 'entity-name' ? [names.shift()] : []
  })
  const long = options.all('entity-type').map((word, index): Entity => {
    const kind = KINDS.find((each) => each === word)
    if (kind !== undefined) return { kind, name: ordered[index] }
    throw new UsageError(`--entity-type must be one of ${KINDS.join(', ')}, not "${word}"`)
  })
  if (short.length > 0 && long.length + ordered.length > 0) {
    throw new UsageError(
      'Name the entities either with --entity-type, or with short options such as --topic, but not in both ways.',
    )
  }
  const entities = [...short, ...long]
  if (entities.length === 0) {
    throw new UsageError(
      'Say whose configuration is meant, with --entity-type or a short option such as --topic.',
    )
  }
  if (ordered.length > long.length) {
    throw new UsageError(
      'Each --entity-name and --entity-default needs an --entity-type of its own.',
    )
  }
  if (new Set(entities.map(({ kind }) => kind)).size < entities.length) {
    throw new UsageError('Each entity type can be specified only once')
  }
  for (const { kind, name = '' } of entities) {
    if (!kind.startsWith('broker') || /^\d*$/.test(name)) continue
    throw new UsageError(`The entity name for ${kind} must be a broker id, not "${name}"`)
  }
  return entities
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

/** Parses `a=1,b=[2,3]`. Throws `UsageError`. */
function addedConfigs(text: string): [string, string][] {
  // No argument has a NUL, so it can stand for the commas outside of brackets.
  const marked = text.replace(/[^[\]]+\]?/g, (part) =>
    part.endsWith(']') ? part : part.replaceAll(',', '\0'),
  )
  return marked.split('\0').map((pair) => {
    const equals = pair.indexOf('=')
    if (equals < 1) {
      throw new UsageError(
        '--add-config takes KEY=VALUE pairs with commas between them. Put a value that has commas in brackets.',
      )
    }
    const value = pair.slice(equals + 1).trim()
    return [pair.slice(0, equals).trim(), value.replace(/^\[(.*)\]$/s, '$1')]
  })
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
