import type { DescribeConfigsResponseResourceResult } from '#protocol'
import { throwIfError } from './broker-error.ts'
import { activeController, isController, nodeWithId } from './cluster-info.ts'
import type { KafkaClient } from './kafka-client.ts'

/** Kafka's codes for configurable resources. */
export const ResourceType = {
  topic: 2,
  broker: 4,
  brokerLogger: 8,
  clientMetrics: 16,
  group: 32,
} as const

export interface ConfigResource {
  readonly type: number
  /** For brokers, the id, or an empty text for the cluster-wide default. */
  readonly name: string
}

/** Kafka's codes for the origin of a value. */
export const ConfigSource = {
  dynamicTopic: 1,
  dynamicBroker: 2,
  dynamicDefaultBroker: 3,
  staticBroker: 4,
  default: 5,
  dynamicBrokerLogger: 6,
  clientMetrics: 7,
  group: 8,
} as const

export type ConfigEntry = DescribeConfigsResponseResourceResult

/** This limit keeps each response far below the size at which brokers refuse. */
const RESOURCES_PER_REQUEST = 1_000

function* requestsFor(resources: readonly ConfigResource[]) {
  for (const [owner, own] of Map.groupBy(resources, ownerOf)) {
    for (let from = 0; from < own.length; from += RESOURCES_PER_REQUEST) {
      yield [owner, own.slice(from, from + RESOURCES_PER_REQUEST)] as const
    }
  }
}

/**
 * Returns the entries of each resource, in the order of `resources`. The configuration of a single
 * node is requested from that node.
 */
export async function describeConfigs(
  client: KafkaClient,
  resources: readonly ConfigResource[],
): Promise<readonly (readonly ConfigEntry[])[]> {
  const entries = new Map<string, readonly ConfigEntry[]>()
  for (const [owner, own] of requestsFor(resources)) {
    const request = {
      resources: own.map(({ type, name }) => ({
        resourceType: type,
        resourceName: name,
        configurationKeys: null,
      })),
      includeSynonyms: true,
    }
    await client.withRetries(async () => {
      const connection = await (owner === undefined
        ? client.anyBroker()
        : nodeWithId(client, owner))
      const { results } = await connection.request('DescribeConfigs', request)
      for (const result of results) {
        throwIfError(result)
        entries.set(`${result.resourceType} ${result.resourceName}`, result.configs)
      }
    })
  }
  return resources.map(({ type, name }) => entries.get(`${type} ${name}`) ?? [])
}

/**
 * Returns the names of all resources of this type that have a configuration of their own. Kafka
 * before 4.1 lists only client metrics, and no other type.
 */
export async function listConfigResources(client: KafkaClient, type: number): Promise<string[]> {
  return client.withRetries(async () => {
    const connection = await client.anyBroker()
    const takesTypes = (connection.versionOf('ListConfigResources') ?? 0) >= 1
    if (!takesTypes && type !== ResourceType.clientMetrics) return []
    const request = takesTypes ? { resourceTypes: [type] } : {}
    const response = await connection.request('ListConfigResources', request)
    throwIfError(response)
    return response.configResources.map(({ resourceName }) => resourceName)
  })
}

export type ConfigChange =
  | {
      readonly name: string
      readonly operation: 'set' | 'append' | 'subtract'
      readonly value: string
    }
  | { readonly name: string; readonly operation: 'delete' }

const OPERATIONS = { set: 0, delete: 1, append: 2, subtract: 3 } as const

/** Makes all of the changes or none. */
export async function alterConfigs(
  client: KafkaClient,
  resource: ConfigResource,
  changes: readonly ConfigChange[],
  { validateOnly = false }: { readonly validateOnly?: boolean } = {},
): Promise<void> {
  const owner = ownerOf(resource)
  const request = {
    resources: [
      {
        resourceType: resource.type,
        resourceName: resource.name,
        configs: changes.map((change) => ({
          name: change.name,
          configOperation: OPERATIONS[change.operation],
          value: change.operation === 'delete' ? null : change.value,
        })),
      },
    ],
    validateOnly,
  }
  await client.withRetries(async () => {
    // Controllers accept the configuration of every broker, but each node has its own loggers.
    const any = await activeController(client)
    const isForAny =
      owner === undefined || (isController(any) && resource.type === ResourceType.broker)
    const connection = isForAny ? any : await nodeWithId(client, owner)
    const { responses } = await connection.request('IncrementalAlterConfigs', request)
    for (const response of responses) throwIfError(response)
  })
}

/** Returns the id of the only node that knows this resource's configuration, if there is one. */
function ownerOf({ type, name }: ConfigResource): number | undefined {
  const isOfOneBroker = type === ResourceType.broker || type === ResourceType.brokerLogger
  return isOfOneBroker && /^\d+$/.test(name) ? Number(name) : undefined
}
