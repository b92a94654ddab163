import type { Clock } from '../env/env.ts'
import { pause, within } from '../env/pause.ts'
import type { BrokerContext } from './api/request-context.ts'
import type { ClusterBackup } from './backup/cluster-backup.ts'
import type { RemoteLogManager } from './tiered/remote-log-manager.ts'

/** The part of the stop timeout that is kept for the backup, but at most half of it. */
const BACKUP_MS = 3_000
const LEASE_MS = 500
const CATCH_UP_MS = 1_000
const LOOK_MS = 5

interface Parts {
  readonly connectionClock: Clock
  readonly context: BrokerContext
  readonly backup: ClusterBackup | undefined
}

interface Stop {
  readonly startMs: number
  readonly isInOrder: boolean
  readonly hasHandedOver: boolean
}

/**
 * The last work of a broker on its bucket: the records, then the backup, then the lease. It comes
 * after the handover of leadership, which does not wait for it.
 */
export async function leaveBucket(
  remoteLogs: RemoteLogManager,
  { connectionClock: clock, context, backup }: Parts,
  { startMs, isInOrder, hasHandedOver }: Stop,
): Promise<void> {
  const limitMs = context.config.get('ottla.remote.stop.timeout.ms')
  const backupMs = Math.min(BACKUP_MS, limitMs / 2)
  const leftMs = () => startMs + limitMs - clock.monotonicMs()
  // The metadata must first show the handover: this broker may have led for a moment, after another
  // one that stops.
  const untilMs = clock.monotonicMs() + CATCH_UP_MS
  while (hasHandedOver && isBehind(context) && clock.monotonicMs() < untilMs) {
    await pause(clock, LOOK_MS)
  }
  if (isInOrder) await remoteLogs.complete(leftMs() - backupMs)
  // Only the last broker waits longer: a bucket that hangs must not slow a rolling restart.
  const isLast = isInOrder && !(hasHandedOver && inService(context).length > 0)
  await backup?.stop(isLast ? Math.max(backupMs, leftMs()) : backupMs)
  const leaseMs = Math.max(LEASE_MS, Math.min(backupMs, leftMs()))
  await within(clock, leaseMs, remoteLogs.leave(), () => undefined)
}

/** Reports whether the metadata has yet to show this broker fenced, while others serve. */
function isBehind(context: BrokerContext): boolean {
  const { metadata, brokerId } = context
  const isFenced = metadata.current.brokers.get(brokerId)?.fenced ?? true
  return !isFenced && inService(context).some((id) => id !== brokerId)
}

function inService({ metadata }: BrokerContext): number[] {
  return [...metadata.current.brokers.values()].flatMap(
    ({ brokerId, fenced, inControlledShutdown }) =>
      fenced || inControlledShutdown ? [] : brokerId,
  )
}
