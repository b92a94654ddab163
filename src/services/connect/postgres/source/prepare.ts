import { isDeepStrictEqual } from 'node:util'
import type { Clock } from '../../../../env/env.ts'
import { pause } from '../../../../env/pause.ts'
import { ConnectError } from '../../errors.ts'
import type { SourceOffset } from '../../plugins/task.ts'
import type { Connection } from '../connection.ts'
import { sqlStateOf } from '../failures.ts'
import { ALL_AGAIN, NOTHING_SENT, type Offset, type Snapshot, storedOffsetOf } from './offset.ts'
import type { Progress } from './progress.ts'
import { findPublication, isNewerThanSlot, preparePublication } from './publication.ts'
import { adviceOf } from './remedies.ts'
import { setReplicaIdentities } from './replica-identity.ts'
import { checkServer, gapError, gapOf, type ServerState, stateOf } from './server-state.ts'
import type { Sessions } from './sessions.ts'
import type { Settings } from './settings.ts'
import { dropSlot } from './slot.ts'
import { checkReadable, snapshotTablesOf } from './tables.ts'

export interface StartPlan {
  readonly connection: Connection
  /** The connection for replication, or undefined with snapshot.mode=initial_only. */
  readonly replication: Connection | undefined
  readonly state: ServerState
  /** The offset to resume from, or undefined to begin anew. */
  readonly stored: Offset | undefined
  /** Whether a snapshot comes first. */
  readonly willRead: boolean
  /** The confirmed position of the slot, or undefined if the slot must be created. */
  readonly slotLsn: number | undefined
  /** Whether changes may be lost between what earlier tasks have sent and this start. */
  readonly skipsChanges?: boolean
}

/** A start waits this long for the slot, which a connector that was just deleted still holds. */
const [RELEASE_ROUNDS, RELEASE_ROUND_MS] = [20, 100]

/** Checks the server and plans the start. It fails before a slot exists, which would retain WAL. */
export async function prepare(
  sessions: Sessions,
  settings: Settings,
  progress: Progress,
  clock: Clock,
  { offsets, hasRun }: { readonly offsets: readonly SourceOffset[]; readonly hasRun: boolean },
): Promise<StartPlan> {
  const { snapshotMode: mode } = settings
  let stored = storedOffsetOf(settings.prefix, offsets)
  const connection = await sessions.open()
  await sessions.endOthers(connection)
  let state = await stateOf(connection, settings)
  for (let round = 0; round < RELEASE_ROUNDS && state.slot?.pid; round++) {
    await pause(clock, RELEASE_ROUND_MS)
    state = await stateOf(connection, settings)
  }
  checkServer(state, settings, stored === undefined)
  if (mode === 'initial_only') {
    const willRead = stored === undefined || stored.snapshot !== undefined
    return { connection, replication: undefined, state, stored, willRead, slotLsn: undefined }
  }
  const replication = await openReplication(sessions, settings)
  const reached = gapOf(state, stored, settings) === undefined ? stored : undefined
  if (mode === 'always' && !stored?.snapshot) stored = undefined
  // A user who asks for all tables again needs no reset after the loss of the slot or publication.
  const isAskedFor = isDeepStrictEqual(stored?.snapshot, ALL_AGAIN)
  if (isAskedFor && !(reached && (await findPublication(connection, settings)))) stored = undefined
  let slotLsn = state.slot?.confirmedLsn ?? undefined
  const gap = gapOf(state, stored, settings)
  if (gap !== undefined) {
    const isExpected = settings.dropsSlot && state.slot === null
    if (stored !== undefined && mode !== 'when_needed' && !isExpected) throw gapError(gap)
    const text = `${gap}. The connector has begun anew, and deletes may be missing.`
    progress.warn(adviceOf(settings.slot, text))
    if (state.slot?.isLost) {
      await dropSlot(connection, settings)
      slotLsn = undefined
    }
    stored = undefined
  }
  const willRead = mode !== 'no_data' && (stored === undefined || stored.snapshot !== undefined)
  // Without a snapshot, the changes that a slot has kept are sent, and need the publication.
  const isNew = stored === undefined && (willRead || slotLsn === undefined)
  await setReplicaIdentities(connection, settings)
  const tables = await preparePublication(connection, settings, { isNew, willRead })
  if (willRead) checkReadable(snapshotTablesOf(tables, settings, stored?.snapshot?.only), settings)
  let skipsChanges =
    !settings.dropsSlot && (gap !== undefined || slotLsn === undefined || (isAskedFor && !reached))
  if (willRead && stored === undefined && slotLsn !== undefined) {
    const isUnsure = await isNewerThanSlot(connection, settings)
    if (isUnsure) {
      const text =
        `The publication ${settings.publication} may be newer than the changes in the slot, so ` +
        'deletes from before this snapshot may be missing.'
      progress.warn(adviceOf(settings.publication, text))
    }
    // Servers before version 18 fail at a change from before the publication.
    if (!isUnsure || state.version >= 180_000) {
      const snapshot: Snapshot = hasRun ? ALL_AGAIN : { all_deletes: true, ...NOTHING_SENT }
      stored = { lsn: slotLsn, ...reached, snapshot }
    } else skipsChanges = true
  }
  return { connection, replication, state, stored, willRead, slotLsn, skipsChanges }
}

async function openReplication(sessions: Sessions, { server }: Settings): Promise<Connection> {
  try {
    return await sessions.open({ isReplication: true })
  } catch (error) {
    if (sqlStateOf(error) !== '42501') throw error
    throw new ConnectError(
      `${server.user} may not read changes. Give it the attribute REPLICATION, or grant it ` +
        "your provider's role for replication.",
    )
  }
}
