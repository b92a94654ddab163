import { ErrorCode } from '#protocol'
import type { BrokerConnection } from './broker-connection.ts'
import { BrokerError, throwIfError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'

export interface BrokerInfo {
  readonly id: number
  readonly host: string
  readonly port: number
  readonly rack: string | null
  readonly isFenced: boolean
}

export interface ClusterInfo {
  readonly clusterId: string
  readonly controllerId: number
  readonly brokers: readonly BrokerInfo[]
}

const ENDPOINT_TYPES = { broker: 1, controller: 2 } as const

/**
 * Describes the cluster. If the bootstrap servers are controllers, `brokers` lists the controllers
 * (KIP-919). Only brokers with KIP-1073 heed `includesFenced`.
 */
export async function describeCluster(
  client: KafkaClient,
  { includesFenced = false } = {},
): Promise<ClusterInfo> {
  return client.withRetries(async () => {
    const connection = await client.anyBroker()
    const response = await connection.request('DescribeCluster', {
      includeClusterAuthorizedOperations: false,
      includeFencedBrokers: includesFenced && (connection.versionOf('DescribeCluster') ?? 0) >= 2,
      endpointType: ENDPOINT_TYPES[isController(connection) ? 'controller' : 'broker'],
    })
    throwIfError(response)
    return {
      clusterId: response.clusterId,
      controllerId: response.controllerId,
      brokers: response.brokers
        .map(({ brokerId: id, host, port, rack, isFenced }) => ({ id, host, port, rack, isFenced }))
        .sort((left, right) => left.id - right.id),
    }
  })
}

/**
 * Returns a connection that reaches the active controller. Any broker will do, since it forwards
 * requests. An inactive controller does not, but can name the active one.
 */
export async function activeController(client: KafkaClient): Promise<BrokerConnection> {
  const connection = await client.anyBroker()
  if (!isController(connection)) return connection
  const { controllerId, brokers: controllers } = await describeCluster(client)
  const active = controllers.find(({ id }) => id === controllerId)
  if (active === undefined) throw new BrokerError(ErrorCode.NOT_CONTROLLER)
  return client.connectTo(active)
}

/**
 * Connects to the broker with this id, or to the controller if the bootstrap servers are
 * controllers.
 */
export async function nodeWithId(client: KafkaClient, nodeId: number): Promise<BrokerConnection> {
  if (!isController(await client.anyBroker())) return client.broker(nodeId)
  const controller = (await describeCluster(client)).brokers.find(({ id }) => id === nodeId)
  if (controller !== undefined) return client.connectTo(controller)
  const reason = `node ${nodeId} is not a controller: connect to a broker to reach brokers`
  throw new BrokerError(ErrorCode.INVALID_REQUEST, reason)
}

/** Reports whether the node is a controller, which shows in its lack of the Metadata API. */
export function isController(connection: BrokerConnection): boolean {
  return connection.versionOf('Metadata') === undefined
}

/** Removes the registration of a broker that will not return. */
export async function unregisterBroker(client: KafkaClient, brokerId: number): Promise<void> {
  await client.withRetries(async () => {
    throwIfError(await client.send('UnregisterBroker', { brokerId }))
  })
}

export interface Feature {
  readonly name: string
  readonly minSupported: number
  readonly maxSupported: number
  /** 0 if the feature is disabled. */
  readonly level: number
}

export interface Features {
  readonly features: readonly Feature[]
  readonly epoch: number
}

export async function describeFeatures(client: KafkaClient): Promise<Features> {
  const { apiVersions } = await client.withRetries(() => client.anyBroker())
  const levels = new Map(
    apiVersions.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]),
  )
  return {
    epoch: apiVersions.finalizedFeaturesEpoch,
    features: apiVersions.supportedFeatures
      .map(({ name, minVersion, maxVersion }) => ({
        name,
        minSupported: minVersion,
        maxSupported: maxVersion,
        level: levels.get(name) ?? 0,
      }))
      .sort((left, right) => (left.name < right.name ? -1 : 1)),
  }
}

/** Kafka's codes for the upgrade type in UpdateFeatures. */
export const FeatureChange = { upgrade: 1, safeDowngrade: 2, unsafeDowngrade: 3 } as const

/** Changes all of the features or none. */
export async function updateFeatures(
  client: KafkaClient,
  levels: ReadonlyMap<string, number>,
  change: (typeof FeatureChange)[keyof typeof FeatureChange],
  validateOnly: boolean,
): Promise<void> {
  const request = {
    featureUpdates: [...levels].map(([feature, maxVersionLevel]) => ({
      feature,
      maxVersionLevel,
      upgradeType: change,
    })),
    validateOnly,
  }
  await client.withRetries(async () => {
    const response = await client.send('UpdateFeatures', request)
    throwIfError(response)
    for (const result of response.results) throwIfError(result)
  })
}
