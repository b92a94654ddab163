import { isDeepStrictEqual } from 'node:util'
import { ErrorCode } from '#protocol'
import { keepNewest } from '../../../base/keep-newest.ts'
import { BrokerError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { Publisher } from '../../../client/publisher.ts'
import { HOUR_MS } from '../../../config/keys/row.ts'
import type { Clock, Logger } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'
import type { ServiceContext } from '../../../services/service.ts'
import { streamNotFound } from '../api/errors.ts'
import { type Planner, Resharder } from './resharder.ts'
import { StateLog, streamRecord } from './state-log.ts'
import {
  newStream,
  partitionCountOf,
  type StoredStream,
  type Stream,
  type StreamSettings,
  withTopic,
} from './stream.ts'
import { type Setting, type Topic, Topics } from './topics.ts'
import { plannerForUnserved } from './unserved-partitions.ts'
import { Writers } from './writers.ts'

interface CachedStream {
  readonly stream: Stream
  readonly stored: StoredStream
  readonly version: object | undefined
  readonly expiresMs: number
}

/** For how long puts and reads may miss a change that this node has not heard of. */
const MAX_AGE_MS = 100
const MANY_PARTITIONS = 64
const MAX_KNOWN = 10_000
/** How often and at which intervals to look for a topic of which this node has not heard yet. */
const MAX_ATTEMPTS = 10
const RETRY_PAUSE_MS = 20
const SWEEP_INTERVAL_MS = 60_000

/** The streams of the cluster. Methods reject with `KinesisError`, or with errors of the client. */
export class Streams {
  readonly topics: Topics
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #client: KafkaClient
  readonly #publisher: Publisher
  readonly #versionOf: (topic: string) => object | undefined
  readonly #log: StateLog
  readonly #writers: Writers
  readonly #resharder: Resharder
  readonly #known = new Map<string, CachedStream>()
  /** The loads in progress. The key is the result of `topicVersion`, or else the topic's name. */
  readonly #loading = new Map<object | string, Promise<Stream>>()
  /** Counts this node's changes of topics. A load that overlaps a change is not cached. */
  #changes = 0
  #confirmedMs = -Infinity
  #sweptMs = -Infinity

  constructor(context: ServiceContext, client: KafkaClient, publisher: Publisher) {
    const { env, config, topicVersion = () => undefined } = context
    const nodeId = config.get('node.id')
    const [topics, log] = [new Topics(client, config), new StateLog(client, publisher)]
    const writers = new Writers(nodeId, client, log, topics)
    this.topics = topics
    this.#clock = env.clock
    this.#logger = env.logger
    this.#client = client
    this.#publisher = publisher
    this.#versionOf = topicVersion
    this.#log = log
    this.#writers = writers
    this.#resharder = new Resharder({ nodeId, clock: env.clock, client, log, topics, writers })
    this.#startAgain()
  }

  /** Resolves to the stream as it is now, after a resharding that is in progress. */
  async current(name: string): Promise<Stream> {
    await this.#log.catchUp()
    return this.#load(name)
  }

  /** Like `current`, but usually from the cache. An unchanged stream stays the same object. */
  async recent(name: string): Promise<Stream> {
    if (this.#log.ageMs > MAX_AGE_MS) await this.#log.catchUp()
    const known = this.#fresh(name)
    if (known !== undefined) return known
    const key = this.#versionOf(name) ?? name
    const load = () => this.#load(name).finally(() => this.#loading.delete(key))
    const loaded = await this.#loading.getOrInsertComputed(key, load)
    return this.#isLatest(loaded) ? loaded : this.#load(name)
  }

  /** Like `recent`, but first reads all that any node has stored in the state topic. */
  async caughtUp(name: string): Promise<Stream> {
    await this.#log.catchUp()
    return this.recent(name)
  }

  /** Loads a stream for a call about one shard. A large stream may come from the cache. */
  forOneShard(name: string): Promise<Stream> {
    const partitions = this.#known.get(name)?.stream.topic.leaders.length ?? 0
    return partitions > MANY_PARTITIONS ? this.confirmed(name) : this.current(name)
  }

  /** Resolves to the stream with the ends of all shards that have closed before this call. */
  async confirmed(name: string): Promise<Stream> {
    if (this.#writers.hasLease) this.#writers.used()
    else {
      // A frequent reader registers as a writer, whose lease saves it these requests.
      if (this.#nowMs() - this.#confirmedMs < MAX_AGE_MS) this.#try(this.#writers.list())
      await this.#log.catchUp()
      this.#confirmedMs = this.#nowMs()
    }
    return this.recent(name)
  }

  /** Runs `put`, and keeps all shards of the stream from closing until it has settled. */
  whileOpen<Value>(name: string, put: (stream: Stream) => Promise<Value>): Promise<Value> {
    const isReady = this.#log.ageMs <= MAX_AGE_MS && this.#writers.hasLease
    const stream = isReady ? this.#fresh(name) : undefined
    if (stream === undefined) return this.#whenOpen(name, put)
    return this.#writers.during(stream.topicId, () => put(stream))
  }

  /** Resolves to the stored streams by topic id. Topics that nobody has used are left out. */
  async stored(): Promise<ReadonlyMap<string, StoredStream>> {
    await this.#log.catchUp()
    return this.#log.streams
  }

  /** Rejects with `BrokerError` if the topic exists. */
  async create(
    name: string,
    shards: number,
    maxRecordKiB: number | undefined,
    settings: Partial<StreamSettings>,
  ): Promise<void> {
    await this.topics.create(name, shards, maxRecordKiB)
    this.#changed(name)
    const topic = await this.#find(name, () => true)
    await this.#storeStream(topic, settings)
  }

  /** Changes a stream's settings. `change` gets the latest state, may throw, and may run again. */
  async update(
    { name, topicId, topic }: Stream,
    change: (stored: StoredStream) => Partial<StreamSettings>,
  ): Promise<Stream> {
    let sent: string | null | undefined
    return this.#log.change(() => {
      const stored = this.#log.streams.get(topicId)
      if (stored === undefined) throw streamNotFound(name)
      // The change is stored but its response was lost. Running `change` again would fail.
      if (sent === streamRecord(topicId, stored).value) {
        return { records: [], result: withTopic(stored, topic) }
      }
      const changed = { ...stored, ...change(stored) }
      const record = streamRecord(topicId, changed)
      sent = record.value
      return { records: [record], result: withTopic(changed, topic) }
    })
  }

  async configure({ name, topic }: Stream, setting: Setting): Promise<void> {
    await this.topics.configure(name, setting)
    await this.#awaitPropagation(topic)
  }

  reshard({ topic }: Stream, planner: Planner): Promise<void> {
    return this.#resharder.reshard(topic, planner)
  }

  async delete({ topicId, topic }: Stream): Promise<void> {
    await this.topics.delete(topic)
    await this.#awaitPropagation(topic)
    await this.#log.change(() => ({ records: [streamRecord(topicId, null)], result: undefined }))
  }

  restored(): void {
    this.#changes++
    this.#known.clear()
    this.#loading.clear()
    this.#log.forget()
    this.#startAgain()
  }

  close(): void {
    this.#writers.close()
  }

  #startAgain(): void {
    // If this fails, the next resharding waits for this node in vain, and then goes on.
    this.#try(this.#writers.startAgain())
  }

  #try(listing: Promise<void>): void {
    listing.catch((err) => this.#logger.debug({ err }, 'the list of writers cannot be changed'))
  }

  #nowMs(): number {
    return this.#client.world.clock.monotonicMs()
  }

  async #whenOpen<Value>(name: string, put: (stream: Stream) => Promise<Value>): Promise<Value> {
    for (;;) {
      const stream = await this.recent(name)
      if (!this.#writers.hasLease) await this.#writers.list()
      else if (this.#isLatest(stream))
        return this.#writers.during(stream.topicId, () => put(stream))
    }
  }

  #fresh(name: string): Stream | undefined {
    const known = this.#known.get(name)
    if (known === undefined || known.expiresMs <= this.#nowMs()) return undefined
    const isFresh = known.version === this.#versionOf(name) && this.#isLatest(known.stream)
    return isFresh ? known.stream : undefined
  }

  #isLatest(stream: Stream): boolean {
    const known = this.#known.get(stream.name)
    const stored = this.#log.streams.get(stream.topicId)
    return known?.stream === stream && known.stored === stored
  }

  #changed(name: string): void {
    this.#changes++
    this.#known.delete(name)
  }

  /** Resolves when the caches of all nodes have dropped the topic's old metadata. */
  async #awaitPropagation(topic: Topic): Promise<void> {
    this.#changed(topic.name)
    if (!this.topics.isOnlyBroker) await pause(this.#client.world.clock, maxAgeOf(topic))
  }

  async #load(name: string): Promise<Stream> {
    const isExpected = () => [...this.#log.streams.values()].some((each) => each.name === name)
    for (;;) {
      const [startMs, changes, version] = [this.#nowMs(), this.#changes, this.#versionOf(name)]
      const topic = await this.#find(name, () => !this.topics.isOnlyBroker && isExpected())
      const stored = this.#log.streams.get(topic.topicId) ?? (await this.#storeStream(topic, {}))
      if (stored.resharding !== undefined) {
        await this.#resharder.ended(topic, stored.resharding)
        continue
      }
      const planner = await plannerForUnserved(this.#client, stored, topic)
      if (planner !== undefined) await this.#resharder.reshard(topic, planner)
      const latest = this.#log.streams.get(topic.topicId)
      if (latest !== stored) continue
      const known = this.#known.get(name)
      const isSame = known?.stored === stored && isDeepStrictEqual(known.stream.topic, topic)
      const stream = isSame ? known.stream : withTopic(stored, topic)
      if (!isSame || known.version !== version) this.#publisher.changed(name)
      const ageMs = changes === this.#changes ? maxAgeOf(topic) : 0
      this.#known.set(name, { stream, stored, version, expiresMs: startMs + ageMs })
      keepNewest(this.#known, MAX_KNOWN)
      return stream
    }
  }

  /** Finds a topic, with retries: this node's metadata may lag behind the state topic. */
  async #find(name: string, isExpected: () => boolean): Promise<Topic> {
    for (let attempts = 1; ; attempts++) {
      const topic = await this.topics.find(name)
      if (topic === undefined) {
        if (attempts >= MAX_ATTEMPTS || !isExpected()) throw streamNotFound(name)
      } else {
        const stored = this.#log.streams.get(topic.topicId)
        if (stored === undefined || partitionCountOf(stored) <= topic.leaders.length) return topic
        const reason = `this node does not know all partitions of ${name} yet`
        if (attempts >= MAX_ATTEMPTS) throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, reason)
      }
      await pause(this.#client.world.clock, RETRY_PAUSE_MS)
    }
  }

  /** Stores the shards of a topic, unless another request has. */
  async #storeStream(topic: Topic, settings: Partial<StreamSettings>): Promise<StoredStream> {
    const { topicId } = topic
    const gone = await this.#sweep()
    await this.#log.change(() => {
      const stored = this.#log.streams.get(topicId)
      const records = gone.map((id) => streamRecord(id, null))
      if (stored === undefined || Object.keys(settings).length > 0) {
        const stream = stored ?? newStream(topic, this.#clock.now())
        records.push(streamRecord(topicId, { ...stream, ...settings }))
      }
      return { records, result: undefined }
    })
    const stored = this.#log.streams.get(topicId)
    if (stored === undefined) throw streamNotFound(topic.name)
    return stored
  }

  /** Resolves to the ids of stored streams whose topics are deleted, at most once a minute. */
  async #sweep(): Promise<readonly string[]> {
    if (this.#nowMs() - this.#sweptMs < SWEEP_INTERVAL_MS) return []
    // This node may not have heard of a young topic yet.
    const beforeMs = this.#clock.now() - HOUR_MS
    const old = [...this.#log.streams.values()].filter(({ createdMs }) => createdMs < beforeMs)
    if (old.length === 0) return []
    this.#sweptMs = this.#nowMs()
    const existing = new Set((await this.topics.list()).map(({ topicId }) => topicId))
    return old.map(({ topicId }) => topicId).filter((topicId) => !existing.has(topicId))
  }
}

/** A topic with many partitions is cached for longer, since describing it takes long. */
function maxAgeOf({ leaders }: Topic): number {
  return Math.max(MAX_AGE_MS, Math.ceil(leaders.length / 4))
}
