import { ErrorCode } from '#protocol'
import type { Log } from '../../log/log.ts'
import type { PartitionImage } from '../../metadata/image.ts'
import { RECOVERED, RECOVERING } from '../../metadata/partition-alteration.ts'
import type { Replication } from '../replication.ts'

const ASK_AGAIN_MS = 500

/** Reports whether the log has reached a new epoch already, in a history that the metadata lacks. */
export function hasUsedEpoch(log: Log, leaderEpoch: number): boolean {
  return log.latestEpoch > leaderEpoch || log.epochAt(log.logEndOffset - 1) === leaderEpoch
}

/**
 * Asks the controller for a leader epoch above `usedEpoch`, for as long as `isWanted`. A
 * controller of a release that gives none leads to `onIgnored`.
 */
export function askForUnusedEpoch(
  { isrChanges, events, clock }: Replication,
  partition: { readonly topic: string; readonly topicId: string; readonly index: number },
  { leaderEpoch, partitionEpoch, inSyncReplicas, recovering }: PartitionImage,
  {
    usedEpoch,
    isWanted,
    onIgnored,
  }: { usedEpoch: number; isWanted(): boolean; onIgnored?(): void },
): void {
  const { topicId, index } = partition
  const alteration = {
    ...{ topicId, index, leaderEpoch, partitionEpoch, usedEpoch },
    newIsr: inSyncReplicas.map((brokerId) => ({ brokerId, brokerEpoch: -1 })),
    recoveryState: recovering ? RECOVERING : RECOVERED,
  }
  const ask = (): void =>
    isrChanges.submit({
      alteration,
      isWanted,
      onResponse: ({ errorCode }) => {
        if (!isWanted() || errorCode === ErrorCode.NEW_LEADER_ELECTED) return
        if (errorCode === ErrorCode.NONE) onIgnored?.()
        else clock.after(ASK_AGAIN_MS, ask)
      },
    })
  events.add(
    'warn',
    partition,
    {},
    'partitions have records of a later leader epoch than their own',
  )
  ask()
}
