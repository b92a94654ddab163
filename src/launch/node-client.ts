import { errorText } from '../base/error-text.ts'
import { once } from '../base/once.ts'
import { version } from '../base/version.ts'
import {
  type ClientProperties,
  type ClientSettings,
  clientSettings,
} from '../client/client-settings.ts'
import { type ClientWorld, type Dial, dialWith } from '../client/dial.ts'
import type { KafkaClientOptions } from '../client/kafka-client.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { clientFileSettings, clientProperties } from '../config/client-properties.ts'
import { ConfigError } from '../config/config-error.ts'
import { lenientText, textReader } from '../config/file-text.ts'
import { nodeListeners } from '../config/listeners.ts'
import type { Clock, Env, Logger, Socket } from '../env/env.ts'
import { readConfigFile } from '../env/node/disk/config-file.ts'
import { nodeHttp } from '../env/node/http/http.ts'
import { environmentVariables } from '../env/node/process/variables.ts'
import { Keyring } from '../security/keyring.ts'
import { NodeLogin } from '../security/node-login.ts'
import { SOFTWARE_OF_SERVICES } from '../security/principal.ts'
import { secretKeysOf } from '../security/secret-keys.ts'
import type { Service } from './table.ts'

export interface LocalNode {
  readonly env: Pick<Env, 'network' | 'random' | 'logger'>
  readonly config: BrokerConfig
  /** The clock for the timeouts of connections, which tests do not stop. */
  readonly clock: Clock
  /** Opens a connection to this node's broker that needs no login. */
  readonly connect: () => Socket | Promise<Socket>
  /** The same for the node with an id, or for any, if all nodes are in this process. */
  readonly connectTo?: ((nodeId: number | undefined) => Socket) | undefined
  /** Returns the broker's incarnation id, or undefined until the node is registered. */
  readonly incarnationId: () => string | undefined
}

/** How long a service's client retries, while its own caller waits. */
export const CLIENT_TIMEOUT_MS = 10_000
/** A bootstrap address that is never dialled. It only gives the client a broker to begin with. */
const BOOTSTRAP = 'this-node:1'

/**
 * Returns the options for the clients of a service. They reach this node without a login, and the
 * others as this node does, so that a service needs no credentials. Rejects with `ConfigError`.
 */
export async function nodeClientOptions(
  { env, config, clock, connect, connectTo, incarnationId }: LocalNode,
  service?: Service,
): Promise<KafkaClientOptions> {
  const world = {
    clock,
    http: nodeHttp,
    network: env.network,
    random: env.random,
    keyring: keyringFor(env, config),
  }
  const own =
    service && 'propertiesKey' in service
      ? await settingsIn(config, service.propertiesKey)
      : undefined
  const dialOther =
    own === undefined ? dialAsNode(world, config, incarnationId) : dialWith(world, own)
  const nodeId = config.get('node.id')
  return {
    world,
    settings: own ?? (await settingsOf(new Map())),
    dial: async (node) => {
      if (connectTo === undefined && (node.id ?? nodeId) !== nodeId) return dialOther(node)
      return { socket: connectTo?.(node.id) ?? (await connect()), authenticate: undefined }
    },
  }
}

/** All clients of a node share one keyring, so that each of its warnings is logged once. */
const keyrings = new WeakMap<BrokerConfig, Keyring>()

function keyringFor({ random, logger }: LocalNode['env'], config: BrokerConfig): Keyring {
  const storesNothing =
    config.get('ottla.storage') === 'memory' && config.get('ottla.remote.storage.url') === null
  const warn: Logger['warn'] = (...line) => logger[storesNothing ? 'debug' : 'warn'](...line)
  const error: Logger['error'] = (...line) => logger.error(...line)
  const make = () => new Keyring(secretKeysOf(config, readConfigFile), random, { warn, error })
  return keyrings.getOrInsertComputed(config, make)
}

function dialAsNode(
  { clock, network, random }: ClientWorld,
  config: BrokerConfig,
  incarnationId: LocalNode['incarnationId'],
): Dial {
  // The login is created on first use, because a single node need not have one.
  const loginOf = once(() => {
    const { ofBrokers: listener } = nodeListeners(config)
    const mechanismKey = 'sasl.mechanism.inter.broker.protocol'
    const readFile = readConfigFile
    return listener && new NodeLogin({ config, clock, random, readFile, listener, mechanismKey })
  })
  return async ({ host, port }) => {
    const login = loginOf()
    const socket = await network.connect(host, port, await login?.tlsFor(host))
    const softwareName = SOFTWARE_OF_SERVICES + (incarnationId() ?? '')
    return { socket, authenticate: login?.authenticate, softwareName }
  }
}

async function settingsIn(
  config: BrokerConfig,
  key: Extract<Service, { propertiesKey: string }>['propertiesKey'],
): Promise<ClientSettings | undefined> {
  const path = config.get(key)
  if (path === null) return undefined
  try {
    const read = textReader(readConfigFile)
    const written = clientFileSettings(read(path, lenientText), path)
    return await settingsOf(clientProperties(written, environmentVariables(), read))
  } catch (error) {
    throw new ConfigError(key, path, `cannot be used: ${errorText(error)}`, config.sourceOf(key))
  }
}

export function settingsOf(properties: ClientProperties): Promise<ClientSettings> {
  const defaults = { clientId: '', softwareVersion: version, timeoutMs: CLIENT_TIMEOUT_MS }
  const all = new Map([...properties, ['bootstrap.servers', BOOTSTRAP]])
  return clientSettings(all, readConfigFile, defaults)
}
