import type { TopicImage } from '../../metadata/image.ts'
import { RECOVERED } from '../../metadata/partition-alteration.ts'
import type { Replication } from '../replication.ts'

/**
 * Hands over a partition that this broker leads although it cannot open the log, if a replica with
 * all committed records runs. A refusal is ignored, since each further attempt to open asks again.
 */
export function handOverUnopened(
  { brokerId, eligibleEpoch, isrChanges }: Replication,
  { topicId, partitions }: TopicImage,
  index: number,
  isWanted: () => boolean,
): void {
  const image = partitions[index]
  if (image?.leaderId !== brokerId) return
  const { leaderEpoch, partitionEpoch, inSyncReplicas, elr } = image
  const others = inSyncReplicas.filter((id) => id !== brokerId)
  if (![...others, ...elr].some((id) => eligibleEpoch(id) !== undefined)) return
  const newIsr = others.map((id) => ({ brokerId: id, brokerEpoch: -1 }))
  const change = { newIsr, recoveryState: RECOVERED, lacking: brokerId }
  const alteration = { topicId, index, leaderEpoch, partitionEpoch, ...change }
  isrChanges.submit({ alteration, isWanted, onResponse: () => undefined })
}
