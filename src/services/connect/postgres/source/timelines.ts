/**
 * A promoted standby begins a new timeline where its copy of the log ends. Beyond that point, the
 * same position means other changes on the old timeline and on the new one.
 */
import type { Connection } from '../connection.ts'
import { sqlStateOf } from '../failures.ts'
import type { Offset } from './offset.ts'
import { lsnOf } from './pgoutput.ts'

export interface Timeline {
  readonly id: number
  /** The position at which it has begun, or 0 for the first that the server knows. */
  readonly lsn: number
}

export interface Resumption {
  /** The offset as far as the server's log has it. */
  readonly offset: Offset
  /** Whether the offset is from before a promotion. */
  readonly isPromoted: boolean
  /** Whether events may show changes that the server does not have. */
  readonly hasDiverged: boolean
  /** Why no position in the server's log follows the offset, if so. */
  readonly gap?: string
}

const NO_FILE = '58P01'

/** Resolves to the timelines that the server's log consists of. The last is the present one. */
export async function readTimelines(replication: Connection): Promise<Timeline[]> {
  const [system] = await replication.query('IDENTIFY_SYSTEM')
  const id = Number(system?.['timeline'])
  if (id === 1) return [{ id, lsn: 0 }]
  const [file] = await replication
    .query(`TIMELINE_HISTORY ${id}`)
    .catch((error: unknown) => (sqlStateOf(error) === NO_FILE ? [] : Promise.reject(error)))
  // Each line of the file has an earlier timeline, and the position at which that has ended.
  const timelines: Timeline[] = []
  let lsn = 0
  for (const line of file?.['content']?.split('\n') ?? []) {
    const [earlier = '', end = ''] = line.trim().split(/\s+/)
    if (!/^\d+$/.test(earlier)) continue
    timelines.push({ id: Number(earlier), lsn })
    lsn = lsnOf(end)
  }
  return [...timelines, { id, lsn }]
}

/** Returns the position before which all that an offset counts as sent has committed. */
export function endOf({ lsn, transaction }: Offset): number {
  return transaction ? Math.max(lsn, transaction.commit_lsn + 1) : lsn
}

/** Moves an offset back to where the server's log has left its timeline. */
export function resumptionOf(
  stored: Offset,
  timelines: readonly Timeline[],
  slotLsn: number | undefined,
): Resumption {
  const { timeline, timeline_lsn: beginLsn, transaction, last_sent, ...rest } = stored
  const endAt = (at: number) => timelines[at + 1]?.lsn ?? Infinity
  const at = timelines.findIndex(({ id, lsn }, index) => {
    // Without a timeline, it may be on any that the slot has not left. The first skips nothing.
    if (timeline === undefined) return endAt(index) >= (slotLsn ?? Infinity)
    // Two standbys of one primary can give their timelines the same number.
    return id === timeline && (!lsn || !beginLsn || lsn === beginLsn)
  })
  if (at === -1) {
    const gap = `The server's log lacks timeline ${timeline} of the stored offset, as after a restore or the promotion of another standby`
    return { offset: stored, isPromoted: false, hasDiverged: true, gap }
  }
  const endLsn = endAt(at)
  const eventLsn = stored.event_lsn ?? endOf(stored)
  const offset = {
    ...rest,
    lsn: Math.min(stored.lsn, endLsn),
    event_lsn: Math.min(eventLsn, endLsn),
    ...(transaction && transaction.commit_lsn < endLsn && { transaction }),
    ...(last_sent && (last_sent.commit?.lsn ?? 0) < endLsn && { last_sent }),
  }
  return { offset, isPromoted: endLsn < Infinity, hasDiverged: eventLsn > endLsn }
}
