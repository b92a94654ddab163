/**
 * A server that is restored from a snapshot of its volume keeps its timeline and its slot, and
 * writes other changes at positions that the offset has passed. After a crash the slot is behind
 * too, so only the log can tell: the last transaction that was sent comes again, or it does not.
 */
import { isDeepStrictEqual } from 'node:util'
import type { Clock } from '../../../../env/env.ts'
import { RetriableError } from '../../errors.ts'
import type { Connection } from '../connection.ts'
import type { LastSent, Offset } from './offset.ts'
import { lsnText, type Message } from './pgoutput.ts'
import { Replication } from './replication.ts'
import type { ServerState } from './server-state.ts'
import type { Settings } from './settings.ts'
import type { Resumption } from './timelines.ts'

export type Begin = Extract<Message, { kind: 'begin' }>

interface Means {
  /** The task's connection for replication. It is closed if the slot has to be read. */
  readonly replication: Connection
  readonly settings: Settings
  readonly clock: Clock
}

export function commitOf({ commitLsn, id, us }: Begin): NonNullable<LastSent['commit']> {
  return { lsn: commitLsn, id: `${id} ${us}` }
}

/** Returns `last_sent`, unless the offset has been moved or the publication is another one. */
export function lastSentOf({ last_sent: sent, lsn }: Offset, { publication }: Settings) {
  return sent?.to === lsn && sent.publication === publication ? sent : undefined
}

/** Moves an offset back to where the server's log is known to be the one that was sent. */
export async function afterRestore(
  means: Means,
  state: ServerState,
  resumed: Resumption,
): Promise<Resumption> {
  const { offset } = resumed
  const slotLsn = state.slot?.confirmedLsn ?? Infinity
  if (resumed.gap !== undefined || state.slot?.isLost || slotLsn > offset.lsn) return resumed
  const sent = lastSentOf(offset, means.settings)
  const commit = sent?.commit
  const isShorter = offset.lsn > state.lsn
  const lacksCommit = commit !== undefined && commit.lsn >= state.lsn
  // After a crash, a standby replays its log from an earlier position.
  if (state.isStandby && (isShorter || lacksCommit)) {
    throw new RetriableError(`The standby has not replayed its log up to ${lsnText(offset.lsn)}`)
  }
  // `gapOf` reports these two, and the task takes a snapshot or fails.
  if (isShorter && (slotLsn > state.lsn || means.settings.snapshotMode === 'when_needed'))
    return { ...resumed, hasDiverged: true }
  const lsn = Math.min(offset.lsn, Math.max(slotLsn, sent?.from ?? Infinity))
  const isInDoubt = commit !== undefined && commit.lsn >= slotLsn
  const isLost = lsn > state.lsn || lacksCommit || (isInDoubt && !(await comesAgain(means, commit)))
  const { transaction: _, last_sent: __, ...rest } = offset
  if (isLost) {
    return { ...resumed, hasDiverged: true, offset: { ...rest, lsn: slotLsn, event_lsn: slotLsn } }
  }
  // The log had nothing to send after that transaction, but a restored one may.
  const last_sent = sent && { ...sent, to: lsn }
  return { ...resumed, offset: { ...offset, lsn, ...(last_sent && { last_sent }) } }
}

/** Reads the slot from this commit on. It acknowledges nothing, so the slot stays where it is. */
async function comesAgain(means: Means, commit: NonNullable<LastSent['commit']>): Promise<boolean> {
  const connection = means.replication
  try {
    const replication = await Replication.start(means, connection, commit.lsn)
    for (;;) {
      for (const message of await replication.take(1, true)) {
        if (message.kind === 'begin') return isDeepStrictEqual(commitOf(message), commit)
        if (message.kind === 'keepalive' && message.lsn > commit.lsn) return false
      }
    }
  } finally {
    await connection.close()
  }
}
