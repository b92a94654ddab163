import { type ControlResponse, ErrorCode, errorName, KafkaError, ProtocolError } from '#protocol'
import type { Endpoint } from '../../base/host-port.ts'
import { hostPort } from '../../base/host-port.ts'
import { isLoopback } from '../../base/loopback.ts'
import {
  type MetaProperties,
  readMetaProperties,
} from '../../broker/log/directories/meta-properties.ts'
import { type DescribedNode, describeNode } from '../../broker/peer/describe-node.ts'
import { OlderNode } from '../../broker/peer/older-node.ts'
import { Peers } from '../../broker/peer/peers.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Setting } from '../../config/config-error.ts'
import { listenersOf, nodeListeners } from '../../config/listeners.ts'
import { type Env, NetworkError } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import { NodeLogin } from '../../security/node-login.ts'
import { UsageError } from '../usage-error.ts'
import { takeOver } from './inherit-settings.ts'

export interface JoinOptions {
  /** Nodes of the cluster, as HOST:PORT of the inter-broker listener. */
  readonly addresses: readonly string[]
  /** The configuration without the settings from the cluster. */
  readonly config: BrokerConfig
  readonly env: Env
  /** The log directories. Any of them may be new. */
  readonly dataDirs: readonly string[]
  readonly readFile: (path: string) => Buffer
  /** True if `config` has the settings that an earlier start has taken over. */
  readonly hasTakenOver?: boolean
}

interface FoundCluster {
  readonly clusterId: string
  /** Addresses of the voters. */
  readonly controllers: readonly Endpoint[]
  /** The node that has answered. */
  readonly nodeId: number
  readonly endpoint: Endpoint
}

/** The node id of a process that has none yet. */
const NEW_NODE = -1
const RETRY_MS = 200

/**
 * Returns the settings with which this process joins a running cluster: the cluster id, the
 * addresses of the controllers, an unused node id, and the cluster-wide settings. A node with
 * existing data keeps all that, even if no other node answers. Rejects with `UsageError`.
 */
export async function settingsToJoin(options: JoinOptions): Promise<Setting[]> {
  const { config, env, dataDirs, addresses } = options
  let known: MetaProperties | undefined
  for (const path of dataDirs) known ??= readMetaProperties(env.disk, path)
  const timeoutMs = known === undefined ? config.get('initial.broker.registration.timeout.ms') : 0
  const ask = <Value>(send: () => Promise<Value>) =>
    withRetries(options, timeoutMs, send).catch((error: unknown) => {
      if (known === undefined || !(error instanceof NoResponse)) throw error
      return undefined
    })
  const found = await ask(() => findCluster(options))
  if (known !== undefined && found !== undefined && found.clusterId !== known.clusterId) {
    const place = addresses.join(', ')
    throw new UsageError(
      `${dataDirs.join(', ')} belongs to the cluster ${known.clusterId}, but ${place} to ${found.clusterId}`,
    )
  }
  if (found !== undefined) warnOfLoopback(options, found)
  const nodes = found && !options.hasTakenOver && (await ask(() => describeNodes(options, found)))
  if (!nodes && !options.hasTakenOver) {
    env.logger.warn({}, 'the cluster does not answer, so this node starts without its settings')
  }
  const taken = nodes ? await takeOver(options, found.clusterId, nodes, known !== undefined) : []
  const settings: Record<string, string> = {
    'ottla.cluster.id': known?.clusterId ?? found?.clusterId ?? '',
    'controller.quorum.bootstrap.servers':
      found?.controllers.map(addressOf).join(',') ?? addresses.join(','),
  }
  if (!config.isSet('node.id')) {
    const free = () => found && withRetries(options, timeoutMs, () => freeNodeId(options, found))
    settings['node.id'] = String(known?.nodeId ?? (await free()))
  }
  const own = Object.entries(settings).map(([key, value]) => ({ key, value, source: '--join' }))
  return [...taken, ...own]
}

function warnOfLoopback({ config, env }: JoinOptions, { endpoint }: FoundCluster): void {
  if (isLoopback(endpoint.host) || !listenersOf(config).every(({ host }) => isLoopback(host)))
    return
  env.logger.warn({}, 'nodes on other machines cannot reach this one; give it --host')
}

/** Returns the id of the cluster that answers at the addresses at this moment, if any does. */
export async function clusterIdAt(options: JoinOptions): Promise<string | undefined> {
  try {
    return (await findCluster(options)).clusterId
  } catch (error) {
    if (error instanceof UsageError) return undefined
    throw error
  }
}

/** No node has answered. This is worth a retry, since the cluster may still be starting. */
class NoResponse extends UsageError {}

async function withRetries<Value>(
  { env: { clock, logger } }: JoinOptions,
  timeoutMs: number,
  send: () => Promise<Value>,
): Promise<Value> {
  const deadlineMs = clock.monotonicMs() + timeoutMs
  for (let attempt = 0; ; attempt++) {
    try {
      return await send()
    } catch (error) {
      if (!(error instanceof NoResponse) || clock.monotonicMs() >= deadlineMs) throw error
      if (attempt === 0) logger.warn({ reason: error.message }, 'waiting for the cluster')
    }
    await pause(clock, RETRY_MS)
  }
}

async function findCluster(options: JoinOptions): Promise<FoundCluster> {
  const { response, endpoint } = await firstResponse(options, {
    endpoints: options.addresses.map(endpointOf),
    listener: 'ofBrokers',
    clusterId: '',
    request: { quorumState: {} },
  })
  const { clusterId, voters, replica } = response.quorumState ?? {}
  if (!voters?.length) throw new NoResponse('cannot join the cluster: the node is still joining it')
  const controllers = voters.flatMap(({ endpoint }): Endpoint[] =>
    endpoint?.port ? [{ host: endpoint.host ?? '', port: endpoint.port }] : [],
  )
  if (controllers.length === 0) {
    const place = options.addresses.join(', ')
    throw new UsageError(
      `the broker at ${place} is a single-node cluster without a controller listener; restart it with --joinable, which keeps its data`,
    )
  }
  return { clusterId: clusterId ?? '', controllers, nodeId: replica?.nodeId ?? 0, endpoint }
}

/**
 * Returns the settings of the brokers that answer. Those of a node that is only a controller count
 * only while the cluster has no broker in service. Rejects with `NoResponse`.
 */
async function describeNodes(options: JoinOptions, found: FoundCluster): Promise<DescribedNode[]> {
  const { config } = options
  const peers = peersOf(options, 'ofBrokers', found.clusterId)
  const timeoutMs = config.get('controller.quorum.request.timeout.ms')
  let failure = new NoResponse('cannot join the cluster: its brokers have other listener names')
  const describe = (nodeId: number, endpoint: Endpoint) =>
    describeNode(peers, nodeId, endpoint, timeoutMs).catch((error: unknown) => {
      if (!(error instanceof NetworkError || error instanceof KafkaError)) throw error
      failure = new NoResponse(`cannot read the settings of node ${nodeId}: ${error.message}`)
      return undefined
    })
  const first = await describe(found.nodeId, found.endpoint)
  if (first === undefined) throw failure
  const listenerName = nodeListeners(config).ofBrokers?.name
  const asked = first.listeners.filter(
    ({ nodeId, name }) => nodeId !== first.nodeId && name === listenerName,
  )
  const answers = await Promise.all(asked.map((each) => describe(each.nodeId, each)))
  const brokers = [first, ...answers].flatMap((node) => (node?.isBroker ? node : []))
  if (brokers.length > 0) return brokers
  if (first.listeners.length > 0 && listenerName !== undefined) throw failure
  return [first]
}

async function freeNodeId(
  options: JoinOptions,
  { clusterId, controllers }: FoundCluster,
): Promise<number> {
  const { response } = await firstResponse(options, {
    endpoints: controllers,
    listener: 'ofControllers',
    clusterId,
    request: { freeNodeId: {} },
  })
  return response.freeNodeId?.nodeId ?? 0
}

interface Question {
  readonly endpoints: readonly Endpoint[]
  readonly listener: 'ofBrokers' | 'ofControllers'
  readonly clusterId: string
  readonly request: { readonly quorumState: object } | { readonly freeNodeId: object }
}

/** Returns the first successful answer of the given nodes. Rejects with `NoResponse`. */
async function firstResponse(
  options: JoinOptions,
  { endpoints, listener, clusterId, request }: Question,
): Promise<{ response: ControlResponse; endpoint: Endpoint }> {
  const peers = peersOf(options, listener, clusterId)
  const reasons: string[] = []
  try {
    for (const endpoint of endpoints) {
      const response = await peers
        .to(endpoint)
        .control(request, options.config.get('controller.quorum.request.timeout.ms'))
        .catch((error: unknown) => {
          if (error instanceof OlderNode) throw error
          if (error instanceof NetworkError) return error.message
          if (error instanceof ProtocolError) return `${addressOf(endpoint)}: ${error.message}`
          throw error
        })
      if (typeof response === 'string') reasons.push(response)
      else if (!response.errorCode) return { response, endpoint }
      else if (response.errorCode !== ErrorCode.NOT_CONTROLLER) {
        reasons.push(response.errorMessage || errorName(response.errorCode))
      }
    }
  } finally {
    peers.close()
  }
  const why = reasons.length === 0 ? 'it has no active controller' : reasons.join('; ')
  throw new NoResponse(`cannot join the cluster: ${why}`)
}

/** Returns connections that log in to brokers or to controllers, for a process without an id. */
export function peersOf(
  { config, env, readFile }: Pick<JoinOptions, 'config' | 'env' | 'readFile'>,
  kind: Question['listener'],
  clusterId: string,
): Peers {
  const listener = nodeListeners(config)[kind]
  const mechanismKey =
    kind === 'ofBrokers'
      ? 'sasl.mechanism.inter.broker.protocol'
      : 'sasl.mechanism.controller.protocol'
  const login = listener && new NodeLogin({ ...env, config, readFile, listener, mechanismKey })
  return new Peers({ ...env, config, clusterId, nodeId: NEW_NODE, login })
}

function endpointOf(address: string): Endpoint {
  const [, host = '', port = ''] = /^\[?([^[\]]+)\]?:(\d{1,5})$/.exec(address) ?? []
  return { host, port: Number(port) }
}

function addressOf({ host, port }: Endpoint): string {
  return hostPort(host, port)
}
