/** Writes a batch of which some records do not fit, and finds those. */
import type { SinkRecord } from '../../data/record.ts'
import { DataError } from '../../errors.ts'
import type { SinkContext } from '../../plugins/task.ts'
import type { Connection } from '../connection.ts'
import { execute, queriesOf } from './execute.ts'
import { classifyError, Refusal } from './refusals.ts'
import { changesOf, isMismatch, type RowMismatch, type TranslatedRecord } from './translator.ts'

export interface Bisected {
  /** The entries that were written or skipped. */
  readonly done: readonly TranslatedRecord[]
  readonly unmatched: number
  /** The error of a record that fails the task, and the unwritten records from that one on. */
  readonly stop?: { readonly error: unknown; readonly left: readonly SinkRecord[] }
}

/** This SQL checks the deferred constraints while a part of the batch can still be rolled back. */
const CHECK = 'set constraints all immediate; set constraints all deferred'

/**
 * Writes the entries in parts, in the open transaction. A part is halved after a refusal and
 * doubled after a success. So a bad record costs a few statements, or one if all are bad.
 */
export async function bisect(
  context: Pick<SinkContext, 'reject'>,
  connection: Connection,
  entries: readonly TranslatedRecord[],
  maxRows: number,
): Promise<Bisected> {
  const done: TranslatedRecord[] = []
  const rejections: Promise<PromiseSettledResult<void>[]>[] = []
  let unmatched = 0
  let size = entries.length
  await connection.query('set constraints all deferred; savepoint part')
  for (let at = 0; at < entries.length;) {
    const part = partOf(entries, at, size)
    const outcome = part.length === 0 ? undefined : await attempt(connection, part, maxRows)
    if (typeof outcome === 'number') {
      unmatched += outcome
      for (const entry of part) done.push(entry)
      at += part.length
      size = Math.max(size, part.length * 2)
      continue
    }
    if (part.length > 1) {
      size = Math.ceil(part.length / 2)
      continue
    }
    const entry = entries[at]
    if (entry === undefined) break
    const rejection = Promise.allSettled([context.reject(entry.record, errorOf(entry, outcome))])
    // The first rejection shows whether errors are tolerated. Later ones are awaited together.
    const [first] = rejections.length === 0 ? await rejection : []
    if (first?.status === 'rejected') {
      const left = entries.slice(at).map(({ record }) => record)
      return { done, unmatched, stop: { error: first.reason, left } }
    }
    rejections.push(rejection)
    at++
  }
  for (const [result] of await Promise.all(rejections)) {
    if (result?.status === 'rejected') throw result.reason
  }
  return { done, unmatched }
}

/** Returns up to `size` entries, and stops before a record that is known not to fit. */
function partOf(
  entries: readonly TranslatedRecord[],
  from: number,
  size: number,
): TranslatedRecord[] {
  const part: TranslatedRecord[] = []
  for (
    let entry = entries[from];
    entry && part.length < size;
    entry = entries[from + part.length]
  ) {
    if (isMismatch(entry.outcome)) break
    part.push(entry)
  }
  return part
}

async function attempt(
  connection: Connection,
  part: readonly TranslatedRecord[],
  maxRows: number,
): Promise<number | Refusal> {
  const [written, checked] = await Promise.allSettled([
    execute(connection, queriesOf(part, maxRows)),
    connection.query(CHECK),
  ])
  if (written.status === 'fulfilled' && checked.status === 'fulfilled') {
    await connection.query('release savepoint part; savepoint part')
    return written.value
  }
  const error =
    written.status === 'rejected'
      ? written.reason
      : classifyError(checked.status === 'rejected' && checked.reason, undefined)
  if (!(error instanceof Refusal)) throw error
  await connection.query('rollback to savepoint part')
  return error
}

function errorOf(entry: TranslatedRecord, refusal: Refusal | undefined): DataError {
  const { table, reason }: Omit<RowMismatch, 'kind'> = isMismatch(entry.outcome)
    ? entry.outcome
    : { table: changesOf([entry])[0]?.table.sql, reason: refusal?.message ?? '' }
  return new DataError(table === undefined ? `${reason}.` : `table ${table}: ${reason}.`)
}
