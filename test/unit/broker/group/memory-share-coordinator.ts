import { ErrorCode, KafkaError } from '#protocol'
import type {
  SharePartitionKey,
  SharePersister,
  ShareProgress,
} from '../../../../src/broker/group/share/share-requests.ts'

/** An in-memory share coordinator with the functions that the group coordinator uses. */
export class MemoryShareCoordinator implements SharePersister {
  /** Start offsets and epochs by `group:topic:partition`. */
  readonly states = new Map<string, { stateEpoch: number; startOffset: number }>()
  /** If set, deletions fail with this error. */
  failure: KafkaError | undefined

  async initialize(key: SharePartitionKey, stateEpoch: number, startOffset: number): Promise<void> {
    const known = this.states.get(textOf(key))?.stateEpoch ?? 0
    if (stateEpoch < known) throw new KafkaError(ErrorCode.FENCED_STATE_EPOCH)
    if (stateEpoch > known) this.states.set(textOf(key), { stateEpoch, startOffset })
  }

  async read(key: SharePartitionKey): Promise<ShareProgress> {
    const startOffset = this.states.get(textOf(key))?.startOffset ?? -1
    return { leaderEpoch: 0, startOffset, completeCount: 0 }
  }

  async delete(key: SharePartitionKey): Promise<void> {
    if (this.failure !== undefined) throw this.failure
    this.states.delete(textOf(key))
  }
}

function textOf({ groupId, topicId, partition }: SharePartitionKey): string {
  return `${groupId}:${topicId}:${partition}`
}
