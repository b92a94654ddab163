import { ErrorCode } from '#protocol'
import type { IdlePartition } from '../../src/broker/replica/change-notifier.ts'
import { PartitionFetch } from '../../src/broker/replica/fetch/partition-fetch.ts'
import { FollowedPartition } from '../../src/broker/replica/follower/followed-partition.ts'
import type { Partition } from '../../src/broker/replica/partition.ts'
import type { ReplicaManager } from '../../src/broker/replica/replica-manager.ts'
import type { SimBroker } from './broker.ts'
import type { World } from './world.ts'

const LOOK_MS = 100

/**
 * Takes the full look that fetch sessions save: at each partition that is idle in one, on leaders and
 * followers. A log reports its progress at the end of a turn, so only what two looks in a row find
 * ends the run.
 */
export class IdleWatch {
  /** The number of looks at idle partitions so far. */
  looks = 0
  #suspects = new Set<IdlePartition>()

  async run(world: World, brokers: readonly SimBroker[], isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      await world.sleep(LOOK_MS)
      const suspects = new Set<IdlePartition>()
      for (const { context, name } of brokers) {
        for (const partition of context?.replicas.partitions() ?? []) {
          for (const idle of partition.changes.idle) {
            this.looks++
            const news = newsOf(idle, partition, context!.replicas)
            if (news === undefined) continue
            suspects.add(idle)
            const where = `${partition.topic}-${partition.index} on ${name}`
            if (this.#suspects.has(idle)) world.fail(new Error(`idle-is-quiet: ${where}: ${news}`))
          }
        }
      }
      this.#suspects = suspects
    }
  }
}

function newsOf(idle: IdlePartition, partition: Partition, replicas: ReplicaManager) {
  const facts =
    idle instanceof PartitionFetch
      ? factsOfLeader(idle, partition, replicas)
      : idle instanceof FollowedPartition
        ? factsOfFollower(idle, partition)
        : { 'a follower that can lag': partition.leaderState.remote?.isSettled === false }
  return Object.entries(facts).find(([, isNews]) => isNews)?.[0]
}

function factsOfLeader(target: PartitionFetch, partition: Partition, replicas: ReplicaManager) {
  const { log, highWatermark, leaderState } = partition
  const { fetchOffset, currentLeaderEpoch, idleFollower: follower } = target
  const refusal = partition.refusal(currentLeaderEpoch, follower ? 'follower' : 'client')
  const ofAll = {
    // Without the controller, each request of a consumer looks at all partitions.
    'an error': refusal !== ErrorCode.NONE && (follower !== undefined || replicas.isInTouch),
    records: fetchOffset < (follower ? log.writtenOffset : highWatermark),
    'an offset out of range': fetchOffset > log.logEndOffset,
    'a new high watermark': target.sentHighWatermark !== highWatermark,
    'a new log start': target.sentLogStartOffset !== log.logStartOffset,
  }
  if (follower === undefined) return ofAll
  const { remote } = leaderState
  return {
    ...ofAll,
    'a new cleaned offset': target.sentCleanedOffset !== remote?.cleanedOffset,
    'a follower outside the ISR': !remote?.inSync.includes(follower.brokerId),
    'the state of another epoch': remote?.find(follower.brokerId) !== follower,
    'other offsets of the follower':
      follower.durableOffset !== target.durableOffset ||
      follower.logStartOffset !== target.logStartOffset ||
      follower.cleanedOffset !== target.cleanedOffset,
  }
}

function factsOfFollower(followed: FollowedPartition, partition: Partition) {
  return {
    'another role': !followed.isCurrent,
    'a new position': !followed.lacksRoom && followed.isNews,
    'a log that is being changed': partition.changing !== undefined,
    'an unsynced log': !partition.isDurable,
  }
}
