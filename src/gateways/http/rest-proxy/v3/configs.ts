import {
  alterConfigs,
  type ConfigChange,
  type ConfigEntry,
  type ConfigResource,
  ConfigSource,
  describeConfigs,
  ResourceType,
} from '../../../../client/configs.ts'
import type { HttpResponse } from '../../../../env/env.ts'
import { authorize } from '../../access.ts'
import { NO_CONTENT } from '../call.ts'
import { Fields } from '../fields.ts'
import { brokerOf } from './brokers.ts'
import {
  type ClusterCall,
  type ClusterRoute,
  change,
  list,
  notFound,
  readRoute,
  resource,
  type Segments,
} from './resources.ts'

/** The topic, broker or cluster that a configuration belongs to. */
interface Owner {
  readonly resource: ConfigResource
  readonly path: Segments
  /** The response fields that identify the owner, such as `topic_name`. */
  readonly names: object
}

/** Finds the owner in the path. Rejects with `HttpError` unless the user may do `action`. */
type OwnerOf = (call: ClusterCall, action: 'DESCRIBE_CONFIGS' | 'ALTER_CONFIGS') => Promise<Owner>

const SOURCES: ReadonlyMap<number, string> = new Map([
  [ConfigSource.dynamicTopic, 'DYNAMIC_TOPIC_CONFIG'],
  [ConfigSource.dynamicBroker, 'DYNAMIC_BROKER_CONFIG'],
  [ConfigSource.dynamicDefaultBroker, 'DYNAMIC_DEFAULT_BROKER_CONFIG'],
  [ConfigSource.staticBroker, 'STATIC_BROKER_CONFIG'],
  [ConfigSource.default, 'DEFAULT_CONFIG'],
])

export const configRoutes: readonly ClusterRoute[] = [
  ...routesOf('/topics/:topic/configs', 'KafkaTopicConfig', async ({ user, path }, action) => {
    const { topic: name = '' } = path
    authorize(user, action, 'TOPIC', name)
    const names = { topic_name: name }
    return {
      resource: { type: ResourceType.topic, name },
      path: ['topics', name, 'configs'],
      names,
    }
  }),
  ...routesOf('/brokers/:broker/configs', 'KafkaBrokerConfig', async (call, action) => {
    authorize(call.user, action, 'CLUSTER')
    const { id } = await brokerOf(call)
    const broker = { type: ResourceType.broker, name: String(id) }
    return { resource: broker, path: ['brokers', id, 'configs'], names: { broker_id: id } }
  }),
  ...routesOf('/broker-configs', 'KafkaClusterConfig', async ({ user }, action) => {
    authorize(user, action, 'CLUSTER')
    const all = { type: ResourceType.broker, name: '' }
    return { resource: all, path: ['broker-configs'], names: { config_type: 'BROKER' } }
  }),
]

function routesOf(path: string, kind: string, ownerOf: OwnerOf): ClusterRoute[] {
  const described = async (call: ClusterCall) => {
    const owner = await ownerOf(call, 'DESCRIBE_CONFIGS')
    const [entries = []] = await describeConfigs(call.gateway.client, [owner.resource])
    return entries
      .map((each) =>
        resource(call, kind, [...owner.path, each.name], { ...owner.names, ...entryData(each) }),
      )
      .sort((left, right) => (left.name < right.name ? -1 : 1))
  }
  const altering =
    (fields: readonly string[], changesIn: (body: Fields, name: string) => ConfigChange[]) =>
    async (call: ClusterCall): Promise<HttpResponse> => {
      const owner = await ownerOf(call, 'ALTER_CONFIGS')
      const body = (await Fields.ofBody(call, 400)).only(fields)
      const changes = changesIn(body, call.path['name'] ?? '')
      const validateOnly = body.boolean('validate_only') ?? false
      await change(call, (client) =>
        alterConfigs(client, owner.resource, changes, { validateOnly }),
      )
      return NO_CONTENT
    }
  return [
    readRoute(path, async (call) => list(call, kind, await described(call))),
    readRoute(`${path}/:name`, async (call) => {
      const { name } = call.path
      return (
        (await described(call)).find((each) => each.name === name) ?? notFound(`config ${name}`)
      )
    }),
    ['PUT', `${path}/:name`, altering(['value'], (body, name) => [setting(body, name)])],
    ['DELETE', `${path}/:name`, altering([], (_, name) => [{ name, operation: 'delete' }])],
    ['POST', `${path}:alter`, altering(['data', 'validate_only'], batchIn)],
  ]
}

function batchIn(body: Fields): ConfigChange[] {
  if (body.json('data') === undefined) body.missing('data')
  return Array.from(body.objects('data'), (each) => {
    const name = each.only(['name', 'value', 'operation']).word('name') ?? each.missing('name')
    const isDeleted = each.oneOf('operation', ['SET', 'DELETE']) === 'DELETE'
    return isDeleted ? { name, operation: 'delete' } : setting(each, name)
  })
}

function setting(fields: Fields, name: string): ConfigChange {
  return { name, operation: 'set', value: fields.word('value') ?? fields.missing('value') }
}

function entryData({ name, value, readOnly, isSensitive, configSource, synonyms }: ConfigEntry) {
  const sourceName = (source: number) => SOURCES.get(source) ?? 'UNKNOWN'
  return {
    name,
    value,
    is_default: configSource === ConfigSource.default,
    is_read_only: readOnly,
    is_sensitive: isSensitive,
    source: sourceName(configSource),
    synonyms: synonyms.map((each) => ({
      name: each.name,
      value: each.value,
      source: sourceName(each.source),
    })),
  }
}
