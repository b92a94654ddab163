/** Writes a batch and its offsets in one transaction. */
import { type Position, partitionKey } from '../../../../client/topic-partition.ts'
import { pause } from '../../../../env/pause.ts'
import type { SinkRecord } from '../../data/record.ts'
import type { SinkContext } from '../../plugins/task.ts'
import type { Connection } from '../connection.ts'
import { sqlStateOf } from '../failures.ts'
import { bisect } from './bisect.ts'
import { Draft, type Ready } from './draft.ts'
import { execute, queriesOf } from './execute.ts'
import type { Ordered } from './key-changes.ts'
import type { Offsets } from './offsets.ts'
import type { Options } from './options.ts'
import type { Progress } from './progress.ts'
import { classifyError, Refusal } from './refusals.ts'
import { inTransaction } from './session.ts'
import { TargetTables } from './targets.ts'
import { Tombstones } from './tombstones.ts'
import { isChange, isMismatch, type TranslatedRecord, Translator } from './translator.ts'
import { requireTolerated } from './warnings.ts'

export interface Prepared {
  /** Returns the records, which are needed only if the queries are missing or fail. */
  readonly ordered: () => Promise<Ordered>
  readonly positions: readonly Position[]
  /** The queries of the batch, if all its records fit the cached tables. */
  readonly ready: Ready | undefined
}

export interface Written {
  readonly positions: readonly Position[]
  /** An error that fails the task. The records before the one that caused it are stored. */
  readonly failure?: { readonly error: unknown }
}

/** After this many deadlocks, the task starts again. */
const MAX_DEADLOCKS = 3
/** This pause lets the other transaction of a deadlock take the rows that it has waited for. */
const DEADLOCK_PAUSE_MS = 200
const DEADLOCK = /^40/
/** The SQLSTATEs that a changed, dropped or replaced table causes. */
const OUTDATED = /^(42|0A|3F)/

export class Writer {
  readonly #context: SinkContext
  readonly #connection: Connection
  readonly #offsets: Offsets
  readonly #targets: TargetTables
  readonly #tombstones: Tombstones
  readonly #translator: Translator
  readonly #progress: Progress
  readonly #options: Options

  constructor(
    context: SinkContext,
    connection: Connection,
    offsets: Offsets,
    options: Options,
    progress: Progress,
  ) {
    this.#context = context
    this.#connection = connection
    this.#offsets = offsets
    this.#progress = progress
    this.#targets = new TargetTables(context, connection, options, this.#progress.warn)
    this.#tombstones = new Tombstones(options, (topic) =>
      this.#progress.warnOfTopic(topic, 'lostDelete'),
    )
    this.#translator = new Translator(this.#targets, options, this.#tombstones)
    this.#options = options
  }

  /** Converts a batch. It sends nothing, so it can run while the server writes the batch before. */
  prepare(ordered: Ordered, positions: readonly Position[]): Prepared {
    const entries = this.#translator.withKnownTables(ordered)
    return { ordered: async () => ordered, positions, ready: entries && this.#readyOf(entries) }
  }

  draft(): Draft | undefined {
    if (this.#targets.areStale) return undefined
    return new Draft(this.#translator, this.#targets, this.#options.batchSize)
  }

  /** Writes a batch, and calls `onSent` once its statements have been sent to the server. */
  async write(batch: Prepared, onSent: () => void): Promise<Written> {
    for (let attempt = 1; ; attempt++) {
      try {
        const written = await this.#attempt(batch, onSent)
        this.#tombstones.forget(written.positions)
        return written
      } catch (error) {
        if (attempt === MAX_DEADLOCKS || !DEADLOCK.test(sqlStateOf(error) ?? '')) throw error
        await pause(this.#context.clock, DEADLOCK_PAUSE_MS)
      }
    }
  }

  async #attempt({ ordered, positions, ready }: Prepared, onSent: () => void): Promise<Written> {
    try {
      if (ready && (await this.#writeWhole(ready, positions, onSent))) return { positions }
    } catch (error) {
      if (!OUTDATED.test(sqlStateOf(error) ?? '')) throw error
    }
    const entries = await this.#translator.withCurrentTables(await ordered())
    const mayFit = ready === undefined && !entries.some(({ outcome }) => isMismatch(outcome))
    if (mayFit && (await this.#writeWhole(this.#readyOf(entries), positions, onSent)))
      return { positions }
    return this.#writeInParts(entries, positions)
  }

  #readyOf(entries: readonly TranslatedRecord[]): Ready {
    return { entries, queries: queriesOf(entries, this.#options.batchSize) }
  }

  #checkTruncates(entries: Ready['entries']): void {
    if (this.#progress.partitionedTopics.size === 0) return
    for (const { outcome } of entries) {
      if (!isChange(outcome) || !this.#progress.isUnordered(outcome)) continue
      const fact = `The topic ${outcome.truncatedBy} has several partitions, so its truncate of ${outcome.table.sql} may remove later rows, or leave earlier ones.`
      requireTolerated(this.#options, 'unorderedTruncate', fact)
    }
  }

  /** Resolves to false if the server refuses a row. */
  async #writeWhole(
    ready: Ready,
    positions: readonly Position[],
    onSent: () => void,
  ): Promise<boolean> {
    this.#checkTruncates(ready.entries)
    try {
      const unmatched = await inTransaction(this.#connection, async () => {
        await this.#offsets.advance(positions)
        const executed = execute(this.#connection, ready.queries)
        onSent()
        return executed
      })
      this.#offsets.committed(positions)
      this.#progress.add(ready.entries, unmatched, ready.unlisted)
      return true
    } catch (error) {
      // A deferred constraint is checked only by the commit.
      if (error instanceof Refusal || classifyError(error, undefined) instanceof Refusal)
        return false
      throw error
    }
  }

  async #writeInParts(
    entries: readonly TranslatedRecord[],
    all: readonly Position[],
  ): Promise<Written> {
    this.#checkTruncates(entries)
    const { bisected, positions } = await inTransaction(this.#connection, async () => {
      // Check the fence first, or a fenced worker would take its successor's rows for duplicates.
      await this.#offsets.advance(this.#offsets.current(all))
      const bisected = await bisect(
        this.#context,
        this.#connection,
        entries,
        this.#options.batchSize,
      )
      const positions = before(bisected.stop?.left ?? [], all)
      await this.#offsets.advance(positions)
      return { bisected, positions }
    })
    this.#offsets.committed(positions)
    this.#progress.add(bisected.done, bisected.unmatched)
    return bisected.stop ? { positions, failure: bisected.stop } : { positions }
  }
}

/** Returns the positions, each moved back to its partition's first record in `left`. */
function before(left: readonly SinkRecord[], positions: readonly Position[]): Position[] {
  const first = new Map(
    left.toReversed().map(({ origin }) => [partitionKey(origin), origin.offset]),
  )
  return positions.map((each) => ({
    ...each,
    offset: first.get(partitionKey(each)) ?? each.offset,
  }))
}
