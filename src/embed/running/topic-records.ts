import { ErrorCode } from '#protocol'
import { isInternalTopic } from '../../config/internal-topics.ts'
import type { ControllableClock } from '../../env/controllable/clock.ts'
import { NotYet } from '../../env/until.ts'
import { schemaIdOf } from '../../services/schemas/wire-format.ts'
import type {
  HistoryOptions,
  NewRecord,
  ProduceOptions,
  ReadOptions,
  RecordPosition,
  StoredRecord,
} from '../contract/contract.ts'
import { NO_TAIL, tailAfter, tailText } from '../contract/failure-text.ts'
import { refusal } from '../contract/refusal.ts'
import { expiryText } from '../instruments/early-expiry.ts'
import type { Instruments } from '../instruments/instruments.ts'
import { queryOf, readKey, requireKeyIndex } from '../records/key-reader.ts'
import { bytesOf, encodedRecords, schemasIn } from '../records/new-records.ts'
import { RecordWriter } from '../records/record-writer.ts'
import { DecodedRecord } from '../records/stored-record.ts'
import { TopicSchemas } from '../records/topic-schemas.ts'
import type { ClusterView } from '../view/cluster-view.ts'
import {
  type Place,
  type Reading,
  type ReadRecords,
  type RecordFields,
  RecordReader,
} from '../view/record-reader.ts'
import { createTopics } from '../view/topics.ts'
import type { ReadyConsumers } from '../waits/ready-consumers.ts'
import type { Bookmark, TopicState } from '../waits/topic-watch.ts'

const HIDDEN =
  "it also has aborted transactions; isolationLevel: 'read_uncommitted' shows their records"

/** Implements the test API's methods that store and read records. */
export class TopicRecords {
  readonly #instruments: Instruments
  readonly #view: ClusterView
  readonly #consumers: ReadyConsumers
  readonly #clock: ControllableClock
  readonly #reader: RecordReader
  readonly #schemas: TopicSchemas
  /** The latest unfinished call of `produce` for each topic. */
  readonly #producing = new Map<string, Promise<unknown>>()

  constructor(
    view: ClusterView,
    clock: ControllableClock,
    consumers: ReadyConsumers,
    instruments: Instruments,
  ) {
    this.#instruments = instruments
    this.#consumers = consumers
    this.#view = view
    this.#clock = clock
    this.#reader = new RecordReader(view)
    this.#schemas = new TopicSchemas(view, this.#reader)
  }

  /** Stores records. Calls for one topic run in order, even if the test does not await them. */
  produce(
    topic: string,
    records: readonly (NewRecord | string | Uint8Array)[],
    options: ProduceOptions,
  ): Promise<RecordPosition[]> {
    const run = () => this.#produce(topic, records, options)
    const producing = (this.#producing.get(topic)?.then(run, run) ?? run()).finally(() => {
      if (this.#producing.get(topic) === producing) this.#producing.delete(topic)
    })
    this.#producing.set(topic, producing)
    return producing
  }

  /** Resolves when the calls of `produce` so far have ended. */
  async produced(): Promise<void> {
    await Promise.allSettled(this.#producing.values())
  }

  async #produce(
    topic: string,
    records: readonly (NewRecord | string | Uint8Array)[],
    options: ProduceOptions,
  ): Promise<RecordPosition[]> {
    const view = this.#view
    view.requireOpen()
    if (isInternalTopic(topic)) {
      throw refusal(ErrorCode.INVALID_TOPIC_EXCEPTION, `only the broker writes to ${topic}`)
    }
    const [ofKey, ofValue] = schemasIn(options)
    const encoded = encodedRecords(
      records,
      ofKey && (await this.#schemas.encoder(ofKey, `${topic}-key`)),
      ofValue && (await this.#schemas.encoder(ofValue, `${topic}-value`)),
    )
    if (records.some((each) => Reflect.get(Object(each), 'expectedOffset') !== undefined)) {
      requireKeyIndex(view, topic)
    }
    const mayCreate = view.newest.config.get('auto.create.topics.enable')
    if (mayCreate && !view.image.topicsByName.has(topic)) await createTopics(view, [topic])
    const { name } = view.topic(topic)
    if (options.waitForConsumers !== false) await this.#consumers.ofTopic(name)
    const { writes, unread, nowMs } = this.#instruments.consumers
    writes.set(name, { atMs: nowMs })
    // A consumer may get the records before the write has ended.
    const isFirstUnread = records.length > 0 && !unread.has(name)
    if (isFirstUnread) unread.set(name, true)
    this.#instruments.lateOutput.noteInput(name)
    try {
      return await new RecordWriter(view).write(view.topic(topic), encoded, this.#clock.now())
    } catch (error) {
      if (isFirstUnread) unread.delete(name)
      throw error
    }
  }

  async records(topic: string, options: ReadOptions): Promise<StoredRecord[]> {
    const view = this.#view
    const { records, unavailable } = await view.until(undefined, () => this.#read(topic, options))
    if (unavailable.length === 0) return records
    throw refusal(ErrorCode.NOT_LEADER_OR_FOLLOWER, unavailableText(topic, unavailable))
  }

  async ofKey(
    call: 'get' | 'history',
    topic: string,
    given: unknown,
    options: HistoryOptions,
  ): Promise<StoredRecord[]> {
    const view = this.#view
    view.requireOpen()
    const query = queryOf(call, options)
    const { keySchema } = options
    const [schema] = keySchema === undefined ? [] : schemasIn({ keySchema }, call)
    const key = (schema ? await this.#schemas.encoder(schema, `${topic}-key`) : bytesOf)(given)
    return view.until(undefined, async () => {
      const records = await readKey(view, topic, { key, ...query })
      return records instanceof NotYet ? records : this.#decoded(records)
    })
  }

  async stateOf(topic: string, reading: Reading, from?: Bookmark): Promise<TopicState | NotYet> {
    const view = this.#view
    if (view.isStopped) return new NotYet('all nodes are stopped')
    if (!view.image.topicsByName.has(topic)) {
      const hint = () => (view.isStopped ? '' : view.nearestTopic(topic))
      return { records: [], text: () => `there is no such topic${hint()}` }
    }
    const read = await this.#read(topic, reading, from?.places)
    if (read instanceof NotYet) return read
    const { records, places, isContinued, unavailable } = read
    const before = isContinued ? from : undefined
    const tail = tailAfter(before?.tail ?? NO_TAIL, records)
    const hidesAborted = read.hidesAborted || before?.hidesAborted === true
    const text = () => {
      const missing = unavailable.length === 0 ? [] : [unavailableText(topic, unavailable)]
      const expiry = expiryText(view, topic, this.#clock.leadMs) ?? []
      return [tailText(tail), hidesAborted ? HIDDEN : [], missing, expiry].flat().join('\n')
    }
    return { records, isContinued, bookmark: { places, tail, hidesAborted }, text }
  }

  async #read(
    topic: string,
    options: Reading,
    from?: readonly Place[],
  ): Promise<ReadRecords<StoredRecord> | NotYet> {
    const read = await this.#reader.read(topic, options, from)
    if (read instanceof NotYet) return read
    const records = await this.#decoded(read.records)
    return records instanceof NotYet ? records : { ...read, records }
  }

  async #decoded(records: readonly RecordFields[]): Promise<StoredRecord[] | NotYet> {
    const needsSchemas = records.some(({ key, value }) => hasSchema(key) || hasSchema(value))
    const schemas = needsSchemas ? await this.#schemas.current() : undefined
    if (schemas instanceof NotYet) return schemas
    return records.map((fields) => new DecodedRecord(fields, schemas))
  }
}

function hasSchema(bytes: Buffer | null): boolean {
  return bytes !== null && schemaIdOf(bytes) !== undefined
}

function unavailableText(topic: string, [first, ...others]: readonly number[]): string {
  const more = others.length === 0 ? '' : ` and ${others.length} more partitions`
  return `no running node has a replica of ${topic}-${first}${more}`
}
