import { existsSync, realpathSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { isatty } from 'node:tty'
import { reachableHostPort } from '../../base/host-port.ts'
import { version } from '../../base/version.ts'
import type { ApiTable } from '../../broker/api/api-row.ts'
import { Broker } from '../../broker/broker.ts'
import type { BrokerOptions } from '../../broker/options.ts'
import type { OnWaiting } from '../../broker/quorum/start-watch.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { lenderOf, listenersOf, strayListenerKeys } from '../../config/listeners.ts'
import { isAlone } from '../../config/node-roles.ts'
import type { UnusedVariables } from '../../config/variable-names.ts'
import type { AdminPort } from '../../embed/admin-port.ts'
import type { ChaosAndCheck } from '../../embed/chaos-and-check.ts'
import type { Instruments } from '../../embed/instruments.ts'
import type { Clock, Env, Logger, Network, StartThread } from '../../env/env.ts'
import { MemoryDisk } from '../../env/memory/memory-disk.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { readConfigFile, readConfigFileAsync } from '../../env/node/config-file.ts'
import { NodeDisk } from '../../env/node/disk.ts'
import type { EarlyPorts } from '../../env/node/early-ports.ts'
import { trimFreedMemory } from '../../env/node/freed-memory.ts'
import { nodeHttp } from '../../env/node/http.ts'
import { keptAlive } from '../../env/node/kept-alive.ts'
import { ProcessLog } from '../../env/node/logger.ts'
import { NodeNetwork } from '../../env/node/network.ts'
import { hostname, openFileLimit, peerLocationOf } from '../../env/node/network-host.ts'
import { NodeRandom } from '../../env/node/random.ts'
import { openObjectStore } from '../../env/node/stores/open-store.ts'
import { threadsOf } from '../../env/node/thread.ts'
import {
  checkAccessRule,
  checkPort,
  listenerOf,
  warnOfOpenPorts,
  whoMayUse,
} from '../../launch/access-rule.ts'
import { checkPorts } from '../../launch/check-ports.ts'
import { limitMemory } from '../../launch/memory-limit.ts'
import { startMirroring } from '../../launch/mirroring.ts'
import { ProbePorts } from '../../launch/probe-ports.ts'
import { startSchemaValidator } from '../../launch/schema-validation.ts'
import { serviceProcessFor, startServices } from '../../launch/services.ts'
import { StartProgress } from '../../launch/start-progress.ts'
import type { ServiceUrls } from '../../launch/table.ts'
import { type BannerFacts, REHEARSAL } from '../banner.ts'
import { nameTakenSettings } from '../local-cluster/take-over.ts'
import type { ServeOptions } from '../options.ts'
import { wantsColour } from '../style.ts'
import { UsageError } from '../usage-error.ts'
import { announceReady } from './announce.ts'
import type { Configuration } from './configuration.ts'
import { openLogs } from './failure.ts'
import { configInImage } from './in-image.ts'
import { ReadyFile } from './ready-file.ts'
import { NodeInit } from './start-init.ts'
import { instrumentsFor } from './start-instruments.ts'
import { createStartTopics } from './start-topics.ts'

const STDOUT = 1

export interface Started {
  readonly broker: Broker
  readonly log: ProcessLog
  readonly addresses: readonly string[]
  /** Undefined without `--admin-port`. */
  readonly adminUrl: string | undefined
  readonly serviceUrls: ServiceUrls
  /** Resolves to whether anybody has used a port of the services. */
  readonly haveServicesHadClient: () => Promise<boolean>
  /** Closes the further brokers of the admin port, and resolves to what has the whole report. */
  readonly toConclude: () => Promise<ChaosAndCheck | undefined>
  /** Stops the services, the broker and its HTTP ports. `how` is for `Broker.stop`. */
  readonly stop: (how?: 'in order' | 'alone') => Promise<void>
  readonly readyFile: ReadyFile
  /** Prints the addresses for clients. */
  readonly announce: () => void
}

export interface StartOptions {
  /** File descriptor of the log. Default: standard output. */
  readonly logTo?: number
  readonly earlyPorts?: EarlyPorts | undefined
  readonly wrapNetwork?: ((network: Network) => Network) | undefined
  readonly onWaiting?: OnWaiting | undefined
  /** Gets the progress, warnings and errors of an init file, for a user who sees no log. */
  readonly onNotice?: (text: string) => void
  readonly mayFail?: BrokerOptions['mayFail']
  readonly wrapApis?: (table: ApiTable | undefined) => ApiTable | undefined
  /** The number of brokers that start together, and that the declared topics wait for. */
  readonly brokerCount?: number
  /** Instruments that several nodes share. The caller then tells chaos and the check to begin. */
  readonly shared?: Instruments | undefined
}

/**
 * Starts a broker. Resolves when it serves clients and has the declared topics and the data of
 * its init file. If that fails, nothing is left running.
 */
export async function start(
  configuration: Configuration,
  {
    logTo = STDOUT,
    earlyPorts,
    wrapNetwork = (network) => network,
    onWaiting,
    onNotice,
    mayFail,
    wrapApis = (table) => table,
    brokerCount,
    shared,
  }: StartOptions = {},
): Promise<Started> {
  const { options, topics, unused } = configuration
  const { log, format, hasColour } = openLog(configuration, logTo)
  const init = await NodeInit.of(configuration, log, onNotice)
  const given = init?.withUsers(configuration.config) ?? configuration.config
  checkAccessRule(given)
  if (options.adminPort !== undefined) warnOfOpenPorts(checkPort(given, 'admin'), log.logger)
  await checkPorts(given, earlyPorts)
  // The old ready file goes first: a crash leaves it behind, and joining a cluster may take long.
  const readyFile = new ReadyFile(options.readyFile)
  readyFile.clear()
  const watching = shared ?? (await instrumentsFor(configuration))
  if (shared === undefined) watching?.chaosAndCheck?.begin()
  const admin = await adminPortFor(options, given, watching)
  const ports = await ProbePorts.of(given, admin)
  const instruments = admin?.instruments
  const network = wrapNetwork(new NodeNetwork({ logger: log.logger, earlyPorts }))
  const env = realEnv(given, log.logger, network, instruments?.clock)
  const dataDirs = given.get('log.dirs').map((directory) => resolve(directory))
  const supervisor = await serviceProcessFor(given)
  let running: Broker | undefined
  const stop: Started['stop'] = async (how) => {
    ports.stopping()
    await admin?.stopServing()
    if (running !== undefined) watching?.faults.release(running.context)
    await supervisor?.close()
    await running?.stop(how)
    await ports.close()
  }
  const startAll = async () => {
    await ports.open(env, given)
    await init?.check(ports)
    const found = await configInCluster(configuration, env, dataDirs, ports)
    const config = found === undefined ? given : (init?.withUsers(found) ?? found)
    reportNotices(config, unused, log.logger)
    ports.starting('opening its logs')
    const progress = new StartProgress(env.clock, log.logger)
    const starting = Broker.start({
      env,
      config,
      dataDirs,
      onProgress: (...how) => progress.report(...how),
      onStep: (step) => ports.starting(step),
      onWaiting: (obstacles) => {
        ports.waiting(obstacles)
        onWaiting?.(obstacles)
      },
      logLevels: log.levels,
      mayFail,
      connectionClock: instruments?.machineClock,
      apis: wrapApis(ports.timed(watching?.apis)),
      ...machineFor(config),
    })
    const broker = await keptAlive(starting)
    running = broker
    ports.starting('creating its topics and starting its services')
    await createStartTopics(broker.context, topics, brokerCount)
    await init?.fill(broker, env, ports, brokerCount)
    const connectionClock = instruments?.machineClock
    const node = { env, config, connectionClock, broker: () => broker }
    const services = await startServices(node, supervisor)
    const clients = clientPorts(broker, config)
    const addresses = clients.map(({ address }) => address)
    ports.started(broker, services)
    await admin?.serve({ broker, env, dataDirs, services, topics, init: init?.init })
    readyFile.write(addresses)
    return { broker, config, clients, addresses, serviceUrls: services.urls }
  }
  const { broker, config, clients, addresses, serviceUrls } = await startAll().catch(
    async (error: unknown) => {
      await stop()
      throw error
    },
  )
  const { adminUrl } = ports
  const facts = { addresses, ...factsOf(config, dataDirs, ports, watching) }
  const announce = () =>
    announceReady({ log, format, hasColour, options, config, facts, clients, serviceUrls })
  const haveServicesHadClient = async () => supervisor?.hasHadClient() ?? false
  const toConclude = async () => {
    if (watching?.chaosAndCheck === undefined) return undefined
    await admin?.stopServing()
    if (await haveServicesHadClient()) watching.noteOtherClient()
    return watching.chaosAndCheck
  }
  const handles = { haveServicesHadClient, toConclude, stop, readyFile, announce }
  return { broker, log, addresses, adminUrl, serviceUrls, ...handles }
}

/** Returns what the banner says of a node that is ready, besides its addresses. */
function factsOf(
  config: BrokerConfig,
  dataDirs: readonly string[],
  { adminUrl, metricsUrl }: ProbePorts,
  instruments: Instruments | undefined,
) {
  return {
    version,
    dataDirs: config.get('ottla.storage') === 'memory' ? [] : dataDirs,
    ...(adminUrl === undefined ? {} : { admin: adminUrl }),
    ...(metricsUrl === undefined ? {} : { metrics: metricsUrl }),
    startMs: performance.now(),
    seed: instruments?.chaosAndCheck?.chaos?.report().seed,
  }
}

function openLog({ options, logLevel: level }: Configuration, fileDescriptor: number) {
  const isTerminal = isatty(fileDescriptor)
  const format = options.logFormat ?? (isTerminal ? 'pretty' : 'json')
  const hasColour = wantsColour(isTerminal, process.env)
  const log = new ProcessLog({ level, format, hasColour, fileDescriptor })
  openLogs.add(log)
  return { log, format, hasColour }
}

/** Returns the configuration of a node that has to look for its cluster, and else undefined. */
async function configInCluster(
  configuration: Configuration,
  env: Env,
  dataDirs: readonly string[],
  ports: ProbePorts,
): Promise<BrokerConfig | undefined> {
  const { options, joined = [], ofImage } = configuration
  nameTakenSettings(joined, env.logger)
  if (options.join.length > 0) {
    ports.starting(`looking for the cluster at ${options.join.join(', ')}`)
    return keptAlive(configToJoin(configuration, env, dataDirs))
  }
  if (ofImage === undefined) return configOfEmptyNode(configuration, env, dataDirs)
  ports.starting('looking for other nodes')
  return keptAlive(configInImage(configuration, env, dataDirs))
}

/** Returns the configuration of a node that has no cluster id yet, if its cluster already runs. */
async function configOfEmptyNode(
  { config, withMembership }: Configuration,
  env: Env,
  dataDirs: readonly string[],
): Promise<BrokerConfig | undefined> {
  const key = 'ottla.new.cluster.id'
  if (isAlone(config) || (config.get('ottla.cluster.id') ?? config.get(key))) return undefined
  if (dataDirs.some((path) => existsSync(join(path, 'meta.properties')))) return undefined
  const { runningClusterId } = await import('../local-cluster/running-cluster.ts')
  const value = await keptAlive(runningClusterId(config, env, readConfigFile))
  return value ? withMembership([{ key, value, source: 'the controllers' }]) : undefined
}

function clientPorts(broker: Broker, config: BrokerConfig): BannerFacts['clients'] {
  const configured = listenersOf(config)
  const own = broker.listeners.filter(({ name }) => lenderOf(config, name) === undefined)
  return own.map(({ name, host, port }) => {
    const listener = configured.find((each) => each.name === name)
    return { address: reachableHostPort(host, port), who: whoMayUse(config, listener) }
  })
}

/** Creates the admin port, whose code is imported only if --admin-port is given. */
async function adminPortFor(
  { adminPort }: ServeOptions,
  config: BrokerConfig,
  instruments: Instruments | undefined,
): Promise<AdminPort | undefined> {
  if (adminPort === undefined || instruments === undefined) return undefined
  const { AdminPort } = await import('../../embed/admin-port.ts')
  return new AdminPort(adminPort, config, listenerOf(config, 'admin'), instruments)
}

/** Returns the configuration with which this node joins a cluster. */
async function configToJoin(
  { options, config, joined, withMembership }: Configuration,
  env: Env,
  dataDirs: readonly string[],
): Promise<BrokerConfig> {
  const { settingsToJoin } = await import('../local-cluster/join.ts')
  const node = { config, env, dataDirs, readFile: readConfigFile, hasTakenOver: !!joined }
  const found = withMembership(await settingsToJoin({ ...node, addresses: options.join }))
  checkAccessRule(found)
  const strict = 'ottla.security.strict.enable'
  if (options.adminPort !== undefined && found.get(strict) && !config.get(strict)) {
    throw new UsageError(
      `the admin port opens before the cluster's settings are known, so add --set ${strict}=true`,
    )
  }
  return found
}

/** Returns the broker's options that depend on this machine, other than `Env`. */
function machineFor(config: BrokerConfig) {
  const hasThreads = config.get('ottla.storage') !== 'memory'
  return {
    openFiles: openFileLimit(),
    hostname: hostname(),
    peerLocationOf,
    readFile: readConfigFile,
    readFileAsync: readConfigFileAsync,
    startCleaner: hasThreads ? bundledThreads('cleaner-thread.js') : undefined,
    startChecker: hasThreads ? bundledThreads('checker-thread.js') : undefined,
    cores: availableParallelism(),
    httpGet: nodeHttp.get,
    openObjectStore: async (settings) => {
      // With a bucket, large unpooled buffers pass through the broker, so the heap needs room.
      const { keepHeapRoom } = await import('../../env/node/heap-room.ts')
      keepHeapRoom()
      return openObjectStore(settings)
    },
    startMirroring,
    startSchemaValidator,
  } satisfies Partial<BrokerOptions>
}

/**
 * Returns a function that starts a thread, or undefined when running from source, since the
 * thread's script exists only in the bundle.
 */
function bundledThreads(file: string): StartThread | undefined {
  const script = join(dirname(realpathSync(process.argv[1] ?? '.')), file)
  return existsSync(script) ? threadsOf(script) : undefined
}

function realEnv(
  config: BrokerConfig,
  logger: Logger,
  network: Network,
  clock: Clock = new NodeClock(),
): Env {
  trimFreedMemory()
  const disk = config.get('ottla.storage') === 'memory' ? new MemoryDisk() : new NodeDisk()
  limitMemory(disk, config)
  return {
    clock,
    random: new NodeRandom(),
    disk,
    network,
    http: nodeHttp,
    logger,
  }
}

/** Logs the variables and keys that have no effect, with one line for each kind. */
function reportNotices(config: BrokerConfig, unused: UnusedVariables, logger: Logger): void {
  if (unused.withoutEffect.length > 0) {
    logger.warn({ variables: unused.withoutEffect }, 'environment variables have no effect')
  }
  if (unused.moot.length > 0) {
    logger.info({ variables: unused.moot }, 'variables for Java and for scripts are not needed')
  }
  if (config.get('ottla.rehearsal')) logger.warn({}, `this is a rehearsal: ${REHEARSAL}`)
  const { notices } = config
  const unknown = [
    ...notices.unknown.map(({ key, source }) => `${key} (${source})`),
    ...strayListenerKeys(config),
  ]
  if (unknown.length > 0) logger.warn({ keys: unknown }, 'unknown configuration keys are ignored')
  const withoutEffect = notices.withoutEffect.map(({ key }) => key)
  if (withoutEffect.length > 0) {
    logger.warn(
      { keys: withoutEffect },
      'configuration keys are not implemented and have no effect',
    )
  }
}
