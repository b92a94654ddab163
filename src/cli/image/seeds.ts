import { type Endpoint, hostPort, isAllInterfaces } from '../../base/host-port.ts'
import { BrokerConfig } from '../../config/broker-config.ts'
import type { Setting } from '../../config/config-error.ts'
import { listenersOf, printEndpoint } from '../../config/listeners.ts'
import { splitList } from '../../config/value.ts'
import { pause } from '../../env/pause.ts'
import { clusterIdAt, settingsToJoin } from '../local-cluster/join.ts'
import { UsageError } from '../usage-error.ts'
import { advertisedHosts, configuredListeners, type ImageNode, quorumLines } from './image-node.ts'

const RPC_PORT = 33_145
/**
 * The controller listens on Redpanda's RPC port, and the inter-broker listener this far above it.
 * Redpanda replicates through its RPC port, so other nodes may not reach the addresses of its Kafka
 * API.
 */
const BROKER_PORT_DISTANCE = 1_000
const COMPARE_EVERY_MS = 2_000
const COMPARISONS = 30

type Values = Record<string, string>

/**
 * Returns the settings for a node with Redpanda's seeds or RPC addresses. The first seed begins the
 * cluster, and so does a node without seeds. The others join it, as brokers and voters. Rejects
 * with `UsageError`.
 */
export async function settingsOfSeeds(node: ImageNode): Promise<Values> {
  const { config, variables } = node
  const seeds = splitList(variables['REDPANDA_SEEDS'] ?? '').map(endpointOf)
  if (seeds.some(({ host }) => host === '')) throw new UsageError('a seed has no address')
  const [given] = splitList(variables['REDPANDA_RPC_ADDRESS'] ?? '').map(endpointOf)
  const [told] = splitList(variables['REDPANDA_ADVERTISE_RPC_ADDRESS'] ?? '')
    .map(endpointOf)
    .filter(({ host }) => !isAllInterfaces(host))
  const bound = given ?? { host: '', port: RPC_PORT }
  const isOwn = await Promise.all(seeds.map((seed) => isThisNode(node, seed, bound, told)))
  const others = seeds.filter((_, at) => !isOwn[at]).map(({ host, port }) => hostPort(host, port))
  if (isSecured(config)) {
    stayAlone(node, others)
    return {}
  }
  const reached = told ?? seeds.find((_, at) => isOwn[at]) ?? guessedAddress(config, bound)
  const listeners = listenerSettings(config, bound, reached)
  const isFirst = isOwn[0] ?? true
  const added = Object.entries(listeners).map(([key, value]) => ({ key, value, source: 'seeds' }))
  const joining = { ...node, config: new BrokerConfig(config.settings, added) }
  return { ...listeners, ...(await membership(joining, others, isFirst)) }
}

async function membership(node: ImageNode, others: string[], isFirst: boolean): Promise<Values> {
  const { config, variables } = node
  const stored = node.stored()
  const id = config.isSet('node.id')
    ? config.get('node.id')
    : (stored?.nodeId ?? variables['REDPANDA_NODE_ID'] ?? '')
  const identity: Values = id === '' ? {} : { 'node.id': String(id) }
  const following = {
    'controller.quorum.bootstrap.servers': others.join(','),
    'controller.quorum.auto.join.enable': 'true',
  }
  if (stored !== undefined) {
    void warnOfOtherCluster(node, others)
    return { ...following, ...identity }
  }
  // The first seed asks the others before it begins a cluster, since it may have lost its volume.
  if (isFirst && (await clusterIdAt({ ...node, addresses: others })) === undefined) {
    void warnOfOtherCluster(node, others)
    return { 'node.id': '0', ...identity }
  }
  const found = await settingsToJoin({ ...node, addresses: others }).catch((error: unknown) => {
    if (!(error instanceof UsageError)) throw error
    throw new UsageError(`${error.message}. A seed must run, with --advertise-rpc-addr or --seeds`)
  })
  return { ...following, ...valuesOf(found), ...identity }
}

function valuesOf(settings: readonly Setting[]): Values {
  return Object.fromEntries(settings.map(({ key, value }) => [key, value]))
}

/**
 * Warns if the seeds belong to another cluster than this node's data, as with volumes that single
 * brokers wrote. It keeps checking for a minute, since seeds may start much later.
 */
async function warnOfOtherCluster(node: ImageNode, seeds: string[]): Promise<void> {
  for (let round = 0; round < COMPARISONS && seeds.length > 0; round++) {
    await pause(node.env.clock, COMPARE_EVERY_MS)
    const clusterId = node.stored()?.clusterId
    const seedClusterId = await clusterIdAt({ ...node, addresses: seeds })
    if (clusterId === undefined || seedClusterId === undefined) continue
    if (clusterId === seedClusterId) return
    node.env.logger.warn(
      { seeds, clusterId, seedClusterId },
      'the data of this node belong to another cluster than its seeds, so it stays apart; it joins them if it starts with an empty volume',
    )
    return
  }
}

/** Reports whether the node has TLS, SASL or ACLs, which plain listeners for nodes would bypass. */
function isSecured(config: BrokerConfig): boolean {
  if (config.isSet('authorizer.class.name')) return true
  return configuredListeners(config).some((one) => one.securityProtocol !== 'PLAINTEXT')
}

function stayAlone({ config, env, stored }: ImageNode, seeds: string[]): void {
  if (seeds.length === 0) {
    env.logger.info({}, 'with TLS, SASL or ACLs, the RPC addresses and --node-id are not used')
    return
  }
  const text = `seeds form no cluster of nodes with TLS, SASL or ACLs. Give each an empty volume, and a quorum with lines like these, in place of --kafka-addr:${quorumLines(config, 'KAFKA_')}`
  if (stored() === undefined) throw new UsageError(text)
  env.logger.warn({ seeds }, text)
}

async function isThisNode(
  { config, addressesOf }: ImageNode,
  seed: Endpoint,
  bound: Endpoint,
  told: Endpoint | undefined,
): Promise<boolean> {
  // Names are compared first, since a container's does not resolve on Docker's default network.
  const names = told === undefined ? [bound.host, ...advertisedHosts(config)] : [told.host]
  if (seed.port === (told ?? bound).port && names.includes(seed.host)) return true
  if (seed.port !== bound.port) return false
  const [ofSeed, own] = await Promise.all([addressesOf(seed.host), addressesOf(bound.host)])
  return ofSeed.length > 0 && ofSeed.every((address) => own.includes(address))
}

/** Guesses the address to advertise. With an empty host, the broker uses its host name. */
function guessedAddress(config: BrokerConfig, bound: Endpoint): Endpoint {
  if (!isAllInterfaces(bound.host)) return bound
  return { host: advertisedHosts(config)[0] ?? '', port: bound.port }
}

function listenerSettings(config: BrokerConfig, bound: Endpoint, reached: Endpoint): Values {
  const forNodes = ({ host, port }: Endpoint) => [
    { name: 'RPC_BROKER', host, port: port + BROKER_PORT_DISTANCE },
    { name: 'RPC_CONTROLLER', host, port },
  ]
  const listeners = configuredListeners(config)
  const advertised = listenersOf(config).flatMap(({ name, advertised }) =>
    advertised === undefined ? [] : { name, ...advertised },
  )
  return {
    listeners: [...listeners, ...forNodes(bound)].map(printEndpoint).join(','),
    'advertised.listeners': [...advertised, ...forNodes(reached)].map(printEndpoint).join(','),
    'inter.broker.listener.name': 'RPC_BROKER',
    'controller.listener.names': 'RPC_CONTROLLER',
  }
}

/** Parses HOST, HOST:PORT or NAME://HOST:PORT. Old seeds end with +ID. */
function endpointOf(text: string): Endpoint {
  const form = /^(?:\w+:\/\/)?(?:\[([^\]]+)\]|([\w.-]*))(?::(\d{1,5}))?(?:\+\d+)?$/
  const [all, address, host = '', port = RPC_PORT] = form.exec(text.replace(/["']/g, '')) ?? []
  if (all === undefined) throw new UsageError(`the seed or RPC address "${text}" is not HOST:PORT`)
  return { host: address ?? host, port: Number(port) }
}
