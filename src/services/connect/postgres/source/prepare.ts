import { isDeepStrictEqual } from 'node:util'
import type { Clock } from '../../../../env/env.ts'
import { pause } from '../../../../env/pause.ts'
import { ConnectError, RetriableError } from '../../errors.ts'
import type { SourceOffset } from '../../plugins/task.ts'
import type { Connection } from '../connection.ts'
import { sqlStateOf } from '../failures.ts'
import { ALL_AGAIN, NOTHING_SENT, type Offset, type Snapshot, storedOffsetOf } from './offset.ts'
import type { Progress } from './progress.ts'
import { findPublication, isNewerThanSlot, preparePublication } from './publication.ts'
import { adviceOf } from './remedies.ts'
import { setReplicaIdentities } from './replica-identity.ts'
import { afterRestore } from './restores.ts'
import {
  checkServer,
  gapError,
  gapOf,
  hasFailoverSlots,
  type ServerState,
  stateOf,
} from './server-state.ts'
import type { Sessions } from './sessions.ts'
import type { Settings } from './settings.ts'
import { dropSlot, enableFailover } from './slot.ts'
import { checkReadable, snapshotTablesOf } from './tables.ts'
import { type Resumption, readTimelines, resumptionOf, type Timeline } from './timelines.ts'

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
  /** Whether earlier tasks may have sent changes that the database has lost. */
  readonly hasDiverged?: boolean
  /** The timeline of the changes. Undefined on a standby, where it can change at any time. */
  readonly timeline?: Timeline | undefined
  /** Whether the slot is a failover slot, or must be created as one. */
  readonly isFailover?: boolean
}

/** What earlier tasks of the connector have stored. */
interface Earlier {
  readonly offsets: readonly SourceOffset[]
  readonly hasRun: boolean
  readonly hadFailoverSlot: boolean
}

/** A start waits this long for the slot, which a connector that was just deleted still holds. */
const [RELEASE_ROUNDS, RELEASE_ROUND_MS] = [20, 100]

/** Providers such as Amazon RDS grant a role in place of the attribute. */
const MAY_REPLICATE = `
  select from pg_roles where rolname = session_user and (rolsuper or rolreplication)
    or rolname like '%replication%' and pg_has_role(oid, 'member')`

/** Checks the server and plans the start. It fails before a slot exists, which would retain WAL. */
export async function prepare(
  sessions: Sessions,
  settings: Settings,
  progress: Progress,
  clock: Clock,
  { offsets, hasRun, hadFailoverSlot }: Earlier,
): Promise<StartPlan> {
  const stored = storedOffsetOf(settings.prefix, offsets)
  const connection = await sessions.open()
  await sessions.endOthers(connection)
  let state = await stateOnceReleased(connection, settings, clock)
  checkServer(state, settings, stored === undefined)
  if (settings.snapshotMode === 'initial_only') {
    const willRead = stored === undefined || stored.snapshot !== undefined
    return { connection, replication: undefined, state, stored, willRead, slotLsn: undefined }
  }
  let replication = await openReplication(sessions, connection)
  // A failover may have come between the two logins. The server that sends the changes counts.
  state = await stateOf(replication, settings)
  checkServer(state, settings, stored === undefined)
  const timelines = await readTimelines(replication)
  let resumed = stored && resumptionOf(stored, timelines, state.slot?.confirmedLsn ?? undefined)
  resumed &&= await afterRestore({ replication, settings, clock }, state, resumed)
  if (replication.isClosed) {
    // The task has one such connection at a time, since the server may have no spare WAL sender.
    await stateOnceReleased(connection, settings, clock)
    replication = await openReplication(sessions, connection)
    if (!isDeepStrictEqual(await readTimelines(replication), timelines))
      throw new RetriableError('PostgreSQL has had a failover while the task was starting')
  }
  const start = await planStart(connection, settings, progress, state, { resumed, hasRun })
  const isWanted = settings.isFailover || (state.slot?.isFailover ?? hadFailoverSlot)
  const isFailover = isWanted && hasFailoverSlots(state)
  if (isFailover && start.slotLsn !== undefined && !state.slot?.isFailover)
    await enableFailover(replication, settings)
  const timeline = state.isStandby ? undefined : timelines.at(-1)
  const hasDiverged = resumed?.hasDiverged ?? false
  return { connection, replication, state, hasDiverged, timeline, isFailover, ...start }
}

async function stateOnceReleased(connection: Connection, settings: Settings, clock: Clock) {
  for (let round = 0; ; round++) {
    const state = await stateOf(connection, settings)
    if (!state.slot?.pid || round === RELEASE_ROUNDS) return state
    await pause(clock, RELEASE_ROUND_MS)
  }
}

/** Decides where the changes begin and whether a snapshot comes first, and sets the tables up. */
async function planStart(
  connection: Connection,
  settings: Settings,
  progress: Progress,
  state: ServerState,
  { resumed, hasRun }: { resumed: Resumption | undefined; hasRun: boolean },
) {
  const { snapshotMode: mode } = settings
  let stored = resumed?.offset
  const gapAfterOffset = gapOf(state, resumed, settings)
  const reached = gapAfterOffset === undefined ? stored : undefined
  if (mode === 'always' && !stored?.snapshot) stored = undefined
  // A user who asks for all tables again needs no reset after the loss of the slot or publication.
  const isAskedFor = isDeepStrictEqual(stored?.snapshot, ALL_AGAIN)
  if (isAskedFor && !(reached && (await findPublication(connection, settings)))) stored = undefined
  let slotLsn = state.slot?.confirmedLsn ?? undefined
  const gap = stored ? gapAfterOffset : gapOf(state, undefined, settings)
  if (gap !== undefined) {
    const isExpected = settings.dropsSlot && state.slot === null
    if (stored !== undefined && mode !== 'when_needed' && !isExpected) throw gapError(gap)
    const text = `${gap}. The connector has begun anew, and deletes may be missing.`
    progress.warn(adviceOf(settings.slot, text))
    stored = undefined
  }
  // A slot that was copied to a lagging standby can lie beyond its log, and would skip changes.
  if (state.slot?.isLost || (slotLsn ?? 0) > state.lsn) {
    await dropSlot(connection, settings)
    slotLsn = undefined
  }
  const willRead = mode !== 'no_data' && (stored === undefined || stored.snapshot !== undefined)
  // Without a snapshot, the changes that a slot has kept are sent, and need the publication.
  const isNew = stored === undefined && (willRead || slotLsn === undefined)
  await setReplicaIdentities(connection, settings)
  const tables = await preparePublication(connection, settings, {
    isNew,
    willRead,
    version: state.version,
  })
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
  return { stored, willRead, slotLsn, skipsChanges }
}

async function openReplication(sessions: Sessions, connection: Connection): Promise<Connection> {
  const { user, host, port } = connection.server
  const denied = () =>
    new ConnectError(
      `${user} may not read changes. Give it the attribute REPLICATION, or grant it ` +
        "your provider's role for replication.",
    )
  // PgBouncer hides why a login for replication has failed, and delays other logins after it.
  if (connection.isPooled && (await connection.query(MAY_REPLICATE)).length === 0) throw denied()
  try {
    return await sessions.open({ isReplication: true })
  } catch (error) {
    const code = sqlStateOf(error)
    if (code === '42501') throw denied()
    // A pooler refuses the parameter for replication, or ignores it.
    if (code !== '0A000' && code !== '42601') throw error
    throw new ConnectError(
      `The pooler at ${host}:${port} does not pass replication on, as PgBouncer does from 1.23. ` +
        'Set database.hostname and database.port to the address of PostgreSQL itself.',
    )
  }
}
