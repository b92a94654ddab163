import type { Broker } from '../broker/broker.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import type { TopicToCreate } from '../config/create-topics.ts'
import { type ListenerConfig, usesTls } from '../config/listeners.ts'
import type { Env, HttpRequest } from '../env/env.ts'
import { readConfigFile } from '../env/node/config-file.ts'
import { HttpError } from '../http/http-error.ts'
import { type HttpPort, type HttpPortOptions, openHttpPort } from '../http/http-port.ts'
import { type ListenerSecurity, logIn, withoutSecurity } from '../http/listener-security.ts'
import { BrokerSecurity } from '../launch/broker-security.ts'
import { brokerInProcess } from '../launch/local-broker.ts'
import type { WhyNotReady } from '../launch/probes.ts'
import { ServiceAudit } from '../launch/service-audit.ts'
import type { RunningServices } from '../launch/service-host.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../security/acls/acl.ts'
import { AuditLog } from '../security/audit-log.ts'
import { ListenerTls } from '../security/listener-tls.ts'
import { adminApi, isWait } from './admin-api.ts'
import { AdminBrokers, LENDING_KEYS } from './admin-brokers.ts'
import type { EmbeddedBroker, StartBrokerOptions } from './contract.ts'
import type { Init } from './init/init-host.ts'
import type { Instruments } from './instruments.ts'
import { ForeignLaunch } from './launch.ts'
import { RunningBroker } from './running-broker.ts'
import { startBroker } from './start-broker.ts'

const INHERITED = [
  'ottla.like',
  'ottla.chaos',
  'ottla.chaos.without',
  'ottla.check',
  'ottla.check.allow',
  'ottla.connect.allowed.folders',
  'ottla.connect.allowed.files',
  ...LENDING_KEYS,
] as const
const AUDIT = 'ottla.audit.log.enable'

export interface AdministeredBroker {
  readonly broker: Broker
  readonly env: Env
  readonly dataDirs: readonly string[]
  readonly services: RunningServices
  /** The topics that were given at the start. */
  readonly topics: readonly TopicToCreate[]
  readonly init: Init | undefined
}

/** An HTTP port with which tests in other processes control the broker. */
export class AdminPort {
  /** The broker must be started with these instruments. */
  readonly instruments: Instruments
  readonly #port: number
  readonly #config: BrokerConfig
  readonly #listener: ListenerConfig | undefined
  #security: ListenerSecurity = withoutSecurity('')
  #audit: ServiceAudit | undefined
  /** Resolves when the broker is ready. Requests wait for it, so an open port is safe to use. */
  readonly #served: Promise<void>
  #isServed: () => void = () => undefined
  #brokers: AdminBrokers | undefined
  #http: HttpPort | undefined

  /**
   * With `listener`, the port has that listener's address, TLS and users, and its callers need
   * ALTER on the cluster.
   */
  constructor(
    port: number,
    config: BrokerConfig,
    listener: ListenerConfig | undefined,
    instruments: Instruments,
  ) {
    this.instruments = instruments
    this.#port = port
    this.#config = config
    this.#listener = listener
    this.#served = new Promise((resolve) => {
      this.#isServed = resolve
    })
  }

  /** Resolves to the URL. Rejects with `NetworkError` if the port is not available. */
  async open(
    env: Pick<Env, 'http' | 'logger'>,
    options: Omit<HttpPortOptions, 'port'>,
    whyNotReady: WhyNotReady,
  ): Promise<string> {
    const api = adminApi((request) => this.#brokersFor(request), whyNotReady)
    const { name = '', host = options.host, securityProtocol = 'PLAINTEXT' } = this.#listener ?? {}
    const tls = usesTls(securityProtocol)
      ? await new ListenerTls(this.#config, readConfigFile, name).settings()
      : undefined
    const { logger } = env
    const log = new AuditLog(logger, this.instruments.machineClock)
    this.#audit = new ServiceAudit(log, 'admin', this.#config)
    this.#audit.isEnabled = this.#config.get(AUDIT)
    const audited = { logger, http: this.#audit.http(env.http, isWait) }
    this.#http = await openHttpPort(audited, api, { ...options, host, tls, port: this.#port })
    return this.#http.url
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

  async serve(served: AdministeredBroker): Promise<void> {
    const { broker, env, dataDirs, services, topics, init } = served
    // A node that has joined a cluster may have taken the key over since this port opened.
    if (this.#audit !== undefined) this.#audit.isEnabled = broker.context.config.get(AUDIT)
    if (this.#listener !== undefined && this.#http !== undefined) {
      const [http, clock] = [this.#http, this.instruments.machineClock]
      const local = brokerInProcess(() => broker, clock, env.random)
      this.#security = new BrokerSecurity(local, broker.context.config, clock).of(this.#listener)
      // The port is open already, and gets renewed certificates from here on.
      await this.#security.open(async () => http)
    }
    const { host = '127.0.0.1', port = 0 } = broker.listeners[0] ?? {}
    const launch = new ForeignLaunch(port, env.disk, dataDirs)
    const { instruments } = this
    const declared = {
      init,
      topics: topics.map(({ name, partitionCount: partitions, configs: configEntries }) => {
        return { name, partitions, configEntries }
      }),
    }
    this.#brokers = new AdminBrokers(
      new RunningBroker({ broker, launch, instruments, host, services, declared }),
      (options) => this.#startFurther(options),
    )
    this.#isServed()
  }

  /** Starts a further broker, which has the same `--like`, `--chaos` and `--check`. */
  #startFurther(options: StartBrokerOptions = {}): Promise<EmbeddedBroker> {
    const config = this.#config
    const seed = this.instruments.chaosAndCheck?.chaos?.report().seed
    const inherited = INHERITED.filter((key) => config.isSet(key) && config.get(key) !== null)
    const properties = Object.fromEntries(inherited.map((key) => [key, String(config.get(key))]))
    this.instruments.noteOtherClient()
    return startBroker({
      ...options,
      ...(seed === undefined ? {} : { seed }),
      // On loopback, connectors could otherwise write in any folder of the machine.
      properties: { 'ottla.connect.allowed.folders': '', ...properties, ...options.properties },
    })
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
