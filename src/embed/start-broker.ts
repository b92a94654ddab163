import { hostPort } from '../base/host-port.ts'
import { BrokerConfig } from '../config/broker-config.ts'
import type { Setting } from '../config/config-error.ts'
import { commandLineSetting } from '../config/settings.ts'
import { userSettings } from '../config/users.ts'
import { NodeClock } from '../env/node/clock.ts'
import { quietLogger } from '../env/quiet-logger.ts'
import type { RegistryPort } from '../services/registry/registry-port.ts'
import {
  BYTES,
  COUNT,
  checkOptions,
  FLAG,
  GROUPS,
  LOGGER,
  NUMBER,
  type OptionKinds,
  PROPERTIES,
  STORAGE,
  TEXT,
  TOPICS,
  USERS,
} from './checked-options.ts'
import type { StartBroker, StartBrokerOptions } from './contract.ts'
import { Instruments } from './instruments.ts'
import { OwnLaunch } from './launch.ts'
import { RunningBroker } from './running-broker.ts'
import { TEST_DEFAULTS } from './test-defaults.ts'

const SOURCE = 'startBroker'

const OPTIONS: OptionKinds<StartBrokerOptions> = {
  port: COUNT,
  host: TEXT,
  storage: STORAGE,
  snapshot: BYTES,
  tls: FLAG,
  users: USERS,
  schemaRegistry: FLAG,
  topics: TOPICS,
  groups: GROUPS,
  properties: PROPERTIES,
  logger: LOGGER,
  seed: NUMBER,
  recordedRequests: COUNT,
}

/**
 * Starts a broker in this process. When the promise resolves, clients can produce and consume
 * immediately.
 */
export const startBroker: StartBroker = async (options = {}) => {
  checkOptions(SOURCE, options, OPTIONS)
  const host = options.host ?? '127.0.0.1'
  const instruments = new Instruments(new NodeClock(), options)
  const certificate = options.tls === true ? await ownCertificate(host) : undefined
  const launch = new OwnLaunch(options, instruments, (port) =>
    configOf({ ...options, port }, host, certificate),
  )
  const broker = await launch.start()
  let registry: RegistryPort | undefined
  try {
    if (options.schemaRegistry === true) {
      registry = await openRegistry(options, launch.port, certificate?.certificate)
    }
    const running = new RunningBroker({
      broker,
      launch,
      instruments,
      host,
      ca: certificate?.certificate,
      registry,
    })
    await running.createTopics(options.topics ?? [])
    await running.prepareGroups()
    await running.createGroups(options.groups ?? [])
    return running
  } catch (error) {
    await registry?.close()
    await broker.stop()
    throw error
  }
}

async function openRegistry(
  { host = '127.0.0.1', users = [] }: StartBrokerOptions,
  port: number,
  ca: string | undefined,
): Promise<RegistryPort> {
  // Imported on demand, since few tests use schemas.
  const { RegistryPort } = await import('../services/registry/index.ts')
  const [user] = users
  const encrypted = ca === undefined ? 'PLAINTEXT' : 'SSL'
  const client = new Map([
    ['security.protocol', user === undefined ? encrypted : `SASL_${encrypted}`],
    ...(ca === undefined ? [] : [['ssl.ca.pem', ca] as const]),
    ...(user === undefined
      ? []
      : ([
          ['sasl.username', user.username],
          ['sasl.password', user.password],
        ] as const)),
  ])
  const broker = { host, port }
  return RegistryPort.open({ host, port: 0, broker, client, logger: quietLogger })
}

interface OwnCertificate {
  readonly privateKey: string
  readonly certificate: string
}

async function ownCertificate(host: string): Promise<OwnCertificate> {
  // Imported on demand, since few tests use TLS.
  const { selfSigned } = await import('../security/self-signed.ts')
  // Clients check the certificate by the machine's clock.
  return selfSigned([...new Set([host, 'localhost', '127.0.0.1', '::1'])], new NodeClock().now())
}

function configOf(
  { port = 0, storage = 'memory', users = [], properties = {} }: StartBrokerOptions,
  host: string,
  certificate: OwnCertificate | undefined,
) {
  const encrypted = certificate === undefined ? 'PLAINTEXT' : 'SSL'
  const protocol = users.length === 0 ? encrypted : `SASL_${encrypted}`
  const defaults: Setting[] = Object.entries({
    ...TEST_DEFAULTS,
    listeners: `${protocol}://${hostPort(host, port)}`,
    'ottla.storage': storage === 'memory' ? 'memory' : 'disk',
    ...(certificate === undefined
      ? {}
      : {
          'ssl.keystore.key': certificate.privateKey,
          'ssl.keystore.certificate.chain': certificate.certificate,
        }),
  }).map(([key, value]) => ({ key, value, source: SOURCE }))
  if (users.length > 0) defaults.push(...userSettings(users, SOURCE))
  const given = Object.entries(properties).map(([key, value]) =>
    commandLineSetting(`${key}=${value}`, SOURCE),
  )
  return new BrokerConfig(defaults, given)
}
