import type { Timer } from '../../../../env/env.ts'
import { pause } from '../../../../env/pause.ts'
import { RetriableError } from '../../errors.ts'
import { LOCKED, sqlStateOf } from '../failures.ts'
import type { SourceContext } from './context.ts'
import { findPublication, missingPublication } from './publication.ts'
import { gapError, gapOf, stateOf } from './server-state.ts'
import { warningsOfStandbys } from './standby-warnings.ts'
import { warningsOf } from './table-warnings.ts'
import { listTables } from './tables.ts'

const INTERVAL_MS = 2_000
/** The tables are checked again after this many times as long as that took, or half a minute. */
const [TABLES_PAUSE_FACTOR, MAX_TABLES_PAUSE_MS] = [50, 30_000]
/** The slot's figures are removed after this time, since a query may hang. */
const FIGURES_LIFETIME_MS = 10_000

/**
 * Shows the lag of the slot and what is amiss with the tables, on the history's connection. Rejects
 * when the task cannot go on, and when its sessions are closed.
 */
export async function monitor(source: SourceContext): Promise<never> {
  const { settings, progress, clock, history } = source
  const { connection } = history
  let expiry: Timer | undefined
  for (let dueMs = -Infinity; ; await pause(clock, INTERVAL_MS)) {
    try {
      const state = await stateOf(connection, settings)
      const { slot, lsn } = state
      const gap = gapOf(state, undefined, settings)
      if (gap !== undefined && settings.snapshotMode !== 'when_needed') throw gapError(gap)
      // The next start finds the cause. After a network failure, the stream may not have noticed.
      if (gap !== undefined || slot === null || slot.pid === null) {
        throw new RetriableError(`PostgreSQL no longer sends the changes of slot ${settings.slot}`)
      }
      progress.show({
        slotLagBytes: Math.max(lsn - (slot.confirmedLsn ?? lsn), 0),
        slotRetainedBytes: Math.max(lsn - (slot.restartLsn ?? lsn), 0),
      })
      progress.warnOf('standbys', warningsOfStandbys(state, settings))
      expiry?.cancel()
      expiry = clock.after(FIGURES_LIFETIME_MS, () =>
        progress.show({ slotLagBytes: null, slotRetainedBytes: null }),
      )
      // Without the publication, PostgreSQL 18 skips all changes and gives only a warning.
      const publication = await findPublication(connection, settings)
      if (publication === undefined) throw missingPublication(settings)
      history.gaps.show(slot.confirmedLsn ?? 0)
      const startMs = clock.monotonicMs()
      if (startMs < dueMs) continue
      dueMs = startMs + MAX_TABLES_PAUSE_MS
      const tables = await listTables(connection, settings)
      progress.warnOf('catalog', warningsOf(tables, publication, settings))
      await history.checkAll(tables, slot.confirmedLsn ?? 0)
      await history.checkGaps()
      dueMs = Math.min(dueMs, startMs + TABLES_PAUSE_FACTOR * (clock.monotonicMs() - startMs))
    } catch (error) {
      if (sqlStateOf(error) === LOCKED) continue
      expiry?.cancel()
      throw error
    }
  }
}
