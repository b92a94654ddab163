// What `--init` adds to the start of a node. The code that reads and loads the file is in a bundle
// of its own.
import { escapeControlsInLines } from '../../base/escape-controls.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { OWN_CLIENT_ID } from '../../broker/api/services-of-nodes.ts'
import type { Broker } from '../../broker/broker.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { listenersOf, usesSasl } from '../../config/listeners.ts'
import { hasRole, isAlone } from '../../config/node-roles.ts'
import { usersOf } from '../../config/users.ts'
import type { Init } from '../../embed/init/init-host.ts'
import type { Reporter } from '../../embed/init/reporter.ts'
import { topicsFor } from '../../embed/topics.ts'
import type { Env } from '../../env/env.ts'
import { NodeClock } from '../../env/node/clock.ts'
import type { ProcessLog } from '../../env/node/logger.ts'
import type { ProbePorts } from '../../launch/probe-ports.ts'
import { StartProgress } from '../../launch/start-progress.ts'
import { withLogins } from '../load-config.ts'
import { UsageError } from '../usage-error.ts'
import type { Configuration } from './configuration.ts'
import { ReadyFile } from './ready-file.ts'
import { createStartTopics, waitForBrokers } from './start-topics.ts'

/** The files that are being read, so that the nodes in one process check a file only once. */
const reading = new Map<string, Promise<Init>>()

type Notice = (text: string) => void

/** The init file of a node. Its methods fail with `UsageError`. */
export class NodeInit {
  readonly init: Init
  /** The image's health check fails while this file exists. */
  readonly #loadingFile = new ReadyFile(process.env['OTTLA_LOADING_FILE'] || undefined)
  readonly #fail: (error: unknown) => never

  private constructor(init: Init, fail: (error: unknown) => never) {
    this.init = init
    this.#fail = fail
  }

  /** Reads the file. Resolves to undefined if the node has none. */
  static async of(
    configuration: Configuration,
    log: ProcessLog,
    onNotice: Notice | undefined,
  ): Promise<NodeInit | undefined> {
    const { initFile: path, config, options } = configuration
    // Programs that this process starts may have brokers of their own, which must not load it.
    delete process.env['OTTLA_INIT']
    if (path === undefined) return undefined
    if (!hasRole(config, 'broker')) {
      log.logger.warn({ file: path }, 'only brokers load an init file, and this node is none')
      return undefined
    }
    // `ottla run` shows only the errors of its log.
    const reporter = reporterFor(log, options.logLevel === 'error' ? complain : onNotice)
    const fail = (error: unknown) => {
      if (!isOfFile(error)) throw error
      onNotice?.(error.message)
      throw new UsageError(error.message)
    }
    const { readInit } = await import('../../embed/init/init-host.ts')
    const read = () => readInit(path, reporter).finally(() => reading.delete(path))
    return new NodeInit(await getOrMake(reading, path, read).catch(fail), fail)
  }

  /** Returns the configuration with the file's users, as if `--user` had named them. */
  withUsers(config: BrokerConfig): BrokerConfig {
    const [first] = this.init.users
    if (first === undefined) return config
    const refuse = (reason: string) =>
      this.#fail(new UsageError(`${first.place}: the users cannot log in: ${reason}`))
    const key = 'ottla.sasl.users'
    const others = [...usersOf(config.get(key))].map(([username, password]) => {
      return { username, password }
    })
    const ofClients = listenersOf(config).filter(({ internal }) => !internal)
    const shared = ofClients.find((it) => it.acceptsNodes && !usesSasl(it.securityProtocol))
    if (shared !== undefined && !isAlone(config)) {
      refuse(`the nodes of this cluster need the listener ${shared.name} without a login`)
    }
    const own = ofClients.find(({ name }) => config.getFor(name, key) !== config.get(key))
    if (own !== undefined) refuse(`the listener ${own.name} has its own ${key}`)
    try {
      return withLogins(config, this.init.withUsers(others), first.place)
    } catch (error) {
      return this.#fail(error)
    }
  }

  /** Checks the records, before the broker starts. */
  check(ports: ProbePorts): Promise<void> {
    ports.starting('checking its init file')
    this.#loadingFile.write([])
    return this.init.check().catch(this.#fail)
  }

  /** Resolves when the cluster has all that the file declares. */
  async fill(broker: Broker, env: Env, ports: ProbePorts, brokerCount = 1): Promise<void> {
    ports.starting('loading its init file')
    const { context } = broker
    const { config, metadata, brokerId } = context
    const incarnationId = () => metadata.current.brokers.get(brokerId)?.incarnationId
    const connect = () => broker.connect()
    const filling = this.init.fill({
      broker: context,
      clock: env.clock,
      access: { env, config, clock: new NodeClock(), connect, incarnationId },
      clientId: OWN_CLIENT_ID,
      async createTopics(topics, warn) {
        if (topics.length === 0) return
        // The size of a cluster is known only if its nodes are in this process.
        const most = isAlone(config) || brokerCount > 1 ? brokerCount : Infinity
        const wanted = topicsFor(config, topics, most, warn)
        const replicas = Math.max(...wanted.map(({ replicationFactor }) => replicationFactor))
        const isCapped = config.get('ottla.replication.factor.cap.enable')
        if (replicas > 1 && !isCapped) await waitForBrokers(context, replicas)
        await createStartTopics(context, wanted, brokerCount)
      },
    })
    await filling.catch(this.#fail)
    this.#loadingFile.remove()
    ports.starting('starting its services')
  }
}

/** Reads the users of an init file, for which a local cluster needs further listeners. */
export async function usersIn(path: string | undefined): Promise<Init['users']> {
  if (path === undefined) return []
  const { readInit } = await import('../../embed/init/init-host.ts')
  // The nodes read the file again, and report on it.
  const quiet = { warn() {}, note() {}, progress() {} }
  const { users } = await readInit(path, quiet).catch((error: unknown) => {
    throw isOfFile(error) ? new UsageError(error.message) : error
  })
  return users
}

/** Errors are told by their names, because the class of an `InitError` is in another bundle. */
function isOfFile(error: unknown): error is Error {
  return error instanceof Error && /^(Init|Config|Usage)Error$/.test(error.name)
}

/** Reports to the log, and also to `tell`. */
function reporterFor({ logger }: ProcessLog, tell: Notice | undefined): Reporter {
  const info = (fields: object, message: string) => {
    logger.info(fields, message)
    tell?.(`${Reflect.get(fields, 'step')}: ${Reflect.get(fields, 'done')}%`)
  }
  const progress = new StartProgress(new NodeClock(), { info })
  return {
    warn(text) {
      logger.warn({}, text)
      tell?.(`warning: ${text}`)
    },
    note(text) {
      logger.info({}, text)
      tell?.(text)
    },
    progress: (step, percent) => progress.report(step, percent, 100, 0),
  }
}

function complain(text: string): void {
  process.stderr.write(`ottla: ${escapeControlsInLines(text)}\n`)
}
