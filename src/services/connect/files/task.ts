/**
 * Each record ends up in exactly one file. Before a file is uploaded, its names and offsets
 * are stored as a plan, in a transaction that a fenced worker cannot commit. A worker that finds a
 * plan without its file writes the same offsets under the same name.
 */

import { inChunks } from '../../../base/in-chunks.ts'
import type { JsonObject } from '../../../base/json/json.ts'
import {
  type Position,
  partitionKey,
  type TopicPartition,
} from '../../../client/topic-partition.ts'
import { type ObjectStore, ObjectStoreError } from '../../../env/object-store.ts'
import { NEW_FOLDER } from '../../notices/choices.ts'
import { type Notice, noticeOf } from '../../notices/notice.ts'
import { DAY_MS, localTime } from '../data/local-time.ts'
import type { SinkRecord } from '../data/record.ts'
import { ConnectError, DataError, RetriableError } from '../errors.ts'
import type { SinkBatch, SinkContext, SinkTask, StartSink } from '../plugins/task.ts'
import { TOLERATED_GAPS } from '../plugins/tolerated-gaps.ts'
import { listIn } from '../plugins/values.ts'
import { AddedColumns } from './added-columns.ts'
import { contentStarter } from './formats.ts'
import { TypeChangeError } from './parquet/type-change.ts'
import {
  type EndedFiles,
  type FileRules,
  MAX_PLAN_BYTES,
  PartitionFiles,
} from './partition-files.ts'
import { partitionerOf } from './partitioner.ts'
import { joinPaths, objectsOf } from './paths.ts'
import { isUploaded, type Plan, plansIn, stateOf } from './plan.ts'
import type { RecordFile } from './record-file.ts'
import { Recovery } from './recovery.ts'
import { MAX_OPEN_FILES, storeSettingsOf, TAGS_KEY } from './settings.ts'
import { SharedState } from './shared-state.ts'
import { withoutStandIns } from './stand-ins.ts'
import { UnchangedValues } from './unchanged-values.ts'

/** Limits the buffered bytes of all partitions. Beyond it, the largest files are closed. */
const MAX_WAITING_BYTES = 128 * 1024 * 1024
/** The plans of this many sets of ended files are stored in one transaction. */
const ENDED_AT_ONCE = 32
const READS_AT_ONCE = 32
const UPLOADS_AT_ONCE = 8

interface EncodedObject {
  readonly place: TopicPartition
  readonly file: RecordFile
  readonly key: string
  readonly body: Buffer
}

export const startS3Sink: StartSink = (context) => startFileSink(context, MAX_WAITING_BYTES)

export function startFileSink(context: SinkContext, maxWaitingBytes: number): Promise<SinkTask> {
  const start = async () => {
    const store = await context.openStore(storeSettingsOf(context.config))
    const close = () => store.close()
    context.signal.addEventListener('abort', close, { once: true })
    try {
      // Listing the store reveals wrong settings at the start, before the first file is full.
      await store.list(joinPaths(context.config['topics.dir'] ?? '', '-'), { isShallow: true })
    } catch (error) {
      close()
      throw error
    }
    noteWaiting(context)
    return new FileSink(context, store, maxWaitingBytes)
  }
  return withCause(context, start, true)
}

class FileSink implements SinkTask {
  readonly skipsTombstones: boolean
  readonly #context: SinkContext
  readonly #store: ObjectStore
  readonly #maxWaitingBytes: number
  readonly #shared: SharedState
  readonly #added: AddedColumns
  readonly #unchanged: UnchangedValues
  readonly #rules: FileRules
  readonly #topics = new Map<string, Map<number, PartitionFiles>>()
  #ended: EndedFiles[] = []
  #openBytes = 0
  #endedBytes = 0
  #endedPlanBytes = 0
  /** The notice that the store has refused tags in this run, if it has. */
  #untagged: Notice[] = []
  readonly #written = { files: 0, records: 0, bytes: 0 }

  constructor(context: SinkContext, store: ObjectStore, maxWaitingBytes: number) {
    this.skipsTombstones = context.config['behavior.on.null.values'] === 'ignore'
    this.#context = context
    this.#store = store
    this.#maxWaitingBytes = maxWaitingBytes
    this.#shared = new SharedState(context)
    this.#added = new AddedColumns(this.#shared)
    this.#unchanged = new UnchangedValues(this.#shared, context.config[TOLERATED_GAPS])
    this.#rules = rulesOf(context, this.#shared, (ended) => {
      this.#ended.push(ended)
      for (const { sizeBytes, planBytes } of ended.files) {
        this.#endedBytes += sizeBytes
        this.#endedPlanBytes += planBytes
      }
    })
  }

  open(places: readonly TopicPartition[], committed: readonly Position[]): Promise<Position[]> {
    const offsets = new Map(committed.map((each) => [partitionKey(each), each.offset]))
    return withCause(this.#context, async () => {
      const opened: PartitionFiles[] = []
      for (const place of places)
        opened.push(await this.#openOne(place, offsets.get(partitionKey(place))))
      return opened.flatMap(({ position }) => position ?? [])
    })
  }

  putFirst(records: readonly SinkRecord[]): Promise<void> {
    return withCause(this.#context, () => this.#addAll(records))
  }

  put({ records, positions }: SinkBatch): Promise<Position[]> {
    return withCause(this.#context, async () => {
      const nowMs = this.#context.clock.now()
      await this.#addAll(records)
      for (const position of positions) this.#filesOf(position).advance(position.offset)
      const all = this.#all()
      for (const files of all) files.endIfDue(nowMs)
      await this.#storeEnded()
      const waitingRecords = all.reduce((sum, { count }) => sum + count, 0)
      const scheduledOffsets = all.reduce((sum, files) => sum + files.scheduledOffsets, 0)
      const harms = this.#unchanged
        .noticesOf(this.#context.name)
        .filter(({ subject }) => this.#topics.has(subject))
      const notices = [...harms, ...this.#shared.notices, ...this.#untagged]
      this.#context.report({ ...this.#written, waitingRecords, scheduledOffsets, notices })
      return all.flatMap(({ position }) => position ?? [])
    })
  }

  /** Buffered records are dropped, and the next run reads them again. */
  async close(): Promise<void> {
    this.#store.close()
  }

  async #openOne({ topic, partition }: TopicPartition, committed: number | undefined) {
    const place = { topic, partition }
    const plans = plansIn(this.#context.state.read(place))
    const missing: Plan[] = []
    for (const plan of plans.filter(({ next }) => next > (committed ?? -1))) {
      if (!(await isUploaded(this.#store, plan))) missing.push(plan)
    }
    const end = plans.reduce((most, { next }) => Math.max(most ?? 0, next), committed)
    const recovery =
      missing.length > 0 ? new Recovery(missing, end ?? 0, this.#rules.startContent) : undefined
    const files = new PartitionFiles(place, this.#rules, recovery?.first ?? end, recovery)
    this.#topics.getOrInsertComputed(topic, () => new Map()).set(partition, files)
    return files
  }

  async #addAll(records: readonly SinkRecord[]): Promise<void> {
    for (const record of records) {
      const error = this.#add(record)
      if (error !== undefined) await this.#reject(record, error)
      const isOver = this.#openBytes + this.#endedBytes > this.#maxWaitingBytes
      if (isOver) this.#endLargest()
      const areMany = this.#ended.length >= ENDED_AT_ONCE || this.#endedPlanBytes >= MAX_PLAN_BYTES
      if (isOver || areMany) await this.#storeEnded()
    }
  }

  /** Adds a record to its file, or returns the error if it is a bad record. */
  #add(record: SinkRecord): DataError | undefined {
    const files = this.#filesOf(record.origin)
    const before = files.sizeBytes
    try {
      this.#added.follow(record)
      this.#unchanged.follow(record)
      files.add(withoutStandIns(record, this.#shared.warn, this.#unchanged.check))
    } catch (error) {
      if (error instanceof DataError) return error
      throw error
    }
    this.#openBytes += files.sizeBytes - before
    return undefined
  }

  async #reject(record: SinkRecord, error: DataError): Promise<void> {
    try {
      await this.#context.reject(record, error)
    } catch (failure) {
      // The records of the former type are stored, or they would give a new folder that type too.
      if (error instanceof TypeChangeError) {
        for (const files of this.#all()) files.end()
        await this.#storeEnded()
      }
      throw failure
    }
  }

  #endLargest(): void {
    let bytes = this.#openBytes
    for (const files of this.#all().sort((one, other) => other.sizeBytes - one.sizeBytes)) {
      if (bytes <= this.#maxWaitingBytes * 0.75) return
      bytes -= files.sizeBytes
      files.end()
    }
  }

  async #storeEnded(): Promise<void> {
    const ended = this.#ended
    if (ended.length === 0) return
    this.#ended = []
    // Recovered files are uploaded first, because new plans replace their stored plans.
    for (const areRecovered of [true, false]) {
      const alike = ended.filter((each) => each.areRecovered === areRecovered)
      for (const some of inChunks(alike, ENDED_AT_ONCE)) await this.#storeFiles(some, areRecovered)
    }
    this.#endedBytes = 0
    this.#endedPlanBytes = 0
    this.#openBytes = this.#all().reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  }

  async #storeFiles(ended: readonly EndedFiles[], areRecovered: boolean): Promise<void> {
    const files = ended.flatMap(({ place, files }) => files.map((file) => ({ place, file })))
    const objects: EncodedObject[] = []
    for (const { place, file } of files) {
      for (const [key, content] of file.contents) {
        objects.push({ place, file, key, body: await content.encode() })
      }
    }
    await this.#shared.store()
    const { state } = this.#context
    // Each partition's state before the new plans, kept until one of its files is uploaded.
    const earlier = new Map(ended.map(({ place }) => [place, state.read(place) ?? null]))
    if (!areRecovered) {
      for (const some of inChunks(objects, READS_AT_ONCE)) await this.#missingAmong(some, earlier)
      const byPlace = [...Map.groupBy(files, ({ place }) => place)]
      await state.write(
        byPlace.map(([place, own]) => [place, stateOf(own.map(({ file }) => file.plan))]),
      )
    }
    for (const some of inChunks(objects, UPLOADS_AT_ONCE)) {
      // A name may have been taken since it was planned.
      const missing = await this.#missingAmong(some, earlier, areRecovered)
      for (const { place } of some) earlier.delete(place)
      await Promise.all(
        missing.map(async (object) => {
          await this.#upload(object)
          // The records of a file count with its first object, and not again with their keys.
          const { key, file } = object
          if (key === file.plan.objects[0]?.key) this.#context.countWritten(file.count)
        }),
      )
    }
    this.#written.files += objects.length
    for (const { body } of objects) this.#written.bytes += body.length
    for (const { file } of files) this.#written.records += file.count
  }

  async #upload({ file, key, body }: EncodedObject): Promise<void> {
    const { config } = this.#context
    const read = async (at: number, length: number) => body.subarray(at, at + length)
    const source = { sizeBytes: body.length, read }
    const tags = tagsOf(this.#context, file)
    try {
      await this.#store.upload(key, { tags, ...source })
    } catch (error) {
      const isRefused = error instanceof ObjectStoreError && error.failure === 'settings'
      if (!isRefused || !tags || config['s3.object.behavior.on.tagging.error'] === 'fail')
        throw error
      await this.#store.upload(key, source)
      this.#untagged = [
        noticeOf('advice', {
          subject: this.#context.name,
          text: `the store takes files only without s3.object.tagging: ${error.message}`,
          until: 'you restart, stop or change the connector',
        }),
      ]
    }
  }

  /** Returns the objects that the store lacks. Rejects if it has one with other content. */
  async #missingAmong(
    objects: readonly EncodedObject[],
    earlier: ReadonlyMap<TopicPartition, JsonObject | null>,
    areRecovered = false,
  ) {
    const { state, logger } = this.#context
    const found = await Promise.all(
      objects.map(({ key, body }) => this.#store.readRange(key, 0, body.length + 1)),
    )
    for (const { place, key } of objects.filter(
      ({ body }, at) => found[at]?.equals(body) === false,
    )) {
      if (areRecovered) {
        // The earlier run may have uploaded the file, with records since removed by compaction.
        logger.warn({ key }, 'a planned file exists with other content, and stays as it is')
        continue
      }
      // The file may be that of a worker that has replaced this one. Then this write is refused.
      // Taking the plan back keeps a restart from counting the other file as the planned one.
      await state.write([
        [place, earlier.has(place) ? (earlier.get(place) ?? null) : (state.read(place) ?? null)],
      ])
      throw new ConnectError(
        `${this.#store.url} has another ${key} already: from before the offsets were reset, from an earlier topic of this name, or from another connector or program. Nothing was overwritten. Move the old files and restart the task, or choose another topics.dir.`,
        { choices: [NEW_FOLDER] },
      )
    }
    return objects.filter((_, at) => found[at] === undefined)
  }

  #all(): PartitionFiles[] {
    return [...this.#topics.values()].flatMap((partitions) => [...partitions.values()])
  }

  #filesOf(place: TopicPartition): PartitionFiles {
    const files = this.#topics.get(place.topic)?.get(place.partition)
    if (files === undefined) throw new Error(`${partitionKey(place)} has not been opened`)
    return files
  }
}

/** Tells a user who tries the sink with a few records why no file appears. */
function noteWaiting({ config, logger }: SinkContext): void {
  const size = Number(config['flush.size'])
  if (size === 1 || Number(config['rotate.schedule.interval.ms']) > 0) return
  logger.info(
    { flushSize: size },
    'the last records of a partition are in no file until there are flush.size of them. To write them by the clock, set rotate.schedule.interval.ms.',
  )
}

function tagsOf(
  { config }: SinkContext,
  { plan, count }: RecordFile,
): Map<string, string> | undefined {
  if (config['s3.object.tagging'] !== 'true') return undefined
  const own = [`startOffset:${plan.first}`, `endOffset:${plan.next - 1}`, `recordCount:${count}`]
  const pairs = [...own, ...listIn(config[TAGS_KEY])].map((pair) => pair.split(':'))
  return new Map(pairs.map(([name = '', ...value]) => [name, value.join(':')]))
}

function rulesOf(
  { config, clock }: SinkContext,
  shared: SharedState,
  ended: FileRules['ended'],
): FileRules {
  const limit = (key: string) => (Number(config[key]) > 0 ? Number(config[key]) : Infinity)
  const scheduleMs = limit('rotate.schedule.interval.ms')
  const local = localTime(config['timezone'] ?? 'UTC')
  const onNull = config['behavior.on.null.values']
  return {
    flushSize: Number(config['flush.size']),
    maxOpenFiles: Math.min(limit('partitioner.max.open.files'), MAX_OPEN_FILES),
    compatibility: config['schema.compatibility'] ?? 'NONE',
    rotateMs: limit('rotate.interval.ms'),
    partitioner: partitionerOf(config, clock),
    startContent: contentStarter(config, clock, shared),
    tombstoneFolder() {
      if (onNull === 'write') return config['tombstone.encoded.partition']
      if (onNull === 'ignore') return undefined
      throw new DataError(
        'the value is null. To skip tombstones, set behavior.on.null.values=ignore.',
      )
    },
    objectsOf: (record, folder) => objectsOf(config, record, folder),
    dueMs() {
      const nowMs = clock.now()
      return nowMs + scheduleMs - ((local(nowMs) % DAY_MS) % scheduleMs)
    },
    ended,
  }
}

async function withCause<Result>(
  { config }: SinkContext,
  work: () => Promise<Result>,
  isStart = false,
): Promise<Result> {
  try {
    return await work()
  } catch (error) {
    if (!(error instanceof ObjectStoreError)) throw error
    const { failure, subject, message } = error
    // An access key that has worked may have been renewed. The next start reads `${file:…}` again.
    const isOutdated = subject === 'access key' && !isStart
    if (failure !== 'settings' || isOutdated) throw new RetriableError(message)
    if (subject === 'source') throw new ConnectError(`${message}. Check the role of the worker.`)
    if (subject === 'kms') {
      throw new ConnectError(`${message}. Check s3.sse.kms.key.id, or the KMS key of the bucket.`)
    }
    const keys = /^file:/i.test(config['store.url'] ?? '')
      ? 'store.url, and that the worker may write there'
      : 's3.bucket.name, s3.region, store.url, aws.access.key.id and aws.secret.access.key, and any keys for encryption, ACL and tags'
    throw new ConnectError(`${message}. Check ${keys}.`)
  }
}
