import { placeIn } from '../../engine/sql-error.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import type { Batch } from '../input/batch.ts'
import type { Stream } from '../input/stream.ts'
import { refuseUnreadable } from '../input/unreadable.ts'
import { valueFailure } from '../workspace.ts'

/** A query fails if more records of one batch do, since each takes several statements to find. */
const MAX_FAILING_RECORDS = 1_000
const LEAST_BATCH_BYTES = 256 * 1024
const FEW_FAILING_RECORDS = 10
const GROWTH = 4

/**
 * The size of the next batch. It starts small, and grows only while few records fail. So a backlog
 * with some failing records stays below `MAX_FAILING_RECORDS`, as it would live.
 */
export class BatchSize {
  bytes: number
  readonly #maxBytes: number

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
    this.bytes = Math.min(LEAST_BATCH_BYTES, maxBytes)
  }

  adapt(batches: readonly Pick<Batch, 'failing' | 'isFull'>[]): void {
    const failing = batches.reduce((sum, batch) => sum + batch.failing, 0)
    let { bytes } = this
    if (failing > FEW_FAILING_RECORDS * GROWTH) bytes = Math.max(LEAST_BATCH_BYTES, bytes / GROWTH)
    else if (failing <= FEW_FAILING_RECORDS && batches.some(({ isFull }) => isFull)) bytes *= GROWTH
    this.bytes = Math.min(Math.ceil(bytes), this.#maxBytes)
  }
}

/**
 * Runs `work` over the batch of a stream. If an expression fails, it halves the batch until it has
 * the records at fault, and adds them to the problems. `at` is the statement's place in `sql`.
 * The first fails the query, unless the script skips such records, or an earlier run has.
 */
export async function findingFailingRecords(
  stream: Stream,
  batch: Batch,
  [sql, at]: readonly [SqlText, number],
  work: () => Promise<void>,
  isReplay = false,
): Promise<void> {
  let failing = 0
  let isNarrowed = false
  const attempt = async (first: number, end: number): Promise<void> => {
    try {
      if (isNarrowed) await stream.narrow(first, end)
      await work()
    } catch (cause) {
      const reason = valueFailure(cause)
      if (reason === undefined) throw cause
      isNarrowed = true
      if (end - first > 1) {
        const middle = (first + end) >> 1
        await attempt(first, middle)
        await attempt(middle, end)
      } else if (++failing > MAX_FAILING_RECORDS) {
        const what = `the statement fails for more than ${MAX_FAILING_RECORDS} records of one batch`
        const advice = 'Guard the expression, as with TRY_CAST or TRY(…)'
        throw sql.errorAt(at, `${what}: ${reason.replace(/\.$/, '')}. ${advice}`, { cause })
      } else if (!batch.problems.has(first)) {
        batch.problems.set(
          first,
          `the statement in line ${placeIn(sql.text, at).line} fails: ${reason}`,
        )
        if (!isReplay) refuseUnreadable(stream.table, batch)
      }
    }
  }
  await attempt(0, batch.count)
  batch.failing += failing
  if (isNarrowed) await stream.narrow()
}
