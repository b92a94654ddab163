import type { KafkaClient } from '../../../../client/kafka-client.ts'
import type { Http } from '../../../../env/env.ts'
import type { OpenObjectStore } from '../../../../env/object-store.ts'
import type { TopicUse } from '../../../jobs/messages.ts'
import type { StartSink, StartSource, TaskContext } from '../../plugins/task.ts'
import type { Redact } from '../limits/redact.ts'
import type { Task } from '../task.ts'
import type { Writer } from '../writer.ts'
import type { Conversion } from './conversion.ts'
import type { Reporter } from './reporter.ts'
import type { UsedTopics } from './used-topics.ts'

/** The loader of the plugins' code, and their access to HTTP and object stores. */
export interface WorkerDependencies {
  readonly http: Pick<Http, 'client'>
  readonly openStore: OpenObjectStore
  load(
    className: string,
    maxMemoryBytes: number,
  ): Promise<{ source: StartSource } | { sink: StartSink }>
}

/** What the parts of a connector's process share. */
export interface RunContext {
  readonly task: Task
  readonly client: KafkaClient
  readonly context: TaskContext
  readonly writer: Writer
  readonly conversion: Conversion
  readonly reporter: Reporter
  readonly used: UsedTopics
  readonly redact: Redact
  /** Aborted when the task must commit what it has, and end. */
  readonly stopping: AbortSignal
  /** Aborts the plugin's signal, with the failure if there is one. */
  end(failure?: unknown): void
  /** Resolves to why the connector's owner or editors may not use the topic, or to undefined. */
  refusal(use: TopicUse, topic: string): Promise<string | undefined>
}
