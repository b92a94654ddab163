/**
 * Each record ends up in exactly one file. Before a file is uploaded, its name and range of offsets
 * are stored as a plan, in a transaction that a fenced worker cannot commit. A worker that finds a
 * plan without its file writes the same range under the same name.
 */
import { getOrMake } from '../../../base/get-or-make.ts'
import { groupBy } from '../../../base/group-by.ts'
import { inChunks } from '../../../base/in-chunks.ts'
import {
  type Position,
  partitionKey,
  type TopicPartition,
} from '../../../client/topic-partition.ts'
import { type ObjectStore, ObjectStoreError } from '../../../env/object-store.ts'
import type { SinkRecord } from '../data/record.ts'
import { ConnectError, DataError, RetriableError } from '../errors.ts'
import type { SinkBatch, SinkContext, SinkTask, StartSink } from '../plugins/task.ts'
import { jsonLines } from './json-lines.ts'
import { DAY_MS, localTime } from './local-time.ts'
import { parquet } from './parquet/parquet-content.ts'
import {
  type EndedFile,
  type FileRules,
  PartitionFiles,
  type RecoveredFile,
} from './partition-files.ts'
import { partitionerOf } from './partitioner.ts'
import { joined, keyOf } from './paths.ts'
import { isUploaded, type Plan, plansIn, stateOf, wouldOverwrite } from './plan.ts'
import { storeSettingsOf } from './settings.ts'
import { SharedState } from './shared-state.ts'

/** Limits the buffered records of all partitions, as JSON. Beyond it, the largest files end. */
const MAX_WAITING_BYTES = 128 * 1024 * 1024
/** The plans of this many files are stored in one transaction. */
const FILES_AT_ONCE = 32
const UPLOADS_AT_ONCE = 8

interface EncodedFile {
  readonly place: TopicPartition
  readonly plan: Plan
  readonly body: Buffer
  readonly count: number
}

export const startS3Sink: StartSink = (context) => startFileSink(context, MAX_WAITING_BYTES)

export function startFileSink(context: SinkContext, maxWaitingBytes: number): Promise<SinkTask> {
  return withCause(async () => {
    const store = await context.openStore(storeSettingsOf(context.config))
    const close = () => store.close()
    context.signal.addEventListener('abort', close, { once: true })
    try {
      // Wrong settings show now, and not when the first file is full.
      await store.list(joined(context.config['topics.dir'] ?? '', '-'), { isShallow: true })
    } catch (error) {
      close()
      throw error
    }
    noteWaiting(context)
    return new FileSink(context, store, maxWaitingBytes)
  })
}

class FileSink implements SinkTask {
  readonly #context: SinkContext
  readonly #store: ObjectStore
  readonly #maxWaitingBytes: number
  readonly #shared: SharedState
  readonly #rules: FileRules
  readonly #topics = new Map<string, Map<number, PartitionFiles>>()
  #ended: EndedFile[] = []
  #openBytes = 0
  #endedBytes = 0
  readonly #written = { files: 0, records: 0, bytes: 0 }

  constructor(context: SinkContext, store: ObjectStore, maxWaitingBytes: number) {
    this.#context = context
    this.#store = store
    this.#maxWaitingBytes = maxWaitingBytes
    this.#shared = new SharedState(context)
    this.#rules = rulesOf(context, this.#shared, (file) => {
      this.#ended.push(file)
      this.#endedBytes += file.content.sizeBytes
    })
  }

  open(places: readonly TopicPartition[], committed: readonly Position[]): Promise<Position[]> {
    const offsets = new Map(committed.map((each) => [partitionKey(each), each.offset]))
    return withCause(async () => {
      const opened: PartitionFiles[] = []
      for (const place of places)
        opened.push(await this.#openOne(place, offsets.get(partitionKey(place))))
      return opened.flatMap(({ position }) => position ?? [])
    })
  }

  put({ records, positions }: SinkBatch): Promise<Position[]> {
    return withCause(async () => {
      const nowMs = this.#context.clock.now()
      for (const record of records) {
        const error = this.#add(record)
        if (error !== undefined) await this.#context.reject(record, error)
        const isOver = this.#openBytes + this.#endedBytes > this.#maxWaitingBytes
        if (isOver) this.#endLargest()
        if (isOver || this.#ended.length >= FILES_AT_ONCE) await this.#storeEnded()
      }
      for (const position of positions) this.#filesOf(position).advance(position.offset)
      const all = this.#all()
      for (const files of all) files.endIfDue(nowMs)
      await this.#storeEnded()
      const waitingRecords = all.reduce((sum, { count }) => sum + count, 0)
      this.#context.report({ ...this.#written, waitingRecords, warnings: this.#shared.warnings })
      return all.flatMap(({ position }) => position ?? [])
    })
  }

  /** Records that wait are read again by the next run. */
  async close(): Promise<void> {
    this.#store.close()
  }

  async #openOne({ topic, partition }: TopicPartition, committed: number | undefined) {
    const place = { topic, partition }
    const plans = plansIn(this.#context.state.read(place))
    const recovered: RecoveredFile[] = []
    for (const plan of plans.filter(({ next }) => next > (committed ?? -1))) {
      const isThere = await isUploaded(this.#store, plan)
      if (!isThere || recovered.length > 0) recovered.push({ plan, isUploaded: isThere })
    }
    const last = plans.at(-1)
    const start =
      recovered[0]?.plan.first ?? (last ? Math.max(last.next, committed ?? 0) : committed)
    const files = new PartitionFiles(place, this.#rules, start, recovered)
    getOrMake(this.#topics, topic, () => new Map()).set(partition, files)
    return files
  }

  /** Returns why the record is refused. */
  #add(record: SinkRecord): DataError | undefined {
    if (record.value.value === null) {
      if (this.#context.config['behavior.on.null.values'] === 'ignore') return undefined
      return new DataError(
        'the value is null. To skip tombstones, set behavior.on.null.values=ignore.',
      )
    }
    const files = this.#filesOf(record.origin)
    const before = files.sizeBytes
    try {
      files.add(record)
    } catch (error) {
      if (error instanceof DataError) return error
      throw error
    }
    this.#openBytes += files.sizeBytes - before
    return undefined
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
    // New plans replace the stored ones, so the files of those come first.
    for (const isRecovered of [true, false]) {
      const files = ended.filter((file) => file.isRecovered === isRecovered)
      for (const some of inChunks(files, FILES_AT_ONCE)) await this.#storeFiles(some, isRecovered)
    }
    this.#endedBytes = 0
    this.#openBytes = this.#all().reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
  }

  async #storeFiles(files: readonly EndedFile[], areRecovered: boolean): Promise<void> {
    const encoded: EncodedFile[] = []
    for (const { place, key, first, next, content } of files) {
      const plan = { key, first, next }
      encoded.push({ place, plan, body: await content.encode(), count: content.count })
    }
    await this.#shared.store()
    if (!areRecovered) await this.#storePlans(encoded)
    for (const some of inChunks(encoded, UPLOADS_AT_ONCE)) {
      const uploads = some.map(async ({ plan: { key }, body, count }) => {
        const sizeBytes = body.length
        const read = async (at: number, length: number) => body.subarray(at, at + length)
        await this.#store.upload(key, { sizeBytes, read })
        this.#written.files++
        this.#written.records += count
        this.#written.bytes += sizeBytes
      })
      await Promise.all(uploads)
    }
  }

  async #storePlans(files: readonly EncodedFile[]): Promise<void> {
    const { state } = this.#context
    const clashes = await Promise.all(
      files.map(({ plan, body }) => wouldOverwrite(this.#store, plan.key, body)),
    )
    const clash = files[clashes.indexOf(true)]
    if (clash !== undefined) {
      // The file may be that of a worker that has replaced this one. Then this write is refused.
      await state.write([[clash.place, state.read(clash.place) ?? null]])
      throw new ConnectError(
        `${this.#store.url} has another ${clash.plan.key} already: from before the offsets were reset, from an earlier topic of this name, or from another connector. Nothing was overwritten. Move or delete the old files and restart the task, or choose another topics.dir.`,
      )
    }
    const byPlace = [...groupBy(files, ({ place }) => place)]
    await state.write(byPlace.map(([place, own]) => [place, stateOf(own.map(({ plan }) => plan))]))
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
    {},
    `the last records of a partition are in no file until there are ${size} (flush.size). To write them by the clock, set rotate.schedule.interval.ms.`,
  )
}

function rulesOf(
  { config, clock }: SinkContext,
  shared: SharedState,
  ended: FileRules['ended'],
): FileRules {
  const interval = (key: string) => (Number(config[key]) > 0 ? Number(config[key]) : Infinity)
  const scheduleMs = interval('rotate.schedule.interval.ms')
  const local = localTime(config['timezone'] ?? 'UTC')
  const [startParquet, startJson] = [parquet(config, clock, shared), jsonLines(config)]
  return {
    flushSize: Number(config['flush.size']),
    rotateMs: interval('rotate.interval.ms'),
    partitioner: partitionerOf(config, clock),
    startContent: (key, topic) => (key.endsWith('.parquet') ? startParquet : startJson)(key, topic),
    keyOf: (record, folder) => keyOf(config, record, folder),
    dueMs() {
      const nowMs = clock.now()
      return nowMs + scheduleMs - ((local(nowMs) % DAY_MS) % scheduleMs)
    },
    ended,
  }
}

async function withCause<Result>(work: () => Promise<Result>): Promise<Result> {
  try {
    return await work()
  } catch (error) {
    if (!(error instanceof ObjectStoreError)) throw error
    if (error.failure !== 'settings') throw new RetriableError(error.message)
    const keys = error.message.startsWith('file:')
      ? 'store.url, and that the worker may write there'
      : 's3.bucket.name, s3.region, store.url, aws.access.key.id and aws.secret.access.key'
    throw new ConnectError(`${error.message}. Check ${keys}.`)
  }
}
