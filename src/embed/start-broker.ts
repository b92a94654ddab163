import { hostPort } from '../base/host-port.ts'
import { BrokerConfig } from '../config/broker-config.ts'
import type { Setting } from '../config/config-error.ts'
import { commandLineSetting } from '../config/settings.ts'
import { userSettings } from '../config/users.ts'
import { NodeClock } from '../env/node/clock.ts'
import type { RunningServices } from '../launch/service-host.ts'
import { serviceSettings } from '../launch/service-settings.ts'
import { BYTES, COUNT, checkOptions, FLAG, type OptionKinds, USERS } from './checked-options.ts'
import type { StartBroker, StartBrokerOptions } from './contract.ts'
import { Instruments } from './instruments.ts'
import { OwnLaunch } from './launch.ts'
import { RunningBroker } from './running-broker.ts'
import { servicesIn } from './service-options.ts'
import { START_OPTIONS, testDefaults } from './start-options.ts'

const SOURCE = 'startBroker'

const OPTIONS: OptionKinds<StartBrokerOptions> = {
  port: COUNT,
  snapshot: BYTES,
  tls: FLAG,
  users: USERS,
  ...START_OPTIONS,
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
  let services: RunningServices | undefined
  try {
    services = await launch.startServices()
    const running = new RunningBroker({
      broker,
      launch,
      instruments,
      host,
      ca: certificate?.certificate,
      services,
    })
    await running.createTopics(options.topics ?? [])
    await running.prepareGroups()
    await running.createGroups(options.groups ?? [])
    return running
  } catch (error) {
    await services?.close()
    await broker.stop()
    throw error
  }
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
  options: StartBrokerOptions,
  host: string,
  certificate: OwnCertificate | undefined,
) {
  const { port = 0, users = [], properties = {} } = options
  const encrypted = certificate === undefined ? 'PLAINTEXT' : 'SSL'
  const protocol = users.length === 0 ? encrypted : `SASL_${encrypted}`
  const defaults: Setting[] = Object.entries({
    ...testDefaults(options),
    listeners: `${protocol}://${hostPort(host, port)}`,
    ...(certificate === undefined
      ? {}
      : {
          'ssl.keystore.key': certificate.privateKey,
          'ssl.keystore.certificate.chain': certificate.certificate,
        }),
  }).map(([key, value]) => ({ key, value, source: SOURCE }))
  if (users.length > 0) defaults.push(...userSettings(users, SOURCE))
  defaults.push(...serviceSettings(servicesIn(options), () => 0, SOURCE))
  const given = Object.entries(properties).map(([key, value]) =>
    commandLineSetting(`${key}=${value}`, SOURCE),
  )
  return new BrokerConfig(defaults, given)
}
