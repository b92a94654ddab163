import { errorText } from '../../../../base/error-text.ts'
import type {
  SourceBatch,
  SourceOffset,
  SourceTask,
  StartSource,
  TaskContext,
} from '../../plugins/task.ts'
import type { Connection } from '../connection.ts'
import { Catalog } from './catalog.ts'
import { monitor } from './monitor.ts'
import { type Offset, sourceOffsetOf } from './offset.ts'
import { type Plan, prepare } from './prepare.ts'
import { Progress } from './progress.ts'
import { Replication } from './replication.ts'
import { Sessions } from './sessions.ts'
import { settingsOf } from './settings.ts'
import { createSlot, dropSlot } from './slot.ts'
import { SnapshotReader } from './snapshot.ts'
import type { Batch, Source } from './source.ts'
import { ChangeStream } from './stream.ts'

export const startPostgresSource: StartSource = async (context, offsets) => {
  const settings = settingsOf(context.config)
  const sessions = new Sessions(context, settings)
  const progress = new Progress(context)
  progress.enter('connecting')
  context.signal.addEventListener('abort', sessions.destroy)
  try {
    const plan = await prepare(sessions, settings, progress, offsets)
    const source = {
      settings: { serverMoneyScale: plan.state.moneyScale, ...settings },
      clock: context.clock,
      sessions,
      progress,
      warn: progress.warn,
    }
    return new PostgresSource(context, source, plan)
  } catch (error) {
    await sessions.close()
    throw error
  } finally {
    context.signal.removeEventListener('abort', sessions.destroy)
  }
}

class PostgresSource implements SourceTask {
  readonly #context: TaskContext
  readonly #source: Source
  readonly #batches: AsyncGenerator<Batch, void>
  #replication: Replication | undefined
  /** Settles the poll in progress. */
  #interrupt: (() => void) | undefined
  #failure: unknown

  constructor(context: TaskContext, source: Source, plan: Plan) {
    this.#context = context
    this.#source = source
    this.#batches = this.#run(plan)
    context.signal.addEventListener('abort', () => this.#interrupt?.(), { once: true })
  }

  poll(): Promise<SourceBatch | undefined> {
    const { signal } = this.#context
    return new Promise((resolve, reject) => {
      this.#interrupt = () => (signal.aborted ? resolve(undefined) : reject(this.#failure))
      if (signal.aborted || this.#failure !== undefined) return this.#interrupt()
      this.#batches.next().then(({ value }) => {
        if (!value) return resolve(undefined)
        const offset = value.offset && sourceOffsetOf(this.#source.settings.prefix, value.offset)
        resolve({ records: value.records, offset })
      }, this.#fail)
    })
  }

  async committed({ offset }: SourceOffset): Promise<void> {
    this.#replication?.acknowledge(Number(offset['lsn']))
  }

  async close(): Promise<void> {
    const { settings, sessions } = this.#source
    const { aborted, reason } = this.#context.signal
    const isStopped = aborted && this.#failure === undefined && reason?.name === 'AbortError'
    await sessions.close()
    if (!settings.dropsSlot || !isStopped || settings.snapshotMode === 'initial_only') return
    const last = new Sessions(this.#context, settings)
    try {
      const connection = await last.open()
      await last.endOthers(connection)
      await dropSlot(connection, settings)
    } catch (error) {
      this.#context.logger.warn({}, `slot ${settings.slot} is not dropped: ${errorText(error)}`)
    } finally {
      await last.close()
    }
  }

  readonly #fail = (error: unknown): void => {
    this.#failure ??= error
    this.#interrupt?.()
  }

  async *#run(plan: Plan): AsyncGenerator<Batch, void> {
    const source = this.#source
    const { sessions, progress } = source
    const { connection, replication, stored, willRead } = plan
    if (replication === undefined) {
      if (willRead) {
        const start = { lsn: plan.state.lsn }
        yield* (await SnapshotReader.open(source, connection, start, stored)).batches()
      }
      await sessions.close()
      return progress.enter('done')
    }
    const offset = yield* this.#begin(plan, replication)
    progress.enter('streaming')
    const slot = willRead ? await sessions.open({ isReplication: true }) : replication
    const catalog = new Catalog(willRead ? await sessions.open() : connection)
    this.#replication = new Replication(source, slot, offset.lsn)
    if (stored !== undefined) this.#replication.acknowledge(stored.lsn)
    yield* new ChangeStream(source, catalog, this.#replication, offset).batches()
  }

  /** Creates the slot and reads the tables, as far as needed. Returns where the changes begin. */
  async *#begin(plan: Plan, replication: Connection): AsyncGenerator<Batch, Offset> {
    const source = this.#source
    const { connection, stored, willRead, slotLsn } = plan
    const watch = () =>
      monitor(source, () => this.#replication?.hasStarted ?? false).catch(this.#fail)
    if (!willRead && slotLsn !== undefined) {
      watch()
      return stored ?? { lsn: slotLsn }
    }
    source.progress.enter('waiting for open transactions')
    const start = await createSlot(
      replication,
      slotLsn === undefined ? source.settings.slot : undefined,
    )
    watch()
    if (!willRead) {
      yield { records: [], offset: { lsn: start.lsn } }
      return { lsn: start.lsn }
    }
    const reader = await SnapshotReader.open(source, connection, start, stored)
    await replication.close()
    return yield* reader.batches()
  }
}
