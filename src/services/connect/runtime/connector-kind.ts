import { errorText } from '../../../base/error-text.ts'
import type { JsonObject } from '../../../base/json/json.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { environmentVariables } from '../../../env/node/process/variables.ts'
import type { Job } from '../../jobs/job.ts'
import { KeptNotices } from '../../jobs/kept-notices.ts'
import { JobError } from '../../jobs/messages.ts'
import type { Rights } from '../../jobs/rights.ts'
import type { JobKind, ProgressListener, RunningWorker } from '../../jobs/runner.ts'
import { Worker } from '../../jobs/worker.ts'
import type { ServiceContext } from '../../service.ts'
import { countsIn } from './description.ts'
import { LIMIT_KEYS } from './limits/keys.ts'
import { makeRedactor } from './limits/redact.ts'
import type { Loggers } from './loggers.ts'
import { CONNECTORS } from './names.ts'
import { storedNotices } from './notices.ts'
import { type PrepareContext, type Prepared, prepare, taskSettingsOf } from './prepare.ts'
import { storedConnector } from './stored-connector.ts'
import { type ConnectorTypes, type LiveSettings, LOG_LEVELS, type LogLine } from './task.ts'

export interface KindOptions extends PrepareContext {
  readonly client: KafkaClient
  readonly loggers: Loggers
  readonly script: string
}

const EARLIER = 'Before the task started again: '
const NO_WORKER =
  'Give a worker the variables, files and keys ottla.connect.allowed.… that this connector needs, and restart the connector.'
/** How often a config that cannot run is checked again, since a missing file may appear. */
const RECHECK_MS = 5_000
/** The variables that name trusted certificates. A connector's process inherits them. */
const OF_TRUST = /^(NODE_EXTRA_CA_CERTS|SSL_CERT_(FILE|DIR))$/
/** The variables through which the AWS SDK finds credentials. */
const OF_AWS = /^(AWS_\w+|HOME|USERPROFILE|PATH)$/i

/** Tells the module `jobs` how to run a connector. */
export class ConnectorKind implements JobKind {
  readonly noun = CONNECTORS.noun
  readonly plural = CONNECTORS.plural
  readonly names = CONNECTORS.names
  readonly permanentFailures = ['invalid', 'denied', 'limit'] as const
  readonly beginsAlone = true
  readonly #context: ServiceContext
  readonly #options: KindOptions
  /** For each running process, a function that sends it the current log level. */
  readonly #notifiers = new Set<() => void>()
  /** Caches whether this node can run a job. A changed job is a new object, so it is rechecked. */
  readonly #verdicts = new WeakMap<Job, { readonly canRun: boolean; readonly untilMs: number }>()

  constructor(context: ServiceContext, options: KindOptions) {
    this.#context = context
    this.#options = options
  }

  missing(name: string): string {
    return `Connector ${name} not found`
  }

  whyUnable(): string | undefined {
    return this.#context.config.get('ottla.rehearsal')
      ? 'a rehearsal runs no connectors'
      : undefined
  }

  canRun(job: Job): boolean {
    const known = this.#verdicts.get(job)
    if (known && this.#context.env.clock.monotonicMs() < known.untilMs) return known.canRun
    return this.#prepare(job).settings !== undefined
  }

  /** As in Kafka Connect, the offsets stay for a later connector of the same name. */
  async cleanUp(): Promise<void> {}

  levelsChanged(): void {
    for (const notify of this.#notifiers) notify()
  }

  start(job: Job, rights: Rights, reported: ProgressListener, last: JsonObject): RunningWorker {
    const { client, limits, loggers, script } = this.#options
    const { env, config } = this.#context
    let current = job
    // This node may have other limits, variables and files than the one that accepted the config.
    const { settings, problems, secrets, referredKeys } = this.#prepare(job)
    if (settings === undefined) {
      const message = [...problems.map((problem) => problem.message), NO_WORKER].join('\n')
      throw new JobError({ kind: 'invalid', message })
    }
    const plan = { ...taskSettingsOf(settings), name: job.name }
    const notice = (): LiveSettings => ({
      logLevel: loggers.levelOf(plan.connector.className),
      topicsVersion: storedConnector(current.definition).topicsVersion,
    })
    const kept = new KeptNotices(job, last, storedNotices(job.name, last), EARLIER)
    const maxMemoryBytes = config.get(LIMIT_KEYS.memory)
    const worker = new Worker<ConnectorTypes>({
      script,
      title: `connector ${job.name}`,
      task: {
        jobId: job.id,
        plan,
        limits,
        maxMemoryBytes,
        secrets,
        referredKeys,
        counts: countsIn(last),
        ...notice(),
      },
      client,
      rights,
      logger: env.logger,
      maxMemoryBytes,
      memoryKey: LIMIT_KEYS.memory,
      variables: variablesFor(limits.lendsAwsCredentials),
      isLean: true,
      redact: makeRedactor(secrets),
      reported: (report) => {
        if ('line' in report) return this.#log(job, report.line)
        const fields = kept.fieldsFor(report.notices)
        const warnings = fields.notices.map(({ text }) => text)
        const task = { ...report.progress.task, ...(warnings.length > 0 && { warnings }) }
        reported({ ...report.progress, ...fields, task }, report.isStarted ? 'running' : 'starting')
      },
    })
    const notify = () => worker.notify(notice())
    this.#notifiers.add(notify)
    const failed = (error: unknown) => {
      // A failure that names a key of the worker may not happen on another worker.
      if (Object.values(LIMIT_KEYS).some((key) => errorText(error).includes(key))) {
        this.#verdicts.set(current, { canRun: false, untilMs: Infinity })
      }
      throw error
    }
    return {
      pid: worker.pid,
      result: worker.result.catch(failed).finally(() => this.#notifiers.delete(notify)),
      stop: () => worker.stop(),
      kill: (failure) => worker.kill(failure),
      changed: (changed) => {
        current = changed
        notify()
      },
    }
  }

  #prepare(job: Job): Prepared {
    const prepared = prepare(storedConnector(job.definition).config, this.#options)
    const canRun = prepared.settings !== undefined
    const untilMs = canRun ? Infinity : this.#context.env.clock.monotonicMs() + RECHECK_MS
    this.#verdicts.set(job, { canRun, untilMs })
    return prepared
  }

  /** Logs a process's line. Its errors become warnings, as the level `error` is for our bugs. */
  #log({ name }: Job, { level, fields, message }: LogLine): void {
    const isWarning = LOG_LEVELS.indexOf(level) >= LOG_LEVELS.indexOf('WARN')
    this.#context.env.logger[isWarning ? 'warn' : 'info']({ ...fields, connector: name }, message)
  }
}

function variablesFor(lendsAwsCredentials: boolean): Record<string, string | undefined> {
  const inherited = Object.entries(environmentVariables()).filter(
    ([name]) => OF_TRUST.test(name) || (lendsAwsCredentials && OF_AWS.test(name)),
  )
  const sealed = lendsAwsCredentials ? {} : { AWS_EC2_METADATA_DISABLED: 'true' }
  return { ...Object.fromEntries(inherited), ...sealed }
}
