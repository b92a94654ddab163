import { JobError } from '../../../jobs/messages.ts'
import type { Work, WorkerContext } from '../../../jobs/serve-parent.ts'
import { openConverter } from '../../converters/open.ts'
import type { TaskContext } from '../../plugins/task.ts'
import { openTransform } from '../../transforms/open.ts'
import { AllowedHosts } from '../limits/hosts.ts'
import { makeRedactor, type Redact } from '../limits/redact.ts'
import type { ConnectorTypes, Plugin, Task, TaskSettings } from '../task.ts'
import { Writer } from '../writer.ts'
import { codecOf } from './client-options.ts'
import { Conversion, type Steps } from './conversion.ts'
import { failureOf } from './failures.ts'
import { guardedStores } from './guarded-stores.ts'
import { hiddenColumnsOf, hidesAnything } from './hidden-columns.ts'
import { Reporter } from './reporter.ts'
import { addRetries } from './retries.ts'
import type { RunContext, WorkerDependencies } from './run.ts'
import { runSink } from './sink-run.ts'
import { runSource } from './source-run.ts'
import { statusLogger } from './status-logger.ts'
import { UsedTopics } from './used-topics.ts'

/** The time for a last commit. The node kills the process a second later. */
const STOP_MS = 2_000

/** Returns the function that runs a connector inside its own process. */
export function workWith(dependencies: WorkerDependencies): Work<ConnectorTypes> {
  return async (task, context) => {
    const { client, report } = context
    const redact = makeRedactor(task.secrets)
    const reporter = new Reporter(client.world.clock, task, redact, report)
    try {
      await runConnector({ task, reporter, redact }, context, dependencies)
      return undefined
    } catch (error) {
      const failure = failureOf(error)
      throw new JobError({ ...failure, message: redact(failure.message) })
    } finally {
      reporter.flush()
    }
  }
}

async function runConnector(
  given: { readonly task: Task; readonly reporter: Reporter; readonly redact: Redact },
  { client, signal: stopping, refusal, onNotice }: WorkerContext<ConnectorTypes>,
  dependencies: WorkerDependencies,
): Promise<void> {
  const { task, reporter } = given
  const { name, connector } = task.plan
  const { clock } = client.world
  const ending = new AbortController()
  stopping.addEventListener('abort', () => clock.after(STOP_MS, () => ending.abort()))
  const [writer, { clusterId }, plugin] = await Promise.all([
    Writer.takeOver(client, name, codecOf(connector.config), task.counts.written > 0),
    client.withRetries(() => client.metadata([])),
    dependencies.load(connector.className, task.maxMemoryBytes),
  ])
  const used = new UsedTopics(writer.entries, task.topicsVersion)
  onNotice(({ logLevel, topicsVersion }) => {
    reporter.logLevel = logLevel
    used.version = topicsVersion
  })
  const context: TaskContext = {
    name,
    clusterId: clusterId ?? '',
    config: connector.config,
    referredKeys: task.referredKeys,
    hiddenColumns: hiddenColumnsOf(task.plan),
    showsRecords: !hidesAnything(task.plan),
    clock,
    logger: reporter.logger(),
    signal: ending.signal,
    refuseAddress: new AllowedHosts(task.limits.hosts).refuseAddress,
    openStore: guardedStores(dependencies.openStore, task.limits),
    report(progress) {
      reporter.task = progress
      reporter.changed()
    },
    heldUp(reason) {
      reporter.waitingForServer = reason
      reporter.changed()
    },
  }
  const steps = await stepsOf(
    task.plan,
    { ...context, logger: statusLogger(reporter, name, 'source' in plugin ? 'source' : 'sink') },
    dependencies,
  )
  if (stopping.aborted) return
  const retried = (step: Steps['key']) => ({
    ...step,
    converter: addRetries(step.converter, { context, reporter, stopping }),
  })
  const [key, value] = [retried(steps.key), retried(steps.value)]
  const conversion = new Conversion({ ...steps, key, value }, clock)
  const end = (failure?: unknown) => ending.abort(failure)
  const run: RunContext = {
    ...given,
    client,
    context,
    writer,
    conversion,
    used,
    stopping,
    end,
    refusal,
  }
  await ('source' in plugin ? runSource(run, plugin.source) : runSink(run, plugin.sink))
}

async function stepsOf(
  plan: TaskSettings,
  context: TaskContext,
  dependencies: WorkerDependencies,
): Promise<Steps> {
  const { refuseAddress, signal, logger, clock } = context
  for (const warning of plan.warnings) logger.warn({}, warning)
  const converterOf = async ({ className, config }: Plugin, isKey: boolean) => ({
    name: isKey ? ('KEY_CONVERTER' as const) : ('VALUE_CONVERTER' as const),
    className,
    converter: await openConverter(className, config, {
      isKey,
      http: dependencies.http,
      refuseAddress,
      signal,
      logger,
      clock,
    }),
  })
  const transforms = plan.transforms.map(({ className, config, predicate }) => ({
    name: 'TRANSFORMATION' as const,
    className,
    transform: openTransform(className, config, logger, predicate),
  }))
  return {
    transforms,
    key: await converterOf(plan.keyConverter, true),
    value: await converterOf(plan.valueConverter, false),
  }
}
