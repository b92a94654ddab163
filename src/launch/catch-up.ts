import type { BrokerContext } from '../broker/api/request-context.ts'
import { hasRole } from '../config/node-roles.ts'

const MAX_EXAMPLES = 3

/**
 * Tells whether a restarted node has caught up, so that a rolling restart may stop the next one.
 * Once it has, it stays ready: otherwise, under a load that makes every node lag on some partition,
 * clients would find no ready node.
 */
export class CatchUp {
  readonly #broker: BrokerContext
  #isDone = false

  constructor(broker: BrokerContext) {
    this.#broker = broker
  }

  /** Returns what the node still lacks, beginning with `unreached`; nothing if it has caught up. */
  whyNot(unreached: readonly string[] = []): readonly string[] {
    if (this.#isDone) return []
    const { behind, hasLeaderless } = this.#replicas()
    const reasons = [
      ...unreached,
      ...(this.#lacksVote() ? ['it has no vote in the quorum yet'] : []),
    ]
    if (behind.length > 0) {
      const examples = behind.slice(0, MAX_EXAMPLES).join(', ')
      reasons.push(
        `replicas that are not in sync yet: ${behind.length}, such as ${examples}${this.#recordsLeft()}`,
      )
    }
    this.#isDone = reasons.length === 0 && !hasLeaderless
    return reasons
  }

  #recordsLeft(): string {
    const lags = this.#broker.replicas.followerLags()
    const count = lags.reduce(
      (sum, { partition, lag }) => sum + (partition.isElectable ? 0 : lag),
      0,
    )
    return count === 0 ? '' : `; records left to copy: ${count}`
  }

  /**
   * Finds this node's replicas that are not in sync. A leaderless partition does not count, since
   * its leader may only be started once this node is ready. Nor does a replica that a reassignment
   * is adding, on which no partition depends.
   */
  #replicas(): { behind: string[]; hasLeaderless: boolean } {
    const { brokerId, metadata } = this.#broker
    const behind: string[] = []
    let hasLeaderless = false
    for (const { name, partitions } of metadata.current.topicsByName.values()) {
      partitions.forEach(({ leaderId, replicas, inSyncReplicas, addingReplicas }, index) => {
        if (!replicas.includes(brokerId) || addingReplicas.includes(brokerId)) return
        if (leaderId === -1) hasLeaderless = true
        else if (!inSyncReplicas.includes(brokerId)) behind.push(`${name}-${index}`)
      })
    }
    return { behind, hasLeaderless }
  }

  /** True while a controller is only an observer, as after it has returned with an empty disk. */
  #lacksVote(): boolean {
    const { config, quorum } = this.#broker
    const isNamed = config.get('controller.quorum.voters').length > 0
    return isNamed && hasRole(config, 'controller') && quorum.progress.state === 'observer'
  }
}
