import { type Position, partitionKey } from '../../../../client/topic-partition.ts'
import type { Clock } from '../../../../env/env.ts'
import { SNAPSHOT_HEADER } from '../../../tables/snapshot-header.ts'
import type { SinkRecord } from '../../data/record.ts'
import type {
  OpenedPartition,
  SinkBatch,
  SinkContext,
  SinkDraft,
  SinkTask,
  StartSink,
} from '../../plugins/task.ts'
import type { Connection } from '../connection.ts'
import { storeFieldLists } from './field-lists.ts'
import { type Ordered, withKeyChanges } from './key-changes.ts'
import { Offsets } from './offsets.ts'
import { type Options, optionsOf } from './options.ts'
import { Progress } from './progress.ts'
import { openSession } from './session.ts'
import { requireTolerated } from './warnings.ts'
import { type Prepared, Writer, type Written } from './writer.ts'

/** An idle sink looks at its offsets this often, as a failover may have lost its last rows. */
const VERIFY_INTERVAL_MS = 10_000

export const startPostgresSink: StartSink = async (context) => {
  const options = optionsOf(context.config)
  const connection = await openSession(context)
  const progress = new Progress(context)
  if (options.insertMode === 'upsert' && (await storeFieldLists(context, options)))
    progress.warnOfTables('moreFields')
  return new PostgresSink(context, connection, options, progress)
}

/** One transaction is under way while the next batch is read and converted. */
class PostgresSink implements SinkTask {
  readonly readsTables: boolean
  readonly #clock: Clock
  readonly #state: SinkContext['state']
  readonly #connection: Connection
  readonly #offsets: Offsets
  readonly #writer: Writer
  readonly #progress: Progress
  readonly #options: Options
  readonly #partitionedTopics: Set<string>
  /** The write in progress. This promise never rejects. */
  #writing: Promise<void> = Promise.resolve()
  /** The positions that are stored, but that `put` has not returned yet. */
  readonly #stored = new Map<string, Position>()
  #failure: Written['failure']
  #verifiedMs = 0

  constructor(context: SinkContext, connection: Connection, options: Options, progress: Progress) {
    this.#partitionedTopics = progress.partitionedTopics
    this.#progress = progress
    this.#options = options
    this.readsTables = options.insertMode !== 'insert' && options.keyMode === 'record_key'
    this.#clock = context.clock
    this.#state = context.state
    this.#connection = connection
    this.#offsets = new Offsets(context, connection)
    this.#writer = new Writer(context, connection, this.#offsets, options, progress)
  }

  async open(partitions: readonly OpenedPartition[], committed: readonly Position[]) {
    await this.#writing
    if (this.#failure) throw this.#failure.error
    for (const { topic, partition } of partitions) {
      if (partition > 0) this.#partitionedTopics.add(topic)
    }
    const { positions, unknown } = await this.#offsets.claim(
      partitions,
      committed,
      this.#refuseLost,
    )
    await this.#storeFirstOffsets(unknown)
    // The consumer group gets these offsets too, as it may be behind the table of offsets.
    this.#keep({ positions })
    return positions
  }

  async put({ records, positions }: SinkBatch): Promise<readonly Position[]> {
    for (const record of records) this.#noteSnapshot(record)
    return this.#write(this.#writer.prepare(this.#ordered(records), positions))
  }

  draft(): SinkDraft | undefined {
    const draft = this.#writer.draft()
    return (
      draft && {
        add: (record) => {
          this.#noteSnapshot(record)
          return draft.add(record)
        },
        put: async (positions, records) => {
          const ordered = async () => this.#ordered(await records())
          return this.#write({ ordered, positions, ready: draft.finish() })
        },
      }
    )
  }

  /** A database that has lost the offset of a partition has lost the rows since its first one too. */
  #isLost({ topic, partition, offset }: Position): boolean {
    const firstOffset = this.#state.read({ topic, partition })?.['firstOffset']
    return typeof firstOffset === 'number' && firstOffset < offset
  }

  readonly #refuseLost = (position: Position): void => {
    if (!this.#isLost(position)) return
    const fact =
      `The database lacks the offsets that the sink has stored there for ${position.topic}, as ` +
      'after a failover to a standby that lagged, so it may lack rows too. To write them again, ' +
      'stop the connector, reset its offsets and resume it.'
    requireTolerated(this.#options, 'lostOffsets', fact)
  }

  async #storeFirstOffsets(unknown: readonly Position[]): Promise<void> {
    for (const position of unknown) {
      if (this.#isLost(position)) this.#progress.warnOfTopic(position.topic, 'lostOffsets')
    }
    if (unknown.length === 0) return
    await this.#state.write(
      unknown.map(({ offset, ...partition }) => [partition, { firstOffset: offset }]),
    )
  }

  #noteSnapshot({ headers, origin }: SinkRecord): void {
    if (this.#options.insertMode === 'insert' && headers.some(({ key }) => key === SNAPSHOT_HEADER))
      this.#progress.warnOfTopic(origin.topic, 'repeatedRows')
  }

  #ordered(records: readonly SinkRecord[]): Ordered {
    return withKeyChanges(records, (topic) => !this.#partitionedTopics.has(topic))
  }

  async #write(batch: Prepared): Promise<readonly Position[]> {
    await this.#writing
    // What was stored before a failure is returned first, so that the group shows where it is.
    if (this.#failure && this.#stored.size === 0) throw this.#failure.error
    if (batch.positions.length > 0 && !this.#failure) {
      await new Promise<void>((sent) => {
        this.#writing = this.#settle(this.#writer.write(batch, sent)).finally(sent)
      })
    } else if (
      !this.#failure &&
      this.#clock.monotonicMs() - this.#verifiedMs > VERIFY_INTERVAL_MS
    ) {
      this.#writing = this.#settle(this.#offsets.verify().then(() => ({ positions: [] })))
    }
    const stored = [...this.#stored.values()]
    this.#stored.clear()
    return stored
  }

  async close(): Promise<void> {
    await this.#connection.close()
    await this.#writing
  }

  async #settle(writing: Promise<Written>): Promise<void> {
    this.#keep(await writing.catch((error: unknown) => ({ positions: [], failure: { error } })))
  }

  #keep({ positions, failure }: Written): void {
    this.#verifiedMs = this.#clock.monotonicMs()
    for (const position of positions) this.#stored.set(partitionKey(position), position)
    this.#failure = failure
  }
}
