import { NOT_STOPPED } from '../../../base/known-phrases.ts'
import { PatternBudget } from '../../../base/pattern-size.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { LimitUse } from '../../../config/limit-use.ts'
import { HttpError } from '../../../http/http-error.ts'
import type { EndUser } from '../../../http/listener-security.ts'
import { mayChangeAll } from '../../jobs/access.ts'
import type { JobDescription } from '../../jobs/description.ts'
import type { Job } from '../../jobs/job.ts'
import { type JobChange, Jobs } from '../../jobs/jobs.ts'
import { mayConnect } from '../../owners.ts'
import type { Metric, ServiceContext } from '../../service.ts'
import type { Config } from '../plugins/definition.ts'
import type { SourceOffset } from '../plugins/task.ts'
import type { Settings } from '../validation/settings.ts'
import { PLUGINS, type Plugins } from '../validation/table.ts'
import type { Validation } from '../validation/validate.ts'
import { ConnectorKind } from './connector-kind.ts'
import { type ConnectorDescription, describeConnector } from './description.ts'
import type { Entries, OffsetTopicEntry } from './entries.ts'
import { acceptingChanges, snapshotChanges } from './entry-changes.ts'
import { limitsOf } from './limits/limits.ts'
import { type LoggerLevel, Loggers } from './loggers.ts'
import { metricsOf } from './metrics.ts'
import { groupOf } from './names.ts'
import { alterOffsets, type OffsetChange, offsetsOf, resetOffsets, topicsIn } from './offsets.ts'
import { defaultsOf, type PrepareContext, prepare, resourcesOf } from './prepare.ts'
import { readEntriesIfAny } from './read-entries.ts'
import { type StoredConnector, storedConnector } from './stored-connector.ts'
import { Writer } from './writer.ts'

export interface ConnectorsOptions {
  /** The address of the REST API. On loopback, connectors may reach more by default. */
  readonly host: string
  /** Replaces the built-in plugins and the script that runs them, for tests. */
  readonly worker?: { readonly plugins: Plugins; readonly script: string }
}

export interface Caller {
  readonly user: EndUser
  /** The caller's IP address, for ACLs that name a host. */
  readonly address: string
}

export type InitialState = 'RUNNING' | 'PAUSED' | 'STOPPED'

/** This limit is far below that of a record, and has room for thousands of table names. */
const MAX_CONFIG_BYTES = 256 * 1024

/**
 * What users can do with connectors, on any node. Methods reject with `HttpError`, `JobError`,
 * `ConnectError`, or the errors of the client. The `name` in a config is that of its connector.
 */
export class Connectors {
  readonly #client: KafkaClient
  readonly #prepareContext: PrepareContext
  readonly #loggers: Loggers
  readonly #kind: ConnectorKind
  readonly #jobs: Jobs
  readonly #isStandalone: boolean

  constructor(context: ServiceContext, { host, worker }: ConnectorsOptions) {
    const { env, config, isStandalone = false } = context
    const { plugins = PLUGINS, script = 'connect-worker.js' } = worker ?? {}
    const client = context.client('ottla-connect')
    const limits = limitsOf(config, host, isStandalone)
    const classNames = plugins.connectors.map(({ className }) => className)
    const loggers = new Loggers(env.logger.isLevelEnabled('debug') ? 'DEBUG' : 'INFO', classNames)
    this.#client = client
    this.#isStandalone = isStandalone
    this.#prepareContext = { limits, defaults: defaultsOf(config), plugins }
    this.#loggers = loggers
    this.#kind = new ConnectorKind(context, { ...this.#prepareContext, client, loggers, script })
    const key = 'ottla.connect.max.connectors'
    this.#jobs = new Jobs(context, this.#kind, { all: { key, max: config.get(key) } })
  }

  /**
   * Resolves references, which opens files, and checks the operator's limits too. The result
   * contains secrets.
   */
  validate({ user }: Caller, config: Config): Validation {
    requireToConnect(user)
    return prepare(config, this.#prepareContext, new PatternBudget())
  }

  async list({ user }: Caller): Promise<ConnectorDescription[]> {
    return (await this.#jobs.list(user)).map((job) => this.#described(user, job))
  }

  async describe({ user }: Caller, name: string): Promise<ConnectorDescription> {
    return this.#described(user, await this.#jobs.describe(user, name))
  }

  /** Describes a connector with its config. Rejects unless the caller may change it. */
  async own(caller: Caller, name: string): Promise<ConnectorDescription & { config: Config }> {
    const { config, ...connector } = await this.describe(caller, name)
    if (config !== undefined) return { config, ...connector }
    const who = 'its owner, and users with ALTER_CONFIGS on the cluster'
    throw new HttpError(403, `the config and the offsets of the connector ${name} are for ${who}`)
  }

  async create(
    caller: Caller,
    name: string,
    given: Config,
    state: InitialState = 'RUNNING',
  ): Promise<ConnectorDescription> {
    const { user, address } = caller
    const config = { ...given, name }
    const settings = this.#settingsOf(caller, config)
    if ((await this.#jobs.list(user)).some((job) => job.name === name)) {
      throw new HttpError(409, `Connector ${name} already exists`)
    }
    const definition: StoredConnector = {
      config,
      type: settings.connector.definition.type,
      isPaused: state === 'PAUSED',
      topicsVersion: this.#newVersion(),
    }
    const check = async () => resourcesOf(name, settings)
    const isStopped = state !== 'RUNNING'
    const { job } = await this.#jobs.create({ name, definition, user, address, check, isStopped })
    return this.#described(user, job)
  }

  /** Creates a connector or replaces its config. The same config restarts only a failed task. */
  async put(caller: Caller, name: string, config: Config) {
    const exists = async () => (await this.list(caller)).some((each) => each.name === name)
    try {
      if (!(await exists()))
        return { isNew: true, connector: await this.create(caller, name, config) }
    } catch (error) {
      // Another worker that started with the same file may have just created the connector.
      if (!(error instanceof HttpError && error.status === 409 && (await exists()))) throw error
    }
    return { isNew: false, connector: await this.replace(caller, name, config) }
  }

  /** Changes some keys of a config. The value null removes a key. */
  async patch(
    caller: Caller,
    name: string,
    changes: Readonly<Record<string, string | null>>,
  ): Promise<ConnectorDescription> {
    const { config } = await this.own(caller, name)
    const entries = Object.entries({ ...config, ...changes })
    const kept = entries.flatMap(([key, value]) => (value === null ? [] : [[key, value] as const]))
    return this.replace(caller, name, Object.fromEntries(kept), config)
  }

  /** Makes the caller the connector's owner. */
  async adopt({ user, address }: Caller, name: string): Promise<ConnectorDescription> {
    requireToConnect(user)
    return describeConnector(
      await this.#jobs.adopt(user, address, name, { connects: true }),
      true,
      user,
    )
  }

  /** As in Kafka Connect, the offsets stay for a later connector of this name. */
  delete({ user }: Caller, name: string): Promise<void> {
    return this.#jobs.delete(user, name)
  }

  /** `pause` and `stop` resolve when the process has ended, unless its node does not answer. */
  pause(caller: Caller, name: string): Promise<ConnectorDescription> {
    return this.#want(caller, name, 'stopped', true)
  }

  stop(caller: Caller, name: string): Promise<ConnectorDescription> {
    return this.#want(caller, name, 'stopped', false)
  }

  resume(caller: Caller, name: string): Promise<ConnectorDescription> {
    return this.#want(caller, name, 'running', false)
  }

  /** Restarts the task, unless the connector is paused or stopped. */
  restart(
    caller: Caller,
    name: string,
    { onlyFailed = false } = {},
  ): Promise<ConnectorDescription> {
    return this.#change(caller, name, ({ wanted }, { state }) =>
      wanted === 'running' && (!onlyFailed || state === 'failed')
        ? { restarts: true, keepsNotices: onlyFailed }
        : undefined,
    )
  }

  /** Returns the topics used since the connector's creation or `resetTopics` (KIP-558). */
  async topics({ user }: Caller, name: string): Promise<string[]> {
    const { topicsVersion } = storedConnector((await this.#jobs.describe(user, name)).definition)
    const entries = (await readEntriesIfAny(this.#client, name)).all('topic')
    const current = entries.filter(({ value }) => value['topicsVersion'] === topicsVersion)
    return current.map(({ id }) => String(id['topic'])).sort()
  }

  async resetTopics(caller: Caller, name: string): Promise<void> {
    const topicsVersion = this.#newVersion()
    await this.#change(caller, name, ({ definition }) => ({
      definition: { ...definition, topicsVersion },
      restarts: false,
    }))
  }

  /** The offsets of a sink have the fields `kafka_topic`, `kafka_partition`, `kafka_offset`. */
  async offsets(caller: Caller, name: string): Promise<SourceOffset[]> {
    return offsetsOf(this.#client, await this.own(caller, name))
  }

  async alterOffsets(
    caller: Caller,
    name: string,
    changes: readonly OffsetChange[],
  ): Promise<void> {
    const connector = await this.#stopped(caller, name)
    const reads = connector.type === 'sink' ? topicsIn(changes) : []
    await this.#jobs.checkRights(caller.user, { reads, writes: [], groups: [] })
    await alterOffsets(this.#client, connector, changes)
  }

  async resetOffsets(caller: Caller, name: string): Promise<void> {
    await resetOffsets(this.#client, await this.#stopped(caller, name))
  }

  /** Lets a source send the changes that are due, and then the rows of these tables, or of all. */
  async snapshot(caller: Caller, name: string, tables: readonly string[]): Promise<void> {
    const { type, config } = await this.own(caller, name)
    if (type !== 'source') throw new HttpError(400, `${name} is not a source`)
    if (/^(no_data|never)$/i.test(config['snapshot.mode']?.trim() ?? '')) {
      throw new HttpError(400, `The snapshot.mode of ${name} allows no snapshot`)
    }
    const changesOf = (entries: Entries) => snapshotChanges(entries, tables, config['topic.prefix'])
    await this.#changeEntries(caller, name, changesOf, true)
    await this.#want(caller, name, 'running', false, true)
  }

  /** Ends the notices about past harm to these tables or topics, or without any all of them. */
  async accept(caller: Caller, name: string, names: readonly string[]): Promise<void> {
    const changesOf = (entries: Entries) => acceptingChanges(entries, names)
    await this.#changeEntries(caller, name, changesOf, names.length > 0)
  }

  loggers(): Readonly<Record<string, LoggerLevel>> {
    return this.#loggers.all
  }

  /** Returns the names of the loggers that have got the new level. */
  setLogLevel({ user }: Caller, logger: string, level: string): string[] {
    if (!mayChangeAll(user)) throw new HttpError(403, 'that needs ALTER_CONFIGS on the cluster')
    const names = this.#loggers.set(logger, level, this.#client.world.clock.now())
    this.#kind.levelsChanged()
    return names
  }

  limits(): LimitUse[] {
    return this.#jobs.limits()
  }

  /** Returns the metrics of the connectors that are assigned to this node, or to none. */
  metrics(): Metric[] {
    const described = (job: JobDescription) => describeConnector(job, false)
    return metricsOf(this.#jobs.own.map(described), this.#jobs.unassigned.map(described))
  }

  restored(): void {
    this.#jobs.restored()
  }

  close(): Promise<void> {
    return this.#jobs.close()
  }

  /** Gives a connector another config. With `basis`, only if that is still the stored one. */
  async replace(caller: Caller, name: string, given: Config, basis?: Config) {
    const config = { ...given, name }
    const settings = this.#settingsOf(caller, config)
    const { type } = settings.connector.definition
    const uses = { resources: resourcesOf(name, settings), address: caller.address }
    await this.#jobs.checkRights(caller.user, uses.resources)
    return this.#change(caller, name, ({ definition, creator }, { state }) => {
      const stored = storedConnector(definition).config
      // A change through the other kind of worker (broker or standalone) moves the connector.
      const runsHere = (creator === null) === this.#isStandalone
      if (isSame(stored, config) && runsHere)
        return state === 'failed' ? { restarts: true } : undefined
      if (basis !== undefined && !isSame(stored, basis)) {
        throw new HttpError(409, `another request has changed the connector ${name}; try again`)
      }
      return {
        definition: { ...definition, config, type },
        uses,
        adopts: !runsHere,
        restarts: true,
      }
    })
  }

  /** Stops a running connector for as long as it takes to change its entries. */
  async #changeEntries(
    caller: Caller,
    name: string,
    changesOf: (entries: Entries) => OffsetTopicEntry[],
    keepsNotices: boolean,
  ): Promise<void> {
    await this.own(caller, name)
    // This refuses a wrong request before it can disturb the task.
    changesOf(await readEntriesIfAny(this.#client, name))
    let wasRunning = false
    await this.#change(caller, name, ({ wanted }) => {
      wasRunning ||= wanted === 'running'
      return { wanted: 'stopped', restarts: true, keepsNotices }
    })
    try {
      const writer = await Writer.takeOver(this.#client, name)
      await writer.commit({ entries: changesOf(writer.entries) })
    } finally {
      if (wasRunning) await this.#want(caller, name, 'running', false, true)
    }
  }

  #want(
    caller: Caller,
    name: string,
    wanted: Job['wanted'],
    isPaused: boolean,
    keepsNotices = false,
  ) {
    return this.#change(caller, name, (job) => {
      const restarts = job.wanted !== wanted
      if (!restarts && storedConnector(job.definition).isPaused === isPaused) return undefined
      return { wanted, definition: { ...job.definition, isPaused }, restarts, keepsNotices }
    })
  }

  async #change(
    { user }: Caller,
    name: string,
    decide: (job: Job, described: JobDescription) => JobChange | undefined,
  ): Promise<ConnectorDescription> {
    return describeConnector(await this.#jobs.change(user, name, decide), true, user)
  }

  async #stopped(caller: Caller, name: string): Promise<ConnectorDescription> {
    const connector = await this.own(caller, name)
    if (connector.state !== 'STOPPED') {
      const how = 'Stop it first, with PUT /connectors/{connector}/stop'
      throw new HttpError(
        400,
        `Connectors must be in the ${NOT_STOPPED} to have their offsets changed. ${how}`,
      )
    }
    const commits = connector.type === 'sink' ? [groupOf(name)] : []
    await this.#jobs.checkRights(caller.user, { reads: [], writes: [], groups: [], commits })
    return connector
  }

  #settingsOf(caller: Caller, config: Config): Settings {
    if (Buffer.byteLength(JSON.stringify(config)) > MAX_CONFIG_BYTES) {
      throw new HttpError(413, `the config of a connector has at most ${MAX_CONFIG_BYTES} bytes`)
    }
    const { settings, problems } = this.validate(caller, config)
    if (settings !== undefined) return settings
    const messages = [...new Set(problems.map(({ message }) => message))]
    const heading = `Connector configuration is invalid and contains the following ${messages.length} error(s):`
    throw new HttpError(400, [heading, ...messages].join('\n'))
  }

  #described(user: EndUser, job: JobDescription): ConnectorDescription {
    return describeConnector(job, this.#jobs.mayChange(user, job.name), user)
  }

  #newVersion(): string {
    return this.#client.world.random.bytes(8).toString('hex')
  }
}

function requireToConnect(user: EndUser): void {
  if (mayConnect(user)) return
  const why = 'A connector makes a node open connections and files'
  throw new HttpError(403, `${why}, so this needs ALTER_CONFIGS on the cluster`)
}

function isSame(one: Config, other: Config): boolean {
  const keys = Object.keys(one)
  return keys.length === Object.keys(other).length && keys.every((key) => one[key] === other[key])
}
