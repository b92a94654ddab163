import type { Readable } from 'node:stream'
import {
  AbstractStartedContainer,
  GenericContainer,
  getContainerPort,
  getContainerRuntimeClient,
  RandomPortGenerator,
  type StartedTestContainer,
  type StopOptions,
  type StoppedTestContainer,
  Wait,
} from 'testcontainers'
import { EVENT_HUBS } from '../../config/event-hubs.ts'
import { environmentVariables } from '../../env/node/process/variables.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import { type ServiceUrls, serviceNamed } from '../../launch/table.ts'
import {
  brokerVariables,
  type ClientFacts,
  connectionString,
  hostOf,
  REGISTRY_GUARDS,
  withLogin,
} from '../../launch/variables.ts'
import { principalsIn } from '../../security/acls/confinement.ts'
import type { NewTopic, StartOptions, TopicSpec } from '../contract/contract.ts'
import {
  COUNT,
  COUNT_OR_DIGITS,
  checkOptions,
  checkValue,
  FLAG,
  type OptionKinds,
  required,
  TEXT,
} from '../options/checked-options.ts'
import { declaredSettings, KINESIS, PUBSUB } from '../options/gateway-options.ts'
import { TEST_OPTIONS, testSettings } from '../options/test-defaults.ts'
import { completeTopic, PROPERTIES, TOPICS } from '../options/topic-fields.ts'
import { USERS } from '../options/user-fields.ts'
import { stopInOrder } from './container-stop.ts'

/**
 * The options of a container. Other containers reach its gateways on their usual ports, and this
 * machine at the addresses in `env`.
 */
export interface OttlaContainerOptions
  extends Pick<StartOptions, 'kinesis' | 'pubsub' | 'mqtt' | 'eventHubs'>,
    Pick<StartOptions, 'like' | 'chaos' | 'seed' | 'check'> {
  /** Topics to create before `start()` resolves. Only names and partition counts apply. */
  readonly topics?: readonly (string | Pick<TopicSpec, 'name' | 'partitions' | 'numPartitions'>)[]
  /**
   * If given, clients must authenticate as one of these users, with SASL PLAIN, SCRAM-SHA-256 or
   * SCRAM-SHA-512.
   */
  readonly users?: readonly { readonly username: string; readonly password: string }[]
  /** Any keys of a Kafka broker's server.properties. */
  readonly properties?: Readonly<Record<string, string | number | boolean>>
  /** Port on this machine, kept over restarts. Default: any free one. `withReuse()` requires it. */
  readonly port?: number
  /**
   * Adds a Schema Registry, at `schemaRegistryUrl` for this machine and on port 8081 for other
   * containers.
   */
  readonly schemaRegistry?: boolean
  /** Opens the admin port, for `connectBroker({ adminUrl: container.adminUrl })`. Default: false. */
  readonly adminPort?: boolean
}

/** The services that have an option here, with the schemes of their URLs. */
const SCHEMES = { registry: 'http', kinesis: 'http', pubsub: 'http', mqtt: 'mqtt', eventhubs: 'sb' }
type Name = keyof typeof SCHEMES
const NAMES: readonly Name[] = ['registry', 'kinesis', 'pubsub', 'mqtt', 'eventhubs']
const OPTIONS: OptionKinds<OttlaContainerOptions> = {
  topics: TOPICS,
  users: USERS,
  properties: PROPERTIES,
  port: COUNT_OR_DIGITS,
  schemaRegistry: FLAG,
  adminPort: FLAG,
  kinesis: KINESIS,
  pubsub: PUBSUB,
  mqtt: FLAG,
  eventHubs: FLAG,
  seed: COUNT,
  ...TEST_OPTIONS,
}
const PORT = 9092
const ADMIN_PORT = 9644
const ATTEMPTS = 5
const PORT_TAKEN = /port is already allocated|address already in use/i
const LAST_WORDS = 2_000

/**
 * A broker in a container. Its one listener serves tests on this machine, other containers on its
 * networks, and programs inside the container. When `start()` resolves, clients can connect.
 */
export class OttlaContainer extends GenericContainer {
  readonly #port: number | undefined
  readonly #options: OttlaContainerOptions
  #containerId = ''
  #log: Readable | undefined
  #lastWords = ''

  constructor(image: string, options: OttlaContainerOptions = {}) {
    checkValue('OttlaContainer: image', image, required(TEXT))
    checkOptions('OttlaContainer', options, OPTIONS)
    super(image)
    this.#port = options.port
    this.withCommand(argumentsOf(options))
    this.#options = options
    this.withExposedPorts(...namesIn(options).map(portOf))
    if (options.adminPort) this.withExposedPorts(ADMIN_PORT)
    // The broker logs this once all listeners are open. Published ports accept connections earlier.
    this.withWaitStrategy(Wait.forLogMessage('Kafka Server started'))
  }

  override async start(): Promise<StartedOttlaContainer> {
    for (let attempt = 1; ; attempt++) {
      try {
        return new StartedOttlaContainer(await super.start(), this.#options)
      } catch (error) {
        if (!PORT_TAKEN.test(String(error))) throw this.#withLastWords(error)
        // Another process took the port after it was chosen.
        await this.#removeUnstarted()
        if (this.#port !== undefined || attempt === ATTEMPTS) throw error
      } finally {
        this.#log?.destroy()
      }
    }
  }

  /**
   * Chooses the port here, because the container engine would choose a different one at each
   * restart.
   */
  protected override async beforeContainerCreated(): Promise<void> {
    const { info } = await getContainerRuntimeClient()
    const publish = async (listener: string, container: number, wanted?: number) => {
      const host = wanted ?? (await new RandomPortGenerator().generatePort())
      this.exposedPorts = this.exposedPorts.filter((port) => getContainerPort(port) !== container)
      this.withExposedPorts({ container, host })
      return `${listener}://${info.containerRuntime.host}:${host}`
    }
    const published = [await publish('PLAINTEXT', PORT, this.#port)]
    if (this.#options.eventHubs) published.push(await publish(EVENT_HUBS, portOf('eventhubs')))
    this.withEnvironment({ OTTLA_PUBLISHED_LISTENERS: published.join(',') })
  }

  protected override async containerCreated(containerId: string): Promise<void> {
    this.#containerId = containerId
  }

  /**
   * Keeps the end of the log, since Testcontainers removes a container that fails to start together
   * with its log.
   */
  protected override async containerStarting(): Promise<void> {
    const { container } = await getContainerRuntimeClient()
    this.#log = await container.logs(container.getById(this.#containerId))
    this.#log.on('data', (text: string) => {
      this.#lastWords = (this.#lastWords + text).slice(-LAST_WORDS)
    })
  }

  #withLastWords(error: unknown): unknown {
    if (this.#lastWords === '') return error
    return new Error(`the broker did not start: ${this.#lastWords.trim()}`, { cause: error })
  }

  async #removeUnstarted(): Promise<void> {
    const { container } = await getContainerRuntimeClient()
    try {
      await container.remove(container.getById(this.#containerId), { removeVolumes: true })
    } catch (error) {
      // Testcontainers 12.2 has removed it itself.
      if (Object(error).statusCode !== 404) throw error
    }
  }
}

export class StartedOttlaContainer extends AbstractStartedContainer {
  /** `host:port` for clients on this machine. */
  readonly bootstrapServers: string
  /** The same address as a list, for clients such as kafkajs. */
  readonly brokers: string[]
  readonly #options: OttlaContainerOptions
  #hasReported = false

  constructor(container: StartedTestContainer, options: OttlaContainerOptions = {}) {
    super(container)
    this.#options = options
    this.bootstrapServers = `${container.getHost()}:${container.getMappedPort(PORT)}`
    this.brokers = [this.bootstrapServers]
  }

  /** With `check`, rejects for the faults of clients. What chaos did, and advice, is a warning. */
  override async stop(options?: Partial<StopOptions>): Promise<StoppedTestContainer> {
    const settings = settingsOf(this.#options)
    const reports = ['ottla.chaos', 'ottla.check'].some((key) => String(settings[key]) === 'true')
    if (!reports || this.#hasReported) return super.stop(options)
    this.#hasReported = true
    const ending = stopInOrder(this.getId())
    const stop = () => super.stop(options)
    const stopped = await ending.then(stop, stop)
    const { exitCode, errorOutput } = await ending
    if (exitCode !== 0) throw new Error(`the broker ended with ${exitCode}:\n${errorOutput}`)
    if (errorOutput !== '') warn(errorOutput)
    return stopped
  }

  /** With `adminPort`: the URL for `connectBroker`. Throws without. */
  get adminUrl(): string {
    if (!this.#options.adminPort) throw new Error('adminUrl needs the option adminPort: true')
    const url = `http://${this.getHost()}:${this.getMappedPort(ADMIN_PORT)}`
    return withLogin(url, userOf(this.#options))
  }

  /** With `schemaRegistry`: the URL of the Schema Registry. Throws without. */
  get schemaRegistryUrl(): string {
    return withLogin(this.#urlOf('registry'), factsOf(this.#options).registryUser)
  }

  /** This getter and the following ones throw unless their gateway's option is set. */
  get kinesisUrl(): string {
    return this.#urlOf('kinesis')
  }

  get pubsubUrl(): string {
    return this.#urlOf('pubsub')
  }

  get pubsubEmulatorHost(): string {
    return hostOf(this.pubsubUrl)
  }

  get mqttUrl(): string {
    return this.#urlOf('mqtt')
  }

  get eventHubsBootstrapServers(): string {
    return hostOf(this.#urlOf('eventhubs'))
  }

  get eventHubsConnectionString(): string {
    return connectionString(this.#urlOf('eventhubs'), factsOf(this.#options))
  }

  /**
   * The variables that `ottla run` would set, such as KAFKA_BROKERS, AWS_ENDPOINT_URL_KINESIS and
   * PUBSUB_EMULATOR_HOST, for programs on this machine.
   */
  get env(): Readonly<Record<string, string>> {
    const options = this.#options
    const urls: ServiceUrls = Object.fromEntries(
      namesIn(options).map((name) => [name, this.#urlOf(name)]),
    )
    return {
      ...brokerVariables(this.bootstrapServers, urls, factsOf(options), environmentVariables()),
      ...(options.adminPort && { OTTLA_ADMIN_URL: this.adminUrl }),
    }
  }

  #urlOf(name: Name): string {
    return `${SCHEMES[name]}://${this.getHost()}:${this.getMappedPort(portOf(name))}`
  }
}

function namesIn(options: OttlaContainerOptions): Name[] {
  const { schemaRegistry: registry, eventHubs: eventhubs, kinesis, pubsub, mqtt } = options
  const wanted = { registry, kinesis, pubsub, mqtt, eventhubs }
  return NAMES.filter((name) => wanted[name])
}

function portOf(name: Name): number {
  return serviceNamed(name).usualPort
}

function settingsOf(
  options: OttlaContainerOptions,
): NonNullable<OttlaContainerOptions['properties']> {
  const hasGateways = namesIn(options).some((name) => name !== 'registry')
  return {
    ...testSettings(options),
    ...(options.seed === undefined ? {} : { 'ottla.chaos.seed': options.seed }),
    // The gateways allow anonymous clients just as the listener does, since the test wants them.
    ...(hasGateways ? { 'ottla.gateways.allow.anonymous': true } : {}),
    ...declaredSettings(options),
    ...options.properties,
  }
}

function factsOf(options: OttlaContainerOptions): ClientFacts {
  const settings = settingsOf(options)
  const project = String(settings['ottla.pubsub.default.project'] ?? 'default')
  const isGuarded = REGISTRY_GUARDS.some((key) => String(settings[key] ?? false) !== 'false')
  return {
    user: options.users?.[0],
    registryUser: isGuarded ? undefined : userOf(options),
    project,
  }
}

/** Returns the first super user, whom no ACL keeps out, or else the first user. */
function userOf({ users = [], properties = {} }: OttlaContainerOptions) {
  const superUsers = principalsIn(String(properties['super.users'] ?? ''))
  return users.find(({ username }) => superUsers.includes(`User:${username}`)) ?? users[0]
}

function argumentsOf(options: OttlaContainerOptions): string[] {
  const { topics = [], users = [] } = options
  return [
    ...namesIn(options).map((name) => `--with=${name}`),
    ...Object.entries(settingsOf(options)).map(([key, value]) => `--set=${key}=${value}`),
    ...users.map(({ username, password }) => `--user=${username}:${password}`),
    ...topics.map(topicArgument),
    ...(options.adminPort ? [`--admin-port=${ADMIN_PORT}`] : []),
  ]
}

function topicArgument(topic: NewTopic): string {
  const { name, partitions, replicationFactor, configs } = completeTopic(topic)
  if (Object.keys(configs).length > 0) {
    throw new TypeError(`topic ${name}: OttlaContainer takes no configs; create it with a client`)
  }
  if (replicationFactor > 1) {
    warn(`topic ${name}: replicationFactor is 1, the number of brokers, not ${replicationFactor}`)
  }
  return partitions === -1 ? `--topic=${name}` : `--topic=${name}:${partitions}`
}
