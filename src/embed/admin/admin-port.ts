import { isLoopback } from '../../base/loopback.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { type ListenerConfig, usesTls } from '../../config/listeners.ts'
import type { HttpRequest, Logger } from '../../env/env.ts'
import { readConfigFile } from '../../env/node/disk/config-file.ts'
import { nodeHttp } from '../../env/node/http/http.ts'
import { NodeRandom } from '../../env/node/random.ts'
import { HttpError } from '../../http/http-error.ts'
import { type HttpPort, openHttpPort } from '../../http/http-port.ts'
import { type ListenerSecurity, logIn, withoutSecurity } from '../../http/listener-security.ts'
import { checkPort, hasLogin, listenerOf, warnOfOpenPorts } from '../../launch/access-rule.ts'
import { BrokerSecurity } from '../../launch/broker-security.ts'
import type { DeclaredTopic } from '../../launch/cluster-spec.ts'
import type { FirstClient } from '../../launch/first-client.ts'
import { brokerInProcess } from '../../launch/local-broker.ts'
import { LOOPBACK } from '../../launch/node-settings.ts'
import { openProbePort } from '../../launch/probes.ts'
import { registryAccessLike, runLoginOf, withRunLogin } from '../../launch/run-login.ts'
import { ServiceAudit } from '../../launch/service-audit.ts'
import { withLogin } from '../../launch/variables.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../security/acls/acl.ts'
import { AuditLog } from '../../security/audit-log.ts'
import { ListenerTls } from '../../security/listener-tls.ts'
import type { StartOptions } from '../contract/contract.ts'
import type { Init } from '../init/init-host.ts'
import type { Instruments } from '../instruments/instruments.ts'
import type { NodesHere } from '../running/nodes-here.ts'
import { RunningBroker } from '../running/running-broker.ts'
import { RunningCluster } from '../running/running-cluster.ts'
import type { KafkaParts } from '../running/running-kafka.ts'
import { startKafka } from '../running/start-kafka.ts'
import { adminApi, isWait } from './admin-api.ts'
import { AdminBrokers, type AdministeredKafka, LENDING_KEYS } from './admin-brokers.ts'
import type { OpenAdminPort } from './open-admin-port.ts'

const INHERITED = [
  'ottla.like',
  'ottla.chaos',
  'ottla.chaos.without',
  'ottla.chaos.only',
  'ottla.chaos.on',
  'ottla.check',
  'ottla.check.allow',
  'ottla.check.fail',
  'ottla.connect.allowed.folders',
  'ottla.connect.allowed.files',
  'ottla.schema.registry.compatibility.level',
  'ottla.schema.registry.mode.mutability',
  ...LENDING_KEYS,
] as const
/** Each added broker has other schema ids, so a wrong registry gives an error, and no wrong value. */
const SCHEMA_IDS = { first: 201, perBroker: 1_000, maxBrokers: 1_000_000 }
const AUDIT = 'ottla.audit.log.enable'

interface PortOwner {
  /** Whether the port is for the tests that this process starts, which get `urlForRun`. */
  readonly hasProgram?: boolean | undefined
  /** Whether a registry runs beside the nodes. */
  readonly hasOtherRegistry?: boolean | undefined
}

/** An HTTP port with which tests in other processes control the nodes. */
export class AdminPort {
  /** The nodes must be started with these instruments. */
  readonly instruments: Instruments
  readonly #port: number
  readonly #owner: PortOwner
  readonly #config: BrokerConfig
  /** If there is one, the port has its address, TLS and users, and callers need ALTER on the cluster. */
  readonly #listener: ListenerConfig | undefined
  #security: ListenerSecurity = withoutSecurity('')
  #hasTls = false
  #added = 0
  #audit: ServiceAudit | undefined
  /** Resolves when the broker is ready. Requests wait for it, so an open port is safe to use. */
  readonly #served: Promise<void>
  #isServed: () => void = () => undefined
  #brokers: AdminBrokers | undefined
  #http: HttpPort | undefined

  constructor(port: number, config: BrokerConfig, instruments: Instruments, owner: PortOwner = {}) {
    this.instruments = instruments
    this.#port = port
    this.#config = config
    this.#listener = listenerOf(config, 'admin')
    this.#owner = owner
    this.#served = new Promise((resolve) => {
      this.#isServed = resolve
    })
  }

  /** Resolves to the URL. Rejects with `ConfigError`, or `NetworkError` if the port is in use. */
  async open(logger: Logger, { nodes }: NodesHere, onlyHost?: string): Promise<string> {
    if (onlyHost === undefined) warnOfOpenPorts(checkPort(this.#config, 'admin'), logger)
    // A node that a test has stopped does not keep the others from being ready.
    const whyNotReady = () => {
      const wanted = nodes.filter(({ status, hasRun }) => status !== 'stopped' || !hasRun)
      return (wanted.length > 0 ? wanted : nodes).flatMap(({ readiness }) =>
        readiness.whyNotReady(),
      )
    }
    const api = adminApi((request) => this.#brokersFor(request), whyNotReady)
    const { name = '', host, securityProtocol = 'PLAINTEXT' } = this.#listener ?? {}
    // The tests of a run do not know the listener's CA, and nothing leaves the machine.
    const isNamed = this.#config.isSet('ottla.admin.listener')
    const skipsTls = this.#owner.hasProgram && !isNamed && isLoopback(onlyHost ?? host ?? '')
    this.#hasTls = usesTls(securityProtocol) && !skipsTls
    const tls = this.#hasTls
      ? await new ListenerTls(this.#config, readConfigFile, name).settings()
      : undefined
    const log = new AuditLog(logger, this.instruments.machineClock)
    this.#audit = new ServiceAudit(log, 'admin', this.#config)
    this.#audit.isEnabled = this.#config.get(AUDIT)
    const audited = { logger, http: this.#audit.http(nodeHttp, isWait) }
    return openProbePort(this.#config, async (place) => {
      const options = { ...place, host: onlyHost ?? host ?? place.host, tls, port: this.#port }
      this.#http = await openHttpPort(audited, api, options)
      return this.#http.url
    })
  }

  /** The URL with the login of the run. It must not be logged. */
  get urlForRun(): string | undefined {
    return this.#http && withLogin(this.#http.url, runLoginOf(this.#config, 'admin'))
  }

  async #brokersFor(request: HttpRequest): Promise<AdminBrokers | undefined> {
    await this.#served
    const security = this.#audit?.isEnabled ? this.#audit.security(this.#security) : this.#security
    const user = await logIn(security, request, 'admin')
    if (!user.may(Operation.ALTER, ResourceType.CLUSTER, CLUSTER_NAME)) {
      throw new HttpError(403, 'the admin port needs ALTER on the cluster')
    }
    return this.#brokers
  }

  /** Begins to answer, once the nodes are ready. Clients of added brokers count for `firstClient`. */
  async serve(
    here: NodesHere,
    topics: readonly DeclaredTopic[],
    init: Init | undefined,
    firstClient: FirstClient | undefined,
  ) {
    const { instruments } = this
    const { host = '127.0.0.1' } = here.brokers[0]?.broker?.listeners[0] ?? {}
    const named = topics.map(({ partitionCount: partitions, configs: configEntries, ...topic }) => {
      return { ...topic, partitions, configEntries }
    })
    const declared = { topics: named, init }
    const parts = { here, instruments, declared, host, access: {} }
    const main = here.nodes.length > 1 ? new RunningCluster(parts) : new RunningBroker(parts)
    await this.control(main, here, firstClient)
  }

  /** Like `serve`, for nodes that have their controls already. */
  async control(main: AdministeredKafka, here: NodesHere, firstClient: FirstClient | undefined) {
    const { instruments } = this
    let latest = here.brokers[0]!.broker!
    // Any broker can check a login. While all are stopped, the one that ran last does so.
    const broker = () => {
      latest = here.brokers.find((node) => node.broker !== undefined)?.broker ?? latest
      return latest
    }
    const { config } = broker().context
    // A node that has joined a cluster may have taken keys over since this port opened.
    if (this.#audit !== undefined) this.#audit.isEnabled = config.get(AUDIT)
    const listener = listenerOf(config, 'admin')
    if (listener !== undefined && this.#http !== undefined) {
      const [http, clock] = [this.#http, instruments.machineClock]
      const local = brokerInProcess(broker, clock, new NodeRandom())
      const security = new BrokerSecurity(local, config, clock).of(listener)
      // The port is open already, and gets renewed certificates from here on.
      if (this.#hasTls) await security.open(async () => http)
      // Without TLS, no caller can show the certificate that the listener demands.
      const isShut =
        listener.securityProtocol === 'SSL' && hasLogin(config, listener) && !this.#hasTls
      const logIn = isShut ? async () => undefined : security.logIn
      this.#security = withRunLogin({ ...security, logIn }, config)
    }
    const { host = '127.0.0.1' } = broker().listeners[0] ?? {}
    this.#brokers = new AdminBrokers(main, (options) =>
      startKafka(this.#inheriting({ host, ...options }), firstClient),
    )
    this.#isServed()
  }

  /**
   * Returns the options of a further broker, with the same `--like`, `--chaos` and `--check`. If the
   * run has a registry, the broker gets its own, since it would not know the ids of that one.
   */
  #inheriting<Options extends StartOptions>(options: Options): Options {
    const config = this.#config
    const seed = this.instruments.chaosAndCheck?.chaos?.seed
    const inherited = INHERITED.filter((key) => config.isSet(key) && config.get(key) !== null)
    const properties = Object.fromEntries(inherited.map((key) => [key, String(config.get(key))]))
    this.instruments.noteOtherClient()
    const hasRegistry =
      config.get('ottla.schema.registry.port') !== null || !!this.#owner.hasOtherRegistry
    const firstId =
      SCHEMA_IDS.first + SCHEMA_IDS.perBroker * (this.#added++ % SCHEMA_IDS.maxBrokers)
    const defaults = {
      // On loopback, connectors could otherwise write in any folder of the machine.
      'ottla.connect.allowed.folders': '',
      ...registryAccessLike(config),
      ...(hasRegistry && { 'ottla.schema.registry.first.id': firstId }),
    }
    return {
      ...options,
      schemaRegistry: options.schemaRegistry ?? hasRegistry,
      ...(seed === undefined ? {} : { seed }),
      properties: { ...defaults, ...properties, ...options.properties },
    }
  }

  /** Closes the additional brokers. Afterwards the port answers only health probes. */
  async stopServing(): Promise<void> {
    const brokers = this.#brokers
    this.#brokers = undefined
    await brokers?.close()
  }

  async close(): Promise<void> {
    await this.#http?.close()
  }
}

/** Gives running nodes of the library an admin port on loopback. */
export async function openAdminPort(
  main: AdministeredKafka,
  { here, instruments }: KafkaParts,
): Promise<OpenAdminPort> {
  const { config, logger } = here.view.newest
  const port = new AdminPort(0, config, instruments, { hasProgram: true })
  await port.open(logger, here, LOOPBACK)
  await port.control(main, here, undefined)
  return { url: port.urlForRun!, close: () => port.stopServing().then(() => port.close()) }
}
