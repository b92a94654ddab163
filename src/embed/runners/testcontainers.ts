import type { Readable } from 'node:stream'
import {
  AbstractStartedContainer,
  GenericContainer,
  getContainerPort,
  getContainerRuntimeClient,
  RandomPortGenerator,
  type StartedTestContainer,
  Wait,
} from 'testcontainers'
import { warn } from '../../env/node/warning.ts'
import type { NewTopic, TopicSpec } from '../contract.ts'
import { warnOfOtherFields } from '../other-fields.ts'
import { TEST_DEFAULTS } from '../test-defaults.ts'
import { countIn, specOf } from '../topic-fields.ts'

export interface OttlaContainerOptions {
  /** Topics to create before `start()` resolves. Only names and partition counts apply. */
  readonly topics?: readonly (string | Pick<TopicSpec, 'name' | 'partitions' | 'numPartitions'>)[]
  /**
   * If given, clients must authenticate as one of these users, with SASL PLAIN, SCRAM-SHA-256 or
   * SCRAM-SHA-512.
   */
  readonly users?: readonly { readonly username: string; readonly password: string }[]
  /** Any keys of a Kafka broker's server.properties. */
  readonly properties?: Readonly<Record<string, string | number | boolean>>
  /**
   * Port on this machine, kept over restarts. Default: any free port. `withReuse()` requires it.
   */
  readonly port?: number
  /**
   * Adds a Schema Registry, at `schemaRegistryUrl` for this machine and on port 8081 for other
   * containers.
   */
  readonly schemaRegistry?: boolean
}

const OPTIONS = ['topics', 'users', 'properties', 'port', 'schemaRegistry']
const PORT = 9092
const REGISTRY_PORT = 8081
const ATTEMPTS = 5
const PORT_TAKEN = /port is already allocated|address already in use/i
const LAST_WORDS = 2_000

/**
 * A broker in a container. Its one listener serves tests on this machine, other containers on its
 * networks, and programs inside the container. When `start()` resolves, clients can connect.
 */
export class OttlaContainer extends GenericContainer {
  readonly #port: number | undefined
  #containerId = ''
  #log: Readable | undefined
  #lastWords = ''

  constructor(image: string, options: OttlaContainerOptions = {}) {
    super(image)
    warnOfOtherFields('OttlaContainer', options, OPTIONS)
    this.#port = options.port
    this.withCommand(argumentsOf(options))
    if (options.schemaRegistry === true) this.withExposedPorts(REGISTRY_PORT)
    // Logged once all listeners are open. The published ports themselves accept connections
    // earlier.
    this.withWaitStrategy(Wait.forLogMessage('Kafka Server started'))
  }

  override async start(): Promise<StartedOttlaContainer> {
    for (let attempt = 1; ; attempt++) {
      try {
        return new StartedOttlaContainer(await super.start())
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
    const host = this.#port ?? (await new RandomPortGenerator().generatePort())
    this.exposedPorts = this.exposedPorts.filter((port) => getContainerPort(port) !== PORT)
    this.withExposedPorts({ container: PORT, host })
    const { info } = await getContainerRuntimeClient()
    const published = `PLAINTEXT://${info.containerRuntime.host}:${host}`
    this.withEnvironment({ OTTLA_PUBLISHED_LISTENERS: published })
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
    await container.remove(container.getById(this.#containerId), { removeVolumes: true })
  }
}

export class StartedOttlaContainer extends AbstractStartedContainer {
  /** `host:port` for clients on this machine. */
  readonly bootstrapServers: string
  /** The same address as a list, for clients such as kafkajs. */
  readonly brokers: string[]

  constructor(container: StartedTestContainer) {
    super(container)
    this.bootstrapServers = `${container.getHost()}:${container.getMappedPort(PORT)}`
    this.brokers = [this.bootstrapServers]
  }

  /** With `schemaRegistry`: the URL of the Schema Registry. Throws without. */
  get schemaRegistryUrl(): string {
    return `http://${this.getHost()}:${this.getMappedPort(REGISTRY_PORT)}`
  }
}

function argumentsOf(options: OttlaContainerOptions): string[] {
  const { topics = [], users = [], properties = {}, schemaRegistry } = options
  const settings = Object.entries({ ...TEST_DEFAULTS, ...properties })
  return [
    ...(schemaRegistry === true ? ['--with=registry'] : []),
    ...settings.map(([key, value]) => `--set=${key}=${value}`),
    ...users.map(({ username, password }) => `--user=${username}:${password}`),
    ...topics.map(topicArgument),
  ]
}

function topicArgument(topic: NewTopic): string {
  const spec = specOf(topic)
  const { name, partitions = countIn(spec, 'numPartitions') } = spec
  for (const field of ['configs', 'configEntries', 'replicationFactor'] as const) {
    if (spec[field] === undefined || spec[field] === 1) continue
    warn(`topic ${name}: ${field} has no effect in an OttlaContainer`)
  }
  return partitions === -1 ? `--topic=${name}` : `--topic=${name}:${partitions}`
}
