import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { createAndAwait } from '../../../../client/topic-existence.ts'
import type { TopicToCreate } from '../../../../client/topics.ts'
import {
  ProducerFencedError,
  TransactionAbortableError,
} from '../../../../client/transactional-producer.ts'
import type { Timer } from '../../../../env/env.ts'
import { pause } from '../../../../env/pause.ts'
import { isTemporary } from '../../../jobs/temporary-errors.ts'
import { duckDbFailure } from '../../engine/sql-error.ts'
import { parseScript } from '../../script/parse-script.ts'
import type { Script } from '../../script/script.ts'
import { schemasInCluster } from '../../topics/schema-finder.ts'
import {
  isQueryName,
  QueryError,
  QueryFencedError,
  type QueryStatus,
  type RunOptions,
} from '../contract.ts'
import { topicMetadata } from '../input/topic-offsets.ts'
import { Writer } from '../output/writer.ts'
import type { Plan } from '../plan/plan.ts'
import { QueryState } from '../state/query-state.ts'
import { Workspace } from '../workspace.ts'
import { summaryOf } from './check.ts'
import { type Dataflow, openDataflow } from './dataflow.ts'
import { Execution, type Start } from './execution.ts'
import { fittedTo, type Variant } from './fit.ts'

const RESTART_PAUSE_MS = 500
/** How long a stop waits for the cluster to take the last commit. */
const STOP_MS = 5_000
/** A dead letter is larger than its record, so its topic gets a higher limit. */
const DEAD_LETTER_CONFIGS = new Map([['max.message.bytes', String(32 * 1024 * 1024)]])

/**
 * Runs a script until `signal` stops it, or its bounded input ends. Once it runs, it outlasts
 * outages of the cluster. Rejects with `SqlError`, `QueryError`, or an error of the client.
 */
export async function runScript(text: string, options: RunOptions): Promise<QueryStatus> {
  const { name, signal } = options
  if (!isQueryName(name)) {
    throw new QueryError(
      'the name of a query has up to 200 letters, digits, dots, hyphens and underscores',
    )
  }
  const script = parseScript(text)
  const client = options.client.fork()
  let deadline: Timer | undefined
  const stop = () => {
    deadline = client.world.clock.after(STOP_MS, () => client.close())
  }
  signal?.addEventListener('abort', stop)
  try {
    return await new Run(client, script, options).toEnd()
  } catch (error) {
    throw explained(error, name)
  } finally {
    signal?.removeEventListener('abort', stop)
    deadline?.cancel()
    client.close()
  }
}

/** The attempts of one run. They share the producer, so a restart cannot fence a later run. */
class Run {
  readonly #client: KafkaClient
  readonly #script: Script
  readonly #options: RunOptions
  #writer: Writer | undefined
  #status: QueryStatus | undefined
  #hasRun = false

  constructor(client: KafkaClient, script: Script, options: RunOptions) {
    this.#client = client
    this.#script = script
    const onStatus = (status: QueryStatus) => {
      this.#status = status
      options.onStatus?.(status)
    }
    this.#options = { ...options, onStatus }
  }

  async toEnd(): Promise<QueryStatus> {
    const { signal, onStatus } = this.#options
    for (;;) {
      try {
        await this.#writer?.settle()
        return await this.#attempt()
      } catch (error) {
        const status = this.#status
        if (!signal?.aborted && this.#hasRun && status && isTemporary(error)) {
          onStatus?.({ ...status, problem: error.message })
          await pause(this.#client.world.clock, RESTART_PAUSE_MS)
          continue
        }
        // An open transaction would block readers of the output. An error in ending it is ignored.
        await Promise.allSettled([this.#writer?.settle()])
        if (signal?.aborted && status) return status
        throw error
      }
    }
  }

  async #attempt(): Promise<QueryStatus> {
    const client = this.#client
    const { name } = this.#options
    let flow = await this.#open({ isExact: false })
    let execution: Execution | undefined
    try {
      if (this.#writer === undefined && summaryOf(flow.plan).writes.length > 0) {
        await prepareTopics(client, flow.plan)
        this.#writer = await Writer.takeOver(client, name)
      }
      const { state, stored } = await this.#stateOf(flow)
      const fitted = await fittedTo(stored, flow, (how) => this.#open(how), this.#options.isJob)
      flow = fitted.flow
      const start = { state, stored, ...fitted.variant }
      execution = new Execution(client, flow, start, this.#writer, this.#options)
      await execution.run()
      await this.#writer?.untilVisible()
      return execution.status
    } finally {
      this.#hasRun ||= execution?.isRestartable ?? false
      flow.workspace.close()
    }
  }

  async #open({ isExact, dividesAsDouble }: Variant): Promise<Dataflow> {
    const client = this.#client
    const { limits, isSandboxed = false, schemas = schemasInCluster(client) } = this.#options
    const workspace = await Workspace.open(limits, client.world.clock)
    return openDataflow(workspace, this.#script, { isSandboxed, isExact, dividesAsDouble }, schemas)
  }

  async #stateOf({
    plan,
    streams,
    statements,
  }: Dataflow): Promise<Pick<Start, 'state' | 'stored'>> {
    const inserts = plan.statements.some(({ sink }) => sink.topic !== undefined)
    if (!inserts || streams.length === 0) return {}
    const { failsOnDataLoss } = plan.settings
    const storesRows = statements.some(({ hasState }) => hasState)
    const state = new QueryState(this.#client, this.#options.name)
    const stored = await state.readCheckpoint({ storesRows, failsOnDataLoss })
    if (stored === undefined && this.#hasRun && failsOnDataLoss) {
      const reason = 'the state of the query was deleted before it could store that again'
      throw new QueryError(`${reason}. The next run starts over, and writes all results again`)
    }
    return { state, stored }
  }
}

/** Creates the missing output topics. Throws `SqlError` first if an input topic is missing. */
async function prepareTopics(client: KafkaClient, plan: Plan): Promise<void> {
  const { writes } = summaryOf(plan)
  for (const { topic, at } of plan.sources.keys()) {
    if (writes.includes(topic) || (await topicMetadata(client, topic))) continue
    throw plan.sql.errorAt(at, `there is no topic ${topic}`)
  }
  for (const { topic: name, table } of plan.statements.map(({ sink }) => sink)) {
    const configs = new Map(table?.primaryKey.length ? [['cleanup.policy', 'compact']] : [])
    if (name !== undefined) await ensureTopic(client, { name, configs })
  }
  for (const name of [plan.settings.lateTopic, plan.settings.unreadableTopic]) {
    if (name !== undefined) await ensureTopic(client, { name, configs: DEAD_LETTER_CONFIGS })
  }
}

/** Creates a topic if it is missing, and resolves when the client's broker knows it. */
async function ensureTopic(client: KafkaClient, topic: TopicToCreate): Promise<void> {
  if (!(await topicMetadata(client, topic.name))) await createAndAwait(client, topic)
}

function explained(cause: unknown, name: string): unknown {
  if (cause instanceof ProducerFencedError) {
    const reason = 'another run has taken over, it was reset or deleted, or a commit took too long'
    return new QueryFencedError(`this run of the query ${name} has ended: ${reason}`, { cause })
  }
  if (cause instanceof TransactionAbortableError) {
    return new QueryError(`the output cannot be written: ${cause.cause.message}`, { cause })
  }
  const failure = duckDbFailure(cause)
  return failure === undefined ? cause : new QueryError(failure.reason, { cause })
}
