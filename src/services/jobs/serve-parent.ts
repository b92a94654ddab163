import { errorText } from '../../base/error-text.ts'
import { version } from '../../base/version.ts'
import type { ClientWorld } from '../../client/dial.ts'
import { KafkaClient } from '../../client/kafka-client.ts'
import { joinParent } from '../../env/node/process/job-process.ts'
import {
  HEARTBEAT_MS,
  JobError,
  type JobTypes,
  type ToParent,
  type TopicUse,
  type ToWorker,
} from './messages.ts'
import { RelayedDial } from './relayed-dial.ts'

/** What a task gets in the process of its worker. */
export interface WorkerContext<Types extends JobTypes> {
  /** The client may do more than the user, so the task must keep to its allowed topics. */
  readonly client: KafkaClient
  /** Aborted when the task must shut down cleanly. */
  readonly signal: AbortSignal
  /** Asks the parent whether the user may read a topic that was not known at the start. */
  mayRead(topic: string): Promise<boolean>
  /** Resolves to why the user may not use the topic at this moment, or to undefined. */
  refusal(use: TopicUse, topic: string): Promise<string | undefined>
  /** Sets the listener for notices, and passes it the last one at once, if there was one. */
  onNotice(listener: (notice: Types['notice']) => void): void
  report(report: Types['report']): void
}

/** Runs a task. It rejects with `JobError`, and any other error counts as `unavailable`. */
export type Work<Types extends JobTypes> = (
  task: Types['task'],
  context: WorkerContext<Types>,
) => Promise<Types['result']>

const REQUEST_TIMEOUT_MS = 30_000
/** A placeholder address that is never dialled: the parent connects to any broker instead. */
const ANY_BROKER = { host: 'the cluster', port: 0 }

/** Runs the task that the parent sends. The script of each `Worker` calls this function. */
export function serveParent<Types extends JobTypes>(world: ClientWorld, work: Work<Types>): void {
  // The cast is safe, since the parent is part of this package.
  const tell: (message: ToParent<Types>) => void = joinParent((message) =>
    heard(message as ToWorker<Types>),
  )
  const relayed = new RelayedDial(world.clock, tell)
  const stopping = new AbortController()
  const answers = new Map<string, Promise<boolean>>()
  const waiting = new Map<number, (refusal: string | undefined) => void>()
  let question = 0
  const refusal = (use: TopicUse, topic: string) =>
    new Promise<string | undefined>((resolve) => {
      waiting.set(++question, resolve)
      tell({ type: 'may', question, use, topic })
    })
  const mayRead = async (topic: string) => (await refusal('read', topic)) === undefined
  let lastNotice: Types['notice'] | undefined
  let noticed = (notice: Types['notice']) => {
    lastNotice = notice
  }

  async function run(task: Types['task'], timeoutMs: number): Promise<void> {
    const settings = {
      bootstrap: [ANY_BROKER],
      clientId: 'ottla-worker',
      softwareVersion: version,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      timeoutMs,
      tls: undefined,
      verifiesHostName: true,
      sasl: undefined,
    }
    try {
      const result = await work(task, {
        client: new KafkaClient({ world, settings, dial: relayed.dial }),
        signal: stopping.signal,
        mayRead: (topic) => answers.getOrInsertComputed(topic, () => mayRead(topic)),
        refusal,
        onNotice: (listener) => {
          noticed = listener
          if (lastNotice !== undefined) listener(lastNotice)
        },
        report: (report) => tell({ type: 'report', report }),
      })
      tell({ type: 'done', result })
    } catch (error) {
      const other = { kind: 'unavailable', message: errorText(error) } as const
      const failure = error instanceof JobError ? error.failure : other
      const { host, port } = ANY_BROKER
      const message = failure.message.replaceAll(`${host}:${port}`, host)
      tell({ type: 'failed', failure: { ...failure, message } })
    }
  }

  function heard(message: ToWorker<Types>): void {
    if (message.type === 'start') void run(message.task, message.timeoutMs)
    else if (message.type === 'stop') stopping.abort()
    else if (message.type === 'notice') noticed(message.notice)
    else if (message.type === 'answer') {
      waiting.get(message.question)?.(message.refusal)
      waiting.delete(message.question)
    } else relayed.heard(message)
  }

  function beat(): void {
    tell({ type: 'alive' })
    world.clock.after(HEARTBEAT_MS, beat)
  }

  beat()
}
