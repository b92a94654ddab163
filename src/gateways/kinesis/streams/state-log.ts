import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { Publisher } from '../../../client/publisher.ts'
import { OWN_TOPICS } from '../../../config/own-topics.ts'
import { type Decision, type KeyAndValue, StateTopic } from '../../../services/state/state-topic.ts'
import type { StoredStream } from './stream.ts'

const STATE_TOPIC = OWN_TOPICS.kinesis.name

/** A node that puts records. A resharding waits for it. */
export interface StoredWriter {
  /** A random id that is new each time the node registers as a writer. */
  readonly term: string
  /** The ids of the reshardings for which the node has stopped its puts. */
  readonly stoppedFor: readonly string[]
}

const VERSION = 1

/** This node's copy of the state topic, in which all gateways store streams and writers. */
export class StateLog {
  readonly #client: KafkaClient
  readonly #publisher: Publisher
  readonly #log: StateTopic
  readonly #streams = new Map<string, StoredStream>()
  readonly #writers = new Map<number, StoredWriter>()
  #readMs = -Infinity
  #forgotten = 0

  constructor(client: KafkaClient, publisher: Publisher) {
    this.#client = client.fork()
    this.#publisher = publisher
    this.#log = new StateTopic({
      client: this.#client,
      topic: STATE_TOPIC,
      transactionalId: 'ottla-kinesis',
      state: { apply: (record) => this.#apply(record), clear: () => this.#clear() },
    })
  }

  /** The key is the topic id, so that a lagging node cannot mistake a topic for its namesake. */
  get streams(): ReadonlyMap<string, StoredStream> {
    return this.#streams
  }

  get writers(): ReadonlyMap<number, StoredWriter> {
    return this.#writers
  }

  /** The age of this copy: it has everything that was stored longer ago than this. */
  get ageMs(): number {
    return this.#client.world.clock.monotonicMs() - this.#readMs
  }

  async catchUp(): Promise<void> {
    const [startMs, forgotten] = [this.#client.world.clock.monotonicMs(), this.#forgotten]
    await this.#log.catchUp()
    if (forgotten !== this.#forgotten) return this.catchUp()
    this.#readMs = Math.max(this.#readMs, startMs)
  }

  change<Result>(decide: () => Decision<Result>): Promise<Result> {
    return this.#log.change(decide)
  }

  /** Stores a record without a transaction, so that the writers of other nodes are not fenced. */
  async append({ key, value }: KeyAndValue): Promise<void> {
    const bytes = { key: Buffer.from(key), value: value === null ? null : Buffer.from(value) }
    const record = { partition: 0, ...bytes }
    const options = { mayCreate: () => false }
    const [outcome] = await this.#publisher.publish(STATE_TOPIC, [record], options)
    if (outcome instanceof Error) throw outcome
  }

  forget(): void {
    this.#forgotten++
    this.#log.forget()
  }

  #apply({ key, value }: KeyAndValue): void {
    const [kind, id = ''] = key.split('/')
    const content = contentOf(value)
    // The casts are safe because only gateways write to the topic.
    if (kind === 'stream') store(this.#streams, id, content as StoredStream | undefined)
    if (kind === 'writer') store(this.#writers, Number(id), content as StoredWriter | undefined)
  }

  #clear(): void {
    this.#streams.clear()
    this.#writers.clear()
    this.#readMs = -Infinity
  }
}

export function streamRecord(topicId: string, stream: StoredStream | null): KeyAndValue {
  return { key: `stream/${topicId}`, value: textOf(stream) }
}

export function writerRecord(nodeId: number, writer: StoredWriter | null): KeyAndValue {
  return { key: `writer/${nodeId}`, value: textOf(writer) }
}

function textOf(content: object | null): string | null {
  return content === null ? null : JSON.stringify({ version: VERSION, ...content })
}

/** Parses a record's value. A value of another format version counts as deleted. */
function contentOf(value: string | null): unknown {
  try {
    const content: { version?: unknown } | null = JSON.parse(value ?? 'null')
    return content?.version === VERSION ? content : undefined
  } catch {
    return undefined
  }
}

function store<Key, Value>(map: Map<Key, Value>, key: Key, value: Value | undefined): void {
  if (value === undefined) map.delete(key)
  else map.set(key, value)
}
